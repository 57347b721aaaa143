package main

import "epaxos/pb"

type phase int

const (
	unknown phase = iota
	preAccepted
	accepted
	committed
	executed
)

type instanceID struct {
	row  uint32
	slot int64
}

func idOf(message *pb.Instance) instanceID {
	return instanceID{message.GetReplica(), int64(message.GetSlot())}
}

func (id instanceID) message() *pb.Instance {
	return &pb.Instance{Replica: id.row, Slot: uint64(id.slot)}
}

// instance is one cell of the log. Queued messages share its payload and its attributes, so these
// are replaced, never changed.
type instance struct {
	id         instanceID
	phase      phase
	payload    *pb.Payload
	accesses   accesses
	attributes *pb.Attributes
	replied    *pb.Attributes // a repeated PreAccept gets the same reply
	calls      []*call        // only at the command leader
	blockedBy  *instanceID    // the uncommitted dependency that the last search has found
}

func (inst *instance) setPayload(payload *pb.Payload) {
	inst.payload, inst.accesses = payload, accessesOf(payload)
}

type instanceLog struct {
	instances map[instanceID]*instance
	// For each row, all instances below this slot are executed.
	firstUnexecuted []int64
}

func firstSlot() int64 {
	if slotsFromOne.on {
		return 1
	}
	return 0
}

func newInstanceLog(size int) *instanceLog {
	l := &instanceLog{instances: map[instanceID]*instance{}}
	for row := 0; row < size; row++ {
		l.firstUnexecuted = append(l.firstUnexecuted, firstSlot())
	}
	return l
}

func (l *instanceLog) get(id instanceID) *instance { return l.instances[id] }

func (l *instanceLog) put(inst *instance) {
	l.instances[inst.id] = inst
	// Some mistakes replace an executed instance.
	if first := &l.firstUnexecuted[inst.id.row]; inst.id.slot < *first {
		*first = inst.id.slot
	}
}

func (l *instanceLog) phaseOf(id instanceID) phase {
	if inst := l.get(id); inst != nil {
		return inst.phase
	}
	return unknown
}

func (l *instanceLog) isCommitted(id instanceID) bool { return l.phaseOf(id) >= committed }

func (l *instanceLog) markExecuted(inst *instance) {
	inst.phase = executed
	row := inst.id.row
	for l.phaseOf(instanceID{row, l.firstUnexecuted[row]}) == executed {
		l.firstUnexecuted[row]++
	}
}
