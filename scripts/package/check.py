"""Tests a release as its users meet it, without root, a network or Docker.

- The Debian package has all its files, and lintian and systemd accept them.
- Its program runs `confman dev` outside the repository.
- The files for containers and Kubernetes only use settings that exist. hadolint and kubernetes-validate accept them.
- Three nodes form a cluster with these settings. They run on this machine, with addresses instead of names.
- The health checks of the containers notice whether a node runs.
- The manifests are those of the Helm chart, the job for backups works, and so do the steps to restore.
"""

import concurrent.futures
import glob
import json
import os
import random
import re
import shutil
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

import chart

PACKAGED = [
    "usr/bin/confman",
    "usr/lib/systemd/system/confman-backup.service",
    "usr/lib/systemd/system/confman-backup.timer",
    "usr/lib/systemd/system/confman.service",
    "usr/share/bash-completion/completions/confman",
    "usr/share/doc/confman/README.Debian",
    "usr/share/doc/confman/confman.cdx.json",
    "usr/share/doc/confman/copyright",
    "usr/share/doc/confman/deploy.md",
    "usr/share/fish/vendor_completions.d/confman.fish",
    "usr/share/man/man1/confman-cluster-add.1.gz",
    "usr/share/man/man1/confman-serve.1.gz",
    "usr/share/man/man1/confman.1.gz",
    "usr/share/zsh/vendor-completions/_confman",
]
# How long three nodes may take on a busy machine.
DEADLINE_S = 60


def check(root, out, version):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        # lintian takes longer than all the rest.
        [package] = glob.glob(f"{out}/*.deb")
        linted = pool.submit(lint, "lintian", ["--fail-on", "error,warning", "--allow-root", package])
        check_files(root, out, version)
        linted.result()
    print("dist: good")


def check_files(root, out, version):
    check_package(out)
    for bill in glob.glob(f"{out}/*.cdx.json"):
        check_bill(bill)
    check_settings(root, out, version)
    lint("hadolint", [f"{out}/container/Dockerfile"])
    lint("kubernetes-validate", ["--strict", "--quiet", *(f"{out}/kubernetes/{name}" for name in chart.MANIFESTS)])
    check_containers(out)
    check_kubernetes(root, out)


def check_package(out):
    [package] = glob.glob(f"{out}/*.deb")
    tree = f"{out}/tree"
    run("dpkg-deb", "--raw-extract", package, tree)
    missing = [path for path in PACKAGED if not os.path.exists(f"{tree}/{path}")]
    expect(not missing, f"not in the Debian package: {missing}")
    for script in ["postinst", "prerm", "postrm"]:
        run("sh", "-n", f"{tree}/DEBIAN/{script}")
    run(f"{tree}/usr/bin/confman", "--version")
    check_dev(f"{tree}/usr/bin/confman")
    # systemd looks for the program, which is not installed here.
    unit = f"{tree}/usr/lib/systemd/system/confman.service"
    write(unit, read(unit).replace("/usr/bin/confman", f"{tree}/usr/bin/confman"))
    lint("systemd-analyze", ["verify", "--man=no", unit])
    shutil.rmtree(tree)


def check_dev(program):
    with tempfile.TemporaryDirectory(prefix="confman-dev-") as folder:
        dev = subprocess.Popen([program, "dev", "--json", "--port", "19000"], cwd=folder, stdout=subprocess.PIPE)
        try:
            expect(dev.stdout.readline(), "`confman dev` of the package does not start")
            cluster = ["--dev", f"{folder}/confman-data"]
            run(program, "set", "demo", "greeting", "hello", *cluster)
            read_back = run(program, "get", "demo", "greeting", "--consistency", "linearizable", *cluster)
            expect(read_back.endswith("hello"), f"`confman dev` of the package returns {read_back!r}")
        finally:
            dev.terminate()
            dev.wait()


def check_bill(path):
    with open(path, encoding="utf-8") as file:
        components = {one["name"]: one for one in json.load(file)["components"]}
    expect("openraft" in components, "the SBOM lacks openraft")
    is_static = os.path.basename(path).startswith("confman-static-")
    expect(("glibc" in components) == is_static, "only the SBOM of the static program has the C library")
    expect("proptest" not in components, "the SBOM has packages that only tests use")
    unknown = [name for name, one in components.items() if not one.get("licenses") or not one.get("hashes")]
    expect(not unknown, f"the SBOM lacks the licence or the checksum of {unknown}")


