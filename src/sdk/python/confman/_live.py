"""The live view, and the thread that keeps it up to date."""

import itertools
import os
import threading
import time
from collections.abc import Callable
from typing import Self

from . import _ending, _process
from ._callbacks import Callbacks
from ._errors import ConfmanError, foreign
from ._link import Link
from ._nodes import BACKOFF_MAX_S, LAST_REPORT_S, Nodes, jitter
from ._outcomes import Outcomes
from ._protocol import Query, Update, poll
from ._reader import Reader
from ._state import State
from ._view import Live, Status

# A node holds a poll for the first time, and counts as frozen after the second.
LONG_POLL_S, FROZEN_S = 5, 7
# The changes during this pause cause only one more update.
UPDATE_PAUSE_S = 0.05
# A node may hold the first poll for this long, so that the process can start as a canary.
FIRST_WAIT_S = 2


class ClusterView[T](Live[T]):
    _value: T

    def __init__(self, reader: Reader, identity: dict[str, object]) -> None:
        self._reader, self._identity = reader, identity
        self._state: State[T] = State(reader.build, reader.is_flat, reader.restart_keys)
        self._callbacks = Callbacks(self.get, self._callback_failed)
        self._outage: ConfmanError | None = None
        self._is_connected = self._is_closed = False
        self._begin_process()

    def get(self) -> T:
        if not self._fork_mark[0]:
            self._follow_fork()
        return self._value

    def on_change(self, callback: Callable[[T], object]) -> Callable[[], None]:
        self._follow_fork()
        return self._callbacks.add(callback)

    def status(self) -> Status:
        self._follow_fork()
        update, error = self._shown, self._outage or self._rejection
        current = self._is_connected and not self._is_closed and not error and not self._state.needs_restart
        return Status(current, update.source, update.revision, update.rollout, error)

    def needs_restart(self) -> tuple[str, ...]:
        self._follow_fork()
        return self._state.needs_restart

    def record(self, ok: bool) -> None:
        if not self._fork_mark[0]:
            self._follow_fork()
        self._outcomes.record(ok)

    def reject(self, reason: str, value: T | None = None) -> None:
        self._follow_fork()
        with self._lock:
            if self._is_closed or (value is not None and value is not self._value):
                return
            is_canary = bool(self._shown.rollout)
            if not self._state.reject(str(reason)):
                return
            error = self._state.error
            self._show()
            self._reader.nodes.wake()
        if is_canary and error:
            self._reader.warn(error)

    def close(self, *, failed: bool | None = None) -> None:
        self._follow_fork()
        if self._is_closed:
            return
        self._is_closed = True
        _process.views.discard(self)
        self._callbacks.stop()
        self._reader.nodes.close()
        # The exit would interrupt a write of the cache.
        if self._lock.acquire(timeout=LAST_REPORT_S):
            self._lock.release()
        if failed is not None:
            self._send_last("crashed" if failed else "leaving")
            return
        ending = _ending.current()
        self._send_last(ending)
        if ending == "leaving":
            _process.note_goodbye(self)

    def __repr__(self) -> str:
        return f"<confman.Live {self._reader.selection.namespace}>"

    def _start(self) -> Self:
        try:
            self._receive(self._read_first())
        except BaseException:
            self.close()
            raise
        if not self._is_closed:
            self._start_threads(self._is_connected)
            _process.register(self)
        return self

    def _read_first(self) -> Update:
        if not self._reader.restart_keys.patterns:
            return self._reader.first(self._read, 1 / 5)
        # No update corrects these values, so they are worth a longer wait.
        wait = f"{int(min(FIRST_WAIT_S, self._reader.timeout_s / 5) * 1000)}ms"
        return self._reader.first(lambda link, query: self._read(link, {**query, "wait": wait}), 1)

    def _begin_process(self) -> None:
        self._lock = threading.RLock()
        self._process, self._sequence = _process.new_name(), itertools.count(1)
        self._outcomes = Outcomes()
        self._state.held_since = time.monotonic()
        self._pid, self._fork_mark = os.getpid(), _process.fork_mark()
        self._fork_locks: dict[int, threading.Lock] = {}

    def _follow_fork(self, is_late: bool = True) -> None:
        """A child is a process of its own, with its own threads, locks and sockets."""
        if (pid := os.getpid()) == self._pid:
            return
        with self._fork_locks.setdefault(pid, threading.Lock()):
            if pid != self._pid:
                self._reader.nodes.abandon()
                self._reader.nodes = Nodes(self._reader.nodes.connection)
                self._is_connected &= not is_late
                self._begin_process()
                if not self._is_closed:
                    # The fork may have interrupted an update, so the child reads again.
                    self._start_threads(has_node=False)

    def _start_threads(self, has_node: bool) -> None:
        self._callbacks.start()
        threading.Thread(target=self._run, args=[self._reader.nodes, has_node], name="confman", daemon=True).start()

    def _run(self, nodes: Nodes, has_node: bool) -> None:
        nodes.pause(UPDATE_PAUSE_S)
        while not nodes.is_closed:
            try:
                if has_node and not nodes.turn_home():
                    update = nodes.ask(self._wait, FROZEN_S)
                else:
                    nodes.connection.renew()
                    update = nodes.search(self._read, self._reader.timeout_s, takes_stale=False, insists=True)
                if update and not nodes.is_closed:
                    self._receive(update)
                has_node, pause_s = True, UPDATE_PAUSE_S
            except Exception as error:  # noqa: BLE001 - a lack of threads or memory must not end the updates
                if nodes.is_closed:
                    break
                self._is_connected = False
                # The failure of one node is not worth a warning.
                has_node, pause_s = False, nodes.backoff_s() if has_node else self._search_failed(error)
            nodes.pause(pause_s)
        nodes.close()

    def _search_failed(self, cause: Exception) -> float:
        """Warns once of an error that lasts. Returns the pause before the next search."""
        error = cause if isinstance(cause, ConfmanError) else foreign("unavailable", "cannot read", cause, True)
        before, self._outage = self._outage, error
        if not before or before.kind != error.kind:
            self._reader.warn(error)
        return self._reader.nodes.backoff_s() if error.kind == "unavailable" else jitter(1, BACKOFF_MAX_S)

    def _read(self, link: Link, query: Query) -> Update | None:
        return self._poll(link, query, {}, self._reader.timeout_s)

    def _wait(self, link: Link) -> Update | None:
        seen = self._state.seen
        query = {"wait": f"{LONG_POLL_S}s", "minVersion": seen.revision}
        return self._poll(link, query, {"seen": seen.tag}, FROZEN_S, seen)

    def _send_last(self, ending: _ending.Ending) -> None:
        if (seen := self._state.seen.tag) and ending != "unknown":
            self._reader.nodes.send_last(
                lambda link, idle_s: self._poll(link, {}, {"seen": seen, ending: True}, idle_s)
            )

    def _poll(
        self, link: Link, query: Query, more: dict[str, object], idle_s: float, seen: Update | None = None
    ) -> Update | None:
        report = {**self._identity, "process": self._process, "sequence": next(self._sequence)}
        report |= self._state.report() | more
        if any((counts := self._outcomes.counts()).values()):
            report["outcomes"] = counts
        return poll(link, self._reader.selection, query, report, idle_s, seen)

    def _receive(self, update: Update) -> None:
        state = self._state
        with self._lock:
            usable, is_new = state.usable, update.tag != state.seen.tag
            state.receive(update)
            error = state.error
            if error and not state.held:
                raise error
            self._is_connected, self._outage = update.source == "cluster", None
            self._show()
            if state.usable and state.usable is not usable:
                self._reader.keep(state.usable.update)
        if error and is_new:
            self._reader.warn(error)

    def _show(self) -> None:
        held = self._state.held
        assert held, "a view starts only with a value"
        before = getattr(self, "_value", held.value)
        self._shown: Update = held.update
        self._rejection: ConfmanError | None = self._state.error
        self._value = held.value
        if before is not held.value:
            self._callbacks.notify()

    def _callback_failed(self, error: BaseException) -> None:
        self._reader.warn(foreign("callback", "a callback failed", error, self._state.has_seen_secrets))
