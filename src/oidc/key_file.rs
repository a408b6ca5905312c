//! The file with the keys that were fetched last, so that tokens also work after a restart while the provider is down.
//! It is JSON: the issuer, and its keys as it has published them. A damaged file counts as none.

use std::io;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::host::Files;

const FILE: &str = "oidc-keys.json";
const FILE_BEFORE_RENAME: &str = "oidc-keys.tmp";

/// Hundreds of keys with their certificates.
const BYTES_MAX: usize = 1 << 20;

#[derive(Serialize, Deserialize)]
struct Content {
    issuer: String,
    keys: Vec<Value>,
}

/// `None` if there are no keys of this issuer.
pub(super) async fn read(files: &dyn Files, issuer: &str) -> Option<Vec<Value>> {
    let bytes = files.open(FILE).await.ok()?.read_at(0, BYTES_MAX).await.ok()?;
    let content: Content = serde_json::from_slice(&bytes).ok()?;
    (content.issuer == issuer).then_some(content.keys)
}

/// Replaces the file durably, so that a withdrawn key does not return.
pub(super) async fn write(files: &dyn Files, issuer: &str, keys: Vec<Value>) -> io::Result<()> {
    if read(files, issuer).await.as_ref() == Some(&keys) {
        return Ok(());
    }
    let bytes = serde_json::to_vec(&Content { issuer: issuer.to_owned(), keys })?;
    match files.remove(FILE_BEFORE_RENAME).await {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    files.create(FILE_BEFORE_RENAME).await?.write_and_sync(0, bytes.into()).await?;
    files.rename(FILE_BEFORE_RENAME, FILE).await?;
    files.sync_dir("").await
}
