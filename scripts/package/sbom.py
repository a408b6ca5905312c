"""The software bill of materials: all packages in the program, as CycloneDX 1.5. It only depends on the source.

That of the static program also depends on the C library of the machine.
"""

import datetime
import hashlib
import json
import os
import platform
import re
import subprocess
import urllib.parse

# The libraries of the C compiler in the static program, and their licences.
C_LIBRARIES = {"libc.a": "LGPL-2.1-or-later", "libgcc_eh.a": "GPL-3.0-or-later WITH GCC-exception-3.1"}


def sbom(root, commit, epoch):
    host = re.search(r"^host: (.*)$", _run(root, "rustc", "-vV"), re.M)[1]
    edges = ["--edges", "normal,no-proc-macro", "--target", host]
    tree = _run(root, "cargo", "tree", "--locked", "--package", "confman", *edges, "--prefix", "none", "--format", "{p}")
    built_in = {tuple(line.split()[:2]) for line in tree.splitlines() if line}
    metadata = _run(root, "cargo", "metadata", "--locked", "--format-version", "1", "--filter-platform", host)
    metadata = json.loads(metadata)
    # Our own packages are parts of the program.
    listed = [one for one in metadata["packages"] if one["source"] or one["name"] == "confman"]
    packages = {one["id"]: one for one in listed if (one["name"], "v" + one["version"]) in built_in}
    with open(f"{root}/Cargo.lock", encoding="utf-8") as file:
        locked = re.findall(r'^name = "(.*)"\nversion = "(.*)"\nsource = .*\nchecksum = "(.*)"$', file.read(), re.M)
    checksums = {(name, version): checksum for name, version, checksum in locked}
    components = sorted((_component(package, checksums) for package in packages.values()), key=lambda one: one["bom-ref"])
    program = next(one for one in components if one["name"] == "confman")
    components.remove(program)
    program["type"] = "application"
    if commit:
        program["properties"] = [{"name": "confman:commit", "value": commit}]
    ours = metadata["workspace_members"]
    parts = {one["id"] for one in metadata["packages"] if one["id"] in ours and one["name"].startswith("confman")}
    of_program = [one for node in metadata["resolve"]["nodes"] if node["id"] in parts for one in node["deps"]]
    dependencies = [
        {
            "ref": _reference(packages[node["id"]]),
            "dependsOn": sorted(
                {
                    _reference(packages[one["pkg"]])
                    for one in (of_program if node["id"] in parts else node["deps"])
                    if one["pkg"] in packages and any(kind["kind"] is None for kind in one["dep_kinds"])
                }
            ),
        }
        for node in metadata["resolve"]["nodes"]
        if node["id"] in packages
    ]
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {
            "timestamp": datetime.datetime.fromtimestamp(epoch, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ"),
            "component": program,
        },
        "components": components,
        "dependencies": sorted(dependencies, key=lambda one: one["ref"]),
    }


def add_c_library(bill):
    """Adds what only the static program contains."""
    program = bill["metadata"]["component"]["bom-ref"]
    [dependencies] = [one["dependsOn"] for one in bill["dependencies"] if one["ref"] == program]
    for library, licence in C_LIBRARIES.items():
        path = os.path.realpath(_run("/", "cc", f"-print-file-name={library}").strip())
        package = _run("/", "dpkg-query", "--search", path).split(":")[0]
        source = _run("/", "dpkg-query", "--show", "--showformat=${source:Package} ${source:Version}", package)
        name, version = source.split()
        distribution = platform.freedesktop_os_release()["ID"]
        reference = f"pkg:deb/{distribution}/{name}@{urllib.parse.quote(version)}?arch=source"
        with open(path, "rb") as file:
            digest = hashlib.sha256(file.read()).hexdigest()
        component = {
            "type": "library",
            "bom-ref": reference,
            "name": name,
            "version": version,
            "purl": reference,
            "licenses": [{"expression": licence}],
            "hashes": [{"alg": "SHA-256", "content": digest}],
        }
        bill["components"].append(component)
        bill["dependencies"].append({"ref": reference, "dependsOn": []})
        dependencies.append(reference)


def _component(package, checksums):
    component = {
        "type": "library",
        "bom-ref": _reference(package),
        "name": package["name"],
        "version": package["version"],
        "purl": _reference(package),
    }
    if package["license"]:
        # Old packages separate alternatives with a slash.
        component["licenses"] = [{"expression": re.sub(r" ?/ ?", " OR ", package["license"])}]
    checksum = checksums.get((package["name"], package["version"]))
    if checksum:
        component["hashes"] = [{"alg": "SHA-256", "content": checksum}]
    return component


def _reference(package):
    return f"pkg:cargo/{package['name']}@{package['version']}"


def _run(root, *command):
    return subprocess.run(command, cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout
