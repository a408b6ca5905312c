"""Runs the contract of src/docs/sdk-contract.md. Scenarios mostly wait, so many run at once."""

import argparse
import asyncio
import os
import shlex
import shutil
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from pathlib import Path

from . import adapters, bench, jvm, scenarios  # noqa: F401 - it registers the scenarios
from .adapters import Adapter
from .cluster import Cluster
from .packages import MissingTool
from .processes import ROOT, Folder
from .trial import LONG, SCENARIOS, Scenario, Trial

CLIENTS = {
    "rust": adapters.rust,
    "python": adapters.python,
    "node": adapters.node,
    "go": adapters.go,
    "java": adapters.java,
    "spring": adapters.spring,
}


async def run_all(runs: list[tuple[Adapter, Scenario]], binary: Path, folder: Path, jobs: int) -> list[bool]:
    cluster, slots = Cluster(binary, Folder(folder / "cluster"), 3), asyncio.Semaphore(jobs)

    async def run(adapter: Adapter, scenario: Scenario) -> bool:
        async with nullcontext() if scenario in LONG else slots:
            name, began, failure = scenario.__name__, time.monotonic(), ""
            trial = Trial(adapter, name, cluster, folder / "trials" / adapter.name / name)
            try:
                await trial.connect()
                await trial.run(scenario)
            except Exception:  # noqa: BLE001 - the other scenarios go on
                failure = f"\n{traceback.format_exc()}{trial.folder.stderr()[-3000:]}"
            finally:
                await trial.close()
            print(
                f"{'FAILED' if failure else 'good':6} {time.monotonic() - began:3.0f} s  {adapter.name}: {name}{failure}"
            )
            return not failure

    try:
        # A busy machine must cause no election here.
        await cluster.create(election_ms=3000)
        jvms = {adapter.name: adapter for adapter, _ in runs if adapter.traits & {"java", "spring"}}
        if not all(await asyncio.gather(*(run(adapter, jvm.archive_classes) for adapter in jvms.values()))):
            return [False]
        short = await asyncio.gather(*(run(adapter, it) for adapter, it in runs if it not in LONG))
        # The leader takes a process that gets no CPU for a dead one, so these do not compete with the others.
        return short + await asyncio.gather(*(run(adapter, it) for adapter, it in runs if it in LONG))
    finally:
        await cluster.folder.close()


def prepare(names: list[str], folder: Path, skipped: set[str]) -> list[Adapter]:
    with ThreadPoolExecutor(max_workers=2) as pool:
        # The last ones take the longest.
        builds = {name: pool.submit(CLIENTS[name], folder / name) for name in reversed(CLIENTS) if name in names}
    prepared = []
    for name, build in builds.items():
        try:
            prepared.append(build.result())
        except MissingTool as missing:
            skipped.add(str(missing))
            if name == "python":
                prepared.append(adapters.python_from_source(folder / name))
    return prepared


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/sdk test", description=__doc__)
    parser.add_argument("only", nargs="*", default=[""], help="only the scenarios whose names contain one of these")
    parser.add_argument("--binary", type=Path, default=os.environ.get("CONFMAN_BIN", ROOT / "target/release/confman"))
    parser.add_argument("--client", action="append", choices=CLIENTS, help="only this client; can be repeated")
    parser.add_argument("--adapter", help="the command of your own adapter, with absolute paths")
    parser.add_argument("--core", action="store_true", help="your adapter only implements the core")
    parser.add_argument(
        "--trait", action="append", default=[], choices=adapters.DIFFERENCES, help="of your adapter; can be repeated"
    )
    parser.add_argument("--all", action="store_true", help="also the slow scenarios, which CI leaves out")
    parser.add_argument("--jobs", type=int, default=14, help="how many short scenarios run at once")
    parser.add_argument("--bench", action="store_true", help=argparse.SUPPRESS)
    given = parser.parse_args()
    if not given.binary.is_file():
        parser.error(f"{given.binary} does not exist: run `cargo build --release`")
    if (given.core or given.trait) and not given.adapter:
        parser.error("--core and --trait need --adapter")
    skipped: set[str] = set()
    # What scenarios can ask of this run, whatever the adapter.
    offered = {"slow"} if given.all else set()
    if shutil.which("openssl"):
        offered.add("openssl")
    else:
        skipped.add("Issuing authorities were left out: openssl is not installed.")
    with tempfile.TemporaryDirectory(prefix="confman-sdk-") as temporary:
        if given.adapter:
            traits = given.trait if given.core else ["sdk", *given.trait]
            chosen = [Adapter("yours", shlex.split(given.adapter), set(traits))]
        else:
            names = given.client or (["python", "node", "go", "java"] if given.bench else list(CLIENTS))
            chosen = prepare(names, Path(temporary), skipped)
        wanted = [it for it in SCENARIOS if any(part in it[0].__name__ for part in given.only)]
        wanted = [(bench.measure, {"sdk"})] if given.bench else wanted
        runs = [(adapter, run) for run, needs in wanted for adapter in chosen if needs <= adapter.traits | offered]
        results = asyncio.run(run_all(runs, given.binary.absolute(), Path(temporary), given.jobs))
    print(f"sdk: {sum(results)} of {len(results)} scenarios are good")
    if not all(results):
        return 1
    if skipped:
        print(*sorted(skipped))
        return 3
    return 0 if results else 1


sys.exit(main())
