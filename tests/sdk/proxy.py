"""A proxy for one node, which damages responses on request."""

import asyncio
import json
import re
from asyncio import StreamReader, StreamWriter
from contextlib import closing, suppress
from typing import Any, Literal

from .cluster import PORT

# Bytes are a response to send instead.
# The proxy makes a node look like one of version 0.4.0 or 0.5.0 by its report level.
Fault = Literal["hang", "cut", "lag", "down", "0.4.0", "0.5.0"] | bytes | None
LAG_S = 0.4


class Proxy:
    def __init__(self, host: str) -> None:
        self.host = host
        self.fault: Fault = None
        self.faults = 0
        """How often a fault has hit."""
        self.requests = b""
        self._connections: dict[StreamWriter, asyncio.Task[None]] = {}

    async def listen(self) -> None:
        self._server = await asyncio.start_server(self._accept, "127.0.0.1", 0)
        self.url = f"http://127.0.0.1:{self._server.sockets[0].getsockname()[1]}"

    def set(self, fault: Fault) -> None:
        self.fault = fault
        if fault == "down":
            for writer in self._connections:
                writer.close()

    def reports(self) -> list[Any]:
        text, reports = self.requests.decode(errors="replace"), []
        # The head and the body of a request can arrive apart, with those of other connections between them.
        for start in re.finditer(r'(?<=[\n}])\{"', text):
            with suppress(ValueError):
                reports.append(json.JSONDecoder().raw_decode(text, start.start())[0])
        return reports

    def close(self) -> None:
        self._server.close()
        for task in self._connections.values():
            task.cancel()

    def _accept(self, reader: StreamReader, writer: StreamWriter) -> None:
        self._connections[writer] = asyncio.create_task(self._serve(reader, writer))

    async def _serve(self, reader: StreamReader, writer: StreamWriter) -> None:
        with suppress(OSError), closing(writer):
            if self.fault == "down":
                self.faults += 1
                return
            from_node, to_node = await asyncio.open_connection(self.host, PORT)
            await asyncio.gather(self._forward(reader, to_node), self._respond(from_node, writer))

    async def _forward(self, reader: StreamReader, writer: StreamWriter) -> None:
        with suppress(OSError), closing(writer):
            while data := await reader.read(2**20):
                self.requests += data
                writer.write(data)
                if b'"leaving"' in data or b'"crashed"' in data:
                    # A client waits only briefly for this response. A slow node must still get the report.
                    await writer.wait_closed()

    async def _respond(self, reader: StreamReader, writer: StreamWriter) -> None:
        with suppress(OSError), closing(writer):
            while data := await reader.read(2**20):
                fault = self.fault
                self.faults += fault is not None
                if fault == "hang":
                    await reader.read()
                    return
                if fault == "cut" or isinstance(fault, bytes):
                    writer.write(fault if isinstance(fault, bytes) else data[:-10])
                    return
                if fault in ("0.4.0", "0.5.0"):
                    header = b"x-confman-report-level: 5\r\n" if fault == "0.5.0" else b""
                    data = re.sub(rb"(?i)x-confman-report-level:.*\n", header, data)
                if fault == "lag":
                    # The pause is within a character, if there is one of several bytes.
                    middle = data.find(b"\xc3") + 1
                    writer.write(data[:middle])
                    data = await asyncio.sleep(LAG_S, data[middle:])
                writer.write(data)
