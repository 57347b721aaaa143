// A replica of Egalitarian Paxos. ASSIGNMENT.md says what it must do.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"epaxos/config"
	"epaxos/pb"
)

// MsgContainer is one item of the big channel: the message of a peer, or the requests of a client.
type MsgContainer struct {
	envelope *pb.Envelope
	requests []*pb.ProposeRequest
	// The client's handler waits here for one answer to each request. Give it a buffer: the client may leave.
	answers chan []*pb.ProposeResponse
}

// Replica is the state of one replica. Only bigDispatcher may use the fields that you add.
type Replica struct {
	pb.UnimplementedReplicaServer
	id          uint32
	endpoints   []string
	bigChannel  chan MsgContainer
	outChannels []chan *pb.Envelope
}

// Propose handles the request of a client. gRPC calls it in a goroutine of its own.
func (r *Replica) Propose(ctx context.Context, request *pb.ProposeRequest) (*pb.ProposeResponse, error) {
	// TODO (part A): pass the request to bigChannel, and wait for its answer.
	return nil, status.Error(codes.Unimplemented, "write Propose in replica/replica.go")
}

// ProposeBatch handles several requests that become one instance.
func (r *Replica) ProposeBatch(ctx context.Context, batch *pb.ProposeBatchRequest) (*pb.ProposeBatchResponse, error) {
	// TODO (part C)
	return nil, status.Error(codes.Unimplemented, "write ProposeBatch in replica/replica.go")
}

// Dispatch receives the messages of one peer. gRPC calls it in a goroutine of its own.
func (r *Replica) Dispatch(stream pb.Replica_DispatchServer) error {
	// TODO (part A): pass each result of stream.Recv() to bigChannel, until it fails.
	return status.Error(codes.Unimplemented, "write Dispatch in replica/replica.go")
}

// write sends the messages of outChannels[peer] to that replica.
func (r *Replica) write(peer int) {
	// TODO (part A): dial r.endpoints[peer] as client/client.go does, open a stream with
	// Dispatch(context.Background(), grpc.WaitForReady(true)), and Send each message.
}

// send queues a message for a peer. For example:
//
//	r.send(2, &pb.Envelope{Message: &pb.Envelope_Commit{Commit: &pb.Commit{Instance: instance}}})
func (r *Replica) send(peer uint32, envelope *pb.Envelope) {
	if peer == r.id {
		log.Panic("a replica sends no message to itself")
	}
	// A new envelope lets you send the same one to several peers. Do not change its message afterwards.
	addressed := &pb.Envelope{Id: &pb.MessageId{Sender: r.id}, To: peer, Message: envelope.Message}
	r.outChannels[peer] <- addressed
}

// bigDispatcher is the event loop. It handles one item at a time, so it needs no locks.
func (r *Replica) bigDispatcher() {
	for item := range r.bigChannel {
		// TODO (part A): handle requests, and each type of item.envelope.GetMessage().
		log.Printf("not handled: %v %v", item.requests, item.envelope)
	}
}

const channelCapacity = 10000

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: ./run ID CONFIG")
	}
	endpoints, err := config.Endpoints(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	id, err := strconv.Atoi(os.Args[1])
	if err != nil || id < 0 || id >= len(endpoints) {
		log.Fatalf("the id must be a number from 0 to %d", len(endpoints)-1)
	}
	log.SetPrefix(fmt.Sprintf("R%d ", id))
	log.SetFlags(log.Lmicroseconds)

	replica := &Replica{
		id:          uint32(id),
		endpoints:   endpoints,
		bigChannel:  make(chan MsgContainer, channelCapacity),
		outChannels: make([]chan *pb.Envelope, len(endpoints)),
	}
	for peer := range endpoints {
		if peer != id {
			replica.outChannels[peer] = make(chan *pb.Envelope, channelCapacity)
			go replica.write(peer)
		}
	}
	go replica.bigDispatcher()

	listener, err := net.Listen("tcp", endpoints[id])
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	pb.RegisterReplicaServer(server, replica)
	log.Fatal(server.Serve(listener))
}
