//! The table of what the simulator does not draw or check does not grow, and each of its rows names a test that exists.

use crate::source::Finding;

const TABLE: &str = "sim-tests/src/exemptions.rs";
/// The maximum number of rows. Lower it when you remove one.
pub const ROWS_MAX: usize = 25;

pub fn check(files: &[(String, String)], rows_max: usize) -> Vec<Finding> {
    let text_of = |path: &str| files.iter().find(|(other, _)| other == path).map_or("", |(_, text)| text);
    let finding = |at: usize, what: String| Finding { file: TABLE.to_owned(), line: at + 1, what };
    let mut findings = Vec::new();
    let mut rows = 0;
    let mut file = "";
    for (at, line) in text_of(TABLE).lines().enumerate() {
        file = field(line, "file").unwrap_or(file);
        let Some(test) = field(line, "test") else { continue };
        rows += 1;
        if !has_test(text_of(file), test) {
            findings.push(finding(at, format!("{file} has no test {test}: name the test that covers this row")));
        }
        if rows == rows_max + 1 {
            findings.push(finding(at, format!("more than {rows_max} exemptions: draw the request, or check it")));
        }
    }
    if rows == 0 {
        findings.push(finding(0, "no rows found: adapt tests/tidy/exemptions.rs to the table".to_owned()));
    }
    findings
}

/// The text in a line like `name: "text",`.
fn field<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    line.trim().strip_prefix(name)?.strip_prefix(": \"")?.strip_suffix("\",")
}

/// Whether a file has a function with this name, and with an attribute that makes it a test.
fn has_test(text: &str, name: &str) -> bool {
    let Some((before, _)) = text.split_once(&format!("fn {name}(")) else { return false };
    // The last piece is the beginning of the function's own line.
    let mut attributes = before.rsplit('\n').skip(1).take_while(|line| line.trim().starts_with("#["));
    attributes.any(|line| line.contains("[test]") || line.contains("::test"))
}
