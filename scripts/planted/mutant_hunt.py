"""Finds a run that catches each mutant.

Most mutants fail their first runs, and the others survive hundreds. So these share their runs, and only a run that fails
is repeated with fewer of them. A mutant is caught only by a run that it has had alone. One can hide another, though.
"""

import collections

from planted.mutant_runs import Run, Runs

# The number of runs that each mutant gets before it shares any.
FIRST_RUNS = 3


def hunt(runs: Runs, schedules: dict[int, list[str]], pool_size: int) -> dict[int, Run]:
    """Tries each mutant on its schedules. Returns a failed run for those that are caught."""
    first = [{mutant: own[:FIRST_RUNS]} for mutant, own in schedules.items()]
    caught: dict[int, Run] = {}
    for found in runs.each("mutants", lambda pool: try_pool(runs, pool), first):
        caught |= found

    left = [(mutant, own[FIRST_RUNS:]) for mutant, own in schedules.items() if mutant not in caught]
    left = [(mutant, rest) for mutant, rest in left if rest]
    pools = [dict(left[at : at + pool_size]) for at in range(0, len(left), pool_size)]
    for found in runs.each("pools", lambda pool: try_pool(runs, pool), pools):
        caught |= found
    return caught


def try_pool(runs: Runs, pool: dict[int, list[str]]) -> dict[int, Run]:
    guests = collections.defaultdict(list)
    for mutant, schedules in pool.items():
        for schedule in schedules:
            guests[schedule].append(mutant)
    caught: dict[int, Run] = {}
    for schedule, mutants in guests.items():
        caught |= culprits(runs, schedule, [mutant for mutant in mutants if mutant not in caught])
    return caught


def culprits(runs: Runs, schedule: str, mutants: list[int]) -> dict[int, Run]:
    """Those of the mutants with which the schedule fails."""
    if not mutants:
        return {}
    run = runs.run(schedule, *mutants)
    if not run.failure:
        return {}
    if len(mutants) == 1:
        return {mutants[0]: run}
    half = len(mutants) // 2
    return culprits(runs, schedule, mutants[:half]) | culprits(runs, schedule, mutants[half:])
