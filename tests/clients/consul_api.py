"""Consul's client for Go. The cases are in consul/kv_test.go."""

import json

from sdk.cluster import ADMIN, PORT

from .trial import Scenarios, Trial

scenarios = Scenarios()


@scenarios.add
async def reads_writes_and_waits(trial: Trial) -> None:
    await trial.serve()
    (trial.folder.path / "confman").symlink_to(trial.binary)
    export = [{"key": key, "flags": 0, "value": "aA=="} for key in ["config/shop/db/host", "top"]]
    (trial.folder.path / "export.json").write_text(json.dumps(export))
    variables = {
        "CONSUL_HTTP_ADDR": f"https://{trial.cluster.hosts[0]}:{PORT}",
        "CONSUL_HTTP_TOKEN": ADMIN,
        "CONSUL_CACERT": str(trial.authority),
    }
    await trial.folder.run(trial.go_tests, "-test.timeout=3m", env=trial.admin() | variables)
