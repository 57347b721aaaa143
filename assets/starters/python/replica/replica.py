"""A replica of Egalitarian Paxos. ASSIGNMENT.md says what it must do."""

from __future__ import annotations

import asyncio
import logging
import sys
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import grpc
from epaxos.v1 import replica_pb2_grpc
from epaxos.v1.dispatch_pb2 import Envelope
from epaxos.v1.replica_pb2 import ProposeBatchRequest, ProposeBatchResponse, ProposeRequest, ProposeResponse

import config

if TYPE_CHECKING:
    Context = grpc.aio.ServicerContext[Any, Any]


@dataclass
class ClientCall:
    """The requests of a client. Its handler waits for one answer to each."""

    requests: list[ProposeRequest]
    answers: asyncio.Future[list[ProposeResponse]]

    def answer(self, answers: list[ProposeResponse]) -> None:
        """Ends the wait of the handler, unless the client has given up."""
        if not self.answers.cancelled():
            self.answers.set_result(answers)


class Replica:
    """The state of one replica. Only big_dispatcher may use the attributes that you add."""

    def __init__(self, replica_id: int, endpoints: list[str]) -> None:
        self.id = replica_id
        self.endpoints = endpoints
        self.big_channel: asyncio.Queue[Envelope | ClientCall] = asyncio.Queue()
        self.out_channels: dict[int, asyncio.Queue[Envelope]] = {
            peer: asyncio.Queue() for peer in range(len(endpoints)) if peer != replica_id
        }

    async def Propose(self, request: ProposeRequest, context: Context) -> ProposeResponse:
        """Handles the request of a client. gRPC calls it in a task of its own."""
        # TODO (part A): pass the request to big_channel, and wait for its answer.
        await context.abort(grpc.StatusCode.UNIMPLEMENTED, "write Propose in replica/replica.py")

    async def ProposeBatch(self, batch: ProposeBatchRequest, context: Context) -> ProposeBatchResponse:
        """Handles several requests that become one instance."""
        # TODO (part C)
        await context.abort(grpc.StatusCode.UNIMPLEMENTED, "write ProposeBatch in replica/replica.py")

    async def Dispatch(self, envelopes: AsyncIterator[Envelope], context: Context) -> None:
        """Receives the messages of one peer. gRPC calls it in a task of its own."""
        # The peer's stream may wait for this before it sends.
        await context.send_initial_metadata(())
        # TODO (part A): pass each of the envelopes to big_channel.
        await context.abort(grpc.StatusCode.UNIMPLEMENTED, "write Dispatch in replica/replica.py")

    async def write(self, peer: int) -> None:
        """Sends the messages of out_channels[peer] to that replica."""
        # TODO (part A): open grpc.aio.insecure_channel(self.endpoints[peer]), open a stream with
        # ReplicaStub(channel).Dispatch(wait_for_ready=True), and write each message.

    def send(self, peer: int, envelope: Envelope) -> None:
        """Queues a message for a peer, as in self.send(2, Envelope(commit=Commit(instance=instance)))."""
        # A copy lets you send the same envelope to several peers.
        addressed = Envelope()
        addressed.CopyFrom(envelope)
        addressed.id.sender = self.id
        addressed.to = peer
        self.out_channels[peer].put_nowait(addressed)

    async def big_dispatcher(self) -> None:
        """The event loop. It handles one item at a time, so it needs no locks."""
        while True:
            item = await self.big_channel.get()
            # TODO (part A): handle a ClientCall, and each item.WhichOneof("message") of an Envelope.
            logging.getLogger(__name__).info("not handled: %s", item)


async def main(replica_id: int, endpoints: list[str]) -> None:
    logging.basicConfig(level=logging.INFO, format=f"R{replica_id} %(message)s")
    replica = Replica(replica_id, endpoints)
    # By default, gRPC would share the port with a replica that still runs there.
    server = grpc.aio.server(options=[("grpc.so_reuseport", 0)])
    handlers: Any = replica
    replica_pb2_grpc.add_ReplicaServicer_to_server(handlers, server)
    try:
        server.add_insecure_port(endpoints[replica_id])
    except RuntimeError:
        sys.exit(f"R{replica_id} cannot listen at {endpoints[replica_id]}; does it run already?")
    await server.start()
    writers = [replica.write(peer) for peer in replica.out_channels]
    await asyncio.gather(replica.big_dispatcher(), *writers)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit("usage: ./run ID CONFIG")
    asyncio.run(main(int(sys.argv[1]), config.endpoints(sys.argv[2])))
