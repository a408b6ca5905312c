"""Nodes and links that fail."""

import asyncio
import shutil
import time
from typing import Any

from ..cluster import ADMIN
from ..processes import until
from ..proxy import Proxy
from ..trial import SECRET, Client, Trial, scenario, size_of


@scenario()
async def it_leaves_a_node_that_hangs(t: Trial) -> None:
    t.fault("hang")
    t.proxies[1].set(None)
    client = await t.start_current(timeout="30s")
    t.fault(None)
    t.proxies[1].set("hang")
    await t.resize(2)
    await client.has(2)


@scenario()
async def a_damaged_response_is_never_a_value(t: Trial) -> None:
    client = await t.start_current()
    t.fault("cut")
    await t.resize(2)
    await until("cut bodies", t.faults, lambda count: count >= 3)
    t.fault(b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 6\r\n\r\n<html>")
    before = await t.faults()
    await until("pages of a gateway", t.faults, lambda count: count >= before + 3)
    assert not (await client.has(1, current=None))["changes"]
    t.proxies[2].set(None)
    await client.has(2)


@scenario()
async def lagging_nodes_never_take_it_back(t: Trial) -> None:
    await t.set("text", "ä")
    t.fault("lag")
    client = await t.start()
    for size in range(2, 6):
        await t.resize(size)
        t.proxies[size % 3].set("down")
        await client.has(size)
        t.fault("lag")
    state = await client.ask()
    sizes = [str(size_of(value)) for value in state["changes"]]
    assert sizes == sorted(set(sizes)) and state["value"]["text"] == "ä", state
    assert any(b"minversion" in proxy.requests.lower().replace(b"-", b"") for proxy in t.proxies)


@scenario()
async def it_backs_off_in_an_outage(t: Trial) -> None:
    client = await t.start_current()
    began = time.monotonic()
    t.fault("down")
    await until("retries", t.faults, lambda count: count >= 15)
    # A slow machine only makes this longer.
    assert time.monotonic() - began > 0.2
    await t.resize(2)
    t.fault(None)
    await client.has(2)


@scenario()
async def it_survives_the_leader_and_the_quorum(t: Trial) -> None:
    await t.own_cluster(3)
    leader, second, _ = (proxy.host for proxy in t.proxies)
    client = await t.start_current()
    await t.cluster.kill(leader)
    await t.resize(2)
    await client.has(2)
    await t.cluster.converge()
    await t.cluster.kill(second)
    late = await t.start(timeout="20s")
    assert size_of(late.first["value"]) == 2 and not late.first["current"], late.first
    await t.cluster.start(second)
    await t.resize(3)
    await client.has(3)
    await late.has(3)


@scenario()
async def it_prefers_a_current_node_to_a_stale_one(t: Trial) -> None:
    current = t.cluster
    await t.resize(2)
    # What remains of another cluster stands for a node that is cut off.
    await t.own_cluster(2)
    await t.cluster.kill(t.proxies[1].host)
    t.proxies[1].host = current.hosts[0]
    # A client may begin at any address, so the stale node gets most of them.
    for _ in range(5):
        t.proxies.append(stale := Proxy(t.proxies[0].host))
        await stale.listen()
        t.env["CONFMAN_ADDRESS"] += f",{stale.url}"
    assert size_of(await t.value()) == 2


@scenario()
async def it_follows_a_restore_back_in_time(t: Trial) -> None:
    await t.own_cluster(1)
    [host] = t.cluster.hosts
    await t.cluster.command("backup", "backup")
    await t.resize(2)
    client = await t.start_current(cache="cache")
    await t.cluster.kill(host)
    shutil.rmtree(t.path / host)
    await t.folder.run(t.cluster.binary, "restore", "backup", "--data", host)
    await t.cluster.start(host)
    await client.has(1)
    await t.resize(3)
    await client.has(3)


async def node_of(t: Trial, name: str, pick: Any = max) -> int:
    """Which node has got the last report, or with `min` the first."""
    reports = [(it, node) for node, proxy in enumerate(t.proxies) for it in proxy.reports()]
    return int(pick((it["sequence"], node) for it, node in reports if it["name"] == name)[1])


async def leave_home(t: Trial) -> tuple[Client, str, int]:
    """Returns a client whose home node is down, its name, and that node. Not all processes have the same one."""
    homes: set[int] = set()
    for name in map(str, range(20)):
        client = await t.start(env={"CONFMAN_INSTANCE": name})
        homes.add(home := await node_of(t, name, min))
        if len(homes) > 1:
            break
    assert len(homes) > 1
    t.proxies[home].set("down")
    await t.resize(2)
    await client.has(2)
    return client, name, home


@scenario("sdk", "slow", is_long=True)
async def a_process_returns_home_within_four_minutes(t: Trial) -> None:
    _, name, home = await leave_home(t)
    await until("another node", lambda: node_of(t, name), lambda node: node != home)
    t.fault(None)
    await asyncio.sleep(150)
    await until("the return", lambda: node_of(t, name), lambda node: node == home)


@scenario("frameworks", is_long=True)
async def processes_spread_and_return_to_their_nodes(t: Trial) -> None:
    client, name, home = await leave_home(t)

    async def minutes_later() -> int:
        # Only the adapters for Python and Node know this line, which moves their clocks.
        await client.ask("skip", seconds=240)
        await asyncio.sleep(7)
        return await node_of(t, name)

    before = t.proxies[home].faults
    await until("an attempt to return", minutes_later, lambda _: t.proxies[home].faults > before)
    await t.resize(3)
    await client.has(3)
    t.fault(None)
    await until("the return", minutes_later, lambda node: node == home)


@scenario("sdk")
async def load_leaves_a_node_without_the_master_key(t: Trial) -> None:
    await t.own_cluster(3)
    await t.set("password", SECRET, secret=True)
    t.use_key(ADMIN)
    sick = t.cluster.hosts[0]
    await t.cluster.kill(sick)
    (t.path / "master.key").unlink()
    await t.cluster.start(sick)
    # The first node that a client asks is a random one.
    for _ in range(8):
        assert (await t.value(load=True))["password"] == SECRET
