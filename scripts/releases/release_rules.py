"""Requests whose effects depend on the format level, for the log that scripts/record-release records.

Each release gets the same requests, as far as it knows their features. So the logs have both sides of each rule of apply
that a level has changed. A refusal is an effect too: its receipt is a row of the state.
"""

import contextlib
from datetime import UTC, datetime, timedelta

from releases.release_node import (
    ADMIN_KEY,
    MANUAL_STAGE,
    QUIET_HOOK,
    Json,
    Node,
    RefusedError,
    crash_canary,
    escape,
    roll_out,
    wait_for,
)


class Case:
    """Sends requests for the namespaces below a prefix of its own, with a new idempotency key where one is allowed."""

    def __init__(self, node: Node, name: str) -> None:
        self.node = node
        self.prefix = f"level{node.level}-{name}"
        self.requests = 0

    def name(self, namespace: str) -> str:
        return f"{self.prefix}/{namespace}"

    def send(self, method: str, path: str, body: Json = None, key: str = ADMIN_KEY) -> Json:
        self.requests += 1
        takes_key = not path.startswith(("policies/", "hooks/"))
        return self.node.send(method, path, body, key, f"{self.prefix}-{self.requests}" if takes_key else "")

    def put(self, kind: str, namespace: str, key: str = ADMIN_KEY, **members: Json) -> None:
        self.send("PUT", f"{kind}/{escape(self.name(namespace))}", members, key)

    def inherit(self, namespace: str, *parents: str, key: str = ADMIN_KEY) -> None:
        body = {"parents": [self.name(parent) for parent in parents]}
        self.send("PUT", f"namespaces/{escape(self.name(namespace))}", body, key)

    def entry(self, namespace: str, key: str) -> str:
        return f"config/{escape(self.name(namespace))}/{key}"

    def set(self, namespace: str, key: str, value: str, query: str = "", **members: Json) -> Json:
        return self.send("PUT", self.entry(namespace, key) + query, {"value": value, **members})

    def op(self, namespace: str, key: str, value: str | None, **members: Json) -> Json:
        name = {"namespace": self.name(namespace), "key": key}
        return {"delete": name} if value is None else {"set": {**name, "value": value, **members}}

    def propose(self, *ops: Json, **members: Json) -> Json:
        return self.send("POST", "changes", {"reason": self.prefix, "ops": ops, **members})

    def step(self, change: Json, step: str, key: str = ADMIN_KEY, **members: Json) -> Json:
        body = {"digest": change["digest"], **members} if step in ("approve", "publish") else None
        return self.send("POST", f"changes/{change['id']}/{step}", body, key)

    def show(self, change: Json) -> Json:
        return self.node.get(f"changes/{change['id']}")

    def create_key(self, role: str, namespace: str) -> str:
        """It also reads all namespaces of the case."""
        grants = ["--grant", f"{role}:{self.name(namespace)}", "--grant", f"reader:{self.prefix}"]
        return self.node.run("key", "create", f"{self.prefix}-{namespace}-{role}", *grants)


def may_be_refused() -> contextlib.AbstractContextManager[None]:
    """For a request that some levels refuse."""
    return contextlib.suppress(RefusedError)