def check_settings(root, out, version):
    with open(f"{root}/src/docs/configuration.md", encoding="utf-8") as file:
        known = set(re.findall(r"`(CONFMAN_[A-Z_]+)`", file.read()))
    for name in ["container/Dockerfile", "container/compose.yaml", "kubernetes/confman.yaml"]:
        text = read(f"{out}/{name}")
        unknown = set(re.findall(r"CONFMAN_[A-Z_]*[A-Z]", text)) - known
        expect(not unknown, f"scripts/package/{name} sets {unknown}, which are no settings")
        releases = set(re.findall(r"\bconfman:(\d[\w.-]*)", text))
        # Compose builds its images at the same time, so they must not share a tag.
        expected = set() if name.endswith("compose.yaml") else {version}
        expect(releases == expected, f"scripts/package/{name} names the image of {releases}, not of {expected}")


def check_containers(out):
    folder = f"{out}/container"
    image, compose = read(f"{folder}/Dockerfile"), read(f"{folder}/compose.yaml")
    settings = dict(re.findall(r"(CONFMAN_\w+)=(\S+)", image), CONFMAN_PEER_SECRET="a secret of all nodes")
    ids = re.findall(r'CONFMAN_NODE: "(\d)"', compose)
    expect(ids == ["1", "2", "3"], f"compose.yaml has the nodes {ids}")
    expect("ca-certificates" in image, "the image trusts no certificate authority")
    running = json.loads(re.search(r"HEALTHCHECK.*?CMD (\[.*?\])$", image, re.M | re.S)[1])
    ready = ["bash", "-c", re.search(r"- (exec 3.*)$", compose, re.M)[1]]
    with Cluster(folder, settings, "node-{}") as cluster:
        cluster.wait_until_ready("http")
        for probe in [running, ready]:
            at = [word.replace("127.0.0.1", cluster.addresses[0]) for word in probe]
            expect(succeeds(at), f"a running node fails {at}")
            cluster.stop_first()
            expect(not succeeds(at), f"a stopped node passes {at}")
            cluster.start("1")
            cluster.wait_until_ready("http")


def check_kubernetes(root, out):
    folder = f"{out}/kubernetes"
    manifest = read(f"{folder}/confman.yaml")
    expect(not chart.stale(), f"{chart.stale()} differ from the chart: run scripts/package/chart.py")
    expect("podAntiAffinity" in manifest, "a majority of the nodes can run on one machine")
    expect("type: OnDelete" in manifest, "a rolling update can stop a second node")
    settings = dict(re.findall(r'name: (CONFMAN_\w+), value: "?([^"}]+)', manifest))
    with Cluster(folder, settings, "confman-{}.confman-nodes") as cluster:
        cluster.wait_until_ready("https")
        page = read(f"{root}/src/docs/packages.md")
        check_backup_job(cluster, page)
        check_restore(cluster, page)


def check_backup_job(cluster, page):
    """Runs the job with the key that the page creates, while the first node is down."""
    backups = f"{cluster.folder}/backups"
    job = read(f"{cluster.folder}/backup.yaml").replace("/backups", backups).replace("/access", cluster.folder)
    for id, address in zip("123", cluster.addresses):
        job = job.replace(f"//confman-{id}.confman-nodes:", f"//{address}:")
    settings = [f"{name}={value}" for name, value in re.findall(r'name: (\w+), value: "?([^"}]+)', job)]
    script = re.search(r"- \|\n(.*?) env:", job, re.S)[1]
    command = ["env", "-i", f"PATH={cluster.folder}/..:{os.defpath}", *settings, "sh", "-ec", script]
    os.mkdir(backups)
    old = f"{backups}/confman-old.backup"
    write(old, "")
    os.utime(old, (0, 0))
    expect(not succeeds(command) and os.path.exists(old), "a job without its key must fail, and delete nothing")
    create = re.search(r"\./confman (key create backup .*?) --address", page)[1].split()
    options = ["--address", f"https://{cluster.addresses[0]}:7400", "--ca", f"{cluster.folder}/authority.pem"]
    created = run(cluster.binary, *create, *options, "--key", cluster.key)
    write(f"{cluster.folder}/key", re.search(r"^cfm_\w+$", created, re.M)[0])
    cluster.stop_first()
    run(*command)
    [new] = os.listdir(backups)
    run(cluster.binary, "inspect", f"{backups}/{new}")


