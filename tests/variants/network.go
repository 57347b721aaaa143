package main

import (
	"context"
	"log"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"epaxos/pb"
)

const (
	startDelay  = 2 * time.Second
	redialDelay = 50 * time.Millisecond
)

// network connects the event loop with the clients and the peers.
type network struct {
	pb.UnimplementedReplicaServer
	id          uint32
	endpoints   []string
	bigChannel  chan event
	outChannels []chan *pb.Envelope
	connections []*grpc.ClientConn
	asleep      atomic.Bool // see sleepThenDial
}

func newNetwork(id uint32, endpoints []string) *network {
	n := &network{
		id:          id,
		endpoints:   endpoints,
		bigChannel:  make(chan event, channelCapacity),
		connections: make([]*grpc.ClientConn, len(endpoints)),
	}
	if slowCommits.on {
		// The backlog stays in its stream, where the message of another peer can overtake it.
		n.bigChannel = make(chan event)
	}
	for range endpoints {
		n.outChannels = append(n.outChannels, make(chan *pb.Envelope, channelCapacity))
	}
	return n
}

// peers returns the other replicas, beginning with the next id.
func (n *network) peers() []uint32 {
	size := uint32(len(n.endpoints))
	var peers []uint32
	for step := uint32(1); step < size; step++ {
		peers = append(peers, (n.id+step)%size)
	}
	return peers
}

// start listens and dials, in the order of the variant.
func (n *network) start() {
	switch {
	case dialOnFirstUse.on:
		n.listen()
	case sleepThenDial.on:
		n.asleep.Store(true)
		n.listen()
		time.Sleep(startDelay)
		n.asleep.Store(false)
		n.dialAll()
	case dialBeforeListen.on:
		// Without a limit, replicas that dial each other directly would all wait for good.
		ctx, cancel := context.WithTimeout(context.Background(), startDelay)
		defer cancel()
		n.dialAll()
		await(ctx, n.connections)
		n.listen()
	case awaitLowerIds.on:
		n.dialAll()
		await(context.Background(), n.connections[:n.id])
		n.listen()
	case awaitHigherIds.on:
		n.dialAll()
		await(context.Background(), n.connections[n.id:])
		n.listen()
	case awaitAllPeers.on:
		n.listen()
		n.dialAll()
		await(context.Background(), n.connections)
	case dialThenServe.on:
		n.listen()
	default:
		n.listen()
		n.dialAll()
	}
}

func (n *network) listen() {
	listener, err := net.Listen("tcp", n.endpoints[n.id])
	if err != nil {
		log.Fatal(err)
	}
	if dialThenServe.on {
		n.dialAll()
		await(context.Background(), n.connections)
	}
	server := grpc.NewServer()
	pb.RegisterReplicaServer(server, n)
	go func() { log.Fatal(server.Serve(listener)) }()
}

func (n *network) dialAll() {
	for _, peer := range n.peers() {
		n.dial(peer)
	}
}

func (n *network) dial(peer uint32) {
	// By default gRPC waits a second before it dials again, which would slow down every test.
	retries := grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: redialDelay, Multiplier: 1.5, MaxDelay: time.Second},
		MinConnectTimeout: 20 * time.Second,
	}
	connection, err := grpc.Dial(n.endpoints[peer], grpc.WithInsecure(), grpc.WithConnectParams(retries))
	if err != nil {
		log.Fatal(err)
	}
	n.connections[peer] = connection
	go write(peer, pb.NewReplicaClient(connection), n.outChannels[peer])
}

// await blocks as grpc.WithBlock does.
func await(ctx context.Context, connections []*grpc.ClientConn) {
	for _, connection := range connections {
		for connection != nil {
			state := connection.GetState()
			if state == connectivity.Ready || !connection.WaitForStateChange(ctx, state) {
				break
			}
		}
	}
}

// write sends the messages for one peer, and opens a new stream when one breaks.
func write(peer uint32, client pb.ReplicaClient, out <-chan *pb.Envelope) {
	for {
		stream, err := client.Dispatch(context.Background(), grpc.WaitForReady(!dialOnce.on))
		if err == nil && emptyGreeting.on {
			err = stream.Send(&pb.Envelope{})
		}
		for err == nil {
			err = stream.Send(<-out)
		}
		log.Printf("no stream to R%d: %v", peer, err)
		if dialOnce.on {
			return
		}
		time.Sleep(redialDelay)
	}
}

// send queues the message of an envelope for each of the peers.
func (n *network) send(envelope *pb.Envelope, peers ...uint32) {
	for _, peer := range peers {
		if n.connections[peer] == nil {
			n.dial(peer)
		}
		if dropWhileDialling.on && n.connections[peer].GetState() != connectivity.Ready {
			continue
		}
		addressed := &pb.Envelope{Id: &pb.MessageId{Sender: n.id}, To: peer, Message: envelope.Message}
		if partANoAddresses.on {
			addressed.Id = nil
		}
		if partANoAddresses.on || partANoInstance.on || receiverNotSet.on {
			addressed.To = 0
		}
		select {
		case n.outChannels[peer] <- addressed:
		default: // Only the channel of a crashed peer fills up, and the event loop must not wait for it.
		}
	}
}

// Dispatch receives the messages of one peer.
func (n *network) Dispatch(stream pb.Replica_DispatchServer) error {
	for {
		envelope, err := stream.Recv()
		if err != nil {
			return nil
		}
		n.bigChannel <- event{envelope: envelope}
	}
}

// Propose handles the request of a client.
func (n *network) Propose(ctx context.Context, request *pb.ProposeRequest) (*pb.ProposeResponse, error) {
	answers, err := n.submit(ctx, []*pb.ProposeRequest{request})
	if err != nil {
		return nil, err
	}
	return answers[0], nil
}

// ProposeBatch handles several requests that become one instance.
func (n *network) ProposeBatch(ctx context.Context, batch *pb.ProposeBatchRequest) (*pb.ProposeBatchResponse, error) {
	if noExecution.on {
		return nil, status.Error(codes.Unimplemented, "ProposeBatch belongs to part C")
	}
	if len(batch.Proposals) == 0 {
		return nil, status.Error(codes.InvalidArgument, "the batch is empty")
	}
	answers, err := n.submit(ctx, batch.Proposals)
	if err != nil {
		return nil, err
	}
	return &pb.ProposeBatchResponse{Answers: answers}, nil
}

func (n *network) submit(ctx context.Context, requests []*pb.ProposeRequest) ([]*pb.ProposeResponse, error) {
	if n.asleep.Load() {
		log.Fatal("a request has arrived before the streams exist")
	}
	answers := make(chan []*pb.ProposeResponse, 1)
	if waitsForLeftClient.on {
		answers = make(chan []*pb.ProposeResponse)
	}
	n.bigChannel <- event{call: &call{context: ctx, requests: requests, answers: answers}}
	select {
	case result := <-answers:
		return result, nil
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
}
