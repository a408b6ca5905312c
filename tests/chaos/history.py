"""What the clients of one group saw. They all use one key, and no value is written twice."""

from bisect import bisect_right
from dataclasses import dataclass, field
from itertools import accumulate
from typing import NamedTuple


class Broken(Exception):
    """A law is broken. The text begins with its name."""


class Revision(NamedTuple):
    term: int
    position: int

    @staticmethod
    def parse(text: str) -> Revision:
        return Revision(*map(int, text.split(":")))

    def __repr__(self) -> str:
        return f"{self.term}:{self.position}"


class Change(NamedTuple):
    revision: Revision
    digest: str


# What a read returns before the first write.
ABSENT = Change(Revision(0, 0), "")


@dataclass(frozen=True)
class Operation:
    """A successful request, and the change that it made or returned."""

    node: int
    start: float
    end: float
    change: Change
    stale_s: float | None = None
    applied: str = ""
    # What /health/ready said right before an eventual read of group 0.
    is_ready: bool | None = None


@dataclass
class History:
    """Operations are in the order of their ends."""

    writes: list[Operation] = field(default_factory=list)
    linearizable: list[Operation] = field(default_factory=list)
    eventual: list[Operation] = field(default_factory=list)
    # By digest, the start of each write that was not refused.
    attempts: dict[str, float] = field(default_factory=dict)
    watches: dict[str, list[Change]] = field(default_factory=dict)


class Frontier:
    """The newest revision that some operations had shown, over time."""

    def __init__(self, operations: list[Operation]) -> None:
        ordered = sorted(operations, key=lambda operation: operation.end)
        self.times = [operation.end for operation in ordered]
        self.revisions = list(accumulate((operation.change.revision for operation in ordered), max))

    def passed(self, revision: Revision) -> float:
        """When a newer revision was first shown."""
        at = bisect_right(self.revisions, revision)
        return self.times[at] if at < len(self.times) else float("inf")
