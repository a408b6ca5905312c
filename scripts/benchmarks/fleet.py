"""Thousands of applications in one thread, for scripts/bench-fleet. Each follows one namespace over one connection.

They read every byte of a response, and parse only its beginning.
"""

import contextlib
import json
import multiprocessing
import random
import re
import select
import socket
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from multiprocessing.connection import Connection
from typing import Literal
from urllib.parse import quote

LENGTH = re.compile(rb"content-length: (\d+)")
VERSION = re.compile(rb"x-confman-version: (\S+)")
MARK = re.compile(rb'"tag":"(\w+)"(?:,"rollout":"([^"]+)")?')
REPORT_LEVEL = b"x-confman-report-level: "
POLL_SECONDS = 5
# An instance crashes when it gets this value, and is started again.
FATAL_VALUE = "fatal"
# The requests that an instance records between two polls. One of them fails.
OUTCOMES_PER_POLL = 500
# Each instance is an open file.
INSTANCES_PER_PROCESS_MAX = 10_000


@dataclass
class Instance:
    name: str
    namespace: str
    connection: socket.socket = field(init=False)
    process: int = 1
    sequence: int = 0
    # The member of its last report that says why it ends.
    ending: Literal["leaving", "crashed"] | None = None
    # The tag of its entries, or their revision if it watches.
    seen: str | None = None
    rollout: str | None = None
    since: float = 0
    is_watching: bool = False
    sends_outcomes: bool = False
    # The beginning of the response that is arriving, and the number of its missing bytes.
    start: bytes = b""
    missing: int = 0


