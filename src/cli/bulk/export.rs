//! `confman export`: writes entries as lines of JSON, or a namespace as a file of another format.

mod losses;

use std::collections::BTreeSet;
use std::io::IsTerminal;

use clap::builder::PossibleValuesParser;
use confman_client::Client;
use confman_core::wire::Entry;
use confman_core::wire::layers::{self, Target};
use confman_plans::formats::export::StoreFormat;
use confman_plans::formats::layout::Layout;
use confman_plans::formats::{Line, ini_writer};

use super::formats::LayoutOptions;
use crate::connection::ConnectionOptions;
use crate::entries::{completed, inheriting, references, resolving};
use crate::namespaces::below;
use crate::progress::Progress;
use crate::terminal::times;
use crate::{Failure, namespaces, output};

/// The maximum number of secrets that an error names.
const NAMED_SECRETS_MAX: usize = 10;

#[derive(clap::Args)]
#[command(after_help = EXPORT_EXAMPLES)]
pub(crate) struct Export {
    /// The namespaces [default: all].
    namespaces: Vec<String>,
    /// Export the entries at a revision, like 5:42, or at a time, like 1h or 'today 19:16' [default: now]. Requires
    /// the names of the namespaces.
    #[arg(long, value_name = "REVISION|TIME", value_parser = times::revision_or_time, requires = "namespaces")]
    at: Option<String>,
    /// Write one namespace with what it inherits as a file of this format [default: lines of JSON].
    #[arg(long, value_name = "FORMAT", value_parser = PossibleValuesParser::new(format_names()))]
    format: Option<String>,
    /// Leave the inherited entries out of the file.
    #[arg(long, requires = "format")]
    own: bool,
    #[command(flatten)]
    layout: LayoutOptions,
    /// Replace references like ${db.host} with those entries.
    #[arg(long)]
    resolve: bool,
    /// Include secrets, in plain text. Your key must be able to read all of them.
    #[arg(long)]
    reveal: bool,
    /// Write a file without the secrets. Lines of JSON and a ConfigMap omit them by default.
    #[arg(long, conflicts_with = "reveal")]
    no_secrets: bool,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXPORT_EXAMPLES: &str = "\
Prints one line of JSON for each entry at one revision: namespace, key, type, value and labels, sorted by
namespace and key. `confman import` reads these lines. Inherited entries, the settings of namespaces, policies,
quotas, versions and the history are not exported. A note names what there is of them.

The formats env, dotenv, properties, yaml, json and toml are for programs; ini, consul, etcd, azure and kubernetes for
other configuration stores. Such a file also has the inherited entries. `confman import` reads all of them. Notes on
standard error name the keys, types and labels that an import would not restore.

Examples:
  confman export > all.ndjson
  confman export payments teams/orders --at 5:42 > some.ndjson
  confman export payments --format dotenv > .env
  confman export payments --format json --nested > appsettings.json

Exit codes: 0 success, 1 a namespace was not found (the others were printed), 2 usage, 3 refused, the file would lack
a secret, or the format cannot represent a value, 4 unavailable, 6 the requested history is no longer kept.";

fn format_names() -> Vec<&'static str> {
    Layout::format_names().into_iter().chain(StoreFormat::ALL.map(|(name, _)| name)).collect()
}

const REVEAL_ADVICE: &str = "Add --reveal to export them";

/// Takes the masked secrets out, and names them.
fn without_secrets(namespace: &str, entries: Vec<Entry>, advice: &str) -> Vec<Entry> {
    let (secrets, others): (Vec<_>, Vec<_>) = entries.into_iter().partition(|entry| entry.masked);
    if !secrets.is_empty() {
        let keys = Vec::from_iter(secrets.iter().map(|entry| entry.key.as_str())).join(", ");
        output::note(&format!("left out the secrets of {namespace}: {keys}. {advice}"));
    }
    others
}

/// Fails if a file would lack secrets. Its program would start without them.
fn require_secrets(namespace: &str, entries: &[Entry]) -> Result<(), Failure> {
    let keys: Vec<String> = entries.iter().filter(|entry| entry.masked).map(|entry| entry.key.clone()).collect();
    if keys.is_empty() {
        return Ok(());
    }
    let keys = output::some_of(&keys, NAMED_SECRETS_MAX);
    let failure = Failure::refused(format!("the file would lack the secrets of {namespace}: {keys}"));
    Err(failure.advise("Add --reveal to export them in plain text, or --no-secrets to leave them out"))
}

impl Export {
    fn client(&self, client: Client) -> Client {
        resolving(if self.reveal { client } else { client.masked() }, self.resolve)
    }
}

/// All entries of a namespace that exists, and the namespaces that it inherits them from.
async fn read_layers(client: &Client, namespace: &str, at: &str) -> Result<(Vec<Entry>, Vec<String>), Failure> {
    let mut pages = client.list_at(namespace, "", at)?;
    let mut entries = Vec::new();
    let mut progress = Progress::of("entries", None);
    while let Some(page) = pages.next_page().await? {
        entries.extend(completed(client, namespace, page).await?);
        progress.show(entries.len());
    }
    if entries.is_empty() {
        below::note(client, namespace).await;
        client.namespace(namespace).await?.ok_or_else(|| namespaces::not_found(namespace))?;
    }
    Ok((entries, pages.ancestors().to_vec()))
}

