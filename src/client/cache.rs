//! The cache: JSON with the entries, where they are from, and a checksum.

use std::sync::Arc;

use confman_core::base::WallTime;
use confman_core::host::CacheFile;
use confman_core::wire::Entry;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use sha2::{Digest, Sha256};

use super::feed::{Selection, Update};
use super::{Client, LiveError};

#[derive(Serialize, Deserialize)]
struct Envelope {
    /// Always 1.
    format: u32,
    /// The checksum of the text of `content`.
    sha256: String,
    content: Box<RawValue>,
}

/// The content of a cache.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Cached {
    /// The addresses identify the cluster: nothing else is known of it while no node responds.
    pub addresses: Vec<String>,
    pub selection: Selection,
    /// For entries of a stale node, the last time at which they were definitely current.
    pub written_at: WallTime,
    /// Files of version 0.3.0 lack it, and that version ignores it.
    #[serde(default)]
    pub provenance: Provenance,
    pub entries: Vec<Entry>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ancestors: Vec<String>,
    /// The keys of the secrets that are left out.
    pub withheld: Vec<String>,
}

/// How the entries of a cache were read.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Provenance {
    /// Empty if it is unknown.
    pub revision: String,
    /// Whether the node was stale.
    pub is_stale: bool,
    /// How long a current node last took to respond.
    pub response_time_ms: u64,
    /// The number of starts since then that have waited in vain for a current node.
    pub timeouts: u32,
}

/// Where some entries are from.
#[derive(Clone)]
pub(super) struct Origin {
    pub provenance: Provenance,
    /// If the node was stale: the last time at which they were definitely current.
    pub current_at: Option<WallTime>,
}

pub(super) struct CacheWriter {
    pub file: Arc<dyn CacheFile>,
    pub keeps_secrets: bool,
}

impl CacheWriter {
    /// An error is a warning.
    pub async fn write(
        &self,
        client: &Client,
        selection: &Selection,
        update: &Update,
        origin: Origin,
    ) -> Result<(), LiveError> {
        let Origin { provenance, current_at } = origin;
        let written_at = if provenance.is_stale { current_at } else { Some(client.inner.host.clock.wall()) };
        // A start from the cache has to tell the age of the entries.
        let Some(written_at) = written_at else { return Ok(()) };
        let needed = update.entries.iter().filter(|entry| selection.needs(&entry.key));
        let (secrets, entries): (Vec<Entry>, Vec<Entry>) =
            needed.cloned().partition(|entry| entry.secret && !self.keeps_secrets);
        let cached = Cached {
            addresses: client.inner.config.addresses().to_vec(),
            selection: selection.clone(),
            written_at,
            provenance,
            entries,
            ancestors: update.ancestors.clone(),
            withheld: secrets.into_iter().map(|entry| entry.key).collect(),
        };
        self.file.replace(cached.encode()).await.map_err(|error| LiveError::CacheNotWritten(error.to_string()))?;
        if cached.withheld.is_empty() { Ok(()) } else { Err(LiveError::SecretsNotCached(cached.withheld)) }
    }
}

impl Cached {
    pub fn encode(&self) -> Vec<u8> {
        let content = serde_json::value::to_raw_value(self).expect("plain data with string keys");
        let envelope = Envelope { format: 1, sha256: hex::encode(Sha256::digest(content.get())), content };
        serde_json::to_vec(&envelope).expect("plain data with string keys")
    }

    /// Decodes a cache that has all entries of this cluster and selection. The error never quotes a value.
    pub fn decode(bytes: &[u8], addresses: &[String], selection: &Selection) -> Result<Cached, String> {
        let damaged = || "it is damaged".to_owned();
        let Envelope { format, sha256, content } = serde_json::from_slice(bytes).map_err(|_| damaged())?;
        if format != 1 {
            return Err(format!("it has the unknown format {format}"));
        }
        if sha256 != hex::encode(Sha256::digest(content.get())) {
            return Err(damaged());
        }
        let cached: Cached = serde_json::from_str(content.get()).map_err(|_| damaged())?;
        if !cached.addresses.iter().any(|address| addresses.contains(address)) {
            return Err(format!("it is of another cluster: {}", cached.addresses.join(", ")));
        }
        if cached.selection != *selection {
            let Selection { namespace, prefix, is_exact, own, resolve } = cached.selection;
            let kind = if is_exact { "entry" } else { "prefix" };
            let more = if resolve {
                ", resolved"
            } else if selection.resolve {
                ", not resolved"
            } else {
                ""
            };
            let inherited = if own { "without" } else { "with" };
            return Err(format!(
                "it is of another selection: namespace {namespace}, {kind} {prefix:?}, {inherited} inherited entries{more}"
            ));
        }
        if !cached.withheld.is_empty() {
            return Err(format!("it lacks the secrets {}", cached.withheld.join(", ")));
        }
        Ok(cached)
    }
}
