//! The layout of the archive.

use std::io;

use confman_core::base::WallTime;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::json;

use super::collection::{Collection, pretty};
use crate::cluster::status::Status;

/// It grows when a file or a member is removed or changes its meaning.
const FORMAT: u32 = 1;

/// The bytes of a `.tar.gz` with one folder.
pub(super) fn pack(folder: &str, time: WallTime, collection: &Collection) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
    let mut add = |name: &str, text: &str| {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o644);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(time.0 / 1000);
        archive.append_data(&mut header, format!("{folder}/{name}"), text.as_bytes())
    };
    let manifest = json!({
        "format": FORMAT,
        "createdAt": time.to_string(),
        "createdBy": env!("CARGO_PKG_VERSION"),
        "nodes": collection.nodes,
    });
    add("manifest.json", &pretty(&manifest))?;
    if let Some(cluster) = &collection.cluster {
        add("status.json", &pretty(&Status::of(cluster.clone())))?;
    }
    for node in &collection.nodes {
        for (name, text) in &node.files {
            add(&format!("{}/{name}", node.folder), text)?;
        }
    }
    archive.into_inner()?.finish()
}
