"""Builds the programs in go and spring as projects of a user, with the commands of the guides."""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .processes import ROOT

TESTS = ROOT / "tests/sdk"
# With -trimpath, the cache of Go also serves a build in a new folder.
GO_ENV = {"CGO_ENABLED": "0", "GOFLAGS": "-trimpath -buildvcs=false", "GOWORK": "off"}


def recipe(page: str, language: str, text: str) -> str:
    """The first code block of a page that contains the text."""
    blocks: list[str] = re.findall(f"```{language}\n(.*?)```", (ROOT / "src/docs" / page).read_text(), re.DOTALL)
    found = [block for block in blocks if text in block]
    assert found, f"{page} has no block of {language} with {text}"
    return found[0]


def shell(script: str, folder: Path, env: dict[str, str]) -> None:
    """Lines can begin with the prompt of the manual."""
    command = ["sh", "-exc", re.sub(r"(?m)^\$ ", "", script)]
    # In a hook of git, these variables would point to the checkout.
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    result = subprocess.run(command, cwd=folder, env=inherited | env, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr + result.stdout[-5000:]


def git_repository(folder: Path, language: str) -> str:
    """Commits one SDK as it is in the checkout, also with changes. Returns the URL."""
    sdk = f"src/sdk/{language}"
    shutil.copytree(ROOT / sdk, folder / sdk, ignore=shutil.ignore_patterns("target"))
    for file in [ROOT / ".gitignore", *ROOT.glob("LICENSE-*")]:
        shutil.copy(file, folder)
    script = "git init; git add .; git -c user.name=Test -c user.email=test@confman.invalid commit --message Test"
    shell(script, folder, {"GIT_CONFIG_GLOBAL": os.devnull})
    return folder.as_uri()


def build_go(folder: Path, repository: str = "") -> Path:
    """Returns the folder of the programs. Without a repository, the archive of the release must be in `folder`."""
    shutil.copytree(TESTS / "go", folder, ignore=shutil.ignore_patterns("go.mod"), dirs_exist_ok=True)
    install = recipe("sdk-go.md", "console", "git clone" if repository else ".tar.gz")
    shell(f"go mod init shop\n{install}go build -o bin/ ./...", folder, GO_ENV | {"REPOSITORY_URL": repository})
    return folder / "bin"


def build_spring(folder: Path, repository: str = "") -> Path:
    """Returns the jar. Without a repository, the files of the release must be in `folder`."""
    shutil.copytree(TESTS / "spring", folder / "shop", ignore=shutil.ignore_patterns("target"))
    install = recipe("sdk-java.md", "console", "git clone" if repository else "install-file")
    build = "mvn --batch-mode --file shop ${SPRING_BOOT:+-Dboot.version=$SPRING_BOOT} package"
    with maven_repository(folder / "m2") as local:
        options = f"-XX:TieredStopAtLevel=1 {os.environ.get('MAVEN_OPTS', '')} -Dmaven.repo.local={local}"
        shell(install + build, folder, {"MAVEN_OPTS": options, "REPOSITORY_URL": repository})
    return folder / "shop/target/shop.jar"


@contextmanager
def maven_repository(folder: Path) -> Iterator[Path]:
    """A local repository that shares all downloads with that of the user, but not our own group."""
    shared = Path.home() / ".m2/repository"
    shared.mkdir(parents=True, exist_ok=True)
    folder.mkdir()
    for group in shared.iterdir():
        if group.name != "confman":
            (folder / group.name).symlink_to(group)
    yield folder
    for group in folder.iterdir():
        if group.name != "confman" and not (shared / group.name).exists():
            shutil.move(group, shared)
