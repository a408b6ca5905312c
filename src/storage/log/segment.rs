//! Segment files: names, headers and preallocation.

use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Pauses};
use confman_core::host::{File, Files, Host};

use super::LogError;
use super::error::is_full;
use super::record::salt;

/// The directory of the segments.
pub const LOG_DIR: &str = "log";
/// The offset of a segment's first record.
pub const SEGMENT_HEADER_BYTES: u64 = 64;
/// The segment format that this release writes.
pub const FORMAT: u32 = 1;

pub const MAGIC: &[u8; 8] = b"CONFMLOG";
/// The length of magic, format version and their checksum. Every future format must begin with these fields.
const PREFIX_BYTES: usize = 16;
/// Files are read and filled in pieces of this size.
pub const PIECE_BYTES: usize = 1 << 20;
limits! {
    /// The interval between checks for free space while the disk is full.
    SPACE_RETRY: Duration = Duration::from_millis(200);
    /// The longest pause if a segment does not fit although the disk has space, as with a quota.
    QUOTA_RETRY_MAX: Duration = Duration::from_secs(10);
}

/// One open segment file.
#[derive(Clone)]
pub struct Segment {
    pub seq: u32,
    pub path: String,
    pub file: Arc<dyn File>,
    /// The length of the file.
    pub bytes: u64,
    pub salt: u32,
}

/// `log/{group}-{seq}.seg`
pub fn path(group: GroupId, seq: u32) -> String {
    format!("{LOG_DIR}/{}", name(group, seq))
}

fn name(group: GroupId, seq: u32) -> String {
    format!("{group}-{seq:010}.seg")
}

/// The number in a segment's file name. `None` for other files and other groups.
pub fn parse_name(group: GroupId, file_name: &str) -> Option<u32> {
    let seq = file_name.strip_suffix(".seg")?.split_once('-')?.1.parse().ok()?;
    (name(group, seq) == file_name).then_some(seq)
}

/// Whether this is a temporary segment file of this group.
pub fn is_temporary(group: GroupId, file_name: &str) -> bool {
    file_name.strip_suffix(".tmp").is_some_and(|name| parse_name(group, name).is_some())
}

fn encode_header(group: GroupId, seq: u32, bytes: u64) -> Bytes {
    let mut out = BytesMut::with_capacity(SEGMENT_HEADER_BYTES as usize);
    out.put_slice(MAGIC);
    out.put_u32_le(FORMAT);
    out.put_u32_le(crc32c::crc32c(&out));
    out.put_u32_le(group.0);
    out.put_u32_le(seq);
    out.put_u64_le(bytes);
    out.put_bytes(0, SEGMENT_HEADER_BYTES as usize - 4 - out.len());
    out.put_u32_le(crc32c::crc32c(&out));
    out.freeze()
}

impl Segment {
    /// Opens an existing segment and checks its header. The header and the length were synced before the file got its
    /// name, so they cannot be torn.
    pub async fn open(files: &dyn Files, group: GroupId, seq: u32) -> Result<Segment, LogError> {
        let path = path(group, seq);
        let (found_group, segment) = Segment::open_any(files, &path).await?;
        if (found_group, segment.seq) != (group, seq) {
            let what = format!("the header belongs to group {found_group}, segment {}", segment.seq);
            return Err(LogError::damaged(&path, 0, what));
        }
        Ok(segment)
    }

    /// Opens a segment file of any group by its path, and returns the group too.
    pub async fn open_any(files: &dyn Files, path: &str) -> Result<(GroupId, Segment), LogError> {
        let path = path.to_owned();
        let file = files.open(&path).await.map_err(LogError::io(&path))?;
        let len = file.len().await.map_err(LogError::io(&path))?;
        let header = file.read_at(0, SEGMENT_HEADER_BYTES as usize).await.map_err(LogError::io(&path))?;
        let format = read_prefix(&header, MAGIC).map_err(|what| LogError::damaged(&path, 0, what))?;
        if format > FORMAT {
            return Err(LogError::NewerFormat { file: path, found: format, known: FORMAT });
        }
        let mut fields = header.clone();
        let is_valid = header.len() as u64 == SEGMENT_HEADER_BYTES && {
            let (covered, mut sum) = header.split_at(header.len() - 4);
            sum.get_u32_le() == crc32c::crc32c(covered)
        };
        if !is_valid {
            return Err(LogError::damaged(&path, 0, "the header of the segment has an invalid checksum"));
        }
        fields.advance(PREFIX_BYTES);
        let (group, seq) = (GroupId(fields.get_u32_le()), fields.get_u32_le());
        let bytes = fields.get_u64_le();
        if len != bytes {
            let what = format!("the file was created with {bytes} bytes, but has {len}");
            return Err(LogError::damaged(&path, len.min(bytes), what));
        }
        Ok((group, Segment { seq, path, file, bytes, salt: salt(group, seq) }))
    }

