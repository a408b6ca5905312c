"""Uses a client that openapi-python-client has generated. `scripts/generated-client` runs this."""

import importlib
import json
import pkgutil
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

# A schema for each error of each operation would make more than a thousand.
MODELS_MAX = 300


def generate(url, folder):
    (folder / "openapi.json").write_bytes(urllib.request.urlopen(f"{url}/openapi.json").read())
    (folder / "config.yml").write_text("post_hooks: []")
    options = ["--path", "openapi.json", "--config", "config.yml", "--meta", "none", "--output-path", "client"]
    command = [sys.executable, "-m", "openapi_python_client", "generate", *options]
    done = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    assert done.returncode == 0, done.stdout
    # The other warnings are about media types, which this generator lacks.
    assert "Unable to" not in done.stdout and "Invalid property" not in done.stdout, done.stdout
    models = len(list((folder / "client/models").iterdir()))
    assert models <= MODELS_MAX, f"{models} models"
    sys.path.insert(0, str(folder))
    for module in pkgutil.walk_packages([str(folder / "client")], "client."):
        importlib.import_module(module.name)


def use(url, key):
    from client.api.cluster import get_cluster
    from client.api.entries import get_entry, list_entries, set_entry, transact

    from client import AuthenticatedClient, models

    client = AuthenticatedClient(url, key, raise_on_unexpected_status=True)
    written = set_entry.sync("teams/shop", "old", client=client, body=models.SetRequest("1"))
    assert written.version == 1, written
    ops = [
        models.TxnOpSet(models.TxnOpSetData(namespace="teams/shop", key="fee", value="3", type_=models.ValueType.NUMBER)),
        models.TxnOpDelete(models.TxnOpDeleteData(namespace="teams/shop", key="old")),
    ]
    answer = transact.sync(client=client, body=models.TxnRequest(ops=ops))
    assert [result.outcome for result in answer.results] == ["created", "deleted"], answer
    listed = list_entries.sync("teams/shop", client=client)
    assert [entry.key for entry in listed.items] == ["fee"], listed
    file = list_entries.sync("teams/shop", client=client, format_=models.ListEntriesFormat.JSON)
    assert file.to_dict() == {"fee": 3}, file
    missing = get_entry.sync("teams/shop", "old", client=client)
    assert isinstance(missing, models.Problem) and missing.status == 404, missing
    assert get_cluster.sync(client=client).alarms == []


def main(program):
    with tempfile.TemporaryDirectory(prefix="confman-generated-") as folder:
        command = [program, "dev", "--nodes", "1", "--json", "--port", "19300"]
        with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE) as dev:
            try:
                cluster = json.loads(dev.stdout.readline())
                url = cluster["nodes"][0]["url"]
                generate(url, Path(folder))
                use(url, cluster["adminKey"])
            finally:
                dev.terminate()
    print("generated client: good")


if __name__ == "__main__":
    main(sys.argv[1])
