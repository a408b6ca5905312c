"""Spring Cloud Consul, with the recipe of consul.md. Only its own watch refreshes the application."""

from functools import partial

from sdk.cluster import PORT
from sdk.processes import PATIENCE_S, until

from . import manual
from .jvm import Application
from .trial import Scenarios, Trial

scenarios = Scenarios()

ONE_ENTRY_PER_PROPERTY = "--spring.cloud.consul.config.format=key_value"


async def start(trial: Trial, host: str, *arguments: str, grant: str = "config/shop") -> Application:
    key = await trial.confman(f"key create shop --grant reader:{grant}")
    await trial.cluster.converge()
    recipe = manual.blocks("consul.md", "Spring Cloud Consul", "properties")[0]
    files = {"application.properties": manual.replace(recipe, "127.0.0.1:7400", f"{host}:{PORT}")}
    settings = [f"--CONFMAN_KEY={key}", "--spring.profiles.active=prod", "--spring.cloud.config.enabled=false"]
    return await trial.jvm.start(files, *settings, *arguments)


async def import_file(trial: Trial, text: str) -> None:
    (trial.folder.path / "application.yml").write_text(text)
    command = manual.blocks("consul.md", "Spring Cloud Consul", "sh")[0]
    await trial.confman(command.removeprefix("confman "))


async def wait_for(application: Application, **fields: object) -> None:
    await until(f"a bean with {fields}", application.bean, lambda bean: bean == fields)


@scenarios.add
async def follows_an_imported_file_through_a_failover(trial: Trial) -> None:
    await trial.serve(nodes=3)
    await import_file(trial, "pool:\n  size: 4\n  name:\n  hosts: [a, b]\n")
    leader = await trial.cluster.leader()
    follower = next(host for host in trial.cluster.hosts if host != leader)
    shop = await start(trial, follower)
    await shop.expect(size=4, name="", hosts=["a", "b"])
    await trial.cluster.kill(leader)
    await import_file(trial, "pool:\n  size: 5\n  hosts: [c]\n")
    await wait_for(shop, size=5, hosts=["c"])


@scenarios.add
async def the_watch_does_not_wait_at_empty_folders(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set config/shop pool.size 4")
    # One wait that runs to its end fails the scenario.
    long_wait = f"--spring.cloud.consul.config.watch.wait-time={2 * PATIENCE_S:.0f}"
    shop = await start(trial, trial.cluster.hosts[0], ONE_ENTRY_PER_PROPERTY, long_wait)

    # A node shortens waits only for a moment after a write. A slow machine can miss it, so the write is repeated.
    async def has_followed(size: int) -> bool:
        await trial.confman(f"set config/shop pool.size {size}")
        return bool(await shop.bean() == {"size": size})

    for size in [5, 6, 7]:
        await until(f"a bean with size {size}", partial(has_followed, size))


@scenarios.add
async def follows_overrides_and_parents(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set config/base pool.size 3")
    await trial.confman("set config/shop pool.size 4")
    separator = "--spring.cloud.consul.config.profile-separator=-"
    shop = await start(trial, trial.cluster.hosts[0], ONE_ENTRY_PER_PROPERTY, separator, grant="config")
    for command, size in [
        ("set config/shop-prod pool.size 400", 400),
        ("delete config/shop-prod pool.size", 4),
        ("namespaces set config/shop-prod --parent config/base", 3),
        ("namespaces set config/shop-prod --no-parents", 4),
    ]:
        await trial.confman(command)
        await wait_for(shop, size=size)