def from_now(seconds: int) -> str:
    return (datetime.now(UTC) + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%SZ")


def connections(case: Case) -> None:
    """The schemas of descendants bind their ancestors. The next levels migrate the rows that remain."""
    case.set("base", "size", "1")
    case.set("other", "unused", "1")
    case.put("policies", "prod", schemas={"size": {"maxLength": 1}})
    case.inherit("middle", "base")
    case.inherit("prod", "middle")
    case.inherit("leaving", "base", "other")
    case.put("policies", "leaving", schemas={"size": {"maxLength": 2}})
    case.put("policies", "prod", schemas={"size": {"maxLength": 1}, "port": {"maxLength": 5}})
    case.inherit("leaving", "other")
    case.inherit("guest", "base")
    case.put("policies", "guest", case.create_key("admin", "guest"), schemas={"name": {"maxLength": 1}})
    for key in ("size", "name", "port"):
        with may_be_refused():
            case.set("base", key, "100")


def overrides(case: Case) -> None:
    """An override reaches a descendant that needs approvals."""
    case.set("base", "size", "1")
    case.inherit("prod", "base")
    for namespace in ("base", "prod"):
        case.put("policies", namespace, approvals=1)
    case.set("base", "size", "2", "?override=outage")


def approvals(case: Case) -> None:
    """One change of two namespaces, with different publishers."""
    publishers = {}
    for namespace in ("a", "b"):
        case.put("policies", namespace, approvals=1)
        publishers[namespace] = case.create_key("publisher", namespace)
    ops = [case.op("a", "size", "1"), case.op("b", "size", "1")]
    change = case.propose(*ops)
    change = case.send("PUT", f"changes/{change['id']}", {"reason": "edited", "ops": ops})
    for key in publishers.values():
        with may_be_refused():
            case.step(change, "approve", key)
        with may_be_refused():
            case.step(change, "publish")
    voided = case.propose(case.op("a", "pool", "1"))
    case.step(voided, "approve", publishers["a"])
    case.node.run("key", "revoke", f"{case.prefix}-a-publisher")
    with may_be_refused():
        case.step(voided, "publish")
    case.step(case.propose(case.op("b", "pool", "1")), "reject")


def timers(case: Case) -> None:
    with may_be_refused():
        case.step(case.propose(case.op("app", "late", "1"), publishAt=from_now(-3600)), "publish")
    for value in "12":
        with may_be_refused():
            case.step(case.propose(case.op("app", "unconfirmed", value), confirmWithin="1h"), "publish")
    scheduled = case.step(case.propose(case.op("app", "scheduled", "1"), publishAt=from_now(3)), "publish")
    overtaken = case.step(case.propose(case.op("app", "overtaken", "1"), publishAt=from_now(3)), "publish")
    case.set("app", "overtaken", "2")
    wait_for("the timers", lambda: all(case.show(it)["state"] != "scheduled" for it in (scheduled, overtaken)))
    # The revert would have to encrypt a value that is too large for a secret.
    case.set("app", "large", "x" * 530_000)
    with may_be_refused():
        large = case.propose(case.op("app", "large", "short", secret=True), confirmWithin="1h")
        case.step(case.step(large, "publish"), "confirm")


def hooks(case: Case) -> None:
    case.send("PUT", f"hooks/{case.prefix}", {**QUIET_HOOK, "actions": ["hook.delete"]})
    case.send("DELETE", f"hooks/{case.prefix}")


def joined_names(case: Case) -> None:
    case.set("base", "app.ini.level", "1", labels={"nested.joined": "1"})
    case.inherit("prod", "base")
    case.set("prod", "app.ini.level", "2")


def required_keys(case: Case) -> None:
    case.set("base", "size", "1")
    case.set("own", "size", "1")
    case.inherit("heir", "base")
    for namespace in ("own", "heir"):
        case.put("policies", namespace, required=["size"])
    with may_be_refused():
        case.send("DELETE", case.entry("base", "size"))
    with may_be_refused():
        case.send("DELETE", f"namespaces/{escape(case.name('heir'))}")
    with may_be_refused():
        case.send("POST", "txn?override=retired", {"ops": [case.op("own", "size", None)]})


def rollouts(case: Case) -> None:
    case.set("app", "size", "1")
    first = case.propose(case.op("app", "size", "2"), rollout=MANUAL_STAGE)
    roll_out(case.node, case.name("app"), first)
    with may_be_refused():
        case.step(case.propose(case.op("app", "pool", "2"), rollout=MANUAL_STAGE), "publish")
    case.node.run("change", "advance", first["id"], "--key", case.create_key("publisher", "app"))


def repairs(case: Case) -> None:
    """The ways to take back a write under required stages."""
    keys = ("rollback", "draft", "revert", "override", "crash", "old")
    first = {key: case.set("app", key, "1") for key in keys}
    stages = {"stages": [{"percent": 50}], "principals": ["dev@local"]}
    case.put("policies", "app", rollout=stages, rolloutRequired=True)
    for key in ("rollback", "draft", "override", "crash", "new"):
        case.set("app", key, "2", "?override=test")
    writer = case.create_key("writer", "app")
    for _ in range(2):
        with may_be_refused():
            case.send("POST", case.entry("app", "rollback") + "/rollback", {"revision": first["rollback"]["revision"]})
    for key, value in {"draft": "1", "new": None, "old": None}.items():
        with may_be_refused():
            case.step(case.propose(case.op("app", key, value)), "publish", writer, noRollout=True)
    case.set("app", "override", "1", "?override=test")
    staged = case.propose(case.op("app", "revert", "2"))
    roll_out(case.node, case.name("app"), staged)
    case.node.run("change", "advance", staged["id"], "--key", case.create_key("publisher", "app"))
    with may_be_refused():
        case.step(staged, "revert")
    crashing = case.propose(case.op("app", "crash", "1"))
    crash_canary(case.node, case.name("app"), roll_out(case.node, case.name("app"), crashing))


# The first level that has the features of each case.
CASES = {
    connections: 3,
    overrides: 3,
    approvals: 3,
    timers: 3,
    hooks: 3,
    joined_names: 3,
    required_keys: 4,
    rollouts: 4,
    repairs: 5,
}


def try_rules(node: Node) -> None:
    for run, level in CASES.items():
        if node.level >= level:
            run(Case(node, run.__name__.replace("_", "-")))
