"""Three nodes on this machine, on scratch data in target/, for benchmarks and for the training of the compiler."""

import base64
import contextlib
import http.client
import json
import os
import random
import resource
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

KEY = "cm_bench_0123456789abcdef"
VALUE_BYTES = 256
# The figures of one binary in one round, by the name of their line.
Figures = dict[str, float]


def value() -> str:
    return base64.urlsafe_b64encode(random.randbytes(VALUE_BYTES * 3 // 4)).decode()


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def raw_request(method: str, path: str, headers: str = "", body: str = "") -> bytes:
    # With this form of the key, a follower forwards a write.
    head = f"{method} /api/v1/{path} HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer {KEY}\r\n{headers}"
    return f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode()


class Cluster:
    """Three running nodes, and the ports for a fourth one. `wrapper` is a command that runs each node."""

    connections_max = 10_000

    def __init__(
        self, stack: contextlib.ExitStack, binary: str, client: str, wrapper: Sequence[str] = (), settings: str = ""
    ) -> None:
        self.stack, self.binary, self.client, self.wrapper, self.settings = stack, binary, client, wrapper, settings
        # Not in /tmp, which is often in memory.
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-", dir="target"))).resolve()
        ports = free_ports(8)
        self.ports, self.peers = dict(enumerate(ports[:4], 1)), dict(enumerate(ports[4:], 1))
        self.processes: list[subprocess.Popen[bytes]] = []
        for node in (1, 2, 3):
            self.start(node)
        self.until(lambda: self.json("GET", "namespaces?consistency=linearizable"))

    def url(self, node: int) -> str:
        return f"http://127.0.0.1:{self.ports[node]}"

    def start(self, node: int) -> None:
        config = self.folder / f"{node}.toml"
        config.write_text(
            f'cluster = "bench"\nnode = {node}\ndataDir = "{node}"\n'
            f'[http]\nlisten = "127.0.0.1:{self.ports[node]}"\nconnectionsMax = {self.connections_max}\n'
            'headerTimeout = "1h"\nidleTimeout = "1h"\n'
            f'[peer]\nlisten = "127.0.0.1:{self.peers[node]}"\n'
            f'[[auth.apiKeys]]\nname = "bench"\nrole = "admin"\nkey = "{KEY}"\n{self.settings}'
            + "".join(
                f'[[members]]\nid = {member}\npeer = "127.0.0.1:{self.peers[member]}"\nurl = "{self.url(member)}"\n'
                for member in sorted({1, 2, 3, node})
            )
        )
        with (self.folder / f"{node}.log").open("ab") as log:
            command = [*self.wrapper, self.binary, "serve", "--config", str(config)]
            process = subprocess.Popen(command, stdout=log, stderr=log, cwd=self.folder)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        self.processes.append(process)

    def until(self, attempt: Callable[[], object]) -> None:
        deadline = time.monotonic() + 600
        while time.monotonic() < deadline and all(process.poll() is None for process in self.processes):
            with contextlib.suppress(OSError):
                if attempt():
                    return
            time.sleep(0.2)
        sys.exit(f"the cluster does not get on. The end of a log:\n{(self.folder / '1.log').read_text()[-2000:]}")

    def send(self, method: str, path: str, body: object = None, node: int = 1) -> bytes:
        headers = {"X-API-Key": KEY, "Content-Type": "application/json"}
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.ports[node], timeout=60)) as connection:
            connection.request(method, f"/api/v1/{path}", None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            content = response.read()
        if response.status == 307:
            port = urlsplit(response.headers["Location"]).port
            return self.send(method, path, body, next(it for it in self.ports if self.ports[it] == port))
        if response.status >= 300:
            raise OSError(f"{method} {path}: status {response.status}: {content!r}")
        return content

    def json(self, method: str, path: str, body: object = None, node: int = 1) -> Any:
        return json.loads(self.send(method, path, body, node))

    def replicas(self) -> Iterator[tuple[int, Any]]:
        return ((it["node"], group) for it in self.json("GET", "cluster")["nodes"] for group in it.get("groups", []))

    def leader(self, group: int = 0) -> int:
        return next(node for node, it in self.replicas() if it["group"] == group and it["role"] == "leader")

    def usage(self) -> tuple[float, int]:
        """The processor time of all nodes in seconds, and their resident memory in bytes."""
        stats = [Path(f"/proc/{it.pid}/stat").read_text().rpartition(")")[2].split() for it in self.processes]
        seconds = sum(int(it[11]) + int(it[12]) for it in stats) / os.sysconf("SC_CLK_TCK")
        return seconds, sum(int(it[21]) for it in stats) * resource.getpagesize()

    def fill(self, namespace: str, entries: int) -> str:
        """Sets the entries, and returns the last revision."""
        for first in range(0, entries, 500):
            keys = (f"k{number:09}" for number in range(first, min(first + 500, entries)))
            ops = [{"set": {"namespace": namespace, "key": key, "value": value()}} for key in keys]
            revision: str = self.json("POST", "txn", {"ops": ops})["revision"]
        return revision

    def run(self, *command: str | Path, binary: str | None = None) -> bytes:
        environment = os.environ | {"CONFMAN_ADDRESS": ",".join(map(self.url, (1, 2, 3))), "CONFMAN_KEY": KEY}
        with tempfile.TemporaryFile() as output:
            command = (binary or self.binary, *command)
            ended = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, env=environment, check=False)
            if ended.returncode:
                sys.exit(f"{command} failed: {ended.stderr.decode()}")
            output.seek(0)
            return output.read(1 << 20)
