"""The laws about sick machines. Each function yields its violations."""

from collections.abc import Iterator
from datetime import datetime
from statistics import median
from typing import Any

from .ailments import Ailment

# The product tolerates clocks that differ by a minute.
LOG_TIME_ERROR_S = 65
# The store of each group collects this much before it writes a table.
SAWTOOTH_BYTES = 8 << 20
GROWTH_SHARE_MAX = 0.1
PERIODS = 3


def diagnosis(status: Any, sick: dict[int, Ailment]) -> Iterator[str]:
    """`confman status` names each sick node with the cause, and raises no alarm for healthy nodes alone."""
    found = [(alarm["kind"], alarm["nodes"]) for alarm in status["alarms"]]
    found += [("unreachable", [node["node"]]) for node in status["nodes"] if not node["reachable"]]
    for node, ailment in sick.items():
        if ailment.alarms and not any(kind in ailment.alarms and node in nodes for kind, nodes in found):
            yield f"status does not name node {node} with {' or '.join(ailment.alarms)}: it has {found}"
    for kind, nodes in found:
        # An unfinished upgrade is no fault of a machine.
        if nodes and not set(nodes) & set(sick) and not kind.startswith("upgrade"):
            yield f"status blames the healthy nodes {nodes} with {kind}"


def log_time(updated_at: str, start: float, end: float) -> Iterator[str]:
    """The time of a write is between the Unix times of its request and its response."""
    stamp = datetime.fromisoformat(updated_at).timestamp()
    if not start - LOG_TIME_ERROR_S <= stamp <= end + LOG_TIME_ERROR_S:
        yield f"log time: a write got the time {updated_at}, which is off by {stamp - end:+.0f} s"


def levels(samples: list[int]) -> list[float]:
    """The median of each period."""
    size = len(samples) // PERIODS
    return [median(samples[period * size : (period + 1) * size]) for period in range(PERIODS)]


def flat_memory(samples: list[int], groups: int) -> Iterator[str]:
    """`samples` has the bytes of one process at equal intervals."""
    if len(samples) < PERIODS or not all(samples):
        yield "memory: the process did not run for the whole second half"
        return
    first, *_, last = levels(samples)
    if last > first * (1 + GROWTH_SHARE_MAX) + groups * SAWTOOTH_BYTES:
        yield f"memory: it grew from {first / 2**20:.0f} MiB to {last / 2**20:.0f} MiB"
