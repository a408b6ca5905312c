//! Text that must not occur, and for which clippy has no lint.

use crate::source::{Finding, Source};

pub fn check_bans(sources: &[Source]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in sources {
        for (at, line) in source.lines.iter().enumerate() {
            if source.path.starts_with("src/") && line.text.contains("madsim") {
                findings.push(source.finding(at, "the product does not know its simulator".to_owned()));
            }
            if line.code == "impl ApiHandle {" && source.module() != Some("replica") {
                findings.push(source.finding(at, "give the feature its own type, or write a function".to_owned()));
            }
            if line.code.contains("#[ignore") {
                findings.push(source.finding(at, "a test runs or is deleted".to_owned()));
            }
        }
    }
    findings
}
