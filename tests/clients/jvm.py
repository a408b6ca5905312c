"""Controls the Spring applications of spring/Probe.java."""

import json
import secrets
import shutil
from asyncio.subprocess import Process
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sdk.processes import Folder, read_line

from . import manual

# Shortens the start of an application that is only read once.
LAZY = "--spring.main.lazy-initialization=true"


class SpringError(Exception):
    """An exception of the application, with its causes."""


@dataclass
class Application:
    process: Process
    name: str

    async def call(self, action: str, *arguments: str) -> Any:
        request = {"application": self.name, "action": action, "arguments": arguments}
        assert self.process.stdin
        self.process.stdin.write(json.dumps(request).encode() + b"\n")
        try:
            response = json.loads(await read_line(self.process))
        except TimeoutError:
            # The late response would be taken for that of the next request.
            self.process.kill()
            await self.process.wait()
            raise
        if "error" in response:
            raise SpringError(response["error"])
        return response["result"]

    async def refresh(self) -> None:
        await self.call("refresh")

    async def bean(self, name: str = "scoped") -> Any:
        """The fields of a bean of Shop.java that are not null."""
        return await self.call("bean", name)

    async def expect(self, **fields: object) -> None:
        bean = await self.bean()
        assert bean == fields, f"the bean has {bean}, wanted {fields}. Sources: {await self.call('sources')}"


class Jvm:
    """All scenarios share one, because it takes much longer to start than an application."""

    def __init__(self, folder: Folder, class_path: str, boot: str, authority: Path) -> None:
        self.folder = folder
        self.class_path = class_path
        self.boot = boot
        self.authority = authority
        self._process: Process | None = None
        self._applications: list[Application] = []

    async def _spawn(self) -> Process:
        """Starts Java with the trust store of connect.md."""
        java = shutil.which("java")
        assert java, "java is not installed"
        variables = {"JAVA_HOME": str(Path(java).resolve().parents[1]), "CONFMAN_CA": str(self.authority)}
        script = manual.blocks("connect.md", "Spring Cloud Config", "console")[0]
        script = manual.replace(script, "$ java", "exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
        script = manual.replace(script, "-jar shop.jar", "probe.Probe")
        script = script.replace("$ ", "")
        return await self.folder.spawn("sh", "-ec", script, env=variables | {"CLASSPATH": self.class_path})

    async def start(self, files: dict[str, str], *arguments: str) -> Application:
        """Starts an application with these configuration files."""
        if not self._process or self._process.returncode is not None:
            self._process = await self._spawn()
        application = Application(self._process, secrets.token_hex(8))
        home = self.folder.path / application.name
        home.mkdir()
        for name, text in files.items():
            (home / name).write_text(text)
        location = f"--spring.config.location=file:{home}/"
        await application.call("start", location, "--spring.main.banner-mode=off", *arguments)
        self._applications.append(application)
        return application

    async def start_from_file(self, name: str, text: str) -> Application:
        """Starts an application without a server."""
        clients = ["--spring.cloud.config.enabled=false", "--spring.cloud.consul.enabled=false"]
        return await self.start({name: text}, LAZY, *clients)

    async def stop_applications(self) -> None:
        while self._applications:
            application = self._applications.pop()
            if application.process.returncode is None:
                await application.call("stop")
