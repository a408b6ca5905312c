"""Keys that an application reads only at its start."""

import asyncio
import time

from ..processes import until
from ..trial import Client, Trial, scenario, size_of


async def waits_for(t: Trial, client: Client, *keys: str) -> None:
    state = await until(f"the keys {keys}", client.ask, lambda it: it["needsRestart"] == list(keys))
    assert state["current"] == (not keys), state
    await (t.instance(status="outdated", needsRestart=list(keys)) if keys else t.instance(status="current"))


@scenario()
async def patterns_name_the_keys_that_need_a_restart(t: Trial) -> None:
    await t.set("tls", '{"ca": "a"}', "json")
    await t.set("db.url", "a")
    client = await t.start_current(restartKeys=["db", "*_PORT", "tls.ca", "a+b"])
    for key in ["dbx", "HTTP_PORTS", "aab"]:
        await t.set(key, "new")
    await t.resize(2)
    await client.has(2)

    await t.set("tls", '{"ca": "b"}', "json")
    await t.set("HTTP_PORT", "1")
    await t.cluster.call("DELETE", f"config/{t.namespace}/-/db.url")
    await waits_for(t, client, "HTTP_PORT", "db.url", "tls")

    await t.set("tls", '{"ca": "a"}', "json")
    await t.cluster.call("DELETE", f"config/{t.namespace}/-/HTTP_PORT")
    await t.set("db.url", "a")
    await waits_for(t, client)


@scenario()
async def a_rollout_waits_for_the_restart_of_its_canary(t: Trial) -> None:
    client = await t.start_current(restartKeys=["pool.*"])
    change = await t.roll_out(2, "100%:1s")
    await waits_for(t, client, "pool.size")
    await asyncio.sleep(3)
    assert (await t.cluster.call("GET", f"changes/{change}"))["state"] != "published"
    await client.end()
    assert size_of((await t.start(restartKeys=["pool.*"])).first["value"]) == 2
    await t.change_is(change, "published")


@scenario()
async def an_instance_with_a_new_name_starts_as_the_canary(t: Trial) -> None:
    client = await t.start_current(restartKeys=["pool.*"])
    change = await t.roll_out(2, "100%:1s")
    await waits_for(t, client, "pool.size")
    await client.end()
    t.env["CONFMAN_INSTANCE"] = "two"
    # A leader that is slow to pick it causes one more restart.
    client = await t.start(restartKeys=["pool.*"])
    if size_of(client.first["value"]) == 1:
        await waits_for(t, client, "pool.size")
        await client.end()
        await t.start(restartKeys=["pool.*"])
    await t.change_is(change, "published")


@scenario()
async def a_canary_that_runs_an_aborted_value_needs_a_restart(t: Trial) -> None:
    client = await t.start_current(restartKeys=["pool.*"])
    change = await t.roll_out(2, "100%:10m")
    await waits_for(t, client, "pool.size")
    await client.end()
    client = await t.start_current(restartKeys=["pool.*"])
    await t.cluster.command("change", "abort", change)
    await waits_for(t, client, "pool.size")
    problems = (await t.cluster.call("GET", f"recent?namespace={t.namespace}"))["problems"]
    assert [it["keys"] for it in problems if it["kind"] == "needs-restart"] == [["pool.size"]], problems


@scenario()
async def a_start_from_the_cache_needs_a_restart_for_newer_values(t: Trial) -> None:
    await t.value(cache="cache")
    await t.resize(2)
    t.fault("down")
    client = await t.start(cache="cache", timeout="1s", restartKeys=["pool.size"])
    t.fault(None)
    await waits_for(t, client, "pool.size")


@scenario("sdk")
async def another_type_needs_a_restart(t: Trial) -> None:
    await t.set("port", "1", "number")
    client = await t.start_current(restartKeys=["port"])
    await t.set("port", "1", "json")
    await waits_for(t, client, "port")


@scenario("sdk")
async def a_report_has_the_first_twenty_restart_keys(t: Trial) -> None:
    await t.start_current(restartKeys=["db"])
    keys = [f"db.key{number:02}" for number in range(21)]
    for key in reversed(keys):
        await t.set(key, "new")
    await t.reported(needsRestart=keys[:20])


@scenario("sdk")
async def the_wait_for_a_restart_does_not_count_for_a_rollout(t: Trial) -> None:
    client = await t.start_current(restartKeys=["db"])
    await t.roll_out(2, "100%:10m")
    await client.has(2)
    await t.set("db", "new")
    await waits_for(t, client, "db")
    await asyncio.sleep(3)
    began = time.monotonic()
    await t.cluster.call("DELETE", f"config/{t.namespace}/-/db")
    await waits_for(t, client)
    applied = (await t.reports())[-1]["applied"]
    assert applied["forMs"] <= 1000 * (time.monotonic() - began), applied


@scenario("sdk")
async def with_restart_keys_the_first_poll_waits(t: Trial) -> None:
    await t.start(restartKeys=["pool.*"])
    lines = [line for proxy in t.proxies for line in proxy.requests.splitlines()]
    assert any(b"linearizable" in line and b"wait=" in line for line in lines), lines


@scenario("sdk")
async def with_restart_keys_the_cache_does_not_shorten_the_timeout(t: Trial) -> None:
    await t.value(cache="cache")
    t.fault("hang")
    began = time.monotonic()
    await t.start(cache="cache", timeout="10s", restartKeys=["pool.*"])
    assert time.monotonic() - began > 9
