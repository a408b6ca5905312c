//! Watches that end with the released [`ReadError`].

use std::sync::Arc;

use super::ReadError;
use crate::api::{self as latest, Filter, Message};
use crate::base::{Monotonic, VersionVector};
use crate::released::convert::Convert;
use crate::released::watch::Revision;

/// A watch over the groups that its filter concerns.
pub struct GroupWatcher(pub(super) latest::GroupWatcher);

impl GroupWatcher {
    pub fn filter(&self) -> &Filter {
        self.0.filter()
    }

    /// See `Watcher::position`. In a watch of one namespace, this is a single version.
    pub fn position(&self) -> VersionVector {
        self.0.position()
    }

    /// Whether this node may be missing changes.
    pub fn is_cut_off(&self) -> bool {
        self.0.is_cut_off()
    }

    /// See `Watcher::next`. Instead of waiting on a node that has stalled, it fails with [`ReadError::NoLeader`].
    pub async fn next(&mut self, deadline: Monotonic) -> Result<Option<Arc<Revision>>, ReadError> {
        Ok(self.0.next(deadline).await.map_err(Convert::convert)?.map(Revision::of))
    }

    /// The next revision for a page that already has one. A client derives the positions within a page from the one
    /// that it sent, so there is none if that lacks a group.
    pub fn next_ready(&mut self) -> Option<Arc<Revision>> {
        self.0.next_ready().map(Revision::of)
    }
}

/// A watch as one client sees it.
pub struct Feed(pub(super) latest::Feed);

impl Feed {
    /// See `GroupWatcher::position`. It is not valid after an error, except [`ReadError::Stopping`].
    pub fn position(&self) -> VersionVector {
        self.0.position()
    }

    /// See `GroupWatcher::is_cut_off`.
    pub fn is_cut_off(&self) -> bool {
        self.0.is_cut_off()
    }

    /// See `GroupWatcher::next`.
    pub async fn next(&mut self, deadline: Monotonic) -> Result<Option<Message>, ReadError> {
        self.0.next(deadline).await.map_err(Convert::convert)
    }

    /// See `GroupWatcher::next_ready`.
    pub async fn next_ready(&mut self) -> Result<Option<Message>, ReadError> {
        self.0.next_ready().await.map_err(Convert::convert)
    }
}
