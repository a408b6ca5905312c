//! What a node can ask of a group's replica, and how that answers. These types are sent between nodes
//! ([`FrameKind::Group`](crate::peer::FrameKind)), so the order of their fields and variants is fixed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use serde::{Deserialize, Serialize};

use super::audit::AuditQuery;
use super::inherited::Inheritors;
use super::lists::NamespaceQuery;
use super::streams::{ByteStream, Piece};
use super::violations::{Check, Heirs};
use super::{EntryQuery, Groups, Readied, ResourceQuery};
use crate::api::replica::read::effective::InheritedQuery;
use crate::api::replica::read::watch::Changes;
use crate::api::replica::write::forward;
use crate::api::rollouts::{Followed, ReportQuery, Rollouts, serve};
use crate::api::service::search::SearchQuery;
use crate::api::service::warnings::Written;
use crate::api::{ApiHandle, Backend, Backup, Filter, Freshness, LeaderRequest, ReadError};
use crate::base::limits::{WATCH_BYTES, limits};
use crate::base::{GroupId, LogId, LogIndex, Monotonic, NodeId, WallTime};
use crate::host::{BoxFuture, Work};
use crate::keys::{Detail, Scope};
use crate::model::{AuditEvent, EventFilter, Grants, Key, Namespace, Write};
use crate::watch::Source;

limits! {
    /// How long [`Question::Advanced`] waits.
    ADVANCE_WAIT: Duration = Duration::from_millis(800);
}

/// The comments name the responses.
#[derive(Serialize, Deserialize)]
pub(in crate::api) enum GroupRequest {
    /// An optional [`Reply`]: `None` if the node has no replica that can answer, and has done nothing.
    Ask(Arc<Inquiry>),
    /// The next [`Piece`] of a stream, or an error.
    More(u128),
    /// Nothing. The reader of a stream is still there.
    Keep(u128),
    /// Nothing. The reader of a stream is gone.
    Discard(u128),
    /// [`Readied`].
    Readied,
    /// [`FirstPiece`](super::state::FirstPiece).
    State,
    /// The ids of the master keys of the node. Needs format level 3.
    MasterKeys,
    /// The first [`Piece`] of the reports of instances, or an error. Needs format level 4.
    Reports(ReportQuery),
}

/// A question, and how new the state for its answer must be.
#[derive(Serialize, Deserialize)]
pub(in crate::api) struct Inquiry {
    pub question: Question,
    /// That of the client, and the newest that the gateway has shown.
    pub min_versions: [Option<LogId>; 2],
    pub linearizable: bool,
    pub timeout: Option<Duration>,
}

/// The comments name the answers.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::api) enum Question {
    /// The last applied entry.
    Head,
    /// Nothing, once this index is applied or some time has passed.
    Advanced(LogIndex),
    /// The log time of the last change.
    LastChange,
    /// The result of the write.
    Write(LeaderRequest<Arc<Write>>),
    /// The response to an HTTP request.
    Relay(Bytes),
    /// [`Since`](crate::watch::Since).
    Changes {
        after: LogIndex,
        filter: Filter,
    },
    /// The revision of the moment, and a page.
    Namespaces(NamespaceQuery),
    /// The last applied entry, and the quotas.
    Quotas(Arc<Grants>),
    /// See [`ApiHandle::audit_share`].
    Audit(AuditQuery),
    /// The first of these events with their values, as many as fit on a page.
    Values(Vec<AuditEvent>),
    /// The verification of the audit chain, and its first event.
    Verify,
    /// The bytes of a snapshot file.
    Backup,
    /// The same at a log time. Nodes of version 0.2.0 do not know it.
    BackupAt(WallTime),
    /// The last applied entry, and a page. This and the next ones need format level 3.
    Resources(ResourceQuery),
    /// See [`Groups::check_entries`].
    Violations(Check, Bytes),
    /// The number of revisions after this one that a hook has to deliver.
    Lag(EventFilter, LogId),
    /// [`EntryPage`](super::EntryPage).
    Entries(EntryQuery),
    /// A list of [`Check`].
    Checks(Heirs),
    /// A namespace and its ancestors at a revision.
    Lineage(Namespace, LogId),
    /// [`Inherited`](crate::api::replica::read::effective::Inherited).
    Inherited(InheritedQuery),
    /// The last applied entry, and a [`MatchPage`](crate::keys::MatchPage).
    Search(SearchQuery),
    /// The last applied entry, and a [`Branch`](crate::keys::Branch).
    Branch(Arc<Scope>, Detail),
    /// A list of namespaces. This and the next ones need format level 4.
    AncestorsEver(Namespace),
    /// For each event, whether it was inherited.
    InheritedBy(Inheritors, Vec<AuditEvent>),
    /// Like `Lag`, with inherited events.
    EffectiveLag(EventFilter, LogId),
    /// The violations of the namespaces below a prefix that lack one of these keys.
    Lacking(Namespace, BTreeSet<Key>),
    /// A list of texts.
    Warnings(Written),
    /// See [`serve::position`], and likewise for the next three.
    Position(Namespace),
    Offer(Followed),
    Rollout(String),
    Affected(String, BTreeSet<Followed>),
}

