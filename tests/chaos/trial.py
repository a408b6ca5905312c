"""Applies faults to one cluster, and holds it to the laws."""

import asyncio
import signal
import time
from collections.abc import Awaitable, Iterable
from itertools import islice

from . import liveness, safety
from .client import API
from .cluster import PATIENCE_S, Cluster
from .examination import Examination
from .faults import Plan
from .history import Broken
from .link import mesh
from .workload import Workload


class Trial:
    """Collects violations in `broken`. Raises Broken for one that ends the round."""

    def __init__(self, cluster: Cluster, workloads: list[Workload]) -> None:
        self.cluster, self.workloads = cluster, workloads
        self.shape, self.network, self.stalls = cluster.shape, cluster.network, cluster.stalls
        self.examination = Examination(cluster, workloads)
        self.broken: list[str] = []

    def note(self, workload: Workload, *laws: Iterable[str]) -> None:
        self.broken += [f"{first} (group {workload.group})" for law in laws for first in islice(law, 1)]

    async def attempt(self, check: Awaitable[None]) -> None:
        try:
            await check
        except Broken as broken:
            self.broken.append(str(broken))

    async def round(self, plan: Plan) -> None:
        start, reachable = time.monotonic(), plan.reachable(self.shape)
        await self.inject(plan)
        provocations = (self.examination.provoke(*each, writer=plan.majority[0]) for each in plan.sick.items())
        await asyncio.gather(*map(self.attempt, provocations))
        checks = [self.serves(workload, plan.majority) for workload in self.workloads]
        checks += [self.serves_after_restart(node) for node in plan.restarted]
        if plan.backlog and plan.backlog[0] in reachable:
            checks.append(self.catches_up(plan, *plan.backlog))
        count = len(self.broken)
        await asyncio.gather(*map(self.attempt, checks))
        if len(self.broken) == count:
            await self.attempt(self.become_current("catch-up", reachable))
        if plan.sick:
            await self.examine(plan)
        self.cluster.check_alive()
        try:
            await self.heal()
            for workload in self.workloads:
                await self.attempt(self.examination.has_right_time(workload))
        finally:
            for workload in self.workloads:
                laws = (liveness.honest_age, liveness.readiness)
                self.note(workload, *(law(workload.history, start, self.stalls) for law in laws))

    async def examine(self, plan: Plan) -> None:
        host = plan.majority[0]
        checks = [self.examination.serves_new_clients(workload, host) for workload in self.workloads]
        await asyncio.gather(*map(self.attempt, [*checks, self.examination.is_diagnosed(plan.sick, host)]))
        for node, ailment in plan.sick.items():
            if ailment.stops:
                await self.cluster.stop(node)

    async def inject(self, plan: Plan) -> None:
        if plan.backlog:
            await self.withhold(*plan.backlog, writer=plan.majority[0])
        await asyncio.gather(*(workload.provoke() for workload in self.workloads))
        self.network.set_links(plan.links)
        for node in plan.frozen:
            self.cluster.processes[node].send_signal(signal.SIGSTOP)
        for node, ailment in plan.sick.items():
            self.cluster.machines[node].afflict(ailment, self.cluster.processes[node])
        self.cluster.kill(*plan.killed, *plan.crashed)
        for node in plan.restarted:
            await self.cluster.stop(node)
        for node in set(self.shape.nodes) - set(self.cluster.processes) - plan.killed:
            self.cluster.start(node)

    async def withhold(self, node: int, size: int, writer: int) -> None:
        self.cluster.kill(node)
        workloads = self.workloads if node in self.shape.voters else self.workloads[:1]
        for workload in workloads:
            await workload.write_ballast(writer, size // len(workloads))
            await workload.write_once(writer)

    async def heal(self) -> None:
        self.network.set_links(mesh(self.shape.nodes))
        for node, machine in self.cluster.machines.items():
            process = self.cluster.processes.get(node)
            machine.cure(process)
            if process:
                process.send_signal(signal.SIGCONT)
            else:
                self.cluster.start(node)
        await self.become_current("recovery without faults", self.shape.nodes, PATIENCE_S)

    async def revive(self) -> None:
        """Ends the faults of a round that was cut short, and restarts the nodes if they do not recover."""
        try:
            await self.heal()
        except Broken as broken:
            self.broken.append(str(broken))
            self.cluster.kill(*self.cluster.processes)
            await self.heal()

    async def serves(self, workload: Workload, majority: list[int]) -> None:
        start = time.monotonic()
        while True:
            await asyncio.sleep(1)
            now = time.monotonic()
            at, upset = liveness.last_upset(workload.history, majority, start, now, self.stalls)
            if self.stalls.exceeds(start, at, liveness.SERVICE_S):
                raise Broken(f"service: the majority {sorted(majority)} has {upset} (group {workload.group})")
            if now - at >= liveness.CALM_S:
                return

    async def serves_after_restart(self, node: int) -> None:
        async def obstacle() -> str | None:
            response = await self.cluster.call(node, "GET", self.workloads[0].key)
            return None if response.is_ok() else f"an eventual read at node {node} is {response}"

        await self.stalls.wait("clean restart", liveness.SERVICE_S, obstacle)

    async def become_current(self, law: str, nodes: list[int], bound_s: float = liveness.CATCH_UP_S) -> None:
        since = time.monotonic()
        # A node without a replica may pass reads to any other one, so it is current only if they all are.
        waiting = [
            (workload, node)
            for workload in self.workloads
            for node in nodes
            if node in self.shape.replicas(workload.group) or nodes == self.shape.nodes
        ]

        async def obstacle() -> str | None:
            self.cluster.check_alive()
            while waiting:
                workload, node = waiting[-1]
                if lag := liveness.lag(workload.history, node, since):
                    return f"node {node} {lag} (group {workload.group})"
                waiting.pop()
            return None

        await self.stalls.wait(law, bound_s, obstacle)

    async def catches_up(self, plan: Plan, node: int, size: int) -> None:
        start, before = time.monotonic(), self.network.received_bytes(node)
        transfer_s = size / min(link.bytes_per_s for link in plan.around(node, self.shape.voters))
        bound_s = liveness.CATCH_UP_S + liveness.CATCH_UP_FACTOR * transfer_s
        await self.attempt(self.become_current("catch-up", [node], bound_s))
        end = time.monotonic()
        if not self.stalls.excused(start, end):
            self.broken += liveness.waste(size, self.network.received_bytes(node) - before, end - start)

    async def finish(self) -> None:
        """Ends the writes, and checks safety."""
        for workload in self.workloads:
            workload.is_writing = False
        for workload in self.workloads:
            await self.attempt(self.is_safe(workload))

        async def obstacle() -> str | None:
            statuses = [await self.cluster.insist(node, "GET", f"{API}/cluster") for node in self.shape.nodes]
            return next((problem for status in statuses for problem in safety.agreement(status)), None)

        await self.stalls.wait("agreement", PATIENCE_S, obstacle)
        if self.cluster.has_shim:
            await self.examination.is_diagnosed({}, host=1)
            for node in self.shape.nodes:
                await self.examination.restarts_without_rebuild(node)

    async def is_safe(self, workload: Workload) -> None:
        history = workload.history

        # Watches and the last writes may still be on their way. A real violation stays in the history.
        async def obstacle() -> str | None:
            log = await workload.log()
            laws = [law(history, log) for law in (safety.durability, safety.linearizability, safety.watches)]
            laws.append(safety.monotonic_reads(history, self.shape.replicas(workload.group)))
            return "; ".join(first for law in laws for first in islice(law, 1))

        await self.stalls.wait(f"safety of group {workload.group}", PATIENCE_S, obstacle)
