//! The watch of Spring Cloud Consul (`ConfigWatch`).
//!
//! It sends a blocking query for one folder after the other, so a change of one folder must end the waits at all
//! others. Consul does that for empty folders, by giving them the index of the whole store. With several groups, that
//! index would fall with the first key. So the indexes stay as they are, and waits are short for a while after a change.
//!
//! A node recognises Spring by its list of `PARENT/application/`. It then follows what these grants may read in `PARENT/`.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::Monotonic;
use confman_core::base::limits::limits;
use confman_core::model::Namespace;
use confman_service::features::Reader;
use confman_service::replica::{Detail, Scope};
use confman_service::routing::Tree;

use super::names;
use crate::http::HttpState;

limits! {
    /// How long waits are short after a change. It covers a round of Spring, and its pause of a second.
    HURRY: Duration = Duration::from_millis(2500);
    /// A short wait. It keeps a client without a pause from spinning.
    SHORT_WAIT: Duration = Duration::from_millis(100);
    /// How long queries share one read of a parent. A wait also finds the changes since that read.
    PARENT_AGE_MAX: Duration = Duration::from_secs(2);
    /// Beyond this number of parents, the one that was read longest ago is evicted.
    WATCHED_PARENTS_MAX: usize = 4096;
}

/// The parents whose folders Spring reads at this node. The requests of all clients update them, under a lock.
#[derive(Default)]
pub(in crate::http) struct SpringWatches(Mutex<BTreeMap<ParentId, Parent>>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct ParentId {
    namespace: Namespace,
    grants: String,
}

#[derive(Clone, Default)]
struct Parent {
    tree: Option<Arc<Tree>>,
    fresh_until: Option<Monotonic>,
    hurry_until: Option<Monotonic>,
}

impl SpringWatches {
    fn parents(&self) -> MutexGuard<'_, BTreeMap<ParentId, Parent>> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    fn add(&self, id: &ParentId) {
        let mut parents = self.parents();
        if parents.len() >= WATCHED_PARENTS_MAX.get() && !parents.contains_key(id) {
            let oldest = parents.iter().min_by_key(|(_, parent)| parent.fresh_until);
            if let Some(oldest) = oldest.map(|(id, _)| id.clone()) {
                parents.remove(&oldest);
            }
        }
        parents.entry(id.clone()).or_default();
    }

    /// Records a read of a parent. `None` if it was evicted.
    fn note(&self, id: &ParentId, tree: Arc<Tree>, now: Monotonic) -> Option<Parent> {
        let mut parents = self.parents();
        let parent = parents.get_mut(id)?;
        let known = parent.tree.as_ref().map_or(tree.index, |known| known.index);
        if tree.index > known {
            parent.hurry_until = Some(now.after(HURRY.get()));
        }
        if tree.index >= known {
            parent.tree = Some(tree);
            parent.fresh_until = Some(now.after(PARENT_AGE_MAX.get()));
        }
        Some(parent.clone())
    }
}

/// Spring gives its `wait` in whole seconds. Go's client gives milliseconds.
pub(super) fn is_wait_of_spring(wait: &str) -> bool {
    wait.strip_suffix('s').is_some_and(|seconds| seconds.parse::<u32>().is_ok())
}

/// The list of a folder without keys, as Consul has it for a folder that was created by hand. Spring ignores a 404, and
/// would keep the last key of a folder after its deletion.
pub(super) fn empty_folder(name: &str, index: u64) -> String {
    let folder = serde_json::json!({
        "LockIndex": 0, "Key": name, "Flags": 0, "Value": null, "CreateIndex": index, "ModifyIndex": index,
    });
    format!("[{folder}]")
}

/// The readable folders beside one that Spring lists.
pub(super) struct Siblings<'a> {
    state: &'a HttpState,
    reader: &'a Reader<'a>,
    id: ParentId,
    scope: Arc<Scope>,
}

impl<'a> Siblings<'a> {
    /// `None` unless Spring reads the parent of this folder.
    pub fn of(state: &'a HttpState, reader: &'a Reader<'a>, folder: &str) -> Option<Siblings<'a>> {
        let (parent, context) = folder.strip_suffix('/')?.rsplit_once('/')?;
        let id = ParentId { namespace: Namespace::parse(parent).ok()?, grants: reader.grants().to_string() };
        if context == "application" {
            state.spring_watches().add(&id);
        } else if !state.spring_watches().parents().contains_key(&id) {
            return None;
        }
        let scope = Arc::new(names::below(&format!("{parent}/"), reader.grants())?);
        Some(Siblings { state, reader, id, scope })
    }

    /// Reads the parent when Spring starts, so that its first query notices a change since then. A group that does not
    /// respond delays it only briefly.
    pub async fn remember(&self) {
        let host = self.state.host();
        host.until(host.clock.now().after(SHORT_WAIT.get()), self.parent()).await;
    }

    /// Waits until Spring should go on to its next folder. `None` if the parent cannot be read.
    pub async fn changed(&self, deadline: Monotonic) -> Option<()> {
        let host = self.state.host();
        let parent = self.parent().await?;
        if parent.hurry_until <= Some(host.clock.now()) {
            // The query ends first, which saves a read of the parent.
            let later = deadline.after(HURRY.get());
            let tree = self.reader.tree_after(parent.tree?, &self.scope, later, &|| false).await.ok()?;
            self.state.spring_watches().note(&self.id, tree, host.clock.now());
        }
        host.sleep(SHORT_WAIT.get()).await;
        Some(())
    }

    async fn parent(&self) -> Option<Parent> {
        let clock = &self.state.host().clock;
        let known = self.state.spring_watches().parents().get(&self.id).cloned()?;
        if known.fresh_until > Some(clock.now()) {
            return Some(known);
        }
        let tree = self.reader.tree(&self.scope, Detail::Nothing).await.ok()?;
        self.state.spring_watches().note(&self.id, Arc::new(tree), clock.now())
    }
}
