"""The client as a canary."""

import re

from ..processes import until
from ..trial import Trial, scenario, size_of


@scenario()
async def a_good_rollout_passes(t: Trial) -> None:
    t.env["CONFMAN_INSTANCE_LABELS"] = " zone = a,,tier=web"
    client = await t.start_current()
    await t.change_is(await t.roll_out(2, "100%:1s:zone=a"), "published")
    await t.instance(status="current", labels={"zone": "a", "tier": "web"})
    assert (await client.has(2))["changes"] == [{"pool": {"size": 2}}]


@scenario()
async def a_misfit_aborts_its_rollout(t: Trial) -> None:
    client = await t.start_current()
    await t.change_is(await t.roll_out(0), "draft")
    assert not (await client.has(1))["changes"]
    await t.instance(status="current")


@scenario()
async def a_start_on_a_bad_overlay_gets_the_published_values(t: Trial) -> None:
    # The `parse` of the adapter does not check flat values.
    await t.start_current(flat=True)
    change = await t.roll_out(0)
    rollout = (await t.cluster.call("GET", f"changes/{change}"))["progress"]["rollout"]
    await t.instance(rollout=rollout)
    assert size_of((await t.start()).first["value"]) == 1
    await t.change_is(change, "draft")


@scenario()
async def a_canary_heals_itself_and_caches_no_overlay(t: Trial) -> None:
    client = await t.start_current(cache="cache")
    change = await t.roll_out(2)
    await client.has(2)
    t.fault("down")
    await client.ask("reject", reason="too many connections")
    await client.has(1, current=None)
    assert size_of(await t.value(cache="cache", timeout="1s")) == 1
    t.fault(None)
    await t.change_is(change, "draft")
    assert list(map(size_of, (await client.has(1))["changes"])).count(2) <= 1


@scenario()
async def a_rejection_removes_the_keys_that_an_overlay_adds(t: Trial) -> None:
    await t.start_current()
    change = await t.roll_out("new", key="added")
    await t.instance(rollout=(await t.cluster.call("GET", f"changes/{change}"))["progress"]["rollout"])
    client = await t.start_current()
    t.fault("down")
    await client.ask("reject", reason="unknown key")
    await until("the published value", client.ask, lambda it: it["value"] == {"pool": {"size": 1}})


@scenario()
async def a_rejected_published_value_stays(t: Trial) -> None:
    client = await t.start_current()
    await client.ask("reject", reason="too small")
    assert (await t.instance(status="rejected"))["rejected"]["error"] == "too small"
    await client.has(1, current=None)
    await t.resize(2)
    await t.instance(status="current")


@scenario()
async def a_canary_logs_which_key_it_rejects(t: Trial) -> None:
    client = await t.start_current()

    async def log() -> str:
        return str((await client.ask())["errors"]) + t.folder.stderr()

    await t.change_is(await t.roll_out(0), "draft")
    await until("a warning of the misfit", log, lambda text: re.search(r"rejects.*pool\.size", text))
    await t.roll_out("new", key="pool.name")
    await until("the overlay", client.ask, lambda it: "name" in it["value"]["pool"])
    await client.ask("reject", reason="unknown")
    await until("a warning of the rejection", log, lambda text: re.search(r"rejects.*pool\.name", text))
