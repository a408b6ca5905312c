"""The clients of one group: a writer and two readers at each node, a watch that stays, and one that moves."""

import asyncio
import base64
import hashlib
import itertools
import json
import time
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from random import Random
from typing import Any

from .client import API, Client, Response
from .cluster import PATIENCE_S, Cluster, namespace
from .history import ABSENT, Change, History, Operation, Revision

# The mean pauses of a client between two requests. They keep the load on the machine low.
PAUSE_S = 3
EVENTUAL_PAUSE_S = 2
# Some values need several packets.
VALUE_BYTES = [24, 400, 3000]
BURST_WRITES = 3
BALLAST_BYTES = 48_000
MOVE_WATCH_S = 5
# The statuses that promise that a write had no effect.
REFUSED = (307, 503, 507)


def digest(value: str) -> str:
    return hashlib.sha256(value.encode()).hexdigest()[:16]


def change_of(entry: Any) -> Change:
    return Change(Revision.parse(entry["revision"]), digest(entry["value"]))


class Workload:
    def __init__(self, cluster: Cluster, group: int, random: Random) -> None:
        self.cluster, self.group, self.random = cluster, group, random
        self.entries = f"{API}/config/{namespace(group)}"
        self.key = f"{self.entries}/register"
        self.secret = f"{self.entries}/secret"
        self.history = History()
        self.tasks: list[asyncio.Task[None]] = []
        self.is_writing = True
        self.written = asyncio.Event()

    async def start(self) -> None:
        nodes = self.cluster.shape.nodes
        origin = (await self.cluster.insist(1, "PUT", f"{self.entries}/origin", {"value": ""}))["revision"]
        await self.cluster.insist(1, "PUT", self.secret, {"value": "first", "secret": True})
        await self.write_once(1)
        steps = [(self.write, PAUSE_S), (self.read, PAUSE_S), (self.read_eventual, EVENTUAL_PAUSE_S)]
        clients = [self.repeat(node, *step) for node in nodes for step in steps]
        home = self.random.choice(nodes)
        clients.append(self.watch(f"the watch at node {home}", [home], origin))
        clients.append(self.watch("the moving watch", nodes, origin))
        self.tasks = [asyncio.create_task(client) for client in clients]

    def close(self) -> None:
        """Ends the clients, and raises the exception of one that has ended by itself."""
        for task in self.tasks:
            if not task.cancel():
                task.result()

    def value(self, size: int) -> str:
        return base64.b64encode(self.random.randbytes(size * 3 // 4)).decode()

    async def repeat(self, node: int, step: Callable[[Client], Awaitable[None]], pause_s: float) -> None:
        with closing(self.cluster.client(node)) as client:
            await asyncio.sleep(pause_s * self.random.random())
            while True:
                due = time.monotonic() + pause_s * self.random.uniform(0.7, 1.3)
                await step(client)
                await asyncio.sleep(due - time.monotonic())

    async def write(self, client: Client) -> None:
        if not self.is_writing:
            return
        value, start = self.value(self.random.choice(VALUE_BYTES)), time.monotonic()
        self.history.attempts[digest(value)] = start
        response = await client.call("PUT", self.key, {"value": value})
        if response.is_ok():
            change = Change(change_of(response.json()).revision, digest(value))
            self.history.writes.append(Operation(client.node, start, time.monotonic(), change))
            self.written.set()
        elif response.status in REFUSED:
            del self.history.attempts[digest(value)]

    async def burst(self, node: int) -> None:
        with closing(self.cluster.client(node)) as client:
            for _ in range(BURST_WRITES):
                await self.write(client)

    async def provoke(self) -> None:
        """Returns while writes are in flight at all nodes, so that a fault hits some."""
        self.tasks += [asyncio.create_task(self.burst(node)) for node in self.cluster.shape.nodes]
        await self.next_write()

    async def next_write(self) -> None:
        """Waits up to a second for an acknowledgement."""
        self.written.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(1):
                await self.written.wait()

    async def write_once(self, node: int) -> None:
        """Waits until a write that begins from now on is acknowledged."""
        start = time.monotonic()

        async def obstacle() -> str | None:
            with closing(self.cluster.client(node)) as client:
                await self.write(client)
            is_done = any(write.start >= start for write in self.history.writes)
            return None if is_done else f"no write at node {node} (group {self.group})"

        await self.cluster.stalls.wait("service", PATIENCE_S, obstacle)

    async def read(self, client: Client) -> None:
        # A stale result is most likely right after a write.
        await self.next_write()
        start = time.monotonic()
        response = await client.call("GET", f"{self.key}?consistency=linearizable")
        if change := result_of(response):
            self.history.linearizable.append(Operation(client.node, start, time.monotonic(), change))

    async def read_eventual(self, client: Client) -> None:
        is_ready = (await client.call("GET", "/health/ready")).is_ok() if self.group == 0 else None
        start = time.monotonic()
        response = await client.call("GET", self.key)
        if change := result_of(response):
            header, applied = response.headers.get("x-confman-stale-ms"), response.headers.get("x-confman-version", "")
            stale_s = None if header is None else int(header) / 1000
            read = Operation(client.node, start, time.monotonic(), change, stale_s, applied, is_ready)
            self.history.eventual.append(read)

    async def watch(self, name: str, nodes: list[int], position: str) -> None:
        changes = self.history.watches.setdefault(name, [])
        for node in itertools.cycle(nodes):
            path = f"{API}/watch?namespace={namespace(self.group)}&prefix=register&from={position}"
            with closing(self.cluster.client(node)) as client, suppress(TimeoutError):
                async with asyncio.timeout(MOVE_WATCH_S if len(nodes) > 1 else None):
                    async for message in client.events(path):
                        position = message.get("id", position)
                        events = json.loads(message.get("data", "{}")).get("events", [])
                        changes.extend(change_of(event["entry"]) for event in events)
            await asyncio.sleep(1)

    async def write_ballast(self, node: int, size: int) -> None:
        for number in range(round(size / BALLAST_BYTES)):
            body = {"value": self.value(BALLAST_BYTES)}
            await self.cluster.insist(node, "PUT", f"{self.entries}/ballast-{number}", body)

    async def log(self) -> list[Change]:
        """All changes of the key, oldest first."""
        changes: list[Change] = []
        path = first = f"{self.key}/history?consistency=linearizable&limit=1000"
        while True:
            page = await self.cluster.insist(1, "GET", path)
            changes.extend(map(change_of, page["items"]))
            if not page["pagination"]["hasMore"]:
                return changes[::-1]
            path = f"{first}&cursor={page['pagination']['nextCursor']}"


def result_of(response: Response) -> Change | None:
    if response.status == 404:
        return ABSENT
    return change_of(response.json()) if response.is_ok() else None
