"""Makes entries without a cluster: from a dictionary, or from the file in `CONFMAN_FILE`."""

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from itertools import accumulate
from pathlib import Path
from typing import Any

from ._connection import read_text
from ._errors import ConfmanError
from ._options import Selection
from ._protocol import Entry
from ._values import JOINED, Names, divide, fraction

NOT_SPACE = re.compile(r"\S")


def entries_of(values: Mapping[str, object], is_flat: bool) -> list[Entry]:
    """The outermost names are keys, so dots divide them."""
    entries: list[Entry] = []
    for key, value in values.items():
        entries += [Entry(key=key, type="json", value=json_text(value))] if is_flat else leaves(divide(key), value)
    return entries


def leaves(names: Names, value: object) -> Iterator[Entry]:
    if isinstance(value, Mapping) and value:
        for name, member in value.items():
            yield from leaves((*names, str(name)), member)
        return
    key = ".".join(names)
    dividing = set(accumulate(name.count(".") + 1 for name in names))
    joined = ",".join(str(n) for n in range(1, key.count(".") + 1) if n not in dividing)
    yield Entry(key=key, type="json", value=json_text(value), labels={JOINED: joined})


def json_text(value: object) -> str:
    """Like `json.dumps`, and keeps the digits of a `Decimal`."""
    if isinstance(value, Mapping):
        return "{" + ",".join(f"{json.dumps(str(name))}:{json_text(it)}" for name, it in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(json_text, value)) + "]"
    return str(value) if isinstance(value, Decimal) else json.dumps(value, allow_nan=False)


def read_file(file: Path, selection: Selection, is_flat: bool) -> list[Entry]:
    """Reads the lines of `confman export`, or one JSON object."""
    documents = json_documents(read_text(file))
    if documents and all(map(is_exported_entry, documents)):
        entries = [entry for entry in documents if entry["namespace"] == selection.namespace]
        if not entries:
            others = ", ".join(sorted({entry["namespace"] for entry in documents}))
            raise ConfmanError("not-found", f"namespace not found: {selection.namespace}: {file} has only {others}")
    elif len(documents) == 1 and isinstance(documents[0], dict):
        entries = entries_of(documents[0], is_flat)
    else:
        advice = (
            f"`confman render --namespace {selection.namespace} --format json --nested --out FILE` or `confman export`"
        )
        raise ConfmanError("invalid", f"cannot read CONFMAN_FILE {file}: expected the JSON of {advice}")
    return [entry for entry in entries if entry["key"].startswith(selection.prefix)]


def json_documents(text: str) -> list[Any]:
    """Returns none if the text is invalid, because the error of the parser holds the secrets."""
    decoder = json.JSONDecoder(parse_float=fraction, parse_constant=int)
    documents, end = [], 0
    with suppress(ValueError, ArithmeticError, RecursionError):
        while found := NOT_SPACE.search(text, end):
            document, end = decoder.raw_decode(text, found.start())
            documents.append(document)
        return documents
    return []


def is_exported_entry(document: object) -> bool:
    members = ("namespace", "key", "type", "value")
    return isinstance(document, dict) and all(isinstance(document.get(name), str) for name in members)
