"""Chooses a current node, and stays with it until it fails. A random home node spreads the processes."""

import queue
import random
import time
from collections.abc import Callable
from contextlib import closing, suppress

from ._connection import Connection
from ._errors import ConfmanError
from ._link import Link
from ._protocol import Query, Update

# If a node has not responded after this time, the next one is asked too.
HEDGE_S = 0.75
# How long a node may wait for a majority. It covers an election.
CONFIRM_S = 2.5
BACKOFF_MIN_S, BACKOFF_MAX_S = 0.2, 5.0
LAST_REPORT_S = 1.0
# A process that is at another node tries its home node again after this time.
RETURN_MIN_S, RETURN_MAX_S = 120, 240
# The application may seed the shared generator, and a fork copies it.
jitter = random.SystemRandom().uniform

Read = Callable[[Link, Query], Update | None]


class Nodes:
    """One thread reads. Any thread may call `wake`, `close` and `send_last`."""

    def __init__(self, connection: Connection) -> None:
        self.connection, self.is_closed = connection, False
        self._order = sorted(connection.addresses, key=lambda _: jitter(0, 1))
        self._home = self._order[0]
        self._return_at = 0.0
        self._links: dict[str, Link] = {}
        self._inbox: queue.SimpleQueue[tuple[Link | None, object]] = queue.SimpleQueue()
        self._backoff_s = BACKOFF_MIN_S

    def search(self, read: Read, limit_s: float, *, takes_stale: bool, insists: bool) -> Update:
        """Reads from a node that a majority confirms. Unless it `insists`, it ends when each node has failed once."""
        self._drop_links()
        hedge_s, began = min(HEDGE_S, limit_s / 2 / len(self._order)), time.monotonic()
        due = {address: began + n * hedge_s for n, address in enumerate(self._order)}
        deadline = began + limit_s
        results: dict[str, object] = {}
        while not self.is_closed and (now := time.monotonic()) < deadline:
            for address in [address for address, at in due.items() if at <= now]:
                del due[address]
                self._link(address).begin(lambda link: confirmed(read, link, limit_s, takes_stale), self._inbox.put)
            link, result = self._receive(min([deadline, *due.values()]))
            if not link:
                continue
            del self._links[link.address]
            if isinstance(result, Update) and result.source == "cluster":
                self._drop_links()
                self._prefer(link.address)
                self._return_at = time.monotonic() + jitter(RETURN_MIN_S, RETURN_MAX_S)
                self._links[link.address], self._backoff_s = link, BACKOFF_MIN_S
                return result
            link.close()
            results[link.address], now = result, time.monotonic()
            if untried := [address for address in due if address not in results]:
                due[untried[0]] = now
            if is_outage(result):
                due[link.address] = now + min(link.retry_after_s, BACKOFF_MAX_S) + self.backoff_s()
            else:
                # Stale data or a refusal. Another node may know better.
                deadline, insists = min(deadline, now + CONFIRM_S), False
            if not insists and len(results) == len(self._order):
                break
        self._drop_links()
        return best([results.get(address) or f"{address}: no response" for address in self._order])

    def ask(self, work: Callable[[Link], Update | None], limit_s: float) -> Update | None:
        """Asks the chosen node. Returns None after `wake`."""
        deadline = time.monotonic() + limit_s
        self._link(self._order[0]).begin(work, self._inbox.put)
        link, result = self._receive(deadline)
        if link and (result is None or isinstance(result, Update)):
            return result
        self._drop_links()
        if not link and time.monotonic() < deadline:
            return None
        self._order = self._order[1:] + self._order[:1]
        raise ConfmanError("unavailable", "the node has failed")

    def turn_home(self) -> bool:
        """Returns whether a search is due, which then asks the home node first, and the chosen node second."""
        if time.monotonic() < self._return_at:
            return False
        self._return_at = time.monotonic() + jitter(RETURN_MIN_S, RETURN_MAX_S)
        # The address may be that of a load balancer, which spreads only new connections.
        self._drop_links()
        is_away = self._order[0] != self._home
        self._prefer(self._home)
        return is_away

    def send_last(self, work: Callable[[Link, float], object]) -> None:
        """Tries the nodes for a second. It needs no thread, since Python may start none at its exit."""
        deadline = time.monotonic() + LAST_REPORT_S
        for address in self._order:
            if (left_s := deadline - time.monotonic()) > 0:
                with suppress(ConfmanError, LookupError), closing(Link(self.connection, address)) as link:
                    work(link, min(left_s, LAST_REPORT_S / 2))
                    return

    def backoff_s(self) -> float:
        """A random pause. Its limit doubles with each round over the nodes."""
        self._backoff_s = min(BACKOFF_MAX_S, self._backoff_s * 2 ** (1 / len(self._order)))
        return jitter(self._backoff_s / 4, self._backoff_s)

    def pause(self, seconds: float) -> None:
        self._receive(time.monotonic() + seconds)

    def wake(self) -> None:
        self._inbox.put((None, None))

    def close(self) -> None:
        self.is_closed = True
        self.wake()
        self._drop_links()

    def abandon(self) -> None:
        """Like `close`, in the child after a fork."""
        self.is_closed = True
        for link in self._links.values():
            link.abandon()

    def _prefer(self, address: str) -> None:
        self._order = [address, *(other for other in self._order if other != address)]

    def _link(self, address: str) -> Link:
        return self._links.get(address) or self._links.setdefault(address, Link(self.connection, address))

    def _drop_links(self) -> None:
        links, self._links = self._links, {}
        for link in list(links.values()):
            link.close()

    def _receive(self, deadline: float) -> tuple[Link | None, object]:
        with suppress(queue.Empty):
            while not self.is_closed:
                link, result = self._inbox.get(timeout=max(0, deadline - time.monotonic()))
                if not link or self._links.get(link.address) is link:
                    return link, result
        return None, None


def confirmed(read: Read, link: Link, limit_s: float, takes_stale: bool) -> Update | None:
    try:
        timeout_ms = max(1, int(min(CONFIRM_S, limit_s / 3) * 1000))
        return read(link, {"consistency": "linearizable", "timeout": f"{timeout_ms}ms"})
    except ConfmanError:
        if not takes_stale or link.status != 503:
            raise
    update = read(link, {})
    # A stale node may have missed an abort.
    update = update.published if update and update.rollout else update
    if not update or (update.problem and update.problem.kind == "not-found"):
        raise ConfmanError("unavailable", f"{link.address}: it is stale, and lacks the entries")
    update.source = "stale-node"
    return update


def is_outage(result: object) -> bool:
    return result is None or (isinstance(result, ConfmanError) and result.kind == "unavailable")


def best(results: list[object]) -> Update:
    """The outcome of a search that has found no current node."""
    for result in results:
        if isinstance(result, ConfmanError) and not is_outage(result):
            raise result
    if stale := [result for result in results if isinstance(result, Update)]:
        return max(stale, key=Update.rank)
    raise ConfmanError("unavailable", f"the cluster is unavailable: {'; '.join(map(str, results))}")
