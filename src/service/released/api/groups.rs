//! One handle for all features of a node.

use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use futures_util::TryFutureExt;
use tokio::sync::futures::OwnedNotified;

use super::{ApiHandle, Disclosure, Feed, GroupWatcher, OpenState, ReadError};
use crate::api::{
    self as latest, Audience, AuditAnswer, AuditRecord, Detail, EntryQuery, Filter, GroupView, KeyStatus,
    LeaderRequest, Match, MemberView, Moment, PageRequest, ReadAnswer, Readied, Readiness, ResourceQuery, Scope,
    SentState, Services, Submission, Vault, Verification, Wanted,
};
use crate::apply::ApplyHandle;
use crate::base::{GroupId, Level, LogId, LogIndex, Monotonic, NodeId, SessionToken, VersionVector, WallTime};
use crate::host::{BoxFuture, Receivers};
use crate::keys::split::SplitPreview;
use crate::model::{
    AuditEvent, Grants, Key, Keyring, Namespace, NamespaceState, QuotaState, Registry, Take, Violation,
};
use crate::released::api::{DiffAnswer, EntryPage, ResourcePage, SubmitError, Tree, WriteError};
use crate::released::convert::Convert;
use crate::released::encoding::schema_set::schemas_of;
use crate::released::model::{Applied, Entry, Hook, Write};

/// The groups of a cluster. Cheap to clone.
#[derive(Clone)]
pub struct Groups {
    pub(super) main: ApiHandle,
}

/// Executes an HTTP request on a replica.
type Relay = Box<dyn Fn(ApiHandle, Bytes) -> BoxFuture<'static, Result<Bytes, ReadError>> + Send + Sync>;

impl Groups {
    fn services(&self) -> &Services {
        &self.main.services
    }

    /// A page of the audit log. After the first split it is that of [`Groups::audit`], with its log time. One log alone is
    /// complete without that time, and so can be read without a leader.
    pub async fn events(
        &self,
        namespace: Option<Namespace>,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, AuditAnswer, Option<WallTime>), ReadError> {
        self.services().audit.events(namespace, grants, page, wanted).await.map_err(Convert::convert)
    }

    /// Like [`ApiHandle::audit`]. Also returns the log time up to which the pages are complete: no group will add an
    /// event with that time or an earlier one.
    pub async fn audit(
        &self,
        namespace: Option<Namespace>,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, AuditAnswer, WallTime), ReadError> {
        self.services().audit.audit(namespace, grants, page, wanted).await.map_err(Convert::convert)
    }

    /// Verifies the chain of each group other than group 0, and that it begins with its anchor in that of group 0.
    pub async fn verify_audits(&self, wanted: &Wanted) -> Result<Vec<(GroupId, Verification)>, ReadError> {
        self.services().audit.verify_audits(wanted).await.map_err(Convert::convert)
    }

    /// Has a replica execute an HTTP request that reads.
    pub async fn relay(&self, group: GroupId, request: Bytes, timeout: Option<Duration>) -> Result<Bytes, ReadError> {
        self.services().relays.relay(group, request, timeout).await.map_err(Convert::convert)
    }

    /// How far a node is with its first replica of a group. `None` if it does not respond.
    pub async fn readied(&self, node: NodeId, group: GroupId) -> Option<Readied> {
        self.services().transport.readied(node, group).await
    }

    /// A page of the namespaces that begin with `prefix` and that `grants` allow to read. Returns the revisions that all
    /// pages show, the page, and the next cursor.
    pub async fn namespaces(
        &self,
        prefix: &str,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, Vec<NamespaceState>, Option<String>), ReadError> {
        self.services().lists.namespaces(prefix, grants, page, wanted).await.map_err(Convert::convert)
    }

    /// The revision that last changed such a page, or a later one. `None` after a split: no single revision tells that.
    pub async fn namespaces_changed(&self, shown: &VersionVector) -> Result<ReadAnswer<Option<LogId>>, ReadError> {
        self.services().lists.namespaces_changed(shown).await.map_err(Convert::convert)
    }

