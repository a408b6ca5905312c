"""The runner of scripts/test, with commands that do nothing."""

import contextlib
import io
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))
from checks import parts, runner
from checks.runner import Lane, Part, Verdict


def quietly(function, *arguments, **options):
    with contextlib.redirect_stdout(io.StringIO()):
        return function(*arguments, **options)


class Runner(unittest.TestCase):
    def test_a_failure_stops_only_what_needs_it(self):
        chosen = [
            Part("a", "", "false; true"),
            Part("b", "", "true", "a"),
            Part("c", "", "true", "b"),
            Part("d", "", "true"),
        ]
        verdicts = {name: result.verdict.value for name, result in quietly(runner.execute_all, chosen).items()}
        self.assertEqual(verdicts, {"a": "FAILED", "b": "not run", "c": "not run", "d": "good"})
        self.assertFalse(quietly(runner.run, chosen, may_skip=True))

    def test_the_summary_ends_with_the_last_lines_of_a_failed_part(self):
        with contextlib.redirect_stdout(io.StringIO()) as output:
            runner.run([Part("a", "", "seq 100; false"), Part("b", "", "echo fine")], may_skip=True)
        self.assertEqual(output.getvalue().splitlines()[-3:], ["99", "100", "FAILED. Repeat with: scripts/test a"])

    def test_a_killed_part_and_an_unexpected_3_fail(self):
        for command in ["kill -9 $$", "exit 3"]:
            self.assertFalse(quietly(runner.run, [Part("a", "", command)], may_skip=True))

    def test_a_skip_fails_unless_it_is_allowed(self):
        for command in ["exit 3", 'echo no browser >>"$CONFMAN_SKIPS"']:
            for may_skip in [False, True]:
                part = Part("a", "", command, exit_3=Verdict.SKIPPED)
                self.assertEqual(quietly(runner.run, [part], may_skip=may_skip), may_skip)

    def test_ci_may_lack_the_program_of_a_release(self):
        why = "the tests that run the program of version 0.5.0: ../shared/released/a82be18 is missing"
        self.assertTrue(quietly(runner.run, [Part("a", "", f'echo {why} >>"$CONFMAN_SKIPS"')], may_skip=False))

    def test_nothing_runs_beside_a_part_that_needs_the_machine(self):
        test, build, alone = (Part("a", "", "", lane=lane) for lane in [Lane.TESTS, Lane.COMPUTE, Lane.ALONE])
        self.assertTrue(runner.has_room(test, [build]))
        for part, running in [(test, test), (alone, build), (test, alone)]:
            self.assertFalse(runner.has_room(part, [running]))

    def test_a_part_brings_its_builds_and_the_quick_tier_no_optimised_one(self):
        known = {part.name: part for part in parts.BUILDS}
        for name, tier in parts.TIERS.items():
            added = [part.name for part in runner.with_needs(tier, known) if part not in tier]
            if name == "quick":
                self.assertEqual(added, ["build"])
