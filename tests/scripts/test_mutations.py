"""The mechanical mutants of scripts/sim-score: each one compiles, and changes the result only if it is on."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))

from planted import mutations

PROGRAM = """
struct Point { x: usize }

fn add(seen: &mut Vec<usize>, point: Option<Point>) {
    // if a < b { a comment; }
    if let Some(Point { x }) = point && x % 3 != 1 {
        seen.push(x + 1);
    }
}

fn is_small(seen: &[usize]) -> bool {
    debug_assert!(seen.len() < 100, "if a < b in a string;");
    seen.len() <= 2
}

const fn limit() -> usize { 3 + 1 }

fn main() {
    let mut seen = Vec::<usize>::new();
    for x in 0..limit() {
        add(&mut seen, Some(Point { x }));
        match is_small(&seen) {
            small if x > 1 => print!("{small} "),
            _ => print!("{seen:?} "),
        }
    }
    println!("{seen:?}");
}

#[cfg(test)]
mod tests {
    fn left_out() { if true { left_out(); } }
}
"""


class Mutations(unittest.TestCase):
    def test_the_candidates_leave_out_comments_strings_assertions_constants_and_tests(self):
        self.assertEqual(
            [one.story for one in mutations.candidates("main.rs", PROGRAM)],
            [
                "`add` returns at once",
                "not `x % 3 != 1`",
                "no `seen.push(x + 1);`",
                "`+ 1` is left out",
                "`is_small` returns false at once",
                "`<` in `seen.len() <= 2`",
                "`main` returns at once",
                'no `println!("{seen:?}");`',
                "no `add(&mut seen, Some(Point { x }));`",
                "not `x > 1`",
                "`>=` in `x > 1`",
            ],
        )

    def test_a_line_of_the_log_is_no_mutant(self):
        text = 'fn one() -> u8 { if late() { crate::warn!("late"); } crate::error!("failed"); 1 }'
        self.assertEqual(mutations.candidates("main.rs", text), [])

    def test_modules_of_tests_are_known_by_their_declaration(self):
        text = 'mod latest;\n#[cfg(test)]\nmod pinned;\n#[cfg(any(test, feature = "testing"))]\npub mod fake;\n'
        for file in ("src/model/mod.rs", "src/model.rs"):
            self.assertEqual(
                list(mutations.test_modules(file, text)),
                ["src/model/pinned.rs", "src/model/pinned/", "src/model/fake.rs", "src/model/fake/"],
            )

    def test_each_mutant_is_reached_and_changes_the_result_only_if_it_is_on(self):
        found = dict(enumerate(mutations.candidates("main.rs", PROGRAM)))
        with tempfile.TemporaryDirectory() as folder:
            source, program = pathlib.Path(folder, "main.rs"), pathlib.Path(folder, "main")
            source.write_text(mutations.with_switches(PROGRAM, found) + mutations.SWITCHES)
            subprocess.run(["rustc", "--edition=2024", "--cap-lints=allow", source, "-o", program], check=True)

            def run(number):
                environment = {**os.environ, mutations.SWITCH: str(number)}
                return subprocess.run([program], env=environment, text=True, capture_output=True, check=True)

            clean = run("")
            self.assertEqual(clean.stdout, "[1] [1] true false [1, 3, 4]\n")
            self.assertCountEqual(clean.stderr.splitlines(), [f"{mutations.REACHED}{number}" for number in found])
            for number, one in found.items():
                self.assertNotEqual(run(number).stdout, clean.stdout, one.story)


if __name__ == "__main__":
    unittest.main()
