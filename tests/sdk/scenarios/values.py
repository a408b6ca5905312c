"""Types, nesting, values that do not fit, and secrets."""

import json

from ..cluster import ADMIN
from ..processes import until
from ..trial import SECRET, Trial, scenario


@scenario()
async def values_are_typed_and_nested_like_a_file(t: Trial) -> None:
    for key in [
        "a.b.c",
        "a.b-c",
        "a.d",
        ".e",
        "f.",
        "g..h",
        "m[a.b].c",
        "l[0]",
        "__proto__.x",
        "constructor.y",
        "ä.😀",
    ]:
        await t.set(key, f'"{key}"\n')
    await t.set("pod.prometheus.io/scrape", "true", "boolean", labels={"nested.joined": "2"})
    await t.set("empty..name", "1", labels={"nested.joined": "0"})
    await t.set("id", "9007199254740993", "number")
    await t.set("json", '{"__proto__": [null, -0.10, 1e3],\n"7 \\" 8": -9007199254740993}', "json")
    await t.set("yaml", "a: 1", "yaml")
    file = f"config/{t.namespace}/-?format=json"
    assert await t.value() == await t.cluster.call("GET", f"{file}&nested=true")
    await t.set("a.b", "beside a.b.c")
    await t.fails("misfit", '"a.b"', '"a.b.c"')
    assert await t.value(flat=True) == await t.cluster.call("GET", file)


@scenario()
async def a_selection_has_parents_and_no_children(t: Trial) -> None:
    await t.set("a+b&c", "${pool.size}", suffix="-base")
    await t.set("password", SECRET, suffix="/child", secret=True)
    await t.cluster.call("PUT", f"namespaces/{t.namespace}/-", {"parents": [f"{t.namespace}-base"]})
    assert await t.value() == {"pool": {"size": 1}, "a+b&c": "${pool.size}"}
    assert await t.value(own=True) == {"pool": {"size": 1}}
    assert await t.value(prefix="a+b&", resolve=True) == {"a+b&c": "1"}


@scenario()
async def a_secret_replaces_a_default_and_stays_out_of_the_cache(t: Trial) -> None:
    t.use_key(ADMIN)
    await t.set("pool.login", "shop:${password:-guest}")
    client = await t.start_current(prefix="pool.", resolve=True, cache="cache")
    assert (await client.has(1))["value"]["pool"]["login"] == "shop:guest"
    await t.set("password", SECRET, secret=True)
    await client.warns("cache")
    await t.resize(2)
    assert (await client.has(2))["value"]["pool"]["login"] == f"shop:{SECRET}"
    assert SECRET not in (t.path / "cache").read_text()


@scenario()
async def a_misfit_keeps_the_last_good_value(t: Trial) -> None:
    client = await t.start_current()
    await t.resize(0)
    await client.warns("misfit")
    await client.has(1, current=False)
    rejected = (await t.instance(status="rejected"))["rejected"]
    assert (rejected["key"], rejected["error"]) == ("pool.size", "invalid value"), rejected
    await t.fails("misfit", "refused by parse")
    await t.resize(2)
    await client.has(2)
    await t.instance(status="current")


@scenario()
async def a_change_keeps_the_other_entries(t: Trial) -> None:
    await t.set("gone", "1")
    client = await t.start_current()
    await t.cluster.call("DELETE", f"config/{t.namespace}/-/gone")
    await t.set("new", "2")
    await until("both changes", client.ask, lambda it: it["value"] == {"pool": {"size": 1}, "new": "2"})


@scenario()
async def a_deleted_namespace_keeps_the_last_value(t: Trial) -> None:
    client = await t.start_current(prefix="pool.")
    await t.cluster.call("DELETE", f"config/{t.namespace}/-/pool.size")
    await t.cluster.call("DELETE", f"namespaces/{t.namespace}/-")
    assert not (await client.warns("not-found"))["current"]
    await t.resize(2)
    await until("the new namespace", client.ask, lambda it: it["current"] and it["value"] == {"pool": {"size": 2}})


@scenario()
async def a_callback_that_throws_stops_nothing(t: Trial) -> None:
    client = await t.start(throws=True)
    await t.resize(2)
    await until("a callback", client.ask, lambda it: it["changes"])
    await t.set("pool.size", "2", "number", labels={"same": "value"})
    await t.instance(status="current")
    await t.resize(3)
    await until("one callback each", client.ask, lambda it: it["changes"] == [{"pool": {"size": n}} for n in (2, 3)])


@scenario()
async def secrets_are_in_no_error_report_or_cache(t: Trial) -> None:
    t.use_key(ADMIN)
    await t.set("db.password", SECRET, secret=True)
    client = await t.start_current(throws=True, cache="cache")
    await t.resize(2)
    assert (await client.has(2))["value"]["db"]["password"] == SECRET
    await t.resize(0)
    await t.instance(status="rejected")
    await t.fails("misfit")
    texts = [json.dumps((await client.warns("misfit"))["errors"]), t.folder.stderr(), (t.path / "cache").read_text()]
    assert not any(SECRET in text or ADMIN in text for text in texts), texts
    assert not any(SECRET.encode() in proxy.requests for proxy in t.proxies)


@scenario("sdk")
async def load_reads_all_pages_and_is_no_instance(t: Trial) -> None:
    many = {f"key{n}": n for n in range(1100)}
    (t.path / "many.json").write_text(json.dumps(many))
    await t.confman("import", "many.json", "--namespace", t.namespace, "--key", ADMIN)
    assert await t.value(load=True) == {"pool": {"size": 1}, **many}
    assert not (await t.cluster.call("GET", f"instances/{t.namespace}/-"))["items"]
    await t.fails("not-found", "mistyped", load=True, namespace="mistyped")
    await t.set("password", SECRET, secret=True)
    await t.fails("incomplete", "password", load=True)
