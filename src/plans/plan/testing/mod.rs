//! Plans on a model of a cluster, which resolves inheritance and applies writes on its own.

#[cfg(test)]
mod cases;
#[cfg(test)]
mod properties;
#[cfg(test)]
mod round_trip;
#[cfg(test)]
mod scale;
#[cfg(test)]
mod warnings;

use std::collections::BTreeMap;

use confman_core::base::LogId;
use confman_core::wire::{Labels, PlanPromotion, TxnOp, ValueType};
use futures_util::FutureExt;

use super::*;

#[derive(Clone, Debug, Default)]
pub struct Model {
    settings: BTreeMap<String, Settings>,
    entries: BTreeMap<(String, String), Entry>,
    /// The entries at the revision `then`.
    then: BTreeMap<(String, String), Entry>,
    revision: u64,
    /// The namespaces that the caller may not read.
    hidden: Vec<&'static str>,
    hides_secrets: bool,
    /// The namespaces whose entries exceed the budget of a plan.
    over_budget: Vec<&'static str>,
}

#[derive(Debug)]
pub struct Forbidden;

fn masked(entry: &Entry) -> Entry {
    let value = if entry.secret { String::new() } else { entry.value.clone() };
    Entry { value, masked: entry.secret, ..entry.clone() }
}

/// See [`Model::put`].
fn new_value(value: &str) -> NewValue {
    let labels = value.starts_with('#').then(|| Labels::from([("promote".to_owned(), "never".to_owned())]));
    let value_type = if value.parse::<u32>().is_ok() { ValueType::Number } else { ValueType::String };
    let (secret, value) = (value.starts_with('!').then_some(true), value.trim_start_matches(['!', '#']).to_owned());
    NewValue { value, value_type, keeps_type: false, labels, secret }
}

impl Source for Model {
    type Error = Forbidden;

    async fn namespaces(&self) -> Result<Option<Vec<Namespace>>, Forbidden> {
        Ok(Some(self.settings.keys().filter_map(|path| self.readable(path)).collect()))
    }

    async fn relatives(&self, named: &[String]) -> Result<Vec<Namespace>, Forbidden> {
        let all = self.namespaces().await?.unwrap_or_default();
        Ok(Excerpt::of_family(all, &named.iter().map(String::as_str).collect()).namespaces)
    }

    async fn namespace(&self, path: &str) -> Result<Option<Namespace>, Forbidden> {
        Ok(self.readable(path))
    }

    async fn entries(&self, namespace: &str, at: &str, is_effective: bool) -> Result<Listed, Forbidden> {
        if self.hidden.contains(&namespace) || self.over_budget.contains(&namespace) {
            return Err(Forbidden);
        }
        let stored = if at == "then" { &self.then } else { &self.entries };
        let entries = match is_effective {
            true => self.effective(namespace).values().map(|entry| masked(entry).inherited_by(namespace)).collect(),
            false => stored.values().filter(|entry| entry.namespace == namespace).map(masked).collect(),
        };
        Ok(Listed { entries, revision: at.to_owned() })
    }

    async fn secret(&self, namespace: &str, key: &str, at: &str) -> Result<Option<Entry>, Forbidden> {
        let stored = if at == "then" { &self.then } else { &self.entries };
        if self.hides_secrets { Err(Forbidden) } else { Ok(stored.get(&(namespace.into(), key.into())).cloned()) }
    }

    async fn events(&self, _: LogId) -> Result<Events, Forbidden> {
        Ok(Events::default())
    }

    async fn series(&self, _: &AuditEvent) -> Result<Vec<LogId>, Forbidden> {
        Ok(Vec::new())
    }

    async fn live_since(&self, _: &str) -> Result<Option<LogId>, Forbidden> {
        Ok(None)
    }

    fn is_over_budget(_: &Forbidden) -> bool {
        true
    }

    fn is_compacted(_: &Forbidden) -> bool {
        false
    }

    fn is_erased(_: &Forbidden) -> bool {
        false
    }

    fn is_forbidden(_: &Forbidden) -> bool {
        true
    }

    async fn compute<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        work()
    }
}

