"""The laws that hold while the faults stay. The bounds are generous, because the machine may be busy."""

from collections.abc import Iterator
from itertools import pairwise

from .history import Frontier, History, Operation
from .stalls import Stalls

# Within SERVICE_S, a period of CALM_S begins that has no election, and no pause of service above PAUSE_S.
SERVICE_S = 30
CALM_S = 16
PAUSE_S = 8
# The product's limit with default settings, and by how much a node may underestimate its age.
STALE_S = 3
SLACK_S = 2
# How long a stale node may be ready without applying anything.
STUCK_S = 8
# For a member that lacks little.
CATCH_UP_S = 30
# A member may need this multiple of the bytes that it lacks, and of their time on its link.
CATCH_UP_FACTOR = 3
# Heartbeats and the workload, for one node.
BACKGROUND_BYTES_PER_S = 40_000


def last_upset(history: History, majority: list[int], start: float, now: float, stalls: Stalls) -> tuple[float, str]:
    """The time and the description of the last election or pause of service since `start`.

    One node of the majority is enough: a leader outside of it may still commit, and reach only some of its nodes.
    """
    upsets = [(start, "the faults began")]
    for name, operations in (("write", history.writes), ("linearizable read", history.linearizable)):
        ends = [each.end for each in operations if each.start >= start and each.node in majority]
        for before, after in pairwise([start, *ends, now]):
            if not ends or stalls.exceeds(before, after, PAUSE_S):
                upsets.append((after, f"no {name} for {after - before:.0f} s"))
    for old, new in pairwise(sorted(history.writes, key=lambda write: write.change.revision)):
        is_new_term = new.end >= start and old.change.revision.term != new.change.revision.term
        if is_new_term and not stalls.excused(old.start, new.end):
            upsets.append((new.end, f"yet another election, before {new.change.revision}"))
    return max(upsets)


def honest_age(history: History, start: float, stalls: Stalls) -> Iterator[str]:
    """Data is at least as old as the acknowledgement of the first write that it lacks."""
    frontier = Frontier(history.writes)
    for read in history.eventual:
        outdated = frontier.passed(read.change.revision)
        admitted = STALE_S if read.stale_s is None else read.stale_s
        if read.end >= start and stalls.exceeds(outdated, read.start, admitted + SLACK_S):
            header = "absent" if read.stale_s is None else f"{read.stale_s * 1000:.0f}"
            age = read.start - outdated
            yield f"honest age: the data of node {read.node} was {age:.1f} s old, and X-Confman-Stale-Ms was {header}"


def readiness(history: History, start: float, stalls: Stalls) -> Iterator[str]:
    """A ready node is current, or is catching up."""
    frontier = Frontier(history.writes)
    stuck: dict[int, list[Operation]] = {}
    for read in history.eventual:
        run = stuck.setdefault(read.node, [])
        if read.end < start or not read.is_ready or read.start - frontier.passed(read.change.revision) <= STALE_S:
            run.clear()
            continue
        # Without responses, the node may have been down or unready.
        if run and (run[-1].applied != read.applied or read.start - run[-1].start > STALE_S):
            run.clear()
        run.append(read)
        if stalls.exceeds(run[0].end, read.start, STUCK_S):
            yield f"readiness: node {read.node} was ready for {STUCK_S} s while stale and stuck at {read.applied}"


def lag(history: History, node: int, since: float) -> str | None:
    """Why the node is not current, or does not say so. It needs all writes that were acknowledged before `since`."""
    read = next((read for read in reversed(history.eventual) if read.node == node), None)
    if read is None or read.start < since:
        return "serves no read"
    if Frontier(history.writes).passed(read.change.revision) < since:
        return f"is still at {read.applied}"
    if read.stale_s is not None:
        return "still sends X-Confman-Stale-Ms"
    return "is not ready" if read.is_ready is False else None


def waste(lacked_bytes: int, received_bytes: int, seconds: float) -> Iterator[str]:
    if received_bytes > CATCH_UP_FACTOR * lacked_bytes + BACKGROUND_BYTES_PER_S * seconds:
        yield f"catch-up: a node that lacked {lacked_bytes:,} bytes received {received_bytes:,} in {seconds:.0f} s"
