"""The laws that hold whatever the faults and the speed of the machine. Each function yields its violations.

`log` is the history of a group's key as the cluster has it at the end, oldest first. It fixes the order of the writes, so
linearizability needs no search.
"""

from collections.abc import Iterator
from itertools import zip_longest
from typing import Any

from .history import ABSENT, Change, Frontier, History


def durability(history: History, log: list[Change]) -> Iterator[str]:
    kept = {ABSENT, *log}
    for operation in history.writes + history.linearizable + history.eventual:
        if operation.change not in kept:
            yield f"durability: node {operation.node} acknowledged or returned {operation.change}, which is lost"
    unused = set(history.attempts)
    for change in log:
        if change.digest not in unused:
            yield f"durability: {change} was refused, never sent, or applied twice"
        unused.discard(change.digest)


def linearizability(history: History, log: list[Change]) -> Iterator[str]:
    frontier = Frontier(history.writes + history.linearizable)
    for read in history.linearizable:
        if frontier.passed(read.change.revision) < read.start:
            yield f"linearizability: node {read.node} returned {read.change.revision} after a newer revision was known"
    for change in log:
        if frontier.passed(change.revision) < history.attempts.get(change.digest, 0):
            yield f"linearizability: a write got {change.revision} after a newer revision was known"


def monotonic_reads(history: History, replicas: list[int]) -> Iterator[str]:
    for node in replicas:
        reads = [read for read in history.eventual + history.linearizable if read.node == node]
        frontier = Frontier(reads)
        for read in reads:
            if frontier.passed(read.change.revision) < read.start:
                yield f"monotonic reads: node {node} went back to {read.change.revision}"


def watches(history: History, log: list[Change]) -> Iterator[str]:
    for name, changes in history.watches.items():
        for seen, expected in zip_longest(changes, log):
            if seen != expected:
                yield f"watches: {name} delivered {seen} in place of {expected}"
                break


def agreement(status: Any) -> Iterator[str]:
    """`status` is the response to GET /cluster of a healed cluster without writes."""
    for alarm in status["alarms"]:
        yield f"alarm {alarm['kind']}: {alarm['detail']}"
    states: dict[int, dict[int, tuple[str, str]]] = {}
    for node in status["nodes"]:
        if not node["reachable"]:
            yield f"node {node['node']} is unreachable"
        for replica in node["groups"]:
            states.setdefault(replica["group"], {})[node["node"]] = (replica["applied"], replica["stateHash"])
    for group, by_node in states.items():
        if len(set(by_node.values())) > 1:
            yield f"the states of group {group} differ: {by_node}"
