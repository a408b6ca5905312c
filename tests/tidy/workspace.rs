//! The builds that set options by package name each crate. Cargo would silently give a new one those of the libraries.

use crate::source::{Finding, after_each};

/// The crates that the simulator does not run. No other one may depend on them.
const REAL: &[&str] = &["cli", "real"];

pub fn check(files: &[(String, String)]) -> Vec<Finding> {
    let text_of = |name: &str| files.iter().find(|(path, _)| path == name).map_or("", |(_, text)| text);
    let mut findings = Vec::new();
    for (path, manifest) in files {
        let Some(name) = path.strip_prefix("src/").and_then(|it| it.strip_suffix("/Cargo.toml")) else { continue };
        let mut tables = vec![("Cargo.toml", "release"), ("Cargo.toml", "full")];
        if !REAL.contains(&name) {
            tables.push((".cargo/sim.toml", "release"));
            if after_each(manifest, "confman-")
                .iter()
                .any(|rest| REAL.contains(&rest.split(['.', ' ']).next().unwrap_or_default()))
            {
                let what = "the simulator runs this crate, so it reaches the outside only through `host`".to_owned();
                findings.push(Finding { file: path.clone(), line: 1, what });
            }
        }
        for (file, profile) in tables {
            let heading = format!("[profile.{profile}.package]");
            let after = text_of(file).lines().skip_while(|line| *line != heading).skip(1);
            let mut table = after.take_while(|line| !line.starts_with('['));
            if !table.any(|line| line.starts_with(&format!("confman-{name} "))) {
                let what = format!("add confman-{name} to {heading}");
                findings.push(Finding { file: file.to_owned(), line: 1, what });
            }
        }
    }
    findings
}

#[test]
fn it_can_fail() {
    let findings = |path: &str, manifest: &str| {
        let tables = "[profile.release.package]\nconfman-core = {}\n[profile.full.package]\nconfman-core = {}";
        let files = [("Cargo.toml", tables), (".cargo/sim.toml", tables), (path, manifest)];
        check(&files.map(|(path, text)| (path.to_owned(), text.to_owned()))).len()
    };
    assert_eq!(findings("src/core/Cargo.toml", ""), 0);
    assert_eq!(findings("src/core/Cargo.toml", "confman-real.workspace = true"), 1);
    assert_eq!(findings("src/novel/Cargo.toml", ""), 3);
    assert_eq!(findings("src/cli/Cargo.toml", "confman-real.workspace = true"), 2);
}
