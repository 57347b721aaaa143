package main

import (
	"time"

	"epaxos/pb"
)

// proposal is what the command leader keeps about an undecided instance.
type proposal struct {
	*instance
	proposed *pb.Attributes   // those of the PreAccept
	replies  []*pb.Attributes // those of each PreAcceptReply

	// These belong to the current phase.
	request *pb.Envelope
	sentAt  time.Time
	asked   []uint32
	voters  []uint32
}

func (r *replica) propose(calls []*call) {
	inst := &instance{id: instanceID{r.id, r.takeSlot()}, calls: calls}
	inst.setPayload(r.payloadOf(calls))
	r.log.put(inst)
	if dependsOnItself.on {
		r.index.add(inst, r.size)
	}
	inst.phase, inst.attributes = preAccepted, noDependencies(r.size)
	if !leaderAddsNothing.on {
		inst.attributes = r.index.extend(inst.attributes, inst)
	}
	if !leaderForgetsProposal.on {
		r.index.add(inst, r.size)
	}

	p := &proposal{instance: inst, proposed: inst.attributes}
	if forgetEarlierRequest.on {
		r.proposals = map[int64]*proposal{}
	}
	r.proposals[inst.id.slot] = p
	request := &pb.PreAccept{Instance: inst.id.message()}
	if partA.on {
		request.Instance = partAInstance(inst.id)
	} else {
		request.Ballot, request.Payload, request.Attributes = r.ballot(), inst.payload, inst.attributes
	}
	r.beginPhase(p, &pb.Envelope{Message: &pb.Envelope_PreAccept{PreAccept: request}}, r.choosePeers(r.fastQuorum()))
	r.expectReplies(p)
	r.answerProposed(inst)
}

func (r *replica) takeSlot() int64 {
	if slotAdvancesAtCommit.on {
		return r.nextSlot
	}
	if slotUsedTwice.on && r.lastSlotUsed == 1 && len(r.proposals) == 0 {
		r.lastSlotUsed++
		return r.nextSlot - 1
	}
	r.lastSlotUsed = 1
	r.nextSlot++
	return r.nextSlot - 1
}

func (r *replica) ballot() *pb.Ballot {
	if ballotNotSet.on {
		return nil
	}
	return &pb.Ballot{Replica: r.id}
}

func (r *replica) beginPhase(p *proposal, request *pb.Envelope, peers []uint32) {
	p.request, p.sentAt, p.asked, p.voters = request, time.Now(), peers, nil
	r.network.send(request, peers...)
}

// proposalFor returns the proposal for which a reply of this phase counts, or nil.
func (r *replica) proposalFor(message *pb.Instance, current phase) *proposal {
	id := idOf(message)
	if id.row != r.id {
		return nil
	}
	if !sharedVoteCounter.on {
		return r.proposals[id.slot]
	}
	var oldest *proposal
	for _, p := range r.proposals {
		if p.phase == current && (oldest == nil || p.id.slot < oldest.id.slot) {
			oldest = p
		}
	}
	return oldest
}

// addVote reports whether the reply counts.
func (p *proposal) addVote(sender uint32) bool {
	countsMessages := duplicateReplyCounts.on || sharedVoteCounter.on || partANoAddresses.on
	if !countsMessages && contains(p.voters, sender) {
		return false
	}
	p.voters = append(p.voters, sender)
	return true
}

// votes counts the leader.
func (p *proposal) votes() int { return len(p.voters) + 1 }

func (r *replica) onPreAcceptReply(sender uint32, reply *pb.PreAcceptReply) {
	p := r.proposalFor(reply.Instance, preAccepted)
	switch {
	case p == nil:
	case p.phase == accepted:
		if lateReplyIsVote.on {
			r.countAcceptReply(sender, p)
		}
	case p.addVote(sender):
		p.replies = append(p.replies, reply.Attributes)
		r.choosePath(p)
	}
}

func (r *replica) choosePath(p *proposal) {
	candidate := p.proposed
	if repliesEqualEachOther.on {
		candidate = p.replies[0]
	}
	agreeing := 1
	for _, reply := range p.replies {
		if partA.on || alwaysFast.on || agree(reply, candidate) {
			agreeing++
		}
	}
	mayBeFast := agreeing == p.votes()
	if hopeForFastPath.on {
		mayBeFast = agreeing+len(without(p.asked, p.voters)) >= r.fastQuorum()
	}
	switch {
	case agreeing >= r.fastQuorum() && !alwaysSlow.on:
		r.commit(p, candidate, pb.Path_PATH_FAST)
	case p.votes() >= r.majority() && (alwaysSlow.on || !mayBeFast):
		r.takeSlowPath(p)
	}
}

