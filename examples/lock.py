"""A lock with a fencing number.

    pip install grpcio-tools
    python -m grpc_tools.protoc -Iproto --python_out=. --grpc_python_out=. proto/epaxos/v1/*.proto
    PYTHONPATH=. python examples/lock.py localhost:9001 localhost:9002 localhost:9003

Each holder gets a higher number than all earlier ones. The lock does not expire: if its holder dies,
delete lock/holder. A holder that was only slow can then do no harm, since its number is too low.
"""

import sys
import time
import uuid
from collections import deque

import grpc
from epaxos.v1.command_pb2 import Condition, Delete, Get, Operation, Put, Transaction
from epaxos.v1.kv_pb2 import TxnRequest, TxnResponse
from epaxos.v1.kv_pb2_grpc import KvStub

HOLDER = "lock/holder"
FENCE = "lock/fence"
PAUSE = 0.02
MAY_PASS = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED)


def put(key: str, value: str) -> Operation:
    return Operation(put=Put(key=key, value=value.encode()))


def next_number(error: grpc.RpcError) -> int | None:
    """Returns the number that a replica has proposed, if that of the request was too low."""
    numbers = (int(it.value) for it in error.trailing_metadata() if it.key == "epaxos-next-number")
    return next(numbers, None)


class Client:
    def __init__(self, addresses: list[str]) -> None:
        self.replicas = deque(grpc.insecure_channel(it) for it in addresses)
        self.name = f"worker-{uuid.uuid4()}"
        self.number = 0

    def txn(self, transaction: Transaction) -> TxnResponse:
        """Executes a transaction at most once: all attempts have the same name and number."""
        self.number = max(self.number + 1, time.time_ns() // 1000)
        is_open = False  # Whether an earlier attempt may have taken effect, or may still do so.
        while True:
            request = TxnRequest(transaction=transaction, identity=self.name, number=self.number)
            try:
                grpc.channel_ready_future(self.replicas[0]).result(timeout=1)
                return KvStub(self.replicas[0]).Txn(request, timeout=2)
            except grpc.FutureTimeoutError:
                pass  # A replica that cannot be reached has received nothing.
            except grpc.RpcError as error:
                higher = next_number(error)
                if error.code() in MAY_PASS:
                    is_open = True
                elif higher is not None and not is_open:
                    self.number = higher
                elif not (is_open and error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED):
                    raise
            self.replicas.rotate(-1)
            time.sleep(PAUSE)

    def acquire(self) -> int:
        """Waits for the lock, and returns its fencing number."""
        last: bytes | None = None
        while True:
            fence = int(last or 0) + 1
            is_free = [Condition(key=HOLDER), Condition(key=FENCE, value=last)]
            take = [put(HOLDER, self.name), put(FENCE, str(fence))]
            read = [Operation(get=Get(key=FENCE))]
            answer = self.txn(Transaction(conditions=is_free, success=take, failure=read))
            if answer.succeeded:
                return fence
            last = answer.reads[0].value or None
            time.sleep(PAUSE)


def main() -> None:
    """Takes the lock, writes a report under its protection, and releases it."""
    if len(sys.argv) < 2:
        sys.exit("usage: lock.py HOST:PORT...")
    client = Client(sys.argv[1:])
    fence = client.acquire()
    is_mine = [Condition(key=FENCE, value=str(fence).encode())]
    write = put("report", f"written under {fence}")
    if not client.txn(Transaction(conditions=is_mine, success=[write])).succeeded:
        sys.exit("another client has taken the lock")
    release = Operation(delete=Delete(key=HOLDER))
    client.txn(Transaction(conditions=is_mine, success=[release]))
    print(fence)


if __name__ == "__main__":
    main()
