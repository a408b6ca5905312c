use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::base::limits::limits;
use confman_core::host::{Host, KeyRange, Row, StoreView, Work};

use super::SnapshotMeta;
use super::format::Encoder;

/// The number of rows of one scan follows the previous scan, for the views that cannot count bytes.
const SCAN_ROWS: std::ops::RangeInclusive<usize> = 8..=2048;
limits! {
    /// The size of one scan.
    SCAN_BYTES: usize = 1 << 20;
}

/// The snapshot file of a view, as a stream of bytes: [`super::Snapshots::build`] writes it, and a backup consists of
/// it. Holds the rows of one scan, a few megabytes at most.
pub struct SnapshotStream {
    /// `None` after the end, and after an error.
    encoder: Option<Encoder>,
    view: Arc<dyn StoreView>,
    range: KeyRange,
    limit: usize,
    ready: VecDeque<Bytes>,
}

impl SnapshotStream {
    /// Starts at the first row of `range`.
    pub fn start(
        group: GroupId,
        meta: &SnapshotMeta,
        view: Arc<dyn StoreView>,
        range: KeyRange,
    ) -> Result<SnapshotStream, String> {
        let (encoder, header) = Encoder::start(group, meta)?;
        let (encoder, ready) = (Some(encoder), VecDeque::from([header]));
        Ok(SnapshotStream { encoder, view, range, limit: *SCAN_ROWS.start(), ready })
    }

    /// [`SnapshotStream::next`] on a thread that may wait for the store. Returns the stream too.
    pub(super) async fn next_on(mut self, host: &Host) -> (Result<Option<Bytes>, String>, SnapshotStream) {
        if self.ready.is_empty() {
            return host.offload(Work::Read, move || (self.next(), self)).await;
        }
        (self.next(), self)
    }

    /// Makes the last bytes the next ones again.
    pub(super) fn put_back(&mut self, bytes: Bytes) {
        self.ready.push_front(bytes);
    }

    /// The next bytes, or `None` at the end. After an error the file stays incomplete.
    #[expect(clippy::should_implement_trait, reason = "an iterator could continue after an error")]
    pub fn next(&mut self) -> Result<Option<Bytes>, String> {
        while self.ready.is_empty() {
            // After an error the encoder is gone, so no trailer is written.
            let Some(mut encoder) = self.encoder.take() else { return Ok(None) };
            let rows =
                self.view.scan_bytes(&self.range, self.limit, SCAN_BYTES.get()).map_err(|error| error.to_string())?;
            let Some((last, _)) = rows.last() else {
                self.ready.push_back(encoder.end());
                break;
            };
            self.range.start = successor(last);
            self.limit = next_limit(&rows);
            for row in &rows {
                self.ready.extend(encoder.row(row)?);
            }
            self.encoder = Some(encoder);
        }
        Ok(self.ready.pop_front())
    }
}

/// The first key after `key`.
fn successor(key: &Bytes) -> Bytes {
    let mut next = Vec::with_capacity(key.len() + 1);
    next.extend_from_slice(key);
    next.push(0);
    next.into()
}

fn next_limit(rows: &[Row]) -> usize {
    let bytes: usize = rows.iter().map(|(key, value)| key.len() + value.len()).sum();
    let fitting = SCAN_BYTES.get() / (bytes / rows.len().max(1)).max(1);
    fitting.clamp(*SCAN_ROWS.start(), *SCAN_ROWS.end())
}
