//! The reads that work on any node. They ask another one for a group of which this node has no replica.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::base::{LogId, Monotonic, VersionVector, WallTime};
use confman_core::model::{
    ChangeState, Entry, Grant, Grants, Key, Namespace, Policies, Policy, Protection, QuotaState, Record, Resource,
    Role, SchemaSet, Violation,
};
use confman_core::wire;
use confman_storage::keys::{Detail, Excerpt, ExcerptKeys, Match, Scope};
use confman_storage::watch::Filter;

use super::{Client, Reader, Refusal};
use crate::features::{Feed, RecentFilter, RecentPage};
use crate::replica::{AuditAnswer, Backup, DiffAnswer, Moment, PageRequest, ReadAnswer};
use crate::routing::excerpts::ExcerptQuery;
use crate::routing::{EntryPage, EntryQuery, EventFilter, Found, ResourcePage, ResourceQuery, Tree};

/// Which state of a namespace to read. By default, the current entries that it stores.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadOptions {
    pub at: Option<Moment>,
    /// Whether it includes what the namespace inherits. Such an entry has the namespace that stores it.
    pub is_effective: bool,
}

/// Selects resources. See [`ResourceQuery`].
#[derive(Debug, Default)]
pub struct ResourceFilter {
    pub namespace: Option<Namespace>,
    pub state: Option<ChangeState>,
}

