"""A real service in outages, and with the bad values (b) of fleets.py.

The service is the only instance, and its stage has no near deadline. So no verdict depends on how fast it starts.
"""

import asyncio

from ..processes import ended, until
from ..service import Service
from ..trial import Trial, scenario

# The leader needs two processes that have been silent for 15 s, and a successor of each.
RESTART_AFTER_S = 8
RESTARTS_MAX = 15


async def start_healthy(t: Trial, failure: str = "") -> Service:
    service = await Service.start(t, failure=failure)
    assert await service.size() == 1
    return service


async def start_canary(t: Trial, failure: str = "") -> Service:
    service = await start_healthy(t, failure)
    await t.instance(status="current")
    return service


async def said_no_goodbye(t: Trial) -> None:
    goodbyes = [report for report in await t.reports() if report.get("leaving")]
    assert not goodbyes, goodbyes


@scenario("service", is_long=True)
async def a_service_survives_the_leader_and_starts_from_its_cache(t: Trial) -> None:
    await t.own_cluster(3)
    # The service must be at the node that is killed.
    leader = await t.cluster.leader()
    for proxy in t.proxies:
        proxy.set(None if proxy.host == leader else "down")
    service = await start_canary(t)
    t.fault(None)
    await t.cluster.kill(leader)
    await t.resize(3)
    await service.has(3)
    await t.resize(0)
    await t.instance(status="rejected")
    assert await service.size() == 3
    await service.stop()

    for host in list(t.cluster.running):
        await t.cluster.kill(host)
    t.env["CONFMAN_TIMEOUT"] = "5s"
    service = await Service.start(t)
    assert await service.size() == 3
    await t.cluster.start(*t.cluster.hosts)
    await t.resize(4)
    await service.has(4)


@scenario("service", is_long=True)
async def b2_b7_a_service_refuses_a_value_and_fails_requests(t: Trial) -> None:
    service = await start_canary(t, "requests")
    await t.is_aborted(await t.roll_out(0, "100%:1h"), "pool.size")
    assert await service.size() == 1
    await t.instance(status="current")
    t.background(service.serve())
    await until("a past", t.reports, lambda seen: seen[-1].get("outcomes", {}).get("ok", 0) >= 50)
    await t.is_aborted(await t.roll_out(2, "100%:100s,100%"), "requests")
    await service.has(1)


async def crashes(t: Trial, failure: str) -> None:
    """The first crash ends a rollout. So it does not matter whether a successor would crash too (b3) or not (b4)."""
    service = await start_canary(t, failure)
    change = await t.roll_out(2, "100%:1h")
    if failure == "start":
        await service.has(2)
        await service.kill()
        service = await Service.start(t, failure=failure)
    assert await ended(service.process) != 0
    await t.is_aborted(change, "crashed")
    await start_healthy(t, failure)
    await said_no_goodbye(t)


@scenario("service", is_long=True)
async def b3_b4_a_service_fails_to_start(t: Trial) -> None:
    await crashes(t, "start")


@scenario("go")
async def b3_b4_a_service_returns_an_error(t: Trial) -> None:
    await crashes(t, "error")


@scenario("go")
async def b3_b4_a_service_panics(t: Trial) -> None:
    await crashes(t, "panic")


async def vanishes(t: Trial, failure: str) -> None:
    """Supervises a service that ends without a report. If it has no failure of its own, it is killed."""
    service = await start_canary(t, failure)
    change = await t.roll_out(2, "100%")
    await until("the overlay", service.size, lambda size: size != 1)
    for _ in range(RESTARTS_MAX):
        if not failure:
            await service.kill()
        assert await ended(service.process) != 0
        await asyncio.sleep(RESTART_AFTER_S)
        service = await Service.start(t, failure=failure)
        if await has_healed(service, is_killed=not failure):
            break
    await t.is_aborted(change, "vanished")
    await said_no_goodbye(t)


async def has_healed(service: Service, is_killed: bool) -> bool:
    size = await until("the end, or the old size", service.size, lambda it: is_killed or it == 1 or service.has_ended())
    return size == 1


@scenario("go", is_long=True)
@scenario("spring", "slow", is_long=True)
async def b5_a_service_is_killed_again_and_again(t: Trial) -> None:
    await vanishes(t, "")


@scenario("go", is_long=True)
async def b5_a_service_calls_log_fatal(t: Trial) -> None:
    await vanishes(t, "fatal")


@scenario("go", is_long=True)
async def b5_a_service_panics_in_another_goroutine(t: Trial) -> None:
    await vanishes(t, "goroutine")


@scenario("spring", "slow", is_long=True)
async def b5_a_service_calls_system_exit(t: Trial) -> None:
    await vanishes(t, "exit")
