//! Tests that each rule finds a violation in an example.

use super::files::{EXCUSES, FILE_LINES_HARD, FILE_LINES_SOFT, MACHINE_PATHS};
use super::*;

/// The lines of a file in which a check finds something.
fn found_in(check: fn(&[Source]) -> Vec<Finding>, path: &str, text: &str) -> Vec<usize> {
    let findings = check(&read(vec![(path.to_owned(), text.to_owned())]));
    findings.into_iter().inspect(|finding| assert_eq!(finding.file, path)).map(|finding| finding.line).collect()
}

#[test]
fn an_import_upward_is_found_however_it_is_written() {
    let found = |path, text| found_in(check_imports, path, text);
    assert_eq!(found("src/storage/log/wal.rs", "use crate::host::Host;\nuse crate::raft::Raft;"), [2]);
    assert_eq!(found("src/storage/log/wal.rs", "fn f() {\n    crate::api::go();\n}"), [2]);
    assert_eq!(
        found("src/storage/log/wal.rs", "use crate::{\n    base::LogId,\n    host::{Host, raft},\n    api::Api,\n};"),
        [4]
    );
    assert_eq!(found("src/storage/log/wal.rs", "use crate::{log, raft::{Raft}, base};"), [1]);
    assert_eq!(found("src/service/replica/actor.rs", "use crate::routing::Wanted;"), [1]);
    assert_eq!(found("src/core/model/mod.rs", "use crate::host::Host;"), [1]);
    assert_eq!(found("src/core/base/ids.rs", "use crate::model::Key;"), [1]);
    assert_eq!(found("src/server/http/a.rs", "use confman_storage::keys::Scope;"), [1]);
    assert_eq!(found("src/server/http/a.rs", "use confman_core::{base, model::Key};"), [0; 0]);
    assert_eq!(found("src/core/novel/mod.rs", "use crate::base::LogId;"), [1], "a module without a row");
    assert_eq!(found("src/lib.rs", "pub use crate::raft::Raft;"), [0; 0], "lib.rs names all");
    assert_eq!(
        found("src/storage/log/wal.rs", "//! See [`crate::raft`].\n/// And crate::api."),
        [0; 0],
        "comments may"
    );
    assert_eq!(found("src/storage/log/wal.rs", "use other_crate::raft;\nuse mycrate::raft::X;"), [0; 0]);
}

#[test]
fn climbing_to_the_root_by_super_is_found() {
    let found = |path, text| found_in(check_imports, path, text);
    assert_eq!(found("src/storage/log/wal.rs", "use super::super::raft::Raft;"), [1]);
    assert_eq!(found("src/storage/log/mod.rs", "use super::raft::Raft;"), [1]);
    assert_eq!(found("src/core/config.rs", "use super::raft::Raft;"), [1]);
    assert_eq!(
        found("src/storage/log/wal.rs", "use super::segment;\nmod tests {\n    use super::super::segment;\n}"),
        [0; 0]
    );
    assert_eq!(found("src/storage/log/wal/deep.rs", "use super::super::segment;"), [0; 0]);
}

#[test]
fn a_constant_that_should_be_a_limit_is_found() {
    let text = "const FORMAT: u32 = 1;\npub const PAUSE: Duration = Duration::ZERO;\nconst NAME: &str = \"\";";
    assert_eq!(found_in(limits::check, "src/storage/apply/pointer.rs", text), [2]);
    assert_eq!(found_in(limits::check, "src/storage/apply/actor.rs", text), [1, 2]);
    assert_eq!(found_in(limits::check, "src/cli/set.rs", text), [0; 0]);
}

#[test]
fn an_exemption_too_many_and_one_without_its_test_are_found() {
    let found = |tests: &[&str], rows_max| {
        let table = String::from_iter(tests.iter().map(|test| format!("file: \"tests/a.rs\",\ntest: \"{test}\",\n")));
        let covering = "#[test]\nfn one() {}\n\n#[tokio::test]\nasync fn two() {}\n\nfn step() {}\n".to_owned();
        let files = [("sim-tests/src/exemptions.rs".to_owned(), table), ("tests/a.rs".to_owned(), covering)];
        Vec::from_iter(exemptions::check(&files, rows_max).into_iter().map(|finding| finding.line))
    };
    assert_eq!(found(&["one", "two"], 2), [0; 0]);
    assert_eq!(found(&["one", "two"], 1), [4]);
    assert_eq!(found(&["gone", "one", "step"], 3), [2, 6]);
    assert_eq!(found(&[], 3), [1], "a table that the rule cannot read");
}

