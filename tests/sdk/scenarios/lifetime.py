"""How a process ends."""

import signal
import socket

from ..processes import ended, until
from ..trial import Trial, scenario


async def has_sent(t: Trial, member: str) -> bool:
    return any(f'"{member}":true'.encode() in proxy.requests.replace(b" ", b"") for proxy in t.proxies)


@scenario()
async def close_says_goodbye(t: Trial) -> None:
    assert await (await t.start_current()).end() == 0
    await until("a goodbye", lambda: has_sent(t, "leaving"))


@scenario()
async def an_uncaught_error_is_no_goodbye(t: Trial) -> None:
    assert await (await t.start_current()).end("crash") != 0
    await until("the report of a crash", lambda: has_sent(t, "crashed"))
    assert not await has_sent(t, "leaving")


@scenario()
async def an_open_view_does_not_hold_the_process(t: Trial) -> None:
    assert await (await t.start_current()).end("return") == 0
    await t.instance(status="left")
    client = await t.start_current()
    t.fault("hang")
    assert await client.end("return") == 0


@scenario("sdk")
async def signals_still_end_the_process(t: Trial) -> None:
    client = await t.start_current()
    client.process.terminate()
    assert await ended(client.process) == -signal.SIGTERM


@scenario("sdk")
async def a_pending_handshake_does_not_hold_the_process(t: Trial) -> None:
    # The system ignores handshakes while the queue of a port is full.
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        t.env["CONFMAN_ADDRESS"] += f",127.0.0.1:{full.getsockname()[1]}"
        client = await t.start_current(timeout="3600s")
        t.fault("down")
        await until("retries", t.faults, lambda count: count > 3)
        assert await client.end("return") == 0
