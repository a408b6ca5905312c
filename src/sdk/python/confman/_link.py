"""One connection to a node, whose requests another thread can cancel."""

import http.client
import json
import os
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from socket import SHUT_RDWR, socket
from typing import Any

from ._connection import Connection
from ._errors import ConfmanError


@dataclass(repr=False)
class Response:
    status: int
    body: dict[str, Any]
    headers: http.client.HTTPMessage


class Link:
    def __init__(self, connection: Connection, address: str) -> None:
        self.address, self._connection = address, connection
        scheme, host = address.split("://")
        self._http = (
            http.client.HTTPSConnection(host, context=connection.tls)
            if scheme == "https"
            else http.client.HTTPConnection(host)
        )
        self._is_busy = self._is_closed = False
        self.status = self.retry_after_s = 0
        """The status of the last response, and the pause that it has asked for."""

    def request(self, path: str, body: object, idle_s: float) -> Response:
        """A POST, or a GET if there is no body."""
        headers = {"Content-Type": "application/json", "Accept": "application/json"}
        if self._connection.key:
            headers["X-API-Key"] = self._connection.key
        data = None if body is None else json.dumps(body, ensure_ascii=False).encode(errors="replace")
        self.status = 0
        try:
            self._http.timeout = idle_s
            if not self._http.sock and not self._is_closed:
                self._http.connect()
            if self._is_closed:
                raise ConnectionAbortedError
            self._http.sock.settimeout(idle_s)
            self._http.request("POST" if data else "GET", path, data, headers)
            with self._http.getresponse() as response:
                content, pause = response.read(), response.getheader("Retry-After", "")
            self.status, self.retry_after_s = response.status, int(pause) if pause.isdecimal() else 0
            return Response(response.status, json_object(content), response.headers)
        except OSError as error:
            why = str(error)
        except http.client.HTTPException:
            # It holds a part of the response.
            why = "incomplete response"
        raise ConfmanError("unavailable", f"{self.address}: {why}")

    def begin(self, work: Callable[[Link], object], done: Callable[[tuple[Link, object]], None]) -> None:
        """Runs requests in a thread, so that neither DNS nor a trickling response can hold the caller."""

        def run() -> None:
            try:
                result = work(self)
            except ConfmanError as error:
                result = error.with_traceback(None)
            except LookupError, TypeError, ValueError, AttributeError:
                result = ConfmanError("unavailable", f"{self.address}: the response is not from a Confman node")
            self._is_busy = False
            if self._is_closed:
                self.close()
            done((self, result))

        self._is_busy = True
        threading.Thread(target=run, name="confman-request", daemon=True).start()

    def close(self) -> None:
        self._is_closed = True
        with suppress(OSError):
            if not self._is_busy:
                self._http.close()
            elif sock := self._http.sock:
                # This wakes the thread, which closes the socket. The method of SSLSocket would switch TLS off first.
                # gevent replaces both classes.
                (socket if isinstance(sock, socket) else type(sock)).shutdown(sock, SHUT_RDWR)

    def abandon(self) -> None:
        """Closes a child's copy of the socket. It takes no lock, and does not disturb the parent."""
        self._is_closed = True
        if sock := self._http.sock:
            with suppress(OSError):
                os.close(sock.detach())


def json_object(content: bytes) -> dict[str, Any]:
    with suppress(ValueError):
        if isinstance(body := json.loads(content), dict):
            return body
    return {}
