"""Measures when the machine itself stalls. That time does not count against the nodes."""

import asyncio
import os
import tempfile
import threading
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from .history import Broken

PROBE_S = 0.15
# A probe that takes longer than this, with its pause, is a stall.
STALL_S = 0.35
# The time after a stall for the election that it may have caused.
RECOVERY_S = 3


class Stalls:
    def __init__(self) -> None:
        self.past: list[tuple[float, float]] = []
        self.probing_since: dict[int, float] = {}

    def watch(self, folder: Path) -> None:
        """Probes each processor, because a hypervisor can stop a single one, and the disk of the folder."""
        for processor in os.sched_getaffinity(0):
            threading.Thread(target=self.probe_processor, args=(processor,), daemon=True).start()
        threading.Thread(target=self.probe_disk, args=(folder,), daemon=True).start()

    def probe_processor(self, processor: int) -> None:
        os.sched_setaffinity(0, {processor})
        while True:
            self.tick()

    def probe_disk(self, folder: Path) -> None:
        with tempfile.TemporaryFile(dir=folder, buffering=0) as file:
            while True:
                self.tick()
                file.write(b".")
                os.fdatasync(file)

    def tick(self) -> None:
        now, probe = time.monotonic(), threading.get_ident()
        since = self.probing_since.get(probe, now)
        if now - since > STALL_S:
            self.past.append((since, now))
        self.probing_since[probe] = now
        time.sleep(PROBE_S)

    def excused(self, start: float, end: float) -> float:
        """The seconds between two times that were in a stall or its recovery."""
        now, total = time.monotonic(), 0.0
        current = [(since, now) for since in list(self.probing_since.values()) if now - since > STALL_S]
        for since, until in sorted(self.past + current):
            first, last = max(start, since), min(end, until + RECOVERY_S)
            if first < last:
                total, start = total + last - first, last
        return total

    def exceeds(self, start: float, end: float, bound_s: float) -> bool:
        return end - start > bound_s and end - start - self.excused(start, end) > bound_s

    async def wait(self, law: str, bound_s: float, obstacle: Callable[[], Awaitable[str | None]]) -> None:
        """Waits until there is no obstacle. Raises Broken with the last one after the bound."""
        start = time.monotonic()
        while seen := await obstacle():
            if self.exceeds(start, time.monotonic(), bound_s):
                raise Broken(f"{law}: after {bound_s:.0f} s, {seen}")
            await asyncio.sleep(0.25)
