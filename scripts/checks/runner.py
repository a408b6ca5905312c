"""Runs parts of the tests side by side, and reports the result and the cost of each."""

import dataclasses
import enum
import os
import re
import subprocess
import tempfile
import time
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from pathlib import Path

# The programs of the releases are too large for the repository, so even CI may lack them.
ALLOWED_SKIP = re.compile(r"the tests that run the program of version [\d.]+: \.\./shared/released/\w+ is missing")

# CI may keep only the end of a log, so the summary repeats this many lines of each failed part.
REPEATED_LINES = 15


class Lane(enum.Enum):
    """One part of each lane runs at a time."""

    TESTS = enum.auto()
    # Builds and simulations, which do not depend on real time. They have a low priority.
    COMPUTE = enum.auto()
    # Parts that wait most of the time.
    WAITING = enum.auto()
    # No part of any lane runs beside these.
    ALONE = enum.auto()


class Verdict(enum.Enum):
    GOOD = "good"
    FAILED = "FAILED"
    SKIPPED = "skipped"
    UNKNOWN = "UNKNOWN"
    NOT_RUN = "not run"


@dataclasses.dataclass(frozen=True)
class Part:
    name: str
    about: str
    # For bash.
    command: str
    # The names of the parts that must pass first, with spaces between them.
    needs: str = ""
    lane: Lane = Lane.TESTS
    # What the exit code 3 means. Some scripts say with it that they cannot check something on this machine.
    exit_3: Verdict = Verdict.FAILED


@dataclasses.dataclass
class Result:
    verdict: Verdict
    output: str = ""
    skips: list[str] = dataclasses.field(default_factory=list)
    real_s: float = 0
    cpu_s: float = 0
    largest_process_kib: int = 0


def with_needs(wanted: list[Part], known: dict[str, Part]) -> list[Part]:
    """Each part once, after those that it needs."""
    parts: list[Part] = []
    for part in wanted:
        parts += [*with_needs([known[name] for name in part.needs.split()], known), part]
    return list(dict.fromkeys(parts))


def execute(part: Part) -> Result:
    begun = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        output_file, skips_file = Path(folder, "output"), Path(folder, "skips")
        skips_file.touch()
        priority = ["nice"] if part.lane is Lane.COMPUTE else []
        with output_file.open("wb") as output:
            process = subprocess.Popen(
                [*priority, "bash", "-euo", "pipefail", "-c", part.command],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                env={**os.environ, "CONFMAN_SKIPS": str(skips_file)},
            )
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.WEXITSTATUS(status) if os.WIFEXITED(status) else -1
        text = output_file.read_text(errors="replace").strip()
        skips = sorted(set(skips_file.read_text().splitlines()))
    verdict = {0: Verdict.GOOD, 3: part.exit_3}.get(process.returncode, Verdict.FAILED)
    if verdict is Verdict.SKIPPED:
        skips.append(text.rpartition("\n")[2])
    return Result(verdict, text, skips, time.monotonic() - begun, usage.ru_utime + usage.ru_stime, usage.ru_maxrss)


def has_room(part: Part, running: list[Part]) -> bool:
    lanes = {other.lane for other in running}
    if part.lane is Lane.ALONE:
        return not lanes
    return not lanes & {part.lane, Lane.ALONE}


def execute_all(parts: list[Part]) -> dict[str, Result]:
    """Starts each part as early as its needs and its lane allow, the first ones first."""
    waiting = list(parts)
    running: dict[Future[Result], Part] = {}
    results: dict[str, Result] = {}
    begun = time.monotonic()
    with ThreadPoolExecutor(len(Lane)) as pool:
        while waiting or running:
            for part in waiting.copy():
                needed = [results.get(name) for name in part.needs.split()]
                if any(result and result.verdict is not Verdict.GOOD for result in needed):
                    results[part.name] = Result(Verdict.NOT_RUN)
                    waiting.remove(part)
                elif all(needed) and has_room(part, list(running.values())):
                    print(f"{time.monotonic() - begun:.0f} s: {part.name}: {part.about}", flush=True)
                    running[pool.submit(execute, part)] = part
                    waiting.remove(part)
            for ended in wait(running, return_when=FIRST_COMPLETED).done:
                name = running.pop(ended).name
                result = results[name] = ended.result()
                print(f"\n== {name}: {result.verdict.value}\n{result.output}\n", flush=True)
    return results


def run(parts: list[Part], *, may_skip: bool) -> bool:
    """Returns whether the parts have passed."""
    begun = time.monotonic()
    results = execute_all(parts)
    print(f"{'part':18}{'result':8}{'CPU':>9}{'real':>9}{'largest process':>17}")
    for part in parts:
        result = results[part.name]
        cost = f"{result.cpu_s:7.0f} s{result.real_s:7.0f} s{result.largest_process_kib >> 10:13} MiB"
        print(f"{part.name:18}{result.verdict.value:8}{cost}")
    print(f"{'all':26}{sum(result.cpu_s for result in results.values()):7.0f} s{time.monotonic() - begun:7.0f} s")

    failed = []
    for name, result in results.items():
        for skip in result.skips:
            print(f"skipped in {name}: {skip}")
        skips_are_allowed = may_skip or all(ALLOWED_SKIP.fullmatch(skip) for skip in result.skips)
        if result.verdict is Verdict.FAILED or not skips_are_allowed:
            failed.append(name)
    if not any(result.skips for result in results.values()):
        print("skipped: nothing")
    for name in failed:
        print(f"== the last lines of {name}", *results[name].output.splitlines()[-REPEATED_LINES:], sep="\n")
    print(f"FAILED. Repeat with: scripts/test {' '.join(failed)}" if failed else "GOOD")
    return not failed
