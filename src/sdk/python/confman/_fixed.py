"""A view without a cluster."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any, overload

from ._documents import entries_of
from ._outcomes import Outcomes
from ._protocol import Entry, Source, Update
from ._restart import RestartKeys
from ._state import State
from ._values import build, divide, names_of
from ._view import Live, Status


class Fixed[T](Live[T]):
    """A view whose value only `set` changes. `confman.fixed` creates it."""

    def __init__(
        self, entries: list[Entry], source: Source, is_flat: bool, parse: Callable[[dict[str, Any]], T] | None
    ) -> None:
        self._source, self._is_flat = source, is_flat
        self._state: State[T] = State(lambda entries: build(entries, is_flat, parse), is_flat, RestartKeys())
        self._callbacks: dict[object, Callable[[T], object]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._outcomes = Outcomes()
        self._is_closed = False
        self._hold(entries)

    @overload
    def set(self, values: Mapping[str, object], /) -> None: ...
    @overload
    def set(self, key: str, value: object, /) -> None: ...
    def set(self, what: str | Mapping[str, object], value: object = None, /) -> None:
        """Replaces all values, or that of one key. It runs `parse` and the callbacks, and raises their errors.

        In a running event loop, an async callback becomes a task.
        """
        before = self.get()
        if isinstance(what, str):
            others = [entry for entry in self._held.update.entries if not self._overlaps(entry, what)]
            self._hold(others + entries_of({what: value}, self._is_flat))
        else:
            self._hold(entries_of(what, self._is_flat))
        if self.get() is not before:
            self._notify()

    @property
    def outcomes(self) -> dict[str, int]:
        """What `record` has counted, as `ok` and `failed`."""
        return self._outcomes.counts()

    def get(self) -> T:
        return self._held.value

    def on_change(self, callback: Callable[[T], object]) -> Callable[[], None]:
        token = object()

        def remove() -> None:
            self._callbacks.pop(token, None)

        self._callbacks[token] = callback
        return remove

    def status(self) -> Status:
        error = self._state.error
        return Status(not self._is_closed and not error, self._source, "", None, error)

    def record(self, ok: bool) -> None:
        self._outcomes.record(ok)

    def reject(self, reason: str, value: T | None = None) -> None:
        if not self._is_closed and (value is None or value is self.get()):
            self._state.reject(str(reason))

    def close(self, *, failed: bool | None = None) -> None:
        self._is_closed = True
        self._callbacks.clear()

    def _hold(self, entries: list[Entry]) -> None:
        update = Update(entries, source=self._source)
        self._state.receive(update)
        if not self._state.held or self._state.held.update is not update:
            assert self._state.error, "entries that are not held have an error"
            raise self._state.error
        self._held = self._state.held

    def _overlaps(self, entry: Entry, key: str) -> bool:
        """Whether one of the two keys is the other, or is nested in it."""
        if self._is_flat:
            return entry["key"] == key
        return all(one == other for one, other in zip(names_of(entry), divide(key), strict=False))

    def _notify(self) -> None:
        errors = []
        for token, callback in self._callbacks.copy().items():
            try:
                if token in self._callbacks and inspect.isawaitable(result := callback(self.get())):
                    self._finish(result)
            except Exception as error:  # noqa: BLE001 - the other callbacks must run
                errors.append(error)
        if errors:
            raise errors[0]

    def _finish(self, result: Awaitable[object]) -> None:
        async def wait() -> None:
            await result

        with suppress(RuntimeError):
            task = asyncio.get_running_loop().create_task(wait())
            # The loop holds only weak references.
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
            return
        asyncio.run(wait())
