"""Decides which values a process runs, and what it reports. It does no I/O."""

import time
from collections.abc import Callable
from dataclasses import dataclass

from ._errors import ConfmanError
from ._layers import merged
from ._protocol import Entry, Update
from ._restart import RestartKeys
from ._values import JOINED, Names

Content = frozenset[tuple[str, str, str, bool, Names | str | None]]
ERROR_CHARS_MAX = 512
RESTART_KEYS_MAX = 20


@dataclass(repr=False)
class Fitted[T]:
    update: Update
    content: Content
    value: T


class State[T]:
    def __init__(self, build: Callable[[list[Entry]], T], is_flat: bool, restart_keys: RestartKeys) -> None:
        self._build = build
        self._is_flat = is_flat
        self._restart_keys = restart_keys
        self.needs_restart: tuple[str, ...] = ()
        self.seen = Update()
        self.held: Fitted[T] | None = None
        self.held_since = time.monotonic()
        self.usable: Fitted[T] | None = None
        """The last published entries that have fitted."""
        self.error: ConfmanError | None = None
        """Why the last update is rejected."""
        self.has_seen_secrets = False
        self._complaint: str | None = None
        """Why the application rejects the value that it holds."""
        self._rejected_published: dict[str, str] = {}
        self._rejected_overlay: dict[str, str] = {}
        """It is repeated after the abort, so that people can see it."""

    def receive(self, update: Update) -> None:
        is_unwanted = update.rollout and update.rollout == self._rejected_overlay.get("rollout")
        self.seen, self._rejected_published = update, {}
        self.error = self.error if is_unwanted else None
        published = update.published if update.rollout else update
        self.usable = (self._fit(published) if published else None) or self.usable
        self._hold((self._fit(update) if update.rollout and not is_unwanted else None) or self.usable)
        if self._complaint is not None:
            self._apply_complaint(self._complaint)

    def reject(self, reason: str) -> bool:
        """Returns whether that is news."""
        if not self.held or self._complaint is not None:
            return False
        secrets = [entry["value"].strip() for entry in self.held.update.entries if entry.get("secret")]
        for secret in sorted(filter(None, secrets), key=len, reverse=True):
            reason = reason.replace(secret, "(secret)")
        self._complaint = reason
        self._apply_complaint(reason)
        return True

    def report(self) -> dict[str, object]:
        report: dict[str, object] = {}
        if self.held and (update := self.held.update).tag:
            if self.needs_restart:
                report["needsRestart"] = self.needs_restart[:RESTART_KEYS_MAX]
            for_ms = int((time.monotonic() - self.held_since) * 1000) if self._complaint is None else 0
            report["applied"] = {**mark(update), "revision": update.revision, "forMs": for_ms}
        if (rejected := self._rejected_published or self._rejected_overlay).get("tag"):
            report["rejected"] = rejected
        return report

    def _apply_complaint(self, reason: str) -> None:
        # The rejection of newer entries must not give way to that of older ones.
        if self.held and self.held.update is self.seen:
            self._reject(ConfmanError("misfit", f"the application rejects the values: {reason}"), reason)
            self._hold(self.usable)

    def _fit(self, update: Update) -> Fitted[T] | None:
        self.has_seen_secrets |= any(entry.get("secret") for entry in update.entries)
        if update.problem:
            self._reject(update.problem, str(update.problem))
            return None
        try:
            entries = merged(update, self._is_flat)
            content = content_of(entries)
            for known in (self.held, self.usable):
                if known and known.content == content:
                    return Fitted(update, known.content, known.value)
            return Fitted(update, content, self._build(entries))
        except ConfmanError as error:
            if update is self.seen:
                # The text can quote a draft, which not every reader of the namespace may see.
                self._reject(error, "invalid value")
            return None

    def _hold(self, fitted: Fitted[T] | None) -> None:
        if not fitted:
            return
        has_waited, self.needs_restart = self.needs_restart, self._restart_keys.changed(fitted.update.entries)
        if not self.held or self.held.update.identity() != fitted.update.identity() or has_waited:
            self.held_since = time.monotonic()
        if self.held and self.held.content != fitted.content:
            self._complaint = None
        self.held = fitted

    def _reject(self, error: ConfmanError, text: str) -> None:
        changed = []
        if self.usable and not self.seen.problem:
            difference = content_of(self.usable.update.entries) ^ content_of(self.seen.entries)
            changed = sorted({key for key, *_ in difference})
        if not error.key and len(changed) == 1:
            error.key = changed[0]
        rejection = {**mark(self.seen), "error": text[:ERROR_CHARS_MAX], **({"key": error.key} if error.key else {})}
        if self.seen.rollout:
            self.error = of_canary(error, self.seen.rollout, [error.key] if error.key else changed)
            self._rejected_overlay = rejection
        else:
            self.error = error
            self._rejected_published = rejection


def of_canary(error: ConfmanError, rollout: str, keys: list[str]) -> ConfmanError:
    names = ", ".join(keys)[:ERROR_CHARS_MAX] or "the values"
    explained = ConfmanError(error.kind, f"this canary rejects {names} of rollout {rollout}: {error}", error.key)
    explained.__cause__ = error.__cause__
    return explained


def mark(update: Update) -> dict[str, str]:
    return {"tag": update.tag, **({"rollout": update.rollout} if update.rollout else {})}


def content_of(entries: list[Entry]) -> Content:
    """All that a value depends on."""
    return frozenset(
        (
            it["key"],
            it["value"],
            it["type"],
            it.get("secret", False),
            it.get("names") or it.get("labels", {}).get(JOINED),
        )
        for it in entries
    )
