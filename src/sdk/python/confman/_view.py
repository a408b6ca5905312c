"""What an application can do with a view, wherever its values come from."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from typing import Self

from . import _ending
from ._errors import ConfmanError
from ._protocol import Source


@dataclass(frozen=True)
class Status:
    current: bool
    """Whether the value follows its source."""
    source: Source
    revision: str
    rollout: str | None
    """Set while the value is that of a canary."""
    error: ConfmanError | None
    """What keeps the value from being current."""


class Live[T](ABC):
    """The last good value of a namespace. Any thread may use it. `confman.live` creates it."""

    @abstractmethod
    def get(self) -> T:
        """The current value, which shows one revision. It never waits."""

    @abstractmethod
    def on_change(self, callback: Callable[[T], object]) -> Callable[[], None]:
        """Calls `callback` with the newest value after a change. Returns a function that ends this.

        It runs in the event loop of the caller, or else in a thread of the view. It may be async.
        """

    @abstractmethod
    def status(self) -> Status:
        """Where the value is from, and whether it is up to date. It never waits."""

    def needs_restart(self) -> tuple[str, ...]:
        """The `restart_keys` that have other values than at the start. While there are any, the view is not current."""
        return ()

    @abstractmethod
    def record(self, ok: bool) -> None:
        """Counts one request or job, without I/O. A rollout is aborted if its canaries fail clearly more of them."""

    @abstractmethod
    def reject(self, reason: str, value: T | None = None) -> None:
        """Reports that the application cannot work with the current value. All readers can see `reason`.

        A rollout is aborted, and the view returns to the published value. A published value stays. With `value`,
        nothing happens unless that is still the current one.
        """

    @abstractmethod
    def close(self, *, failed: bool | None = None) -> None:
        """Stops the updates, and says goodbye, or reports a crash if `failed`.

        By default it reports a crash during an exception, and if the process fails right afterwards.
        """

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_error: object) -> None:
        # The other thread cannot see the exception.
        await asyncio.to_thread(self.close, failed=_ending.current() == "crashed" or None)
