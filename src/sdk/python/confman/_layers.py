"""Merges own and inherited entries: mappings merge, and all else is replaced whole."""

import re
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from ._documents import json_text
from ._protocol import Entry, Update
from ._values import Names, names_of, typed

INDEX = re.compile(r"\[([0-9]+)\]")
Steps = list[str | int]


@dataclass(repr=False)
class Part:
    """An entry, or a member of its value. Layer 0 is the strongest."""

    entry: Entry
    names: Names
    layer: int

    def is_json(self, bracket: str) -> bool:
        return self.entry["type"] == "json" and self.entry["value"].lstrip().startswith(bracket)

    def moved(self, names: Names, value: object) -> Part:
        return Part({**self.entry, "names": names, "value": json_text(value)}, names, self.layer)


@dataclass(repr=False)
class Member:
    """What all layers have at one name of a mapping."""

    values: list[Part] = field(default_factory=list)
    within: list[Part] = field(default_factory=list)
    items: list[Part] = field(default_factory=list)
    """Those of a list that is stored as `hosts[0]`."""


def merged(update: Update, is_flat: bool) -> list[Entry]:
    """The entries that make the value. Raises an error of the kind `misfit`."""
    if is_flat or len({entry.get("from") for entry in update.entries}) < 2:
        return update.entries
    layers = {source: layer for layer, source in enumerate([None, *update.ancestors])}
    parts = [Part(entry, names_of(entry), layers.get(entry.get("from"), len(layers))) for entry in update.entries]
    return sorted((part.entry for part in merge_mapping(parts, 0)), key=lambda entry: entry["key"])


def merge_mapping(parts: list[Part], depth: int, outer_list: str = "") -> Iterator[Part]:
    if len({part.layer for part in parts}) < 2:
        yield from parts
        return
    parts = list(with_overridden_items(parts, depth))
    lists = {part.names[depth].partition("[0]")[0] for part in parts if "[0]" in part.names[depth]}
    members: dict[str, Member] = {}
    for part in parts:
        name = part.names[depth]
        starts = (name[: index.start()] for index in INDEX.finditer(name))
        owner = next((start for start in starts if start in lists and len(start) > len(outer_list)), name)
        member = members.setdefault(owner, Member())
        if owner != name:
            member.items.append(part)
        elif len(part.names) > depth + 1:
            member.within.append(part)
        else:
            member.values.append(part)
    for name, member in members.items():
        yield from merge_member(name, member, depth)


def with_overridden_items(parts: list[Part], depth: int) -> Iterator[Part]:
    """Takes a real list apart if stronger layers override or append single items."""
    keyed: dict[str, list[tuple[int, int]]] = {}
    for part in parts:
        for found in INDEX.finditer(part.names[depth]):
            keyed.setdefault(found.string[: found.start()], []).append((int(found[1]), part.layer))
    for part in parts:
        name = part.names[depth]
        first = min((index for index, layer in keyed.get(name, []) if layer < part.layer), default=0)
        value = typed(part.entry) if first and len(part.names) == depth + 1 else None
        if isinstance(value, list) and first <= len(value):
            yield from (part.moved((*part.names[:-1], f"{name}[{index}]"), item) for index, item in enumerate(value))
            # Its items replace it, and then become a list again.
            yield Part(part.entry, part.names, sys.maxsize)
        else:
            yield part


def merge_member(name: str, member: Member, depth: int) -> Iterator[Part]:
    objects = [part for part in member.values if part.is_json("{")]
    wholes = [part for part in member.values if not part.is_json("{")]
    first_items = [part for part in member.items if part.names[depth].startswith(f"{name}[0]")]
    # Mappings merge down to the first layer that has something else.
    end = strongest(wholes + first_items)
    top = min(end, strongest(objects + member.within))
    yield from up_to(top, wholes)

    # A layer without the first item changes single items.
    items = list(merge_mapping(up_to(top, member.items), depth, outer_list=name))
    replaced_lists = [part for part in wholes if part.layer > top and part.is_json("[")]
    yield from as_list(items, replaced_lists[0]) if items and replaced_lists else items

    objects, within = up_to(end, objects), up_to(end, member.within)
    if len({part.layer for part in objects + within}) < 2:
        yield from objects + within
        return
    # Within one layer, the entry with the longer key wins.
    taken = {(part.layer, part.names) for part in within}
    within += [inner for part in objects for inner in members_of(part) if (inner.layer, inner.names) not in taken]
    yield from merge_mapping(within, depth + 1) if within else objects[:1]


def strongest(parts: list[Part]) -> float:
    return min((part.layer for part in parts), default=float("inf"))


def up_to(layer: float, parts: list[Part]) -> list[Part]:
    return [part for part in parts if part.layer <= layer]


def members_of(part: Part) -> list[Part]:
    value = typed(part.entry)
    assert isinstance(value, dict)
    return [part.moved((*part.names, name), member) for name, member in value.items()]


def as_list(items: list[Part], replaced: Part) -> list[Part]:
    """Items that replace a real list become a list, unless they have a gap."""
    start = len(steps_of(replaced.names))
    try:
        value = assembled([(steps_of(item.names)[start:], item.entry) for item in items])
    except LookupError:
        return items
    whole = replaced.moved(replaced.names, value)
    whole.entry["secret"] = any(item.entry.get("secret") for item in items)
    return [whole]


def steps_of(names: Iterable[str]) -> Steps:
    steps: Steps = []
    for name in names:
        first, *rest = INDEX.split(name)
        steps += [name] if any(rest[1::2]) else [first, *map(int, rest[::2])]
    return steps


def assembled(entries: list[tuple[Steps, Entry]]) -> object:
    """Raises a `LookupError` unless they are one value, the members of a mapping, or all items of a list."""
    if len(entries) == 1 and not entries[0][0]:
        return typed(entries[0][1])
    groups: dict[str | int, list[tuple[Steps, Entry]]] = {}
    for steps, entry in entries:
        groups.setdefault(steps[0], []).append((steps[1:], entry))
    if all(isinstance(step, str) for step in groups):
        return {name: assembled(group) for name, group in groups.items()}
    return [assembled(groups[index]) for index in range(len(groups))]
