//! `confman debug`: writes an archive for a bug report. `docs/bug-reports.md` describes its files.

mod archive;
mod collection;

use std::fs;
use std::io::{self, IsTerminal, Write};
use std::path::{Path, PathBuf};

use confman_real::{Readers, replace_file};
use serde_json::json;

use self::collection::Collection;
use crate::connection::{ConnectionOptions, Format};
use crate::nodes::journal::now;
use crate::{Failure, output};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The archive to write, or - for standard output [default: confman-debug-TIME.tar.gz].
    #[arg(value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Collects status, versions, settings, metrics, recent warnings, elections, restarts and changes of members from all nodes
that respond. It needs no quorum, and requires the role admin. The archive has no value of an entry and no credential.
It has host names, paths of files, and some names of namespaces and hooks.

Examples:
  confman debug
  confman debug report.tar.gz

Exit codes: 0 success, also if some nodes are missing, 1 the file cannot be written, 2 usage, 3 refused, 4 no node
responds.";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let format = arguments.connection.format()?;
    let time = now();
    let digits = String::from_iter(time.to_string().chars().take_while(|c| *c != '.').filter(|c| c.is_alphanumeric()));
    let name = format!("confman-debug-{digits}Z");
    let file = arguments.file.clone().unwrap_or_else(|| format!("{name}.tar.gz").into());
    let is_stdout = matches!(file.to_str(), Some("-" | "/dev/stdout"));
    if is_stdout && io::stdout().is_terminal() {
        return Err(Failure::invalid("an archive cannot be written to a terminal").advise("Name a file"));
    }
    let collection = arguments.connection.run(async |client| Ok(Collection::of(&client).await?))?;
    let written = archive::pack(&name, time, &collection).and_then(|archive| {
        if is_stdout {
            io::stdout().write_all(&archive).and_then(|()| io::stdout().flush())
        } else {
            write(&file, &archive)
        }
    });
    written.map_err(|error| Failure::failed(format!("cannot write {}: {error}", file.display())))?;
    for node in &collection.nodes {
        if let Some(why) = node.missing.values().next() {
            let files = Vec::from_iter(node.missing.keys().copied()).join(", ");
            output::note(&format!("{} ({}) lacks {files}: {why}", node.folder, node.url));
        }
    }
    let responded = collection.nodes.iter().filter(|node| !node.files.is_empty()).count();
    let all = output::count(collection.nodes.len(), "node", "nodes");
    match format {
        _ if is_stdout => Ok(()),
        Format::Text => output::print(&format!("wrote {}, from {responded} of {all}\n", file.display())),
        Format::Json => output::print_json(&json!({ "file": file.to_string_lossy(), "nodes": collection.nodes })),
    }
}

/// A device or a pipe is not replaced.
fn write(file: &Path, archive: &[u8]) -> io::Result<()> {
    if file.exists() && !file.is_file() {
        fs::write(file, archive)
    } else {
        replace_file(file, archive, Readers::Owner)
    }
}