#[test]
fn a_read_without_a_reader_is_found() {
    let found = |path: &str, text: &str| {
        let api = "pub struct Services {\n    pub reads: Arc<Reads>,\n}\n\
             impl Reads {\n    pub async fn entries() {}\n    pub(crate) fn novel() {}\n    pub fn level() {}\n}";
        let files = [("src/service/routing/read.rs", api), (path, text)].map(|(path, text)| (path.into(), text.into()));
        Vec::from_iter(reads::check(&read(files.into())).into_iter().map(|finding| finding.line))
    };
    for bad in [
        "state.groups().entries(&query)",
        "groups.novel()",
        "replica.clone().entries(&query)",
        "let page = state\n    .groups()\n    .entries(&query);",
        "Reads::entries(all, &query)",
        "state.services().reads.entries(&query)",
        "services.reads.clone().novel()",
        "state.services().main().novel()",
        "let all = &state.services().reads;",
        "let all = state.services();",
        "let all = state.groups();",
    ] {
        assert_eq!(found("src/server/http/rest/list.rs", bad).len(), 1, "{bad}");
        assert_eq!(found("src/server/node/timers.rs", bad), [0; 0], "{bad}");
    }
    for good in [
        "reader.entries(&query)",
        "state.groups().level()",
        "services.reads.level()",
        "groups.len()",
        "let groups = state.groups();",
    ] {
        assert_eq!(found("src/server/http/rest/list.rs", good), [0; 0], "{good}");
    }
}

#[test]
fn each_ban_bites() {
    let text = "// Not for madsim.\n#[ignore]\nfn f() {}";
    assert_eq!(found_in(check_bans, "src/cli/lib.rs", text), [1, 2]);
    assert_eq!(found_in(check_bans, "sim-tests/src/lib.rs", text), [2]);
    assert_eq!(found_in(check_bans, "src/service/routing/a.rs", "impl ApiHandle {"), [1]);
}

#[test]
fn test_code_ends_where_its_block_ends_and_follows_its_modules() {
    let constant = "const BYTES: usize = 1;";
    let text =
        format!("#[cfg(test)]\nmod tests {{\n{constant}\n}}\n\n{constant}\n#[cfg(test)]\nuse std::fs;\n{constant}");
    assert_eq!(found_in(limits::check, "src/storage/apply/actor.rs", &text), [6, 9]);
    let not_for_tests = format!("#[cfg(not(test))]\n{constant}");
    assert_eq!(found_in(limits::check, "src/storage/apply/actor.rs", &not_for_tests), [2]);
    let files = [
        (
            "src/storage/apply/mod.rs",
            "#[cfg(test)]\nmod tests;\n#[cfg(test)]\n#[path = \"odd.rs\"]\nmod other;\nmod real_one;",
        ),
        ("src/storage/apply/tests/deep.rs", constant),
        ("src/storage/apply/tests.rs", constant),
        ("src/storage/apply/odd.rs", constant),
        ("src/storage/apply/real_one.rs", constant),
        ("src/storage/apply/real_one/tests.rs", constant),
        ("src/storage/log/mod.rs", "#[cfg(test)]\npub(crate) mod fake;"),
        ("src/storage/log/fake/files.rs", constant),
        ("src/storage/log/faker.rs", constant),
    ];
    let sources = read(files.map(|(path, text)| (path.to_owned(), text.to_owned())).into());
    let found: Vec<_> = limits::check(&sources).into_iter().map(|finding| finding.file).collect();
    assert_eq!(
        found,
        ["src/storage/apply/real_one.rs", "src/storage/apply/real_one/tests.rs", "src/storage/log/faker.rs"]
    );
}

