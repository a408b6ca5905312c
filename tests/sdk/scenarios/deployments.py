"""Good values (g) that a rollout must publish although its canaries leave. Adapters close, and services get SIGTERM.

The stage waits for requests, which begin after the deployment. So that may take any time, and still lies within the stage.
"""

import asyncio
from dataclasses import dataclass

from ..processes import until
from ..service import Service
from ..trial import Client, Trial, scenario


@dataclass
class Worker:
    """An adapter with the methods of a service."""

    client: Client

    @classmethod
    async def start(cls, t: Trial, name: str) -> Worker:
        return cls(await t.start(env={"CONFMAN_INSTANCE": name}))

    async def serve(self) -> None:
        while True:
            await self.client.ask("record", ok=20, failed=0)
            await asyncio.sleep(1)

    async def stop(self) -> None:
        assert await self.client.end() == 0


class Deployment:
    def __init__(self, trial: Trial, kind: type[Worker | Service]) -> None:
        self._trial = trial
        self._kind = kind
        self._running: dict[str, Worker | Service] = {}

    async def add(self, *names: str) -> None:
        for name in names:
            self._running[name] = await self._kind.start(self._trial, name)
            await self._trial.instance(name=name, status="current")

    async def remove(self, *names: str) -> None:
        for name in names:
            await self._running.pop(name).stop()
            await self._trial.reported(name=name, leaving=True)

    async def begin_rollout(self) -> str:
        """Returns when all instances are canaries."""
        t = self._trial
        change = await t.roll_out(2, "100%:2s", "--rollout-min-outcomes", 50, "--rollout-timeout", "1h")

        async def canaries() -> set[str]:
            return {it["name"] for it in await t.reports() if "rollout" in it.get("applied", {})}

        await until("the canaries", canaries, lambda names: names == set(self._running))
        return change

    async def finish_rollout(self, change: str) -> None:
        t = self._trial
        await t.change_is(change, "scheduled")
        for instance in self._running.values():
            t.background(instance.serve())
        await t.change_is(change, "published")
        for name in self._running:
            await t.instance(name=name, status="current")
        assert not any(report.get("crashed") for report in await t.reports())


async def all_are_replaced(deployment: Deployment) -> None:
    await deployment.add("old-1", "old-2")
    change = await deployment.begin_rollout()
    await deployment.add("new-1", "new-2")
    await deployment.remove("old-1", "old-2")
    await deployment.finish_rollout(change)


async def one_is_scaled_away(deployment: Deployment) -> None:
    await deployment.add("a", "b")
    change = await deployment.begin_rollout()
    await deployment.remove("b")
    await deployment.finish_rollout(change)


@scenario(is_long=True)
async def g2_a_deployment_replaces_all_instances(t: Trial) -> None:
    await all_are_replaced(Deployment(t, Worker))


@scenario(is_long=True)
async def g3_one_of_two_canaries_is_scaled_away(t: Trial) -> None:
    await one_is_scaled_away(Deployment(t, Worker))


@scenario("go", is_long=True)
@scenario("spring", "slow", is_long=True)
async def g2_a_deployment_replaces_all_services(t: Trial) -> None:
    await all_are_replaced(Deployment(t, Service))


@scenario("service", is_long=True)
async def g3_one_of_two_services_is_scaled_away(t: Trial) -> None:
    await one_is_scaled_away(Deployment(t, Service))
