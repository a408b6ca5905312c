"""The options of `live` and `load`, and the variables behind them."""

import logging
import os
import re
import socket
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import TypedDict

from ._errors import ConfmanError

File = str | os.PathLike[str]
SECONDS_PER_UNIT = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
logger = logging.getLogger("confman")


class Options(TypedDict, total=False):
    """The connection defaults to that of the `confman` commands."""

    prefix: str
    """Selects the keys with this prefix, which remains a part of them."""
    own: bool
    """Leaves out inherited entries."""
    resolve: bool
    """Resolves references to other entries."""
    flat: bool
    """Keeps `pool.size` as one name."""
    restart_keys: Sequence[str]
    """The keys that the application reads only at its start, like `db.*`. A rollout of one waits for restarts."""
    cache: File | None
    """The file to start from while the cluster is away."""
    cache_secrets: bool
    """Lets the cache keep secrets, in plain text."""
    on_error: Callable[[ConfmanError], object] | None
    """Gets the errors that are not raised. The default warns with the logger `confman`."""
    timeout: float | None
    """The seconds that a start may take."""
    instance: str | None
    labels: Mapping[str, str]
    address: str | Sequence[str] | None
    dev: File | None
    profile: str | None
    key: str | None
    key_file: File | None
    ca: File | None
    client_cert: File | None
    client_key: File | None


@dataclass(frozen=True)
class Selection:
    namespace: str
    prefix: str
    own: bool
    resolve: bool = False


def selection_of(namespace: str, options: Options) -> Selection:
    """Also checks the names of the options."""
    if unknown := options.keys() - Options.__optional_keys__:
        raise TypeError(f"unknown option: {', '.join(sorted(unknown))}")
    # These would lead to another route.
    if {"", "-", ".", ".."}.intersection(namespace.split("/")):
        raise ConfmanError("invalid", f"invalid namespace {namespace!r}: expected one like shop/prod")
    return Selection(namespace, options.get("prefix") or "", bool(options.get("own")), bool(options.get("resolve")))


def variable(name: str) -> str | None:
    return os.environ.get(f"CONFMAN_{name}", "").strip() or None


def timeout_s(options: Options) -> float:
    seconds = options.get("timeout")
    if seconds is None:
        found = re.fullmatch(r"(\d+)(ms|s|m|h|d)", variable("TIMEOUT") or "10s")
        seconds = int(found[1]) * SECONDS_PER_UNIT[found[2]] if found else 0
    if not isinstance(seconds, int | float) or not seconds > 0:
        raise ConfmanError("invalid", "invalid timeout: expected seconds above 0, or a CONFMAN_TIMEOUT like 3s")
    return min(seconds, SECONDS_PER_UNIT["d"])


def identity(options: Options) -> dict[str, object]:
    """The name and the labels of the instance."""
    labels = {}
    for text in filter(str.strip, (variable("INSTANCE_LABELS") or "").split(",")):
        name, equals, value = map(str.strip, text.partition("="))
        if not name or not equals:
            raise ConfmanError("invalid", "invalid CONFMAN_INSTANCE_LABELS: expected a list like zone=a,tier=web")
        labels[name] = value
    name = options.get("instance") or variable("INSTANCE") or socket.gethostname()
    return {"name": name, "labels": {**labels, **options.get("labels", {})}}


def warner(namespace: str, options: Options) -> Callable[[ConfmanError], None]:
    """A function that passes errors to the application, and never fails."""

    def log(error: ConfmanError) -> None:
        logger.warning("%s: %s", namespace, error, exc_info=error.__cause__ if error.kind == "callback" else None)

    handle = options.get("on_error") or log

    def warn(error: ConfmanError) -> None:
        try:
            handle(error)
        except (Exception, SystemExit) as failure:  # noqa: BLE001 - updates must go on
            logger.warning("%s: %s (on_error raised %s)", namespace, error, type(failure).__name__)

    return warn