def check_restore(cluster, page):
    """Runs the commands of the page that are for the pod and for Confman. Processes stand in for the StatefulSet."""
    folder, first = cluster.folder, cluster.addresses[0]
    [backup] = os.listdir(f"{folder}/backups")
    steps = page.partition("### Restore")[2].partition("###")[0]
    for name, here in {
        "/backups": f"{folder}/backups",
        "FILE": backup,
        "/var/lib/confman": f"{folder}/data-1",
        "./confman": "confman",
        "confman-$id.confman-nodes": first.removesuffix("1") + "$id",
        "localhost": first,
        "tls/": f"{folder}/",
        "sleep 5": "sleep 0.2",
    }.items():
        steps = steps.replace(name, here)
    environment = ["env", "-i", f"PATH={folder}/..:{os.defpath}", f"CONFMAN_KEY={cluster.key}"]
    shell = [*environment, "timeout", str(DEADLINE_S), "sh", "-ec"]
    cluster.kill()
    os.mkdir(f"{folder}/data-1/lost+found")
    for command in re.findall(r"kubectl exec confman-restore -- (.*)", steps):
        run(*shell, command)
    for id in "23":
        shutil.rmtree(f"{folder}/data-{id}")
    cluster.start("1")
    get = f"confman get demo password --address https://{first}:7400 --ca {folder}/authority.pem"
    secret = run(*shell, f"until {get}; do sleep 0.2; done")
    expect(read(f"{folder}/secret") in secret, f"the restored node returns {secret!r}")
    for id in "23":
        cluster.start(id)
    run(*shell, re.search(r"for id in .*?\n  done", steps, re.S)[0])
    cluster.wait_until_ready("https")


class Cluster:
    """Three nodes with the settings of containers. They have addresses of the loopback network instead of names."""

    def __init__(self, folder, settings, name):
        network = f"127.{random.randint(200, 250)}.{random.randint(1, 250)}"
        self.addresses = [f"{network}.{id}" for id in "123"]
        self.folder, self.settings, self.nodes = folder, settings, {}
        self.binary = os.path.join(folder, "..", "confman")
        text = read(f"{folder}/node.toml")
        for id, address in zip("123", self.addresses):
            text = text.replace(name.format(id) + ":", f"{address}:")
        key = run(self.binary, "key", "new", "--name", "test", "--role", "admin")
        self.key = re.search(r"^cm_\w+$", key, re.M)[0]
        write(f"{folder}/node.toml", text + key[key.index("[[auth") :])
        write(f"{folder}/secret", "a secret of all nodes")
        run(self.binary, "secrets", "new-key", f"{folder}/master.key")
        run(self.binary, "tls", "new", "--authority", folder, "--host", "+".join(["confman", *self.addresses]))

    def __enter__(self):
        for id in "123":
            self.start(id)
        return self

    def __exit__(self, *_):
        self.kill()

    def kill(self):
        for node in self.nodes.values():
            node.kill()
            node.wait()

    def start(self, id):
        def here(value):
            value = value.replace("/etc/confman", self.folder).replace("/var/lib/confman", f"{self.folder}/data-{id}")
            return value.replace("0.0.0.0", self.addresses[int(id) - 1])

        environment = {name: here(value) for name, value in self.settings.items()} | {"CONFMAN_NODE": id}
        with open(f"{self.folder}/log-{id}", "ab") as log:
            self.nodes[id] = subprocess.Popen([self.binary, "serve"], env=environment, stdout=log, stderr=log)

    def stop_first(self):
        self.nodes["1"].terminate()
        self.nodes["1"].wait()

    def wait_until_ready(self, scheme):
        trusted = ssl.create_default_context(cafile=f"{self.folder}/authority.pem")
        urls = [f"{scheme}://{address}:7400" for address in self.addresses]
        deadline = time.monotonic() + DEADLINE_S
        for id, url in zip("123", urls):
            while True:
                try:
                    urllib.request.urlopen(f"{url}/health/ready", timeout=5, context=trusted).close()
                    break
                except (urllib.error.URLError, OSError) as error:
                    log = read(f"{self.folder}/log-{id}")
                    expect(self.nodes[id].poll() is None, f"node {id} ended:\n{log}")
                    expect(time.monotonic() < deadline, f"node {id} is not ready: {error}\n{log}")
                time.sleep(0.05)
        # Each node accepts writes, also of secrets.
        for url in urls:
            options = ["--address", url, "--key", self.key, "--ca", f"{self.folder}/authority.pem"]
            run(self.binary, "set", "demo", "password", "--secret", "--file", f"{self.folder}/secret", *options)


def lint(tool, arguments):
    """Runs a tool if it is installed."""
    program = shutil.which(tool)
    if not program:
        return skip(f"the packages, with {tool}: it is not installed (.ci/run installs it)")
    run(program, *arguments)


def skip(why):
    print(f"skipped: {why}")
    if os.environ.get("CONFMAN_SKIPS"):
        with open(os.environ["CONFMAN_SKIPS"], "a", encoding="utf-8") as file:
            file.write(why + "\n")


def succeeds(command):
    return subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, timeout=10).returncode == 0


def run(*command):
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    expect(result.returncode == 0, f"{' '.join(command)}: exit code {result.returncode}\n{result.stdout}")
    return result.stdout


def expect(holds, otherwise):
    if not holds:
        sys.exit(f"dist: {otherwise}")


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
