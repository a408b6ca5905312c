"""The values that an application gets from Spring Cloud Config."""

from contextlib import closing
from http.client import HTTPConnection

from sdk.cluster import PORT, READER
from sdk.processes import PATIENCE_S

from .jvm import LAZY, Application
from .spring_recipe import start
from .trial import Scenarios, Trial

scenarios = Scenarios()


def download(trial: Trial, file: str) -> str:
    with closing(HTTPConnection(trial.cluster.hosts[0], PORT, timeout=PATIENCE_S)) as connection:
        connection.request("GET", f"/spring/-/{file}", headers={"X-API-Key": READER})
        response = connection.getresponse()
        text = response.read().decode()
    assert response.status == 200, text
    return text


async def expect_everywhere(trial: Trial, running: Application, **fields: object) -> None:
    """A refresh, a fresh start and the merged files must all give this bean."""
    await running.refresh()
    await running.expect(**fields)
    profiles = ",".join(await running.call("profiles"))
    fresh = await start(trial, profiles, LAZY)
    await fresh.expect(**fields)
    for ending in ["properties", "yml"]:
        merged = download(trial, f"shop-{profiles or 'default'}.{ending}")
        from_file = await trial.jvm.start_from_file(f"application.{ending}", merged)
        await from_file.expect(**fields)


@scenarios.add
async def follows_writes_deletes_and_a_rollback(trial: Trial) -> None:
    await trial.serve()
    good = await trial.cluster.command("set", "shop", "pool.size", "4")
    key = await trial.confman("key create shop --grant reader:shop")
    shop = await start(trial, key=key)
    await shop.expect(size=4)
    for command, size in [
        ("set shop/prod pool.size 400", 400),
        (f"rollback shop/prod --to {good['revision']} --yes --allow-warning no-entries", 4),
        ("set shop/prod pool.size 5", 5),
        ("delete shop/prod pool.size", 4),
    ]:
        await trial.confman(command)
        await expect_everywhere(trial, shop, size=size)
    await trial.confman("delete shop pool.size")
    await expect_everywhere(trial, shop)


@scenarios.add
async def follows_a_change_of_parents(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set small pool.size 1")
    await trial.confman("set large pool.size 9")
    await trial.confman("set shop/prod pool.name own")
    shop = await start(trial)
    for change, size in [
        ("shop --parent small", 1),
        ("shop/prod --parent large --parent small", 9),
        ("shop/prod --parent small --parent large", 1),
        ("shop/prod --parent large", 9),
        ("shop/prod --no-parents", 1),
    ]:
        await trial.confman(f"namespaces set {change}")
        await expect_everywhere(trial, shop, name="own", size=size)
    await trial.confman("namespaces set shop --no-parents")
    await expect_everywhere(trial, shop, name="own")


@scenarios.add
async def new_sources_take_their_place_in_the_order(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set base pool.name base")
    await trial.confman("namespaces set shop/prod --parent base")
    shop = await start(trial, "eu,prod")
    for written, winner in [
        ("application", "application"),
        ("shop", "shop"),
        ("application/prod", "application/prod"),
        ("shop/eu", "application/prod"),
        ("shop/prod", "shop/prod"),
    ]:
        await trial.confman(f"set {written} pool.name {written}")
        await expect_everywhere(trial, shop, name=winner)


@scenarios.add
async def overrides_an_item_or_a_whole_list(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set base pool.hosts '[a, b, c]' --type yaml")
    await trial.confman("namespaces set shop/prod --parent base")
    shop = await start(trial)
    await trial.confman("set shop pool.hosts[1] x")
    await expect_everywhere(trial, shop, hosts=["a", "x", "c"])
    await trial.confman("set shop/prod pool.hosts '[d]' --type yaml")
    await expect_everywhere(trial, shop, hosts=["d"])


@scenarios.add
async def the_default_profile_stays_out_of_others(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set shop pool.size 4")
    await trial.confman("set shop/default pool.size 1")
    await trial.confman("set shop/default spring.profiles.group.test mock")
    await trial.confman("set application/default pool.name laptop")
    await trial.confman("set local pool.hosts localhost")
    await trial.confman("namespaces set shop/default --parent local")
    await expect_everywhere(trial, await start(trial), size=4)
    await expect_everywhere(trial, await start(trial, ""), size=1, name="laptop", hosts=["localhost"])


@scenarios.add
async def the_server_defines_a_profile_group(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set shop spring.profiles.group.prod eu")
    await trial.confman("set shop/eu pool.name eu")
    shop = await start(trial)
    await shop.expect(name="eu")
    await trial.confman("set shop/eu pool.name europe")
    await expect_everywhere(trial, shop, name="europe")


@scenarios.add
async def a_reviewed_profile_gets_no_unreviewed_value(trial: Trial) -> None:
    await trial.serve(settings='protocols.springSources = "reviewed"')
    await trial.confman("set shop/prod pool.size 4")
    await trial.confman("set shop pool.name early")
    shop = await start(trial)
    await trial.confman("policy set shop/prod --approvals 1")
    for namespace in ["shop", "shop/default", "shop/extra", "application", "application/default", "application/prod"]:
        await trial.confman(f"set {namespace} pool.name {namespace}")
    await trial.confman("set shop spring.profiles.group.prod extra")
    await expect_everywhere(trial, shop, size=4)
    await expect_everywhere(trial, await start(trial, "dev"), name="shop")
    without_profile = await start(trial, "")
    await without_profile.expect()
    await trial.confman("policy set application/prod --approvals 1 --self-approval")
    await expect_everywhere(trial, shop, size=4)


@scenarios.add
async def an_import_gives_the_bean_of_the_file(trial: Trial) -> None:
    await trial.serve()
    text = "spring.profiles.active: local\npool:\n  size: 4\n  name:\n  hosts: [a, b]\n"
    (trial.folder.path / "application.yml").write_text(text)
    await trial.confman("import application.yml --namespace shop")
    original = await trial.jvm.start_from_file("application.yml", text)
    for profiles in ["prod", ""]:
        shop = await start(trial, profiles)
        await shop.expect(**await original.bean())


@scenarios.add
async def the_server_selects_the_profile(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set shop spring.profiles.active local")
    await trial.confman("set shop/local pool.size 1")
    await trial.confman("set shop/prod pool.size 4")
    await expect_everywhere(trial, await start(trial, ""), size=1)
    await expect_everywhere(trial, await start(trial), size=4)


@scenarios.add
async def properties_that_spring_forbids_stop_no_application(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set shop spring.profiles legacy")
    await trial.confman("set shop/prod spring.config.activate.on-profile other")
    await trial.confman("set shop/prod spring.profiles.include other")
    await trial.confman("set shop/prod pool.size 4")
    await expect_everywhere(trial, await start(trial), size=4)


@scenarios.add
async def spellings_backslashes_and_nulls_agree_with_the_files(trial: Trial) -> None:
    await trial.serve()
    await trial.confman("set base pool.hosts a")
    await trial.confman("namespaces set shop/prod --parent base")
    await trial.confman("set shop pool.max-age 1")
    await trial.confman("set shop/prod pool.maxAge 2")
    await trial.confman(r"set shop pool.name 'C:\new'")
    shop = await start(trial)
    await expect_everywhere(trial, shop, maxAge=2, name=r"C:\new", hosts=["a"])
    await trial.confman("set shop/prod pool null --type json")
    await expect_everywhere(trial, shop, maxAge=2, name=r"C:\new")
