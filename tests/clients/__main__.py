"""Runs the recipes of the manual with the real clients of Spring and Consul."""

import argparse
import asyncio
import os
import sys
import tempfile
import time
import traceback
from pathlib import Path

from sdk.processes import ROOT, Folder

from . import consul_api, spring_config, spring_consul, spring_failures
from .jvm import Jvm
from .trial import Scenario, Trial


def name_of(scenario: Scenario) -> str:
    return f"{scenario.__module__.removeprefix('clients.')}.{scenario.__name__}"


async def run(scenario: Scenario, trial: Trial) -> bool:
    began = time.monotonic()
    log_start = len(trial.jvm.folder.stderr())
    failure = ""
    try:
        await scenario(trial)
    except Exception:  # noqa: BLE001 - the other scenarios go on
        log = trial.jvm.folder.stderr()[log_start:]
        failure = f"\n{traceback.format_exc()}{log[-2000:]}"
    finally:
        await trial.folder.close()
    await trial.jvm.stop_applications()
    print(f"{'FAILED' if failure else 'good':6} {time.monotonic() - began:3.0f} s  {name_of(scenario)}{failure}")
    return not failure


async def run_all(scenarios: list[Scenario], given: argparse.Namespace, folder: Path) -> list[bool]:
    jvm = Jvm(Folder(folder / "jvm"), given.class_path, given.boot, folder / "tls/authority.pem")
    results = []
    try:
        for number, scenario in enumerate(scenarios):
            trial = Trial(given.binary.absolute(), Folder(folder / str(number)), jvm, given.go_tests)
            results.append(await run(scenario, trial))
    finally:
        await jvm.folder.close()
    return results


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/clients test", description=__doc__)
    parser.add_argument("only", nargs="*", default=[""], help="only the scenarios whose names contain one of these")
    parser.add_argument("--binary", type=Path, default=os.environ.get("CONFMAN_BIN", ROOT / "target/release/confman"))
    parser.add_argument("--boot", default="", help=argparse.SUPPRESS)
    parser.add_argument("--class-path", default="", help=argparse.SUPPRESS)
    parser.add_argument("--go-tests", type=Path, help=argparse.SUPPRESS)
    given = parser.parse_args()
    if not given.binary.is_file():
        parser.error(f"{given.binary} does not exist: run `cargo build --release`")

    scenarios: list[Scenario] = []
    if given.class_path:
        scenarios += spring_config.scenarios + spring_failures.scenarios + spring_consul.scenarios
    if given.go_tests:
        scenarios += consul_api.scenarios
    wanted = [it for it in scenarios if any(part in name_of(it) for part in given.only)]
    with tempfile.TemporaryDirectory(prefix="confman-clients-") as temporary:
        results = asyncio.run(run_all(wanted, given, Path(temporary)))
    print(f"clients: {sum(results)} of {len(results)} scenarios are good")
    return 0 if results and all(results) else 1


sys.exit(main())
