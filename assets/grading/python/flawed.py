"""Replicas with one flaw each. `epaxos-tui grade` must detect all of them.

    python3 flawed.py FLAW ID CONFIG
"""

import sys

import messages as wire
import replica
from protocol import NOOP, Instance, Replica


class CommitsTooEarly(Replica):
    """Counts one replica too few as a quorum."""

    def __init__(self, *host):
        super().__init__(*host)
        self.quorum -= 1


class HidesConflicts(Replica):
    """Replies to a PreAccept with the leader's proposal, whatever else it knows."""

    def extend(self, attributes, payload, leader=None):
        return super().extend(attributes, payload) if leader is None else attributes


class SkipsTheSlowPath(Replica):
    """Commits its proposal even if the replies differ from it."""

    def complete_pre_accept(self, id, instance):
        self.decide(id, instance, wire.PATH_FAST)


class ExecutesOnArrival(Replica):
    """Executes instances in the order of their commits, and ignores dependencies."""

    def reach(self, id):
        return set() if self.log[id].is_executed else {id}


class NeverRepeats(Replica):
    """Sends every request only once."""

    def ask(self, id, message, asked, delay=None, everyone=None):
        self.log[id].request = wire.name_of(message)
        for other in asked:
            self.send(other, message)


class NeverRecovers(Replica):
    """Waits forever for a leader that has crashed."""

    def recover(self, id):
        pass


class RecoversNothing(Replica):
    """Replaces the commands of a crashed leader with a no-op, even if a client has its answer."""

    def complete_recover(self, id: tuple[int, int], instance: Instance) -> None:
        self.propose(id, instance, NOOP, self.nothing, self.others)


class ReadsLocally(Replica):
    """Answers a read from its own store, without the other replicas."""

    def lead(self, commands):
        if any(command.operation.WhichOneof("kind") != "get" for command in commands):
            return super().lead(commands)
        for command in commands:
            self.apply(command)


if __name__ == "__main__":
    replica.main(globals()[sys.argv[1]], sys.argv[2:])
