"""One cluster for the whole time, to find memory that grows.

A restart would hide that. So from a third of the time on, one node is the witness: it gets no fault that ends its process.
"""

import asyncio
import time

from . import health
from .cluster import Cluster
from .examination import TABLE_BYTES
from .faults import Shape
from .machine import memory_bytes
from .workload import Workload

SHAPE = Shape(voters=[1, 2, 3], learners=[], groups=2, has_tls=True)
WITNESS = 1
SAMPLE_S = 2


class Soak:
    def __init__(self, cluster: Cluster, workloads: list[Workload], deadline: float) -> None:
        self.cluster, self.workloads = cluster, workloads
        start = time.monotonic()
        self.third, self.half = (start + (deadline - start) / parts for parts in (3, 2))
        self.samples: list[int] = []
        self.sampler: asyncio.Task[None] | None = None

    async def witnesses(self) -> set[int]:
        """The nodes whose processes must survive the next round."""
        if not self.sampler and time.monotonic() >= self.third and WITNESS not in self.cluster.old:
            # With the light workload alone, caches and buffers would take hours to reach their limits.
            for workload in self.workloads:
                await workload.write_ballast(WITNESS, 3 * TABLE_BYTES)
            self.sampler = asyncio.create_task(self.sample(self.cluster.processes[WITNESS].pid))
        return {WITNESS} if self.sampler else set()

    async def sample(self, pid: int) -> None:
        await asyncio.sleep(self.half - time.monotonic())
        while True:
            self.samples.append(memory_bytes(pid))
            await asyncio.sleep(SAMPLE_S)

    def finish(self) -> list[str]:
        """Prints the memory of the witness, and returns the violations."""
        if self.sampler:
            self.sampler.cancel()
        if len(self.samples) >= health.PERIODS:
            levels = ", ".join(f"{level / 2**20:.0f}" for level in health.levels(self.samples))
            peak = max(self.samples) >> 20
            print(f"chaos: node {WITNESS} had {levels} MiB in the thirds of the second half, and at most {peak} MiB")
        return list(health.flat_memory(self.samples, self.cluster.shape.groups))
