//! Rules that the compiler does not check: which modules may import which, which names are banned, and how long a file
//! may be.
//!
//! The rules read lines of text, not Rust syntax. They are correct as long as the code is formatted. Each rule says
//! what to do instead, and has a test in `can_fail.rs` that shows it failing. To change a rule, change it here, and
//! give the reason.

mod bans;
mod can_fail;
mod exemptions;
mod files;
mod imports;
mod limits;
mod project;
mod reads;
mod simulator;
mod source;
mod workspace;

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use bans::check_bans;
use files::{LONG_FILES, check_module_docs, check_sizes, check_texts};
use imports::{IMPORTS, check_imports};
use source::{Finding, SINGLE_MODULES, Source, read};

/// The folders at the top of the project. Others belong to its user, like the data of `make dev`.
const FOLDERS: &[&str] = &[".cargo", ".ci", "scripts", "sim-tests", "src", "tests"];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The project's text files: its manuals and settings, and all in [`FOLDERS`] except the output of builds.
fn texts() -> &'static [(String, String)] {
    static TEXTS: OnceLock<Vec<(String, String)>> = OnceLock::new();
    TEXTS.get_or_init(read_texts)
}

fn read_texts() -> Vec<(String, String)> {
    let root = root();
    let mut paths = Vec::new();
    walk(&root, &root, &mut paths);
    paths.sort();
    // A file that is not UTF-8 is not a text file.
    paths
        .into_iter()
        .filter_map(|path| std::fs::read_to_string(root.join(&path)).ok().map(|text| (path, text)))
        .collect()
}

fn walk(root: &Path, folder: &Path, found: &mut Vec<String>) {
    for entry in std::fs::read_dir(folder).expect("a folder of the project").flatten() {
        let path = entry.path();
        let name = entry.file_name();
        let name = name.to_string_lossy();
        if path.is_dir() {
            let is_output = name.starts_with('.') || matches!(&*name, "target" | "node_modules" | "dist");
            let is_ours = if folder == root { FOLDERS.contains(&&*name) } else { !is_output };
            if is_ours {
                walk(root, &path, found);
            }
        } else if let Ok(relative) = path.strip_prefix(root)
            && (folder != root || name == "Makefile" || name.ends_with(".md") || name.ends_with(".toml"))
        {
            found.push(relative.to_string_lossy().into_owned());
        }
    }
}

fn sources() -> &'static [Source] {
    static SOURCES: OnceLock<Vec<Source>> = OnceLock::new();
    let is_ours = |path: &str| path.ends_with(".rs") && (path.starts_with("src/") || path.starts_with("sim-tests/"));
    SOURCES.get_or_init(|| read(texts().iter().filter(|(path, _)| is_ours(path)).cloned().collect()))
}

fn assert_none(findings: Vec<Finding>) {
    let list: Vec<_> = findings.iter().map(Finding::to_string).collect();
    assert!(list.is_empty(), "\n\n{}\n", list.join("\n"));
}

#[test]
fn imports_point_downward() {
    assert_none(check_imports(sources()));
}

#[test]
fn what_is_banned_is_not_there() {
    assert_none(check_bans(sources()));
}

#[test]
fn sizes_counts_and_times_are_limits() {
    assert_none(limits::check(sources()));
}

#[test]
fn protocols_read_with_a_reader() {
    assert_none(reads::check(sources()));
}

#[test]
fn the_modules_of_the_simulator_import_downward() {
    assert_none(simulator::check_layers(sources()));
}

#[test]
fn the_manual_names_each_law() {
    assert_none(simulator::check_promises(texts()));
}

#[test]
fn the_exemptions_of_the_simulator_are_few_and_covered() {
    assert_none(exemptions::check(texts(), exemptions::ROWS_MAX));
}

#[test]
fn files_hold_one_idea() {
    assert_none(check_sizes(sources(), LONG_FILES));
}

#[test]
fn modules_say_what_they_are() {
    assert_none(check_module_docs(sources()));
}

#[test]
fn texts_are_free_of_machines_and_excuses() {
    assert_none(check_texts(texts()));
}

#[test]
fn tests_do_not_sleep() {
    // These rules contain the patterns that they look for.
    let files = texts().iter().filter(|(path, _)| path.ends_with(".rs") && !path.starts_with("tests/tidy"));
    assert_none(project::check_sleeps(&read(files.cloned().collect())));
}

#[test]
fn only_one_package_has_a_program() {
    assert_none(project::check_programs(texts()));
}

#[test]
fn each_rule_sees_its_files() {
    let has_module = |module: &str| sources().iter().any(|source| source.module() == Some(module));
    let modules = IMPORTS.iter().map(|(module, _)| module).chain(SINGLE_MODULES).chain(limits::MODULES);
    modules.for_each(|module| assert!(has_module(module), "no file is in `{module}`"));
}

#[test]
fn the_builds_name_each_crate() {
    assert_none(workspace::check(texts()));
}
