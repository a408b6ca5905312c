//! The handle of a replica, from which all groups can be reached.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::TryFutureExt;

use super::{Backend, Groups, OpenBackupAt, ReadError};
use crate::api::{
    self as latest, Age, AuditAnswer, Backup, ChangeRequest, Changed, ClusterView, Filter, Formats, Freshness,
    HistoryLimits, Hooks, Identity, LeaderRequest, ListRequest, MemberView, Moment, NodeReport, PageRequest,
    RaftStatus, ReadAnswer, Readiness, ResourceQuery, Resources, Selection, Services, Steps, Tracer, UnreadEntries,
    Upgrade, Verification, VoterReports, Wanted,
};
use crate::base::{GroupId, LogId, LogIndex, WallTime};
use crate::config::RequestConfig;
use crate::host::{Host, StoreError, Traces};
use crate::keys::{ApiKeys, StateView};
use crate::metrics::Metrics;
use crate::model::{
    ApiKeyState, AuditEvent, EventFilter, Grants, Key, Namespace, NamespaceState, QuotaState, SecretHash,
};
use crate::released::api::{DiffAnswer, HistoryAnswer, ListAnswer, ResourcePage, WriteError};
use crate::released::convert::Convert;
use crate::released::model::{Applied, Entry, Write};
use crate::released::watch::Watcher;

/// The handle of the API actor. Cheap to clone.
#[derive(Clone)]
pub struct ApiHandle {
    pub(super) services: Arc<Services>,
}

/// A page of namespaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamespacesAnswer {
    pub namespaces: Vec<NamespaceState>,
    /// See [`ListAnswer`].
    pub revision: Option<LogId>,
    /// See [`ListAnswer`].
    pub changed: Option<LogId>,
    /// Present if there are more namespaces.
    pub next_cursor: Option<String>,
}

/// The next revisions for a hook.
pub struct Pending {
    /// The events of each. None is empty.
    pub revisions: Vec<Vec<AuditEvent>>,
    /// The last revision that was looked at. `None` if there was none.
    pub end: Option<LogId>,
    /// The last entry in the state that was read.
    pub applied: Option<LogId>,
}

impl ApiHandle {
    #[doc(hidden)]
    pub fn of(services: Arc<Services>) -> ApiHandle {
        ApiHandle { services }
    }

    #[doc(hidden)]
    pub fn into_services(self) -> Arc<Services> {
        self.services
    }

    pub(super) fn replica(&self) -> &latest::ApiHandle {
        self.services.main()
    }

    /// The handle of a replica on the same node. Only that of group 0 knows the other groups.
    pub(super) fn sibling(&self, replica: latest::ApiHandle) -> ApiHandle {
        if replica.identity().group == self.identity().group {
            self.clone()
        } else {
            ApiHandle::of(Services::new(replica))
        }
    }

    /// The groups of the cluster, if this is the handle of group 0.
    pub fn groups(&self) -> Groups {
        Groups { main: self.clone() }
    }

    /// The resources in this replica, and its version.
    pub async fn resources(&self, query: ResourceQuery) -> Result<(Option<LogId>, ResourcePage), ReadError> {
        let (version, page) = Resources::of_replica(self.replica(), query).await.map_err(Convert::convert)?;
        Ok((version, page.convert()))
    }

    /// Starts the actor.
    pub fn start(host: &Host, config: &RequestConfig, identity: Identity, backend: Backend) -> ApiHandle {
        ApiHandle::of(Services::new(latest::ApiHandle::start(host, config, identity, backend.convert())))
    }

    /// The identity of this node.
    pub fn identity(&self) -> &Identity {
        self.replica().identity()
    }

    /// Executes a write. Returns `Ok` once the entry is committed and applied by this node. The write continues even
    /// if the caller drops the future.
    pub async fn write(&self, request: LeaderRequest<impl Into<Arc<Write>>>) -> Result<Applied, WriteError> {
        self.replica().write(request.map(|write| write.into().convert())).await.convert()
    }

    /// Changes the cluster's members, or transfers leadership. Any node accepts the request, as for a write.
    pub async fn change_members(&self, request: LeaderRequest<ChangeRequest>) -> Result<Changed, WriteError> {
        self.replica().change_members(request).await.map_err(Convert::convert)
    }

    /// Exports traces from now on. `sample_percent` applies to requests whose clients make no sampling decision.
    pub fn export_traces(&self, traces: Arc<dyn Traces>, sample_percent: u64) {
        self.replica().export_traces(traces, sample_percent)
    }

    pub fn tracer(&self) -> &Tracer {
        self.replica().tracer()
    }

