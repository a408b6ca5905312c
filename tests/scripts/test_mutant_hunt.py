"""How scripts/sim-score finds the run that catches a mutant, with a table in the place of the simulator."""

import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))

from planted.mutant_hunt import hunt
from planted.mutant_runs import Run

SCHEDULES = [str(number) for number in range(200)]


class Table:
    """A schedule fails if all mutants of one of its sets are on."""

    def __init__(self, failing):
        self.failing, self.count = failing, 0

    def run(self, schedule, *mutants):
        self.count += 1
        fails = any(needed <= set(mutants) for needed in self.failing.get(schedule, []))
        return Run(schedule, list(mutants), "a law" if fails else None, "", "", 1.0, [])

    def each(self, _noun, work, items):
        return [work(item) for item in items]


def hunted(table, schedules, pool_size):
    return {mutant: (run.schedule, run.mutants) for mutant, run in hunt(table, schedules, pool_size).items()}


class Hunt(unittest.TestCase):
    def test_shared_runs_catch_the_same_mutants_with_far_fewer_runs(self):
        failing = {"0": [{1}], "3": [{2}], "70": [{1}, {5}, {17}], "199": [{19}]}
        expected = {1: ("0", [1]), 2: ("3", [2]), 5: ("70", [5]), 17: ("70", [17]), 19: ("199", [19])}
        alone, shared = Table(failing), Table(failing)
        self.assertEqual(hunted(alone, dict.fromkeys(range(20), SCHEDULES), 1), expected)
        self.assertEqual(hunted(shared, dict.fromkeys(range(20), SCHEDULES), 20), expected)
        self.assertLess(shared.count * 10, alone.count)

    def test_a_failure_that_needs_two_mutants_catches_neither(self):
        self.assertEqual(hunted(Table({"9": [{1, 2}]}), dict.fromkeys(range(4), SCHEDULES), 20), {})

    def test_a_mutant_gets_only_its_own_schedules(self):
        schedules = {1: SCHEDULES[:50], 2: SCHEDULES, 3: []}
        self.assertEqual(hunted(Table({"60": [{1}, {2}, {3}]}), schedules, 20), {2: ("60", [2])})


if __name__ == "__main__":
    unittest.main()