fn export_as_file(arguments: &Export, namespace: &str, at: &str, format: &str) -> Result<(), Failure> {
    let store = StoreFormat::ALL.into_iter().find(|(name, store)| *name == format && arguments.layout.suit(*store));
    let layout = if let Some((_, store)) = store { Err(store) } else { Ok(arguments.layout.of(format)?) };
    let text = arguments.connection.run(async |client| {
        let reader = inheriting(arguments.client(client.clone()), arguments.own);
        let (entries, ancestors) = read_layers(&reader, namespace, at).await?;
        let entries = match &layout {
            Ok(layout) => layout.merged(&entries, &ancestors),
            Err(_) => layers::merge(&entries, &ancestors, Target::Flat),
        };
        // Kubernetes keeps secrets in another kind of object.
        let is_config_map = matches!(layout, Err(StoreFormat::Kubernetes));
        if !arguments.no_secrets && !is_config_map {
            require_secrets(namespace, &entries)?;
        }
        let advice = if is_config_map { "They belong in a Secret" } else { REVEAL_ADVICE };
        let entries = without_secrets(namespace, entries.into_owned(), advice);
        if arguments.resolve {
            references::note_left(&entries);
        }
        let separator = arguments.layout.separator.as_deref().unwrap_or(".");
        let text = match &layout {
            Ok(layout) => layout.write_whole(&entries),
            Err(StoreFormat::Ini) => ini_writer::write(&entries, separator),
            Err(store) => store.write(namespace, &entries),
        };
        let text = text.map_err(|why| Failure::refused(format!("cannot export {namespace} as {format}: {why}")))?;
        let mut settings = client.namespace(namespace).await?;
        if let Some(settings) = settings.as_mut().filter(|_| !arguments.own) {
            // The file has what they contribute.
            settings.parents.clear();
        }
        losses::note_settings(&client, settings.as_slice()).await;
        losses::notes((format, separator), namespace, &text, &entries).iter().for_each(|note| output::note(note));
        Ok(text)
    })?;
    output::print(&text)
}

pub(crate) fn export(arguments: &Export) -> Result<(), Failure> {
    let Export { namespaces, at, format, connection, .. } = arguments;
    if let Some(format) = format {
        let [namespace] = &namespaces[..] else {
            return Err(Failure::invalid("--format requires exactly one namespace"));
        };
        return export_as_file(arguments, namespace, at.as_deref().unwrap_or_default(), format);
    }
    connection.run(async |client| {
        let (client, mut at) = (arguments.client(client), at.clone());
        let mut names: BTreeSet<String> = namespaces.iter().cloned().collect();
        let mut exported = Vec::new();
        if names.is_empty() {
            let mut pages = client.namespaces("");
            while let Some(page) = pages.next_page().await? {
                names.extend(page.items.iter().map(|namespace| namespace.path.clone()));
                exported.extend(page.items);
                at = at.or(page.revision);
            }
        }
        let is_several = names.len() > 1;
        let mut missing = Vec::new();
        // On a terminal, the entries themselves show the progress.
        let mut progress = (!std::io::stdout().is_terminal()).then(|| Progress::of("entries", None));
        for name in names {
            let mut pages = client.list_at(&name, "", at.as_deref().unwrap_or_default())?;
            let mut is_empty = true;
            while let Some(page) = pages.next_page().await? {
                if at.is_none() && is_several && client.version().is_some_and(|session| session.contains('@')) {
                    // The cluster has several Raft groups. This list has a revision of each, from the same moment.
                    let listed = client.namespaces("").with_page_size(1).next_page().await?;
                    let cut = at.insert(listed.and_then(|page| page.revision).unwrap_or_default());
                    pages = client.list_at(&name, "", cut)?;
                    continue;
                }
                // All pages show the revision of the first one.
                at = at.or(page.revision.clone());
                let entries = completed(&client, &name, page).await?;
                is_empty &= entries.is_empty();
                let (mut text, count) = (String::new(), entries.len());
                progress.iter_mut().filter(|_| entries.iter().any(|it| it.masked)).for_each(Progress::hide);
                if arguments.resolve {
                    progress.iter_mut().for_each(Progress::hide);
                    references::note_left(&entries);
                }
                for line in without_secrets(&name, entries, REVEAL_ADVICE).into_iter().map(Line::from) {
                    text.push_str(&serde_json::to_string(&line).expect("plain data with string keys"));
                    text.push('\n');
                }
                output::print(&text)?;
                progress.iter_mut().for_each(|progress| progress.advance(count));
            }
            // With `--at`, a namespace without entries that has been deleted since is also reported as missing.
            if !namespaces.is_empty() {
                if is_empty {
                    below::note(&client, &name).await;
                }
                let found = client.namespace(&name).await?;
                missing.extend((is_empty && found.is_none()).then_some(name));
                exported.extend(found);
            }
        }
        drop(progress);
        losses::note_settings(&client, &exported).await;
        if missing.is_empty() {
            return Ok(());
        }
        Err(namespaces::not_found(&missing.join(", ")))
    })
}