    /// The times at which a recent entry passed each step to this node's state. `None` if the entry is not recent.
    pub fn steps(&self, index: LogIndex) -> Option<Steps> {
        self.replica().steps(index)
    }

    /// Serves a request that another node's API actor forwarded.
    pub async fn handle_forward(&self, body: Bytes) -> Bytes {
        self.replica().handle_forward(body).await
    }

    /// Refuses new requests, and returns once all requests in flight have ended. Each of them ends by its deadline.
    pub async fn stop(&self) {
        self.replica().stop().await
    }

    /// The API key of the cluster that has this secret, if the secret is known to be valid.
    pub fn api_key(&self, secret: &SecretHash) -> Option<Arc<ApiKeyState>> {
        self.replica().api_key(secret)
    }

    /// All API keys of the cluster.
    pub fn api_keys(&self) -> Result<ReadAnswer<ApiKeys>, ReadError> {
        self.replica().api_keys().map_err(Convert::convert)
    }

    /// Lets API keys expire where nobody writes, for as long as the node runs. They expire by log time, so that all
    /// nodes agree, and log time advances only with writes. So the leader adds one when a key is due.
    pub async fn expire_api_keys(self) {
        self.replica().clone().expire_api_keys().await
    }

    /// Makes backups of several groups possible.
    pub fn set_backup_at(&self, open: OpenBackupAt) {
        self.replica().set_backup_at(Box::new(move |time| Box::pin(open(time).map_err(Convert::convert))));
    }

    /// Starts a backup of this node's current state. Fails with [`ReadError::Overloaded`] if `BACKUPS_MAX` are being
    /// sent.
    ///
    /// In group 0, a section for each other group follows, and all are at one log time.
    pub async fn backup(&self, wanted: &Wanted) -> Result<Backup, ReadError> {
        self.services.backups.backup(wanted).await.map_err(Convert::convert)
    }

    /// Whether this node has caught up after its start, knows a leader, and is current or makes progress.
    pub fn ready(&self) -> Readiness {
        self.replica().ready()
    }

    /// Whether this node has the secrets of the cluster. A new cluster creates them once its format level is settled.
    pub fn is_initialized(&self) -> bool {
        self.replica().is_initialized()
    }

    /// Sets the digest of all API keys that this node knows. Members with different digests raise an alarm.
    pub fn publish_key_set(&self, digest: u64) {
        self.replica().publish_key_set(digest)
    }

    /// This node's view of its Raft group and the members.
    pub fn members(&self) -> RaftStatus {
        self.replica().members()
    }

    /// The report of this node.
    pub fn report(&self) -> NodeReport {
        self.replica().report()
    }

    /// Handles a request for this node's report (`FrameKind::Status`).
    ///
    /// `question` is empty, or contains the newest format level that the other node reads. Since version 0.4.0, a byte
    /// follows that asks for the health too.
    pub fn handle_status(&self, question: &[u8]) -> Bytes {
        self.replica().handle_status(question)
    }

    /// Asks all members at once. A member that does not respond in time has an error instead of a report.
    pub async fn cluster(&self) -> ClusterView {
        self.replica().cluster().await
    }

    /// Sets the history limits that this node reports.
    pub fn publish_history(&self, limits: HistoryLimits) {
        self.replica().publish_history(limits)
    }

    /// Asks the voters for their clocks and history limits.
    pub async fn ask_voters(&self) -> VoterReports {
        self.replica().ask_voters().await
    }

    /// Compares the members' states while this node leads, for as long as the node runs. State mismatches and wrong
    /// clocks are logged even if nobody requests `/cluster`.
    pub async fn watch_states(self) {
        self.replica().clone().watch_states().await
    }

    /// Sets the formats that this node reports.
    pub fn publish_formats(&self, formats: Formats) {
        self.replica().publish_formats(formats)
    }

    /// The state of the upgrade according to these reports.
    pub fn upgrade_of(&self, members: &[MemberView]) -> Upgrade {
        self.replica().upgrade_of(members)
    }

    /// The state of the upgrade. Asks all members if one is in progress.
    pub async fn upgrade(&self) -> Upgrade {
        self.replica().upgrade().await
    }

    /// Registers the metrics of this node and its Raft groups.
    pub fn register(&self, metrics: &Metrics) {
        self.services.register(metrics);
    }

    /// Reads the quotas of all replicas for the next report. If a store is slow, the last result stays.
    pub async fn measure_quotas(&self) {
        self.replica().measure_quotas().await
    }