    /// Like [`ApiHandle::quotas`]. Quotas have no history, so each group shows its current ones.
    pub async fn quotas(
        &self,
        grants: Arc<Grants>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, Vec<QuotaState>), ReadError> {
        self.services().lists.quotas(grants, wanted).await.map_err(Convert::convert)
    }

    pub fn main(&self) -> &ApiHandle {
        &self.main
    }

    /// Follows the log time of a replica, and the registry if it is of group 0.
    pub fn listen_to(&self, apply: &ApplyHandle) {
        self.services().groups.listen_to(apply)
    }

    /// The number of switches that this node has applied. If it is the same after a read as before, the read has used
    /// the routes that belong to its state.
    pub fn splits(&self) -> usize {
        self.services().groups.splits()
    }

    pub fn registry(&self) -> Arc<Registry> {
        self.services().groups.registry()
    }

    /// The format level of the cluster, by the state of this node.
    pub fn level(&self) -> Level {
        self.services().main().level()
    }

    /// Completes at the first change of the registry after this call.
    pub fn registry_changed(&self) -> OwnedNotified {
        self.services().groups.registry_changed()
    }

    /// Waits until this node knows the groups of these versions. Fails if one does not exist.
    pub async fn learn(&self, versions: &VersionVector, timeout: Option<Duration>) -> Result<(), ReadError> {
        self.services().groups.learn(versions, timeout).await.map_err(Convert::convert)
    }

    pub fn add_replica(&self, replica: &ApiHandle, open_state: OpenState) {
        let open_state: latest::OpenState = Arc::new(move || Box::pin(open_state().map_err(Convert::convert)));
        self.services().add_replica(replica.replica(), open_state);
    }

    pub fn remove_replica(&self, group: GroupId) {
        self.services().remove_replica(group)
    }

    pub fn set_readied(&self, group: GroupId, readied: Readied) {
        self.services().transfers.set_readied(group, readied)
    }

    /// Records that this node has shown nothing of a group before its start that is newer than what it knows now.
    pub fn set_knows_seen(&self, group: GroupId) {
        self.services().contacts.set_knows_seen(group)
    }

    /// Sets the function that executes the HTTP requests of gateways.
    pub fn set_relay(&self, relay: Relay) {
        let main = self.main.clone();
        self.services().relays.set_relay(Box::new(move |replica, request| {
            Box::pin(relay(main.sibling(replica), request).map_err(Convert::convert))
        }));
    }

    /// The replicas on this node, except that of group 0.
    pub fn replicas(&self) -> Vec<ApiHandle> {
        self.services().groups.replicas().into_iter().map(|replica| self.main.sibling(replica)).collect()
    }

    /// The replica that this node uses for its own clients. A replica that is joining or leaving may lag.
    pub fn local(&self, group: GroupId) -> Option<ApiHandle> {
        self.services().groups.local(group).map(|replica| self.main.sibling(replica))
    }

    /// Like [`ApiHandle::ready`]. After its start, a node must also have caught up in each group in which it votes:
    /// otherwise a rolling restart could stop a second voter too early. A group without a majority does not count.
    pub fn ready(&self) -> Readiness {
        self.services().status.ready()
    }

    /// The group that has a namespace, by the routes of this node.
    pub fn group_of(&self, namespace: &Namespace) -> GroupId {
        self.services().groups.group_of(namespace)
    }

    /// Repeats a read if a split was applied in the meantime, because it may have seen sealed rows.
    pub async fn between_splits<T, F: Future<Output = T>>(&self, read: impl FnMut() -> F) -> T {
        self.services().groups.between_splits(read).await
    }

