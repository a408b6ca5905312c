"""An HTTP client on the host of its node, so that faults between nodes do not affect it."""

import asyncio
import json
import socket
import ssl
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from .network import Network, address

API = "/api/v1"
PORT = 7400
KEY = "the-key-of-the-chaos-test"
# Longer than the node's own timeouts.
TIMEOUT_S = 8


@dataclass
class Response:
    """The status is 0 if there was no response."""

    status: int
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""

    def is_ok(self) -> bool:
        return 200 <= self.status < 300

    def json(self) -> Any:
        return json.loads(self.body)

    def __str__(self) -> str:
        return f"{self.status or 'no response'} {self.body[:300].decode(errors='replace')}"


class Client:
    """One connection, for one request at a time. It never repeats a request."""

    def __init__(self, network: Network, node: int, tls: ssl.SSLContext | None) -> None:
        self.network, self.node, self.tls = network, node, tls
        self.writer: asyncio.StreamWriter | None = None
        self.reader = asyncio.StreamReader()
        self.wants_redirects = False

    async def call(self, method: str, path: str, body: object = None, timeout_s: float = TIMEOUT_S) -> Response:
        try:
            async with asyncio.timeout(timeout_s):
                response = await self.send(method, path, body, "application/json")
                response.body = b"".join([piece async for piece in self.pieces(response)])
                return response
        except (OSError, EOFError) as error:
            self.close()
            return Response(0, body=repr(error).encode())

    async def events(self, path: str) -> AsyncIterator[dict[str, str]]:
        """Yields the fields of each server-sent event, until the stream ends or breaks."""
        with suppress(OSError, EOFError):
            response, rest = await self.send("GET", path, None, "text/event-stream"), b""
            async for piece in self.pieces(response):
                *messages, rest = (rest + piece).split(b"\n\n")
                for message in messages:
                    yield fields(message.decode().splitlines())
        self.close()

    def close(self) -> None:
        if self.writer:
            self.writer.transport.abort()
        self.writer = None

    async def connect(self) -> asyncio.StreamWriter:
        self.close()
        with self.network.on(self.node):
            connection = socket.socket(proto=socket.IPPROTO_TCP)
        connection.setblocking(False)
        try:
            await asyncio.get_running_loop().sock_connect(connection, (address(self.node), PORT))
        except BaseException:
            connection.close()
            raise
        name = address(self.node) if self.tls else None
        self.reader, self.writer = await asyncio.open_connection(sock=connection, ssl=self.tls, server_hostname=name)
        return self.writer

    async def send(self, method: str, path: str, body: object, accept: str) -> Response:
        writer = self.writer if self.writer and not self.reader.at_eof() else await self.connect()
        content = "" if body is None else json.dumps(body)
        # A follower forwards writes that have `Authorization`.
        credential = f"X-API-Key: {KEY}" if self.wants_redirects else f"Authorization: Bearer {KEY}"
        head = f"{method} {path} HTTP/1.1\r\nHost: {address(self.node)}:{PORT}\r\n{credential}\r\n"
        if content:
            head += f"Content-Type: application/json\r\nContent-Length: {len(content)}\r\n"
        writer.write(f"{head}Accept: {accept}\r\n\r\n{content}".encode())
        status, *headers = (await self.reader.readuntil(b"\r\n\r\n")).decode().splitlines()
        return Response(int(status.split()[1]), fields(headers))

    async def pieces(self, response: Response) -> AsyncIterator[bytes]:
        if "transfer-encoding" in response.headers:
            while size := int(await self.reader.readuntil(b"\r\n"), 16):
                yield (await self.reader.readexactly(size + 2))[:size]
            await self.reader.readexactly(2)
        else:
            yield await self.reader.readexactly(int(response.headers.get("content-length", 0)))


def fields(lines: list[str]) -> dict[str, str]:
    return {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
