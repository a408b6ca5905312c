"""Bad values (b) that a rollout must stop, and good ones (g) that it must publish.

The new size is 2. A bad value gets a stage that never passes, so only evidence can end its rollout. Most of the time
goes into waiting for the clocks of the leader.
"""

import asyncio

from ..fleet import Fleet, Gunicorn
from ..processes import ended, until
from ..trial import Client, Trial, scenario, size_of

# Enough for the leader to learn how the instances do on published values.
PAST_S = 20
# Enough for the windows of requests, or the vanished processes, that would abort a bad value.
BAKE = "40s"


async def is_stopped(t: Trial, stages: str, cause: str, size: int = 2) -> None:
    await t.is_aborted(await t.roll_out(size, stages), cause)


async def has_healed(fleet: Fleet) -> None:
    await fleet.runs(1)
    assert len(fleet.reached) == 1, fleet.reached


async def serve(client: Client, failed_percent: int) -> None:
    await client.ask("record", ok=20 - failed_percent // 5, failed=failed_percent // 5)


@scenario("sdk")
async def b2_parse_or_the_application_rejects(t: Trial) -> None:
    async def behave(client: Client, _name: str, size: object) -> None:
        if size == 2:
            await client.ask("reject", reason="no pool")

    fleet = await Fleet(t, behave).start("a", "b")
    await is_stopped(t, "50%:1h", "reject", size=0)
    await is_stopped(t, "50%:1h", "reject")
    await has_healed(fleet)


@scenario("sdk")
async def b3_a_process_crashes_at_each_start(t: Trial) -> None:
    async def behave(client: Client, _name: str, size: object) -> None:
        if size == 2:
            await client.end("crash")

    fleet = await Fleet(t, behave).start("a", "b")
    await is_stopped(t, "50%", "crashed")
    await has_healed(fleet)


@scenario("sdk")
async def b4_a_process_crashes_once(t: Trial) -> None:
    codes: list[int] = []

    async def behave(client: Client, _name: str, size: object) -> None:
        if size == 2 and not codes:
            codes.append(await client.end("crash"))

    fleet = await Fleet(t, behave).start("a", "b")
    await is_stopped(t, "50%:1h", "crashed")
    await has_healed(fleet)


@scenario("sdk", is_long=True)
async def b5_a_process_is_killed_again_and_again(t: Trial) -> None:
    async def behave(client: Client, _name: str, size: object) -> None:
        if size == 2:
            client.process.kill()
            await ended(client.process)
            await asyncio.sleep(3)

    fleet = await Fleet(t, behave).start("a", "b")
    await is_stopped(t, "50%", "vanished")
    await has_healed(fleet)


async def workers_fail(t: Trial, options: str, failure: str, cause: str) -> None:
    server = await Gunicorn(t).start(options, failure)
    await is_stopped(t, "100%:1h", cause)
    # gunicorn gives up if a worker cannot boot.
    if failure != "boot":
        await server.serves(1)


@scenario("gunicorn")
async def b6_preloaded_workers_crash(t: Trial) -> None:
    await workers_fail(t, "--preload", "crash", "crashed")


@scenario("gunicorn")
async def b6_workers_crash(t: Trial) -> None:
    await workers_fail(t, "", "crash", "crashed")


@scenario("gunicorn")
async def b6_preloaded_workers_fail_to_boot(t: Trial) -> None:
    await workers_fail(t, "--preload", "boot", "crashed")


@scenario("gunicorn")
async def b6_workers_fail_to_boot(t: Trial) -> None:
    await workers_fail(t, "", "boot", "crashed")


@scenario("gunicorn", is_long=True)
async def b6_preloaded_workers_hang(t: Trial) -> None:
    await workers_fail(t, "--preload --timeout 15", "hang", "crashed")


@scenario("gunicorn", is_long=True)
async def b6_workers_hang(t: Trial) -> None:
    await workers_fail(t, "--timeout 15", "hang", "crashed")


@scenario("gunicorn", is_long=True)
async def b6_preloaded_workers_are_killed(t: Trial) -> None:
    await workers_fail(t, "--preload", "kill", "vanished")


@scenario(is_long=True)
async def b7_requests_fail(t: Trial) -> None:
    fleet = await Fleet(t, lambda client, _, size: serve(client, 30 if size == 2 else 0)).start("a", "b")
    await is_stopped(t, "50%:100s,50%", "requests")
    await has_healed(fleet)


async def workers_are_recycled(t: Trial, options: str, workers: int = 2) -> None:
    server = await Gunicorn(t).start(options, workers=workers)
    await t.change_is(await t.roll_out(2, "100%:30s"), "published")
    assert len({it["pid"] for it in server.responses if size_of(it) == 2}) > workers, server.responses
    assert not any(report.get("crashed") for report in await t.reports())


@scenario("gunicorn", is_long=True)
async def g5_workers_are_recycled(t: Trial) -> None:
    await workers_are_recycled(t, "--max-requests 8")


@scenario("gunicorn", is_long=True)
async def g5_the_only_worker_is_recycled(t: Trial) -> None:
    await workers_are_recycled(t, "--max-requests 12", workers=1)


@scenario("gunicorn", is_long=True)
async def g5_preloaded_workers_are_recycled(t: Trial) -> None:
    await workers_are_recycled(t, "--max-requests 8 --preload")


@scenario("python", is_long=True)
async def g5_workers_leave_without_a_goodbye(t: Trial) -> None:
    await t.folder.spawn(*t.adapter.program("workers"), env={**t.env, "NAMESPACE": t.namespace})
    await until("a past of several workers", t.reports, lambda seen: len({it["process"] for it in seen}) > 7)
    await t.change_is(await t.roll_out(2, f"100%:{BAKE}"), "published")


@scenario("python", is_long=True)
async def g6_the_canary_is_a_sick_host(t: Trial) -> None:
    fleet = await Fleet(t, lambda client, name, _: serve(client, 25 if name == "sick" else 0)).start("sick", "b", "c")
    await asyncio.sleep(PAST_S)
    await t.change_is(await t.roll_out(2, f"30%:{BAKE}:host=sick"), "published")
    await fleet.runs(2)


@scenario("python", is_long=True)
async def g7_a_database_is_down(t: Trial) -> None:
    # The outage begins at the worst moment: when the canary gets the value.
    fleet: Fleet = Fleet(t, lambda client, *_: serve(client, 40 if fleet.reached else 0))
    await fleet.start("a", "b", "c")
    await asyncio.sleep(PAST_S)
    await t.change_is(await t.roll_out(2, f"30%:{BAKE}"), "published")
    await fleet.runs(2)


@scenario("python", is_long=True)
async def a_stage_waits_for_its_min_outcomes(t: Trial) -> None:
    client = await t.start_current()
    # Requests on published values do not count.
    await client.ask("record", ok=500, failed=0)
    await until("a report of them", t.reports, lambda seen: "outcomes" in seen[-1])
    change = await t.roll_out(2, "100%:1s", "--rollout-min-outcomes", 100)

    async def runs_for(ms: int) -> None:
        await until(
            f"{ms} ms on the overlay",
            t.reports,
            lambda seen: any("rollout" in it.get("applied", {}) and it["applied"]["forMs"] > ms for it in seen),
        )

    await runs_for(1000)
    await client.ask("record", ok=60, failed=0)
    await runs_for(15000)
    await t.change_is(change, "scheduled")
    await client.ask("record", ok=60, failed=0)
    await t.change_is(change, "published")
