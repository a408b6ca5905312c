"""Keys that an application reads only at its start."""

import asyncio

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
