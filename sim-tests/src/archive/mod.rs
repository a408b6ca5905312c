//! Reads an archive of `confman debug`, and makes a schedule with a cluster like the one in it.
//!
//! `src/docs/bug-reports.md` describes the format. Later versions may add files and members, so unknown ones are ignored.
//!
//! | file | purpose |
//! |---|---|
//! | here | the files of an archive |
//! | `packed.rs` | unpacks them |
//! | `likeness.rs` | the schedule with its nodes and groups, and the list of what it lacks |
//! | `settings.rs` | from settings to the knobs of a schedule |
//! | `features.rs` | from the data and the requests of a cluster to features |

mod features;
mod likeness;
mod packed;
mod settings;

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;

use confman_core::wire::debug::DebugEvent;
use confman_core::wire::{ClusterNode, Formats, Group};
pub use likeness::Likeness;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The member `format` of the manifest.
const FORMAT: u64 = 1;
const NOT_AN_ARCHIVE: &str = "not an archive of `confman debug`";

/// The parts of an archive that a schedule depends on.
pub struct Archive {
    /// `None` if no node had a status.
    status: Option<Status>,
    nodes: Vec<Node>,
}

/// `status.json`.
#[derive(Deserialize)]
struct Status {
    nodes: Vec<ClusterNode>,
    formats: Option<Formats>,
    #[serde(default)]
    groups: Vec<Group>,
}

/// An item of the manifest, with its files.
#[derive(Deserialize)]
struct Node {
    folder: String,
    version: Option<String>,
    /// The reason for each file that it lacks.
    missing: BTreeMap<String, String>,
    #[serde(skip)]
    report: Option<Report>,
    #[serde(skip)]
    metrics: String,
}

/// `report.json`.
#[derive(Deserialize)]
struct Report {
    settings: BTreeMap<String, Value>,
    replicas: Vec<Replica>,
    events: Vec<DebugEvent>,
}

#[derive(Deserialize)]
struct Replica {
    group: u32,
    /// `None` if its store did not respond.
    features: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct Manifest {
    nodes: Vec<Node>,
}

/// The contents by their paths below the folder of the archive.
struct Files(BTreeMap<String, Vec<u8>>);

impl Archive {
    /// Fails with a message for the user, without the path.
    pub fn read(path: &Path) -> Result<Archive, String> {
        let file = File::open(path).map_err(|error| error.to_string())?;
        let files = Files::unpack(file).map_err(|error| format!("{NOT_AN_ARCHIVE}, which is a .tar.gz: {error}"))?;
        let manifest: Value =
            files.parse("manifest.json")?.ok_or(format!("{NOT_AN_ARCHIVE}: it has no manifest.json"))?;
        match manifest["format"].as_u64() {
            Some(FORMAT) => {}
            Some(other) => return Err(format!("the archive has format {other}, this simulator reads format {FORMAT}")),
            None => return Err(format!("{NOT_AN_ARCHIVE}: its manifest.json has no format")),
        }
        let manifest = Manifest::deserialize(manifest).map_err(|error| format!("invalid manifest.json: {error}"))?;
        let mut nodes = manifest.nodes;
        for node in &mut nodes {
            for name in ["report.json", "metrics.txt"] {
                let path = format!("{}/{name}", node.folder);
                if !files.0.contains_key(&path) && !node.missing.contains_key(name) {
                    return Err(format!("the archive lacks {path}, and its manifest does not say why"));
                }
            }
            node.report = files.parse(&format!("{}/report.json", node.folder))?;
            if let Some(metrics) = files.0.get(&format!("{}/metrics.txt", node.folder)) {
                node.metrics = String::from_utf8_lossy(metrics).into_owned();
            }
        }
        Ok(Archive { status: files.parse("status.json")?, nodes })
    }

    /// The reports, each with the folder of its node.
    fn reports(&self) -> impl Iterator<Item = (&str, &Report)> {
        self.nodes.iter().filter_map(|node| Some((node.folder.as_str(), node.report.as_ref()?)))
    }
}

impl Files {
    fn unpack(file: File) -> io::Result<Files> {
        let mut files = BTreeMap::new();
        for (path, content) in packed::unpack(file)? {
            // Somebody may have unpacked the archive to read it, and packed it again.
            if let Some((_, name)) = path.trim_start_matches("./").split_once('/') {
                files.insert(name.to_owned(), content);
            }
        }
        Ok(Files(files))
    }

    /// `None` if there is no such file.
    fn parse<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, String> {
        let parsed = self.0.get(name).map(|content| serde_json::from_slice(content)).transpose();
        parsed.map_err(|error| format!("invalid {name}: {error}"))
    }
}
