"""Counts the requests of the application."""

import threading


class Outcomes:
    def __init__(self) -> None:
        # A signal handler may close the view while its thread counts.
        self._lock = threading.RLock()
        self._counts = {"ok": 0, "failed": 0}

    def record(self, ok: bool) -> None:
        with self._lock:
            self._counts["ok" if ok else "failed"] += 1

    def counts(self) -> dict[str, int]:
        return self._counts.copy()