    /// The entry that wins in a namespace, by default in the current state. It has the namespace that stores it.
    pub async fn read_effective(
        &self,
        namespace: &Namespace,
        key: &Key,
        at: Option<Moment>,
    ) -> Result<ReadAnswer<Option<Entry>>, ReadError> {
        self.replica().read_effective(namespace, key, at).await.convert()
    }

    /// Like [`ApiHandle::last_change`], also of its ancestors and their parents.
    pub async fn last_effective_change(&self, namespace: &Namespace) -> Result<ReadAnswer<Option<LogId>>, ReadError> {
        self.replica().last_effective_change(namespace).await.map_err(Convert::convert)
    }

    /// Waits until this node's state meets the requirements. A read that begins afterwards does not wait again.
    pub async fn fresh(&self, freshness: &Freshness<'_>) -> Result<(), ReadError> {
        self.replica().fresh(freshness).await.map_err(Convert::convert)
    }

    /// How long ago this replica was last sure to be current.
    pub fn age(&self) -> Age {
        self.replica().age()
    }

    /// The URL of the leader, if another node leads.
    pub fn leader_elsewhere(&self) -> Option<String> {
        self.replica().leader_elsewhere()
    }

    /// The first part of a page, converted by `shape`. The first page shows this node's current state, or the requested
    /// moment. All later pages show the same revision, on every node.
    pub async fn list<T: Send + 'static>(
        &self,
        request: ListRequest<'_>,
        shape: impl Fn(ListAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<T>, ReadError> {
        self.replica().list(request, move |page| shape(page.convert())).await.map_err(Convert::convert)
    }

    /// The next part, converted by `shape`. Fails if history no longer has the revision of the first part.
    pub async fn next_part<T: Send + 'static>(
        &self,
        unread: UnreadEntries,
        shape: impl Fn(ListAnswer) -> T + Send + 'static,
    ) -> Result<T, ReadError> {
        self.replica().next_part(unread, move |page| shape(page.convert())).await.map_err(Convert::convert)
    }

    /// The revision that last changed an entry of a namespace, in this node's current state.
    pub async fn last_change(&self, namespace: &Namespace) -> Result<ReadAnswer<Option<LogId>>, ReadError> {
        self.replica().last_change(namespace).await.map_err(Convert::convert)
    }

    /// Passes all parts of a selection to `take`, which adds them to a `T`. An `Err` ends the read. Also returns the
    /// revision that last changed the list.
    pub async fn fold<T: Send + 'static, E: Send + 'static>(
        &self,
        of: Selection<'_>,
        at: Option<Moment>,
        begin: impl Fn() -> T + Send + 'static,
        take: impl Fn(&mut T, &ListAnswer) -> Result<(), E> + Send + 'static,
    ) -> Result<ReadAnswer<(Option<LogId>, Result<T, E>)>, ReadError> {
        self.replica()
            .fold(of, at, begin, move |folded, part| take(folded, &part.converted()))
            .await
            .map_err(Convert::convert)
    }

    /// One entry in this node's current state.
    pub async fn read(&self, namespace: &Namespace, key: &Key) -> Result<ReadAnswer<Option<Entry>>, ReadError> {
        self.replica().read(namespace, key).await.convert()
    }

    /// One namespace in this node's current state.
    pub async fn namespace(&self, namespace: &Namespace) -> Result<ReadAnswer<Option<NamespaceState>>, ReadError> {
        self.replica().namespace(namespace).await.map_err(Convert::convert)
    }

    /// The quota that was set for exactly this namespace.
    pub async fn quota(&self, prefix: &Namespace) -> Result<ReadAnswer<Option<QuotaState>>, ReadError> {
        self.replica().quota(prefix).await.map_err(Convert::convert)
    }

    /// All quotas of namespaces that `grants` allow to read.
    pub async fn quotas(&self, grants: Arc<Grants>) -> Result<ReadAnswer<Vec<QuotaState>>, ReadError> {
        self.replica().quotas(grants).await.map_err(Convert::convert)
    }

