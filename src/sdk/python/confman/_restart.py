"""The keys that an application reads only at its start, and which of them have other values since."""

import re
from collections.abc import Sequence

from ._protocol import Entry


class RestartKeys:
    def __init__(self, patterns: str | Sequence[str] = ()) -> None:
        self.patterns = [patterns] if isinstance(patterns, str) else list(patterns)
        self._expressions = [
            re.compile(".*".join(map(re.escape, pattern.split("*"))) + r"([.\[].*)?", re.DOTALL)
            for pattern in self.patterns
        ]
        self._at_start: dict[str, tuple[str, str]] | None = None

    def changed(self, entries: list[Entry]) -> tuple[str, ...]:
        """The first call is for the entries with which the application starts."""
        now = {entry["key"]: (entry["type"], entry["value"]) for entry in entries if self._covers(entry)}
        if self._at_start is None:
            self._at_start = now
        keys = self._at_start.keys() | now.keys()
        return tuple(sorted(key for key in keys if self._at_start.get(key) != now.get(key)))

    def _covers(self, entry: Entry) -> bool:
        """Whether a pattern names the entry, a key above it, or a member of its document."""
        key = entry["key"]
        if entry["type"] in ("json", "yaml") and any(it.startswith((f"{key}.", f"{key}[")) for it in self.patterns):
            return True
        return any(expression.fullmatch(key) for expression in self._expressions)
