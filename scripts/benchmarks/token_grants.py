"""What the grants of the cluster add to a request with a token, for scripts/bench-fleet. Needs openssl."""

import argparse
import base64
import contextlib
import functools
import http.client
import http.server
import json
import subprocess
import threading
import time
from collections.abc import Iterator

from benchmarks.bench_cluster import Cluster, Figures, value
from benchmarks.company import for_each

GRANTS = 2000
AUDIENCE = "bench"
REQUESTS_PER_TURN = {"GET": 2000, "PUT": 200}
TURNS = 10


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_: object, **__: object) -> None:
        pass


class Issuer:
    """An identity provider with one key for Ed25519. Its files are in the folder of a cluster."""

    def __init__(self, idle: Cluster) -> None:
        self.folder = idle.folder
        self.openssl("genpkey", "-algorithm", "ed25519", "-out", "issuer.key")
        point = self.openssl("pkey", "-in", "issuer.key", "-pubout", "-outform", "DER")[-32:]
        public = self.folder / "public"
        public.mkdir()
        key = {"kty": "OKP", "crv": "Ed25519", "kid": "1", "x": encoded(point)}
        (public / "keys").write_text(json.dumps({"keys": [key]}))
        handler = functools.partial(QuietFiles, directory=str(public))
        server = idle.stack.enter_context(http.server.HTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{server.server_port}"

    def openssl(self, *arguments: str) -> bytes:
        return subprocess.check_output(["openssl", *arguments], cwd=self.folder)

    def settings(self) -> str:
        return (
            f'[[auth.issuers]]\nname = "bench"\nissuer = "{self.url}"\naudience = "{AUDIENCE}"\n'
            f'keysUrl = "{self.url}/keys"\ngrantClaims = ["groups"]\n'
        )

    def token(self, groups: list[str]) -> str:
        claims = {"iss": self.url, "aud": AUDIENCE, "sub": "person", "groups": groups, "exp": int(time.time()) + 3600}
        signed = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "EdDSA", "kid": "1"}, claims))
        (self.folder / "signed").write_text(signed)
        return f"{signed}.{encoded(self.openssl('pkeyutl', '-sign', '-rawin', '-inkey', 'issuer.key', '-in', 'signed'))}"


def cluster_with(grants: int, idle: Cluster, issuer: Issuer) -> Cluster:
    cluster = Cluster(idle.stack, idle.binary, idle.client, settings=issuer.settings())

    def add_grant(team: int) -> None:
        roles = [{"role": "writer", "prefix": f"team{team}"}]
        grant = {"issuer": "bench", "claim": "groups", "value": f"team{team}", "grants": roles}
        cluster.send("PUT", f"grants/team{team}", grant)

    cluster.until(lambda: cluster.send("PUT", "config/team0/key", {"value": value()}))
    for_each(range(grants), add_grant)
    return cluster


def seconds(cluster: Cluster, token: str, method: str) -> float:
    """The processor time of all nodes for one turn of requests to the leader."""
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "text/plain"}
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", cluster.ports[cluster.leader()])) as connection:
        began = cluster.usage()[0]
        for _ in range(REQUESTS_PER_TURN[method]):
            connection.request(method, "/api/v1/config/team0/key", value() if method == "PUT" else None, headers)
            response = connection.getresponse()
            content = response.read()
            if response.status != 200:
                raise OSError(f"{method} with a token: status {response.status}: {content!r}")
        return cluster.usage()[0] - began


def grants(idle: Cluster, _: argparse.Namespace) -> Iterator[Figures]:
    """The processor time of requests with a token, in a cluster with many grants against one with a single grant."""
    while b"  grant " not in idle.run("--help"):
        yield {}
    issuer = Issuer(idle)
    both = [cluster_with(count, idle, issuer) for count in (1, GRANTS)]
    token = issuer.token(["team0", "staff", "everybody"])
    while True:
        figures = {}
        for method in REQUESTS_PER_TURN:
            pairs = [[seconds(cluster, token, method) for cluster in both] for _ in range(TURNS)]
            one, many = map(sum, zip(*pairs, strict=True))
            figures[f"{method} with a token, CPU with {GRANTS:,} grants against one"] = many / one
        yield figures