    /// An eventual read of [`Groups::namespaces`], converted by `shape`.
    pub async fn namespaces<T: Send + 'static>(
        &self,
        prefix: &str,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        shape: impl Fn(NamespacesAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<T>, ReadError> {
        let groups = self.groups();
        let (revisions, namespaces, next_cursor) = groups.namespaces(prefix, grants, page, &Wanted::default()).await?;
        let ReadAnswer { applied, value: changed } = groups.namespaces_changed(&revisions).await?;
        let revision = revisions.get(GroupId::MAIN);
        Ok(ReadAnswer { applied, value: shape(NamespacesAnswer { namespaces, revision, changed, next_cursor }) })
    }

    /// A page of the audit events of one namespace, or of all namespaces that `grants` allow to read. Events never
    /// change, and new ones appear before the first page.
    pub async fn audit(
        &self,
        namespace: Option<Namespace>,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
    ) -> Result<ReadAnswer<AuditAnswer>, ReadError> {
        self.replica().audit(namespace, grants, page).await.map_err(Convert::convert)
    }

    /// Verifies the whole audit chain of this node. There is no timeout.
    pub async fn verify_audit(&self) -> Result<Verification, ReadError> {
        self.replica().verify_audit().await.map_err(Convert::convert)
    }

    /// One entry at a moment.
    pub async fn read_at(
        &self,
        namespace: &Namespace,
        key: &Key,
        at: Moment,
    ) -> Result<ReadAnswer<Option<Entry>>, ReadError> {
        self.replica().read_at(namespace, key, at).await.convert()
    }

    /// A page of the history of a key, converted by `shape`. The newest state comes first, and deletes are included.
    /// Older states never change, and new ones appear before the first page. `None` if the key was never set.
    pub async fn history<T: Send + 'static>(
        &self,
        namespace: &Namespace,
        key: &Key,
        page: PageRequest<'_>,
        shape: impl Fn(HistoryAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<Option<T>>, ReadError> {
        self.replica().history(namespace, key, page, move |page| shape(page.convert())).await.map_err(Convert::convert)
    }

    /// A page of the keys of a namespace whose values differ between two moments, converted by `shape`. `to` defaults
    /// to this node's current revision. All pages compare the same two revisions, on every node.
    pub async fn diff<T: Send + 'static>(
        &self,
        namespace: &Namespace,
        moments: (Moment, Option<Moment>),
        page: PageRequest<'_>,
        shape: impl Fn(DiffAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<T>, ReadError> {
        self.replica().diff(namespace, moments, page, move |page| shape(page.convert())).await.map_err(Convert::convert)
    }

    /// Like [`ApiHandle::diff`]. With `is_effective`, of the entries that win at each moment.
    pub async fn diff_of<T: Send + 'static>(
        &self,
        (namespace, is_effective): (&Namespace, bool),
        (from, to): (Moment, Option<Moment>),
        page: PageRequest<'_>,
        shape: impl Fn(DiffAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<T>, ReadError> {
        self.replica()
            .diff_of((namespace, is_effective), (from, to), page, move |page| shape(page.convert()))
            .await
            .map_err(Convert::convert)
    }

    /// A function like `StateView::revision_at` that also finds revisions before the split of this group. Their audit
    /// events are in group 0.
    pub fn revision_finder(&self) -> impl Fn(&StateView, WallTime) -> Result<Option<LogId>, StoreError> + use<> {
        self.replica().revision_finder()
    }

    /// Watches changes after `from`, once this node has applied that revision. `from` defaults to the newest revision.
    pub async fn watch(&self, from: Option<LogId>, filter: Filter) -> Result<ReadAnswer<Watcher>, ReadError> {
        let ReadAnswer { applied, value } = self.replica().watch(from, filter).await.map_err(Convert::convert)?;
        Ok(ReadAnswer { applied, value: Watcher::of(value) })
    }

    /// Returns an error if this node no longer receives new changes. Watches check this periodically.
    pub fn may_watch(&self) -> Result<(), ReadError> {
        self.replica().may_watch().map_err(Convert::convert)
    }

    /// Ends all watches on this node, permanently.
    pub fn end_watches(&self) {
        self.services.end_watches();
    }

    /// Issues a ticket. `None` if this node has reached its maximum of valid tickets.
    pub fn give_ticket(&self, holder: Bytes) -> Option<String> {
        self.replica().give_ticket(holder)
    }

    /// Uses up a ticket of any node, and returns whom it stands for. `None` if the ticket is invalid, or if its node
    /// does not respond.
    pub async fn take_ticket(&self, ticket: &str) -> Option<Bytes> {
        self.replica().take_ticket(ticket).await
    }

    /// Handles a ticket request from another node (`FrameKind::Ticket`). Returns the holder, or nothing if the ticket
    /// is invalid.
    pub fn handle_ticket(&self, ticket: &[u8]) -> Bytes {
        self.replica().handle_ticket(ticket)
    }

    /// What a hook has to deliver next in this group, without what its namespaces inherit.
    pub async fn pending_events(&self, filter: EventFilter, position: LogId) -> Result<Pending, ReadError> {
        let new = Hooks::new_events(self.replica(), position).await.map_err(Convert::convert)?;
        Ok(Pending { revisions: new.select(|event| filter.matches(event)), end: new.end, applied: new.applied })
    }
}
