//! The state in memory that the scripts run against.

use super::*;

/// The state as plain maps: a simple, independent [`View`].
#[derive(Default)]
pub(super) struct State {
    pub keys: BTreeMap<(Namespace, Key), KeyState>,
    /// All states of all keys.
    pub history: Vec<KeyState>,
    pub namespaces: BTreeMap<Namespace, NamespaceRecord>,
    pub log_time: WallTime,
    pub steady_time: SteadyTime,
    pub audit_head: Option<ChainHash>,
    pub last_term: Option<Term>,
    pub cursor_key: Option<CursorKey>,
    pub floor: Option<LogId>,
    pub receipts: BTreeMap<(String, IdempotencyKey), Receipt>,
    /// The index of receipts by time.
    pub places: BTreeMap<(SteadyTime, LogIndex), ReceiptPlace>,
    pub receipts_from: Option<SteadyTime>,
    pub level: Option<Level>,
    pub api_keys: BTreeMap<ApiKeyName, ApiKeyState>,
    pub quotas: BTreeMap<Namespace, QuotaState>,
    pub registry: Arc<Registry>,
    /// The resources by their kind and name.
    pub resources: BTreeMap<(u8, String), Record>,
    pub restored: Option<LogIndex>,
}

impl View for State {
    type Error = Infallible;

