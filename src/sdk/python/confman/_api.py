"""The functions that read a namespace."""

import asyncio
from collections.abc import Callable
from typing import Any, TypeVar, Unpack, overload

from ._live import Live
from ._options import Options, identity
from ._reader import Reader
from ._values import Snapshot

T = TypeVar("T")
Parse = Callable[[dict[str, Any]], T]


@overload
def live(namespace: str, *, parse: Parse[T], **options: Unpack[Options]) -> Live[T]: ...
@overload
def live(namespace: str, *, parse: None = None, **options: Unpack[Options]) -> Live[Snapshot]: ...
def live(namespace: str, *, parse: Parse[Any] | None = None, **options: Unpack[Options]) -> Live[Any]:
    """Reads a namespace with what it inherits, and follows its changes. Raises `ConfmanError` if it cannot start.

    `parse` turns a dictionary into your type. If it raises an error later, the last good value stays.
    """
    view: Live[Any] = Live(Reader(namespace, parse, options), identity(options))
    return view._start()


@overload
def load(namespace: str, *, parse: Parse[T], **options: Unpack[Options]) -> T: ...
@overload
def load(namespace: str, *, parse: None = None, **options: Unpack[Options]) -> Snapshot: ...
def load(namespace: str, *, parse: Parse[Any] | None = None, **options: Unpack[Options]) -> Any:
    """Reads the published values once. The process does not become an instance. Raises `ConfmanError`."""
    return Reader(namespace, parse, options).load()


@overload
async def live_async(namespace: str, *, parse: Parse[T], **options: Unpack[Options]) -> Live[T]: ...
@overload
async def live_async(namespace: str, *, parse: None = None, **options: Unpack[Options]) -> Live[Snapshot]: ...
async def live_async(namespace: str, *, parse: Parse[Any] | None = None, **options: Unpack[Options]) -> Live[Any]:
    """Like `live`, without blocking the event loop."""
    view: Live[Any] = Live(Reader(namespace, parse, options), identity(options))
    try:
        return await asyncio.to_thread(view._start)
    except asyncio.CancelledError:
        view.close()
        raise


@overload
async def load_async(namespace: str, *, parse: Parse[T], **options: Unpack[Options]) -> T: ...
@overload
async def load_async(namespace: str, *, parse: None = None, **options: Unpack[Options]) -> Snapshot: ...
async def load_async(namespace: str, *, parse: Parse[Any] | None = None, **options: Unpack[Options]) -> Any:
    """Like `load`, without blocking the event loop."""
    reader = Reader(namespace, parse, options)
    try:
        return await asyncio.to_thread(reader.load)
    finally:
        reader.nodes.close()
