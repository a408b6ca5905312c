//! Entries of many namespaces with one number that grows when they change, and the wait for that.
//!
//! The number is the sum of the last change in each group: a maximum would hide the changes of a slower group. The log
//! of a new group continues that of group 0, so a split does not lower the sum. A restore reuses log indexes, so it adds
//! an epoch.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, Monotonic};
use confman_core::model::{Entry, Namespace};
use confman_storage::keys::{Branch, Detail, EntryIndexes, Scope, TREE_BYTES_MAX};
use confman_storage::watch::Filter;
use futures_util::future::{Either, select, select_all, try_join_all};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::Wanted;
use super::changes::Watches;
use super::contacts::Contacts;
use super::gateway::Gateway;
use super::locator::Locator;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::{ApiHandle, ReadError};

limits! {
    /// How often a wait checks that it can still hear of changes.
    ROUND: Duration = Duration::from_secs(2);
    /// The pause after a watch has failed.
    RETRY_PAUSE: Duration = Duration::from_millis(100);
}

/// The term after a restore is at least the Unix time in seconds. Shifted by this, it grows faster than the logs, and is
/// below 2^53 until the year 2106. JavaScript has no larger integers.
const EPOCH_SHIFT: u32 = 21;

/// The entries of a [`Scope`].
#[derive(Clone, Debug)]
pub struct Tree {
    /// At least 1. It grows with each change of the entries, and never decreases.
    pub index: u64,
    /// Each with the namespace that shows it. `None` if they are too large.
    pub entries: Option<Vec<(Namespace, Entry)>>,
    /// For each entry, the index of a tree that has only that entry.
    pub entry_indexes: Vec<u64>,
    /// Equal for two trees of one scope only if they have the same entries. The index could be the sum of other parts.
    pub version: Vec<u8>,
    /// What each group had applied.
    positions: Vec<(GroupId, LogId)>,
    ancestors: BTreeSet<Namespace>,
    splits: usize,
}

/// The tree of the first reader, and where all readers learn the end.
type Wait = (Arc<Tree>, watch::Sender<Option<Ending>>);

/// The tree after a wait, which may be unchanged, and whether the node stops.
type Ending = Result<(Arc<Tree>, bool), ReadError>;

/// Why a round of waiting has ended.
enum Woken {
    Changed,
    Late,
    Failed,
}

/// Reads trees, and waits for their changes.
pub struct Trees {
    groups: Arc<Locator>,
    contacts: Arc<Contacts>,
    gateway: Arc<Gateway>,
    watches: Arc<Watches>,
    /// The running waits. All readers of one version of a scope share one. The lock covers only a look-up.
    waits: Mutex<BTreeMap<Vec<u8>, Wait>>,
}

impl Trees {
    pub(crate) fn new(
        groups: &Arc<Locator>,
        contacts: &Arc<Contacts>,
        gateway: &Arc<Gateway>,
        watches: &Arc<Watches>,
    ) -> Arc<Trees> {
        Arc::new(Trees {
            groups: groups.clone(),
            contacts: contacts.clone(),
            gateway: gateway.clone(),
            watches: watches.clone(),
            waits: Mutex::default(),
        })
    }

    /// Fails unless all groups of the scope respond. Protocols use a `Reader`, which checks the grants.
    pub async fn tree(&self, scope: &Arc<Scope>, detail: Detail, wanted: &Wanted) -> Result<Tree, ReadError> {
        self.groups
            .between_splits(|| async {
                let splits = self.groups.splits();
                let groups = self.groups.groups_of(scope);
                let ask = async |group: GroupId| {
                    let query = BranchQuery { scope: scope.clone(), detail };
                    // Every node has group 0, so its answer need not be encoded.
                    if group == GroupId::MAIN {
                        self.groups.main().fresh(&wanted.of(group)).await?;
                        return query.read(self.groups.main()).await;
                    }
                    Box::pin(self.ask(group, wanted, query)).await
                };
                let branches = match groups[..] {
                    [group] => vec![ask(group).await?],
                    _ => Box::pin(try_join_all(groups.iter().copied().map(ask))).await?,
                };
                let epoch = self.epoch().await?;
                let mut all = Branch::default();
                let mut positions = Vec::new();
                let mut version = Vec::with_capacity(8 * (2 + 2 * groups.len()));
                version.extend([epoch, splits as u64].map(u64::to_le_bytes).as_flattened());
                let mut entry_indexes = Vec::new();
                for (group, BranchShare { applied, mut branch }) in groups.into_iter().zip(branches) {
                    version.extend(branch.changed.0.to_le_bytes());
                    version.extend(branch.indexes.version.to_le_bytes());
                    entry_indexes.extend(branch.indexes.changed.iter().map(|index| epoch + index.0));
                    positions.push((group, applied));
                    all.changed.0 += branch.changed.0;
                    all.bytes += branch.bytes;
                    all.entries.append(&mut branch.entries);
                    all.ancestors.append(&mut branch.ancestors);
                }
                let entries = (all.bytes <= TREE_BYTES_MAX.get()).then_some(all.entries);
                let index = (epoch + all.changed.0).max(1);
                Ok(Tree { index, entries, entry_indexes, version, positions, ancestors: all.ancestors, splits })
            })
            .await
    }