    fn key(&self, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, Infallible> {
        Ok(self.keys.get(&(namespace.clone(), key.clone())).cloned())
    }
    fn key_at(&self, namespace: &Namespace, key: &Key, revision: LogId) -> Result<Option<KeyState>, Infallible> {
        let is_of_key = |state: &KeyState| names(state) == (namespace, key);
        Ok(self.history.iter().find(|state| state.revision() == revision && is_of_key(state)).cloned())
    }
    fn previous_state(&self, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, Infallible> {
        Ok(self.history.iter().filter(|state| names(state) == (namespace, key)).nth_back(1).cloned())
    }
    fn namespace(&self, namespace: &Namespace) -> Result<Option<NamespaceRecord>, Infallible> {
        Ok(self.namespaces.get(namespace).cloned())
    }
    fn api_key(&self, name: &ApiKeyName) -> Result<Option<ApiKeyState>, Infallible> {
        Ok(self.api_keys.get(name).cloned())
    }
    fn quota(&self, prefix: &Namespace) -> Result<Option<QuotaState>, Infallible> {
        Ok(self.quotas.get(prefix).cloned())
    }
    fn usage(&self, prefix: &Namespace) -> Result<Usage, Infallible> {
        let mut used = Usage::default();
        for state in self.keys.values() {
            if let KeyState::Live(entry) = state
                && entry.namespace.with_parents().any(|parent| parent == *prefix)
            {
                used.count(entry.content.value.len());
            }
        }
        Ok(used)
    }
    fn resource(&self, kind: u8, name: &str) -> Result<Option<Record>, Infallible> {
        Ok(self.resources.get(&(kind, name.to_owned())).cloned())
    }
    fn resources_named(&self, kind: u8, prefix: &str, limit: usize) -> Result<Vec<Record>, Infallible> {
        let is_wanted = |record: &&Record| record.id.kind == kind && record.id.name.starts_with(prefix);
        Ok(self.resources.values().filter(is_wanted).take(limit).cloned().collect())
    }
    fn restored(&self) -> Option<LogIndex> {
        self.restored
    }
    fn group(&self) -> GroupId {
        GroupId::MAIN
    }
    fn registry(&self) -> &Registry {
        &self.registry
    }
    fn membership(&self) -> Result<Option<(LogId, Bytes)>, Infallible> {
        Ok(None)
    }
    fn floor(&self) -> Option<LogId> {
        self.floor
    }
    fn log_time(&self) -> WallTime {
        self.log_time
    }
    fn steady_time(&self) -> SteadyTime {
        self.steady_time
    }
    fn level(&self) -> Level {
        self.level.unwrap_or_default()
    }
    fn audit_head(&self) -> ChainHash {
        self.audit_head.unwrap_or(CHAIN_START)
    }
    fn last_term(&self) -> Option<Term> {
        self.last_term
    }
    fn cursor_key(&self) -> Option<CursorKey> {
        self.cursor_key
    }
    fn receipt(&self, principal: &str, key: &IdempotencyKey) -> Result<Option<Receipt>, Infallible> {
        Ok(self.receipts.get(&(principal.to_owned(), key.clone())).cloned())
    }
    fn receipts_from(&self) -> Option<SteadyTime> {
        self.receipts_from
    }
    fn oldest_receipts(&self, from: SteadyTime, limit: usize) -> Result<Vec<ReceiptPlace>, Infallible> {
        Ok(self.places.range((from, LogIndex(0))..).take(limit).map(|(_, place)| place.clone()).collect())
    }
}

impl State {
    pub fn take(&mut self, at: LogId, effects: Effects) -> Outcome {
        for change in effects.changes {
            if let Change::Key { state, .. } = &change {
                self.history.push(state.clone());
            }
            match change {
                Change::Key { state: KeyState::Live(entry), .. } => {
                    self.keys.insert((entry.namespace.clone(), entry.key.clone()), KeyState::Live(entry));
                }
                Change::Key { state: KeyState::Deleted(gone), .. } => {
                    self.keys.insert((gone.namespace.clone(), gone.key.clone()), KeyState::Deleted(gone));
                }
                Change::Namespace { record, .. } => drop(self.namespaces.insert(record.path().clone(), record)),
                Change::Term { .. } => {}
                Change::CursorKey(key) => self.cursor_key = Some(key),
                Change::Level { level, .. } => self.level = Some(level),
                Change::Receipt { principal, key, receipt } => {
                    let (since, revision) = (receipt.since, receipt.revision);
                    self.receipts.insert((principal.clone(), key.clone()), receipt);
                    self.places.insert((since, revision.index), ReceiptPlace { since, revision, principal, key });
                }
                Change::ApiKey(key) => drop(self.api_keys.insert(key.name.clone(), key)),
                Change::RevokeApiKey(name) => drop(self.api_keys.remove(&name)),
                Change::Quota(quota) => drop(self.quotas.insert(quota.prefix.clone(), quota)),
                Change::Registry(registry) => self.registry = registry.clone(),
                Change::Sweep => {}
                Change::Resource(record) => {
                    drop(self.resources.insert((record.id.kind, record.id.name.clone()), record))
                }
                Change::DeleteResource(id) => drop(self.resources.remove(&(id.kind, id.name))),
                Change::DeleteQuota(prefix) => drop(self.quotas.remove(&prefix)),
                Change::Forget(place) => {
                    self.receipts.remove(&(place.principal, place.key));
                    self.places.remove(&(place.since, place.revision.index));
                }
                Change::Trim { floor } => {
                    assert!(self.floor <= Some(floor) && floor.index < at.index);
                    self.floor = Some(floor);
                    // Trims everything at once. The states that were current at the floor stay, and all later ones.
                    let all = self.history.clone();
                    let is_superseded = |old: &KeyState| {
                        let same = |new: &&KeyState| names(new) == names(old) && new.revision() > old.revision();
                        all.iter().find(same).is_some_and(|next| next.revision().index <= floor.index)
                    };
                    self.history.retain(|state| !is_superseded(state));
                }
            }
        }
        for event in effects.events {
            assert_eq!(event.previous_hash, self.audit_head());
            assert_eq!(event.hash, event.chained_hash());
            self.audit_head = Some(event.hash);
        }
        self.log_time = effects.log_time;
        self.steady_time = effects.steady_time;
        self.receipts_from = effects.receipts_from;
        assert_eq!(self.receipts.len(), self.places.len());
        let oldest = self.places.keys().next().map(|(since, _)| *since);
        assert!(oldest.is_none() || (self.receipts_from.is_some() && self.receipts_from <= oldest));
        self.last_term = Some(at.term);
        effects.outcome
    }
}

fn names(state: &KeyState) -> (&Namespace, &Key) {
    match state {
        KeyState::Live(entry) => (&entry.namespace, &entry.key),
        KeyState::Deleted(gone) => (&gone.namespace, &gone.key),
    }
}