impl Model {
    fn readable(&self, path: &str) -> Option<Namespace> {
        let Settings { description, parents } =
            self.settings.get(path).filter(|_| !self.hidden.contains(&path))?.clone();
        let none = String::new;
        Some(Namespace {
            path: path.to_owned(),
            description,
            parents,
            owner: none(),
            created_at: none(),
            revision: none(),
        })
    }

    fn effective(&self, namespace: &str) -> BTreeMap<String, Entry> {
        let parents = self.settings.get(namespace).into_iter().flat_map(|settings| settings.parents.iter().rev());
        let own = self.entries.values().filter(|entry| entry.namespace == namespace);
        parents.flat_map(|parent| self.effective(parent)).chain(own.map(|it| (it.key.clone(), it.clone()))).collect()
    }

    pub fn inherit(&mut self, namespace: &str, parents: &[&str]) -> &mut Model {
        let parents = Vec::from_iter(parents.iter().map(|parent| (*parent).to_owned()));
        parents.iter().for_each(|parent| _ = self.settings.entry(parent.clone()).or_default());
        self.settings.entry(namespace.to_owned()).or_default().parents = parents;
        self
    }

    /// Sets `namespace:key`. A value that begins with `!` is a secret, and one with `#` is never promoted.
    pub fn put(&mut self, name: &str, value: &str) -> &mut Model {
        let (namespace, key) = name.split_once(':').expect("a namespace and a key");
        self.apply(TxnOp::set(namespace.to_owned(), key.to_owned(), new_value(value)));
        self
    }

    fn apply(&mut self, op: TxnOp) {
        let (namespace, key, new) = op.into_new_value();
        let old = self.entries.remove(&(namespace.clone(), key.clone())).unwrap_or_default();
        let Some(NewValue { value, value_type, labels, secret, .. }) = new else { return };
        self.revision += 1;
        self.settings.entry(namespace.clone()).or_default();
        let (labels, secret) = (labels.or(old.labels).filter(|it| !it.is_empty()), old.secret || secret == Some(true));
        let (name, revision) = ((namespace.clone(), key.clone()), self.revision.to_string());
        self.entries
            .insert(name, Entry { namespace, key, value, value_type, labels, secret, revision, ..Entry::default() });
    }

    pub fn plan(&self, goal: Goal) -> Plan {
        make(self, goal, Pace::Atomic).now_or_never().expect("the model never waits").expect("a plan")
    }

    /// The states after each operation of these writes.
    #[cfg(test)]
    fn run(&self, plan: &Plan, writes: &[Write]) -> Vec<Model> {
        let (mut now, mut states) = (self.clone(), Vec::new());
        for write in writes {
            match write {
                Write::Settings(namespace, new) => {
                    assert!(new.parents.iter().all(|parent| now.settings.contains_key(parent)), "a parent must exist");
                    now.settings.insert(namespace.clone(), new.clone());
                    states.push(now.clone());
                }
                Write::Entries(batch) => {
                    let txn = plan.transaction(batch);
                    for it in txn.compare {
                        assert_eq!(
                            now.entries.get(&(it.namespace, it.key)).map(|it| &it.revision),
                            it.revision.as_ref()
                        );
                    }
                    for op in txn.ops {
                        now.apply(op);
                        states.push(now.clone());
                    }
                }
            }
        }
        states
    }
}

pub fn file(namespace: &str, text: &str, options: FileOptions) -> File {
    let options = FileOptions { name: Some("a.yaml".into()), namespace: Some(namespace.to_owned()), ..options };
    File::read(text.as_bytes(), options).unwrap_or_else(|unreadable| panic!("{}\n{text}", unreadable.what))
}

/// Files as `apply --prune` reads them.
pub fn folder(files: &[(&str, &str)]) -> Goal {
    let options = FileOptions { prune: true, is_tracked: true, ..FileOptions::default() };
    Goal::Files(files.iter().map(|(namespace, text)| file(namespace, text, options.clone())).collect())
}

pub fn promotion(from: &str, to: &str, named: &[&str]) -> Goal {
    let keys = Vec::from_iter(named.iter().map(|key| (*key).to_owned()));
    Goal::Promotion(to.to_owned(), PlanPromotion { from: from.to_owned(), secrets: keys.clone(), keys, prune: true })
}
