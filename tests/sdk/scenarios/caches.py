"""Starts while the cluster is away."""

import json

from ..cluster import ADMIN
from ..trial import SECRET, Trial, scenario, size_of


async def fill(t: Trial, **options: object) -> None:
    await (await t.start_current(cache="cache", **options)).end()


@scenario()
async def it_starts_from_the_cache_and_catches_up(t: Trial) -> None:
    await fill(t)
    assert (t.path / "cache").stat().st_mode & 0o077 == 0
    await t.resize(2)
    t.fault("hang")
    client = await t.start(cache="cache", timeout="4s")
    assert size_of(client.first["value"]) == 1 and not client.first["current"], client.first
    await client.warns("unavailable")
    t.fault(None)
    await client.has(2)
    await t.resize(0)
    await client.warns("misfit")
    await client.end()
    t.fault("down")
    assert size_of(await t.value(cache="cache", timeout="1s")) == 2


@scenario()
async def it_shares_the_cache_with_the_commands(t: Trial) -> None:
    await t.set("a.b.c", '😀\u2028"\n', labels={"nested.joined": "2"})
    render = ["render", "--namespace", t.namespace, "--format", "json", "--nested", "--out"]
    await t.confman(*render, "first.json", "--cache", "theirs")
    await fill(t)
    t.fault("down")
    await t.confman(*render, "second.json", "--cache", "cache", "--timeout", "1s")
    first, second = (json.loads((t.path / name).read_text()) for name in ["first.json", "second.json"])
    assert first == second == await t.value(cache="theirs", timeout="1s")


@scenario()
async def a_damaged_or_foreign_cache_starts_nothing(t: Trial) -> None:
    await fill(t)
    t.fault("down")
    await t.fails("unavailable", "another selection", cache="cache", timeout="1s", own=True)
    good = (t.path / "cache").read_bytes()
    for damaged in [good.replace(b'"1"', b'"7"'), good[:-9]]:
        (t.path / "cache").write_bytes(damaged)
        await t.fails("unavailable", "damaged", cache="cache", timeout="1s")
    t.fault(None)
    await fill(t)
    t.fault("down")
    t.env["CONFMAN_ADDRESS"] = t.proxies[0].url.replace("127.0.0.1", "localhost")
    await t.fails("unavailable", "another cluster", cache="cache", timeout="1s")


@scenario()
async def the_cache_keeps_secrets_only_on_request(t: Trial) -> None:
    t.use_key(ADMIN)
    await t.set("password", SECRET, secret=True)
    await fill(t, cacheSecrets=True)
    await (await t.start(cache="without")).warns("cache")
    t.fault("down")
    await t.fails("unavailable", "password", cache="without", timeout="1s")
    assert (await t.value(cache="cache", timeout="1s"))["password"] == SECRET


@scenario()
async def a_cache_that_cannot_be_written_is_a_warning(t: Trial) -> None:
    client = await t.start(cache="no/such/folder")
    await client.warns("cache")
    await t.resize(2)
    await client.has(2)