class Fleet:
    """With `reports` false, the instances watch and read again, like the clients of version 0.3.0."""

    def __init__(
        self, ports: list[int], request: Callable[..., bytes], reports: bool, namespaces: Sequence[str] = ("app",)
    ) -> None:
        self.ports, self.request, self.reports, self.namespaces = ports, request, reports, namespaces
        # The share of the responses after which an instance leaves, and one with a new name starts.
        self.turnover = 0.0
        self.crashed_namespaces: set[str] = set()
        self.instances: dict[int, Instance] = {}
        self.events, self.buffer = select.epoll(), bytearray(1 << 20)
        self.deliveries = self.refusals = self.moves = self.reports_with_outcomes = 0

    def close(self) -> None:
        self.events.close()
        for instance in self.instances.values():
            instance.connection.close()

    def grow(self, count: int, first: int = 0) -> None:
        """Spreads the starts over the time of a poll."""
        for number in range(count):
            self.connect(Instance(f"app-{first + number}", self.namespaces[number % len(self.namespaces)]))
            if number % 50 == 0:
                self.run_for(50 * POLL_SECONDS / count)
        self.run_until(lambda: self.deliveries >= count)

    def run_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.run_until(lambda: time.monotonic() >= end)

    def run_until(self, is_done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + 120
        while not is_done():
            if time.monotonic() > deadline:
                sys.exit(f"the instances do not get on: {self.deliveries} deliveries, {self.refusals} refusals")
            for descriptor, _ in self.events.poll(0.01):
                self.receive(self.instances[descriptor])

    def connect(self, instance: Instance) -> None:
        instance.connection = socket.create_connection(("127.0.0.1", random.choice(self.ports)))
        self.instances[instance.connection.fileno()] = instance
        self.events.register(instance.connection, select.EPOLLIN)
        self.ask(instance)

    def ask(self, it: Instance) -> None:
        it.sequence, it.start, it.missing = it.sequence + 1, b"", 0
        if self.reports:
            applied = {"tag": it.seen, "forMs": int((time.monotonic() - it.since) * 1000)}
            applied |= {"rollout": it.rollout} if it.rollout else {}
            report = {"name": it.name, "process": str(it.process), "sequence": it.sequence, "labels": {"zone": "a"}}
            if it.ending:
                report[it.ending] = True
            if it.sends_outcomes:
                report["outcomes"] = {"ok": it.sequence * (OUTCOMES_PER_POLL - 1), "failed": it.sequence}
                self.reports_with_outcomes += 1
            body = json.dumps(report | ({"seen": it.seen, "applied": applied} if it.seen else {}))
            path = f"instances/{quote(it.namespace, safe='')}?effective=true&delta=true"
            if it.seen and not it.ending:
                path += f"&wait={POLL_SECONDS}s"
            it.connection.sendall(self.request("POST", path, "Content-Type: application/json\r\n", body))
        elif it.is_watching:
            it.connection.sendall(self.request("GET", f"watch?namespace=app&effective=true&from={it.seen}&wait=5m"))
        else:
            it.connection.sendall(self.request("GET", "config/app?effective=true&limit=1000"))

    def receive(self, it: Instance) -> None:
        try:
            if not (count := it.connection.recv_into(self.buffer)):
                raise ConnectionError
            if not it.start:
                it.start = bytes(self.buffer[: min(count, 1000)])
                length = LENGTH.search(it.start)
                it.missing = it.start.index(b"\r\n\r\n") + 4 + (int(length[1]) if length else 0)
            it.missing -= count
            if not it.missing:
                self.take(it)
                self.ask(self.successor(it) if it.ending else self.choose_ending(it))
        except ConnectionError:
            del self.instances[it.connection.fileno()]
            it.connection.close()
            self.moves += 1
            self.connect(it)

    def choose_ending(self, it: Instance) -> Instance:
        if f'"{FATAL_VALUE}"'.encode() in it.start:
            it.ending = "crashed"
            self.crashed_namespaces.add(it.namespace)
        elif random.random() < self.turnover:
            it.ending = "leaving"
        return it

    def successor(self, ended: Instance) -> Instance:
        """The next process, on the same connection."""
        name = ended.name if ended.ending == "crashed" else f"app-{random.getrandbits(48):x}"
        successor = Instance(name, ended.namespace, ended.process + 1)
        successor.connection = ended.connection
        self.instances[ended.connection.fileno()] = successor
        return successor

    def take(self, it: Instance) -> None:
        if it.start.startswith(b"HTTP/1.1 20"):
            it.sends_outcomes = REPORT_LEVEL in it.start
        if it.start.startswith(b"HTTP/1.1 4"):
            sys.exit(f"unexpected response: {it.start!r}")
        elif not it.start.startswith(b"HTTP/1.1 200"):
            self.refusals += not it.start.startswith(b"HTTP/1.1 204")
        elif it.is_watching:
            it.is_watching = False
        else:
            mark = (MARK if self.reports else VERSION).search(it.start) or sys.exit(f"unexpected response: {it.start!r}")
            rollout = mark[2].decode() if mark.lastindex == 2 else None
            if not rollout or rollout != it.rollout:
                it.since = time.monotonic()
            it.seen, it.rollout, it.is_watching = mark[1].decode(), rollout, not self.reports
            self.deliveries += 1


class FleetProcesses:
    """A fleet of any size that runs in other processes, until `stack` is closed."""

    def __init__(self, stack: contextlib.ExitStack, ports: list[int], request: Callable[..., bytes], count: int) -> None:
        self.pipes: list[Connection] = []
        for first in range(0, count, INSTANCES_PER_PROCESS_MAX):
            numbers = range(first, min(count, first + INSTANCES_PER_PROCESS_MAX))
            pipe, theirs = multiprocessing.Pipe()
            process = multiprocessing.get_context("fork").Process(target=play, args=(ports, request, numbers, theirs))
            process.start()
            theirs.close()
            stack.callback(process.join)
            stack.callback(process.kill)
            self.pipes.append(pipe)
            # It responds when its instances have their entries.
            self.failed_polls()

    def failed_polls(self) -> int:
        """The polls that were refused, or have lost their connection."""
        for pipe in self.pipes:
            pipe.send(None)
        return sum(int(pipe.recv()) for pipe in self.pipes)


def play(ports: list[int], request: Callable[..., bytes], numbers: range, pipe: Connection) -> None:
    fleet = Fleet(ports, request, reports=True)
    fleet.grow(len(numbers), numbers.start)
    while True:
        fleet.run_for(0.2)
        if pipe.poll():
            pipe.recv()
            pipe.send(fleet.refusals + fleet.moves)
