"""Starts applications with the recipe of connect.md for Spring Cloud Config."""

from sdk.cluster import PORT, READER

from . import manual
from .jvm import Application
from .trial import Trial

# Where no node hangs, a slow machine must not cause a timeout.
NO_TIMEOUTS = ("--spring.cloud.config.request-connect-timeout=0", "--spring.cloud.config.request-read-timeout=0")


def recipe(hosts: list[str]) -> str:
    """The properties for three hosts."""
    text = manual.blocks("connect.md", "Spring Cloud Config", "properties")[0]
    for number, host in enumerate(hosts, 1):
        text = manual.replace(text, f"10.0.0.{number}:7400", f"{host}:{PORT}")
    return text


async def start_with(trial: Trial, properties: str, *arguments: str, key: str = READER) -> Application:
    files = {"application.properties": properties}
    return await trial.jvm.start(files, f"--CONFMAN_KEY={key}", "--spring.cloud.consul.enabled=false", *arguments)


async def start(trial: Trial, profiles: str = "prod", *arguments: str, key: str = READER) -> Application:
    """Starts an application against a single node."""
    properties = recipe(trial.cluster.hosts * 3)
    active = [f"--spring.profiles.active={profiles}"] if profiles else []
    return await start_with(trial, properties, *NO_TIMEOUTS, *active, *arguments, key=key)
