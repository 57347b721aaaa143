package main

import "epaxos/pb"

// learn returns an instance of the log, which it adds if necessary.
func (r *replica) learn(id instanceID, payload *pb.Payload) *instance {
	inst := r.log.get(id)
	if inst == nil {
		inst = &instance{id: id}
		r.log.put(inst)
	}
	if inst.payload == nil {
		inst.setPayload(payload)
	}
	return inst
}

// record moves an instance to a phase, and lets later instances see its attributes.
func (r *replica) record(inst *instance, next phase, attributes *pb.Attributes) {
	isNew := inst.phase == unknown
	inst.phase, inst.attributes = next, attributes
	switch {
	case acceptorForgetsPreAccept.on && next == preAccepted:
	case commitNotIndexed.on && next == committed && isNew:
	case seqNotUpdated.on && !isNew:
	default:
		r.index.add(inst, r.size)
	}
}

func (r *replica) onPreAccept(leader uint32, request *pb.PreAccept) {
	id := idOf(request.Instance)
	if latePreAcceptOverwrites.on && r.log.isCommitted(id) {
		r.log.put(&instance{id: id})
	}
	inst := r.learn(id, request.Payload)
	if inst.phase == unknown {
		attributes := request.Attributes
		if !acceptorAddsNothing.on {
			attributes = r.index.extend(attributes, inst)
		}
		if acceptorKeepsSeq.on {
			attributes.Seq = request.Attributes.Seq
		}
		r.record(inst, preAccepted, attributes)
	}
	if inst.replied == nil {
		inst.replied = inst.attributes
	}
	r.replyToPreAccept(leader, &pb.PreAcceptReply{Instance: request.Instance, Ballot: request.Ballot, Attributes: inst.replied})
}

func (r *replica) replyToPreAccept(leader uint32, reply *pb.PreAcceptReply) {
	receivers := []uint32{leader}
	if replyToEverybody.on {
		receivers = r.network.peers()
	}
	r.network.send(&pb.Envelope{Message: &pb.Envelope_PreAcceptReply{PreAcceptReply: reply}}, receivers...)
}

func (r *replica) onAccept(leader uint32, request *pb.Accept) {
	id := idOf(request.Instance)
	if lateAcceptOverwrites.on && r.log.isCommitted(id) {
		r.log.put(&instance{id: id})
	}
	if inst := r.learn(id, request.Payload); inst.phase < accepted {
		r.record(inst, accepted, request.Attributes)
	}
	reply := &pb.AcceptReply{Instance: request.Instance, Ballot: request.Ballot}
	r.network.send(&pb.Envelope{Message: &pb.Envelope_AcceptReply{AcceptReply: reply}}, leader)
}

func (r *replica) onCommit(decision *pb.Commit) {
	inst := r.learn(idOf(decision.Instance), decision.Payload)
	switch {
	case inst.phase < committed:
		attributes := decision.Attributes
		if commitKeepsLocalAttributes.on && inst.replied != nil {
			attributes = inst.replied
		}
		if (commitMergesAttributes.on || commitMergesDeps.on) && inst.attributes != nil {
			attributes = (&proposal{proposed: attributes, replies: []*pb.Attributes{inst.attributes}}).merged()
			if commitMergesDeps.on {
				attributes.Seq = decision.Attributes.Seq
			}
		}
		r.record(inst, committed, attributes)
		r.executor.onCommitted(inst)
	case inst.phase == executed && duplicateCommitExecutes.on:
		r.executor.execute(inst)
	}
}
