"""Builds one simulator with the mechanical mutants of the product. A variable switches one of them on."""

import dataclasses
import hashlib
import json
import pathlib
import re
import shutil
import subprocess
import sys

from planted import changed_lines, mutations
from planted.mutations import Mutation

ROOT = pathlib.Path(__file__).resolve().parents[2]
WORK = ROOT / "target" / "mutants"
TREE = WORK / "mechanical"
# The code that the simulator answers for. The rest is the real host, the commands, and pure functions of texts.
SCORED = re.compile(r"src/(core/model|plans/plan|client|storage|consensus|service|server)/.*\.rs")
LEFT_OUT = re.compile(r"/released/|/(metrics|trace|lib)\.rs$")


class Broken(Exception):
    """There is no result."""


@dataclasses.dataclass
class Build:
    # It has the program `sim`, and the results of its runs.
    folder: pathlib.Path
    # Those that compile, by the numbers of their switches.
    mutants: dict[int, Mutation]


def project() -> dict[str, bytes]:
    """The files that the simulator is built from."""
    paths = ["Cargo.*", "README.md", "ARCHITECTURE.md", "src", "sim-tests", "tests/tidy"]
    names = changed_lines.git(ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard", *paths).split("\0")
    return {name: (ROOT / name).read_bytes() for name in sorted(names) if (ROOT / name).is_file()}


def candidates(files: dict[str, bytes], since: str | None) -> dict[int, Mutation]:
    """The mutants of all lines, or of those that have changed since a commit."""
    scored = [name for name in files if SCORED.fullmatch(name) and not LEFT_OUT.search(name)]
    of_tests = tuple(path for name in scored for path in mutations.test_modules(name, files[name].decode()))
    names = [name for name in scored if not name.startswith(of_tests)]
    found = [one for name in names for one in mutations.candidates(name, files[name].decode())]
    if since:
        try:
            changed = changed_lines.since(ROOT, since)
        except subprocess.CalledProcessError as failure:
            raise Broken(f"cannot compare with the commit {since}: {failure.stderr.strip()}") from failure
        found = [one for one in found if one.line in changed.get(one.file, ())]
    # Each crate has a range of its own, so that a change in one crate does not compile the others again.
    numbered = {}
    for place, crate in enumerate(sorted({name.split("/")[1] for name in names})):
        own = [one for one in found if one.file.startswith(f"src/{crate}/")]
        numbered.update(dict(enumerate(own, place * mutations.SWITCHES_OF_A_CRATE)))
    return numbered


def write_tree(files: dict[str, bytes], mutants: dict[int, Mutation]) -> None:
    """Files that have not changed keep their times, for cargo."""
    for name, content in files.items():
        if re.fullmatch(r"src/\w+/lib\.rs", name):
            content += mutations.SWITCHES.encode()
        if own := {number: one for number, one in mutants.items() if one.file == name}:
            content = mutations.with_switches(content.decode(), own).encode()
        if not (TREE / name).is_file() or (TREE / name).read_bytes() != content:
            (TREE / name).parent.mkdir(parents=True, exist_ok=True)
            (TREE / name).write_bytes(content)
    for path in list(TREE.rglob("*")):
        if path.is_file() and str(path.relative_to(TREE)) not in files:
            path.unlink()


def blamed(errors: str, mutants: dict[int, Mutation]) -> set[Mutation]:
    """For each error of the compiler: the mutants of its line, or else those of its function."""
    found: set[Mutation] = set()
    for file, line in re.findall(r"^(src/\S+):(\d+):\d+: error", errors, re.MULTILINE):
        near = {one for one in mutants.values() if one.file == file and one.function[0] <= int(line) <= one.function[1]}
        found |= {one for one in near if one.line == int(line)} or near
    return found


def compile_all(files: dict[str, bytes], mutants: dict[int, Mutation]) -> list[int]:
    """Builds the simulator. Returns the numbers of the mutants that compile."""
    known = WORK / "refused.json"
    refused = set(json.loads(known.read_text())) if known.exists() else set()
    while True:
        mutants = {number: one for number, one in mutants.items() if str(one) not in refused}
        write_tree(files, mutants)
        print(f"building the simulator with {len(mutants)} mutants", file=sys.stderr)
        command = ["scripts/cargo", "mechanical", "--quiet", "--message-format", "short"]
        built = subprocess.run(command, cwd=ROOT, text=True, capture_output=True, check=False)
        if built.returncode == 0:
            # An error of the product itself must not be remembered as that of a mutant.
            known.write_text(json.dumps(sorted(refused)))
            return list(mutants)
        wrong = blamed(built.stderr, mutants)
        if not wrong:
            raise Broken(f"the simulator does not build:\n{built.stderr[-3000:]}")
        for one in sorted(map(str, wrong)):
            print(f"  does not compile: {one}", file=sys.stderr)
            refused.add(one)


def build(since: str | None) -> Build:
    """The build of the current source. It is made once."""
    files = project()
    mutants = candidates(files, since)
    if not mutants:
        raise Broken(f"no line that has changed since {since} has a mutant that the simulator could run")
    code = {name: content for name, content in files.items() if name.endswith((".rs", ".toml", ".lock"))}
    folder = WORK / f"score-{hashlib.sha256(repr((code, mutants)).encode()).hexdigest()[:12]}"
    compiled = folder / "mutants.json"
    if not compiled.exists():
        numbers = compile_all(files, mutants)
        folder.mkdir(exist_ok=True)
        shutil.copy(ROOT / "target/mechanical/release/examples/sim", folder)
        compiled.write_text(json.dumps(numbers))
    return Build(folder, {number: mutants[number] for number in json.loads(compiled.read_text())})
