//! Reads what a goal needs, and makes its plan.

use std::collections::BTreeSet;

use confman_core::base::LogId;
use confman_core::model;
use confman_core::wire::{
    AuditEvent, Entry, Namespace, PlanEdit, PlanNote, PlanOutline, PlanPromotion, PlanRollback, Settings,
};
use futures_util::future::try_join_all;

use super::state::{State, Stored};
use super::{Events, Pace, Plan, Revert, Wanted, goals, kind, revert};

/// The number of namespaces that are read at the same time.
const READS_MAX: usize = 8;
/// A plan that names more namespaces lists all, and not only their relatives.
const NAMED_MAX: usize = 32;

/// A cluster, with the rights of one caller. All reads of the current state must be linearizable: an entry that seems to
/// have its value already gets no step.
pub trait Source: Sync {
    type Error: Send;

    /// The namespaces that the caller may read. `None` if a Raft group does not respond.
    fn namespaces(&self) -> impl Future<Output = Result<Option<Vec<Namespace>>, Self::Error>> + Send;

    /// Of those, at least the named ones, their descendants, and the ancestors of both. It needs only their Raft groups.
    fn relatives(&self, named: &[String]) -> impl Future<Output = Result<Vec<Namespace>, Self::Error>> + Send;

    fn namespace(&self, path: &str) -> impl Future<Output = Result<Option<Namespace>, Self::Error>> + Send;

    /// The entries of a namespace, with masked secrets. An erased value reads as one. An empty `at` means now.
    fn entries(
        &self,
        namespace: &str,
        at: &str,
        is_effective: bool,
    ) -> impl Future<Output = Result<Listed, Self::Error>> + Send;

    /// A stored entry with its plain text.
    fn secret(
        &self,
        namespace: &str,
        key: &str,
        at: &str,
    ) -> impl Future<Output = Result<Option<Entry>, Self::Error>> + Send;

    /// The events of a revision. An unknown one has none.
    fn events(&self, revision: LogId) -> impl Future<Output = Result<Events, Self::Error>> + Send;

    /// All revisions of the series of an event, also those that the caller may not read.
    fn series(&self, event: &AuditEvent) -> impl Future<Output = Result<Vec<LogId>, Self::Error>> + Send;

    /// The events that set or delete a namespace, newest first. Only [`Revert::writes_settings`] needs them.
    fn namespace_events(&self, _path: &str) -> impl Future<Output = Result<Vec<AuditEvent>, Self::Error>> + Send {
        async { Ok(Vec::new()) }
    }

    /// The revision that published a change request. `None` unless it is live.
    fn live_since(&self, change: &str) -> impl Future<Output = Result<Option<LogId>, Self::Error>> + Send;

    /// The warnings that only a node can find for a plan with this outline.
    fn reach(&self, _outline: Vec<PlanOutline>) -> impl Future<Output = Result<Vec<PlanNote>, Self::Error>> + Send {
        async { Ok(Vec::new()) }
    }

    /// Says that all further reads are of descendants. The plan can do without those, and then has a warning.
    fn begin_descendants(&self) {}

    /// Whether a read exceeds what the source allows one plan.
    fn is_over_budget(_error: &Self::Error) -> bool {
        false
    }

    fn is_forbidden(error: &Self::Error) -> bool;

    /// Whether a read needs a state or a value that is no longer kept.
    fn is_compacted(error: &Self::Error) -> bool;

    fn is_erased(error: &Self::Error) -> bool;

    /// Runs work whose time grows with the plan.
    fn compute<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> impl Future<Output = T> + Send;
}

/// The entries of a namespace at one revision.
#[derive(Default)]
pub struct Listed {
    pub entries: Vec<Entry>,
    pub revision: String,
}

/// What somebody wants. The first member is the namespace to change.
pub enum Goal {
    #[cfg(feature = "node")]
    Files(Vec<super::File>),
    Edits(String, Vec<PlanEdit>),
    Promotion(String, PlanPromotion),
    Rollback(String, PlanRollback),
    Revert(Revert),
    /// These parents.
    Parents(String, Vec<String>),
    /// No entries.
    Emptiness(String),
    /// The same, for a caller that deletes the namespace afterwards.
    Removal(String),
}

