"""Shortens the many starts of JVMs, with class data sharing."""

from dataclasses import replace

from .service import Service
from .trial import Trial


def archiving(command: list[str]) -> list[str]:
    """The command that writes the archive which `command` reads. A JVM also runs without its archive."""
    return [word.replace("-XX:SharedArchiveFile=", "-XX:ArchiveClassesAtExit=") for word in command]


async def archive_classes(t: Trial) -> None:
    t.adapter = replace(t.adapter, command=archiving(t.adapter.command), service=archiving(t.adapter.service))
    if t.adapter.service:
        service = await Service.start(t)
        await t.resize(2)
        await service.has(2)
        await service.stop()
    else:
        client = await t.start(cache="cache")
        await t.resize(2)
        await client.has(2)
        assert await client.end() == 0
