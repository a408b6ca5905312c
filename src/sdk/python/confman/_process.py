"""Tells the open views when the process forks or ends."""

import atexit
import mmap
import os
import sys
import time
from collections import deque
from contextlib import suppress
from pathlib import Path
from typing import Protocol

from . import _ending

# From Linux's mman-common.h. The module mmap lacks it.
MADV_WIPEONFORK = 18
# If the process fails this soon after a goodbye, it has probably closed the view on its way out.
CORRECTION_S = 10
CORRECTIONS_MAX = 16
# The functions in which gunicorn and multiprocessing run a worker. uvicorn uses the latter.
WORKER_FUNCTIONS = ("Arbiter.spawn_worker", "BaseProcess._bootstrap")


class View(Protocol):
    def _follow_fork(self, is_late: bool = True) -> None: ...
    def _send_last(self, ending: _ending.Ending) -> None: ...
    def close(self, *, failed: bool | None = None) -> None: ...


views: set[View] = set()
goodbyes: deque[tuple[View, int, float]] = deque(maxlen=CORRECTIONS_MAX)
"""The views that were closed last, each with the process id and the time."""


def new_name() -> str:
    """Random. That of a worker begins with its parent, so that the leader can tell recycling from a restart."""
    name = os.urandom(8).hex()
    if not any(frame.f_code.co_qualname in WORKER_FUNCTIONS for frame in _ending.main_frames()):
        return name
    parent, started_at = os.getppid(), 0
    # A restarted container has the same process ids. The start time is field 22 in proc_pid_stat(5).
    with suppress(OSError, LookupError, ValueError):
        started_at = int(Path(f"/proc/{parent}/stat").read_bytes().rpartition(b")")[2].split()[19])
    return f"{parent}-{started_at}/{name}"


def fork_mark() -> mmap.mmap | bytes:
    """A byte that is 0 if the process may have forked since. It is much cheaper to read than the process id.

    Servers like uWSGI fork without running the hooks of Python.
    """
    if sys.platform == "linux":
        with suppress(OSError):
            page = mmap.mmap(-1, mmap.PAGESIZE, flags=mmap.MAP_PRIVATE)
            page.madvise(MADV_WIPEONFORK)
            page[0] = 1
            return page
    return b"\0"


def register(view: View) -> None:
    views.add(view)
    watch_end()


def note_goodbye(view: View) -> None:
    goodbyes.append((view, os.getpid(), time.monotonic()))


def watch_end() -> None:
    _ending.watch_main_thread()
    # The children of multiprocessing skip atexit.
    if (util := sys.modules.get("multiprocessing.util")) and util.process.parent_process():
        util.Finalize(None, close_all, exitpriority=0)


def close_all() -> None:
    for view in list(views):
        view.close()
    while goodbyes:
        view, pid, closed_at = goodbyes.pop()
        if pid == os.getpid() and time.monotonic() - closed_at < CORRECTION_S and _ending.current() == "crashed":
            view._send_last("crashed")
    _ending.evidence.reset()


def after_fork() -> None:
    _ending.evidence.reset()
    if not views:
        return
    _ending.watch_main_thread()
    for view in list(views):
        view._follow_fork(is_late=False)
    # multiprocessing is about to drop all finalizers.
    if util := sys.modules.get("multiprocessing.util"):
        util.register_after_fork(watch_end, lambda watch: watch())


# `sys.exit(main())` looks up the function before `main` opens a view.
_ending.wrap_exit()
atexit.register(close_all)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=after_fork)