impl Reader<'_> {
    /// One entry.
    pub async fn entry(
        &self,
        namespace: &Namespace,
        key: &Key,
        ReadOptions { at, is_effective }: ReadOptions,
    ) -> Result<ReadAnswer<Option<Entry>>, Refusal> {
        self.require(namespace)?;
        let found = match (self.replica, at) {
            (None, _) => {
                Box::pin(self.services.entries.entry((namespace, key), (at, is_effective), &self.wanted)).await
            }
            (Some(replica), _) if is_effective => replica.read_effective(namespace, key, at).await,
            (Some(replica), None) => replica.read(namespace, key).await,
            (Some(replica), Some(at)) => replica.read_at(namespace, key, at).await,
        };
        self.confirmed(found)
    }

    /// An entry as this node has it, however old. `None` also if that takes another node, or fails.
    pub async fn entry_at_hand(&self, namespace: &Namespace, key: &Key) -> Option<Entry> {
        let replica = self.services.groups.local(self.services.groups.group_of(namespace))?;
        let reader = self.clone().routed_to(Some(&replica));
        reader.entry(namespace, key, ReadOptions::default()).await.ok()?.value
    }

    /// A page of the own or effective entries of a namespace.
    pub async fn entries(&self, query: &EntryQuery) -> Result<EntryPage, Refusal> {
        self.require(&query.namespace)?;
        self.confirmed(self.services.entries.entries(query, &self.wanted).await)
    }

    /// The entries that decide the warnings of a write to these namespaces.
    pub async fn excerpt(&self, written: BTreeSet<Namespace>, keys: ExcerptKeys) -> Result<Excerpt, Refusal> {
        written.iter().try_for_each(|namespace| self.require(namespace))?;
        let query = ExcerptQuery { written, keys, grants: self.grants().clone() };
        self.confirmed(self.services.entries.excerpt(&query, &self.wanted).await)
    }

    /// Those of these namespaces that have a descendant which the client may not read. It learns no name of one.
    pub async fn with_hidden_descendants(&self, of: BTreeSet<Namespace>) -> Result<BTreeSet<Namespace>, Refusal> {
        of.iter().try_for_each(|namespace| self.require(namespace))?;
        if of.is_empty() || self.grants().require(Role::Reader, None).is_ok() {
            return Ok(BTreeSet::new());
        }
        self.confirmed(self.services.entries.with_hidden_descendants(of, self.grants(), &self.wanted).await)
    }

    /// A namespace and its ancestors at a revision, in the order in which their entries win.
    pub async fn lineage(&self, namespace: &Namespace, at: LogId) -> Result<Vec<Namespace>, Refusal> {
        self.require(namespace)?;
        self.confirmed(self.services.entries.lineage(namespace, at, &self.wanted).await)
    }

    /// The effective entries of many namespaces, with their index.
    pub async fn tree(&self, scope: &Arc<Scope>, detail: Detail) -> Result<Tree, Refusal> {
        self.require_scope(scope)?;
        self.confirmed(self.services.trees.tree(scope, detail, &self.wanted).await)
    }

    /// Reads a tree again, without entries, once its index has changed, or at the deadline. It ends early if
    /// `is_stalled` returns true.
    pub async fn tree_after(
        &self,
        seen: Arc<Tree>,
        scope: &Arc<Scope>,
        deadline: Monotonic,
        is_stalled: &(dyn Fn() -> bool + Sync),
    ) -> Result<Arc<Tree>, Refusal> {
        self.require_scope(scope)?;
        let may_go_on = || !is_stalled() && self.may_go_on().is_ok();
        let tree = self.services.trees.tree_after(seen, scope, (deadline, self.wanted.linearizable), &may_go_on).await;
        self.confirm()?;
        Ok(tree?)
    }

    fn require_scope(&self, scope: &Scope) -> Result<(), Refusal> {
        match scope {
            Scope::Nothing => Ok(()),
            Scope::Entry(namespace, _) => self.require(namespace),
            Scope::Prefixes { grants, keys, .. } => {
                assert_eq!(grants, self.grants(), "a scope has the grants of its reader");
                keys.iter().try_for_each(|(namespace, _)| self.require(namespace))
            }
        }
    }

    /// A watch of one namespace, or of all that the client may read. Before it sends a change, a protocol asks
    /// [`Reader::may_go_on`].
    pub async fn feed(
        &self,
        from: VersionVector,
        (filter, is_effective): (Filter, bool),
    ) -> Result<ReadAnswer<Feed>, Refusal> {
        filter.namespace.iter().try_for_each(|namespace| self.require(namespace))?;
        // The first secret may be written long after the headers were sent.
        if self.reveal && self.rights().allow_somewhere(Role::Secrets) {
            self.disclosed.mark();
        }
        let filter = Filter { grants: Some(self.grants().clone()), ..filter };
        self.confirmed(self.services.feeds.feed(from, (filter, is_effective), self.audience(), &self.wanted).await)
    }

    /// A page of the differences between two namespaces, each at a moment or now.
    pub async fn compare(
        &self,
        sides: [(&Namespace, Option<Moment>); 2],
        is_effective: bool,
        page: PageRequest<'_>,
    ) -> Result<DiffAnswer, Refusal> {
        sides.iter().try_for_each(|(namespace, _)| self.require(namespace))?;
        self.confirmed(self.services.comparisons.compare(sides, is_effective, page, &self.wanted).await)
    }

    /// The revisions that were read, a page of the entries with this text, and the next cursor.
    pub async fn search(
        &self,
        text: &str,
        page: PageRequest<'_>,
    ) -> Result<(VersionVector, Vec<Match>, Option<String>), Refusal> {
        self.confirmed(self.services.search.search_entries(text, self.grants().clone(), page, &self.wanted).await)
    }

    /// The revisions that all pages show, a page of the namespaces that begin with `prefix`, and the next cursor.
    pub async fn namespaces(
        &self,
        prefix: &str,
        page: PageRequest<'_>,
    ) -> Result<(VersionVector, Vec<wire::Namespace>, Option<String>), Refusal> {
        let found = self.services.lists.namespaces(prefix, self.grants().clone(), page, &self.wanted).await;
        self.confirmed(
            found.map(|(revisions, page, next)| (revisions, page.into_iter().map(Into::into).collect(), next)),
        )
    }

    /// Like [`Reader::namespaces`]. Unless `related` is empty, it may omit all but those, their descendants, and the
    /// ancestors of both.
    pub async fn related_namespaces(
        &self,
        prefix: &str,
        related: BTreeSet<Namespace>,
        page: PageRequest<'_>,
    ) -> Result<(VersionVector, Vec<wire::Namespace>, Option<String>), Refusal> {
        if !related.is_empty() && prefix.is_empty() && page.cursor.is_none() {
            let found = self.services.lists.relatives(related, self.grants().clone(), page.limit, &self.wanted).await;
            if let Some((revisions, namespaces)) = self.confirmed(found)? {
                return Ok((revisions, namespaces.into_iter().map(Into::into).collect(), None));
            }
        }
        self.namespaces(prefix, page).await
    }

    pub async fn quotas(&self) -> Result<(VersionVector, Vec<QuotaState>), Refusal> {
        self.confirmed(self.services.lists.quotas(self.grants().clone(), &self.wanted).await)
    }

    /// A page of the audit log, and after a split the log time up to which it is complete. A protocol shows its records
    /// through [`Reader::recipient`].
    pub async fn events(
        &self,
        namespace: Option<Namespace>,
        filter: &EventFilter,
        page: PageRequest<'_>,
    ) -> Result<(VersionVector, AuditAnswer, Option<WallTime>), Refusal> {
        namespace.iter().try_for_each(|namespace| self.require(namespace))?;
        let search = &self.services.audit_search;
        let found = search.matching_events(namespace, self.grants().clone(), filter, page, &self.wanted).await;
        let (revisions, answer, until) = self.confirmed(found)?;
        let recipient = self.recipient();
        if answer.records.iter().any(|record| recipient.gets_secret(record)) {
            self.disclosed.mark();
        }
        Ok((revisions, answer, until))
    }

    /// A page of the recent revisions. A grant below the namespace of the filter is enough.
    pub async fn recent(&self, filter: &RecentFilter, page: PageRequest<'_>) -> Result<RecentPage, Refusal> {
        let Some(selected) = filter.select(self.grants()) else {
            let required = self.require_role(Role::Reader, filter.namespace.as_ref());
            return Err(required.expect_err("a grant on the namespace selects it"));
        };
        self.confirmed(self.services.recent.page(self.grants().clone(), selected, filter, page, &self.wanted).await)
    }

    /// A page with the resource of this name, or an empty one.
    pub async fn resource<R: Resource>(&self, name: &str) -> Result<(VersionVector, ResourcePage), Refusal> {
        let query = ResourceQuery::one::<R>(self.grants().clone(), name);
        self.confirmed(self.services.resources.resources(&query, &self.wanted).await)
    }

    /// A page of the resources after a name.
    pub async fn resources<R: Resource>(
        &self,
        ResourceFilter { namespace, state }: ResourceFilter,
        after: Option<String>,
        limit: usize,
    ) -> Result<(VersionVector, ResourcePage), Refusal> {
        let query = ResourceQuery { namespace, state, after, ..ResourceQuery::all::<R>(self.grants().clone(), limit) };
        self.confirmed(self.services.resources.resources(&query, &self.wanted).await)
    }

    /// The current values below a prefix that these schemas refuse, stored or inherited, and whether there may be more.
    pub async fn violations(&self, prefix: &Namespace, schemas: SchemaSet) -> Result<(Vec<Violation>, bool), Refusal> {
        self.require(prefix)?;
        let schemas = &schemas;
        let read = async {
            let (mut found, has_more) = self.services.violations.violations(prefix, schemas, &self.wanted).await?;
            if has_more || schemas.texts.is_empty() {
                return Ok((found, has_more));
            }
            let (inherited, has_more) =
                self.services.violations.inherited_violations((prefix, schemas), self.rights(), &self.wanted).await?;
            found.extend(inherited);
            Ok((found, has_more))
        };
        self.confirmed(read.await)
    }

    /// The same for all that a policy asks, with its required keys.
    pub async fn violations_of_policy(
        &self,
        prefix: &Namespace,
        policy: &Record,
    ) -> Result<(Vec<Violation>, bool), Refusal> {
        let (mut found, mut has_more) = self.violations(prefix, SchemaSet::of(policy)).await?;
        if let Some(keys) = policy.body::<Policy>().required {
            has_more |=
                self.confirmed(self.services.violations.add_lacking(prefix, &keys, &mut found, &self.wanted).await)?;
        }
        Ok((found, has_more))
    }

    /// The approvals and stages that each of these namespaces needs. A refused write would tell that too.
    pub async fn protections(
        &self,
        namespaces: &BTreeSet<Namespace>,
    ) -> Result<BTreeMap<Namespace, Protection>, Refusal> {
        let mut own = BTreeMap::new();
        let all = Arc::new(Grants::everywhere(Role::Reader));
        for prefix in namespaces.iter().flat_map(Namespace::with_parents).collect::<BTreeSet<_>>() {
            let query = ResourceQuery::one::<Policy>(all.clone(), prefix.as_str());
            if let Some(Found::Record(policy)) =
                self.confirmed(self.services.resources.resources(&query, &self.wanted).await)?.1.found.pop()
            {
                own.insert(prefix, (policy.revision, policy.body::<Policy>()));
            }
        }
        let needed = |namespace: &Namespace| {
            let above =
                namespace.with_parents().filter_map(|prefix| own.get(&prefix).cloned().map(|policy| (prefix, policy)));
            Protection::of(&Policies(above.collect()))
        };
        Ok(namespaces.iter().map(|namespace| (namespace.clone(), needed(namespace))).collect())
    }

    /// The prefixes of policies that have one segment more than `top`, whatever the grants are. No response may show them.
    pub async fn policies_directly_below(&self, top: &Namespace) -> Result<Vec<Namespace>, Refusal> {
        let grant = Grant { prefix: Some(top.clone()), role: Role::Reader };
        let grants = Grants::try_from(vec![grant]).expect("a single role is valid");
        let mut query = ResourceQuery::all::<Policy>(Arc::new(grants), u16::MAX.into());
        query.after = Some(top.to_string());
        let mut prefixes = Vec::new();
        while query.after.is_some() {
            let page = self.confirmed(self.services.resources.resources(&query, &self.wanted).await)?.1;
            prefixes.extend(page.found.iter().filter_map(|policy| Namespace::parse(policy.name()).ok()));
            query.after = page.next;
        }
        prefixes.retain(|prefix| prefix.parent().as_ref() == Some(top));
        Ok(prefixes)
    }

    /// The violations in what a namespace would inherit from new parents.
    pub async fn violations_of_parents(
        &self,
        namespace: &Namespace,
        parents: &[Namespace],
    ) -> Result<Vec<Violation>, Refusal> {
        self.require(namespace)?;
        let read = self.services.violations.violations_of_parents((namespace, parents), self.rights(), &self.wanted);
        self.confirmed(read.await)
    }

    /// A backup has the secrets of hooks, and the key of cursors.
    pub async fn backup(&self) -> Result<Backup, Refusal> {
        if !matches!(self.client, Client::Own(caller, _) if caller.may_take_backups()) {
            self.require_role(Role::Admin, None)?;
        }
        self.disclosed.mark();
        self.confirmed(self.services.backups.backup(&self.wanted).await)
    }
}
