"""Counts what three nodes do for one request, for scripts/bench-fleet. Unlike times, counts show a gain of 2 %.

callgrind counts instructions, allocations and system calls. It runs one thread at a time, so the thread switches are
those of a cluster without it. The profiles stay in target/counts, for `callgrind_annotate --threshold=100`.
"""

import argparse
import contextlib
import itertools
import json
import re
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

from benchmarks.bench_cluster import Cluster, Figures, raw_request, value

CALLGRIND = ["valgrind", "--tool=callgrind", "--collect-systime=yes", "--compress-strings=no"]
CALLGRIND += ["--dump-instr=yes"]
# These check rows at a fixed rate, whatever the requests.
CALLGRIND += ["--toggle-collect=*::verifier::step", "--toggle-collect=*::scrub::Pass::step", "--collect-atstart=yes"]
# Heartbeats count too, so they are rare.
SETTINGS = '[raft]\nheartbeat = "2s"\nelectionTimeoutMin = "5s"\nelectionTimeoutMax = "8s"\n'
# The count of the first instruction. That of the calls would include the checks above.
ALLOCATIONS = re.compile(r"^fn=mi_(?:malloc|malloc_aligned|zalloc_aligned|realloc_aligned)\n\S+ \S+ (\d+)", re.MULTILINE)
# Only under callgrind is this a system call.
CLOCKS = re.compile(r"^cfn=clock_gettime\S*\ncalls=(\d+)", re.MULTILINE)
KEYS, BATCH, WATCHERS = 1000, 64, 200


class Load:
    """Each kind sends the same requests every time, and returns their number."""

    def __init__(self, cluster: Cluster) -> None:
        cluster.fill("app", KEYS)
        self.cluster, self.leader = cluster, cluster.leader()
        self.keys = (f"k{number * 37 % KEYS:09}" for number in itertools.count())
        self.connections = [self.connect() for _ in range(BATCH)]
        self.streams: list[socket.socket] = []

    def connect(self) -> socket.socket:
        address = ("127.0.0.1", self.cluster.ports[self.leader])
        return self.cluster.stack.enter_context(socket.create_connection(address, timeout=60))

    def put(self, namespace: str = "app") -> bytes:
        return with_json("PUT", f"config/{namespace}/{next(self.keys)}", {"value": value()})

    def one_by_one(self, requests: list[bytes]) -> int:
        for request in requests:
            self.connections[0].sendall(request)
            receive(self.connections[0])
        return len(requests)

    def batches(self) -> int:
        leader = self.cluster.processes[self.leader - 1]
        for _ in range(16):
            # The leader finds all requests at once, however fast they are sent.
            leader.send_signal(signal.SIGSTOP)
            for connection in self.connections:
                connection.sendall(self.put())
            leader.send_signal(signal.SIGCONT)
            for connection in self.connections:
                receive(connection)
        return 16 * BATCH

    def transactions(self) -> int:
        ops = [{"set": {"namespace": "app", "key": next(self.keys), "value": value()}} for _ in range(100)]
        return self.one_by_one([with_json("POST", "txn", {"ops": ops})] * 12) * len(ops)

    def watchers(self) -> int:
        for _ in range(20):
            self.one_by_one([self.put("watched")])
            for stream in self.streams:
                receive_until(stream, b"data: ")
        return 20 * WATCHERS

    def kinds(self) -> Iterator[tuple[str, Callable[[], int]]]:
        yield "PUT alone", lambda: self.one_by_one([self.put() for _ in range(216)])
        yield f"PUT, {BATCH} at once", self.batches
        yield "entry of a transaction", self.transactions
        yield "GET", lambda: self.one_by_one([raw_request("GET", f"config/app/{next(self.keys)}") for _ in range(KEYS)])
        for _ in range(WATCHERS):
            self.streams.append(stream := self.connect())
            stream.sendall(raw_request("GET", "watch?namespace=watched", "Accept: text/event-stream\r\n"))
            receive_until(stream, b"retry: ")
        # For its first watcher, a node reads the recent revisions into memory.
        self.watchers()
        yield f"one of {WATCHERS} watchers", self.watchers

    def settle(self) -> None:
        """Waits until all nodes have applied the last write."""
        for node in (1, 2, 3):
            self.cluster.send("GET", "config/app/k000000000?consistency=linearizable", node=node)


def with_json(method: str, path: str, body: object) -> bytes:
    return raw_request(method, path, "Content-Type: application/json\r\n", json.dumps(body))


def receive_until(connection: socket.socket, mark: bytes) -> bytes:
    data = b""
    while mark not in data:
        data += connection.recv(1 << 16) or sys.exit(f"a connection has ended after {data!r}")
    return data


def receive(connection: socket.socket) -> None:
    head, _, body = receive_until(connection, b"\r\n\r\n").partition(b"\r\n\r\n")
    if not head.startswith(b"HTTP/1.1 20"):
        sys.exit(f"a request has failed: {head + body!r}")
    while len(body) < int(head.partition(b"content-length: ")[2].split()[0]):
        body += receive_until(connection, b"}")


def switches(cluster: Cluster) -> int:
    """How often a thread of a node has begun to wait."""
    threads = (file for it in cluster.processes for file in Path(f"/proc/{it.pid}/task").glob("*/status"))
    return sum(int(file.read_text().partition("\nvoluntary_ctxt_switches:")[2].split()[0]) for file in threads)


def dump(cluster: Cluster) -> None:
    """Each node writes its counts since the last dump to the next file."""
    # The nodes go on meanwhile, so all are told at once.
    commands = (["vgdb", f"--pid={it.pid}", "dump"] for it in cluster.processes)
    if sum(it.wait() for it in [subprocess.Popen(words, stderr=subprocess.DEVNULL) for words in commands]):
        sys.exit("vgdb has failed")


def counts(native: Cluster, _: argparse.Namespace) -> Iterator[Figures]:
    if not shutil.which("valgrind"):
        sys.exit("valgrind is not installed: install the package valgrind")
    (kept := Path("target/counts")).mkdir(exist_ok=True)
    while True:
        figures: Figures = {}
        # New clusters, so that each round meets the same state.
        with contextlib.ExitStack() as stack:
            plain = Load(Cluster(stack, native.binary, native.client))
            slow = Load(Cluster(stack, native.binary, native.client, CALLGRIND, SETTINGS))
            for number, ((name, send), (_name, send_slowly)) in enumerate(zip(plain.kinds(), slow.kinds(), strict=True), 1):
                slow.settle()
                dump(slow.cluster)
                requests = send_slowly()
                slow.settle()
                dump(slow.cluster)
                profiles = ""
                for node, it in enumerate(slow.cluster.processes, 1):
                    file = kept / f"{number}-{'leader' if node == slow.leader else 'follower'}"
                    profiles += (slow.cluster.folder / f"callgrind.out.{it.pid}.{2 * number}").replace(file).read_text()
                totals = re.findall(r"^totals: (\d+) (\d+)", profiles, re.MULTILINE)
                figures[f"{name}: instructions"] = sum(int(it[0]) for it in totals) / requests
                # A stripped program does not name its allocator.
                if calls := ALLOCATIONS.findall(profiles):
                    figures[f"{name}: allocations"] = sum(map(int, calls)) / requests
                clocks = sum(map(int, CLOCKS.findall(profiles)))
                figures[f"{name}: system calls"] = (sum(int(it[1]) for it in totals) - clocks) / requests
                before = switches(plain.cluster)
                send()
                figures[f"{name}: thread switches"] = (switches(plain.cluster) - before) / requests
        yield figures
