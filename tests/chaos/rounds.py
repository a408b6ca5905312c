"""Runs one cluster after the other, each for some rounds of faults, and reports."""

import shutil
import time
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from pprint import pformat
from random import Random

from . import faults
from .cluster import Cluster
from .history import Broken
from .network import Network
from .stalls import Stalls
from .trial import Trial
from .workload import Workload

ROUNDS_PER_CLUSTER = 8


@dataclass(frozen=True)
class Options:
    binary: Path
    seed: int
    time_s: int
    kinds: list[str]
    keeps_going: bool


async def run_clusters(options: Options, network: Network, folder: Path) -> bool:
    """Each cluster has a seed of its own, so that a run can begin with it. Returns whether all laws held."""
    stalls, start, seed = Stalls(), time.monotonic(), options.seed
    stalls.watch(folder)
    deadline = start + options.time_s
    failures: list[str] = []
    while True:
        random = Random(seed)
        next_seed, shape = random.randrange(10**9), faults.Shape.draw(random)
        print(f"chaos: seed {seed}: {shape}")
        cluster = Cluster(options.binary, shape, network, stalls, folder / f"seed-{seed}")
        if broken := await run_cluster(options, cluster, random, deadline):
            failures.append(f"seed {seed}: {broken[0]}")
            kinds = "" if options.kinds == list(faults.KINDS) else f" --kinds {' '.join(options.kinds)}"
            print(f"chaos: logs in {cluster.folder}; the same faults: scripts/chaos --seed {seed}{kinds}")
        else:
            shutil.rmtree(cluster.folder)
        seed, now = next_seed, time.monotonic()
        if now >= deadline or (failures and not options.keeps_going):
            break
    times = f"{now - start:.0f} s, of which {stalls.excused(start, now):.0f} s were excused for stalls of the machine"
    print(f"chaos: FAILED, {failures[0]}" if failures else f"chaos: GOOD, seed {options.seed}, {times}")
    return not failures


async def run_cluster(options: Options, cluster: Cluster, random: Random, deadline: float) -> list[str]:
    workloads = [Workload(cluster, group, Random(random.random())) for group in range(cluster.shape.groups)]
    trial = Trial(cluster, workloads)
    reported: list[str] = []

    def report() -> None:
        for violation in trial.broken[len(reported) :]:
            print(f"    BROKEN {violation}")
            reported.append(violation)
            (cluster.folder / "broken.txt").write_text("\n".join([*reported, ""]))

    with closing(cluster), ExitStack() as clients:
        try:
            await cluster.create()
            for workload in workloads:
                await clients.enter_context(closing(workload)).start()
            await trial.become_current("start", cluster.shape.nodes)
            for number in range(1, ROUNDS_PER_CLUSTER + 1):
                await run_round(
                    trial, number, faults.draw(random, cluster.shape, options.kinds, await cluster.leaders())
                )
                report()
                if time.monotonic() >= deadline or (trial.broken and not options.keeps_going):
                    break
            await trial.finish()
        except Broken as broken:
            trial.broken.append(str(broken))
    report()
    if trial.broken:
        histories = pformat([workload.history for workload in workloads], width=240)
        offset = time.time() - time.monotonic()
        (cluster.folder / "histories.txt").write_text(f"Add {offset:.3f} to get Unix times.\n{histories}\n")
    return trial.broken


async def run_round(trial: Trial, number: int, plan: faults.Plan) -> None:
    start = time.monotonic()
    print(f"  {time.strftime('%H:%M:%SZ', time.gmtime())} round {number}: {', '.join(plan.words)}", end="")
    try:
        await trial.round(plan)
    finally:
        end = time.monotonic()
        writes = sum(write.start >= start for workload in trial.workloads for write in workload.history.writes)
        excused = trial.stalls.excused(start, end)
        print(f": {writes} writes in {end - start:.0f} s" + (f" ({excused:.0f} s excused)" if excused else ""))
