//! Only codecs and re-exports import `src/released/`, so the product computes only with current types.

use std::collections::BTreeSet;

use super::{Finding, Source, after_each, is_word, once_each};

pub fn check(sources: &[Source]) -> Vec<Finding> {
    let product = Vec::from_iter(sources.iter().filter(|it| it.module().is_some_and(|module| module != "released")));
    let mut exported = BTreeSet::new();
    for source in &product {
        for (at, path) in paths(source) {
            if path.starts_with("released::") && is_reexport(source, at) {
                let name = path.rsplit("::").next().unwrap_or_default();
                exported.insert(format!("{}::{name}::", module_path(source).join("::")));
            }
        }
    }
    let mut findings = Vec::new();
    for source in product {
        let is_codec = module_path(source).contains(&"codec");
        for (at, path) in paths(source).into_iter().filter(|(at, _)| !is_reexport(source, *at)) {
            let path = path + "::";
            let may_encode = is_codec || source.lines[at].in_tests;
            if path.starts_with("released::") && !(may_encode && path.starts_with("released::encoding::")) {
                let what = "only a `pub use` may import `released`, and a module `codec` its encodings";
                findings.push(source.finding(at, what.to_owned()));
            } else if let Some(old) = exported.iter().find(|old| names(&path, old)) {
                let what = format!("`{}` is a released form: use the current one", old.trim_end_matches(':'));
                findings.push(source.finding(at, what));
            }
        }
    }
    once_each(findings)
}

/// Whether a path names an item, or a member of it. Both end with `::`. A function may share its name with a module.
fn names(path: &str, item: &str) -> bool {
    let is_type = item.contains(char::is_uppercase);
    if is_type { path.starts_with(item) } else { path == item }
}

fn module_path(source: &Source) -> Vec<&str> {
    source.path.trim_end_matches(".rs").split('/').skip(1).filter(|part| *part != "mod").collect()
}

/// Whether a line is a part of a `pub use` at the top level of its file.
fn is_reexport(source: &Source, at: usize) -> bool {
    let first = source.lines[..=at].iter().rfind(|line| line.code.starts_with(is_word));
    first.is_some_and(|line| line.code.starts_with("pub use "))
}

/// The paths that begin with `crate` or `super`, from the root of the crate, each with its line.
pub fn paths(source: &Source) -> Vec<(usize, String)> {
    let mut written = source.expanded.clone();
    for (at, line) in source.lines.iter().enumerate() {
        for root in ["crate::", "super::"] {
            for rest in after_each(&line.code, root) {
                let before = &line.code[..line.code.len() - rest.len() - root.len()];
                let is_continued = before.ends_with("::");
                let is_visibility = before.ends_with("pub(in ");
                let path = rest.split(|c| !is_word(c) && c != ':').next().unwrap_or_default();
                let is_group = rest[path.len()..].starts_with('{');
                if !is_continued && !is_group && !is_visibility {
                    written.push((at, format!("{root}{path}")));
                }
            }
        }
    }
    written.into_iter().filter_map(|(at, path)| Some((at, from_root(source, at, &path)?))).collect()
}

fn from_root(source: &Source, at: usize, path: &str) -> Option<String> {
    if let Some(inside) = path.strip_prefix("crate::") {
        return Some(inside.to_owned());
    }
    let mut module = module_path(source);
    let item = source.lines[..=at].iter().rfind(|line| line.code.starts_with(is_word));
    if item.is_some_and(|line| line.code.split(' ').any(|word| word == "mod")) {
        module.push("inline");
    }
    let rest = path.strip_prefix("super::")?.trim_start_matches("super::");
    module.truncate(module.len().saturating_sub(path.matches("super::").count()));
    module.push(rest);
    Some(module.join("::"))
}

#[test]
fn it_can_fail() {
    let findings = |path: &str, text: &str| {
        let exports = ("src/model/mod.rs".to_owned(), "pub use crate::released::model::{\n    Op,\n};".to_owned());
        check(&super::read(vec![exports, (path.to_owned(), text.to_owned())])).len()
    };
    assert_eq!(findings("src/api/a.rs", "use crate::model::latest::Op;\nuse crate::model::OpResult;"), 0);
    assert_eq!(findings("src/model/codec.rs", "use crate::released::encoding::ExtraOp;"), 0);
    assert_eq!(findings("src/model/codec.rs", "use crate::released::model::Op;"), 1);
    assert_eq!(findings("src/api/a.rs", "use crate::released::encoding::ExtraOp;"), 1);
    assert_eq!(findings("src/api/a.rs", "use crate::model::{Key, Op};"), 1);
    assert_eq!(findings("src/model/a.rs", "fn f() {\n    super::Op::Tick;\n}"), 1);
}
