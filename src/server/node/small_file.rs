//! Files that are replaced as a whole: a format byte, postcard, and a CRC-32C of both.

use std::io;

use confman_core::base::encode_versioned;
use confman_core::host::Files;
use confman_storage::log::LogError;
use serde::Serialize;
use serde::de::DeserializeOwned;

const BYTES_MAX: usize = 8 << 10;

/// `None` if the file does not exist.
pub(super) async fn read<T: DeserializeOwned>(
    files: &dyn Files,
    path: &str,
    format: u8,
) -> Result<Option<T>, LogError> {
    let failed = |source| LogError::Io { file: path.to_owned(), source };
    let damaged = |what: &str| LogError::Damaged { file: path.to_owned(), offset: 0, what: what.to_owned() };
    let bytes = match files.open(path).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file.map_err(failed)?.read_at(0, BYTES_MAX).await.map_err(failed)?,
    };
    match bytes.split_last_chunk().filter(|(record, crc)| crc32c::crc32c(record).to_be_bytes() == **crc) {
        Some(([found, record @ ..], _)) if *found == format => {
            postcard::from_bytes(record).map(Some).map_err(|_| damaged("invalid content"))
        }
        Some(([found, ..], _)) => {
            Err(LogError::NewerFormat { file: path.to_owned(), found: (*found).into(), known: format.into() })
        }
        _ => Err(damaged("invalid checksum")),
    }
}

/// The new file is durable once the caller has synced its directory.
pub(super) async fn replace(
    files: &dyn Files,
    path: &str,
    format: u8,
    content: &(impl Serialize + Sync),
) -> io::Result<()> {
    let (record, temporary) = (encode_versioned(format, content), format!("{path}.tmp"));
    remove(files, &temporary).await?;
    let bytes = [&record[..], &crc32c::crc32c(&record).to_be_bytes()].concat();
    files.create(&temporary).await?.write_and_sync(0, bytes.into()).await?;
    files.rename(&temporary, path).await
}

/// Removes a file if it exists.
pub(super) async fn remove(files: &dyn Files, path: &str) -> io::Result<()> {
    files.remove(path).await.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
