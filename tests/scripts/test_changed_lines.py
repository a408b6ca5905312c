"""The lines from which `make sim-score SINCE=COMMIT` draws, in a real repository."""

import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))

from planted.changed_lines import git, since


def lines(name, count):
    return [f"let {name}{number} = {number};\n" for number in range(count)]


class ChangedLines(unittest.TestCase):
    def test_edited_and_untracked_lines_count_and_moved_ones_do_not(self):
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder)
            (root / "src").mkdir()

            def write(name, text):
                (root / "src" / name).write_text("".join(text))

            write("renamed.rs", lines("a", 20))
            write("split.rs", lines("b", 20))
            write("deleted.rs", lines("c", 3))
            git(root, "init")
            git(root, "add", ".")
            before = git(root, "write-tree").strip()

            git(root, "mv", "src/renamed.rs", "src/other.rs")
            (root / "src/deleted.rs").unlink()
            write("other.rs", [line.replace("= 7", "= 8") for line in lines("a", 20)])
            write("split.rs", lines("b", 15))
            write("part.rs", lines("b", 20)[15:] + lines("d", 2))
            # The ends of a moved block have new neighbors.
            self.assertEqual(since(root, before), {"src/other.rs": {8}, "src/part.rs": {1, 5, 6, 7}})


if __name__ == "__main__":
    unittest.main()