/// Why there is no plan.
#[derive(Debug)]
pub enum Unplanned<E> {
    Unread(E),
    NoNamespace(String),
    /// It does not exist, has changed nothing, or the caller may read nothing of it.
    NoRevision(LogId),
}

impl<E> From<E> for Unplanned<E> {
    fn from(error: E) -> Unplanned<E> {
        Unplanned::Unread(error)
    }
}

/// Makes the plan of a goal.
pub async fn make<S: Source>(source: &S, goal: Goal, pace: Pace) -> Result<Plan, Unplanned<S::Error>> {
    let (state, wanted) = want(source, goal).await?;
    let mut plan = source.compute(move || Plan::new(state, wanted, pace).with_secret_overrides()).await;
    source.begin_descendants();
    for part in plan.unread_descendants().chunks(READS_MAX) {
        match load(source, &mut plan.state, part.to_vec()).await {
            Err(error) if S::is_over_budget(&error) => break,
            loaded => loaded?,
        }
    }
    let (mut plan, outline) = source
        .compute(move || {
            let outline = plan.outline(Vec::new());
            (plan.with_warnings(), outline)
        })
        .await;
    if !outline.is_empty() {
        plan.notes.warnings.splice(..0, source.reach(outline).await?);
    }
    Ok(plan)
}

impl Goal {
    /// The namespaces that it may change or copies from. Only its events tell those of a revert.
    fn namespaces(&self) -> BTreeSet<String> {
        match self {
            #[cfg(feature = "node")]
            Goal::Files(files) => files.iter().flat_map(super::File::namespaces).map(str::to_owned).collect(),
            Goal::Promotion(to, promotion) => [to.clone(), promotion.from.clone()].into(),
            Goal::Edits(of, _) | Goal::Rollback(of, _) | Goal::Emptiness(of) | Goal::Removal(of) => [of.clone()].into(),
            Goal::Parents(of, parents) => parents.iter().chain([of]).cloned().collect(),
            Goal::Revert(_) => BTreeSet::new(),
        }
    }
}

/// Lists these namespaces, their descendants, and the ancestors of both.
pub(super) async fn list<S: Source>(source: &S, mut named: BTreeSet<String>) -> Result<State, S::Error> {
    let mut state = State::default();
    if named.len() > NAMED_MAX
        && let Some(all) = source.namespaces().await?
    {
        all.into_iter().for_each(|namespace| state.add_namespace(namespace));
        return Ok(state);
    }
    let valid: Vec<String> = named.iter().filter(|path| model::Namespace::parse(path).is_ok()).cloned().collect();
    for part in valid.chunks(NAMED_MAX) {
        for namespace in source.relatives(part).await? {
            named.extend(namespace.parents.clone());
            state.add_namespace(namespace);
        }
    }
    state.covered = Some(named);
    Ok(state)
}

