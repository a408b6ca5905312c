#!/usr/bin/env python3
"""Generates the manifests in scripts/package/kubernetes from the Helm chart there. Needs helm.

The last line of a manifest is a digest of the chart and of the manifest, so that the tests need no helm.
"""

import hashlib
import re
import subprocess
from pathlib import Path

FOLDER = Path(__file__).resolve().parent / "kubernetes"
CHART = FOLDER / "chart"
MANIFESTS = {
    "confman.yaml": "Three nodes. The Secret `confman` has node.toml, the secret, the master key and the certificates.",
    "backup.yaml": "Nightly backups. The Secret `confman-backup` has a key for backups and the certificate authority.",
    "restore.yaml": "A pod to restore a backup in. Apply it only while no node runs.",
}
DIGEST = "# Digest: "


def sealed(text: str) -> str:
    sources = [path.read_bytes() for path in sorted(CHART.rglob("*")) if path.suffix in (".yaml", ".tpl")]
    digest = hashlib.sha256(b"\0".join([*sources, text.encode()])).hexdigest()
    return f"{text}{DIGEST}{digest[:16]}\n"


def stale() -> list[str]:
    """The manifests that were edited, or are older than the chart."""
    texts = {name: (FOLDER / name).read_text() for name in MANIFESTS}
    return [name for name, text in texts.items() if text != sealed(text.rpartition(DIGEST)[0])]


def generate() -> None:
    for name, about in MANIFESTS.items():
        values = "backup.enabled=true,restore.enabled=true"
        options = ["--kube-version", "1.28.0", "--set", values, "--show-only", f"templates/{name}"]
        text = subprocess.check_output(["helm", "template", "confman", str(CHART), *options], text=True)
        text = re.sub(r"^(# Source: .*)?\n", "", text, flags=re.MULTILINE).removeprefix("---\n")
        head = f"# {about}\n# Generated from the Helm chart by scripts/package/chart.py.\n\n"
        (FOLDER / name).write_text(sealed(head + text))


if __name__ == "__main__":
    generate()