#[derive(Serialize, Deserialize)]
pub(super) struct Reply {
    /// Not older than the answer.
    pub applied: Option<LogId>,
    /// `None` also if the replica is stale.
    pub leader: Option<NodeId>,
    pub first: Result<Piece, ReadError>,
}

impl ApiHandle {
    /// See [`Question::Advanced`].
    pub(in crate::api) async fn advance_to(&self, index: LogIndex) {
        let (host, state) = (&self.shared.host, &self.shared.backend.state);
        host.until(host.clock.now().after(ADVANCE_WAIT.get()), state.wait_applied(index)).await;
    }
}

impl Groups {
    /// Serves a request of another node.
    pub async fn handle(&self, group: GroupId, body: Bytes) -> Result<Bytes, String> {
        let (streams, host) = (&self.table().streams, self.host());
        Ok(match host.compute(body.len(), move || forward::decode(&body)).await? {
            GroupRequest::Ask(inquiry) => forward::encode(&self.reply(group, &inquiry).await),
            GroupRequest::More(stream) => forward::encode(&streams.more(host, stream).await),
            GroupRequest::Keep(stream) => {
                streams.keep(host, stream);
                forward::encode(&())
            }
            GroupRequest::Discard(stream) => {
                streams.discard(stream);
                forward::encode(&())
            }
            GroupRequest::MasterKeys => forward::encode(&self.vault().master_keys().ids()),
            GroupRequest::Reports(query) => {
                let reports = Rollouts::new(self).encoded_reports(query).await;
                forward::encode(&streams.begin(host, stream::iter([Ok(reports)]).boxed()).await)
            }
            GroupRequest::State => forward::encode(&self.send_state(group).await),
            GroupRequest::Readied => forward::encode(&self.rows().get(&group).map_or(Readied::No, |row| row.readied)),
        })
    }

    /// Serves such a request on a node that has no actors yet. A gateway must learn that its write was not executed.
    pub fn handle_while_starting(body: &[u8]) -> Result<Bytes, String> {
        match forward::decode(body)? {
            GroupRequest::Ask(_) => Ok(forward::encode(&None::<Reply>)),
            _ => Err("this node is starting: try again".to_owned()),
        }
    }

    async fn reply(&self, group: GroupId, inquiry: &Inquiry) -> Option<Reply> {
        let replica = self.readable(group)?;
        let first = match self.answer(&replica, inquiry).await {
            Ok(answer) => self.table().streams.begin(self.host(), answer).await,
            Err(error) => Err(error),
        };
        let Backend { state, status, .. } = &replica.shared.backend;
        let leader = status.borrow().leader.filter(|_| !replica.age().is_stale());
        Some(Reply { applied: state.status().applied, leader, first })
    }

