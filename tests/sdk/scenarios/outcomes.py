"""The counters of `record`, and which nodes get them."""

from ..processes import until
from ..trial import Trial, scenario


@scenario()
async def outcomes_add_up_until_the_last_report(t: Trial) -> None:
    client = await t.start_current()
    assert not any("outcomes" in report for report in await t.reports())
    await client.ask("record", ok=3, failed=1)
    await t.resize(2)
    await t.reported(outcomes={"ok": 3, "failed": 1})
    await client.ask("record", ok=2, failed=0)
    await client.end()
    await t.reported(outcomes={"ok": 5, "failed": 1}, leaving=True)


@scenario()
async def outcomes_are_sent_only_after_the_header(t: Trial) -> None:
    t.fault("upgrading")
    client = await t.start_current()
    await client.ask("record", ok=1, failed=0)
    await t.resize(2)
    await t.instance(status="current")
    assert not any("outcomes" in report for report in await t.reports())
    t.fault(None)
    await t.resize(3)
    await t.reported(outcomes={"ok": 1, "failed": 0})
    t.fault("upgrading")
    await t.resize(4)
    await until("a report without outcomes", t.reports, lambda seen: "outcomes" not in seen[-1])


@scenario()
async def refused_outcomes_are_left_out(t: Trial) -> None:
    client = await t.start_current()
    await client.ask("record", ok=1, failed=0)
    t.fault("strict")
    for size in (2, 3):
        await t.resize(size)
        assert not (await client.has(size))["errors"]
        await t.instance(status="current")
    await t.reported(outcomes={"ok": 1, "failed": 0})
