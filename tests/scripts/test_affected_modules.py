"""`make check` runs the unit tests of each module that a change can affect."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "scripts" / "affected-modules"
FILES = {
    "src/lib.rs": "pub mod base;\npub mod cli;\npub mod http;\npub mod log;\npub mod node;\n",
    "src/base/mod.rs": "",
    "src/log/mod.rs": "use crate::base::Id;",
    "src/http/mod.rs": "use crate::base::Id; use crate::logic;",
    "src/node/deep/tests.rs": "fn f() { crate::http::go() }",
    "src/cli/mod.rs": "use crate::node::Node;",
    "src/docs/api.md": "",
    "Cargo.toml": "",
    ".cargo/config.toml": "",
    "tests/tidy.rs": "",
    "README.md": "",
    "passed": "",
}
ALL = ["base", "cli", "http", "log", "node"]


def affected(change):
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        for name, text in FILES.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        (root / "scripts").mkdir()
        script = shutil.copy(SCRIPT, root / "scripts")
        for path in root.rglob("*"):
            os.utime(path, (1_000, 1_000))
        change(root)
        return subprocess.run([script, "passed"], check=True, capture_output=True, text=True).stdout.split()


class AffectedModules(unittest.TestCase):
    def test_a_change_affects_its_module_and_all_that_import_it(self):
        self.assertEqual(affected(lambda root: None), [])
        self.assertEqual(affected(lambda root: (root / "src/log/mod.rs").touch()), ["log"])
        self.assertEqual(affected(lambda root: (root / "src/http/mod.rs").touch()), ["cli", "http", "node"])
        self.assertEqual(affected(lambda root: (root / "src/node/deep/tests.rs").unlink()), ["cli", "node"])
        self.assertEqual(affected(lambda root: (root / "src/base/mod.rs").touch()), ALL)

    def test_any_other_change_affects_all(self):
        for name in ["src/lib.rs", "src/docs/api.md", "Cargo.toml", "tests/tidy.rs"]:
            self.assertEqual(affected(lambda root, name=name: (root / name).touch()), ALL)
        self.assertEqual(affected(lambda root: (root / "passed").unlink()), ALL)


if __name__ == "__main__":
    unittest.main()
