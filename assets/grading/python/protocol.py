"""Egalitarian Paxos in which every quorum is a majority. That suffices for the fast path of three or
five replicas; a larger cluster always takes the slow path.

The class Replica is the protocol. Its host calls `lead` and `receive`, and provides three
functions: `send(replica, message)`, `after(seconds, function)` and `answer(command, outcome)`.
`replica.py` is such a host. All state is in memory, so a replica that crashed must not return.

The log has one row for each replica. An instance is identified by its row and slot. The attributes
of an instance are a pair: a sequence number, and for each row the last slot on which the instance
depends, or -1. A ballot is a pair too: a round and the replica that owns it.
"""

import os
import random

import messages as wire

INITIAL, PRE_ACCEPTED, ACCEPTED, COMMITTED = 1, 2, 3, 4

RESEND_AFTER = 0.3
# A person who delivers the messages by hand needs more seconds than a scenario.
RECOVER_MIN = float(os.environ.get("RECOVER_AFTER", 6))
RECOVER_AFTER = (RECOVER_MIN, 1.5 * RECOVER_MIN)


class Instance:
    """What a replica knows about an instance."""

    def __init__(self, leader, attributes):
        self.phase = INITIAL
        self.ballot = self.vote = (0, leader)  # the ballots of the last promise and the last vote
        self.payload = None
        self.attributes = attributes
        self.proposal = None  # the payload and the attributes that the leader proposed first
        self.request = None  # the kind of this replica's own request, if it waits for replies
        self.replies = {}
        self.commit = None  # the decision
        self.is_executed = False


