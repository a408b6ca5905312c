"""The processes of one cluster, with default settings."""

import asyncio
import json
import shutil
import signal
import ssl
import subprocess
from contextlib import closing
from pathlib import Path
from typing import Any

from .client import API, KEY, PORT, Client, Response
from .faults import Shape
from .history import Broken
from .link import mesh
from .machine import ENDS_WITH_US, Machine, master_key
from .network import Network, address
from .stalls import Stalls

# For each step that needs no tight bound.
PATIENCE_S = 60
# The exit code of a node that has stopped itself.
FATAL = 70


def namespace(group: int) -> str:
    return f"group-{group}"


def host_name(node: int) -> str:
    return f"host-{node}.test"


class Cluster:
    def __init__(self, binary: Path, shape: Shape, network: Network, stalls: Stalls, folder: Path) -> None:
        self.binary, self.shape, self.network, self.stalls, self.folder = binary, shape, network, stalls, folder
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.tls: ssl.SSLContext | None = None
        self.machines: dict[int, Machine] = {}
        # The programs of the nodes that are not upgraded yet.
        self.old: dict[int, Path] = {}
        self.has_shim = False

    async def create(self, shim: Path | None = None, release: Path | None = None) -> None:
        """With the shim, nodes find each other by name, and can get ailments. With a release, they begin with it."""
        self.has_shim = shim is not None
        self.old = dict.fromkeys(self.shape.nodes, release) if release else {}
        (self.folder / "data").mkdir(parents=True)
        self.network.set_links(mesh(self.shape.nodes))
        if self.shape.has_tls:
            self.create_certificates()
        for node in self.shape.nodes:
            self.machines[node] = Machine(self.folder, node, self.files(node), shim)
        for node in self.shape.voters:
            self.start(node)
        await self.wait_ready(self.shape.voters)
        for node in self.shape.learners:
            self.start(node)
            await self.insist(1, "POST", f"{API}/cluster/members", {**self.member(node), "promote": False})
        await self.wait_ready(self.shape.learners)
        for group in range(1, self.shape.groups):
            await self.split(group)

    def create_certificates(self) -> None:
        hosts = ",".join(f"{address(node)}+{host_name(node)}" for node in self.shape.nodes)
        command = [str(self.binary), "tls", "new", "--authority", "tls", "--host", hosts]
        subprocess.run(command, cwd=self.folder, env={}, capture_output=True, check=True)
        self.tls = ssl.create_default_context(cafile=self.folder / "tls/authority.pem")

    def member(self, node: int) -> dict[str, object]:
        scheme = "https" if self.shape.has_tls else "http"
        peer = host_name(node) if self.has_shim else address(node)
        return {"id": node, "peer": f"{peer}:7500", "url": f"{scheme}://{address(node)}:{PORT}"}

    def files(self, node: int) -> dict[str, str]:
        files = {"node.toml": self.configuration(node), "master.key": master_key("1")}
        if self.shape.has_tls:
            files["tls.key"] = (self.folder / f"tls/{address(node)}.key").read_text()
        return files

    def configuration(self, node: int) -> str:
        host = address(node)
        tables: list[tuple[str, dict[str, object]]] = [
            ("", {"cluster": "chaos", "node": node, "dataDir": f"../data/{node}"}),
            ("[http]", {"listen": f"{host}:{PORT}"}),
            ("[peer]", {"listen": f"{host}:7500", "secret": "the-secret-of-the-chaos-test"}),
            ("[secrets]", {"keyFile": "master.key"}),
            ("[[auth.apiKeys]]", {"name": "chaos", "role": "admin", "key": KEY}),
            *(("[[members]]", self.member(each)) for each in self.shape.nodes if each in [node, *self.shape.voters]),
        ]
        if self.shape.has_tls:
            tls: dict[str, object] = {"mode": "required", "certificate": f"../tls/{host}.pem", "key": "tls.key"}
            tables += [("[http.tls]", tls), ("[peer.tls]", {**tls, "authority": "../tls/authority.pem"})]
        return "\n".join(
            f"{title}\n" + "".join(f"{name} = {value!r}\n" for name, value in table.items()) for title, table in tables
        )

    def start(self, node: int) -> None:
        with self.network.on(node):
            self.processes[node] = self.machines[node].run(self.old.get(node, self.binary))

    async def upgrade_next(self) -> int:
        node = next(each for each in self.shape.learners + self.shape.voters if each in self.old)
        await self.stop(node)
        del self.old[node]
        self.start(node)
        await self.wait_ready([node])
        return node

    def kill(self, *nodes: int) -> None:
        for node in nodes:
            self.processes[node].kill()
        for node in nodes:
            # A node that had already ended stays in the table, for `check_alive`.
            if self.processes[node].wait() == -signal.SIGKILL:
                del self.processes[node]
        self.check_alive()

    async def stop(self, node: int) -> None:
        self.check_alive()
        process = self.processes[node]
        process.terminate()

        async def obstacle() -> str | None:
            return f"node {node} still runs" if process.poll() is None else None

        try:
            await self.stalls.wait("clean stop", PATIENCE_S, obstacle)
        except Broken:
            self.kill(node)
            raise
        if process.returncode == 0:
            del self.processes[node]
        self.check_alive()

    def check_alive(self) -> None:
        for node, process in list(self.processes.items()):
            if process.poll() is None:
                continue
            del self.processes[node]
            machine = self.machines[node]
            if not (process.returncode == FATAL and machine.ailment and machine.ailment.may_end_node):
                last = machine.log.read_text(errors="replace").strip().rpartition("\n")[2]
                raise Broken(f"survival: node {node} ended with code {process.returncode}: {last}")

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()
        for machine in self.machines.values():
            machine.close()
        shutil.rmtree(self.folder / "data", ignore_errors=True)

    def client(self, node: int) -> Client:
        return Client(self.network, node, self.tls)

    async def call(self, node: int, method: str, path: str, body: object = None) -> Response:
        with closing(self.client(node)) as client:
            return await client.call(method, path, body)

    async def status(self, host: int, nodes: list[int]) -> Any:
        """The JSON of `confman status` with the addresses of these nodes, or its error as text."""
        output, error = await asyncio.to_thread(self.run_status(host, nodes).communicate)
        return json.loads(output) if '"alarms"' in output else f"status fails: {output}{error}"

    def run_status(self, host: int, nodes: list[int]) -> subprocess.Popen[str]:
        addresses = ",".join(str(self.member(node)["url"]) for node in nodes)
        environment = {"CONFMAN_KEY": KEY, "CONFMAN_ADDRESS": addresses}
        if self.shape.has_tls:
            environment["CONFMAN_CA"] = str(self.folder / "tls/authority.pem")
        with self.network.on(host):
            return subprocess.Popen(
                [*ENDS_WITH_US, self.binary, "status", "--output", "json"],
                executable=shutil.which("setpriv"),
                env=environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
            )

    async def insist(self, node: int, method: str, path: str, body: object = None) -> Any:
        """Repeats a request until it succeeds, and returns its JSON."""
        response = Response(0)

        async def obstacle() -> str | None:
            nonlocal response
            self.check_alive()
            response = await self.call(node, method, path, body)
            return None if response.is_ok() else f"{method} {path} at node {node} is {response}"

        await self.stalls.wait("service", PATIENCE_S, obstacle)
        return response.json()

    async def wait_ready(self, nodes: list[int]) -> None:
        for node in nodes:
            await self.insist(node, "GET", "/health/ready")

    async def split(self, group: int) -> None:
        async def obstacle() -> str | None:
            groups = (await self.insist(1, "GET", f"{API}/groups"))["items"]
            if len(groups) <= group:
                return str(await self.call(1, "POST", f"{API}/groups", {"take": [namespace(group)]}))
            return None if groups[group]["state"] == "active" else str(groups[group])

        await self.stalls.wait("split", PATIENCE_S, obstacle)

    async def leaders(self) -> list[int]:
        """Waits until each group has a leader."""
        leaders: list[int] = []

        async def obstacle() -> str | None:
            leaders[:] = [group.get("leader") for group in (await self.insist(1, "GET", f"{API}/groups"))["items"]]
            return None if all(leaders) else f"the leaders of the groups are {leaders}"

        await self.stalls.wait("service", PATIENCE_S, obstacle)
        return leaders
