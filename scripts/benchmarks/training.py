"""The load from which scripts/pgo learns which code is hot: teams with parents, a schema, a quota, watchers and instances.

It is not that of the benchmarks, so that their figures also hold for other loads.
"""

import contextlib
import http.client
import itertools
import json
import random
import socket
from concurrent.futures import ThreadPoolExecutor

from benchmarks.bench_cluster import KEY, Cluster, raw_request

NAMESPACES = ["base", *(f"{team}/{stage}" for team in ("shop", "mail", "search") for stage in ("dev", "prod"))]
# Method, path, and body.
Request = tuple[str, str, object]


def content(rng: random.Random) -> dict[str, object]:
    text = rng.randbytes(rng.choice([4, 10, 20, 50, 90, 200, 400, 900])).hex()
    kinds: list[dict[str, object]] = [
        {"value": text, "type": "string"},
        {"value": text, "type": "string", "labels": {"team": "web"}},
        {"value": str(rng.randrange(9999)), "type": "number"},
        {"value": json.dumps({"hosts": [text], "retry": True}), "type": "json"},
    ]
    return rng.choices(kinds, [6, 1, 2, 1])[0]


def draw(rng: random.Random) -> Request:
    namespace, keys = rng.choice(NAMESPACES), [f"service.option{number}" for number in rng.sample(range(150), 6)]
    name, ops = namespace.replace("/", "%2F"), [{"set": {"namespace": namespace, "key": it} | content(rng)} for it in keys]
    entry, report = f"config/{name}/{keys[0]}", {"name": keys[0], "process": "1", "sequence": 1}
    weighted: list[tuple[int, Request]] = [
        (60, ("PUT", entry, content(rng))),
        (3, ("DELETE", entry, None)),
        (4, ("POST", "txn", {"ops": ops})),
        (50, ("GET", entry, None)),
        (40, ("GET", f"{entry}?consistency=linearizable", None)),
        (10, ("GET", f"{entry}?effective=true", None)),
        (10, ("GET", f"config/still?{rng.choice(['limit=500', 'format=json'])}", None)),
        (2, ("GET", f"config/{name}?effective=true&format={rng.choice(['json', 'yaml', 'properties'])}", None)),
        (2, ("GET", f"config/{name}?limit=40", None)),
        (1, ("GET", f"history/{name}/{keys[0]}", None)),
        (1, ("GET", f"audit/{name}", None)),
        (4, ("POST", "instances/still?effective=true&delta=true", report)),
        (4, ("GET", f"/v1/kv/{namespace}/{keys[0]}", None)),
    ]
    return rng.choices([it[1] for it in weighted], [it[0] for it in weighted])[0]


def work(cluster: Cluster, seed: int, requests: int) -> None:
    rng = random.Random(seed)
    # A follower forwards the writes of a bearer, and would redirect the others.
    node, credential = (cluster.leader(), {"X-API-Key": KEY}) if seed % 2 else (seed % 3 + 1, {})
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", cluster.ports[node], timeout=60)) as connection:
        for number in range(requests):
            method, path, body = draw(rng)
            headers = {"Content-Type": "application/json"} | (credential or {"Authorization": f"Bearer {KEY}"})
            headers |= {"Idempotency-Key": f"{seed}-{number}"} if method == "PUT" and rng.random() < 0.2 else {}
            target = path if path.startswith("/") else f"/api/v1/{path}"
            connection.request(method, target, None if body is None else json.dumps(body).encode(), headers)
            response = connection.getresponse()
            text = response.read()
            if response.status // 100 == 4 and response.status != 404:
                raise OSError(f"{method} {target}: status {response.status}: {text!r}")


def watch(stream: socket.socket) -> None:
    stream.sendall(raw_request("GET", "watch?namespace=shop/prod", "Accept: text/event-stream\r\n"))
    with contextlib.suppress(OSError):
        while stream.recv(1 << 16):
            pass


def train(cluster: Cluster) -> None:
    cluster.fill("still", 80)
    cluster.fill("base", 10)
    cluster.send("PUT", "namespaces/shop%2Fprod", {"parents": ["base"]})
    cluster.send("PUT", "policies/mail", {"schemas": {"*1": {"maxLength": 9999}}})
    cluster.run("quota", "set", "search", "--entries", "100000")
    with ThreadPoolExecutor(40) as pool, contextlib.ExitStack() as stack:
        for number in range(12):
            stream = stack.enter_context(socket.create_connection(("127.0.0.1", cluster.ports[number % 3 + 1])))
            stack.callback(stream.shutdown, socket.SHUT_RDWR)
            pool.submit(watch, stream)
        work(cluster, 1, 3000)
        list(pool.map(work, itertools.repeat(cluster), range(2, 26), itertools.repeat(1200)))
    # Enough for a snapshot, and for a merge of tables.
    rng = random.Random(0)
    with (file := cluster.folder / "entries.ndjson").open("w") as out:
        for number in range(130_000):
            print(json.dumps({"namespace": f"many/{number // 5000}", "key": f"{number:x}"} | content(rng)), file=out)
    cluster.run("import", file)
    cluster.run("backup", cluster.folder / "backup")
