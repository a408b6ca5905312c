"""The checkers of scripts/chaos accept a correct history, and find each kind of violation."""

import pathlib
import sys
import time
import unittest
from collections.abc import Iterable
from dataclasses import replace
from random import Random
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from chaos import ailments, faults, health, liveness, safety
from chaos.history import ABSENT, Change, History, Operation, Revision
from chaos.link import Link, mesh
from chaos.stalls import RECOVERY_S, Stalls


def change(number: int, term: int = 1) -> Change:
    return Change(Revision(term, number), f"value {number}")


def seen(number: int, at: float, node: int = 1, **more: Any) -> Operation:
    return Operation(node, at, at + 0.25, change(number), applied=f"1:{number}", **more)


def stalled(*times: tuple[float, float]) -> Stalls:
    stalls = Stalls()
    stalls.past.extend(times)
    return stalls


class Recorded(unittest.TestCase):
    """Node 1 takes write n at second n, and returns it half a second later."""

    def setUp(self) -> None:
        numbers = range(1, 40)
        self.log = [change(number) for number in numbers]
        self.history = History(
            writes=[seen(number, number) for number in numbers],
            linearizable=[seen(number, number + 0.5) for number in numbers],
            attempts={change(number).digest: number for number in numbers},
        )

    def finds(self, violations: Iterable[str], pattern: str | None) -> None:
        self.assertRegex("\n".join(violations), pattern or r"\A\Z")


class Safety(Recorded):
    def test_an_acknowledged_write_must_stay(self) -> None:
        self.history.linearizable.clear()
        self.finds(safety.durability(self.history, self.log), None)
        self.finds(safety.durability(self.history, self.log[:-1]), "1:39.* lost")

    def test_a_write_with_an_unknown_outcome_may_be_lost_until_it_is_read(self) -> None:
        self.history.attempts[change(40).digest] = 5
        self.finds(safety.durability(self.history, [*self.log, change(40)]), None)
        self.finds(safety.durability(self.history, self.log), None)
        self.history.eventual.append(seen(40, 41))
        self.finds(safety.durability(self.history, self.log), "lost")

    def test_a_refused_or_repeated_write_is_found(self) -> None:
        for extra in (change(40), change(3, term=2)):
            self.finds(safety.durability(self.history, [*self.log, extra]), "refused.* twice")

    def test_a_linearizable_read_may_miss_only_a_concurrent_write(self) -> None:
        self.history.linearizable = [seen(4, 5.1)]
        self.finds(safety.linearizability(self.history, self.log), None)
        for read in (seen(4, 5.3), replace(seen(4, 4.5), change=ABSENT)):
            self.history.linearizable = [read]
            self.finds(safety.linearizability(self.history, self.log), "returned")

    def test_a_linearizable_read_sees_what_an_earlier_one_saw(self) -> None:
        self.history.linearizable += [seen(40, 41), seen(39, 42, node=2)]
        self.finds(safety.linearizability(self.history, self.log), "node 2 returned 1:39")

    def test_writes_are_in_the_order_of_time(self) -> None:
        self.history.attempts[change(3).digest] = 10
        self.finds(safety.linearizability(self.history, self.log), "a write got 1:3")

    def test_a_node_may_lag_but_not_go_back(self) -> None:
        self.history.eventual = [seen(5, 20, node=2), seen(5, 21, node=2)]
        self.finds(safety.monotonic_reads(self.history, [1, 2]), None)
        self.history.eventual.append(seen(4, 22, node=2))
        self.finds(safety.monotonic_reads(self.history, [1, 2]), "node 2 went back")

    def test_a_watch_delivers_exactly_the_log(self) -> None:
        log = self.log
        self.finds(safety.watches(History(watches={"one": log}), log), None)
        for wrong in (log[:3] + log[4:], log[:4] + log[3:], log[:-1], log + log[-1:], log[::-1]):
            self.finds(safety.watches(History(watches={"one": wrong}), log), "one delivered")

    def test_states_are_equal_and_there_is_no_alarm(self) -> None:
        def node(number: int, state: str) -> dict[str, object]:
            return {"node": number, "reachable": True, "groups": [{"group": 1, "applied": "1:9", "stateHash": state}]}

        self.finds(safety.agreement({"alarms": [], "nodes": [node(1, "a"), node(2, "a")]}), None)
        self.finds(safety.agreement({"alarms": [], "nodes": [node(1, "a"), node(2, "b")]}), "group 1 differ")
        self.finds(safety.agreement({"alarms": [{"kind": "state-damaged", "detail": ""}], "nodes": []}), "damaged")


