"""Runs the program of a release for scripts/record-release, and sends it requests."""

import json
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import quote

Json = Any

# The tests replace these ports and keys with their own.
HTTP_PORT = 24010
PEER_PORT = 24110
ADMIN_KEY = "admin-key-of-a-recorded-release"
READER_KEY = "reader-key-of-a-recorded-release"
URL = f"http://127.0.0.1:{HTTP_PORT}"
CONFIG = f"""\
cluster = "released"
node = 1
dataDir = "data"

[http]
listen = "127.0.0.1:{HTTP_PORT}"

[peer]
listen = "127.0.0.1:{PEER_PORT}"

[[members]]
id = 1
peer = "127.0.0.1:{PEER_PORT}"
url = "{URL}"

[[auth.apiKeys]]
name = "admin"
principal = "dev@local"
role = "admin"
key = "{ADMIN_KEY}"

[[auth.apiKeys]]
name = "reader"
principal = "reader@local"
role = "reader"
key = "{READER_KEY}"

[storage]
segmentBytes = "64KiB"
"""
# No event matches this hook, so it sends nothing when a test opens the data.
QUIET_HOOK = {"url": f"{URL}/health", "namespace": "never/written", "actions": ["config.*"]}
MANUAL_STAGE = {"stages": [{"percent": 50}]}
CONFIG_OF_LEVEL_3 = '\n[hooks]\nallow = ["127.0.0.0/8"]\n\n[secrets]\nkeyFile = "../master.key"\n'
# A grant needs an issuer. No token of it is ever checked.
CONFIG_OF_LEVEL_6 = f'\n[auth.oidc]\nissuer = "{URL}/issuer"\naudience = "confman"\ngrantClaims = ["groups"]\n'


def wait_for(what: str, look: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    seen: object = None
    while time.monotonic() < deadline:
        try:
            if seen := look():
                return
        except OSError as error:
            seen = error
        time.sleep(0.2)
    sys.exit(f"waited in vain for {what}, and last saw: {seen}")


class RefusedError(OSError):
    """The node has responded with a status of 400 to 499."""


class Node:
    """A cluster of one node, in a folder like that of `confman dev`."""

    process: subprocess.Popen[bytes]

    def __init__(self, program: Path, level: int, folder: Path, storage: str = "") -> None:
        """Writes the files of the node, and keeps the data that the folder has. `storage` has more settings."""
        self.program = program
        self.level = level
        self.config = folder / "node-1/node.toml"
        self.data = folder / "node-1/data"
        self.api_keys: dict[str, str] = {}
        self.config.parent.mkdir(parents=True, exist_ok=True)
        added = (CONFIG_OF_LEVEL_3 if level >= 3 else "") + (CONFIG_OF_LEVEL_6 if level >= 6 else "")
        self.config.write_text(CONFIG + storage + added)
        (folder / "dev.json").write_text(json.dumps({"adminKey": ADMIN_KEY, "readerKey": READER_KEY}))
        if level >= 3 and not (folder / "master.key").exists():
            self.run("secrets", "new-key", str(folder / "master.key"))

    def start(self) -> None:
        # This fails if another program has the port, so that it gets none of the writes.
        socket.create_server(("127.0.0.1", HTTP_PORT)).close()
        self.process = subprocess.Popen([self.program, "serve", "--config", self.config], env={})
        self.wait_ready()

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()

    def wait_ready(self) -> None:
        wait_for("the node", lambda: self.get("/health/ready") and self.get("namespaces?consistency=linearizable"))

    def run(self, *words: str) -> str:
        env = {"CONFMAN_ADDRESS": URL, "CONFMAN_KEY": ADMIN_KEY}
        return subprocess.check_output([self.program, *words], env=env, text=True).strip()

    def send(self, method: str, path: str, body: Json = None, key: str = ADMIN_KEY, idempotency_key: str = "") -> Json:
        headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
        if idempotency_key:
            headers["Idempotency-Key"] = idempotency_key
        url = URL + (path if path.startswith("/") else f"/api/v1/{path}")
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(url, data, headers, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
                return json.loads(response.read() or "null")
        except urllib.error.HTTPError as error:
            problem = f"{method} {path}: {error.read().decode()}"
            raise (RefusedError if error.code < 500 else OSError)(problem) from error

    def get(self, path: str) -> Json:
        return self.send("GET", path)

    def items(self, path: str) -> Json:
        page = self.get(path)
        assert not page.get("pagination", {}).get("nextCursor"), f"{path} has more than one page"
        return page["items"]

    def set(self, namespace: str, key: str, value: str, **members: Json) -> Json:
        return self.send("PUT", f"config/{escape(namespace)}/{escape(key)}", {"value": value, **members})

    def propose(self, namespace: str, key: str, secret: bool = False, **members: Json) -> Json:
        """The tests publish the drafts, and expect the value `v1` of each secret."""
        ops = [{"set": {"namespace": namespace, "key": key, "value": "v1", "secret": secret}}]
        return self.send("POST", "changes", {"reason": f"set {key}", "ops": ops, **members}, idempotency_key=key)

    def step(self, change: Json, step: str, key: str = ADMIN_KEY, **members: Json) -> Json:
        body = {"digest": change["digest"]} if step in ("approve", "publish") else members or None
        return self.send("POST", f"changes/{change['id']}/{step}", body, key, f"{step}-{change['id']}")


def escape(name: str) -> str:
    return quote(name, safe="")


def only(names: str, items: Json) -> Json:
    """Drops the members that depend on the time or on the nodes."""
    return [{name: item[name] for name in names.split() if name in item} for item in items]


def crash_canary(node: Node, namespace: str, change: str) -> None:
    """The canary starts on the change and crashes, until the rollout is aborted."""

    def crash_and_find_abort() -> bool:
        report = {"name": "shop-1", "process": str(time.monotonic_ns()), "sequence": 1}
        values = node.send("POST", f"instances/{escape(namespace)}", report)
        applied = {"tag": values["tag"], "forMs": 0, **only("rollout", [values])[0]}
        node.send("POST", f"instances/{escape(namespace)}", {**report, "sequence": 2, "applied": applied, "crashed": True})
        return bool(node.get(f"changes/{change}")["state"] == "draft")

    wait_for("the abort", crash_and_find_abort)


def start_rollout(node: Node, namespace: str, key: str) -> str:
    """Proposes a change with one manual stage, and starts its rollout."""
    return roll_out(node, namespace, node.propose(namespace, key, rollout=MANUAL_STAGE))


def roll_out(node: Node, namespace: str, change: Json) -> str:
    """Publishes a change, and waits until its first stage has a canary."""

    def report_and_find_stage() -> bool:
        report = {"name": "shop-1", "process": "9b1e44d0", "sequence": int(time.monotonic() * 1000)}
        tag = node.send("POST", f"instances/{escape(namespace)}", report)["tag"]
        node.send("POST", f"instances/{escape(namespace)}", {**report, "applied": {"tag": tag, "forMs": 0}})
        events = node.items(f"audit/{escape(namespace)}")
        return any(event["action"] == "change.stage" and event["change"] == change["id"] for event in events)

    report_and_find_stage()
    node.step(change, "publish")
    wait_for("a canary", report_and_find_stage)
    return str(change["id"])
