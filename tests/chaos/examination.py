"""Makes the ailments of machines show, and holds the cluster to the laws of `health`."""

import asyncio
import time
from contextlib import closing
from urllib.parse import urlsplit

from . import health, liveness
from .ailments import FOREVER_MS, Ailment
from .client import API, Response
from .cluster import Cluster
from .history import Broken
from .machine import memory_bytes
from .network import address
from .workload import Workload

# The alarms of the round before may last a minute.
DIAGNOSIS_S = 90
# A store syncs when it has collected a table, and waits for that when it has collected the next one.
TABLE_BYTES = 9 << 20
# More lines than a node keeps for a stalled reader.
LOG_LINES = 10_000
LARGEST_FILES = {"properties": "a=\n" * 1_500_000, "yaml": "a: [" + "1," * 3_500_000 + "]"}
LARGE_REQUEST_S = 120
REBUILD = b"the state will be rebuilt"


class Examination:
    def __init__(self, cluster: Cluster, workloads: list[Workload]) -> None:
        self.cluster, self.workloads, self.stalls = cluster, workloads, cluster.stalls

    async def provoke(self, node: int, ailment: Ailment, writer: int) -> None:
        """Makes a node use what is broken."""
        if ailment.knobs.clock_s or "master-key-missing" in ailment.alarms:
            await self.cluster.insist(node, "GET", self.workloads[0].key)
            # It may refuse, or hand over again.
            await self.cluster.call(writer, "POST", f"{API}/cluster/leader", {"node": node})
        if ailment.knobs.store_sync_ms:
            tables = 2 if ailment.knobs.store_sync_ms == FOREVER_MS else 1
            workloads = [each for each in self.workloads if node in self.cluster.shape.replicas(each.group)]
            await workloads[node % len(workloads)].write_ballast(writer, tables * TABLE_BYTES)
        if "disk-tight" in ailment.alarms:
            await self.erase_a_value(writer)
        if ailment.stalls_log_reader:
            await self.fill_log(node)
        if ailment.memory_bytes_max:
            await self.send_largest_requests(node, ailment.memory_bytes_max)

    async def erase_a_value(self, writer: int) -> None:
        entry = f"{API}/config/erased/password"
        for value in ("old", "new"):
            await self.cluster.insist(writer, "PUT", entry, {"value": value})
        await self.cluster.insist(writer, "POST", f"{entry}/erase")

    async def restarts_without_rebuild(self, node: int) -> None:
        """After a clean stop, each store of a node opens, whatever has happened to its disk."""
        log = self.cluster.machines[node].log
        rebuilds = log.read_bytes().count(REBUILD)
        await self.cluster.stop(node)
        self.cluster.start(node)
        await self.cluster.wait_ready([node])
        for workload in self.workloads:
            await self.cluster.insist(node, "GET", f"{workload.key}?consistency=linearizable")
        if log.read_bytes().count(REBUILD) > rebuilds:
            raise Broken(f"clean restart: node {node} has rebuilt a store")

    async def fill_log(self, node: int) -> None:
        with closing(self.cluster.client(node)) as client:
            for number in range(LOG_LINES):
                start = time.monotonic()
                response = await client.call("GET", f"{API}/namespaces")
                if not response.status and not self.stalls.excused(start, time.monotonic()):
                    raise Broken(f"log output: request {number} at node {node} has {response}")

    async def send_largest_requests(self, node: int, cap_bytes: int) -> None:
        """Kills the node above the cap, as the kernel does in a container."""
        process = self.cluster.processes[node]
        for form, text in LARGEST_FILES.items():
            body = {"namespace": "plans", "file": {"format": form, "text": text}}
            with closing(self.cluster.client(node)) as client:
                call = asyncio.create_task(client.call("POST", f"{API}/plans", body, LARGE_REQUEST_S))
                while not call.done():
                    if memory_bytes(process.pid) > cap_bytes:
                        self.cluster.kill(node)
                        raise Broken(f"memory: node {node} exceeded {cap_bytes >> 20} MiB for a plan in {form}")
                    await asyncio.sleep(0.02)
            if call.result().status not in (200, 413, 422, 503):
                raise Broken(f"memory: a plan in {form} at node {node} has {call.result()}")

    async def serves_new_clients(self, workload: Workload, node: int) -> None:
        """A client like `curl -L` replaces a secret. That needs the port and the master key of the leader."""
        hosts = {address(each): each for each in self.cluster.shape.nodes}

        async def put(at: int) -> Response:
            with closing(self.cluster.client(at)) as client:
                client.wants_redirects = True
                return await client.call("PUT", workload.secret, {"value": "plain"})

        async def obstacle() -> str | None:
            last, response = node, await put(node)
            if response.status == 307:
                last = hosts[urlsplit(response.headers["location"]).hostname or ""]
                response = await put(last)
            what = f"a write at node {node} ends at node {last} with {response} (group {workload.group})"
            return None if response.is_ok() else what

        await self.stalls.wait("new clients", liveness.SERVICE_S, obstacle)

    async def is_diagnosed(self, sick: dict[int, Ailment], host: int) -> None:
        """The sick nodes are the first addresses of the command."""
        nodes = sorted(self.cluster.shape.nodes, key=lambda node: node not in sick)

        async def obstacle() -> str | None:
            for node in sick:
                self.cluster.machines[node].fill_disk()
            status = await self.cluster.status(host, nodes)
            wrong = status if isinstance(status, str) else next(health.diagnosis(status, sick), None)
            if wrong:
                await asyncio.sleep(2)
            return wrong

        await self.stalls.wait("diagnosis", DIAGNOSIS_S, obstacle)

    async def has_right_time(self, workload: Workload) -> None:
        start = time.time()
        entry = await self.cluster.insist(1, "PUT", f"{workload.entries}/time", {"value": str(start)})
        for violation in health.log_time(entry["updatedAt"], start, time.time()):
            raise Broken(f"{violation} (group {workload.group})")
