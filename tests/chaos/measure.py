"""Measures latency and failover of three voters at several round trips. Prints a Markdown table."""

import asyncio
import time
from contextlib import closing
from pathlib import Path
from statistics import median

from .client import API
from .cluster import Cluster
from .faults import Shape
from .history import Broken
from .link import mesh
from .network import Network
from .stalls import Stalls

SHAPE = Shape(voters=[1, 2, 3], learners=[], groups=1, has_tls=False)
ROUND_TRIPS_MS = [0, 20, 80, 150, 200]
COLUMNS = [
    "round trip",
    "write at the leader",
    "with 64 clients",
    "write at a follower",
    "linearizable read at the leader",
    "at a follower",
    "no writes after `kill -9` of the leader",
]
KEY = f"{API}/config/measure/key"
BODY = {"value": "v" * 100}
WARM_UP_S = 0.7
SAMPLE_S = 1.8
KILLS = 3
FAILOVER_S_MAX = 30
FAILOVER_PROBE_S = 0.05


async def measure(binary: Path, network: Network, folder: Path) -> bool:
    """Returns whether all round trips could be measured."""
    stalls, start, is_complete = Stalls(), time.monotonic(), True
    stalls.watch(folder)
    print("Medians. Three voters without TLS, and each client on the host of its node. RT: round trips.\n")
    print(f"| {' | '.join(COLUMNS)} |\n{'|---' * len(COLUMNS)}|")
    for round_trip_ms in ROUND_TRIPS_MS:
        with closing(Cluster(binary, SHAPE, network, stalls, folder / f"{round_trip_ms}-ms")) as cluster:
            try:
                cells = await row(cluster, round_trip_ms)
            except Broken as broken:
                cells, is_complete = [str(broken)], False
        print(f"| {round_trip_ms} ms | {' | '.join(cells)} |")
    if stalls.excused(start, time.monotonic()):
        print("\nchaos: the machine stalled, so some figures may be too high")
    if not is_complete:
        print(f"\nchaos: FAILED, logs in {folder}")
    return is_complete


async def row(cluster: Cluster, round_trip_ms: int) -> list[str]:
    await cluster.create()
    cluster.network.set_links(mesh(SHAPE.nodes, round_trip_ms))
    write, read = ("PUT", KEY, BODY), ("GET", f"{KEY}?consistency=linearizable", None)
    cases = [(write, True, 1), (write, True, 64), (write, False, 1), (read, True, 1), (read, False, 1)]
    cells = []
    for request, is_at_leader, clients in cases:
        [leader] = await cluster.leaders()
        node = leader if is_at_leader else followers(leader)[0]
        samples = await asyncio.gather(*(latencies(cluster, node, request) for _ in range(clients)))
        ms = 1000 * median(latency for sample in samples for latency in sample)
        cells.append(f"{ms:.0f} ms ({ms / round_trip_ms:.2f} RT)" if round_trip_ms else f"{ms:.1f} ms")
    return [*cells, f"{median([await failover(cluster) for _ in range(KILLS)]):.1f} s"]


def followers(leader: int) -> list[int]:
    return [node for node in SHAPE.voters if node != leader]


async def latencies(cluster: Cluster, node: int, request: tuple[str, str, object]) -> list[float]:
    """Sends the request back to back."""
    sample: list[float] = []
    warm = time.monotonic() + WARM_UP_S
    with closing(cluster.client(node)) as client:
        while (start := time.monotonic()) < warm + SAMPLE_S or not sample:
            response = await client.call(*request)
            if not response.is_ok():
                raise Broken(f"service: a {request[0]} at node {node} is {response}")
            if start >= warm:
                sample.append(time.monotonic() - start)
    return sample


async def failover(cluster: Cluster) -> float:
    """The time from the kill to the first acknowledgement. No write waits for the one before it."""
    [leader] = await cluster.leaders()
    acknowledged: list[float] = []
    writes: list[asyncio.Task[None]] = []

    async def write(node: int) -> None:
        if (await cluster.call(node, "PUT", KEY, BODY)).is_ok():
            acknowledged.append(time.monotonic())

    start = time.monotonic()
    cluster.kill(leader)
    while not acknowledged and time.monotonic() < start + FAILOVER_S_MAX:
        writes += [asyncio.create_task(write(node)) for node in followers(leader)]
        await asyncio.sleep(FAILOVER_PROBE_S)
    for task in writes:
        task.cancel()
    if not acknowledged:
        raise Broken(f"service: no write for {FAILOVER_S_MAX} s after the kill")
    cluster.start(leader)
    await cluster.insist(leader, "PUT", KEY, BODY)
    return acknowledged[0] - start