class Liveness(Recorded):
    def upset(self, *stalls: tuple[float, float]) -> tuple[float, str]:
        return liveness.last_upset(self.history, [1, 2], 0, 40, stalled(*stalls))

    def test_a_pause_counts_unless_the_machine_stalled(self) -> None:
        self.assertEqual(self.upset()[0], 0)
        del self.history.writes[10:20]
        self.assertEqual(self.upset(), (21.25, "no write for 11 s"))
        self.assertEqual(self.upset((11, 18))[0], 0)
        del self.history.linearizable[30:]
        self.assertEqual(self.upset(), (40, "no linearizable read for 9 s"))

    def test_the_majority_must_serve_once_whatever_the_machine_does(self) -> None:
        self.assertEqual(liveness.last_upset(self.history, [2, 3], 0, 40, stalled((0, 40)))[0], 40)

    def test_an_election_counts_unless_the_machine_stalled_right_before(self) -> None:
        self.history.writes[-1] = replace(seen(39, 39), change=change(39, term=2))
        self.assertIn("election", self.upset((20, 21))[1])
        self.assertEqual(self.upset((37, 37.5))[0], 0)

    def test_old_data_says_how_old_it_is(self) -> None:
        for at, stale_s, violation in ((8, None, None), (20, None, "absent"), (20, 14, None), (20, 4, "4000")):
            self.history.eventual = [seen(5, at, stale_s=stale_s)]
            self.finds(liveness.honest_age(self.history, 0, stalled()), violation)

    def test_a_stale_node_is_ready_only_while_it_catches_up(self) -> None:
        for step, is_ready, violation in ((0, True, "stuck at 1:1"), (0, False, None), (0.25, True, None)):
            self.history.eventual = [seen(1 + int(at * step), at, is_ready=is_ready) for at in range(10, 30)]
            self.finds(liveness.readiness(self.history, 0, stalled()), violation)

    def test_a_current_node_has_the_writes_and_says_so(self) -> None:
        for read, lag in (
            (seen(19, 21), None),
            (seen(19, 19.5), "serves no read"),
            (seen(18, 21), "is still at 1:18"),
            (seen(19, 21, stale_s=4), "still sends X-Confman-Stale-Ms"),
            (seen(19, 21, is_ready=False), "is not ready"),
        ):
            self.history.eventual = [read]
            self.assertEqual(liveness.lag(self.history, 1, 20), lag)

    def test_catching_up_takes_bytes_in_proportion(self) -> None:
        self.finds(liveness.waste(10**6, 2 * 10**6, 10), None)
        self.finds(liveness.waste(10**6, 5 * 10**6, 10), "5,000,000")

    def test_overlapping_stalls_count_once(self) -> None:
        self.assertEqual(stalled((2, 4), (1, 3), (50, 60)).excused(0, 20), 3 + RECOVERY_S)

    def test_a_stall_counts_before_it_ends(self) -> None:
        stalls, now = Stalls(), time.monotonic()
        stalls.probing_since[1] = now - 10
        self.assertFalse(stalls.exceeds(now - 11, now, 2))


class Health(unittest.TestCase):
    def test_status_must_name_the_sick_node_with_its_cause_and_no_other(self) -> None:
        sick = {2: ailments.full_disk(Random(1))}
        right = ("disk-full", 2)
        for alarms, count in (([right], 0), ([], 1), ([("no-progress", 2)], 1), ([right, ("disk-slow", 1)], 1)):
            status = {"nodes": [], "alarms": [{"kind": kind, "nodes": [node]} for kind, node in alarms]}
            self.assertEqual(len(list(health.diagnosis(status, sick))), count, alarms)

    def test_log_time_is_near_the_real_time(self) -> None:
        found = [any(health.log_time("1970-01-01T01:00:00.000Z", now, now + 1)) for now in (3500, 3600, 3700)]
        self.assertEqual(found, [True, False, True])

    def test_memory_may_have_peaks_but_no_trend_and_no_restart(self) -> None:
        peaks, trend, ended = [100, 100, 400] * 30, range(100, 140), [100] * 80 + [0]
        found = [any(health.flat_memory([mib << 20 for mib in run], 1)) for run in (peaks, trend, ended)]
        self.assertEqual(found, [False, True, True])


class Faults(unittest.TestCase):
    def test_a_seed_gives_one_plan_that_spares_a_majority(self) -> None:
        for seed in range(300):
            shape = faults.Shape.draw(Random(seed))
            plan, again = (faults.draw(Random(seed), shape, list(faults.KINDS), [1]) for _ in range(2))
            self.assertEqual(plan, again)
            self.assertGreater(2 * len(set(plan.majority) - plan.killed - plan.frozen), len(shape.voters))
            for pair in mesh(plan.majority):
                self.assertEqual(plan.links[pair], Link(delay_s=min(plan.links[pair].delay_s, 0.1)))

    def test_a_node_is_reachable_if_each_possible_leader_reaches_it(self) -> None:
        shape = faults.Shape([1, 2, 3], [], 1, has_tls=False)
        for others, reachable in (([1, 2], [1, 2]), ([1], [2])):
            plan = faults.Plan([1, 2], mesh(shape.nodes))
            faults.cut(plan.around(3, others))
            self.assertEqual(plan.reachable(shape), reachable)

    def test_a_thin_link_queues_and_then_drops(self) -> None:
        link = Link(delay_s=1, bytes_per_s=16_000)
        self.assertEqual([link.send(1000, 0, Random(1)) for _ in range(3)], [1.0625, 1.125, None])

    def test_a_link_drops_large_packets_and_all_while_it_is_down(self) -> None:
        link = Link(packet_bytes_max=576, down_s=1, up_s=2)
        packets = [(576, 1), (577, 2), (40, 3.5), (40, 4)]
        self.assertEqual([link.send(size, now, Random(1)) for size, now in packets], [1, None, None, 4])