    /// Reads the branch of a group other than group 0.
    async fn ask(&self, group: GroupId, wanted: &Wanted, query: BranchQuery) -> Result<BranchShare, ReadError> {
        let IndexedShare { mut share, indexes } = self.gateway.ask(group, wanted, IndexedBranchQuery { query }).await?;
        share.branch.indexes = indexes;
        Ok(share)
    }

    /// Reads a tree again, without entries, once its index has changed, or at the deadline. It ends early if the node
    /// stops, or if `may_go_on` returns false.
    pub async fn tree_after(
        self: &Arc<Self>,
        mut seen: Arc<Tree>,
        scope: &Arc<Scope>,
        (deadline, is_linearizable): (Monotonic, bool),
        may_go_on: &(dyn Fn() -> bool + Sync),
    ) -> Result<Arc<Tree>, ReadError> {
        let host = self.groups.host();
        let mut wait = self.join_wait(scope, &mut seen, is_linearizable);
        loop {
            if let Some(ended) = host.until(host.clock.now().after(ROUND.get()).min(deadline), wait.changed()).await {
                let (tree, is_stopping) = ended.ok().and(wait.borrow().clone()).unwrap_or(Err(ReadError::Stopping))?;
                if is_stopping || tree.index != seen.index {
                    return Ok(tree);
                }
                seen = tree;
                wait = self.join_wait(scope, &mut seen, is_linearizable);
            }
            if host.clock.now() >= deadline || !may_go_on() {
                let wanted = Wanted { linearizable: is_linearizable, ..self.not_before(&seen) };
                return Box::pin(self.tree(scope, Detail::Nothing, &wanted)).await.map(Arc::new);
            }
        }
    }

