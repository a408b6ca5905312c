"""What a scenario works with: one adapter, and a namespace, a folder and proxies of its own."""

import asyncio
import json
import secrets
from asyncio.subprocess import Process
from collections.abc import Awaitable, Callable, Coroutine
from pathlib import Path
from typing import Any
from urllib.parse import quote

from .adapters import Adapter
from .cluster import READER, Cluster, http
from .processes import Folder, ended, read_line, until
from .proxy import Fault, Proxy

Scenario = Callable[["Trial"], Awaitable[None]]
SCENARIOS: list[tuple[Scenario, set[str]]] = []
LONG: set[Scenario] = set()
SECRET = "hunter2-of-the-shop"


def scenario(*traits: str, is_long: bool = False) -> Callable[[Scenario], Scenario]:
    """Registers a scenario for the adapters with these traits. The long ones mostly wait, and run together at the end."""

    def register(run: Scenario) -> Scenario:
        SCENARIOS.append((run, set(traits or ["core"])))
        if is_long:
            LONG.add(run)
        return run

    return register


def size_of(value: Any) -> object:
    return value["pool"]["size"]


class Client:
    """A running adapter. `first` is its state right after the start."""

    def __init__(self, process: Process, first: Any) -> None:
        self.process, self.first = process, first

    def send(self, do: str, **more: object) -> None:
        assert self.process.stdin
        self.process.stdin.write(json.dumps({"do": do, **more}).encode() + b"\n")

    async def ask(self, do: str = "get", **more: object) -> Any:
        self.send(do, **more)
        return json.loads(await read_line(self.process))

    async def has(self, size: int, current: bool | None = True) -> Any:
        return await until(
            f"the size {size}, with current={current}",
            self.ask,
            lambda it: size_of(it["value"]) == size and current in (None, it["current"]),
        )

    async def warns(self, kind: str) -> Any:
        return await until(kind, self.ask, lambda it: any(error["kind"] == kind for error in it["errors"]))

    async def end(self, how: str = "close") -> int:
        self.send(how)
        return await ended(self.process)


