"""The two ways to read, the poll and the list, and what their responses mean."""

from dataclasses import dataclass, field, replace
from typing import Literal, NotRequired, TypedDict
from urllib.parse import quote, urlencode

from ._errors import ConfmanError
from ._link import Link, Response
from ._options import Selection

Query = dict[str, str]
Source = Literal["cluster", "stale-node", "cache", "file", "fixed"]
PROBLEM_BASE = "https://confman/errors/"
# The format level of version 0.6.0. A cluster below it ignores or refuses parts of a report.
LEVEL_MIN = 6
TOO_OLD = "the node is too old: upgrade the cluster to 0.6.0 or newer, and finish the upgrade"


# The name is a keyword.
Inherited = TypedDict("Inherited", {"from": NotRequired[str]})


class Entry(Inherited):
    key: str
    value: str
    type: str
    secret: NotRequired[bool]
    labels: NotRequired[dict[str, str]]
    names: NotRequired[tuple[str, ...]]
    """Only in a part of an entry that the merge of layers has made: its place."""


@dataclass(repr=False)
class Update:
    """All entries at one revision, or the problem that only a change can end."""

    entries: list[Entry] = field(default_factory=list)
    revision: str = ""
    tag: str = ""
    rollout: str | None = None
    published: Update | None = None
    """Of an overlay: the same without it, if that is complete."""
    problem: ConfmanError | None = None
    source: Source = "cluster"
    ancestors: list[str] = field(default_factory=list)
    """The order in which inherited entries win."""

    def rank(self) -> list[int]:
        """Greater for newer entries."""
        return [int(part) for part in self.revision.split(":") if part]

    def identity(self) -> str:
        """An overlay stays the same one while other entries change."""
        return self.rollout or self.tag


def poll(
    link: Link, selection: Selection, query: Query, report: object, idle_s: float, seen: Update | None = None
) -> Update | None:
    """Returns None if nothing has changed. `seen` is the update whose tag the report has."""
    query = query if seen and seen.problem else {**query, "delta": "true"}
    response = link.request(path("instances", selection, query), report, idle_s)
    if "X-Confman-Stale-Ms" in response.headers and "minVersion" in query:
        raise ConfmanError("unavailable", f"{link.address}: its data is stale")
    if response.status == 204:
        return None
    update, body = update_of(link, selection, response, "tag" in response.body), response.body
    level = response.headers.get("X-Confman-Report-Level", "")
    if response.status == 200 and not (level.isdecimal() and int(level) >= LEVEL_MIN):
        raise ConfmanError("unsupported", f"{link.address}: {TOO_OLD}")
    update.tag, update.rollout = body["tag"], body.get("rollout")
    if seen and "removed" in body:
        update.entries = patched(seen.entries + update.entries, body["removed"])
    if "publishedTag" in body:
        entries = patched(update.entries + body.get("published", []), body.get("added", []))
        update.published = Update(entries, update.revision, body["publishedTag"], ancestors=update.ancestors)
    return update


def patched(entries: list[Entry], removed: list[str]) -> list[Entry]:
    """The last entry of each key wins."""
    by_key = {entry["key"]: entry for entry in entries}
    return [by_key[key] for key in sorted(by_key.keys() - removed)]


def read_list(link: Link, selection: Selection, query: Query, idle_s: float) -> Update:
    """Reads the published entries, and reports nothing. All pages have the revision of the first one."""
    entries: list[Entry] = []
    while True:
        response = link.request(path("config", selection, {**query, "limit": "1000"}), None, idle_s)
        page = update_of(link, selection, response, is_about_entries=True)
        if withheld := response.body.get("withheld"):
            require_master_key(link, selection, withheld[0], idle_s)
        entries += page.entries
        if page.problem or not response.body["pagination"]["hasMore"]:
            return replace(page, entries=entries)
        query = {"cursor": response.body["pagination"]["nextCursor"]}


def require_master_key(link: Link, selection: Selection, key: str, idle_s: float) -> None:
    """Fails if the node cannot decrypt a withheld secret. A list does not say why it withholds one, but a file does."""
    body = link.request(path("config", replace(selection, prefix=key), {"format": "json"}), None, idle_s).body
    if body.get("type") == f"{PROBLEM_BASE}secret-unavailable":
        raise ConfmanError("unavailable", f"{link.address}: {body.get('detail')}")


def path(route: str, selection: Selection, query: Query) -> str:
    flags = {"effective": not selection.own, "resolve": selection.resolve, "required": True}
    query = {**query, "prefix": selection.prefix, **{name: "true" for name, is_set in flags.items() if is_set}}
    return f"/api/v1/{route}/{quote(selection.namespace)}/-?{urlencode(query, quote_via=quote)}"


def update_of(link: Link, selection: Selection, response: Response, is_about_entries: bool) -> Update:
    status, body = response.status, response.body
    if status == 200:
        update = Update(list(body["items"]), body["revision"], ancestors=body.get("ancestors", []))
        if keys := body.get("withheld"):
            why = body.get("error") or f"the secret {keys[0]} is withheld: the API key needs the right to read it"
            update.problem = ConfmanError("incomplete", why, keys[0])
        return update
    if not str(body.get("type")).startswith(PROBLEM_BASE):
        why = f"{link.address}: status {status}, not from a Confman node"
        raise ConfmanError("refused" if status in (401, 403) else "unavailable", why)
    slug, detail = body["type"].removeprefix(PROBLEM_BASE), body.get("detail", "")
    revision = response.headers.get("X-Confman-Version", "")
    if is_about_entries and status == 404:
        return Update([], revision, problem=ConfmanError("not-found", f"namespace not found: {selection.namespace}"))
    if is_about_entries and status == 422:
        return Update([], revision, problem=ConfmanError("incomplete", detail, next(iter(body.get("keys", [])), None)))
    if status == 404 or slug == "upgrade-in-progress":
        raise ConfmanError("unsupported", f"{link.address}: {TOO_OLD}")
    why = f"{link.address}: {status} {slug}: {detail}"
    if status >= 500 or status in (408, 409, 410, 429):
        raise ConfmanError("unavailable", why)
    raise ConfmanError("unsupported" if status == 413 else "refused", why)