    /// A page of entries, whoever asks. Protocols use a `Reader`.
    pub async fn entries(&self, query: &EntryQuery, wanted: &Wanted) -> Result<EntryPage, ReadError> {
        self.services().entries.entries(query, wanted).await.convert()
    }

    /// A namespace and its ancestors at a revision, in the order in which their entries win.
    pub async fn lineage(&self, namespace: &Namespace, at: LogId) -> Result<Vec<Namespace>, ReadError> {
        self.services().entries.lineage(namespace, at).await.map_err(Convert::convert)
    }

    /// One entry. See [`Groups::entries`].
    pub async fn entry(
        &self,
        (namespace, key): (&Namespace, &Key),
        (at, is_effective): (Option<Moment>, bool),
        wanted: &Wanted,
    ) -> Result<ReadAnswer<Option<Entry>>, ReadError> {
        self.services().entries.entry((namespace, key), (at, is_effective), wanted).await.convert()
    }

    /// Serves a request of another node.
    pub async fn handle(&self, group: GroupId, body: Bytes) -> Result<Bytes, String> {
        self.services().handle(group, body).await
    }

    /// Serves such a request on a node that has no actors yet. A gateway must learn that its write was not executed.
    pub fn handle_while_starting(body: &[u8]) -> Result<Bytes, String> {
        Services::handle_while_starting(body)
    }

    /// Whether the cluster can have resources. Nodes of older versions do not understand questions about them.
    pub async fn has_resources(&self) -> Result<bool, ReadError> {
        self.services().main().has_level(Level::REVIEWS).await.map_err(Convert::convert)
    }

    /// A page of resources, and the versions of the groups that were read. Resources have no history, so each group
    /// shows its current ones.
    pub async fn resources(
        &self,
        query: &ResourceQuery,
        wanted: &Wanted,
    ) -> Result<(VersionVector, ResourcePage), ReadError> {
        let (versions, page) = self.services().resources.resources(query, wanted).await.map_err(Convert::convert)?;
        Ok((versions, page.convert()))
    }

    pub fn vault(&self) -> &Arc<Vault> {
        self.services().main().vault()
    }

    /// The keyring with the newest master key of this node, and one more data key. The caller writes it.
    pub async fn rotated_keyring(&self) -> Result<Keyring, SubmitError> {
        self.services().secrets.rotated_keyring().await.map_err(Convert::convert)
    }

    /// Encrypts a response with secrets for its way to a gateway.
    pub async fn seal_response(&self, text: String) -> Result<String, ReadError> {
        self.services().secrets.seal_response(text).await.map_err(Convert::convert)
    }

    /// The opposite of [`Groups::seal_response`].
    pub async fn open_response(&self, sealed: String) -> Result<String, ReadError> {
        self.services().secrets.open_response(sealed).await.map_err(Convert::convert)
    }

    /// Asks all members. The cluster must have format level 3.
    pub async fn key_status(&self, wanted: &Wanted) -> Result<KeyStatus, ReadError> {
        self.services().secrets.key_status(wanted).await.map_err(Convert::convert)
    }

    /// The state of a group on another node. `None` if that node does not have it, or does not respond.
    pub async fn fetch_state(&self, node: NodeId, group: GroupId) -> Option<Result<SentState, ReadError>> {
        Some(self.services().transfers.fetch_state(node, group).await?.map_err(Convert::convert))
    }

    /// All groups, with one that is being prepared.
    pub fn describe(&self, members: &[MemberView]) -> Vec<GroupView> {
        self.services().status.describe(members)
    }

    /// What a split would move, or the reason why it would be refused.
    pub async fn preview(&self, take: Take) -> Result<Result<SplitPreview, String>, ReadError> {
        self.services().status.preview(take).await.map_err(Convert::convert)
    }

    /// Waits until the registry meets a condition, but no longer than `timeout`. Returns whether it does.
    pub async fn wait_until(&self, timeout: Duration, is_met: impl Fn(&Registry) -> bool) -> bool {
        self.services().groups.wait_until(timeout, is_met).await
    }

