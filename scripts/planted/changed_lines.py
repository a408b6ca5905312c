"""The lines of Rust below src/ that are new since a commit, committed or not. A line that has only moved is not new."""

import collections
import pathlib
import re
import subprocess
from collections.abc import Iterator


def git(root: pathlib.Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=root, encoding="utf-8", capture_output=True, check=True).stdout


def with_neighbors(lines: list[str]) -> Iterator[tuple[str, ...]]:
    """Each line between the one before and the one after it, without their indentation."""
    padded = ["", *(line.strip() for line in lines), ""]
    return zip(padded, padded[1:], padded[2:])


def since(root: pathlib.Path, commit: str) -> dict[str, set[int]]:
    """The numbers of the lines, by their files."""
    added: dict[str, set[int]] = collections.defaultdict(set)
    removed = []
    file = ""
    for line in git(root, "diff-index", "--find-renames", "-l0", "--unified=0", commit, "--", "src/*.rs").split("\n"):
        if line.startswith("+++ "):
            file = line.removeprefix("+++ b/")
        elif line.startswith("-"):
            removed.append(line[1:])
        elif hunk := re.match(r"@@ \S+ \+(\d+)(?:,(\d+))? @@", line):
            first = int(hunk[1])
            added[file].update(range(first, first + int(hunk[2] or 1)))
    for file in git(root, "ls-files", "--others", "--exclude-standard", "src/*.rs").splitlines():
        added[file].update(range(1, (root / file).read_bytes().count(b"\n") + 1))

    moved = set(with_neighbors(removed))
    new = {}
    for file, numbers in added.items():
        if numbers:
            lines = with_neighbors((root / file).read_text(encoding="utf-8").split("\n"))
            new[file] = numbers - {number for number, line in enumerate(lines, 1) if line in moved}
    return new
