"""Runs the work in a child process. If one of the two is killed, the other one cleans up."""

import os
import shutil
import signal
import tempfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from . import linux

GOOD, BROKEN, UNSUPPORTED, INTERRUPTED = 0, 1, 3, 130
NICE = -15


def supervise(work: Callable[[Path], int]) -> int:
    """Calls `work` with a temporary folder, and returns the exit code in both processes."""
    folder = Path(tempfile.mkdtemp(prefix="confman-chaos-"))
    child = os.fork()
    if child == 0:
        os.setsid()
        linux.end_with_parent(signal.SIGTERM)
        raise_priority()
        code = work(folder)
    else:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda *_: os.kill(child, signal.SIGTERM))
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    clean(folder, is_failure=code == BROKEN)
    return code if code >= 0 else INTERRUPTED


def raise_priority() -> None:
    with suppress(OSError):
        os.setpriority(os.PRIO_PROCESS, 0, NICE)
        # Linux may first divide the processors among sessions. This session has only our own processes.
        Path("/proc/self/autogroup").write_text(str(NICE))


def clean(folder: Path, is_failure: bool) -> None:
    """Keeps the logs of a failure, also if the run went on and was interrupted later."""
    has_failed = is_failure or any(folder.glob("*/broken.txt"))
    for path in list(folder.glob("*/data")) if has_failed else [folder]:
        shutil.rmtree(path, ignore_errors=True)