#[test]
fn long_files_are_found_unless_a_reason_is_given() {
    let found = |lines, listed: &[(&str, &str)]| {
        check_sizes(&read(vec![("src/storage/log/wal.rs".to_owned(), "x\n".repeat(lines))]), listed).len()
    };
    assert_eq!(found(FILE_LINES_SOFT, &[]), 0);
    assert_eq!(found(FILE_LINES_SOFT + 1, &[]), 1);
    assert_eq!(found(FILE_LINES_SOFT + 1, &[("src/storage/log/wal.rs", "one table")]), 0);
    assert_eq!(found(FILE_LINES_SOFT + 1, &[("src/storage/log/wal.rs", "")]), 1, "a reason, please");
    assert_eq!(found(FILE_LINES_HARD + 1, &[("src/storage/log/wal.rs", "one table")]), 1);
    assert_eq!(found(10, &[("src/storage/log/wal.rs", "one table")]), 1, "it is short now");
    assert_eq!(found(10, &[("src/storage/log/gone.rs", "one table")]), 1, "it is gone");
}

#[test]
fn a_module_without_a_doc_is_found() {
    let found = |path, text| found_in(check_module_docs, path, text);
    assert_eq!(found("src/storage/log/mod.rs", "mod wal;"), [1]);
    assert_eq!(found("src/storage/log/mod.rs", "//! (to be filled)"), [1]);
    assert_eq!(found("sim-tests/src/lib.rs", ""), [1]);
    assert_eq!(found("src/storage/log/mod.rs", "//! The write-ahead log, and how it recovers."), [0; 0]);
    assert_eq!(found("src/storage/log/wal.rs", "mod wal;"), [0; 0]);
}

#[test]
fn paths_of_a_machine_and_excuses_are_found() {
    let found = |path: &str, text: String| check_texts(&[(path.to_owned(), text)]).len();
    for folder in MACHINE_PATHS {
        assert_eq!(found("README.md", format!("see {folder}confman/x")), 1);
        assert_eq!(found("scripts/run", format!("DATA=\"{folder}x\"")), 1);
        assert_eq!(found("README.md", format!("https://example.com{folder}x, a{folder}b and $DIR{folder}x")), 0);
    }
    let excuse = ["dead", "code"].join("_");
    assert_eq!(found("tests/support/mod.rs", format!("#![allow({excuse})]")), 1);
    assert_eq!(found("src/storage/log/wal.rs", format!("#[cfg_attr(test, allow(unused_imports, {excuse}))]")), 1);
    assert_eq!(found("Cargo.toml", format!("{excuse} = \"allow\"")), 1);
    assert_eq!(found("src/storage/log/wal.rs", format!("#![allow({})", EXCUSES[1])), 1);
    assert_eq!(found("README.md", format!("the compiler warns of {excuse}")), 0);
}

#[test]
fn a_finding_names_file_and_line() {
    let finding = Finding { file: "src/storage/log/wal.rs".to_owned(), line: 7, what: "do this".to_owned() };
    assert_eq!(finding.to_string(), "src/storage/log/wal.rs:7: do this");
}

#[test]
fn a_sleep_on_real_time_is_found_in_tests() {
    let found = |path, text| found_in(project::check_sleeps, path, text);
    assert_eq!(found("tests/black_box/a.rs", "use std::thread::{self, sleep};\nfn f() {\n    sleep(D);\n}"), [1, 3]);
    assert_eq!(found("tests/black_box/a.rs", "tokio::time::sleep(D).await;\nrun(\"sleep 1\");"), [1]);
    assert_eq!(found("tests/support/wait.rs", "std::thread::sleep(D);"), [0; 0]);
    let paused = "#[tokio::test(start_paused = true)]\nsleep(D).await;\nthread::sleep(D);";
    assert_eq!(found("tests/host_contract/a.rs", paused), [3]);
    let unit = "thread::sleep(D);\n#[cfg(test)]\nmod tests {\n    thread::sleep(D);\n    sleep(D).await;\n}";
    assert_eq!(found("src/real/pool.rs", unit), [4, 5]);
    assert_eq!(found("src/storage/log/wal.rs", unit), [4]);
}

#[test]
fn a_second_program_is_found() {
    let found = |manifest: &str, file: &str| {
        let files = [("Cargo.toml", "[[bin]]"), ("src/main.rs", ""), ("tool/Cargo.toml", manifest), (file, "")];
        project::check_programs(&files.map(|(path, text)| (path.to_owned(), text.to_owned()))).len()
    };
    assert_eq!([found("", "tool/src/main.rs"), found("", "tool/src/bin/a.rs"), found("[[bin]]", "tool/a.rs")], [1; 3]);
    assert_eq!([found("", "tool/src/lib.rs"), found("autobins = false", "tool/src/main.rs")], [0; 2]);
}
