//! `confman restore`: creates the data directory of the first node of a new cluster from a backup, or from what
//! is left of a cluster.

use std::path::{Path, PathBuf};
use std::{fs, io};

use confman_server::inspect::SnapshotReport;
use confman_server::node::restore;
use confman_server::node::salvage::Entries;

use super::offline::{self, Seekable, damage_line};
use super::salvage;
use crate::connection::Format;
use crate::progress::Progress;
use crate::{Failure, output};

/// A data directory with only these counts as empty. A node that failed to start leaves its lock file, and a new volume
/// has the other.
const IGNORED: [&str; 2] = ["LOCK", "lost+found"];

const NOTHING_FIRES: &str = "\
Scheduled changes become drafts, the deadlines of unconfirmed changes are suspended, and hooks are paused until they are
set again: see `confman change list` and `confman hook list`.
";

#[derive(clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(crate) struct Arguments {
    /// The backup, or - for standard input; a snapshot; or the data directories of stopped nodes.
    #[arg(value_name = "FILE|DIR", required = true)]
    file: Vec<PathBuf>,
    /// From data directories: also apply the last log entries, which are not known to be committed.
    #[arg(long)]
    with_uncommitted: bool,
    /// The data directory of the new node. It must be empty or not exist.
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Output format.
    #[arg(long, value_enum, default_value = "text")]
    output: Format,
}

const AFTER_HELP: &str = "\
Examples:
  confman restore prod.backup --data /var/lib/confman
  confman restore /var/lib/confman --data /var/lib/confman-restored

Needs no running node. The next `confman serve` with this data directory starts a new cluster of one node, with the
entries, history, audit log and revisions of the backup. Nodes of the old cluster are not members of the new one. Add
more nodes with `confman cluster add`, each with an empty data directory.

If a majority is lost, name the data directory of a remaining node instead of a backup, or several: the newest replica
of each Raft group is used. They are copied to a temporary folder (TMPDIR), and not changed.";

pub(crate) fn run(arguments: Arguments) -> Result<(), Failure> {
    let Arguments { file: sources, with_uncommitted, data, output } = arguments;
    must_be_empty(&data)?;
    confman_real::create_only_private_files();
    let (seekable, missing) = match &sources[..] {
        _ if sources.iter().all(|source| source.is_dir()) => {
            let (made, entries) =
                (Seekable::temporary()?, if with_uncommitted { Entries::All } else { Entries::Committed });
            let missing = salvage::backup_of(&sources, entries, &made.path)?;
            (made, missing)
        }
        [file] if !with_uncommitted => (Seekable::of(file)?, Vec::new()),
        _ => return Err(Failure::invalid("several sources, and --with-uncommitted, need data directories")),
    };
    let file = &seekable.path;
    let backup = check(file, &sources[0])?;
    let failed = |error: &dyn std::fmt::Display| {
        Failure::failed(error.to_string())
            .advise(format!("Nothing was restored. Remove {} before you try again", data.display()))
    };
    let folder = match file.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    };
    let name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let stage = async {
        let source = confman_real::read_only_folder(folder).open(name).await.map_err(|error| failed(&error))?;
        let files = confman_real::files_of(&data).map_err(|error| failed(&error))?;
        restore::stage(&*files, source).await.map_err(|error| failed(&error))
    };
    let kibibytes = |path: &Path| path.metadata().map_or(0, |found| (found.len() >> 10) as usize);
    let (progress, copy) = (Progress::of("KiB restored", Some(kibibytes(file))), data.join(restore::BEFORE_RENAME));
    progress.during(|| kibibytes(&copy), || offline::block_on(stage))??;
    let next_steps = format!(
        "\nRestored to {}.\nNext steps:\n  1. Start a node with this `dataDir`: `confman serve`. It forms a new \
         cluster of one node.\n  2. Start the other nodes with empty data directories, and add each of them: `confman cluster \
         add ID --peer HOST:PORT --url URL`\n",
        data.display()
    );
    let next_steps = next_steps + NOTHING_FIRES;
    missing.iter().for_each(|sentence| output::remark(sentence));
    let summary = offline::summary(&SnapshotReport { file: sources[0].display().to_string(), ..backup }, output);
    offline::print(&if output == Format::Text { summary + &next_steps } else { summary })
}

/// Checks the whole backup before anything is written.
fn check(file: &Path, name: &Path) -> Result<SnapshotReport, Failure> {
    let report = offline::check_file(file)?;
    match report.snapshot {
        Some(found) if report.damage.is_empty() => Ok(found),
        _ if !report.damage.is_empty() => {
            let lines: Vec<String> = report.damage.iter().map(damage_line).collect();
            Err(Failure::failed(lines.join("\n")).advise("Nothing was restored. Use another backup"))
        }
        _ => Err(Failure::invalid(format!("{} is not a backup", name.display()))),
    }
}

fn must_be_empty(data: &Path) -> Result<(), Failure> {
    let listing = match fs::read_dir(data) {
        Ok(listing) => listing,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(Failure::invalid(format!("cannot read {}: {error}", data.display()))),
    };
    let mut names: Vec<String> = listing
        .filter_map(|entry| Some(entry.ok()?.file_name().to_string_lossy().into_owned()))
        .filter(|name| !IGNORED.contains(&name.as_str()))
        .collect();
    names.sort();
    if names.is_empty() {
        return Ok(());
    }
    let what = format!("{} is not empty: it contains {}", data.display(), names.join(", "));
    Err(Failure::invalid(what)
        .advise("A restore never changes existing data: choose a directory that is empty or does not exist"))
}
