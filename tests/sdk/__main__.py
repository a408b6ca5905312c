"""Runs the contract of src/docs/sdk-contract.md. Scenarios mostly wait, so many run at once."""

import argparse
import asyncio
import os
import shlex
import sys
import tempfile
import time
import traceback
from contextlib import nullcontext
from pathlib import Path

from . import adapters, bench, scenarios  # noqa: F401 - it registers the scenarios
from .adapters import Adapter
from .cluster import Cluster
from .processes import ROOT, Folder
from .trial import LONG, SCENARIOS, Scenario, Trial

CLIENTS = {"rust": adapters.rust, "python": adapters.python, "node": adapters.node}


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
        short = await asyncio.gather(*(run(adapter, it) for adapter, it in runs if it not in LONG))
        # The leader takes a process that gets no CPU for a dead one, so these do not compete with the others.
        return short + await asyncio.gather(*(run(adapter, it) for adapter, it in runs if it in LONG))
    finally:
        await cluster.folder.close()


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/sdk test", description=__doc__)
    parser.add_argument("only", nargs="*", default=[""], help="only the scenarios whose names contain one of these")
    parser.add_argument("--binary", type=Path, default=os.environ.get("CONFMAN_BIN", ROOT / "target/release/confman"))
    parser.add_argument("--client", action="append", choices=CLIENTS, help="only this client; can be repeated")
    parser.add_argument("--adapter", help="the command of your own adapter, with absolute paths")
    parser.add_argument("--core", action="store_true", help="your adapter only implements the core")
    parser.add_argument("--jobs", type=int, default=14, help="how many short scenarios run at once")
    parser.add_argument("--packages", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--bench", action="store_true", help=argparse.SUPPRESS)
    given = parser.parse_args()
    if not given.binary.is_file():
        parser.error(f"{given.binary} does not exist: run `cargo build --release`")
    with tempfile.TemporaryDirectory(prefix="confman-sdk-") as temporary:
        if given.adapter:
            chosen = [Adapter("yours", shlex.split(given.adapter), set() if given.core else {"sdk"})]
        else:
            names = given.client or (["python", "node"] if given.bench else CLIENTS)
            chosen = [it for name in names if (it := CLIENTS[name](Path(temporary, name), given.packages))]
        wanted = [it for it in SCENARIOS if any(part in it[0].__name__ for part in given.only)]
        wanted = [(bench.measure, {"sdk"})] if given.bench else wanted
        runs = [(adapter, run) for run, traits in wanted for adapter in chosen if traits <= adapter.traits]
        results = asyncio.run(run_all(runs, given.binary.absolute(), Path(temporary), given.jobs))
    print(f"sdk: {sum(results)} of {len(results)} scenarios are good")
    if not results or not all(results):
        return 1
    if not given.packages and not given.adapter:
        print("Node, gunicorn and the packages were left out: their tools are not installed (scripts/sdk install)")
        return 3
    return 0


sys.exit(main())
