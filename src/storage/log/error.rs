use std::io;

/// Why the log or a snapshot cannot be used. The message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// An I/O error. Nothing is known to be damaged.
    #[error("{file}: {source}; check the disk (space, permissions, hardware), then start the node again")]
    Io {
        file: String,
        #[source]
        source: io::Error,
    },
    /// Durable data is missing or has changed.
    #[error(
        "{file} is damaged at offset {offset}: {what}. This node has stopped, so that it does not serve wrong data. \
         Keep the file for inspection, and do not edit or remove it. Replace the node: start a new one with a new id and \
         an empty data directory, and run `confman cluster replace`"
    )]
    Damaged { file: String, offset: u64, what: String },
    /// A newer release wrote the file.
    #[error(
        "{file} has format version {found}, but this release supports at most {known}: start the newer release again"
    )]
    NewerFormat { file: String, found: u32, known: u32 },
    /// The caller's input is invalid, such as snapshot bytes after a gap. Nothing was changed.
    #[error("{file}: {what}")]
    Refused { file: String, what: String },
}

impl LogError {
    pub(super) fn io(file: &str) -> impl FnOnce(io::Error) -> LogError {
        let file = file.to_owned();
        move |source| LogError::Io { file, source }
    }

    /// Whether the only problem is a full disk. The caller can retry once there is space.
    pub fn is_disk_full(&self) -> bool {
        matches!(self, LogError::Io { source, .. } if is_full(source))
    }

    pub(super) fn damaged(file: &str, offset: u64, what: impl Into<String>) -> LogError {
        LogError::Damaged { file: file.to_owned(), offset, what: what.into() }
    }
}

impl From<LogError> for io::Error {
    fn from(error: LogError) -> io::Error {
        let kind = match &error {
            LogError::Io { source, .. } => source.kind(),
            LogError::Damaged { .. } | LogError::NewerFormat { .. } => io::ErrorKind::InvalidData,
            LogError::Refused { .. } => io::ErrorKind::InvalidInput,
        };
        io::Error::new(kind, error)
    }
}

/// Whether the error means that the disk is full.
pub(super) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