async fn want<S: Source>(source: &S, goal: Goal) -> Result<(State, Wanted), Unplanned<S::Error>> {
    let mut state = list(source, goal.namespaces()).await?;
    let must_exist = |state: &State, namespace: &String| match state.namespaces.contains_key(namespace) {
        true => Ok(()),
        false => Err(Unplanned::NoNamespace(namespace.clone())),
    };
    let removed = if let Goal::Removal(namespace) = &goal { Some(namespace.clone()) } else { None };
    let (mut state, wanted) = match goal {
        #[cfg(feature = "node")]
        Goal::Files(files) => return Ok(want_files(source, state, files).await?),
        Goal::Edits(namespace, edits) => {
            load(source, &mut state, vec![namespace.clone()]).await?;
            with(source, state, move |_| goals::edits(&namespace, edits)).await
        }
        Goal::Promotion(to, promotion) => {
            load(source, &mut state, vec![promotion.from.clone(), to.clone()]).await?;
            // With `prune`, a typo would empty the other namespace.
            must_exist(&state, &promotion.from)?;
            let at = state.revision(&promotion.from).to_owned();
            let (state, mut wanted) = with(source, state, move |state| goals::promotion(state, &to, &promotion)).await;
            copy_secrets(source, &state, &mut wanted, &at).await?;
            (state, wanted)
        }
        Goal::Rollback(namespace, rollback) => {
            let then = source.entries(&namespace, &rollback.to, false).await?;
            load(source, &mut state, vec![namespace.clone()]).await?;
            if then.entries.is_empty() {
                must_exist(&state, &namespace)?;
            }
            let at = then.revision.clone();
            let want = move |state: &State| goals::rollback(state, &namespace, &Stored::from(then), &rollback);
            let (state, mut wanted) = with(source, state, want).await;
            copy_secrets(source, &state, &mut wanted, &at).await?;
            (state, wanted)
        }
        Goal::Revert(revert) => {
            let (state, wanted) = revert::wanted(source, &revert).await?;
            if wanted.notes.change.is_some() {
                return Ok((state, wanted));
            }
            (state, wanted)
        }
        Goal::Parents(namespace, parents) => {
            let mut needed = vec![namespace.clone()];
            for parent in &parents {
                if find(source, &mut state, parent).await? {
                    needed.push(parent.clone());
                }
            }
            load(source, &mut state, needed).await?;
            let old = state.namespaces.get(&namespace).map(Settings::from).unwrap_or_default();
            (state, Wanted { settings: [(namespace, Settings { parents, ..old })].into(), ..Wanted::default() })
        }
        Goal::Emptiness(namespace) | Goal::Removal(namespace) => {
            load(source, &mut state, vec![namespace.clone()]).await?;
            must_exist(&state, &namespace)?;
            with(source, state, move |state| goals::emptiness(state, &namespace)).await
        }
    };
    let sets = wanted.steps.iter().filter(|step| step.new.is_some());
    let secrets = masked(&state, sets.map(|step| (step.namespace.as_str(), step.key.as_str())));
    reveal(source, &mut state, secrets).await?;
    Ok((state, Wanted { removed, ..wanted }))
}

#[cfg(feature = "node")]
async fn want_files<S: Source>(
    source: &S,
    mut state: State,
    files: Vec<super::File>,
) -> Result<(State, Wanted), S::Error> {
    let targets = BTreeSet::from_iter(files.iter().flat_map(super::File::namespaces));
    let targets = Vec::from_iter(targets.into_iter().map(str::to_owned));
    load(source, &mut state, targets).await?;
    // A parent that does not exist is a problem of the plan, and so is one that the caller may not read.
    let mut parents = Vec::new();
    for parent in Vec::from_iter(files.iter().flat_map(super::File::parents)) {
        if find(source, &mut state, parent).await? {
            parents.push(parent.clone());
        }
    }
    load(source, &mut state, parents).await?;
    let read_again = move |state: &State| {
        let files = files.into_iter().map(|file| file.fitted(state).with_keys_of_variables(state)).collect::<Vec<_>>();
        (masked(state, files.iter().flat_map(|file| file.secrets_to_set(state))), files)
    };
    let (mut state, (secrets, files)) = with(source, state, read_again).await;
    reveal(source, &mut state, secrets).await?;
    Ok(with(source, state, move |state| super::files::wanted(state, files)).await)
}

async fn with<S: Source, T: Send + 'static>(
    source: &S,
    state: State,
    work: impl FnOnce(&State) -> T + Send + 'static,
) -> (State, T) {
    let lend = move || {
        let result = work(&state);
        (state, result)
    };
    source.compute(lend).await
}

/// Whether a namespace exists, and the caller may read it.
pub(super) async fn find<S: Source>(source: &S, state: &mut State, path: &str) -> Result<bool, S::Error> {
    if !state.covers(path) && !state.namespaces.contains_key(path) {
        match source.namespace(path).await {
            Err(error) if S::is_forbidden(&error) => {}
            found => found?.into_iter().for_each(|namespace| state.add_namespace(namespace)),
        }
    }
    Ok(state.namespaces.contains_key(path))
}

