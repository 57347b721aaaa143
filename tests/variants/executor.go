package main

import (
	"sort"
	"time"

	"epaxos/pb"
)

const (
	commitDelay = 10 * time.Millisecond
	maxDepth    = 50
	stackDepth  = 1000 // as in Python
)

// executor applies committed instances to the store, in the order of their dependencies.
type executor struct {
	id         uint32
	log        *instanceLog
	store      store
	onExecuted func(*instance, []*pb.ProposeResponse)
	waiting    map[instanceID][]*instance // the committed instances that wait for an uncommitted one
}

func newExecutor(id uint32, log *instanceLog, onExecuted func(*instance, []*pb.ProposeResponse)) *executor {
	return &executor{id: id, log: log, store: store{}, onExecuted: onExecuted, waiting: map[instanceID][]*instance{}}
}

func (e *executor) onCommitted(inst *instance) {
	switch {
	case noExecution.on:
		return
	case executeOnArrival.on:
		e.execute(inst)
		return
	case skipsOthersReads.on && inst.id.row != e.id && !inst.accesses.interfere(inst.accesses):
		e.log.markExecuted(inst)
	}
	if slowExecution.on {
		// An interpreter would take this much longer.
		defer func(began time.Time) { time.Sleep(5 * time.Since(began)) }(time.Now())
		for _, other := range e.log.instances {
			if other.phase == committed {
				e.executeFrom(other)
			}
		}
		return
	}
	if slowCommits.on && len(e.waiting) > 0 {
		time.Sleep(commitDelay)
	}
	roots := append(e.waiting[inst.id], inst)
	delete(e.waiting, inst.id)
	// The search from the latest instance settles most of the others.
	sort.SliceStable(roots, func(i, j int) bool { return roots[i].attributes.Seq > roots[j].attributes.Seq })
	for _, root := range roots {
		if root.phase != committed {
			continue
		}
		if missing := e.executeFrom(root); missing != nil && !neverRetry.on {
			e.waiting[*missing] = append(e.waiting[*missing], root)
		} else if deepSearchGivesUp.on && root.phase == committed {
			return
		}
	}
}

// executeFrom executes an instance after its dependencies, or returns one that is not committed.
func (e *executor) executeFrom(root *instance) *instanceID {
	if directDependenciesOnly.on {
		direct, missing := e.dependencies(root)
		if missing == nil {
			e.executeComponent(append(direct, root))
		}
		return missing
	}
	s := &search{executor: e, position: map[*instance]int{}}
	s.visit(root, 1)
	// Everything on the stack reaches the missing instance. Later searches can stop there.
	for _, inst := range s.stack {
		inst.blockedBy = s.missing
	}
	return s.missing
}

// dependencies returns the direct ones that are not executed, or else one that is not committed.
func (e *executor) dependencies(inst *instance) (direct []*instance, missing *instanceID) {
	if !slowExecution.on && inst.blockedBy != nil && !e.log.isCommitted(*inst.blockedBy) {
		return nil, inst.blockedBy
	}
	for row, last := range inst.attributes.Deps {
		first := e.log.firstUnexecuted[row]
		if lastSlotOnly.on {
			raise(&first, last)
		}
		if executedSlotEndsRow.on && e.log.phaseOf(instanceID{uint32(row), last}) == executed {
			continue
		}
		for slot := last; slot >= first; slot-- {
			id := instanceID{uint32(row), slot}
			switch other := e.log.get(id); {
			case other == inst || e.log.phaseOf(id) == executed:
			case e.log.isCommitted(id):
				if edgesToWholePrefix.on || inst.accesses.interfere(other.accesses) {
					direct = append(direct, other)
				}
			case waitsFor(inst, other):
				return nil, &instanceID{id.row, id.slot}
			}
		}
	}
	return direct, nil
}

// waitsFor tells whether inst waits for an uncommitted instance within its deps, which may be nil.
func waitsFor(inst, other *instance) bool {
	switch {
	case other == nil:
		return !unknownIsExecuted.on
	case skipUnrelated.on:
		// Without recovery, the commands of an instance never change.
		return inst.accesses.interfere(other.accesses)
	}
	return !uncommittedIsExecuted.on
}

// search is one run of Tarjan's algorithm, which executes each component as it completes.
type search struct {
	*executor
	stack    []*instance
	position map[*instance]int // on the stack
	missing  *instanceID
}

// visit returns the lowest position on the stack that inst reaches, and whether the search goes on.
func (s *search) visit(inst *instance, depth int) (lowest int, ok bool) {
	own := len(s.stack)
	s.position[inst] = own
	s.stack = append(s.stack, inst)
	direct, missing := s.dependencies(inst)
	if depth > stackDepth && recursionOverflows.on {
		panic("the recursion is too deep")
	}
	if missing != nil || depth > maxDepth && depthLimit.on || depth > stackDepth && deepSearchGivesUp.on {
		s.missing = missing
		return 0, false
	}
	lowest = own
	for _, other := range direct {
		reached, onStack := s.position[other]
		switch {
		case other.phase == executed, onStack && noComponents.on:
			continue
		case onStack && deadlockOnCycle.on:
			return 0, false
		case !onStack:
			if reached, ok = s.visit(other, depth+1); !ok {
				return 0, false
			}
		}
		if reached < lowest && (onStack || !lowLinkNotPassedUp.on) {
			lowest = reached
		}
	}
	if lowest == own && (own == 0 || !closureBySeq.on) {
		s.executeComponent(s.stack[own:])
		s.stack = s.stack[:own]
	}
	return lowest, true
}

func (e *executor) executeComponent(component []*instance) {
	sort.SliceStable(component, func(i, j int) bool { return e.precedes(component[i], component[j]) })
	for _, inst := range component {
		e.execute(inst)
	}
}

// precedes is the order within a component.
func (e *executor) precedes(a, b *instance) bool {
	switch {
	case a.attributes.Seq != b.attributes.Seq && !ignoreSeq.on:
		return (a.attributes.Seq < b.attributes.Seq) != descendingSeq.on
	case noTieBreak.on:
		return false
	case a.id.row == b.id.row, tieBreakBySlot.on && a.id.slot != b.id.slot:
		return a.id.slot < b.id.slot
	case tieBreakOwnFirst.on && (a.id.row == e.id || b.id.row == e.id):
		return a.id.row == e.id
	case tieBreakHighestRow.on:
		return a.id.row > b.id.row
	}
	return a.id.row < b.id.row
}

func (e *executor) execute(inst *instance) {
	if skipsLeftClient.on && len(inst.calls) == 1 && inst.calls[0].context.Err() != nil && !inst.calls[0].answered {
		e.log.markExecuted(inst)
		return
	}
	commands := inst.payload.GetBatch().GetCommands()
	results := make([]*pb.ProposeResponse, len(commands))
	for i := range commands {
		next := i
		if batchInReverse.on {
			next = len(commands) - 1 - i
		}
		results[next] = e.store.apply(commands[next].Operation)
	}
	if batchReadsAtEnd.on {
		for i, command := range commands {
			results[i] = e.store.result(command.Operation)
		}
	}
	e.log.markExecuted(inst)
	e.onExecuted(inst, results)
}
