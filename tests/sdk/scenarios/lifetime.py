"""How a process ends."""

import signal
import socket
from pathlib import Path

from ..processes import ended, until
from ..trial import Trial, scenario

OPEN = {
    "python": "import confman, multiprocessing, os, sys\nview = confman.live(%r)\n",
    "node": "const view = await (await import('confman')).live(%r);\n",
}
CHILD = (
    "child = multiprocessing.get_context('fork').Process(target=lambda: %s)\nchild.start(); child.join(); os._exit(0)"
)
# The rest of a program, and what its last report says.
ENDS: dict[str, dict[str, str | None]] = {
    "python": {
        "sys.exit(1)": "crashed",
        "sys.exit()": "leaving",
        "exit(130)": "leaving",
        "raise KeyboardInterrupt": "leaving",
        "try: raise KeyboardInterrupt\nfinally: sys.exit(1)": "leaving",
        "try: sys.exit(2)\nexcept SystemExit: pass": "leaving",
        "try: sys.exit(0)\nexcept SystemExit: pass\nraise SystemExit(1)": None,
        "with view: raise SystemExit(1)": "crashed",
        "try: 1 / 0\nfinally: view.close()": "crashed",
        "view.close(); sys.exit('failed')": "crashed",
        "view.close(failed=False); sys.exit(1)": "leaving",
        "import asyncio\nasync def main(): sys.exit(1)\nasyncio.run(main())": "crashed",
        CHILD % "1 / 0": "crashed",
        CHILD % "0": "leaving",
    },
    "node": {
        "process.exit(1)": "crashed",
        "process.exit(130)": "leaving",
        "try { throw new Error() } finally { await view.close() }": "crashed",
        "await view.close({ failed: false }); process.exit(1)": "leaving",
    },
}


@scenario()
async def close_says_goodbye(t: Trial) -> None:
    assert await (await t.start_current()).end() == 0
    await t.reported(leaving=True)


@scenario()
async def an_uncaught_error_is_no_goodbye(t: Trial) -> None:
    assert await (await t.start_current()).end("crash") != 0
    await t.reported(crashed=True)
    assert not any(report.get("leaving") for report in await t.reports())


@scenario("frameworks")
async def no_failure_looks_like_a_clean_end(t: Trial) -> None:
    command = t.adapter.program("ending")
    for n, (code, wanted) in enumerate(ENDS[t.adapter.name].items()):
        Path(command[-1]).write_text(OPEN[t.adapter.name] % t.namespace + code)
        await ended(await t.folder.spawn(*command, env={**t.env, "CONFMAN_INSTANCE": str(n)}))
        await t.reported(name=str(n), **({wanted: True} if wanted else {}))
        reports = [it for it in await t.reports() if it["name"] == str(n)]
        ends = [None, *(end for it in reports for end in ("leaving", "crashed") if it.get(end))]
        assert ends[-1] == wanted, (code, reports)


@scenario("python")
async def a_forked_child_counts_from_zero(t: Trial) -> None:
    command = t.adapter.program("forking")
    Path(command[-1]).write_text(OPEN["python"] % t.namespace + "view.record(True)\n" + CHILD % "view.record(False)")
    await t.folder.run(*command, env=t.env)
    await t.reported(outcomes={"ok": 0, "failed": 1}, leaving=True)


@scenario()
async def an_open_view_does_not_hold_the_process(t: Trial) -> None:
    assert await (await t.start_current()).end("return") == 0
    if "no-exit-hook" in t.adapter.traits:
        reports = await t.reports()
        assert not any(it.get("leaving") or it.get("crashed") for it in reports), reports
    else:
        await t.instance(status="left")
    client = await t.start_current()
    t.fault("hang")
    assert await client.end("return") == 0


@scenario("sdk")
async def signals_still_end_the_process(t: Trial) -> None:
    client = await t.start_current()
    client.process.terminate()
    if "sigterm-hook" in t.adapter.traits:
        assert await ended(client.process) == 128 + signal.SIGTERM
        await t.reported(leaving=True)
    else:
        assert await ended(client.process) == -signal.SIGTERM
    assert not any(report.get("crashed") for report in await t.reports())


@scenario("sdk")
async def a_pending_handshake_does_not_hold_the_process(t: Trial) -> None:
    # The system ignores handshakes while the queue of a port is full.
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        t.env["CONFMAN_ADDRESS"] += f",127.0.0.1:{full.getsockname()[1]}"
        client = await t.start_current(timeout="3600s")
        t.fault("down")
        await until("retries", t.faults, lambda count: count > 3)
        assert await client.end("return") == 0
