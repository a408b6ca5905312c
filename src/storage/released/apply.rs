//! The calls of the Apply actor that contain commands.

use std::sync::Arc;

use bytes::Bytes;

use super::model::view::AsReleased;
use crate::apply::{self as latest, ApplyError, ApplyHandle, ForkBase};
use crate::base::{GroupId, LogId};
use crate::host::StoreError;
use crate::keys::StateView;
use crate::released::convert::{Convert, twin_enums, twin_structs};
use crate::released::model::{Applied, Command, View};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApplyEntry {
    pub id: LogId,
    pub payload: ApplyPayload,
}

twin_structs!(ApplyEntry { id, payload: convert });

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ApplyPayload {
    Blank,
    Command(Arc<Command>),
    Membership(Bytes),
}

twin_enums!(ApplyPayload { Blank, Command(it: convert), Membership(it) });

pub struct Fork {
    pub base: ForkBase,
    pub feed: tokio::sync::mpsc::Receiver<Vec<ApplyEntry>>,
}

impl ApplyHandle {
    pub async fn apply(&self, batch: Vec<ApplyEntry>) -> Result<Vec<Applied>, ApplyError> {
        Ok(self.apply_batch(batch.convert()).await?.convert())
    }

    pub async fn fork(&self, group: GroupId) -> Option<Fork> {
        let latest::Fork { base, feed } = latest::Fork::start(self, group, Vec::convert).await?;
        Some(Fork { base, feed })
    }
}

pub fn model_view(view: &StateView) -> impl View<Error = StoreError> + use<'_> {
    AsReleased(latest::model_view(view))
}