    /// Creates a segment of zeros, replacing one with the same number. The file and its name are durable when this
    /// returns.
    ///
    /// Waits while the disk is full, because nothing was acknowledged yet. Returns `None` once `wanted` returns false.
    pub async fn prepare(
        host: &Host,
        group: GroupId,
        seq: u32,
        bytes: u64,
        reserve_bytes: u64,
        wanted: impl Fn() -> bool,
    ) -> Result<Option<Segment>, LogError> {
        let path = path(group, seq);
        let mut warned = false;
        let mut pauses = Pauses::new(SPACE_RETRY.get(), QUOTA_RETRY_MAX.get());
        while wanted() {
            let mut pause = SPACE_RETRY.get();
            let free = host.files.free_bytes().await.map_err(LogError::io(LOG_DIR))?;
            if free >= reserve_bytes / 2 {
                match create(host, group, seq, bytes, &path).await {
                    Ok(file) => {
                        if warned {
                            tracing::info!(%group, file = path, "the disk has space again");
                        }
                        return Ok(Some(Segment { seq, path, file, bytes, salt: salt(group, seq) }));
                    }
                    Err(LogError::Io { source, .. }) if is_full(&source) => pause = pauses.after_failure(),
                    Err(other) => return Err(other),
                }
            }
            if !warned {
                warned = true;
                tracing::warn!(%group, file = path, free, needed = bytes, reserve_bytes, "the disk is full: the log waits for space");
            }
            host.sleep(pause).await;
        }
        Ok(None)
    }

    /// Writes the existing bytes again, and syncs them. If a sync failed before a restart, the page cache may contain
    /// pages that count as clean although they never reached the disk, and another sync would not write them. Rebello
    /// et al., "Can applications recover from fsync failures?", 2020.
    pub async fn write_again(&self, from: u64, to: u64) -> Result<(), LogError> {
        let mut at = from;
        while at < to {
            let piece = (to - at).min(PIECE_BYTES as u64) as usize;
            let content = self.file.read_at(at, piece).await.map_err(LogError::io(&self.path))?;
            if content.len() != piece {
                return Err(LogError::damaged(&self.path, at, "the file ends within the segment"));
            }
            self.file.write_at(at, content).await.map_err(LogError::io(&self.path))?;
            at += piece as u64;
        }
        self.file.sync().await.map_err(LogError::io(&self.path))
    }

    /// Overwrites the bytes from `from` to the end with zeros, unless they are zeros already, and syncs.
    pub async fn zero_after(&self, from: u64) -> Result<(), LogError> {
        let mut at = from;
        while at < self.bytes {
            let piece = self.file.read_at(at, PIECE_BYTES).await.map_err(LogError::io(&self.path))?;
            if piece.is_empty() {
                return Err(LogError::damaged(&self.path, at, "the file ends within the segment"));
            }
            if !super::record::is_zero(&piece) {
                let zeros = Bytes::from(vec![0; piece.len()]);
                self.file.write_at(at, zeros).await.map_err(LogError::io(&self.path))?;
            }
            at += piece.len() as u64;
        }
        self.file.sync().await.map_err(LogError::io(&self.path))
    }
}

/// Checks the magic and the checksum at the start of a file, and returns the format version.
pub fn read_prefix(header: &Bytes, magic: &[u8; 8]) -> Result<u32, String> {
    let prefix = header.get(..PREFIX_BYTES).ok_or("the file ends within its header")?;
    let (covered, mut sum) = prefix.split_at(PREFIX_BYTES - 4);
    if &covered[..8] != magic {
        return Err("this is not a Confman file, or its header is damaged".to_owned());
    }
    if sum.get_u32_le() != crc32c::crc32c(covered) {
        return Err("the header of the file has an invalid checksum".to_owned());
    }
    Ok((&covered[8..]).get_u32_le())
}

async fn create(host: &Host, group: GroupId, seq: u32, bytes: u64, path: &str) -> Result<Arc<dyn File>, LogError> {
    let temporary = format!("{path}.tmp");
    let failed = |source| LogError::Io { file: temporary.clone(), source };
    // A file from an earlier attempt is in the way, and may occupy the missing space.
    match host.files.remove(&temporary).await {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(failed(error)),
        _ => {}
    }
    let file = host.files.create(&temporary).await.map_err(failed)?;
    let filled = fill(&*file, group, seq, bytes).await;
    if let Err(error) = filled {
        drop(file);
        if let Err(error) = host.files.remove(&temporary).await {
            tracing::warn!(%group, file = temporary, %error, "cannot remove an unfinished segment");
        }
        return Err(failed(error));
    }
    host.files.rename(&temporary, path).await.map_err(failed)?;
    // From here on an error is final: the name may already exist.
    host.files
        .sync_dir(LOG_DIR)
        .await
        .map_err(|source| LogError::Io { file: path.to_owned(), source: std::io::Error::other(source) })?;
    Ok(file)
}

async fn fill(file: &dyn File, group: GroupId, seq: u32, bytes: u64) -> std::io::Result<()> {
    file.write_at(0, encode_header(group, seq, bytes)).await?;
    let zeros = Bytes::from(vec![0; PIECE_BYTES.min(bytes as usize)]);
    let mut at = SEGMENT_HEADER_BYTES;
    while at < bytes {
        let len = (bytes - at).min(PIECE_BYTES as u64);
        file.write_at(at, zeros.slice(..len as usize)).await?;
        at += len;
    }
    file.sync().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_name_reads_back_and_others_are_refused() {
        assert_eq!(name(GroupId(2), 7), "2-0000000007.seg");
        assert_eq!(parse_name(GroupId(2), "2-0000000007.seg"), Some(7));
        for other in ["1-0000000007.seg", "2-7.seg", "2-0000000007.seg.tmp", "2-+000000007.seg", "2-.seg", ""] {
            assert_eq!(parse_name(GroupId(2), other), None, "{other}");
        }
        assert!(is_temporary(GroupId(2), "2-0000000007.seg.tmp"));
        assert!(!is_temporary(GroupId(2), "1-0000000007.seg.tmp"));
    }
}
