"""Measures the SDKs. Nothing here is asserted, since it depends on the machine."""

import asyncio
import signal
import time

from .processes import ROOT
from .trial import Trial


async def measure(t: Trial) -> None:
    if "go" in t.adapter.traits:
        benchmarks = await asyncio.create_subprocess_exec(ROOT / "scripts/sdks/go", "bench")
        assert await benchmarks.wait() == 0
    await t.own_cluster(1)
    del t.env["CONFMAN_TIMEOUT"]
    process = await t.folder.spawn(*t.adapter.program("bench"), t.namespace, env=t.env)
    assert process.stdout
    # The program prints the size that it wants next, or a result.
    async for line in process.stdout:
        if line.strip().isdigit():
            await t.resize(int(line))
        else:
            print(f"{t.adapter.name}: {line.decode().strip()}")
    assert await process.wait() == 0

    # The worst case: the node of the client is the leader, and freezes at the start of a poll.
    await t.own_cluster(3)
    for proxy in t.proxies[1:]:
        proxy.set("down")
    client = await t.start_current()
    t.fault(None)
    t.cluster.running.pop(t.proxies[0].host).send_signal(signal.SIGSTOP)
    began = time.monotonic()
    await t.cluster.converge()
    await t.resize(2)
    await client.has(2)
    print(f"{t.adapter.name}: an update arrives {time.monotonic() - began:.1f} s after its node froze")
