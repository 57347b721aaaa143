"""A client: it sends one request to a replica, and prints the answer."""

import argparse
import os
import sys
import time

import grpc
from epaxos.v1.command_pb2 import Delete, Get, Operation, Put
from epaxos.v1.replica_pb2 import ProposeRequest
from epaxos.v1.replica_pb2_grpc import ReplicaStub

import config

USAGE = "./run client [--config FILE] [--at ID] put KEY VALUE | get KEY | delete KEY"


def operation(words: list[str]) -> Operation:
    name, *operands = words
    if name == "put" and len(operands) == 2:
        return Operation(put=Put(key=operands[0], value=operands[1].encode()))
    if name == "get" and len(operands) == 1:
        return Operation(get=Get(key=operands[0]))
    if name == "delete" and len(operands) == 1:
        return Operation(delete=Delete(key=operands[0]))
    sys.exit(f"usage: {USAGE}")


def main() -> None:
    parser = argparse.ArgumentParser(usage=USAGE)
    parser.add_argument("--config", default="config.json", help="the endpoints of the replicas")
    parser.add_argument("--at", type=int, default=0, help="the replica that receives the request")
    parser.add_argument("words", nargs="+", help="the operation")
    arguments = parser.parse_args()
    number = time.time_ns() // 1000
    identity = f"client-{os.getpid()}-{number}"
    request = ProposeRequest(identity=identity, number=number, operation=operation(arguments.words))

    endpoints = config.endpoints(arguments.config)
    if not 0 <= arguments.at < len(endpoints):
        sys.exit(f"--at must be a number from 0 to {len(endpoints) - 1}")
    with grpc.insecure_channel(endpoints[arguments.at]) as channel:
        try:
            print(ReplicaStub(channel).Propose(request, timeout=10), end="")
        except grpc.RpcError as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
