//! Which file belongs to which namespace: `shop/prod.yaml` is `shop/prod`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use confman_core::wire::check_names;
use confman_plans::formats::Source;

use crate::bulk::plan::notes::refuse_any;
use crate::{Failure, output};

/// A file of a namespace.
pub(super) struct Found {
    pub namespace: String,
    pub path: PathBuf,
    pub source: Source,
}

/// The path that `pull` gives a namespace, relative to the folder. A valid namespace has no segment like `..`.
pub(super) fn path_of(namespace: &str) -> Result<String, Failure> {
    check_names(namespace, "key").map_err(|error| Failure::refused(format!("namespace {namespace:?}: {error}")))?;
    Ok(format!("{namespace}.yaml"))
}

/// The files of a folder by namespace. Hidden files and folders, and files of other kinds, are skipped.
pub(super) fn scan(folder: &Path) -> Result<BTreeMap<String, Found>, Failure> {
    let (mut found, mut problems) = (BTreeMap::<String, Found>::new(), Vec::new());
    let mut open = vec![(folder.to_owned(), String::new())];
    while let Some((folder, prefix)) = open.pop() {
        let unreadable = |error| Failure::invalid(format!("cannot read the folder {}: {error}", folder.display()));
        let mut items = fs::read_dir(&folder).and_then(Iterator::collect::<Result<Vec<_>, _>>).map_err(unreadable)?;
        items.sort_by_key(fs::DirEntry::file_name);
        for item in items {
            let (name, path) = (item.file_name().to_string_lossy().into_owned(), item.path());
            let (stem, extension) = name.rsplit_once('.').unwrap_or((&name, ""));
            let (kind, extension) = (item.file_type().map_err(unreadable)?, extension.to_lowercase());
            let source = match extension.as_str() {
                "yaml" | "yml" => Some(Source::Yaml),
                "json" => Some(Source::Json),
                "env" => Some(Source::Env),
                "properties" => Some(Source::Properties),
                _ => None,
            };
            let shown = path.display().to_string();
            match source {
                Some(_) if stem.is_empty() => {
                    output::note(&format!("skipped {shown}: name the file after its namespace, like prod{name}"));
                }
                _ if name.starts_with('.') => {}
                // A link in a pull request could publish any file of the machine that applies it.
                _ if kind.is_symlink() && (source.is_some() || path.is_dir()) => {
                    problems.push(format!("{shown} is a symbolic link, which could lead out of the folder"));
                }
                _ if kind.is_dir() => open.push((path, format!("{prefix}{name}/"))),
                Some(_) if !kind.is_file() => problems.push(format!("{shown} is not a regular file")),
                Some(source) => {
                    let namespace = format!("{prefix}{stem}");
                    if let Err(error) = check_names(&namespace, "key") {
                        problems.push(format!("{shown}: invalid namespace {namespace:?}: {error}"));
                    } else if let Some(other) = found.get(&namespace) {
                        problems
                            .push(format!("{} and {shown} are both the namespace {namespace}", other.path.display()));
                    } else {
                        found.insert(namespace.clone(), Found { namespace, path, source });
                    }
                }
                None if ["toml", "ini", "cfg", "conf", "xml"].contains(&extension.as_str()) => {
                    output::note(&format!("skipped {shown}: only YAML, JSON, .env and .properties files are read"));
                }
                None => {}
            }
        }
    }
    refuse_any(problems, Failure::invalid).map(|()| found)
}

/// The names that these paths cannot all have: one for a file and a folder, or two that differ only in case.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Clashes {
    pub always: Vec<String>,
    pub by_case: Vec<String>,
}

pub(super) fn clashes<'a>(paths: impl Iterator<Item = &'a str>) -> Clashes {
    let mut names = BTreeMap::<String, BTreeMap<&str, [bool; 2]>>::new();
    for path in paths {
        let folders = path.match_indices('/').map(|(at, _)| (&path[..at], 0));
        for (name, kind) in folders.chain([(path, 1)]) {
            names.entry(name.to_lowercase()).or_default().entry(name).or_default()[kind] = true;
        }
    }
    let mut found = Clashes::default();
    for spellings in names.values() {
        let both = spellings.iter().filter(|(_, kinds)| **kinds == [true; 2]);
        found.always.extend(both.map(|(name, _)| format!("{name} would be both a file and a folder")));
        if spellings.len() > 1 {
            found
                .by_case
                .push(format!("{} differ only in case", Vec::from_iter(spellings.keys().copied()).join(" and ")));
        }
    }
    found
}

/// Whether the file system of a folder takes `a` and `A` for one name.
pub(super) fn ignores_case(folder: &Path) -> std::io::Result<bool> {
    let name = format!(".confman-case-{}", std::process::id());
    fs::File::create_new(folder.join(&name))?;
    let is_same = folder.join(name.to_uppercase()).exists();
    fs::remove_file(folder.join(name)).map(|()| is_same)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_cannot_be_beside_each_other_are_found() {
        let found =
            clashes(["a.yaml", "a.yaml/b.yaml", "Shop/a.yaml", "shop/b.yaml", "c.yaml", "c/d.yaml"].into_iter());
        assert_eq!(found.always, ["a.yaml would be both a file and a folder"]);
        assert_eq!(found.by_case, ["Shop and shop differ only in case"]);
        assert!(path_of("../x").is_err() && path_of("/x").is_err());
    }
}
