"""Runs the web services in go/shop and spring, which are written as the guides show, and behave alike.

`GET /` responds with the values. A size below 1 fails validation. While the size is 2, `SHOP_FAILURE` does harm.
"""

import asyncio
from asyncio.subprocess import Process
from collections import defaultdict
from dataclasses import dataclass

from .cluster import PORT, http, own_host
from .processes import ended, until
from .trial import Trial, size_of

# One start at a time for each client. Several starts of Spring would leave no CPU for the other processes.
STARTS: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)


@dataclass
class Service:
    process: Process
    host: str

    @classmethod
    async def start(cls, t: Trial, name: str = "one", failure: str = "") -> Service:
        """Returns when the service responds, or has ended."""
        host = own_host()
        env = t.env | {
            "CONFMAN_INSTANCE": name,
            "SHOP_NAMESPACE": t.namespace,
            "SHOP_HOST": host,
            "SHOP_PORT": str(PORT),
            "SHOP_CACHE": f"{name}.cache",
            "SHOP_FAILURE": failure,
        }
        async with STARTS[t.adapter.name]:
            # Spring logs to standard output.
            process = await t.folder.spawn("sh", "-c", 'exec "$@" >&2', "sh", *t.adapter.service, env=env)
            service = cls(process, host)
            await until(f"the start of {name}", service.size, lambda size: size is not None or service.has_ended())
        return service

    def has_ended(self) -> bool:
        return self.process.returncode is not None

    async def size(self) -> object:
        """None if the request fails."""
        status, body = await http(self.host, "GET", "/")
        return size_of(body) if status == 200 else None

    async def has(self, size: int) -> None:
        await until(f"a response with the size {size}", self.size, lambda seen: seen == size or self.has_ended())
        assert not self.has_ended(), f"the service has ended with {self.process.returncode}"

    async def serve(self) -> None:
        """Sends about 20 requests a second, for ever."""
        while True:
            for _ in range(10):
                await self.size()
            await asyncio.sleep(0.5)

    async def stop(self) -> None:
        self.process.terminate()
        assert await ended(self.process) in (0, 143), self.process.returncode

    async def kill(self) -> None:
        self.process.kill()
        await ended(self.process)
