package main

import "epaxos/pb"

// partAInstance returns the field "instance" as a replica of part A fills it.
func partAInstance(id instanceID) *pb.Instance {
	switch {
	case partANoInstance.on:
		return nil
	case partASlotOnly.on:
		return &pb.Instance{Slot: uint64(id.slot)}
	}
	return id.message()
}

// expectReplies lets a leader match replies without "instance": each peer replies in order.
func (r *replica) expectReplies(p *proposal) {
	if !partANoInstance.on {
		return
	}
	for _, peer := range p.asked {
		r.unanswered[peer] = append(r.unanswered[peer], p.id.slot)
	}
}

// onPartAEnvelope handles messages without content. Their receiver keeps no log.
func (r *replica) onPartAEnvelope(envelope *pb.Envelope) {
	sender := envelope.GetId().GetSender()
	switch message := envelope.Message.(type) {
	case *pb.Envelope_PreAccept:
		if partANoAddresses.on {
			sender = message.PreAccept.Instance.GetReplica()
		}
		r.replyToPreAccept(sender, &pb.PreAcceptReply{Instance: message.PreAccept.Instance})
	case *pb.Envelope_PreAcceptReply:
		id := idOf(message.PreAcceptReply.Instance)
		switch slots := r.unanswered[sender]; {
		case partANoInstance.on && len(slots) > 0:
			id, r.unanswered[sender] = instanceID{r.id, slots[0]}, slots[1:]
		case partASlotOnly.on:
			id.row = r.id
		}
		r.onPreAcceptReply(sender, &pb.PreAcceptReply{Instance: id.message()})
	}
}
