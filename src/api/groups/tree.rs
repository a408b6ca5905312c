//! Entries of many namespaces with one number that grows when they change, and the wait for that.
//!
//! The number is the sum of the last change in each group: a maximum would hide the changes of a slower group. The log
//! of a new group continues that of group 0, so a split does not lower the sum. A restore reuses log indexes, so it adds
//! an epoch.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{Either, select, select_all, try_join_all};

use super::replica::Question;
use super::{Groups, Wanted};
use crate::api::{ApiHandle, Filter, ReadError};
use crate::base::limits::limits;
use crate::base::{GroupId, LogId, Monotonic};
use crate::keys::{Branch, Detail, Scope, TREE_BYTES_MAX};
use crate::model::{Entry, Namespace};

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
#[derive(Debug)]
pub struct Tree {
    /// At least 1. It grows with each change of the entries, and never decreases.
    pub index: u64,
    /// Each with the namespace that shows it. `None` if they are too large.
    pub entries: Option<Vec<(Namespace, Entry)>>,
    epoch: u64,
    /// What each group had applied.
    positions: Vec<(GroupId, LogId)>,
    ancestors: BTreeSet<Namespace>,
    splits: usize,
}

impl Tree {
    /// Identifies the write of an entry. It is not greater than [`Tree::index`].
    pub fn index_of(&self, entry: &Entry) -> u64 {
        self.epoch + entry.revision.index.0
    }
}

/// Why a round of waiting has ended.
enum Woken {
    Changed,
    Late,
    Failed(ReadError),
}

impl ApiHandle {
    pub(super) async fn branch(&self, scope: Arc<Scope>, detail: Detail) -> Result<(LogId, Branch), ReadError> {
        let view = self.view()?;
        let branch = self.look(&view, move |view| Ok(view.branch(&scope, detail)?)).await?;
        Ok((view.applied().unwrap_or_default(), branch))
    }
}

impl Groups {
    /// Fails unless all groups of the scope respond. The caller checks the grants of the namespaces that it names, and
    /// passes secrets through a [`Disclosure`](crate::api::Disclosure).
    pub async fn tree(&self, scope: &Arc<Scope>, detail: Detail, wanted: &Wanted) -> Result<Tree, ReadError> {
        self.between_splits(|| async {
            let (splits, groups) = (self.splits(), self.groups_of(scope));
            let ask = async |group: GroupId| {
                // Every node has group 0, so its answer need not be encoded.
                if group == GroupId::MAIN {
                    self.main.fresh(&wanted.of(group)).await?;
                    return self.main.branch(scope.clone(), detail).await;
                }
                Box::pin(self.must_reach(group)).await?;
                Box::pin(self.ask::<(LogId, Branch)>(group, wanted, Question::Branch(scope.clone(), detail))).await
            };
            let branches = try_join_all(groups.iter().copied().map(ask)).await?;
            let (epoch, mut all, mut positions) = (self.epoch().await?, Branch::default(), Vec::new());
            for (group, (applied, mut branch)) in groups.into_iter().zip(branches) {
                positions.push((group, applied));
                all.changed.0 += branch.changed.0;
                all.bytes += branch.bytes;
                all.entries.append(&mut branch.entries);
                all.ancestors.append(&mut branch.ancestors);
            }
            let entries = (all.bytes <= TREE_BYTES_MAX.get()).then_some(all.entries);
            let index = (epoch + all.changed.0).max(1);
            Ok(Tree { index, entries, epoch, positions, ancestors: all.ancestors, splits })
        })
        .await
    }

    /// Reads a tree again once its index has changed, or at the deadline. It ends early if the node stops, or if
    /// `may_go_on` returns false.
    pub async fn tree_after(
        &self,
        mut seen: Tree,
        (scope, detail): (&Arc<Scope>, Detail),
        (deadline, is_linearizable): (Monotonic, bool),
        may_go_on: &(dyn Fn() -> bool + Sync),
    ) -> Result<Tree, ReadError> {
        let clock = &self.host().clock;
        loop {
            seen.entries = None;
            let woken = self.wait(scope, &mut seen, clock.now().after(ROUND.get()).min(deadline)).await;
            let is_over =
                clock.now() >= deadline || !may_go_on() || matches!(woken, Woken::Failed(ReadError::Stopping));
            // Only a quorum can tell a node without a leader that nothing has changed.
            let is_cut_off = is_linearizable && seen.positions.iter().any(|(group, _)| self.is_cut_off(*group));
            let linearizable = match woken {
                Woken::Changed => false,
                Woken::Late if !is_over && !is_cut_off => continue,
                Woken::Failed(_) if !is_over => {
                    self.host().sleep(RETRY_PAUSE.get()).await;
                    is_linearizable
                }
                Woken::Late | Woken::Failed(_) => is_linearizable,
            };
            let tree = self.tree(scope, detail, &Wanted { linearizable, ..self.not_before(&seen) }).await?;
            if is_over || tree.index != seen.index {
                return Ok(tree);
            }
            seen = tree;
        }
    }

    /// For a read that shows nothing older than this tree.
    pub fn not_before(&self, tree: &Tree) -> Wanted {
        let registry = self.registry();
        let versions = tree.positions.iter().map(|(group, position)| registry.to_token(*group, *position)).collect();
        Wanted { versions, ..Wanted::default() }
    }

    fn groups_of(&self, scope: &Scope) -> Vec<GroupId> {
        match scope {
            Scope::Nothing => vec![GroupId::MAIN],
            Scope::Entry(namespace, _) => vec![self.group_of(namespace)],
            Scope::Prefixes { namespaces, grants, keys } => {
                let named = keys.iter().map(|(namespace, _)| self.group_of(namespace));
                Vec::from_iter(BTreeSet::from_iter(named.chain(self.listed_groups(namespaces, grants))))
            }
        }
    }

    async fn epoch(&self) -> Result<u64, ReadError> {
        let view = self.main.view()?;
        let Some(restored) = view.summary().restored else { return Ok(0) };
        let term = self.main.look(&view, move |view| Ok(view.term_at(restored.next())?)).await?;
        Ok(term.ok_or(ReadError::NotCaughtUp { leader_known: false })?.0 << EPOCH_SHIFT)
    }

    /// Waits for a change that may concern the tree, and advances its positions.
    async fn wait(&self, scope: &Scope, tree: &mut Tree, deadline: Monotonic) -> Woken {
        let mut split = pin!(self.table().split_applied.clone().notified_owned());
        split.as_mut().enable();
        if self.splits() != tree.splits {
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
                let mut watcher = self.watch_group(*group, Some(*position), filter.clone(), &Wanted::default()).await?;
                loop {
                    let next = watcher.next(deadline).await?;
                    let is_late = next.is_none() || self.host().clock.now() >= deadline;
                    let is_changed = next.is_some_and(|revision| {
                        revision
                            .names()
                            .any(|(namespace, key)| ancestors.contains(namespace) || scope.covers(namespace, key))
                    });
                    *position = watcher.position();
                    if is_changed || is_late {
                        return Ok(if is_changed { Woken::Changed } else { Woken::Late });
                    }
                }
            })
        });
        let mut waits = Vec::from_iter(waits);
        // A group that is late does not end the wait for the others, which may be about to report a change.
        while !waits.is_empty() {
            match select(select_all(waits), split.as_mut()).await {
                Either::Left(((Ok(Woken::Late), _, others), _)) => waits = others,
                Either::Left(((woken, ..), _)) => return woken.unwrap_or_else(Woken::Failed),
                Either::Right(_) => return Woken::Changed,
            }
        }
        Woken::Late
    }
}
