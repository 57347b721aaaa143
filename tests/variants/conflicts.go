package main

import "epaxos/pb"

// accesses tells for each key of an instance whether the instance writes it.
type accesses map[string]bool

func accessesOf(payload *pb.Payload) accesses {
	result := accesses{}
	commands := payload.GetBatch().GetCommands()
	if batchFirstKeyOnly.on && len(commands) > 1 {
		commands = commands[:1]
	}
	for _, command := range commands {
		operation := command.Operation
		key, writes := keyOf(operation), operation.GetGet() == nil
		switch {
		case everythingInterferes.on:
			result[""] = true
		case readsDoNotInterfere.on && !writes:
		case deletesDoNotInterfere.on && operation.GetDelete() != nil:
		case batchLastAccessWins.on:
			result[key] = writes
		default:
			result[key] = result[key] || writes || readsInterfere.on
		}
	}
	return result
}

func keyOf(operation *pb.Operation) string {
	switch kind := operation.GetKind().(type) {
	case *pb.Operation_Put:
		return kind.Put.Key
	case *pb.Operation_Get:
		return kind.Get.Key
	}
	return operation.GetDelete().GetKey()
}

func (a accesses) interfere(b accesses) bool {
	for key, writes := range a {
		if otherWrites, shared := b[key]; shared && (writes || otherWrites) {
			return true
		}
	}
	return false
}

// keyHistory has the highest slots and the highest seq of the known instances that use one key.
type keyHistory struct{ writes, all *pb.Attributes }

type conflictIndex map[string]keyHistory

func (index conflictIndex) add(inst *instance, size int) {
	for key, writes := range inst.accesses {
		history, known := index[key]
		if !known {
			history = keyHistory{noDependencies(size), noDependencies(size)}
			index[key] = history
		}
		include(history.all, inst)
		if writes {
			include(history.writes, inst)
		}
	}
}

// include changes attributes so that they come after an instance.
func include(attributes *pb.Attributes, inst *instance) {
	if indexKeepsLatest.on {
		attributes.Deps[inst.id.row] = inst.id.slot
	}
	raise(&attributes.Deps[inst.id.row], inst.id.slot)
	if seq := inst.attributes.GetSeq(); seq >= attributes.Seq && !seqNeverRaised.on {
		attributes.Seq = seq + seqStep()
	}
}

// extend returns the attributes together with the known instances that interfere with inst.
func (index conflictIndex) extend(attributes *pb.Attributes, inst *instance) *pb.Attributes {
	result := copyOf(attributes)
	for key, writes := range inst.accesses {
		history, known := index[key]
		if !known {
			continue
		}
		interfering := history.writes
		if writes && !writesIgnoreReads.on {
			interfering = history.all
		}
		if interfering.Seq > result.Seq {
			result.Seq = interfering.Seq
		}
		for row, slot := range interfering.Deps {
			// A later instance of the same row may have overtaken this one. The leader has covered
			// the earlier ones.
			overtaken := slot >= inst.id.slot && !dependsOnItself.on
			if uint32(row) != inst.id.row || !overtaken && !ownRowLeftOut.on {
				raise(&result.Deps[row], slot)
			}
		}
	}
	if dependOnPreviousSlot.on {
		raise(&result.Deps[inst.id.row], inst.id.slot-1)
	}
	return result
}

func noDependencies(size int) *pb.Attributes {
	attributes := &pb.Attributes{Seq: 1, Deps: make([]int64, size)}
	if firstSeqZero.on {
		attributes.Seq = 0
	}
	for row := range attributes.Deps {
		attributes.Deps[row] = -1
	}
	return attributes
}

func seqStep() uint64 {
	if seqInTens.on {
		return 10
	}
	return 1
}

func copyOf(attributes *pb.Attributes) *pb.Attributes {
	return &pb.Attributes{Seq: attributes.Seq, Deps: append([]int64(nil), attributes.Deps...)}
}

func raise(slot *int64, least int64) {
	if *slot < least {
		*slot = least
	}
}
