"""Spring Cloud Config when a node or a value is bad. This includes the limits of Spring that the manual names."""

import signal
from collections.abc import Awaitable

from sdk.processes import until

from .jvm import Application, SpringError
from .spring_recipe import recipe, start, start_with
from .trial import Scenarios, Trial

scenarios = Scenarios()


async def error_of(step: Awaitable[object]) -> str:
    """The exception of Spring, or an empty string."""
    try:
        await step
    except SpringError as error:
        return str(error)
    return ""


@scenarios.add
async def passes_a_leader_that_hangs_and_then_dies(trial: Trial) -> None:
    await trial.serve(nodes=3)
    await trial.confman("set shop pool.size 4")
    leader = await trial.cluster.leader()
    process = trial.cluster.running.pop(leader)
    properties = recipe([leader, *trial.cluster.running])

    async def try_to_start() -> Application | SpringError:
        try:
            return await start_with(trial, properties)
        except SpringError as error:
            return error

    # Spring's default timeout exceeds PATIENCE_S. A slow machine only causes another attempt.
    process.send_signal(signal.SIGSTOP)
    shop = await until("a start", try_to_start, lambda it: isinstance(it, Application))
    assert isinstance(shop, Application)
    await shop.expect(size=4)

    process.kill()
    await trial.confman("set shop pool.size 5")

    async def refreshed_bean() -> object:
        return await error_of(shop.refresh()) or await shop.bean()

    await until("the new size", refreshed_bean, lambda bean: bean == {"size": 5})


@scenarios.add
async def a_refused_refresh_keeps_the_values(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set shop pool.size 4")
    key = await trial.confman("key create shop --grant reader:shop")
    shop = await start(trial, key=key)
    (trial.folder.path / "password").write_text("unreadable")
    await trial.confman("set shop password --file password --secret")
    error = await error_of(shop.refresh())
    if trial.jvm.boot.startswith("3."):
        assert "403" in error, error
    else:
        assert not error, error
    await shop.expect(size=4)


@scenarios.add
async def refresh_scope_keeps_out_deleted_and_invalid_values(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set shop pool.size 4")
    await trial.confman("set shop pool.name old")
    scoped = await start(trial)
    plain = await start(trial, "prod", "--plain-bean=true")

    await trial.confman("delete shop pool.name")
    await scoped.refresh()
    await scoped.expect(size=4)
    await plain.refresh()

    await trial.confman("set shop pool.size 0")
    await scoped.refresh()
    assert "BindValidationException" in await error_of(scoped.bean())
    assert "BindValidationException" in await error_of(plain.refresh())

    bean = await plain.bean("plain")
    if trial.jvm.boot.startswith("3."):
        assert bean == {"size": 0, "name": "old"}, bean
    else:
        assert bean == {"size": 4}, bean
