"""What one scenario works with: its own nodes, and the clients."""

import shlex
from collections.abc import Awaitable, Callable
from pathlib import Path

from sdk.cluster import ADMIN, PORT, Cluster
from sdk.processes import Folder

from .jvm import Jvm


class Trial:
    cluster: Cluster

    def __init__(self, binary: Path, folder: Folder, jvm: Jvm, go_tests: Path | None) -> None:
        self.binary = binary
        self.folder = folder
        self.jvm = jvm
        self.go_tests = go_tests
        self.authority = jvm.authority

    async def serve(self, nodes: int = 1, settings: str = "") -> None:
        """Starts nodes that accept both HTTP and HTTPS."""
        self.cluster = Cluster(self.binary, self.folder, nodes)
        hosts = self.cluster.hosts
        certificates = self.authority.parent
        await self.folder.run(self.binary, "tls", "new", "--authority", certificates, "--host", "+".join(hosts))
        stem = certificates / hosts[0]
        tls = f'http.tls = {{mode="optional", certificate="{stem}.pem", key="{stem}.key"}}'
        await self.cluster.create(f"{tls}\n{settings}")

    def admin(self) -> dict[str, str]:
        """The variables for commands."""
        addresses = ",".join(f"http://{host}:{PORT}" for host in self.cluster.running)
        return {"CONFMAN_ADDRESS": addresses, "CONFMAN_KEY": ADMIN}

    async def confman(self, command: str) -> str:
        output = await self.folder.run(self.binary, *shlex.split(command), "--timeout", "2m", env=self.admin())
        return output.strip()


Scenario = Callable[[Trial], Awaitable[None]]


class Scenarios(list[Scenario]):
    def add(self, scenario: Scenario) -> Scenario:
        self.append(scenario)
        return scenario
