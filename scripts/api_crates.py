"""Joins the JSON of rustdoc for several crates, as if they were one. That of the root package alone has only `use` items."""

import json
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# The members whose value is the number of an item, or a list of them.
NUMBERS = {"id", "items", "impls", "implementations", "variants", "fields", "tuple"}
# No crate has this many items.
NUMBERS_PER_CRATE = 10**8


def join(folder: Path) -> Json:
    crates = {path.stem: json.loads(path.read_bytes()) for path in sorted(folder.glob("*.json"))}
    offsets = {name: index * NUMBERS_PER_CRATE for index, name in enumerate(crates)}
    # A crate names an item of another one by the path of its definition.
    defined = {
        (summary["kind"], *summary["path"]): offsets[name] + int(number)
        for name, crate in crates.items()
        for number, summary in crate["paths"].items()
        if summary["crate_id"] == 0
    }
    items: Json = {}
    paths: Json = {}
    for name, crate in crates.items():
        elsewhere = {}
        for number, summary in crate["paths"].items():
            paths[str(offsets[name] + int(number))] = summary
            if summary["crate_id"] != 0 and (key := (summary["kind"], *summary["path"])) in defined:
                elsewhere[int(number)] = defined[key]
        for item in crate["index"].values():
            if item["crate_id"] == 0 and not item["inner"].get("impl", {}).get("blanket_impl"):
                renumber(item, offsets[name], elsewhere)
                items[str(item["id"])] = item
    for item in items.values():
        if "impl" in item["inner"]:
            attach(item, items)
    return {"root": offsets["confman"] + crates["confman"]["root"], "index": items, "paths": paths}


def renumber(value: Any, offset: int, elsewhere: dict[int, int], member: str = "") -> Any:
    """Changes objects in place, and returns the new value."""
    if isinstance(value, dict):
        for name, inner in value.items():
            value[name] = renumber(inner, offset, elsewhere, name)
    elif isinstance(value, list):
        return [renumber(inner, offset, elsewhere, member) for inner in value]
    elif isinstance(value, int) and member in NUMBERS:
        return elsewhere.get(value, offset + value)
    return value


def attach(block: Json, items: Json) -> None:
    """Lists an implementation with its type, its trait and the trait's arguments, which may be in lower crates."""
    trait = block["inner"]["impl"]["trait"] or {}
    arguments = (trait.get("args") or {}).get("angle_bracketed", {}).get("args", [])
    types = [block["inner"]["impl"]["for"], *(argument["type"] for argument in arguments if "type" in argument)]
    types = [it["borrowed_ref"]["type"] if "borrowed_ref" in it else it for it in types]
    for path in [trait, *(it["resolved_path"] for it in types if "resolved_path" in it)]:
        if owner := items.get(str(path.get("id"))):
            [(kind, content)] = owner["inner"].items()
            content.get("implementations" if kind == "trait" else "impls", []).append(block["id"])
