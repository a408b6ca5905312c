//! `confman pull`: writes a file for each namespace.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use confman_client::Client;
use confman_core::base::Encoding;
use confman_core::wire::{Settings, Slug};
use confman_plans::formats::{self, Destination, Parsed, Source, pulled};
use confman_plans::plan::is_within;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde_json::json;

use super::layout::{self, Found};
use crate::bulk::plan::notes::refuse_any;
use crate::connection::{ConnectionOptions, Format};
use crate::output::{self, ProgressLines, count};
use crate::progress::Progress;
use crate::{Failure, namespaces};

/// The number of namespaces that are read at the same time.
const READS_MAX: usize = 8;
const NAMED_FILES_MAX: usize = 10;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Pull {
    /// The folder. It is created if necessary.
    folder: PathBuf,
    /// This namespace and those below it. Can be repeated [default: all].
    #[arg(long = "namespace", short, value_name = "NAMESPACE")]
    namespaces: Vec<String>,
    /// Delete pulled files whose namespace does not exist.
    #[arg(long)]
    prune: bool,
    /// Also replace files that were written by hand or have errors, and accept the loss of comments.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Writes one YAML file for each namespace, all from one revision: FOLDER/shop/prod.yaml is shop/prod. A file has the
entries with their types and labels, the description, the parents, and the names of the secrets. A file that says the
same already keeps its comments. `confman apply` reads the folder.

Examples:
  confman pull config --namespace shop

Exit codes: 0 success, 1 not found or not written, 2 usage, 3 refused, 4 unavailable.";

impl Pull {
    fn selects(&self, namespace: &str) -> bool {
        self.namespaces.is_empty() || self.namespaces.iter().any(|top| is_within(namespace, top))
    }
}

pub(crate) fn pull(arguments: &Pull) -> Result<(), Failure> {
    let (folder, format) = (&arguments.folder, arguments.connection.format()?);
    let texts = arguments.connection.run_linearizable(async |client| fetch(&client, arguments).await)?;
    fs::create_dir_all(folder).map_err(|error| unwritable(folder, &error))?;
    let found = layout::scan(folder)?;
    check_names(folder, &texts, &found)?;

    let (mut lines, mut changed) = (ProgressLines::new(), 0);
    let mut tell = |done: &str, namespace: &str, path: &Path| {
        changed += 1;
        lines.print(&match format {
            Format::Json => {
                format!("{}\n", json!({ "done": done, "namespace": namespace, "file": path.to_string_lossy() }))
            }
            Format::Text => format!("{done}\t{}\n", path.display()),
        });
    };
    let mut commented = Vec::new();
    for (namespace, text) in &texts {
        let old = found.get(namespace);
        if old.is_some_and(|old| !needs_writing(old, text, arguments.force)) {
            continue;
        }
        if let Some(old) = old.filter(|old| !arguments.force && has_comments(old)) {
            commented.push(old.path.display().to_string());
            continue;
        }
        let path = folder.join(layout::path_of(namespace)?);
        let write = || {
            fs::create_dir_all(path.parent().expect("it is in the folder"))?;
            confman_real::replace_file(&path, text.as_bytes(), confman_real::Readers::AsBefore)?;
            old.filter(|old| old.path != path).map_or(Ok(()), |old| fs::remove_file(&old.path))
        };
        write().map_err(|error| unwritable(&path, &error))?;
        tell(if old.is_some() { "updated" } else { "created" }, namespace, &path);
    }
    // The list has only the namespaces that the key may read.
    let is_gone = |namespace: &str| {
        arguments.connection.run_linearizable(async |client| match client.namespace(namespace).await {
            Err(error) if error.slug() == Some(Slug::Forbidden) => Ok(false),
            found => Ok(found?.is_none()),
        })
    };
    for old in found.values().filter(|old| arguments.selects(&old.namespace) && !texts.contains_key(&old.namespace)) {
        if arguments.prune && read(old).is_some_and(|file| file.settings.is_some()) && is_gone(&old.namespace)? {
            if !arguments.force && has_comments(old) {
                commented.push(old.path.display().to_string());
                continue;
            }
            fs::remove_file(&old.path).map_err(|error| unwritable(&old.path, &error))?;
            tell("deleted", &old.namespace, &old.path);
        } else {
            let (path, namespace) = (old.path.display(), &old.namespace);
            output::note(&format!(
                "kept {path}: the namespace {namespace} does not exist, or your key may not read it"
            ));
        }
    }
    let (all, changed) = (count(texts.len(), "namespace", "namespaces"), count(changed, "file", "files"));
    output::note(&format!("pulled {all}, {changed} changed"));
    lines.finish()?;
    if !commented.is_empty() {
        let files = output::some_of(&commented, NAMED_FILES_MAX);
        let failure =
            Failure::refused(format!("these files differ from the cluster, and would lose their comments: {files}"));
        return Err(failure.advise("They were kept. Edit them as `confman apply --check` shows, or add --force"));
    }
    Ok(())
}

/// Whether a pulled file has a `#` that is not a part of its content.
fn has_comments(old: &Found) -> bool {
    let (Ok(text), Some(file)) = (fs::read_to_string(&old.path), read(old)) else { return false };
    let mut content: Vec<&String> =
        file.secrets.iter().chain(file.settings.iter().map(|own| &own.description)).collect();
    for line in &file.lines {
        content.extend([&line.key, &line.value]);
        content.extend(line.labels.iter().flatten().map(|(_, value)| value));
    }
    text.matches('#').count() > content.iter().map(|part| part.matches('#').count()).sum()
}

/// The text of each namespace.
async fn fetch(client: &Client, arguments: &Pull) -> Result<BTreeMap<String, String>, Failure> {
    let prefix = if let [only] = &arguments.namespaces[..] { only.as_str() } else { "" };
    let (mut pages, mut all, mut at) = (client.namespaces(prefix), Vec::new(), None);
    while let Some(page) = pages.next_page().await? {
        all.extend(page.items.into_iter().filter(|namespace| arguments.selects(&namespace.path)));
        at = at.or(page.revision);
    }
    let is_missing = |top: &&String| !all.iter().any(|it| is_within(&it.path, top));
    if let Some(missing) = arguments.namespaces.iter().find(is_missing) {
        return Err(namespaces::not_found(missing));
    }
    let (at, client, mut progress) = (at.unwrap_or_default(), client.masked(), Progress::new(all.len()));
    let (at, client) = (&at, &client);
    let texts = stream::iter(all).map(async |namespace| {
        let entries = client.list_at(&namespace.path, "", at)?.all().await?;
        let settings = Settings { description: namespace.description, parents: namespace.parents };
        Ok::<_, Failure>((namespace.path, pulled::write(&settings, &entries)))
    });
    texts.buffer_unordered(READS_MAX).inspect(|_| progress.advance(1)).try_collect().await
}

/// Refuses namespaces whose files cannot exist beside each other, or beside those in the folder.
fn check_names(
    folder: &Path,
    texts: &BTreeMap<String, String>,
    found: &BTreeMap<String, Found>,
) -> Result<(), Failure> {
    let paths = texts.keys().chain(found.keys()).map(|it| layout::path_of(it)).collect::<Result<Vec<_>, _>>()?;
    let mut clashes = layout::clashes(paths.iter().map(String::as_str));
    if !clashes.by_case.is_empty() && layout::ignores_case(folder).map_err(|error| unwritable(folder, &error))? {
        clashes.always.append(&mut clashes.by_case);
    }
    clashes.by_case.iter().for_each(|what| output::note(&format!("{what}: macOS and Windows would mix them up")));
    refuse_any(clashes.always, Failure::refused)
}

fn needs_writing(old: &Found, text: &str, force: bool) -> bool {
    if fs::read(&old.path).is_ok_and(|bytes| bytes == text.as_bytes()) {
        return false;
    }
    let why = match read(old) {
        Some(file) if file.settings.is_some() => {
            let new = parse(text, Source::Yaml, &old.namespace);
            return !new.is_some_and(|new| {
                (new.lines, new.settings, new.secrets) == (file.lines, file.settings, file.secrets)
            });
        }
        _ if force => return true,
        Some(_) => "it was written by hand",
        None => "it has errors, or is not UTF-8",
    };
    output::note(&format!("kept {}: {why}. Add --force to replace it", old.path.display()));
    false
}

/// The content of a file, with its entries in order. `None` if it has errors.
fn read(old: &Found) -> Option<Parsed> {
    parse(&Encoding::UTF_8.decode(&fs::read(&old.path).ok()?).ok()?, old.source, &old.namespace)
}

fn parse(text: &str, source: Source, namespace: &str) -> Option<Parsed> {
    let mut parsed = formats::read(None, text, Some(source), &Destination::namespace(namespace)).ok()?;
    parsed.lines.sort_by(|one, other| one.key.cmp(&other.key));
    parsed.problems.is_empty().then_some(parsed)
}

fn unwritable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::failed(format!("cannot write {}: {error}", path.display()))
}
