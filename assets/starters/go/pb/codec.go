package pb

import (
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/proto" // It registers the default first, so that codec replaces it.
	"google.golang.org/protobuf/proto"
)

// codec replaces the default of gRPC. In Debian 12 that one uses protobuf 1.3, which panics on a
// oneof in code from a newer generator.
type codec struct{}

func init() { encoding.RegisterCodec(codec{}) }

func (codec) Name() string { return "proto" }

func (codec) Marshal(message any) ([]byte, error) { return proto.Marshal(message.(proto.Message)) }

func (codec) Unmarshal(data []byte, message any) error {
	return proto.Unmarshal(data, message.(proto.Message))
}
