"""Turns the JSON of rustdoc into a listing: for each public path, the facts that a program can rely on.

The JSON must include private and hidden items. Facts do not depend on private modules or on the names of parameters.
"""

import re
from collections import defaultdict
from typing import Any

Json = dict[str, Any]
Listing = dict[str, set[str]]

FORMAT_VERSION = 57
# Stable Rust cannot name these.
UNSTABLE_TRAITS = {"Freeze", "UnsafeUnpin", "StructuralPartialEq", "TrivialClone"}
# Stands for the module of a type that signatures use, but that has no public path.
UNNAMED = "_::"


def tagged(value: Json | str) -> tuple[str, Any]:
    """The name and the content of a variant of one of rustdoc's enums."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def is_hidden(item: Json) -> bool:
    return {"other": "#[doc(hidden)]"} in item["attrs"]


def is_public(item: Json) -> bool:
    return item["visibility"] == "public" and not is_hidden(item)


def angled(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


class Syntax:
    """Writes types and signatures much as Rust does."""

    def __init__(self, crate: Json, names: dict[int, str]) -> None:
        self.crate, self.names = crate, names
        # The items without a public path that were written.
        self.unnamed: list[int] = []

    def name(self, number: int) -> str:
        if number in self.names:
            return self.names[number]
        item = self.crate["index"].get(str(number))
        if item and item["crate_id"] == 0:
            self.unnamed.append(number)
            return f"{UNNAMED}{item['name']}"
        path: list[str] = self.crate["paths"][str(number)]["path"]
        # The standard library moves items between its crates and its private modules.
        return f"{path[1]}::{path[-1]}" if path[0] in ("std", "core", "alloc") else "::".join(["", *path])

    def path(self, path: Json) -> str:
        return self.name(path["id"]) + self.arguments(path["args"])

    def arguments(self, arguments: Json | None) -> str:
        if not arguments:
            return ""
        kind, it = tagged(arguments)
        if kind == "parenthesized":
            return self.call(it["inputs"], it["output"])
        parts = [self.term(argument) for argument in it["args"]]
        for constraint in it["constraints"]:
            kind, bound = tagged(constraint["binding"])
            value = f" = {self.term(bound)}" if kind == "equality" else f": {self.bounds(bound)}"
            parts.append(constraint["name"] + self.arguments(constraint["args"]) + value)
        return angled(parts)

    def term(self, term: Json) -> str:
        kind, it = tagged(term)
        return self.type(it) if kind == "type" else str(it["expr"] if isinstance(it, dict) else it)

    def call(self, inputs: list[Json], output: Json | None) -> str:
        return f"({', '.join(map(self.type, inputs))})" + (f" -> {self.type(output)}" if output else "")

    def bound(self, bound: Json) -> str:
        kind, it = tagged(bound)
        if kind == "trait_bound":
            return ("?" if it["modifier"] == "maybe" else "") + self.path(it["trait"])
        return f"use<{', '.join(map(self.term, it))}>" if kind == "use" else str(it)

    def bounds(self, bounds: list[Json]) -> str:
        return " + ".join(sorted(map(self.bound, bounds)))

    def type(self, value: Json) -> str:
        kind, it = tagged(value)
        match kind:
            case "resolved_path":
                return self.path(it)
            case "generic" | "primitive":
                return str(it)
            case "tuple":
                return self.call(it, None)
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {it['len']}]"
            case "borrowed_ref" | "raw_pointer":
                lifetime = f"{it['lifetime']} " if it.get("lifetime") else ""
                sign = "&" if kind == "borrowed_ref" else "*"
                return f"{sign}{lifetime}{'mut ' * it['is_mutable']}{self.type(it['type'])}"
            case "impl_trait":
                return f"impl {self.bounds(it)}"
            case "dyn_trait":
                traits = sorted(self.path(bound["trait"]) for bound in it["traits"])
                return "dyn " + " + ".join(filter(None, [*traits, it["lifetime"]]))
            case "function_pointer":
                return self.function(it)
            case "qualified_path":
                trait = f" as {self.path(it['trait'])}" if it["trait"] and it["trait"]["path"] else ""
                return f"<{self.type(it['self_type'])}{trait}>::{it['name']}{self.arguments(it['args'])}"
        raise ValueError(f"unknown kind of type: {value}")

    def generics(self, owner: Json) -> str:
        """The parameters, and then their bounds, wherever the source has them."""
        names, bounds = [], []
        generics = owner.get("generics", {})
        for parameter in generics.get("params", []):
            name, (kind, it) = parameter["name"], tagged(parameter["kind"])
            if kind == "const":
                names.append(f"const {name}: {self.type(it['type'])}" + (f" = {it['default']}" * bool(it["default"])))
            elif not it.get("is_synthetic"):
                names.append(name + (f" = {self.type(it['default'])}" if it.get("default") else ""))
                bounds += self.requirements(name, it)
        for _, it in map(tagged, generics.get("where_predicates", [])):
            bounds += self.requirements(it.get("lifetime") or self.type(it["type"]), it)
        return angled(names + sorted(bounds))

    def requirements(self, subject: str, it: Json) -> list[str]:
        return [f"{subject}: {bound}" for bound in [*it.get("outlives", []), *map(self.bound, it.get("bounds", []))]]

    def function(self, it: Json) -> str:
        words = [word for word in ("async", "unsafe") if it["header"][f"is_{word}"]]
        inputs = it["sig"]["inputs"]
        words.append("method" if inputs and inputs[0][0] == "self" else "fn")
        return " ".join(words) + self.generics(it) + self.call([of for _, of in inputs], it["sig"]["output"])


class Lister:
    """Walks the items of a crate that rustdoc shows, and the hidden ones that `released` has.

    An item with several paths is described at the same one as in `released`.
    """

    def __init__(self, crate: Json, released: Listing) -> None:
        self.items = {item["id"]: item for item in crate["index"].values() if item["crate_id"] == 0}
        self.listing: Listing = defaultdict(set)
        self.paths: dict[int, list[str]] = defaultdict(list)
        self.released = released
        # The paths of the listing that rustdoc does not show.
        self.hidden: set[str] = set()
        self.find_paths(crate["root"], "", (), hides=False)
        described = {path for path, facts in released.items() if any(not it.startswith("use ") for it in facts)}
        names = {}
        for number in self.paths.keys() & self.items.keys():
            paths = sorted(self.paths[number], key=lambda path: (path.count("::"), path))
            unnamed = [] if self.released.keys() & paths else [UNNAMED + self.items[number]["name"]]
            known = (path for path in [*paths, *unnamed] if path in described)
            names[number] = next(known, paths[0])
            if set(paths) - self.hidden:
                self.hidden.discard(names[number])
        self.syntax = Syntax(crate, names)

    def find_paths(self, parent: int, prefix: str, above: tuple[int, ...], *, hides: bool) -> None:
        if parent in above:
            return
        parent_kind, content = tagged(self.items[parent]["inner"])
        children = [self.items[number] for number in content["items" if parent_kind == "module" else "variants"]]
        for item in children:
            if parent_kind == "module" and item["visibility"] != "public":
                continue
            kind, it = tagged(item["inner"])
            number, name = (it["id"], it["name"]) if kind == "use" else (item["id"], item["name"])
            target = self.items.get(number)
            hidden = hides or is_hidden(item) or bool(target and is_hidden(target))
            if target and kind == "use" and it["is_glob"]:
                self.find_paths(number, prefix, (*above, parent), hides=hidden)
                continue
            if self.admits(prefix + name, hidden=hidden):
                self.paths[number].append(prefix + name)
            if target and "module" in target["inner"]:
                self.find_paths(number, f"{prefix}{name}::", (*above, parent), hides=hidden)

    def admits(self, path: str, *, hidden: bool) -> bool:
        """Whether a path belongs in the listing. Notes that it is hidden."""
        if hidden:
            self.hidden.add(path)
        return not hidden or path in self.released

    def run(self) -> Listing:
        for number, paths in self.paths.items():
            name = self.syntax.name(number)
            for path in set(paths) - {name}:
                self.listing[path].add(f"use {name}")
        waiting, done = list(self.syntax.names), set()
        while waiting:
            for number in waiting:
                self.describe(self.syntax.name(number), self.items[number])
            done.update(waiting)
            waiting = [
                number
                for number in set(self.syntax.unnamed) - done
                if is_public(self.items[number]) or self.syntax.name(number) in self.released
            ]
        return dict(self.listing)

    def describe(self, path: str, item: Json) -> None:
        kind, it = tagged(item["inner"])
        facts = self.listing[path]
        facts |= self.declaration(item)
        if kind in ("struct", "enum", "variant"):
            facts.add("non_exhaustive" if "non_exhaustive" in item["attrs"] else "exhaustive")
        if kind in ("struct", "variant"):
            self.describe_fields(path, it["kind"])
        if kind == "enum":
            for variant in map(self.items.__getitem__, it["variants"]):
                if path in self.hidden or is_hidden(variant):
                    self.hidden.add(f"{path}::{variant['name']}")
                self.describe(f"{path}::{variant['name']}", variant)
        if kind == "trait":
            self.describe_members(path, it["items"])
        if kind in ("struct", "enum", "trait"):
            for number in it["implementations" if kind == "trait" else "impls"]:
                if number in self.items:
                    self.describe_impl(path, self.items[number])

    def declaration(self, item: Json) -> set[str]:
        (kind, it), syntax = tagged(item["inner"]), self.syntax
        if kind == "function":
            return {syntax.function(it)} | ({"const"} if it["header"]["is_const"] else set())
        if kind == "macro":
            return {kind}
        text = "unsafe " * it.get("is_unsafe", False) + kind + syntax.generics(it)
        if it.get("bounds"):
            text += f": {syntax.bounds(it['bounds'])}"
        if it.get("type"):
            text += f" {syntax.type(it['type'])}"
        if it.get("discriminant"):
            text += f" = {it['discriminant']['value']}"
        return {text} | ({"dyn compatible"} if it.get("is_dyn_compatible") else set())

    def describe_fields(self, path: str, shape: Json | str) -> None:
        _, it = tagged(shape)
        form, numbers = ("named", it["fields"]) if isinstance(it, dict) else ("no" if it is None else "numbered", it)
        fields = [self.items[number] for number in numbers or []]
        # A hidden field breaks literals and patterns like any other.
        visible = [field for field in fields if field["visibility"] in ("public", "default")]
        if len(visible) == len(fields):
            self.listing[path].add(f"literal with {form} fields")
        for field in visible:
            if path in self.hidden or is_hidden(field):
                self.hidden.add(f"{path}.{field['name']}")
            self.listing[f"{path}.{field['name']}"].add(f"field {self.syntax.type(field['inner']['struct_field'])}")

    def describe_members(self, trait: str, numbers: list[int]) -> None:
        for member in map(self.items.__getitem__, numbers):
            kind, it = tagged(member["inner"])
            is_provided = it[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[kind]]
            hidden = trait in self.hidden or is_hidden(member)
            if self.admits(f"{trait}::{member['name']}", hidden=hidden) or not is_provided:
                need = "provided" if is_provided else "required"
                self.listing[f"{trait}::{member['name']}"] |= self.declaration(member) | {need}

    def describe_impl(self, path: str, block: Json) -> None:
        it = block["inner"]["impl"]
        hides = path in self.hidden or is_hidden(block)
        syntax, trait = self.syntax, it["trait"]
        if it["blanket_impl"] or it["is_negative"] or (trait and trait["path"].split("::")[-1] in UNSTABLE_TRAITS):
            return
        members = [self.items[number] for number in it["items"]]
        before = len(syntax.unnamed)
        target, head = syntax.type(it["for"]), f"impl{syntax.generics(it)}"
        head += (f" {syntax.path(trait)}" if trait else "") + (f" for {target}" if target != path else "")
        # Programs cannot use an implementation that involves another item without a public path.
        is_private = any(syntax.name(number) != path for number in syntax.unnamed[before:])
        del syntax.unnamed[before:]
        if is_private:
            return
        if trait:
            types = [(member["name"], member["inner"].get("assoc_type")) for member in members]
            head += "".join(sorted(f", {name} = {syntax.type(of['type'])}" for name, of in types if of))
            head = re.sub(r"\bSelf\b", target, head)
            if not hides or head in self.released.get(path, ()):
                self.listing[path].add(head)
            return
        for member in members:
            hidden = hides or is_hidden(member)
            if member["visibility"] != "public" or not self.admits(f"{path}::{member['name']}", hidden=hidden):
                continue
            facts = {re.sub(r"\bSelf\b", target, fact) for fact in self.declaration(member)}
            self.listing[f"{path}::{member['name']}"] |= {fact + f" in {head}" * (head != "impl") for fact in facts}
