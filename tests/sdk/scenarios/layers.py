"""The merge of own and inherited entries."""

import json
from collections.abc import Iterator
from random import Random

from ..trial import Trial, scenario

Layer = dict[str, object]


async def store(t: Trial, base: Layer, region: Layer, own: Layer) -> None:
    for suffix, layer in {"-base": base, "-region": region, "": own}.items():
        ops = [
            {"set": {"namespace": t.namespace + suffix, "key": key, "type": "json", "value": json.dumps(value)}}
            for key, value in layer.items()
        ]
        await t.cluster.call("POST", "txn", {"ops": ops})
    await t.cluster.call("PUT", f"namespaces/{t.namespace}-region/-", {"parents": [f"{t.namespace}-base"]})
    await t.cluster.call("PUT", f"namespaces/{t.namespace}/-", {"parents": [f"{t.namespace}-region"]})


def drawn(random: Random, key: str, depth: int) -> Iterator[tuple[str, object]]:
    kind = random.choice(["value", "object", "items", "members", "members"] if depth else ["value", "object"])
    if kind == "value":
        yield key, random.choice([None, random.randrange(100), "text", [], [1, 2]])
    elif kind == "object":
        yield key, random.choice([{}, {"a": 1.5, "c": {}}, {"a": {"b": [3]}, "b": None, "x.y": 1}])
    elif kind == "items":
        for index in random.choice([[0], [0, 1], [0, 1], [1], [0, 2]]):
            yield from drawn(random, f"{key}[{index}]", depth - 1)
    else:
        for name in random.sample("abc", 2):
            yield from drawn(random, f"{key}.{name}", depth - 1)


@scenario()
async def mappings_merge_and_all_else_is_replaced(t: Trial) -> None:
    await store(
        t,
        base={"resources": {}, "tls": None, "probe.port": 1, "limits": {"a": 0, "b": 2}, "limits.a": 1},
        region={"resources.cpu": 2, "probe": None, "hosts": ["a", "b"]},
        own={"tls.port": 8443, "limits.b": 3, "hosts[0]": "c"},
    )
    expected = {
        "resources": {"cpu": 2},
        "tls": {"port": 8443},
        "probe": None,
        "limits": {"a": 1, "b": 3},
        "hosts": ["c"],
        "pool": {"size": 1},
    }
    client = await t.start_current(cache="cache")
    assert (await client.ask())["value"] == expected
    await client.end()
    t.fault("down")
    assert await t.value(cache="cache", timeout="1s") == expected


@scenario()
async def the_order_of_parents_alone_changes_a_value(t: Trial) -> None:
    await store(t, base={"pool.size": 2}, region={"pool": {"size": 3}}, own={"other": 1})
    await t.cluster.call("DELETE", f"config/{t.namespace}/-/pool.size")
    client = await t.start()
    await client.has(3)
    parents = [f"{t.namespace}-base", f"{t.namespace}-region"]
    await t.cluster.call("PUT", f"namespaces/{t.namespace}/-", {"parents": parents})
    await client.has(2)


@scenario()
async def drawn_layers_merge_like_a_file(t: Trial) -> None:
    random = Random(1)
    await store(t, *({key: value for n in range(150) for key, value in drawn(random, f"k{n}", 2)} for _ in range(3)))
    file = await t.cluster.call("GET", f"config/{t.namespace}/-?format=json&nested=true&effective=true")
    value = await t.value()
    assert value == file, {name: (value.get(name), it) for name, it in file.items() if value.get(name) != it}


@scenario("sdk")
async def load_merges_layers(t: Trial) -> None:
    await store(t, base={"a.b": 1}, region={"a": None}, own={"a.c": 2})
    assert (await t.value(load=True))["a"] == {"c": 2}
