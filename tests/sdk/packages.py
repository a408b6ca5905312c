"""Builds the files of the release, with the scripts that `make dist` uses."""

import subprocess
from pathlib import Path

from .processes import ROOT

NOT_INSTALLED = 3


class MissingTool(Exception):
    """Its text says what is left out, and why."""


def build(language: str, folder: Path, *modules: str) -> list[Path]:
    command = [str(ROOT / "scripts/sdks" / language), "dist", str(folder), *modules]
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if result.returncode == NOT_INSTALLED:
        raise MissingTool(result.stdout.strip())
    assert result.returncode == 0, f"cannot build the packages for {language}: {result.stdout}"
    return [Path(line) for line in result.stdout.splitlines()]
