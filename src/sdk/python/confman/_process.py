"""Tells the open views when the process forks or ends."""

import atexit
import mmap
import os
import sys
from contextlib import suppress
from typing import Protocol

# From Linux's mman-common.h. The module mmap lacks it.
MADV_WIPEONFORK = 18


class View(Protocol):
    def _follow_fork(self, is_late: bool = True) -> None: ...
    def close(self, *, failed: bool | None = None) -> None: ...


views: set[View] = set()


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


def is_failing() -> bool:
    """Whether an error is on its way up, or has ended the program. Ctrl-C and cancellation are no failures."""
    error = sys.exception() or (None if hasattr(sys, "ps1") else getattr(sys, "last_value", None))
    return bool(error.code) if isinstance(error, SystemExit) else isinstance(error, Exception)


def register(view: View) -> None:
    views.add(view)
    # The children of multiprocessing skip atexit.
    if (util := sys.modules.get("multiprocessing.util")) and util.process.parent_process():
        util.Finalize(None, close_all, exitpriority=0)


def close_all() -> None:
    for view in list(views):
        view.close()


def after_fork() -> None:
    for view in list(views):
        view._follow_fork(is_late=False)
    # multiprocessing is about to drop all finalizers.
    if views and (util := sys.modules.get("multiprocessing.util")):
        util.register_after_fork(close_all, lambda close: util.Finalize(None, close, exitpriority=0))


atexit.register(close_all)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=after_fork)
