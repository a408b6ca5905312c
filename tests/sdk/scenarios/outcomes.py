"""The counters of `record`."""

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
async def outcomes_are_sent_before_any_response(t: Trial) -> None:
    await (await t.start_current(cache="cache")).end()
    t.fault(b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n")
    client = await t.start(cache="cache", timeout="1s")
    await client.ask("record", ok=1, failed=0)
    await t.reported(outcomes={"ok": 1, "failed": 0})
    t.fault(None)
    await client.has(1)
