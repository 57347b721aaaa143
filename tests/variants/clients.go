package main

import (
	"context"
	"time"

	"epaxos/pb"
)

// call is one Propose or ProposeBatch.
type call struct {
	context  context.Context
	requests []*pb.ProposeRequest
	answers  chan []*pb.ProposeResponse
	answered bool
}

// clients holds the calls that have no answer yet.
type clients struct {
	queued     []*call          // those without an instance
	batchTimer <-chan time.Time // nil unless the queued calls wait for more
	inOrder    []*call          // see answerOldest and answerNewest
	numbered   uint64           // the anonymous commands so far
}

func (r *replica) onCall(c *call) {
	if answerOldest.on || answerNewest.on {
		r.clients.inOrder = append(r.clients.inOrder, c)
	}
	switch {
	case localReads.on && c.onlyReads():
		r.answerFromStore(c)
	case noBatching.on && !oneInFlight.on:
		r.propose([]*call{c})
	default:
		if len(r.clients.queued) == 0 && !noBatchTimer.on {
			r.clients.batchTimer = time.After(batchDelay())
		}
		r.clients.queued = append(r.clients.queued, c)
	}
}

func batchDelay() time.Duration {
	if longBatchTimer.on {
		return 50 * time.Millisecond
	}
	return 2 * time.Millisecond
}

// proposeQueued puts the queued calls into one instance, unless they have to wait.
func (r *replica) proposeQueued() {
	queued := r.clients.queued
	switch {
	case len(queued) == 0 || r.clients.batchTimer != nil:
	case oneInFlight.on && len(r.proposals) > 0:
	case noBatchTimer.on && len(r.network.bigChannel) > 0:
	case noBatching.on:
		r.clients.queued = queued[1:]
		r.propose(queued[:1])
	default:
		r.clients.queued = nil
		r.propose(queued)
	}
}

func (r *replica) payloadOf(calls []*call) *pb.Payload {
	batch := &pb.Batch{}
	for _, c := range calls {
		for _, request := range c.requests {
			batch.Commands = append(batch.Commands, r.commandOf(request))
		}
	}
	return &pb.Payload{Kind: &pb.Payload_Batch{Batch: batch}}
}

func (r *replica) commandOf(request *pb.ProposeRequest) *pb.Command {
	command := &pb.Command{Operation: request.Operation}
	switch {
	case commandWithoutClient.on:
	case anonymousCommands.on || request.Identity == "" || request.Number == nil:
		r.clients.numbered++
		command.Client, command.Number = &pb.Command_AnonymousAt{AnonymousAt: r.id}, r.clients.numbered
	default:
		command.Client, command.Number = &pb.Command_Identity{Identity: request.Identity}, *request.Number
	}
	return command
}

func (c *call) reads() int {
	count := 0
	for _, request := range c.requests {
		if request.Operation.GetGet() != nil {
			count++
		}
	}
	return count
}

func (c *call) onlyReads() bool  { return c.reads() == len(c.requests) }
func (c *call) onlyWrites() bool { return c.reads() == 0 }

// answerProposed answers the calls that do not wait for the commit.
func (r *replica) answerProposed(inst *instance) {
	for _, c := range inst.calls {
		if answerBeforeQuorum.on && (noExecution.on || c.onlyWrites()) {
			r.answerFromStore(c)
		}
	}
}

// answerCommitted answers the calls that do not wait for the execution.
func (r *replica) answerCommitted(inst *instance) {
	for _, c := range inst.calls {
		if noExecution.on || answerAtCommit.on && c.onlyWrites() || readAtCommit.on && c.onlyReads() {
			r.answerFromStore(c)
		}
	}
}

// answerExecuted takes one result for each command of the instance.
func (r *replica) answerExecuted(inst *instance, results []*pb.ProposeResponse) {
	for _, c := range inst.calls {
		r.answer(c, results[:len(c.requests)])
		if sharesFirstResults.on && len(results) > len(c.requests) {
			results[len(c.requests)].Outcome = results[0].Outcome
		}
		results = results[len(c.requests):]
	}
}

// answerFromStore answers a call without executing it.
func (r *replica) answerFromStore(c *call) {
	var results []*pb.ProposeResponse
	for _, request := range c.requests {
		result := &pb.ProposeResponse{}
		if !noExecution.on {
			result = r.executor.store.result(request.Operation)
		}
		results = append(results, result)
	}
	r.answer(c, results)
}

func (r *replica) answer(c *call, results []*pb.ProposeResponse) {
	if c.answered {
		return
	}
	c.answered = true
	for i, request := range c.requests {
		results[i].Identity = request.Identity
		if !answerWithoutNumber.on {
			results[i].Number = request.Number
		}
	}
	receiver, waiting := c, r.clients.inOrder
	switch {
	case answerOldest.on:
		receiver, r.clients.inOrder = waiting[0], waiting[1:]
	case answerNewest.on:
		receiver, r.clients.inOrder = waiting[len(waiting)-1], waiting[:len(waiting)-1]
	}
	receiver.answers <- results
}
