"""Runs the callbacks of a view in a thread of their own, so that a slow one delays no update."""

import asyncio
import inspect
import queue
import threading
from collections.abc import Awaitable, Callable
from contextlib import suppress


class Callbacks[T]:
    def __init__(self, get: Callable[[], T], fail: Callable[[BaseException], None]) -> None:
        self._get, self._fail = get, fail
        self._all: dict[object, tuple[Callable[[T], object], asyncio.AbstractEventLoop | None]] = {}
        self._wakeups: queue.SimpleQueue[bool] = queue.SimpleQueue()

    def start(self) -> None:
        """Also after a fork, which no event loop survives."""
        self._all = {token: (callback, None) for token, (callback, _) in self._all.items()}
        self._wakeups = queue.SimpleQueue()
        threading.Thread(target=self._run, args=[self._wakeups], name="confman-callbacks", daemon=True).start()

    def add(self, callback: Callable[[T], object]) -> Callable[[], None]:
        token, loop, last = object(), None, self._get()
        with suppress(RuntimeError):
            loop = asyncio.get_running_loop()

        def call_if_new(value: T) -> object:
            nonlocal last
            return None if value is last else callback(last := value)

        def remove() -> None:
            self._all.pop(token, None)

        self._all[token] = call_if_new, loop
        return remove

    def notify(self) -> None:
        if self._wakeups.empty():
            self._wakeups.put(True)

    def stop(self) -> None:
        self._all.clear()
        self._wakeups.put(False)

    def _run(self, wakeups: queue.SimpleQueue[bool]) -> None:
        while wakeups.get():
            for token, (callback, loop) in self._all.copy().items():
                if loop and not loop.is_closed():
                    with suppress(RuntimeError):
                        asyncio.run_coroutine_threadsafe(self._call_in_loop(token, callback), loop)
                elif inspect.isawaitable(result := self._call(token, callback)):
                    with suppress(asyncio.CancelledError):
                        asyncio.run(self._finish(result))

    async def _call_in_loop(self, token: object, callback: Callable[[T], object]) -> None:
        if inspect.isawaitable(result := self._call(token, callback)):
            await self._finish(result)

    def _call(self, token: object, callback: Callable[[T], object]) -> object:
        try:
            # An earlier callback may have rejected the value, or removed this one.
            return callback(self._get()) if token in self._all else None
        except (Exception, SystemExit) as error:  # noqa: BLE001 - the other callbacks must run
            self._fail(error)
            return None

    async def _finish(self, result: Awaitable[object]) -> None:
        try:
            await result
        except (Exception, SystemExit) as error:  # noqa: BLE001 - the other callbacks must run
            self._fail(error)
