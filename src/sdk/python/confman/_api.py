"""The functions that read a namespace."""

import asyncio
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Unpack, overload

from ._documents import entries_of, read_file
from ._fixed import Fixed
from ._live import ClusterView
from ._options import Options, identity, selection_of, variable
from ._reader import Reader
from ._values import Snapshot
from ._view import Live

type Parse[T] = Callable[[dict[str, Any]], T]


@overload
def live[T](namespace: str, *, parse: Parse[T], **options: Unpack[Options]) -> Live[T]: ...
@overload
def live(namespace: str, *, parse: None = None, **options: Unpack[Options]) -> Live[Snapshot]: ...
def live(namespace: str, *, parse: Parse[Any] | None = None, **options: Unpack[Options]) -> Live[Any]:
    """Reads a namespace with what it inherits, and follows its changes. Raises `ConfmanError` if it cannot start.

    `parse` turns a dictionary into your type. If it raises an error later, the last good value stays.
    """
    if offline := from_file(namespace, parse, options):
        return offline
    view: ClusterView[Any] = ClusterView(Reader(namespace, parse, options), identity(options))
    return view._start()


@overload
def load[T](namespace: str, *, parse: Parse[T], **options: Unpack[Options]) -> T: ...
@overload
def load(namespace: str, *, parse: None = None, **options: Unpack[Options]) -> Snapshot: ...
def load(namespace: str, *, parse: Parse[Any] | None = None, **options: Unpack[Options]) -> Any:
    """Reads the published values once. The process does not become an instance. Raises `ConfmanError`."""
    if offline := from_file(namespace, parse, options):
        return offline.get()
    return Reader(namespace, parse, options).load()


@overload
async def live_async[T](namespace: str, *, parse: Parse[T], **options: Unpack[Options]) -> Live[T]: ...
@overload
async def live_async(namespace: str, *, parse: None = None, **options: Unpack[Options]) -> Live[Snapshot]: ...
async def live_async(namespace: str, *, parse: Parse[Any] | None = None, **options: Unpack[Options]) -> Live[Any]:
    """Like `live`, without blocking the event loop."""
    if offline := from_file(namespace, parse, options):
        return offline
    view: ClusterView[Any] = ClusterView(Reader(namespace, parse, options), identity(options))
    try:
        return await asyncio.to_thread(view._start)
    except asyncio.CancelledError:
        view.close()
        raise


@overload
async def load_async[T](namespace: str, *, parse: Parse[T], **options: Unpack[Options]) -> T: ...
@overload
async def load_async(namespace: str, *, parse: None = None, **options: Unpack[Options]) -> Snapshot: ...
async def load_async(namespace: str, *, parse: Parse[Any] | None = None, **options: Unpack[Options]) -> Any:
    """Like `load`, without blocking the event loop."""
    if offline := from_file(namespace, parse, options):
        return offline.get()
    reader = Reader(namespace, parse, options)
    try:
        return await asyncio.to_thread(reader.load)
    finally:
        reader.nodes.close()


@overload
def fixed[T](values: Mapping[str, object], *, parse: Parse[T], flat: bool = False) -> Fixed[T]: ...
@overload
def fixed(values: Mapping[str, object], *, parse: None = None, flat: bool = False) -> Fixed[Snapshot]: ...
def fixed(values: Mapping[str, object], *, parse: Parse[Any] | None = None, flat: bool = False) -> Fixed[Any]:
    """A view without a cluster, for tests. `values` are JSON values, nested or with keys like `pool.size`."""
    return Fixed(entries_of(values, flat), "fixed", flat, parse)


def from_file(namespace: str, parse: Parse[Any] | None, options: Options) -> Fixed[Any] | None:
    """The view of `CONFMAN_FILE`, if that is set."""
    if not (file := variable("FILE")):
        return None
    is_flat = bool(options.get("flat"))
    return Fixed(read_file(Path(file), selection_of(namespace, options), is_flat), "file", is_flat, parse)
