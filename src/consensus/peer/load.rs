use std::sync::{Arc, Mutex, PoisonError};

use confman_core::base::limits::{LINK_REQUESTS, limits};

use super::FrameKind;

limits! {
    /// The total size of these requests and responses. A single request is always admitted, whatever its size.
    REQUEST_BYTES_MAX: usize = 32 << 20;
}

/// The load that an incoming link causes on this node.
///
/// Forwarded writes wait for a quorum and accumulate if there is none. They are counted separately, so that votes are
/// always admitted and can restore the quorum. A request leaves the count when it is dropped, which cannot wait for a
/// message.
#[derive(Clone, Default)]
pub(super) struct Load(Arc<Mutex<[Class; 2]>>);

#[derive(Default)]
struct Class {
    requests: usize,
    bytes: usize,
}

/// The permit of a request, which is returned when it is dropped.
pub(super) struct Permit {
    load: Load,
    class: usize,
    bytes: usize,
}

impl Load {
    /// A permit for a request, unless there are too many.
    pub fn admit(&self, kind: FrameKind, bytes: usize) -> Option<Permit> {
        let class = usize::from(matches!(kind, FrameKind::Forward | FrameKind::Group));
        let mut classes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = &mut classes[class];
        let full = now.requests >= LINK_REQUESTS.get() || now.bytes.saturating_add(bytes) > REQUEST_BYTES_MAX.get();
        if full && now.requests > 0 {
            return None;
        }
        now.requests += 1;
        now.bytes += bytes;
        Some(Permit { load: self.clone(), class, bytes })
    }
}

impl Permit {
    /// The request has been executed. From now on the permit covers the size of the response.
    pub fn executed(&mut self, bytes: usize) {
        let mut classes = self.load.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = &mut classes[self.class];
        now.bytes = now.bytes - self.bytes + bytes;
        self.bytes = bytes;
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut classes = self.load.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = &mut classes[self.class];
        now.requests -= 1;
        now.bytes -= self.bytes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_and_size_of_requests_are_limited() {
        let load = Load::default();
        let permits: Vec<_> = (0..LINK_REQUESTS.get()).map(|_| load.admit(FrameKind::Append, 1).unwrap()).collect();
        assert!(load.admit(FrameKind::Append, 1).is_none());
        drop(permits);
        let mut large =
            load.admit(FrameKind::Append, REQUEST_BYTES_MAX.get() + 1).expect("a single request is always admitted");
        assert!(load.admit(FrameKind::Append, 1).is_none());
        large.executed(1);
        assert!(load.admit(FrameKind::Append, 1).is_some());
    }

    #[test]
    fn forwarded_writes_never_block_a_vote() {
        let load = Load::default();
        let forwards: Vec<_> = std::iter::from_fn(|| load.admit(FrameKind::Forward, 1)).collect();
        assert_eq!(forwards.len(), LINK_REQUESTS.get());
        assert!(load.admit(FrameKind::Vote, 1).is_some());
    }
}
