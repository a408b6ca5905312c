"""Go has no exit hook. Still, no failure may look like a clean end."""

import asyncio

from ..processes import ended, until
from ..service import Service
from ..trial import Trial, scenario

# The ways of go/ending, with the exit code and all that the process says about its end.
ENDS: dict[str, tuple[int, list[str]]] = {
    "return": (0, ["leaving"]),
    "sigterm": (0, ["leaving"]),
    "recovered-panic": (0, ["leaving"]),
    "error": (1, ["crashed"]),
    "error-after-close": (1, ["leaving", "crashed"]),
    "close-after-error": (0, ["crashed"]),
    "panic": (2, ["crashed"]),
    "panic-with-plain-close": (2, ["crashed"]),
    "runtime-error": (2, ["crashed"]),
    "no-close": (0, []),
    "fatal": (1, []),
    "goexit": (1, []),
    "goroutine": (2, []),
    "goroutine-with-done": (2, []),
    # The runtime does not wait for this panic.
    "goroutine-with-slow-cleanup": (0, []),
}


@scenario("go")
async def no_failure_in_go_looks_like_a_clean_end(t: Trial) -> None:
    for way, (code, wanted) in ENDS.items():
        env = {**t.env, "CONFMAN_INSTANCE": way}
        process = await t.folder.spawn(*t.adapter.program("ending"), t.namespace, way, env=env)
        assert await ended(process) == code, way
        await t.reported(name=way, **dict.fromkeys(wanted[-1:], True))
        reports = [it for it in await t.reports() if it["name"] == way]
        ends = [end for it in reports for end in ("leaving", "crashed") if it.get(end)]
        # If a node is slow, the next one gets the report too.
        assert list(dict.fromkeys(ends)) == wanted, (way, reports)
    assert "panic: planned failure\n" in t.folder.stderr() and "[recovered" not in t.folder.stderr()


@scenario("go", is_long=True)
async def b5_log_fatal_with_quick_restarts_passes_no_stage(t: Trial) -> None:
    """These processes die before they report the overlay. services.py has the slow restarts."""
    service = await Service.start(t, failure="fatal")
    await t.instance(status="current")

    async def supervise() -> None:
        nonlocal service
        while await service.process.wait():
            await asyncio.sleep(0.2)
            service = await Service.start(t, failure="fatal")

    t.background(supervise())
    await t.is_aborted(await t.roll_out(2, "100%:5s"), "vanished")
    await until("the published size", lambda: service.size(), lambda size: size == 1)
