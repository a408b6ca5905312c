"""Runs real nodes in network namespaces under seeded faults, and checks safety and liveness.

Exit: 0 good, 1 a law is broken, 2 usage, 3 rights or tools are missing, 130 interrupted.
"""

import argparse
import asyncio
import os
import random
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from . import machine
from .faults import FAMILIES, HOSTS, KINDS
from .measure import measure
from .network import Network
from .rounds import Options, run_clusters
from .supervisor import BROKEN, GOOD, INTERRUPTED, UNSUPPORTED, supervise


def duration(text: str) -> int:
    found = re.fullmatch(r"([1-9]\d*)([smh]?)", text)
    if not found:
        raise argparse.ArgumentTypeError("expected a time like 90s, 5m or 1h")
    return int(found[1]) * {"m": 60, "h": 3600}.get(found[2], 1)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/chaos",
        description=__doc__,
        epilog="kinds of fault:\n" + "\n".join(f"  {name:14} {words}" for name, words in KINDS.items()),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    binary = os.environ.get("CONFMAN_BIN", Path(__file__).parents[2] / "target/release/confman")
    add("--binary", type=Path, default=binary, help="default: CONFMAN_BIN, or target/release/confman")
    add("--seed", type=int, default=random.randrange(10**9), help="default: a fresh one")
    add("--time", type=duration, default="5m", help="no round begins after this time (default: 5m)")
    only = "only these kinds of fault; `networks` are those down to cut-restart, and `machines` the others"
    add("--kinds", nargs="+", choices=[*KINDS, *FAMILIES], default=list(KINDS), metavar="KIND", help=only)
    add("--upgrade-from", type=Path, metavar="PROGRAM", help="begin with the previous release, and upgrade it")
    add("--soak", action="store_true", help="one cluster with TLS and groups for the whole time; checks its memory")
    add("--keep-going", action="store_true", help="continue after a broken law, and list all at the end")
    add("--measure", action="store_true", help="measure latency and failover at several round trips instead")
    arguments = parser.parse_args()
    arguments.binary = arguments.binary.resolve()
    arguments.upgrade_from = arguments.upgrade_from and arguments.upgrade_from.resolve()
    for program in filter(None, (arguments.binary, arguments.upgrade_from)):
        if not shutil.which(program):
            parser.error(f"{program} is not a program")
    arguments.kinds = [kind for name in arguments.kinds for kind in FAMILIES.get(name, [name])]
    return arguments


async def run(arguments: argparse.Namespace, network: Network, folder: Path, shim: Path | None) -> int:
    options = Options(
        arguments.binary,
        arguments.seed,
        arguments.time,
        arguments.kinds,
        arguments.keep_going,
        arguments.soak,
        arguments.upgrade_from,
        shim,
    )
    task = asyncio.create_task(
        measure(options.binary, network, folder) if arguments.measure else run_clusters(options, network, folder)
    )
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, task.cancel)
    try:
        return GOOD if await task else BROKEN
    except asyncio.CancelledError:
        return INTERRUPTED


def work(arguments: argparse.Namespace, folder: Path) -> int:
    has_ailments = not arguments.measure and any(kind in FAMILIES["machines"] for kind in arguments.kinds)
    tools = {"ip": "iproute2", "setpriv": "util-linux"} | ({"cc": "gcc", "mount": "mount"} if has_ailments else {})
    for tool, package in tools.items():
        if not shutil.which(tool):
            print(f"chaos: {tool} is not installed (package {package})")
            return UNSUPPORTED
    try:
        network = Network(HOSTS, arguments.seed)
    except (OSError, subprocess.CalledProcessError) as error:
        print(f"chaos: needs root or user namespaces, and access to /dev/net/tun: {error}")
        return UNSUPPORTED
    try:
        return asyncio.run(run(arguments, network, folder, machine.prepare(folder) if has_ailments else None))
    finally:
        network.close()


if __name__ == "__main__":
    parsed = parse()
    sys.exit(supervise(lambda folder: work(parsed, folder)))