    /// Drops the streams whose readers are gone. To be called every few seconds.
    pub fn expire_streams(&self) {
        self.services().transport.expire_streams()
    }

    /// Fails unless all groups of the scope respond. Protocols use a `Reader`, which checks the grants.
    pub async fn tree(&self, scope: &Arc<Scope>, detail: Detail, wanted: &Wanted) -> Result<Tree, ReadError> {
        self.services().trees.tree(scope, detail, wanted).await.convert()
    }

    /// Reads a tree again, without entries, once its index has changed, or at the deadline. It ends early if the node
    /// stops, or if `may_go_on` returns false.
    pub async fn tree_after(
        &self,
        seen: Arc<Tree>,
        scope: &Arc<Scope>,
        (deadline, is_linearizable): (Monotonic, bool),
        may_go_on: &(dyn Fn() -> bool + Sync),
    ) -> Result<Arc<Tree>, ReadError> {
        self.services().trees.tree_after(seen.convert(), scope, (deadline, is_linearizable), may_go_on).await.convert()
    }

    /// For a read that shows nothing older than this tree.
    pub fn not_before(&self, tree: &Tree) -> Wanted {
        self.services().trees.not_before(&tree.converted())
    }

    /// The current entries below a prefix that these schemas refuse, and whether there may be more.
    pub async fn violations(
        &self,
        prefix: &Namespace,
        schemas: &BTreeMap<String, String>,
    ) -> Result<(Vec<Violation>, bool), ReadError> {
        self.services().violations.violations(prefix, &schemas_of(schemas.clone())).await.map_err(Convert::convert)
    }

    /// The same for what these namespaces inherit from others, overridden or not.
    pub async fn inherited_violations(
        &self,
        (prefix, schemas): (&Namespace, &BTreeMap<String, String>),
        rights: &Grants,
    ) -> Result<(Vec<Violation>, bool), ReadError> {
        self.services()
            .violations
            .inherited_violations((prefix, &schemas_of(schemas.clone())), rights)
            .await
            .map_err(Convert::convert)
    }

    /// The same for what a namespace would inherit from new parents, against its schemas and those of its descendants.
    pub async fn violations_of_parents(
        &self,
        (namespace, parents): (&Namespace, &[Namespace]),
        rights: &Grants,
    ) -> Result<Vec<Violation>, ReadError> {
        self.services().violations.violations_of_parents((namespace, parents), rights).await.map_err(Convert::convert)
    }

    /// Watches the changes after `from`. In a group that `from` does not name, the watch begins at the split if `from`
    /// is older, and otherwise now.
    pub async fn watch(
        &self,
        from: VersionVector,
        filter: Filter,
        wanted: &Wanted,
    ) -> Result<ReadAnswer<GroupWatcher>, ReadError> {
        let ReadAnswer { applied, value } =
            self.services().watches.watch(from, filter, wanted).await.map_err(Convert::convert)?;
        Ok(ReadAnswer { applied, value: GroupWatcher(value) })
    }

    /// Like [`write`](crate::released::api::ApiHandle::write), in any group. The outcome is never `Outcome::Moved`.
    pub async fn write(&self, request: LeaderRequest<Write>) -> Result<Applied, WriteError> {
        self.services().submissions.write(request.map(Convert::convert)).await.convert()
    }

    /// Waits until this node has applied everything that group 0 has committed.
    pub async fn catch_up(&self) -> Result<(), WriteError> {
        self.services().main().catch_up().await.map_err(Convert::convert)
    }

    /// Gives the next writes through this node a later log time than all that a session has seen. Returns false if the
    /// session's time is too far ahead to be true.
    pub async fn order_after(&self, session: &SessionToken) -> Result<bool, WriteError> {
        self.services().writes.order_after(session).await.map_err(Convert::convert)
    }