    /// The answer of a replica on this node.
    pub(super) fn answer<'a>(
        &'a self,
        api: &'a ApiHandle,
        inquiry: &'a Inquiry,
    ) -> BoxFuture<'a, Result<ByteStream, ReadError>> {
        let Inquiry { min_versions: [of_client, of_gateway], linearizable, timeout, .. } = *inquiry;
        let longest = api.shared.read_timeout;
        let deadline = self.host().clock.now().after(timeout.map_or(longest, |timeout| timeout.min(longest)));
        Box::pin(async move {
            api.fresh(&Freshness { min_version: of_client, linearizable, timeout, ..Freshness::default() }).await?;
            api.fresh(&Freshness { min_version: of_gateway, timeout, ..Freshness::default() }).await?;
            self.execute(api, inquiry.question.clone(), deadline).await
        })
    }

    async fn execute(&self, api: &ApiHandle, question: Question, deadline: Monotonic) -> Result<ByteStream, ReadError> {
        let (host, state) = (self.host(), &api.shared.backend.state);
        let bytes = match question {
            Question::Head => forward::encode(&api.view()?.applied().unwrap_or_default()),
            Question::Advanced(index) => {
                api.advance_to(index).await;
                forward::encode(&())
            }
            Question::LastChange => {
                let last = api.look(&api.view()?, |view| Ok(view.audit_before(None, None, 1)?.pop())).await?;
                forward::encode(&last.map_or(WallTime(0), |event| event.timestamp))
            }
            Question::Write(request) => forward::encode(&api.write(request).await),
            Question::Relay(request) => {
                let relay = self.table().relay.get().ok_or(ReadError::NotCaughtUp { leader_known: true })?;
                forward::encode(&relay(api.clone(), request).await?)
            }
            Question::Changes { after, filter } => {
                let changes = Changes(state.clone(), api.downgrade());
                let read = move || {
                    changes.changed_since(after, &|namespace, key| filter.matches(namespace, key), WATCH_BYTES.get())
                };
                host.offload(Work::Read, move || read().map(|since| forward::encode(&since))).await?
            }
            Question::Namespaces(query) => forward::encode(&api.namespace_share(query, deadline).await?),
            Question::Quotas(grants) => {
                forward::encode(&api.quotas(grants).await.map(|found| (found.applied, found.value))?)
            }
            Question::Audit(query) => forward::encode(&api.audit_share(query, deadline).await?),
            Question::Values(events) => forward::encode(&api.audit_values(events).await?),
            Question::Verify => {
                let verification = api.verify_audit().await?;
                let first = api.look(&api.view()?, |view| Ok(view.audit_after(None, 1)?.pop())).await;
                // The verification has reported an event that cannot be read.
                let first = if verification.broken.is_some() { first.unwrap_or_default() } else { first? };
                forward::encode(&(verification, first))
            }
            Question::Resources(query) => {
                let found = api.resources(query).await?;
                host.offload(Work::Compute, move || forward::encode(&found)).await
            }
            Question::Violations(check, from) => forward::encode(&self.check_entries(api, check, from).await?),
            Question::Checks(heirs) => forward::encode(&api.checks_of(heirs).await?),
            Question::Lineage(namespace, at) => forward::encode(&api.lineage_at(namespace, at, deadline).await?),
            Question::Inherited(query) => forward::encode(&api.inherited(query, deadline).await?),
            Question::Search(query) => forward::encode(&self.search_replica(api, query).await?),
            Question::Branch(scope, detail) => {
                let found = api.branch(scope, detail).await?;
                host.compute(found.1.bytes, move || forward::encode(&found)).await
            }
            Question::Lag(filter, position) => forward::encode(&self.lag(api, &filter, false, position).await?),
            Question::EffectiveLag(filter, position) => forward::encode(&self.lag(api, &filter, true, position).await?),
            Question::AncestorsEver(heir) => {
                forward::encode(&api.look(&api.view()?, move |view| Ok(view.ancestors_ever(&heir)?)).await?)
            }
            Question::InheritedBy(heirs, events) => {
                let view = api.view()?;
                forward::encode(&host.offload(Work::Read, move || heirs.have_inherited(&view, &events)).await?)
            }
            Question::Lacking(prefix, keys) => forward::encode(&api.lacking(prefix, keys).await?),
            Question::Warnings(written) => forward::encode(&self.warnings_in(api, written).await?),
            Question::Position(namespace) => forward::encode(&serve::position(api, namespace).await?),
            Question::Offer(followed) => {
                let offer = serve::offer(api, followed).await?;
                host.compute(offer.bytes(), move || forward::encode(&offer)).await
            }
            Question::Rollout(id) => forward::encode(&serve::rollout(api, id).await?),
            Question::Affected(id, all) => forward::encode(&serve::affected(api, id, all).await?),
            Question::Entries(query) => forward::encode(&api.entry_page(query, deadline).await?),
            Question::Backup => return api.section(None).await.map(bytes_of),
            Question::BackupAt(time) => return api.section(Some(time)).await.map(bytes_of),
        };
        Ok(stream::iter([Ok(bytes)]).boxed())
    }
}

fn bytes_of(backup: Backup) -> ByteStream {
    stream::try_unfold(backup, |mut backup| async move { Ok(backup.next().await?.map(|bytes| (bytes, backup))) })
        .boxed()
}
