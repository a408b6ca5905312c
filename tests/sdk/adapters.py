"""Prepares the clients of this repository. The SDKs are installed from their packages, outside the checkout."""

import json
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

from .processes import ROOT

SDK = ROOT / "src/sdk"


@dataclass
class Adapter:
    name: str
    command: list[str]
    traits: set[str] = field(default_factory=set)
    """What scenarios can ask for, beyond the core."""

    def program(self, name: str) -> list[str]:
        """The command for another program in the folder of the adapter."""
        return [*self.command[:-1], str(Path(self.command[-1]).with_stem(name))]


def rust(folder: Path, _packages: Path | None) -> Adapter:
    build = "cargo build --quiet --locked --no-default-features --features client --target-dir target/client"
    env = dict(os.environ, CARGO_PROFILE_DEV_DEBUG="false")
    output = subprocess.check_output([*build.split(), "--message-format=json-render-diagnostics"], cwd=ROOT, env=env)
    command = ["clippy-driver", "--edition=2024", "-Dwarnings", "tests/sdk/adapter.rs", "-o", f"{folder}/adapter"]
    for built in map(json.loads, output.splitlines()):
        if (name := built.get("target", {}).get("name")) in ("confman", "serde", "serde_json", "tokio"):
            library = Path(built["filenames"][0])
            command += [f"--extern={name}={library}", f"-Ldependency={library.parent}"]
    folder.mkdir()
    subprocess.run(command, cwd=ROOT, check=True)
    return Adapter("rust", [f"{folder}/adapter"])


def python(folder: Path, packages: Path | None) -> Adapter:
    shutil.copytree(SDK / "python/tests", folder)
    if packages:
        install = [sys.executable, "-m", "pip", "install", "--quiet", "--no-index", "--root-user-action=ignore"]
        subprocess.run([*install, "--target", folder, *packages.glob("*.whl")], check=True)
    else:
        shutil.copytree(SDK / "python/confman", folder / "confman")
    traits = {"sdk", "python", *(["frameworks", "gunicorn"] if packages else [])}
    return Adapter("python", [sys.executable, "-u", f"{folder}/adapter.py"], traits)


def node(folder: Path, packages: Path | None) -> Adapter | None:
    if not packages:
        return None
    shutil.copytree(SDK / "node/tests", folder)
    install = ["npm", "install", "--offline", "--silent", "--no-audit", "--prefix", str(folder)]
    subprocess.run([*install, *packages.glob("*.tgz")], check=True)
    for name in ["express", "zod"]:
        (folder / "node_modules" / name).symlink_to(SDK / "node/node_modules" / name)
    return Adapter("node", ["node", "--expose-gc", f"{folder}/adapter.mjs"], {"sdk", "node", "frameworks"})