    /// A log time that is not before that of a version which this node has shown.
    pub fn time_of(&self, version: LogId) -> WallTime {
        self.services().writes.time_of(version)
    }

    /// A page of the keys whose content differs between two namespaces, each at a moment or now. Within one group, now
    /// is the same revision for both. All pages compare the same revisions.
    pub async fn compare(
        &self,
        sides: [(&Namespace, Option<Moment>); 2],
        is_effective: bool,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<DiffAnswer, ReadError> {
        self.services().comparisons.compare(sides, is_effective, page, wanted).await.convert()
    }

    pub async fn disclosure(&self, audience: Audience) -> Result<Disclosure, ReadError> {
        self.services().disclosures.disclosure(audience).await.map(Disclosure).map_err(Convert::convert)
    }

    /// Like [`Groups::disclosure`], for a secret that was read. In another group, it can be newer than the keyring here.
    pub async fn disclosure_of(&self, audience: &Audience, secret: &Entry) -> Result<Disclosure, ReadError> {
        self.services()
            .disclosures
            .disclosure_of(audience, &secret.converted())
            .await
            .map(Disclosure)
            .map_err(Convert::convert)
    }

    /// Like [`Groups::watch`], for a client. With `is_effective`, the filter must name a namespace.
    pub async fn feed(
        &self,
        from: VersionVector,
        (filter, is_effective): (Filter, bool),
        audience: Audience,
        wanted: &Wanted,
    ) -> Result<ReadAnswer<Feed>, ReadError> {
        let ReadAnswer { applied, value } = self
            .services()
            .feeds
            .feed(from, (filter, is_effective), audience, wanted)
            .await
            .map_err(Convert::convert)?;
        Ok(ReadAnswer { applied, value: Feed(value) })
    }

    /// Lets hooks call receivers. Without it, they are off.
    pub fn set_receivers(&self, receivers: Arc<dyn Receivers>) {
        self.services().hooks.set_receivers(receivers)
    }

    pub fn receivers(&self) -> Option<&dyn Receivers> {
        self.services().hooks.receivers()
    }

    /// The failed attempts since the last delivery, for each hook and group that this node serves.
    pub fn hook_failures(&self) -> MutexGuard<'_, BTreeMap<(String, GroupId), u32>> {
        self.services().hooks.hook_failures()
    }

    /// See [`View::restored`](crate::released::model::View::restored), of group 0.
    pub fn restored(&self) -> Option<LogIndex> {
        self.services().hooks.restored()
    }

    /// The newest entry of each group. A new hook begins there.
    pub async fn heads(&self) -> Result<BTreeMap<GroupId, LogId>, ReadError> {
        self.services().hooks.heads().await.map_err(Convert::convert)
    }

    /// The number of revisions that a hook has not delivered yet.
    pub async fn hook_lag(&self, hook: &Hook) -> Result<u64, ReadError> {
        self.services().hooks.lag_in_all_groups(&hook.converted(), false).await.map_err(Convert::convert)
    }

    /// Adds the values to events of a replica, if they are kept and fit on a page.
    pub async fn with_values(&self, replica: &ApiHandle, events: &[AuditEvent]) -> Result<Vec<AuditRecord>, ReadError> {
        self.services().hooks.with_values(replica.replica(), events).await.map_err(Convert::convert)
    }

    /// A page of the current entries that `grants` allow to read, and that have the text in their key or value. Returns
    /// the revisions that were read, the page, and the next cursor. A page can be empty, and still not be the last.
    pub async fn search_entries(
        &self,
        text: &str,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, Vec<Match>, Option<String>), ReadError> {
        self.services().search.search_entries(text, grants, page, wanted).await.map_err(Convert::convert)
    }

    /// Executes the write of a client. A refusal by the state, like a failed condition, is an outcome.
    pub async fn submit(&self, request: LeaderRequest<Submission>) -> Result<Applied, SubmitError> {
        self.services().submissions.submit(request).await.convert()
    }
}
