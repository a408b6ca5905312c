"""Shortens the many starts of JVMs, with class data sharing."""

import json

from .processes import read_line
from .trial import Client, Trial


def archiving(command: list[str]) -> list[str]:
    """The command that writes the archive which `command` reads. A JVM also runs without its archive."""
    return [word.replace("-XX:SharedArchiveFile=", "-XX:ArchiveClassesAtExit=") for word in command]


async def archive_classes(t: Trial) -> None:
    options = json.dumps({"namespace": t.namespace, "cache": "cache"})
    process = await t.folder.spawn(*archiving(t.adapter.command), options, env=t.env)
    client = Client(process, json.loads(await read_line(process)))
    assert "value" in client.first, client.first
    await t.resize(2)
    await client.has(2)
    assert await client.end() == 0