    fn waits(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, Wait>> {
        self.waits.lock().expect("no holder of this lock can panic")
    }

    /// Replaces `seen` with an equal tree that all readers share.
    fn join_wait(
        self: &Arc<Self>,
        scope: &Arc<Scope>,
        seen: &mut Arc<Tree>,
        is_linearizable: bool,
    ) -> watch::Receiver<Option<Ending>> {
        let key = postcard::to_vec(&(scope, &seen.version, is_linearizable)).expect("plain data always encodes");
        let mut waits = self.waits();
        if let Some((shared, wait)) = waits.get(&key) {
            *seen = shared.clone();
            return wait.subscribe();
        }
        let (readers, wait) = watch::channel(None);
        waits.insert(key.clone(), (seen.clone(), readers.clone()));
        drop(waits);
        let trees = self.clone();
        let scope = scope.clone();
        let mut seen = Tree::clone(seen);
        self.groups.host().spawn("tree-wait", async move {
            let woken =
                match select(pin!(trees.rounds(&scope, &mut seen, is_linearizable)), pin!(readers.closed())).await {
                    Either::Left((woken, _)) => woken,
                    // Another reader may be joining now.
                    Either::Right(_) => Woken::Changed,
                };
            // So the read begins after that of each reader.
            trees.waits().remove(&key);
            if readers.is_closed() {
                return;
            }
            // A replica that moves away stops too, and the wait goes on at another node.
            let is_stopping = trees.watches.have_ended();
            if matches!(woken, Woken::Failed) && !is_stopping {
                trees.groups.host().sleep(RETRY_PAUSE.get()).await;
            }
            let linearizable = is_linearizable && !matches!(woken, Woken::Changed);
            let tree = trees.tree(&scope, Detail::Nothing, &Wanted { linearizable, ..trees.not_before(&seen) }).await;
            readers.send_replace(Some(tree.map(|tree| (Arc::new(tree), is_stopping))));
        });
        wait
    }

    /// Waits until the tree has to be read again.
    async fn rounds(&self, scope: &Scope, seen: &mut Tree, is_linearizable: bool) -> Woken {
        loop {
            let woken = self.wait(scope, seen, self.groups.host().clock.now().after(ROUND.get())).await;
            // Only a quorum can tell a node without a leader that nothing has changed.
            let is_cut_off =
                is_linearizable && seen.positions.iter().any(|(group, _)| self.contacts.is_cut_off(*group));
            if is_cut_off || !matches!(woken, Woken::Late) {
                return woken;
            }
        }
    }

    /// For a read that shows nothing older than this tree.
    pub fn not_before(&self, tree: &Tree) -> Wanted {
        let registry = self.groups.registry();
        let versions = tree.positions.iter().map(|(group, position)| registry.to_token(*group, *position)).collect();
        Wanted { versions, ..Wanted::default() }
    }

    async fn epoch(&self) -> Result<u64, ReadError> {
        let view = self.groups.main().view()?;
        let Some(restored) = view.summary().restored else { return Ok(0) };
        let term = Box::pin(self.groups.main().look(&view, move |view| Ok(view.term_at(restored.next())?))).await?;
        Ok(term.ok_or(ReadError::NotCaughtUp { leader_known: false })?.0 << EPOCH_SHIFT)
    }

    /// Waits for a change that may concern the tree, and advances its positions.
    async fn wait(&self, scope: &Scope, tree: &mut Tree, deadline: Monotonic) -> Woken {
        let mut split = pin!(self.groups.split_or_stall().clone().notified_owned());
        split.as_mut().enable();
        if self.groups.splits() != tree.splits {
            return Woken::Changed;
        }
        let Tree { positions, ancestors, .. } = tree;
        let (namespace, lineage) = match scope {
            Scope::Entry(namespace, _) => {
                (Some(namespace), [namespace].into_iter().chain(&*ancestors).cloned().collect())
            }
            _ => (None, Arc::from([])),
        };
        let filter = &Filter { namespace: namespace.cloned(), lineage: Some(lineage), ..Filter::default() };
        let ancestors = &*ancestors;
        let waits = positions.iter_mut().map(|(group, position)| {
            Box::pin(async move {
                let mut watcher =
                    self.watches.watch_group(*group, Some(*position), filter.clone(), &Wanted::default()).await?;
                loop {
                    let next = watcher.next(deadline).await?;
                    let is_late = next.is_none() || self.groups.host().clock.now() >= deadline;
                    let is_changed = next.is_some_and(|revision| {
                        revision
                            .names()
                            .any(|(namespace, key)| ancestors.contains(namespace) || scope.covers(namespace, key))
                    });
                    *position = watcher.position();
                    if is_changed || is_late {
                        return Ok::<_, ReadError>(if is_changed { Woken::Changed } else { Woken::Late });
                    }
                }
            })
        });
        let mut waits: Vec<_> = waits.collect();
        // A group that is late does not end the wait for the others, which may be about to report a change.
        while !waits.is_empty() {
            match select(select_all(waits), split.as_mut()).await {
                Either::Left(((Ok(Woken::Late), _, others), _)) => waits = others,
                Either::Left(((woken, ..), _)) => return woken.unwrap_or(Woken::Failed),
                Either::Right(_) => return Woken::Changed,
            }
        }
        Woken::Late
    }
}

/// Selects the part of a tree that is in one group.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct BranchQuery {
    scope: Arc<Scope>,
    detail: Detail,
}

/// The branch of one group, and the last entry that its replica had applied.
#[derive(Serialize, Deserialize)]
pub(crate) struct BranchShare {
    applied: LogId,
    branch: Branch,
}

impl BranchQuery {
    async fn read(self, replica: &ApiHandle) -> Result<BranchShare, ReadError> {
        let view = replica.view()?;
        let branch = replica.look(&view, move |view| Ok(view.read_branch(&self.scope, self.detail)?)).await?;
        Ok(BranchShare { applied: view.applied().unwrap_or_default(), branch })
    }
}

/// Requests a branch with the indexes of its entries.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct IndexedBranchQuery {
    query: BranchQuery,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct IndexedShare {
    share: BranchShare,
    indexes: EntryIndexes,
}

impl Rpc for IndexedBranchQuery {
    const KIND: RpcKind = RpcKind::IndexedBranch;
    type Response = IndexedShare;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let mut share = self.query.read(on.replica).await?;
        let indexes = std::mem::take(&mut share.branch.indexes);
        let bytes = share.branch.bytes;
        Ok(on.groups.host().compute(bytes, move || Encoded::new(&IndexedShare { share, indexes })).await)
    }
}
