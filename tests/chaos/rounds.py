"""Runs one cluster after the other, each for some rounds of faults, and reports."""

import itertools
import shutil
import time
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from pprint import pformat
from random import Random

from . import faults, soak
from .client import API
from .cluster import Cluster
from .history import Broken
from .link import mesh
from .network import Network
from .stalls import Stalls
from .trial import Trial
from .workload import Workload

ROUNDS_PER_CLUSTER = 8
# In a soak, the rounds between two steps of the upgrade.
ROUNDS_PER_UPGRADE = 3
DRAWS_MAX = 500


@dataclass(frozen=True)
class Options:
    binary: Path
    seed: int
    time_s: int
    kinds: list[str]
    keeps_going: bool
    soaks: bool
    release: Path | None
    shim: Path | None

    def flags(self) -> str:
        """Those that change the faults of a seed."""
        kinds = "" if self.kinds == list(faults.KINDS) else f" --kinds {' '.join(self.kinds)}"
        upgrade = f" --upgrade-from {self.release}" if self.release else ""
        return kinds + upgrade + (f" --soak --time {self.time_s}" if self.soaks else "")


class Upgrade:
    """Replaces the previous release node by node, and then enables the new formats."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.is_finished = cluster, not cluster.old

    async def step(self) -> None:
        if self.cluster.old:
            print(f"  node {await self.cluster.upgrade_next()} is upgraded")
        elif not self.is_finished:
            await self.cluster.insist(1, "POST", f"{API}/cluster/finish-upgrade")
            self.is_finished = True
            print("  the upgrade is finished")


class Dealer:
    """Draws the faults of each round. A soak gets each kind once, before it gets one again."""

    def __init__(self, options: Options, cluster: Cluster, random: Random) -> None:
        self.options, self.cluster, self.random = options, cluster, random
        self.dealt: set[str] = set()

    async def deal(self, witnesses: set[int]) -> faults.Plan:
        shape, leaders = self.cluster.shape, await self.cluster.leaders()
        for _ in range(2):
            for _ in range(DRAWS_MAX):
                plan = faults.draw(self.random, shape, self.options.kinds, leaders)
                if plan.kind not in self.dealt and not plan.ended() & witnesses:
                    self.dealt.update([plan.kind] if self.options.soaks else [])
                    return plan
            self.dealt.clear()
        return faults.Plan(shape.voters, mesh(shape.nodes), words=["no fault of these kinds is possible now"])


async def run_clusters(options: Options, network: Network, folder: Path) -> bool:
    """Each cluster has a seed of its own, so that a run can begin with it. Returns whether all laws held."""
    stalls, start, seed = Stalls(), time.monotonic(), options.seed
    stalls.watch(folder)
    deadline = start + options.time_s
    failures: list[str] = []
    while True:
        random = Random(seed)
        next_seed, shape = random.randrange(10**9), soak.SHAPE if options.soaks else faults.Shape.draw(random)
        print(f"chaos: seed {seed}: {shape}")
        cluster = Cluster(options.binary, shape, network, stalls, folder / f"seed-{seed}")
        if broken := await run_cluster(options, cluster, random, deadline):
            failures += [f"seed {seed}: {violation}" for violation in broken]
            print(f"chaos: logs in {cluster.folder}; the same faults: scripts/chaos --seed {seed}{options.flags()}")
        else:
            shutil.rmtree(cluster.folder)
        seed, now = next_seed, time.monotonic()
        if now >= deadline or (failures and not options.keeps_going):
            break
    times = f"{now - start:.0f} s, of which {stalls.excused(start, now):.0f} s were excused for stalls of the machine"
    if len(failures) > 1:
        print(f"chaos: {len(failures)} violations in {times}:", *failures, sep="\n  ")
    print(f"chaos: FAILED, {failures[0]}" if failures else f"chaos: GOOD, seed {options.seed}, {times}")
    return not failures


async def run_cluster(options: Options, cluster: Cluster, random: Random, deadline: float) -> list[str]:
    workloads = [Workload(cluster, group, Random(random.random())) for group in range(cluster.shape.groups)]
    trial = Trial(cluster, workloads)
    reported: list[str] = []

    def report(when: str) -> None:
        for violation in trial.broken[len(reported) :]:
            print(f"    BROKEN {violation}")
            reported.append(f"{violation} [{when}]")
            (cluster.folder / "broken.txt").write_text("\n".join([*reported, ""]))

    when = "at the start"
    with closing(cluster), ExitStack() as clients:
        try:
            await cluster.create(options.shim, options.release)
            for workload in workloads:
                await clients.enter_context(closing(workload)).start()
            await trial.become_current("start", cluster.shape.nodes)
            soaking = soak.Soak(cluster, workloads, deadline) if options.soaks else None
            dealer, upgrade = Dealer(options, cluster, random), Upgrade(cluster)
            for number in itertools.count(1) if soaking else range(1, ROUNDS_PER_CLUSTER + 1):
                when = f"round {number}"
                try:
                    if not soaking or number % ROUNDS_PER_UPGRADE == 1:
                        await upgrade.step()
                    plan = await dealer.deal(await soaking.witnesses() if soaking else set())
                    when += f": {', '.join(plan.words)}"
                    await run_round(trial, when, plan)
                except Broken as broken:
                    if not options.keeps_going:
                        raise
                    trial.broken.append(str(broken))
                    await trial.revive()
                report(when)
                if time.monotonic() >= deadline or (trial.broken and not options.keeps_going):
                    break
            when = "at the end"
            trial.broken += soaking.finish() if soaking else []
            while not upgrade.is_finished:
                await upgrade.step()
            await trial.finish()
        except Broken as broken:
            trial.broken.append(str(broken))
    report(when)
    if trial.broken:
        histories = pformat([workload.history for workload in workloads], width=240)
        offset = time.time() - time.monotonic()
        (cluster.folder / "histories.txt").write_text(f"Add {offset:.3f} to get Unix times.\n{histories}\n")
    return reported


async def run_round(trial: Trial, title: str, plan: faults.Plan) -> None:
    start = time.monotonic()
    print(f"  {time.strftime('%H:%M:%SZ', time.gmtime())} {title}", end="")
    try:
        await trial.round(plan)
    finally:
        end = time.monotonic()
        writes = sum(write.start >= start for workload in trial.workloads for write in workload.history.writes)
        excused = trial.stalls.excused(start, end)
        print(f": {writes} writes in {end - start:.0f} s" + (f" ({excused:.0f} s excused)" if excused else ""))
