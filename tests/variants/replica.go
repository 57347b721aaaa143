// A test subject for the grader: a replica that solves parts A to C of the assignment, with switches
// for the choices and the mistakes of students. variants.tsv describes them.
//
// Copy the Go files over replica/ of the Go starter, and start it with ./run ID CONFIG VARIANT.
package main

import (
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"epaxos/config"
	"epaxos/pb"
)

const (
	channelCapacity = 1 << 16
	repeatAfter     = 300 * time.Millisecond
)

// event is one item of the big channel: the message of a peer, or the call of a client.
type event struct {
	envelope *pb.Envelope
	call     *call
}

// replica is the state of the event loop. No other goroutine uses it.
type replica struct {
	id       uint32
	size     int
	network  *network
	log      *instanceLog
	index    conflictIndex
	executor *executor
	clients  clients

	nextSlot     int64
	lastSlotUsed int                 // how many instances have had the slot before nextSlot
	proposals    map[int64]*proposal // the undecided instances of the own row, by slot
	postponed    []*pb.Envelope      // see busyLeader
	unanswered   [][]int64           // for each peer, the slots of its next replies; see partANoInstance
}

func newReplica(id uint32, endpoints []string) *replica {
	size := len(endpoints)
	r := &replica{
		id:         id,
		size:       size,
		network:    newNetwork(id, endpoints),
		log:        newInstanceLog(size),
		index:      conflictIndex{},
		nextSlot:   firstSlot(),
		proposals:  map[int64]*proposal{},
		unanswered: make([][]int64, size),
	}
	r.executor = newExecutor(id, r.log, r.answerExecuted)
	return r
}

func (r *replica) run() {
	ticks := time.NewTicker(repeatAfter / 6)
	for {
		select {
		case item := <-r.network.bigChannel:
			if item.call != nil {
				r.onCall(item.call)
			} else {
				r.onEnvelope(item.envelope)
			}
		case <-r.clients.batchTimer:
			r.clients.batchTimer = nil
		case <-ticks.C:
			r.repeatRequests()
		}
		r.resumePostponed()
		r.proposeQueued()
	}
}

func (r *replica) onEnvelope(envelope *pb.Envelope) {
	if partA.on {
		r.onPartAEnvelope(envelope)
		return
	}
	sender := envelope.GetId().GetSender()
	switch message := envelope.Message.(type) {
	case *pb.Envelope_PreAccept:
		if busyLeader.on && len(r.proposals) > 0 {
			r.postponed = append(r.postponed, envelope)
			return
		}
		r.onPreAccept(sender, message.PreAccept)
	case *pb.Envelope_PreAcceptReply:
		r.onPreAcceptReply(sender, message.PreAcceptReply)
	case *pb.Envelope_Accept:
		r.onAccept(sender, message.Accept)
	case *pb.Envelope_AcceptReply:
		r.onAcceptReply(sender, message.AcceptReply)
	case *pb.Envelope_Commit:
		r.onCommit(message.Commit)
	}
}

func (r *replica) resumePostponed() {
	if len(r.proposals) > 0 {
		return
	}
	for _, envelope := range r.postponed {
		r.onEnvelope(envelope)
	}
	r.postponed = nil
}

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: ./run ID CONFIG VARIANT[,VARIANT...]")
	}
	if err := selectVariants(os.Args[3]); err != nil {
		log.Fatal(err)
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

	r := newReplica(uint32(id), endpoints)
	r.network.start()
	r.run()
}
