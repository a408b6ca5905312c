"""Turns entries into the value that the application sees."""

import inspect
import json
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from decimal import Decimal
from itertools import pairwise
from typing import Any, NoReturn

from ._errors import ConfmanError, foreign
from ._protocol import Entry

Names = tuple[str, ...]
JOINED = "nested.joined"


class Snapshot(dict[str, Any]):
    """A dictionary that cannot be changed. Its lists are tuples, and its representation hides secrets."""

    __slots__ = ("_secrets",)

    def __init__(self, values: Mapping[str, Any], secrets: frozenset[str] = frozenset()) -> None:
        super().__init__(values)
        self._secrets = secrets

    def __repr__(self) -> str:
        return repr({name: "(secret)" if name in self._secrets else value for name, value in self.items()})

    def __reduce__(self) -> tuple[Any, ...]:
        return Snapshot, (dict(self), self._secrets)

    def _refuse(self, *_arguments: object, **_named: object) -> NoReturn:
        raise TypeError("a snapshot cannot be changed")

    __setitem__ = __delitem__ = __ior__ = clear = pop = popitem = setdefault = update = _refuse


def build(entries: list[Entry], is_flat: bool, parse: Callable[[dict[str, Any]], object] | None) -> Any:
    """Raises an error of the kind `misfit`."""
    divided = {(entry["key"],) if is_flat else names_of(entry): entry for entry in entries}
    secrets = {names for names, entry in divided.items() if entry.get("secret")}
    tree = nest(divided)
    try:
        value = parse(tree) if parse else freeze(tree, (), secrets, is_secret=False)
    except (Exception, SystemExit) as error:  # noqa: BLE001 - any failure of `parse` refuses the values
        key = key_at_fault(error, divided)
        misfit = foreign(
            "misfit", f"{key} does not fit" if key else "the entries do not fit", error, bool(secrets), key
        )
    else:
        if not inspect.iscoroutine(value):
            return value
        value.close()
        misfit = ConfmanError("invalid", "parse must not be async")
    # Inside the handler, the original error would become its context.
    raise misfit


def names_of(entry: Entry) -> Names:
    return entry.get("names") or divide(entry["key"], entry.get("labels", {}).get(JOINED))


def divide(key: str, label: str | None = None) -> Names:
    """Divides a key like `--nested`. The label lists the dots that are within names."""
    joined = [int(n) for n in (label or "").split(",") if re.fullmatch(r"\s*\+?[0-9]+\s*", n)]
    names, start = [], 0
    for n, dot in enumerate(re.finditer(r"\.", key), 1):
        at, end = dot.span()
        is_in_brackets = key.rfind("[", 0, at) > key.rfind("]", 0, at) and "]" in key[end:]
        if (start < at and end < len(key) and not is_in_brackets) if label is None else n not in joined:
            names.append(key[start:at])
            start = end
    return (*names, key[start:])


def nest(divided: dict[Names, Entry]) -> dict[str, Any]:
    for outer, inner in pairwise(sorted(divided)):
        if inner[: len(outer)] == outer:
            one, other = divided[outer]["key"], divided[inner]["key"]
            why = f'the key "{one}" has a value, so "{other}" cannot be nested in it. Rename one, or use flat=True'
            raise ConfmanError("misfit", why, other)
    tree: dict[str, Any] = {}
    for names, entry in divided.items():
        group = tree
        for name in names[:-1]:
            group = group.setdefault(name, {})
        group[names[-1]] = typed(entry)
    return tree


def typed(entry: Entry) -> object:
    if entry["type"] not in ("number", "boolean", "json"):
        return entry["value"]
    with suppress(ValueError, ArithmeticError, RecursionError):
        return json.loads(entry["value"], parse_float=fraction)
    raise ConfmanError("misfit", f"Python cannot represent the value of {entry['key']}", entry["key"])


def fraction(text: str) -> float | Decimal:
    """A float, unless that would lose digits."""
    return float(text) if Decimal(repr(float(text))) == Decimal(text) else Decimal(text)


def freeze(value: object, names: Names, secrets: set[Names], is_secret: bool) -> object:
    if isinstance(value, list):
        return tuple(freeze(item, names, secrets, is_secret) for item in value)
    if isinstance(value, dict):
        hidden = frozenset(name for name in value if is_secret or (*names, name) in secrets)
        return Snapshot(
            {name: freeze(it, (*names, name), secrets, name in hidden) for name, it in value.items()}, hidden
        )
    return value


def key_at_fault(error: Any, divided: dict[Names, Entry]) -> str | None:
    """Reads the location in an error of pydantic. The part within a value is left out: it may be secret."""
    with suppress(Exception):
        first = error.errors()[0]
        location = tuple(map(str, first["loc"]))
        keys = (entry["key"] for names, entry in divided.items() if location[: len(names)] == names)
        return next(keys, ".".join(location) if first["type"] == "missing" else None)
    return None
