"""Applications under a supervisor and under gunicorn."""

import asyncio
import sys
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

from .cluster import PORT, http, own_host
from .processes import until
from .trial import Client, Trial, size_of

# Gets a process, the name of its instance, and the size that it runs.
Behaviour = Callable[[Client, str, object], Awaitable[object]]
STEP_S = 0.5
# A hook that imported the application at once would preload it.
HOOKS = """
def post_worker_init(worker): __import__("workers").post_worker_init(worker)
def pre_request(worker, request): __import__("workers").pre_request(worker, request)
"""


class Fleet:
    """Instances that act twice a second, and are started again when they end. Each has its name as the label `host`."""

    def __init__(self, trial: Trial, behave: Behaviour) -> None:
        self._trial, self._behave = trial, behave
        self._sizes: dict[str, object] = {}
        self.reached: set[str] = set()
        """The instances that have run another size than 1."""

    async def start(self, *names: str) -> Fleet:
        for name in names:
            self._sizes[name] = None
            self._trial.background(self._supervise(name))
        for name in names:
            await self._trial.instance(name=name, status="current")
        return self

    async def runs(self, size: int) -> None:
        await until(f"the size {size}", lambda: asyncio.sleep(0, set(self._sizes.values())), lambda it: it == {size})

    async def _supervise(self, name: str) -> None:
        while True:
            client = await self._trial.start(env={"CONFMAN_INSTANCE": name, "CONFMAN_INSTANCE_LABELS": f"host={name}"})
            while client.process.returncode is None:
                size = self._sizes[name] = size_of((await client.ask())["value"])
                if size != 1:
                    self.reached.add(name)
                await self._behave(client, name, size)
                await asyncio.sleep(STEP_S)


class Gunicorn:
    """One instance that gets two requests a second."""

    def __init__(self, trial: Trial) -> None:
        self._trial, self._host = trial, own_host()
        self.responses: list[Any] = []

    async def start(self, options: str, failure: str = "", workers: int = 2) -> Gunicorn:
        t = self._trial
        (t.path / "gunicorn.conf.py").write_text(HOOKS)
        env = {**t.env, "PYTHONPATH": str(Path(t.adapter.command[-1]).parent), "NAMESPACE": t.namespace}
        command = f"-m gunicorn --workers {workers} --timeout 0 --bind {self._host}:{PORT} {options} workers:app"
        await t.folder.spawn(sys.executable, *command.split(), env={**env, "FAILURE": failure})
        await t.instance(status="current", processes=workers + ("--preload" in options))
        t.background(self._request())
        return self

    async def serves(self, size: int) -> None:
        before = len(self.responses)
        await until(
            f"a response with the size {size}",
            lambda: asyncio.sleep(0, self.responses[before:]),
            lambda seen: size in map(size_of, seen),
        )

    async def _request(self) -> None:
        while True:
            status, body = await http(self._host, "GET", "/")
            if status == 200:
                self.responses.append(body)
            await asyncio.sleep(STEP_S)
