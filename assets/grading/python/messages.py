"""The messages of epaxos.v1, compiled from their .proto files when the program starts."""

# ruff: noqa: F401, F403, F405 (the generated modules define most names)

import os
import pathlib
import sys
import tempfile

from grpc_tools import protoc

# The folder that contains epaxos/v1: that of a lab whose replica these files replace, or that of the repository.
HERE = pathlib.Path(__file__).resolve().parent
PROTO = os.environ.get("EPAXOS_PROTO") or (
    HERE.parent / "pb" if (HERE.parent / "pb").is_dir() else HERE.parents[2] / "proto"
)

with tempfile.TemporaryDirectory() as folder:
    outputs = [f"--python_out={folder}", f"--grpc_python_out={folder}"]
    files = [f"epaxos/v1/{name}.proto" for name in ("command", "dispatch", "replica")]
    if protoc.main(["protoc", f"-I{PROTO}", *outputs, *files]) != 0:
        sys.exit("the .proto files cannot be compiled; set EPAXOS_PROTO to their folder")
    sys.path.insert(0, folder)
    from epaxos.v1 import replica_pb2_grpc as services
    from epaxos.v1.command_pb2 import *
    from epaxos.v1.dispatch_pb2 import *
    from epaxos.v1.replica_pb2 import *

    sys.path.remove(folder)


def instance(id):
    """Converts the row and the slot of an instance."""
    return Instance(replica=id[0], slot=id[1])


def ballot(pair):
    """Converts the round and the owner of a ballot."""
    return Ballot(round=pair[0], replica=pair[1])


def attributes(pair):
    """Converts a sequence number and dependencies."""
    return Attributes(seq=pair[0], deps=pair[1])


def proposal(pair):
    """Converts a payload and its attributes."""
    return Proposal(payload=pair[0], attributes=attributes(pair[1]))


def id_of(message):
    return (message.instance.replica, message.instance.slot)


def ballot_of(message):
    return (message.ballot.round, message.ballot.replica)


def vote_of(reply):
    return (reply.accepted_ballot.round, reply.accepted_ballot.replica)


def attributes_of(message):
    return (message.attributes.seq, tuple(message.attributes.deps))


_FIELDS = {
    field.message_type.name: field.name
    for field in Envelope.DESCRIPTOR.oneofs_by_name["message"].fields
}


def name_of(message):
    """Returns the name of a message's field in an envelope, such as pre_accept."""
    return _FIELDS[message.DESCRIPTOR.name]