func agree(a, b *pb.Attributes) bool {
	for row, slot := range a.Deps {
		if slot != b.Deps[row] && !depsNotCompared.on {
			return false
		}
	}
	return a.Seq == b.Seq || seqNotCompared.on
}

// merged returns the attributes of the slow path.
func (p *proposal) merged() *pb.Attributes {
	union := copyOf(p.proposed)
	for _, reply := range p.replies {
		if reply.Seq > union.Seq && !noMaxOfSeq.on {
			union.Seq = reply.Seq
		}
		for row, slot := range reply.Deps {
			raise(&union.Deps[row], slot)
		}
	}
	switch {
	case depsOfFirstReply.on:
		union.Deps = p.replies[0].Deps
	case depsOfLastReply.on:
		union.Deps = p.replies[len(p.replies)-1].Deps
	case depsOfProposal.on:
		union.Deps = p.proposed.Deps
	}
	return union
}

func (r *replica) takeSlowPath(p *proposal) {
	if skipAccept.on {
		r.commit(p, p.merged(), pb.Path_PATH_SLOW)
		return
	}
	r.record(p.instance, accepted, p.merged())
	request := &pb.Accept{Instance: p.id.message(), Ballot: r.ballot(), Payload: p.payload, Attributes: p.attributes}
	if acceptWithoutPayload.on {
		request.Payload = nil
	}
	// The peers that have just replied are known to be alive.
	peers := p.voters[:r.majority()-1]
	if acceptToEverybody.on || askEverybody.on {
		peers = r.network.peers()
	}
	r.beginPhase(p, &pb.Envelope{Message: &pb.Envelope_Accept{Accept: request}}, peers)
}

func (r *replica) onAcceptReply(sender uint32, reply *pb.AcceptReply) {
	if p := r.proposalFor(reply.Instance, accepted); p != nil && p.phase == accepted {
		r.countAcceptReply(sender, p)
	}
}

func (r *replica) countAcceptReply(sender uint32, p *proposal) {
	if !p.addVote(sender) || p.votes() < r.majority() && !oneAcceptReply.on {
		return
	}
	attributes := p.attributes
	if commitProposedAttributes.on {
		attributes = p.proposed
	}
	r.commit(p, attributes, pb.Path_PATH_SLOW)
}

func (r *replica) commit(p *proposal, attributes *pb.Attributes, path pb.Path) {
	delete(r.proposals, p.id.slot)
	if slotAdvancesAtCommit.on {
		r.nextSlot++
	}
	decision := &pb.Commit{Instance: p.id.message(), Payload: p.payload, Attributes: attributes, Path: path}
	switch {
	case partA.on:
		decision = &pb.Commit{Instance: partAInstance(p.id)}
	case pathNotSet.on:
		decision.Path = pb.Path_PATH_UNSPECIFIED
	case pathAlwaysFast.on:
		decision.Path = pb.Path_PATH_FAST
	}
	peers := r.network.peers()
	switch {
	case commitOnlyToQuorum.on:
		peers = p.voters
	case commitTwice.on:
		peers = append(peers, peers...)
	}
	r.network.send(&pb.Envelope{Message: &pb.Envelope_Commit{Commit: decision}}, peers...)

	r.record(p.instance, committed, attributes)
	r.answerCommitted(p.instance)
	r.executor.onCommitted(p.instance)
}

// repeatRequests moves on the proposals that have waited too long.
func (r *replica) repeatRequests() {
	if noRetransmission.on {
		return
	}
	for _, p := range r.proposals {
		if time.Since(p.sentAt) < repeatAfter {
			continue
		}
		if p.phase == preAccepted && p.votes() >= r.majority() {
			// The rest of the fast quorum may have crashed.
			r.takeSlowPath(p)
			continue
		}
		if !repeatToSamePeers.on {
			p.asked = r.network.peers()
		}
		p.sentAt = time.Now()
		r.network.send(p.request, without(p.asked, p.voters)...)
	}
}
