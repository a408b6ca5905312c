"""The unoptimised build of the workspace, which `make dev`, `make test` and `make sim` share."""

import dataclasses
import json
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# With this variable, clippy lints our crates while it compiles them. `cargo clippy` would pass over all code again.
CLIPPY = "CONFMAN_CLIPPY"


@dataclasses.dataclass
class TestProgram:
    # That of its crate, like `confman_core` or `black_box`.
    name: str
    path: Path
    package_folder: Path
    is_unit_tests: bool


@dataclasses.dataclass
class Build:
    programs: list[TestProgram]
    # Cargo repeats the warnings of the crates that it does not compile again.
    warnings: list[str]


def target_folder() -> Path:
    """Where cargo builds, which the environment or a configuration of cargo may have elsewhere."""
    metadata = subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version", "1"], cwd=ROOT)
    return Path(json.loads(metadata)["target_directory"])


def environment() -> dict[str, str]:
    """The variables for each call of cargo that uses this build."""
    # An incremental build takes longer at first.
    variables = {"CARGO_INCREMENTAL": "0", **os.environ}
    if variables.get(CLIPPY):
        variables["RUSTC_WORKSPACE_WRAPPER"] = "clippy-driver"
    # The variable replaces the flags of .cargo/config.toml.
    if "RUSTFLAGS" in variables:
        variables["RUSTFLAGS"] += " --cfg madsim"
    return variables


def build() -> Build:
    """Builds the program, the simulator and all tests. Exits if that fails."""
    command = ["cargo", "test", "--quiet", "--locked", "--workspace", "--no-run", "--message-format=json"]
    cargo = subprocess.run(command, cwd=ROOT, env=environment(), stdout=subprocess.PIPE, check=False)
    programs, messages = [], []
    for line in map(json.loads, cargo.stdout.splitlines()):
        if line["reason"] == "compiler-message":
            messages.append(line["message"]["rendered"])
        elif line.get("executable") and line["profile"]["test"]:
            target, folder = line["target"], Path(line["manifest_path"]).parent
            programs.append(TestProgram(target["name"], Path(line["executable"]), folder, target["kind"] == ["lib"]))
    messages = list(dict.fromkeys(messages))
    if cargo.returncode:
        sys.exit("".join(messages) or 1)
    return Build(sorted(programs, key=lambda program: program.name), messages)