class Replica:
    def __init__(self, me, size, send, after, answer):
        self.me, self.size, self.quorum = me, size, size // 2 + 1
        self.send, self.after, self.answer = send, after, answer
        self.others = [(me + step) % size for step in range(1, size)]
        self.nothing = (0, (-1,) * size)
        self.log = {}
        self.next_slot = 0
        self.store = {}
        self.outcomes = {}  # of the executed commands

    # Requests and replies

    def ask(self, id, message, asked, delay=RESEND_AFTER, everyone=None):
        """Sends a request. Repeats it until enough replicas have replied, also to `everyone`."""
        instance, everyone = self.log[id], everyone or self.others
        instance.request, ballot = wire.name_of(message), instance.ballot

        def repeat():
            if (instance.request, instance.ballot) == (wire.name_of(message), ballot):
                missing = [other for other in everyone if other not in instance.replies]
                self.ask(id, message, missing, min(2 * delay, 5), everyone)

        for other in asked:
            self.send(other, message)
        self.after(delay, repeat)

    def receive(self, sender, message):
        id, name = wire.id_of(message), wire.name_of(message)
        if name == "commit":
            self.on_commit(id, message)
        elif name in ("pre_accept", "accept", "recover", "validate"):
            instance = self.instance(id)
            if instance.phase == COMMITTED:
                self.send(sender, instance.commit)
            elif wire.ballot_of(message) >= instance.ballot:
                getattr(self, "on_" + name)(sender, id, instance, message)
        elif name in ("pre_accept_reply", "accept_reply", "recover_reply", "validate_reply"):
            self.on_reply(sender, id, self.instance(id), message)

    def on_reply(self, sender, id, instance, message):
        """Counts one reply of each replica to the current request. A majority completes it."""
        request = wire.name_of(message).removesuffix("_reply")
        if (request, wire.ballot_of(message)) == (instance.request, instance.ballot):
            instance.replies.setdefault(sender, message)
            if len(instance.replies) >= self.quorum:
                instance.request = None
                getattr(self, "complete_" + request)(id, instance)

    # PreAccept: which other instances interfere?

    def lead(self, commands):
        """Proposes commands as one instance."""
        id = (self.me, self.next_slot)
        self.next_slot += 1
        payload = wire.Payload(batch=wire.Batch(commands=commands))
        attributes = self.extend(self.nothing, payload)
        instance = self.instance(id)
        self.pre_accept(instance, (payload, attributes), attributes)
        instance.replies = {self.me: self.pre_accept_reply(id, instance)}
        message = wire.PreAccept(
            instance=wire.instance(id),
            ballot=wire.ballot(instance.ballot),
            payload=payload,
            attributes=wire.attributes(attributes),
        )
        self.ask(id, message, self.others[: self.quorum - 1])

    def on_pre_accept(self, sender, id, instance, message):
        if instance.phase == INITIAL:
            proposed = wire.attributes_of(message)
            attributes = self.extend(proposed, message.payload, leader=id[0])
            self.pre_accept(instance, (message.payload, proposed), attributes)
        if instance.phase == PRE_ACCEPTED:
            self.send(sender, self.pre_accept_reply(id, instance))

    def pre_accept(self, instance, proposal, attributes):
        instance.phase, instance.proposal = PRE_ACCEPTED, proposal
        instance.payload, instance.attributes = proposal[0], attributes

    def pre_accept_reply(self, id, instance):
        return wire.PreAcceptReply(
            instance=wire.instance(id),
            ballot=wire.ballot(instance.ballot),
            attributes=wire.attributes(instance.attributes),
        )

    def complete_pre_accept(self, id, instance):
        """Commits the proposal if a majority has recorded it unchanged: the fast path. Otherwise, a
        majority must vote for the union of all replies: the slow path."""
        replies = [wire.attributes_of(reply) for reply in instance.replies.values()]
        if self.size <= 5 and all(reply == instance.attributes for reply in replies):
            self.decide(id, instance, wire.PATH_FAST)
        else:
            seqs, deps = zip(*replies)
            union = (max(seqs), tuple(max(row) for row in zip(*deps)))
            self.propose(id, instance, instance.payload, union, self.others[: self.quorum - 1])

    def extend(self, attributes, payload, leader=None):
        """Adds all known instances that interfere with a payload. The leader knows its own row
        best."""
        seq, deps = attributes[0], list(attributes[1])
        for (row, slot), other in self.log.items():
            if row != leader and self.interferes(payload, other):
                seq, deps[row] = max(seq, other.attributes[0] + 1), max(deps[row], slot)
        return (max(seq, 1), tuple(deps))

    def interferes(self, payload, other):
        """Returns whether a payload and an instance access the same key, and one of them writes it.
        The cluster may still decide the commands that an undecided no-op would replace. A proposal
        stays a conflict after its instance is decided as a no-op."""
        if other.phase == ACCEPTED and is_noop(other.payload):
            return True
        known = other.proposal[0] if other.proposal else other.payload
        return known is not None and have_conflict(payload, known)

    # Accept: a majority votes

    def propose(self, id, instance, payload, attributes, asked):
        """Votes for a value in this replica's ballot, and asks others to do so."""
        self.accept(instance, instance.ballot, payload, attributes)
        instance.replies = {self.me: None}
        message = wire.Accept(
            instance=wire.instance(id),
            ballot=wire.ballot(instance.ballot),
            payload=payload,
            attributes=wire.attributes(attributes),
        )
        self.ask(id, message, asked)

    def accept(self, instance, ballot, payload, attributes):
        instance.phase, instance.ballot, instance.vote = ACCEPTED, ballot, ballot
        instance.payload, instance.attributes = payload, attributes

    def on_accept(self, sender, id, instance, message):
        ballot = wire.ballot_of(message)
        self.accept(instance, ballot, message.payload, wire.attributes_of(message))
        reply = wire.AcceptReply(instance=message.instance, ballot=message.ballot)
        self.send(sender, reply)

    def complete_accept(self, id, instance):
        is_first = instance.ballot == (0, self.me)
        self.decide(id, instance, wire.PATH_SLOW if is_first else wire.PATH_RECOVERY)

    # Commit

    def decide(self, id, instance, path):
        message = wire.Commit(
            instance=wire.instance(id),
            payload=instance.payload,
            attributes=wire.attributes(instance.attributes),
            path=path,
        )
        for other in self.others:
            self.send(other, message)
        self.on_commit(id, message)

    def on_commit(self, id, message):
        instance = self.instance(id)
        if instance.phase == COMMITTED:
            return
        instance.phase, instance.commit, instance.request = COMMITTED, message, None
        instance.payload, instance.attributes = message.payload, wire.attributes_of(message)
        if id[0] == self.me and is_noop(instance.payload):
            # A recovery has replaced the commands, so they need another instance.
            self.lead(instance.proposal[0].batch.commands)
        for other in sorted(self.log):
            self.execute(other)

    # Execution

    def execute(self, id):
        """Executes an instance after everything that it depends on."""
        reached = self.reach(id)
        if any(self.log[other].phase != COMMITTED for other in reached):
            return

        def position(other):
            # An instance reaches more than its dependencies do. Instances that depend on each other
            # reach the same, and their sequence numbers order them.
            return (len(self.reach(other)), self.log[other].attributes[0], other)

        for other in sorted(reached, key=position):
            self.log[other].is_executed = True
            for command in self.log[other].payload.batch.commands:
                self.apply(command)

    def reach(self, id):
        """Returns an instance and its direct and indirect dependencies, without executed ones."""
        reached, waiting = set(), [id]
        listed = [0] * self.size  # for each row, the number of slots that have been in `waiting`
        while waiting:
            id = waiting.pop()
            instance = self.instance(id)
            if id not in reached and not instance.is_executed:
                reached.add(id)
                if instance.phase == COMMITTED:
                    for row, last in enumerate(instance.attributes[1]):
                        waiting.extend((row, slot) for slot in range(listed[row], last + 1))
                        listed[row] = max(listed[row], last + 1)
        return reached

    def apply(self, command):
        """Applies a command to the store. A repeated command has no effect."""
        request = (command.identity, command.anonymous_at, command.number)
        if request not in self.outcomes:
            operation = command.operation
            kind = operation.WhichOneof("kind")
            if kind == "put":
                self.store[operation.put.key] = operation.put.value
            elif kind == "delete":
                self.store.pop(operation.delete.key, None)
            self.outcomes[request] = self.store.get(operation.get.key) if kind == "get" else None
        self.answer(command, self.outcomes[request])

    # Recovery: another replica completes the instance of a leader that has crashed

    def instance(self, id):
        """Returns what this replica knows about an instance. Recovers it later if necessary."""
        if id not in self.log:
            self.log[id] = Instance(id[0], self.nothing)
            if id[0] != self.me:
                self.after(random.uniform(*RECOVER_AFTER), lambda: self.recover(id))
        return self.log[id]

    def recover(self, id):
        instance = self.log[id]
        if instance.phase == COMMITTED:
            return
        self.after(random.uniform(*RECOVER_AFTER), lambda: self.recover(id))
        instance.ballot = (instance.ballot[0] + 1, self.me)
        instance.replies = {self.me: self.recover_reply(id, instance)}
        ballot = wire.ballot(instance.ballot)
        self.ask(id, wire.Recover(instance=wire.instance(id), ballot=ballot), self.others)

    def on_recover(self, sender, id, instance, message):
        instance.ballot = wire.ballot_of(message)
        self.send(sender, self.recover_reply(id, instance))

    def recover_reply(self, id, instance):
        return wire.RecoverReply(
            instance=wire.instance(id),
            ballot=wire.ballot(instance.ballot),
            phase=instance.phase,
            accepted_ballot=wire.ballot(instance.vote),
            payload=instance.payload,
            attributes=wire.attributes(instance.attributes),
            initial=instance.proposal and wire.proposal(instance.proposal),
        )

    def complete_recover(self, id, instance):
        """Proposes the value of the last vote. Without votes, only the leader can have committed,
        on the fast path. This requires a replica that holds its proposal unchanged."""
        replies = instance.replies
        votes = [reply for reply in replies.values() if reply.phase == ACCEPTED]
        holders = [reply for reply in replies.values() if holds_proposal(reply)]
        if votes:
            last = max(votes, key=wire.vote_of)
            self.propose(id, instance, last.payload, wire.attributes_of(last), self.others)
        elif id[0] in replies or not holders:
            self.propose(id, instance, NOOP, self.nothing, self.others)
        else:
            proposal, quorum = holders[0].initial, [other for other in replies if other != self.me]
            message = wire.Validate(
                instance=wire.instance(id), ballot=wire.ballot(instance.ballot), proposal=proposal
            )
            instance.has_one_holder = len(holders) == 1
            instance.replies = {self.me: self.validate_reply(id, instance, message)}
            self.ask(id, message, quorum, everyone=quorum)

    def on_validate(self, sender, id, instance, message):
        if instance.phase != ACCEPTED and instance.ballot == wire.ballot_of(message):
            self.send(sender, self.validate_reply(id, instance, message))

    def validate_reply(self, id, instance, message):
        """Reports instances that interfere with a proposal, where neither depends on the other."""
        payload, attributes = message.proposal.payload, wire.attributes_of(message.proposal)
        instance.payload, instance.proposal = payload, (payload, attributes)
        conflicts = []
        for (row, slot), other in self.log.items():
            is_committed = other.phase == COMMITTED
            known = (other.payload, other.attributes) if is_committed else other.proposal
            if (row, slot) == id or known is None or slot <= attributes[1][row]:
                continue
            if have_conflict(payload, known[0]) and known[1][1][id[0]] < id[1]:
                other_id = wire.instance((row, slot))
                conflicts.append(wire.Conflict(instance=other_id, committed=is_committed))
        return wire.ValidateReply(
            instance=message.instance, ballot=message.ballot, conflicts=conflicts
        )

    def complete_validate(self, id, instance):
        """Proposes the leader's proposal unless a conflict proves that it was not committed."""
        replies = instance.replies
        conflicts = [conflict for reply in replies.values() for conflict in reply.conflicts]
        is_committed = any(conflict.committed for conflict in conflicts)
        leads_outside = any(wire.id_of(conflict)[0] not in replies for conflict in conflicts)
        if not conflicts:
            self.propose(id, instance, *instance.proposal, self.others)
        elif is_committed or (instance.has_one_holder and leads_outside):
            self.propose(id, instance, NOOP, self.nothing, self.others)
        # Otherwise the next attempt may find the conflicts decided.


NOOP = wire.Payload(noop=wire.Noop())


def is_noop(payload):
    return payload.WhichOneof("kind") == "noop"


def have_conflict(one, other):
    """Returns whether two payloads access the same key, and at least one of them writes it."""
    return any(
        first[0] == second[0] and (first[1] or second[1])
        for first in accesses(one)
        for second in accesses(other)
    )


def accesses(payload):
    """Returns the keys that a payload accesses, each with whether it writes the key."""
    operations = [command.operation for command in payload.batch.commands]
    kinds = [operation.WhichOneof("kind") for operation in operations]
    return [(getattr(own, kind).key, kind != "get") for own, kind in zip(operations, kinds)]


def holds_proposal(reply):
    proposed = wire.attributes_of(reply.initial)
    return reply.phase == PRE_ACCEPTED and wire.attributes_of(reply) == proposed
