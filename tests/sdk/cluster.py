"""Real nodes, on loopback addresses of their own."""

import asyncio
import json
import secrets
from asyncio.subprocess import Process
from contextlib import closing
from pathlib import Path
from typing import Any

from .processes import Folder, until

ADMIN, READER = "the-admin-key-of-the-sdk-contract", "the-reader-key-of-the-sdk-contract"
PORT = 17400


def own_host() -> str:
    return "127." + ".".join(str(1 + secrets.randbelow(254)) for _ in range(3))


async def http(host: str, method: str, path: str, body: object = None, token: str = "") -> tuple[int, Any]:
    """The status and the JSON. Without a response, the status is 0."""
    text = "" if body is None else json.dumps(body)
    head = f"{method} {path} HTTP/1.0\r\nHost: {host}\r\nAuthorization: Bearer {ADMIN}\r\n"
    head += f"Idempotency-Key: {token}\r\n" if token else "X-Confman-Consistency: linearizable\r\n"
    try:
        reader, writer = await asyncio.open_connection(host, PORT)
        with closing(writer):
            writer.write(f"{head}Content-Type: application/json\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
            status, _, content = (await asyncio.wait_for(reader.read(), 30)).partition(b"\r\n\r\n")
        return int(status[9:12]), json.loads(content or "null")
    except (OSError, ValueError) as error:
        return 0, error


class Cluster:
    def __init__(self, binary: Path, folder: Folder, count: int) -> None:
        self.binary, self.folder = binary, folder
        self.hosts = [own_host() for _ in range(count)]
        self.running: dict[str, Process] = {}

    async def create(self, settings: str = "", election_ms: int = 1000) -> None:
        await self.folder.run(self.binary, "secrets", "new-key", "master.key")
        members = [
            f'{{id={n}, peer="{it}:{PORT + 1}", url="http://{it}:{PORT}"}}' for n, it in enumerate(self.hosts, 1)
        ]
        for node, host in enumerate(self.hosts, 1):
            (self.folder.path / f"{host}.toml").write_text(f"""
                cluster = "contract"
                node = {node}
                dataDir = "{host}"
                members = [{", ".join(members)}]
                http.listen = "{host}:{PORT}"
                peer.secret = "the-secret-of-the-sdk-contract"
                secrets.keyFile = "master.key"
                rollouts = {{leaderWait = "0s", nodeWait = "0s"}}
                raft = {{heartbeat = "200ms", electionTimeoutMin = "600ms", electionTimeoutMax = "{election_ms}ms"}}
                auth.apiKeys = [{{name="a", role="admin", key="{ADMIN}"}}, {{name="r", role="reader", key="{READER}"}}]
                {settings}""")
        await self.start(*self.hosts)

    async def start(self, *hosts: str) -> None:
        for host in hosts:
            command = [self.binary, "serve", "--config", f"{host}.toml"]
            self.running[host] = await self.folder.spawn(*command, log=f"{host}.log")
        await self.converge()

    async def converge(self) -> None:
        """Waits until each running node offers polls, and has applied all writes."""

        async def look() -> list[tuple[int, Any]]:
            return [await http(host, "GET", "/api/v1/instances/any") for host in self.running]

        await until("nodes that offer polls", look, lambda seen: all(status == 200 for status, _ in seen))

    async def kill(self, host: str) -> None:
        process = self.running.pop(host)
        process.kill()
        await process.wait()

    async def call(self, method: str, path: str, body: object = None) -> Any:
        """Repeats a request during an election."""
        host, token = next(iter(self.running)), "" if method == "GET" else secrets.token_hex()
        status, response = await until(
            path, lambda: http(host, method, f"/api/v1/{path}", body, token), lambda seen: 0 < seen[0] < 500
        )
        assert status < 300, response
        return response

    async def command(self, *words: object) -> Any:
        env = {"CONFMAN_ADDRESS": ",".join(f"{host}:{PORT}" for host in self.running), "CONFMAN_KEY": ADMIN}
        return json.loads(await self.folder.run(self.binary, *words, "--timeout", "2m", "--output", "json", env=env))

    async def leader(self) -> str:
        groups = await until("a leader", lambda: self.call("GET", "groups"), lambda it: it["items"][0].get("leader"))
        return self.hosts[int(groups["items"][0]["leader"]) - 1]
