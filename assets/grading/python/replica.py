"""A replica of Egalitarian Paxos in Python, as an example of a submission for `epaxos-tui grade`.

    python3 replica.py ID CONFIG

It needs the packages grpcio and grpcio-tools.
"""

import asyncio
import json
import sys

import grpc

import messages as wire
from protocol import Replica

BATCH_SECONDS = 0.001


class Host(wire.services.ReplicaServicer):
    """Connects a replica to the other replicas and to its clients."""

    def __init__(self, protocol, me, endpoints):
        self.me, self.endpoints = me, endpoints
        self.queues = [asyncio.Queue() for _ in endpoints]
        self.clients = {}  # the clients that wait for an answer, by request
        self.batch = []  # the commands that wait for the next instance
        self.sent = self.anonymous = 0
        after = asyncio.get_running_loop().call_later
        self.replica = protocol(me, len(endpoints), self.send, after, self.answer)

    async def run(self):
        server = grpc.aio.server(options=[("grpc.so_reuseport", 0)])
        wire.services.add_ReplicaServicer_to_server(self, server)
        server.add_insecure_port(self.endpoints[self.me])
        await server.start()
        others = [other for other in range(len(self.endpoints)) if other != self.me]
        await asyncio.gather(*(self.write(other) for other in others))

    # The other replicas

    def send(self, to, message):
        id = wire.MessageId(sender=self.me, number=self.sent)
        self.sent += 1
        envelope = wire.Envelope(id=id, to=to, **{wire.name_of(message): message})
        self.queues[to].put_nowait(envelope)

    async def write(self, to):
        """Writes the messages for another replica to a stream. Replaces a broken stream."""
        while True:
            try:
                async with grpc.aio.insecure_channel(self.endpoints[to]) as channel:
                    stream = wire.services.ReplicaStub(channel).Dispatch(wait_for_ready=True)
                    while True:
                        await stream.write(await self.queues[to].get())
            except (grpc.RpcError, asyncio.InvalidStateError):
                await asyncio.sleep(0.1)

    async def Dispatch(self, envelopes, context):
        # The other replica sends nothing before it receives the metadata.
        await context.send_initial_metadata(())
        async for envelope in envelopes:
            message = getattr(envelope, envelope.WhichOneof("message"))
            self.replica.receive(envelope.id.sender, message)

    # Clients

    async def Propose(self, request, context):
        return (await self.propose([request]))[0]

    async def ProposeBatch(self, request, context):
        return wire.ProposeBatchResponse(answers=await self.propose(request.proposals))

    async def propose(self, requests):
        commands = [self.command(request) for request in requests]
        answers = [asyncio.get_running_loop().create_future() for _ in commands]
        for command, answer in zip(commands, answers):
            self.clients.setdefault(command.SerializeToString(), []).append(answer)
        if not self.batch:
            asyncio.get_running_loop().call_later(BATCH_SECONDS, self.lead)
        self.batch.extend(commands)
        outcomes = await asyncio.gather(*answers)
        return [response(*both) for both in zip(requests, outcomes)]

    def lead(self) -> None:
        commands, self.batch = self.batch, []
        self.replica.lead(commands)

    def command(self, request):
        if request.identity and request.HasField("number"):
            client = {"identity": request.identity, "number": request.number}
        else:
            client = {"anonymous_at": self.me, "number": self.anonymous}
            self.anonymous += 1
        return wire.Command(operation=request.operation, **client)

    def answer(self, command, outcome):
        for answer in self.clients.pop(command.SerializeToString(), []):
            if not answer.done():
                answer.set_result(outcome)


def response(request, outcome):
    number = request.number if request.HasField("number") else None
    answer = wire.ProposeResponse(identity=request.identity, number=number)
    if request.operation.WhichOneof("kind") != "get":
        answer.written.SetInParent()
    elif outcome is None:
        answer.not_found.SetInParent()
    else:
        answer.found = outcome
    return answer


def main(protocol, arguments):
    me, config = int(arguments[0]), arguments[1]
    with open(config, encoding="utf-8") as file:
        listed = json.load(file)["Replicas"]
    endpoints = [f"{replica['Host']}:{replica['Port']}" for replica in listed]

    async def run():
        await Host(protocol, me, endpoints).run()

    asyncio.run(run())


if __name__ == "__main__":
    main(Replica, sys.argv[1:])