/// Reads the entries of these namespaces and of their ancestors: all of them, or none.
pub(super) async fn load<S: Source>(source: &S, state: &mut State, mut open: Vec<String>) -> Result<(), S::Error> {
    let mut unread = BTreeSet::new();
    while let Some(namespace) = open.pop() {
        if state.stored.get(&namespace).is_some_and(|stored| !stored.is_hidden) || unread.contains(&namespace) {
            continue;
        }
        find(source, state, &namespace).await?;
        for parent in state.family.parents(&namespace).to_vec() {
            if find(source, state, &parent).await? {
                open.push(parent);
            }
        }
        unread.insert(namespace);
    }
    let unread = Vec::from_iter(unread);
    let read = read_entries(source, state, &unread).await;
    if read.is_err() {
        unread.iter().for_each(|namespace| _ = state.stored.remove(namespace));
    }
    read
}

async fn read_entries<S: Source>(source: &S, state: &mut State, unread: &[String]) -> Result<(), S::Error> {
    for part in unread.chunks(READS_MAX) {
        let reads = Vec::from_iter(part.iter().map(|namespace| source.entries(namespace, "", false)));
        let lists = try_join_all(reads).await?;
        let stored = source.compute(move || Vec::from_iter(lists.into_iter().map(Stored::from))).await;
        state.stored.extend(part.iter().cloned().zip(stored));
    }
    for namespace in unread {
        if state.hidden_parents(namespace).next().is_some() {
            let effective = source.entries(namespace, "", true).await?;
            state.add_hidden(namespace, effective.entries);
        }
    }
    Ok(())
}

/// Those of these entries that are masked secrets.
fn masked<'a>(state: &State, names: impl Iterator<Item = (&'a str, &'a str)>) -> Vec<(String, String)> {
    let secrets = names.filter(|(namespace, key)| state.own(namespace, key).is_some_and(|entry| entry.masked));
    secrets.map(|(namespace, key)| (namespace.to_owned(), key.to_owned())).collect()
}

/// Reads the secrets that a plan would set, if the caller may. The others count as different from any value, so a plan
/// tells nothing about a guess.
async fn reveal<S: Source>(source: &S, state: &mut State, names: Vec<(String, String)>) -> Result<(), S::Error> {
    for (namespace, key) in names {
        let Some(stored) = state.stored.get_mut(&namespace) else { continue };
        match source.secret(&namespace, &key, &stored.revision).await {
            Err(error) if S::is_forbidden(&error) => {}
            found => stored.entries.extend(found?.map(|entry| (key, entry))),
        }
    }
    Ok(())
}

/// Gives the steps that copy a secret its plain text. One that the caller may not read is a problem.
async fn copy_secrets<S: Source>(source: &S, state: &State, wanted: &mut Wanted, at: &str) -> Result<(), S::Error> {
    for mut step in std::mem::take(&mut wanted.steps) {
        if let Some((origin, new)) = step.origin.as_ref().filter(|origin| origin.masked).zip(step.new.as_mut()) {
            let found = match source.secret(&origin.namespace, &origin.key, at).await {
                Err(error) if S::is_forbidden(&error) => None,
                found => found?,
            };
            let Some(entry) = found.filter(|entry| !entry.masked) else {
                let why = format!("your key may not read the secrets of {}", origin.namespace);
                wanted.notes.problems.push(step.note(kind::SECRET, why));
                continue;
            };
            // An old plain value is masked only while its entry is a secret, which may have been deleted since.
            let replaces_secret = state.effective(&step.namespace, &step.key).is_some_and(|it| it.secret);
            new.secret = (entry.secret || replaces_secret).then_some(true);
            new.value = entry.value;
        }
        wanted.steps.push(step);
    }
    Ok(())
}
