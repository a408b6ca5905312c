"""Prepares the clients of this repository. The SDKs are installed from their packages, outside the checkout."""

import json
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

from . import packages, projects
from .processes import ROOT

SDK = ROOT / "src/sdk"
# How a language can differ. A scenario then asserts another result: see "Traits" in sdk-contract.md.
DIFFERENCES = ["no-exit-hook", "no-profiles", "sigterm-hook"]
# These options shorten the start. The JVM would write its own warnings to standard output.
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xlog:disable"]
JAVAC = ["javac", "-J-XX:TieredStopAtLevel=1", "-encoding", "UTF-8", "-proc:none", "-parameters"]


@dataclass
class Adapter:
    name: str
    command: list[str]
    traits: set[str] = field(default_factory=set)
    """What scenarios can ask for."""
    service: list[str] = field(default_factory=list)
    """The command of the web service that service.py describes."""

    def __post_init__(self) -> None:
        if self.command:
            self.traits.add("core")
        if self.service:
            self.traits.add("service")

    def program(self, name: str) -> list[str]:
        """The command for another program in the folder of the adapter."""
        if "java" in self.traits:
            return [*self.command[:-1], f"contract.{name.capitalize()}"]
        return [*self.command[:-1], str(Path(self.command[-1]).with_stem(name))]


def rust(folder: Path) -> Adapter:
    build = "cargo build --quiet --locked --no-default-features --features client --target-dir target/client"
    output = subprocess.check_output([*build.split(), "--message-format=json-render-diagnostics"], cwd=ROOT)
    command = ["clippy-driver", "--edition=2024", "-Dwarnings", "tests/sdk/adapter.rs", "-o", f"{folder}/adapter"]
    for built in map(json.loads, output.splitlines()):
        # Each library has a folder of its own, and its metadata in a file of its own.
        for file in map(Path, built.get("filenames", [])):
            command.append(f"-Ldependency={file.parent}")
            if (name := built["target"]["name"]) in ("confman", "serde", "serde_json", "tokio"):
                command.append(f"--extern={name}={file}")
    folder.mkdir()
    subprocess.run(command, cwd=ROOT, check=True)
    return Adapter("rust", [f"{folder}/adapter"])


def python(folder: Path) -> Adapter:
    [wheel] = packages.build("python", folder)
    shutil.copytree(SDK / "python/tests", folder, dirs_exist_ok=True)
    install = [sys.executable, "-m", "pip", "install", "--quiet", "--no-index", "--root-user-action=ignore"]
    subprocess.run([*install, "--target", folder, wheel], check=True)
    traits = {"sdk", "python", "frameworks", "gunicorn"}
    return Adapter("python", [sys.executable, "-u", f"{folder}/adapter.py"], traits)


def python_from_source(folder: Path) -> Adapter:
    shutil.copytree(SDK / "python/tests", folder)
    shutil.copytree(SDK / "python/confman", folder / "confman")
    return Adapter("python", [sys.executable, "-u", f"{folder}/adapter.py"], {"sdk", "python"})


def node(folder: Path) -> Adapter:
    [archive] = packages.build("node", folder)
    shutil.copytree(SDK / "node/tests", folder, dirs_exist_ok=True)
    subprocess.run(["npm", "install", "--offline", "--silent", "--no-audit", "--prefix", folder, archive], check=True)
    for name in ["express", "zod"]:
        (folder / "node_modules" / name).symlink_to(SDK / "node/node_modules" / name)
    return Adapter("node", ["node", "--expose-gc", f"{folder}/adapter.mjs"], {"sdk", "node", "frameworks"})


def go(folder: Path) -> Adapter:
    packages.build("go", folder)
    programs = projects.build_go(folder)
    traits = {"sdk", "go", "no-exit-hook", "no-profiles"}
    return Adapter("go", [f"{programs}/adapter"], traits, service=[f"{programs}/shop"])


def java(folder: Path) -> Adapter:
    core = packages.build("java", folder, "core")[0]
    subprocess.run([*JAVAC, "-cp", core, "-d", folder / "classes", *projects.TESTS.glob("java/*.java")], check=True)
    # The JVM archives only classes from jars.
    programs = shutil.make_archive(f"{folder}/programs", "zip", folder / "classes")
    command = [*JAVA, f"-XX:SharedArchiveFile={folder}/classes.jsa", "-cp", f"{core}:{programs}", "contract.Adapter"]
    return Adapter("java", command, {"sdk", "java", "sigterm-hook"})


def spring(folder: Path) -> Adapter:
    """It has only a service. The adapter for Java covers its core."""
    packages.build("java", folder)
    jar = projects.build_spring(folder)
    # The JVM cannot archive the classes of nested jars.
    extract = [*JAVA, "-Djarmode=tools", "-jar", str(jar), "extract", "--destination", f"{folder}/extracted"]
    subprocess.run(extract, check=True)
    command = [*JAVA, f"-XX:SharedArchiveFile={folder}/classes.jsa", "-jar", f"{folder}/extracted/{jar.name}"]
    return Adapter("spring", [], {"spring"}, service=command)
