"""Starts processes, and waits for conditions."""

import asyncio
import os
import signal
import time
from asyncio.subprocess import PIPE, Process
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Only a failing scenario waits this long.
PATIENCE_S = float(os.environ.get("CONFMAN_PATIENCE_S", "120"))


async def until[T](what: str, look: Callable[[], Awaitable[T]], holds: Callable[[T], object] = bool) -> T:
    deadline, pause_s = time.monotonic() + PATIENCE_S, 0.02
    while not holds(seen := await look()):
        assert time.monotonic() < deadline, f"waited for {what}, and last saw {seen}"
        await asyncio.sleep(pause_s := min(1, pause_s * 1.3))
    return seen


class Folder:
    """The home and working directory of some processes. They inherit no variable but PATH."""

    def __init__(self, path: Path) -> None:
        path.mkdir(parents=True)
        self.path = path
        self._processes: list[Process] = []

    async def spawn(self, *command: object, env: Mapping[str, str] | None = None, log: str = "stderr") -> Process:
        env = {"PATH": os.environ["PATH"], "HOME": str(self.path), **(env or {})}
        with (self.path / log).open("ab") as file:
            process = await asyncio.create_subprocess_exec(
                *map(str, command),
                cwd=self.path,
                env=env,
                stdin=PIPE,
                stdout=PIPE,
                stderr=file,
                limit=2**24,
                process_group=0,
            )
        self._processes.append(process)
        return process

    async def run(self, *command: object, env: Mapping[str, str] | None = None) -> str:
        process = await self.spawn(*command, env=env)
        output, _ = await asyncio.wait_for(process.communicate(), 2 * PATIENCE_S)
        assert process.returncode == 0, f"{command} ended with {process.returncode}: {output.decode()}\n{self.stderr()}"
        return output.decode()

    def stderr(self) -> str:
        file = self.path / "stderr"
        return file.read_text(errors="replace") if file.exists() else ""

    async def close(self) -> None:
        running = [process for process in self._processes if process.returncode is None]
        for process in running:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        for process in running:
            await process.communicate()


async def read_line(process: Process) -> str:
    assert process.stdout
    line = await asyncio.wait_for(process.stdout.readline(), PATIENCE_S)
    assert line, f"the process has ended with {await process.wait()}"
    return line.decode().strip()


async def ended(process: Process) -> int:
    return await asyncio.wait_for(process.wait(), PATIENCE_S)
