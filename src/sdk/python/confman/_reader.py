"""What `load` and `live` share: the first entries, and the cache."""

from collections.abc import Callable
from functools import partial
from typing import Any

from ._cache import Cache
from ._connection import Connection, absolute
from ._errors import ConfmanError
from ._layers import merged
from ._nodes import Nodes, Read
from ._options import Options, selection_of, timeout_s, warner
from ._protocol import Update, read_list
from ._restart import RestartKeys
from ._values import build


class Reader:
    def __init__(self, namespace: str, parse: Callable[[dict[str, Any]], object] | None, options: Options) -> None:
        self.selection = selection_of(namespace, options)
        self.nodes = Nodes(Connection(options))
        self.timeout_s, self.warn = timeout_s(options), warner(namespace, options)
        self.is_flat = bool(options.get("flat"))
        self.restart_keys = RestartKeys(options.get("restart_keys") or ())
        self.build = partial(build, is_flat=self.is_flat, parse=parse)
        file, addresses = absolute(options.get("cache")), self.nodes.connection.addresses
        self._cache = Cache(file, addresses, self.selection, bool(options.get("cache_secrets"))) if file else None
        self._cache_warning = ""

    def load(self) -> Any:
        try:
            # Nothing corrects this value later, so a slow cluster gets more time than with `live`.
            update = self.first(lambda link, query: read_list(link, self.selection, query, self.timeout_s), 1 / 2)
        finally:
            self.nodes.close()
        if update.problem:
            raise update.problem
        value = self.build(merged(update, self.is_flat))
        self.keep(update)
        return value

    def first(self, read: Read, share: float) -> Update:
        """The entries of a current node, or else the newer of a stale node's and the cache's.

        With a usable cache, the nodes get only this `share` of the timeout.
        """
        cached = self._cache.read() if self._cache else None
        has_cache = isinstance(cached, tuple)
        try:
            limit_s = self.timeout_s * (share if has_cache else 1)
            update = self.nodes.search(read, limit_s, takes_stale=True, insists=not has_cache)
        except ConfmanError as error:
            if error.kind != "unavailable" or cached is None:
                raise
            if isinstance(cached, str):
                raise ConfmanError("unavailable", f"{error}\nthe cache cannot be used: {cached}") from None
            return self._from_cache(*cached, str(error))
        if update.source != "cluster":
            # A cache of version 0.3.0 has no revision.
            if isinstance(cached, tuple) and (not cached[0].revision or cached[0].rank() > update.rank()):
                return self._from_cache(*cached, "no current node responds")
            self.warn(ConfmanError("unavailable", "no current node responds: starting with data that may be stale"))
        return update

    def keep(self, update: Update) -> None:
        """Writes published entries that have proved usable to the cache."""
        if self._cache and update.source == "cluster":
            warning = self._cache.write(update)
            if warning and str(warning) != self._cache_warning:
                self.warn(warning)
            self._cache_warning = str(warning)

    def _from_cache(self, update: Update, age_s: int, why: str) -> Update:
        self.warn(ConfmanError("unavailable", f"starting from the cache, which is {age_s} s old: {why}"))
        return update
