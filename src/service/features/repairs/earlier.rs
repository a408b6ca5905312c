//! Reads the stored form of earlier values. A secret stays encrypted, and fits only its own namespace and key.

use confman_core::base::LogId;
use confman_core::model::{CHANGE_BYTES_MAX, Content, Key, KeyState, Namespace, View};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving};

/// Requests what some entries got at some revisions.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GetEarlierValues {
    pub(super) wanted: Vec<(Namespace, Key, LogId)>,
}

/// It is sent between nodes.
#[derive(Serialize, Deserialize)]
pub enum EarlierValue {
    Found(Content),
    /// The revision has not set this entry.
    Absent,
    Erased,
    /// The history begins with this revision.
    Compacted(LogId),
    InAnotherGroup,
    /// It would not fit into a change request with the values before it.
    TooLarge,
}

impl Rpc for GetEarlierValues {
    const KIND: RpcKind = RpcKind::EarlierValues;
    type Response = (LogId, Vec<EarlierValue>);

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let read = move |view: &StateView| {
            let state = model_view(view);
            let mut values = Vec::new();
            let mut bytes = 0;
            for (namespace, key, revision) in &self.wanted {
                let entry = state.key_at(namespace, key, *revision)?.and_then(KeyState::live);
                bytes += entry.as_ref().map_or(0, |entry| entry.content.value.len());
                values.push(match (entry, view.floor()) {
                    _ if !view.owns(namespace) => EarlierValue::InAnotherGroup,
                    (Some(entry), _) if entry.content.is_erased() => EarlierValue::Erased,
                    (Some(_), _) if bytes > CHANGE_BYTES_MAX => EarlierValue::TooLarge,
                    (Some(entry), _) => EarlierValue::Found(entry.content),
                    (None, Some(floor)) if revision.index <= floor.index => EarlierValue::Compacted(floor),
                    (None, _) => EarlierValue::Absent,
                });
            }
            Ok(Encoded::new(&(view.applied().unwrap_or_default(), values)))
        };
        on.replica.look(&on.replica.view()?, read).await
    }
}
