"""Finds out whether the process ends cleanly.

Python does not tell `atexit` the exit code. So this module wraps `sys.exit` and `exit`, and looks at how the outermost
frame of the main thread has ended.
"""

import _sitebuiltins
import dis
import functools
import signal
import sys
import threading
import traceback
from collections.abc import Callable
from types import FrameType
from typing import Any, Literal

Ending = Literal["leaving", "crashed", "unknown"]
# By convention, a program exits with 130 after SIGINT, and with 143 after SIGTERM.
CLEAN_CODES = (None, 0, 130, 143)


class Evidence:
    """What is known about the main thread of this process."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self.outermost: FrameType | None = None
        self.bootstrap: FrameType | None = None
        """In a child of multiprocessing, the frame that catches all errors."""
        self.exits: dict[int, Ending] = {}
        """The calls of `sys.exit` whose exceptions the application has not discarded."""
        self.is_aborted = False


evidence = Evidence()


class ExitCall:
    """Lives as long as the exception of one call of `sys.exit`."""

    def __init__(self, ending: Ending) -> None:
        self._exits = evidence.exits
        self._exits[id(self)] = ending

    def __del__(self) -> None:
        # If the exception has ended the program, no frame is left below this one.
        if sys._getframe().f_back:
            self._exits.pop(id(self), None)

    def __reduce__(self) -> tuple[Any, ...]:
        """A pool can send the exception to another process."""
        return object, ()


def wrap_exit() -> None:
    sys.exit = noting(sys.exit)
    _sitebuiltins.Quitter.__call__ = noting(_sitebuiltins.Quitter.__call__)  # type: ignore[method-assign]


def noting(original: Callable[..., object]) -> Any:
    @functools.wraps(original)
    def noting_exit(*arguments: object, **named: object) -> object:
        try:
            return original(*arguments, **named)
        except SystemExit as error:
            if threading.current_thread() is threading.main_thread():
                vars(error)["_confman"] = ExitCall(of_error(error))
            # gunicorn sends SIGABRT to a worker that hangs. The worker swallows this exit, and then exits with 0.
            handler = getattr(signal.getsignal(signal.SIGABRT), "__code__", None)
            if (caller := sys._getframe().f_back) and caller.f_code is handler and of_error(error) == "crashed":
                evidence.is_aborted = True
            raise

    return noting_exit


def main_frames() -> list[FrameType]:
    """The stack of the main thread. The outermost frame is the last."""
    main = threading.main_thread()
    # With gevent, `ident` is not that of the thread.
    innermost = sys._getframe() if threading.current_thread() is main else sys._current_frames().get(main.ident or 0)
    return [frame for frame, _ in traceback.walk_stack(innermost)] if innermost else []


def watch_main_thread() -> None:
    """Keeps the frames that will show how the program has ended."""
    if frames := main_frames():
        evidence.outermost = frames[-1]
        evidence.bootstrap = next((it for it in frames if it.f_code.co_qualname == "BaseProcess._bootstrap"), None)


def current() -> Ending:
    """How the caller ends, or the program if that has ended. The code of a bare `raise SystemExit` is unknown then."""
    if evidence.is_aborted:
        return "crashed"
    if error := sys.exception():
        return of_error(error)
    if evidence.bootstrap:
        return of_code(evidence.bootstrap.f_locals.get("exitcode"))
    if hasattr(sys, "ps1") or (evidence.outermost and not has_raised(evidence.outermost)):
        return "leaving"
    if error := getattr(sys, "last_value", None):
        return of_error(error)
    if exits := list(evidence.exits.values()):
        return exits[-1]
    return "unknown" if evidence.outermost else "leaving"


def has_raised(frame: FrameType) -> bool:
    """Whether an exception has ended the main thread, whose outermost frame this is."""
    has_returned = dis.opname[frame.f_code.co_code[frame.f_lasti]].startswith("RETURN_")
    return not has_returned and not threading.main_thread().is_alive()


def of_error(error: BaseException) -> Ending:
    """Ctrl-C and cancellation are not failures."""
    if isinstance(error, BaseExceptionGroup):
        return "crashed" if "crashed" in map(of_error, error.exceptions) else "leaving"
    if not isinstance(error, SystemExit):
        return "crashed" if isinstance(error, Exception) else "leaving"
    # Many programs exit with 1 after Ctrl-C. click first turns it into an error of its own.
    context = error.__context__
    is_interrupted = context and any(isinstance(it, KeyboardInterrupt) for it in (context, context.__context__))
    return "leaving" if is_interrupted else of_code(error.code)


def of_code(code: object) -> Ending:
    return "leaving" if code in CLEAN_CODES else "crashed"
