use bytes::Bytes;
use confman_core::base::encode_versioned;
use confman_core::host::StoreError;
use serde::{Deserialize, Serialize};

use super::Space;

/// A row that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RowError {
    /// A newer release wrote the row, which is not damaged. Run that release.
    #[error(
        "a row of space {space:?} has format {found}, but this release supports at most {known}: run the newer release again"
    )]
    NewerFormat { space: Space, found: u8, known: u8 },
    /// A newer version has raised the format level of the cluster.
    #[error(
        "the data has format {found}, which this version of confman, {version}, cannot read: start confman {by} or \
         later. Nothing was changed",
        version = env!("CARGO_PKG_VERSION")
    )]
    NewerStore { found: u8, by: String },
    /// The row has changed since it was written.
    #[error("a row of space {space:?} is damaged: {what}")]
    Damaged { space: Space, what: String },
}

impl RowError {
    pub(super) fn damaged(space: Space, what: impl ToString) -> RowError {
        RowError::Damaged { space, what: what.to_string() }
    }

    /// The error as one of the store that contains the row.
    pub fn in_store(self, store: &str) -> StoreError {
        StoreError::new(store, self.to_string())
    }

    pub(super) fn key(space: Space) -> RowError {
        RowError::damaged(space, "its key has invalid fields")
    }
}

/// Encodes a record, with its format before it.
pub(super) fn encode(format: u8, record: &impl Serialize) -> Bytes {
    encode_versioned(format, record)
}

/// Decodes what [`encode`] wrote. Bytes after the record are an error.
pub(super) fn decode<'a, T: Deserialize<'a>>(space: Space, known: u8, value: &'a [u8]) -> Result<T, RowError> {
    let Some((format, record)) = value.split_first() else {
        return Err(RowError::damaged(space, "it is empty"));
    };
    if *format > known {
        return Err(RowError::NewerFormat { space, found: *format, known });
    }
    if *format == 0 {
        return Err(RowError::damaged(space, "format 0 does not exist"));
    }
    let (record, rest) = postcard::take_from_bytes(record).map_err(|e| RowError::damaged(space, e))?;
    if !rest.is_empty() {
        return Err(RowError::damaged(space, format_args!("it has {} bytes too many", rest.len())));
    }
    Ok(record)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_row_and_a_damaged_row_are_different_errors() {
        let row = encode(2, &(7u64, "x"));
        assert_eq!(decode::<(u64, &str)>(Space::Audit, 2, &row), Ok((7, "x")));
        assert_eq!(
            decode::<(u64, &str)>(Space::Audit, 1, &row),
            Err(RowError::NewerFormat { space: Space::Audit, found: 2, known: 1 })
        );
        for bad in [&[][..], &[0], &[2], &row[..row.len() - 1], &[&row[..], b"x"].concat()] {
            let error = decode::<(u64, &str)>(Space::Audit, 2, bad).unwrap_err();
            assert!(matches!(error, RowError::Damaged { space: Space::Audit, .. }), "{bad:?}: {error}");
        }
    }
}