class Trial:
    def __init__(self, adapter: Adapter, name: str, cluster: Cluster, path: Path) -> None:
        self.adapter, self.cluster, self.folder, self.path = adapter, cluster, Folder(path), path
        self.namespace = f"{adapter.name}/{name.replace('_', '-')}"
        self.proxies: list[Proxy] = []
        self.env = {"CONFMAN_KEY_FILE": "key", "CONFMAN_TIMEOUT": "60s", "CONFMAN_INSTANCE": "one"}
        self.use_key(READER)
        self._group = asyncio.TaskGroup()
        self._tasks: list[asyncio.Task[None]] = []

    async def run(self, scenario: Scenario) -> None:
        async with self._group:
            try:
                await scenario(self)
            finally:
                for task in self._tasks:
                    task.cancel()

    def background(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs it until the scenario ends. Its error fails the scenario."""
        self._tasks.append(self._group.create_task(work))

    async def connect(self) -> None:
        """The leader gets the first address. The namespace begins with `pool.size` 1."""
        for proxy in self.proxies:
            proxy.close()
        leader = await self.cluster.leader()
        self.proxies = [Proxy(host) for host in sorted(self.cluster.hosts, key=lambda host: host != leader)]
        for proxy in self.proxies:
            await proxy.listen()
        self.env["CONFMAN_ADDRESS"] = ",".join(proxy.url for proxy in self.proxies)
        await self.resize(1)

    async def own_cluster(self, count: int) -> None:
        self.cluster = Cluster(self.cluster.binary, self.folder, count)
        await self.cluster.create()
        await self.connect()

    async def close(self) -> None:
        await self.folder.close()
        for proxy in self.proxies:
            proxy.close()

    def use_key(self, key: str) -> None:
        (self.path / "key").write_text(f"{key}\n")

    def fault(self, fault: Fault) -> None:
        for proxy in self.proxies:
            proxy.set(fault)

    async def faults(self) -> int:
        return sum(proxy.faults for proxy in self.proxies)

    async def reports(self) -> list[Any]:
        """Those of each process are in their order."""
        return sorted((it for proxy in self.proxies for it in proxy.reports()), key=lambda it: it.get("sequence", 0))

    async def reported(self, **wanted: object) -> None:
        await until(
            f"a report with {wanted}", self.reports, lambda seen: any(wanted.items() <= it.items() for it in seen)
        )

    async def set(self, key: str, value: str, kind: str = "string", suffix: str = "", **more: object) -> None:
        path = f"config/{self.namespace}{suffix}/-/{quote(key, safe='')}"
        await self.cluster.call("PUT", path, {"value": value, "type": kind, **more})

    async def resize(self, size: int) -> None:
        await self.set("pool.size", str(size), "number")

    async def confman(self, *words: object) -> str:
        """Runs a command with the variables of the clients."""
        return await self.folder.run(self.cluster.binary, *words, env=self.env)

    async def launch(self, timeout: str | None = None, env: dict[str, str] | None = None, **options: object) -> Client:
        env = {**self.env, **(env or {}), **({"CONFMAN_TIMEOUT": timeout} if timeout else {})}
        process = await self.folder.spawn(
            *self.adapter.command, json.dumps({"namespace": self.namespace, **options}), env=env
        )
        return Client(process, json.loads(await read_line(process)))

    async def start(self, **options: Any) -> Client:
        client = await self.launch(**options)
        assert "value" in client.first, client.first
        return client

    async def start_current(self, **options: Any) -> Client:
        """Also waits until the client and the cluster agree that it is current."""
        client = await self.start(**options)
        await until("a current view", client.ask, lambda it: it["current"])
        await self.instance(status="current")
        return client

    async def value(self, **options: Any) -> Any:
        client = await self.start(**options)
        assert await client.end() == 0
        return client.first["value"]

    async def fails(self, kinds: str, *texts: str, **options: Any) -> None:
        client = await self.launch(**options)
        error = client.first.get("error")
        assert error and error["kind"] in kinds.split() and all(it in error["message"] for it in texts), client.first
        assert SECRET not in error["message"], error
        await ended(client.process)

    async def instance(self, **wanted: object) -> Any:
        async def look() -> Any:
            items = (await self.cluster.call("GET", f"instances/{self.namespace}/-"))["items"]
            return next((it for it in items if it["name"] == wanted.get("name", self.env["CONFMAN_INSTANCE"])), {})

        return await until(f"an instance with {wanted}", look, lambda it: wanted.items() <= it.items())

    async def roll_out(self, value: object, stages: str = "100%", *options: object, key: str = "pool.size") -> str:
        change = await self.cluster.command(
            "set", self.namespace, key, value, "--propose", "Test", "--rollout", stages, *options
        )
        host, path = next(iter(self.cluster.running)), f"/api/v1/changes/{change['id']}"

        async def publish() -> Any:
            response = await http(host, "POST", f"{path}/publish", {"digest": change["digest"]}, secrets.token_hex())
            return response, await self.cluster.call("GET", f"changes/{change['id']}")

        # It is refused while all workers of the only instance are being replaced.
        await until("the start of the rollout", publish, lambda seen: seen[1]["revision"] != change["revision"])
        return str(change["id"])

    async def is_aborted(self, change: str, cause: str) -> None:
        draft = await self.change_is(change, "draft")
        assert cause in draft["notice"], draft
        assert (await self.cluster.call("GET", f"config/{self.namespace}/-/pool.size"))["value"] == "1"

    async def change_is(self, change: str, state: str) -> Any:
        ends = (state, "draft", "published")
        found = await until(
            state, lambda: self.cluster.call("GET", f"changes/{change}"), lambda it: it["state"] in ends
        )
        assert found["state"] == state, found
        return found
