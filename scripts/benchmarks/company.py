"""A company whose services all inherit from one base, for scripts/bench-fleet.

Each service has the namespaces ENVIRONMENT/TEAM/SERVICE. They inherit from shared/TEAM and env/ENVIRONMENT, and
env/ENVIRONMENT inherits from base.
"""

import argparse
import itertools
import statistics
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

from benchmarks.bench_cluster import Cluster, Figures, value

ENVIRONMENTS = ("dev", "test", "staging", "prod")
SERVICES_PER_TEAM = 10
ENTRIES_PER_NAMESPACE = 25
CLOSED_CHANGES_PER_SERVICE = 2


def team_of(service: int) -> str:
    return f"team{service // SERVICES_PER_TEAM}"


def namespace_of(environment: str, service: int) -> str:
    return f"{environment}/{team_of(service)}/service{service}"


def path_of(kind: str, namespace: str) -> str:
    return f"{kind}/{quote(namespace, safe='')}"


def write(namespace: str, key: str, text: str, secret: bool = False) -> object:
    return {"set": {"namespace": namespace, "key": key, "value": text, "secret": secret}}


def for_each(numbers: Iterable[int], work: Callable[[int], object]) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(work, numbers))


class Company:
    """Three nodes that hold the namespaces, policies, API keys, hooks and change requests of these services."""

    def __init__(self, idle: Cluster, services: int) -> None:
        key_file = idle.folder / f"master-{services}.key"
        subprocess.run([idle.binary, "secrets", "new-key", key_file], capture_output=True, check=True)
        settings = f'[secrets]\nkeyFile = "{key_file}"\n[hooks]\nallow = ["127.0.0.1"]\n'
        self.cluster = Cluster(idle.stack, idle.binary, idle.client, settings=settings)
        # No write concerns the hooks, so it gets no message.
        self.receiver = idle.url(1)
        self.leader = self.cluster.leader()
        self.serial = itertools.count()
        self.send("POST", "txn", {"ops": [write("base", f"option{number}", value()) for number in range(40)]})
        for environment in ENVIRONMENTS:
            self.send("PUT", path_of("namespaces", f"env/{environment}"), {"parents": ["base"]})
        for_each(range(0, services, SERVICES_PER_TEAM), self.add_team)
        for_each(range(services), self.add_service)
        # No other work changes this environment.
        self.folder = self.cluster.folder / "pulled"
        self.cluster.run("pull", self.folder, "--namespace", "test")

    def send(self, method: str, path: str, body: object = None) -> bytes:
        return self.cluster.send(method, path, body, self.leader)

    def add_team(self, first_service: int) -> None:
        team = team_of(first_service)
        self.send("POST", "txn", {"ops": [write(f"shared/{team}", "owner", team)]})
        self.send("PUT", f"hooks/{team}", {"url": self.receiver, "namespace": f"retired/{team}"})

    def add_service(self, service: int) -> None:
        for environment in ENVIRONMENTS:
            namespace = namespace_of(environment, service)
            parents = [f"shared/{team_of(service)}", f"env/{environment}"]
            self.send("PUT", path_of("namespaces", namespace), {"parents": parents})
            ops = [write(namespace, "db.password", value(), secret=True)]
            ops += [write(namespace, f"own{number}", value()) for number in range(ENTRIES_PER_NAMESPACE - 1)]
            self.send("POST", "txn", {"ops": ops})
        self.set_policy(service)
        production = namespace_of("prod", service)
        self.send("POST", "keys", {"name": f"service{service}", "grants": [{"role": "reader", "prefix": production}]})
        for _ in range(CLOSED_CHANGES_PER_SERVICE):
            change = self.cluster.json("POST", "changes", draft(production))
            self.send("POST", f"changes/{change['id']}/reject")

    def set_policy(self, service: int) -> None:
        schemas = {"own*": {"type": "string", "maxLength": 1000 + next(self.serial)}, "size": {"pattern": "^[0-9]+$"}}
        policy = {"schemas": schemas, "required": ["db.password"]}
        self.send("PUT", path_of("policies", namespace_of("prod", service)), policy)

    def add_namespace(self) -> None:
        namespace = f"{namespace_of('dev', 0)}/region{next(self.serial)}"
        self.send("PUT", path_of("namespaces", namespace), {"parents": ["env/dev"]})

    def search(self) -> None:
        page = self.cluster.json("GET", "search?q=absent")
        while cursor := page["pagination"].get("nextCursor"):
            page = self.cluster.json("GET", f"search?q=absent&cursor={quote(cursor)}")


def draft(namespace: str) -> object:
    return {"reason": "a benchmark", "ops": [write(namespace, "own0", value())]}


SERVICE = namespace_of("prod", 0)
ENTRIES = path_of("config", SERVICE)
Work = Callable[[Company], object]
# This work should cost the same in a company of any size.
FOR_ONE_SERVICE: dict[str, Work] = {
    "effective list": lambda it: it.send("GET", f"{ENTRIES}?effective=true&limit=1000"),
    "GET of a secret": lambda it: it.send("GET", f"{ENTRIES}/db.password"),
    "effective audit log": lambda it: it.send("GET", f"{path_of('audit', SERVICE)}?effective=true&limit=20"),
    "PUT with a schema": lambda it: it.send("PUT", f"{ENTRIES}/own1", {"value": value()}),
    "check of a draft": lambda it: it.send("POST", "changes?dryRun=true", draft(SERVICE)),
    "list of drafts": lambda it: it.send("GET", "changes?state=draft"),
    "new policy": lambda it: it.set_policy(0),
    "new namespace": Company.add_namespace,
    "recent": lambda it: it.send("GET", "recent?limit=5"),
}
FOR_ALL_SERVICES: dict[str, Work] = {
    "PUT to the base": lambda it: it.send("PUT", "config/base/size", {"value": str(next(it.serial))}),
    "search": Company.search,
    "export": lambda it: it.cluster.run("export"),
    "apply --check of one environment": lambda it: it.cluster.run("apply", it.folder, "--check"),
}


def seconds(company: Company, work: Work) -> float:
    began = time.perf_counter()
    work(company)
    return time.perf_counter() - began


def company(idle: Cluster, options: argparse.Namespace) -> Iterator[Figures]:
    """The time of everyday work, and its ratio to that in a company with a tenth of the services."""
    both = [Company(idle, services) for services in (options.services // 10, options.services)]
    while True:
        figures = {}
        for works, times in ((FOR_ONE_SERVICE, 20), (FOR_ALL_SERVICES, 1)):
            for name, work in works.items():
                pairs = [[seconds(it, work) for it in both] for _ in range(times)]
                small, large = map(statistics.median, zip(*pairs, strict=True))
                figures[f"{options.services:,} services, {name}, ms"] = large * 1000
                figures[f"{options.services:,} services, {name}, against a tenth of them"] = large / small
        yield figures
