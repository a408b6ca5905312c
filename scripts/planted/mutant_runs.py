"""Runs schedules with and without mutants. Each result is kept, so that a second call continues the first."""

import argparse
import collections
import concurrent.futures
import dataclasses
import hashlib
import json
import os
import random
import re
import resource
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable

from planted import mutations
from planted.mutant_build import ROOT, Broken, Build

CORPUS = ROOT / "sim-tests" / "corpus.jsonl"
# A mutant can loop, or allocate without an end.
LIMIT_S, LIMIT_BYTES = 300, 4 << 30


@dataclasses.dataclass
class Run:
    # The name of its file in the folder of the build.
    schedule: str
    # Those that are on.
    mutants: list[int]
    # The violated law, or why else the run has failed.
    failure: str | None
    report: str
    trace_hash: str
    cpu_s: float
    # Without a mutant: those whose code has run.
    reached: list[int]


class Runs:
    def __init__(self, build: Build, jobs: int) -> None:
        self.folder = build.folder.relative_to(ROOT)
        self.jobs = jobs
        self.done: dict[tuple[str, tuple[int, ...]], Run] = {}
        self.results = self.folder / "runs.jsonl"
        self.results.touch()
        # A call that was killed may have left a part of a line.
        lines = self.results.read_bytes().split(b"\n")
        os.truncate(self.results, self.results.stat().st_size - len(lines.pop()))
        for line in lines:
            run = Run(**json.loads(line))
            self.done[run.schedule, tuple(run.mutants)] = run
        resource.setrlimit(resource.RLIMIT_DATA, (LIMIT_BYTES, LIMIT_BYTES))

    def of_corpus(self) -> list[str]:
        """Writes a file for each schedule of the corpus. Returns their names."""
        return [self.save(line) for line in CORPUS.read_text().splitlines()]

    def of_seeds(self, seeds: Iterable[int]) -> list[str]:
        def generate(seed: int) -> str:
            printed = subprocess.check_output([self.folder / "sim", "schedule", f"--seed={seed}"])
            return self.save(json.dumps(json.loads(printed) | {"commit": "unknown"}, separators=(",", ":")))

        return [generate(seed) for seed in seeds]

    def save(self, schedule: str) -> str:
        name = f"{hashlib.sha256(schedule.encode()).hexdigest()[:10]}.json"
        (self.folder / name).write_text(schedule)
        return name

    def run(self, schedule: str, *mutants: int) -> Run:
        if (schedule, mutants) not in self.done:
            run = self.execute(schedule, list(mutants))
            with self.results.open("ab", buffering=0) as file:
                file.write(json.dumps(vars(run), separators=(",", ":")).encode() + b"\n")
            self.done[schedule, mutants] = run
        return self.done[schedule, mutants]

    def execute(self, schedule: str, mutants: list[int]) -> Run:
        options = ["--json", f"--schedule={self.folder / schedule}", f"--limit-s={LIMIT_S}"]
        environment = {**os.environ, mutations.SWITCH: ",".join(map(str, mutants))}
        command = [str(self.folder / "sim"), "run", *options]
        ended = subprocess.run(command, env=environment, text=True, capture_output=True, check=False)
        if -ended.returncode in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            raise KeyboardInterrupt
        reached = [int(number) for number in re.findall(rf"^{mutations.REACHED}(\d+)", ended.stderr, re.MULTILINE)]
        try:
            summary = json.loads(ended.stdout.splitlines()[-1])
        except (IndexError, ValueError):
            why = f"the process ends with {ended.returncode}"
            return Run(schedule, mutants, why, ended.stderr[-2000:], "", 0.0, reached)
        failure = None if summary["verdict"] == "holds" else summary["law"] or summary["verdict"]
        return Run(schedule, mutants, failure, summary["conclusion"], summary["hash"], summary["cpuS"], reached)

    def without_mutant(self, schedules: list[str]) -> list[Run]:
        """All of these runs must hold."""
        clean = self.each("runs", self.run, schedules)
        if failures := [f"\n  {run.failure}: {self.command(run)}" for run in clean if run.failure]:
            raise Broken(f"runs fail without a mutant:{''.join(failures)}")
        return clean

    def each[Item, Result](self, noun: str, work: Callable[[Item], Result], items: list[Item]) -> list[Result]:
        """Does the work on all cores, and shows the progress."""
        results = []
        pool = concurrent.futures.ThreadPoolExecutor(self.jobs)
        try:
            for result in pool.map(work, items):
                results.append(result)
                if sys.stderr.isatty():
                    print(f"{len(results)} of {len(items)} {noun}\033[K", end="\r", file=sys.stderr)
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
        return results

    def command(self, run: Run) -> str:
        """The command that repeats a run."""
        switch = f"{mutations.SWITCH}={','.join(map(str, run.mutants))} " if run.mutants else ""
        return f"{switch}{self.folder / 'sim'} run --schedule {self.folder / run.schedule}"


def reaching(clean: Iterable[Run]) -> dict[int, list[str]]:
    """The schedules that reach each mutant."""
    schedules = collections.defaultdict(list)
    for run in clean:
        for mutant in run.reached:
            schedules[mutant].append(run.schedule)
    return schedules


def draw(mutants: dict[int, mutations.Mutation], sample: int, count: int) -> list[int]:
    """A mutant stays in its sample when other code changes."""

    def lot(number: int) -> float:
        one = mutants[number]
        return random.Random(f"{sample} {one.file} {one.line - one.function[0]} {one.story}").random()

    return sorted(mutants, key=lot)[:count]


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"{text!r} is not a number from 1 on")
    return int(text)


def run_command(name: str, main: Callable[[], None]) -> None:
    os.chdir(ROOT)
    try:
        main()
    except Broken as failure:
        print(f"{name}: {failure}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        print(f"\n{name}: interrupted. The same command continues", file=sys.stderr, flush=True)
        # A normal exit would wait for all remaining runs of the current mutants.
        os._exit(130)
