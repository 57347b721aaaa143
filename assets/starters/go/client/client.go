// A client: it sends one request to a replica, and prints the answer.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"epaxos/config"
	"epaxos/pb"
)

const usage = "usage: ./run client [-config FILE] [-at ID] put KEY VALUE | get KEY | delete KEY"

func operation(words []string) *pb.Operation {
	switch {
	case len(words) == 3 && words[0] == "put":
		return &pb.Operation{Kind: &pb.Operation_Put{Put: &pb.Put{Key: words[1], Value: []byte(words[2])}}}
	case len(words) == 2 && words[0] == "get":
		return &pb.Operation{Kind: &pb.Operation_Get{Get: &pb.Get{Key: words[1]}}}
	case len(words) == 2 && words[0] == "delete":
		return &pb.Operation{Kind: &pb.Operation_Delete{Delete: &pb.Delete{Key: words[1]}}}
	}
	log.Fatal(usage)
	return nil
}

func main() {
	log.SetFlags(0)
	path := flag.String("config", "config.json", "")
	at := flag.Int("at", 0, "")
	flag.Usage = func() { log.Print(usage) }
	flag.Parse()
	number := uint64(time.Now().UnixMicro())
	request := &pb.ProposeRequest{
		Identity:  fmt.Sprintf("client-%d-%d", os.Getpid(), number),
		Number:    &number,
		Operation: operation(flag.Args()),
	}

	endpoints, err := config.Endpoints(*path)
	if err != nil {
		log.Fatal(err)
	}
	if *at < 0 || *at >= len(endpoints) {
		log.Fatalf("-at must be a number from 0 to %d", len(endpoints)-1)
	}
	connection, err := grpc.NewClient(endpoints[*at], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	answer, err := pb.NewReplicaClient(connection).Propose(ctx, request)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(answer)
}
