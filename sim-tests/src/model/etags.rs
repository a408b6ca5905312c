//! What the ETags of lists and files stand for. An ETag is opaque, so the first response with it tells that.
//!
//! Source: the guide on the REST API, "The ETag of a list changes with every write in the namespace".

use confman_core::base::LogId;

use super::reads::Reading;
use super::state::{Change, Cut, Id, revision};
use crate::lookup::Lookup;

/// The keys of a namespace in their order, each with the revision of its entry.
type Revisions = Vec<(String, Option<LogId>)>;

/// See the module.
#[derive(Default)]
pub struct Etags {
    /// By ETag and query: the request that first had it, and its entries.
    of_entries: Lookup<String, (String, Revisions)>,
    /// By ETag: the state of a list of namespaces.
    of_namespaces: Lookup<String, Cut>,
}

impl Reading<'_> {
    /// Checks that all states of a namespace with this ETag have the same entries. Those of the past are included,
    /// although their responses can differ: an old plain value is hidden once its entry is a secret.
    pub(super) fn check_etag(&mut self, namespace: &str, cut: &Cut) -> Result<(), String> {
        let Some(etag) = &self.told.etag else { return Ok(()) };
        let winners = self.state.winners(&self.sources(namespace, cut), cut).into_iter();
        let entries = Vec::from_iter(winners.filter_map(|(key, entry)| Some((key.to_owned(), revision(entry?)))));
        let key = format!("{etag} {namespace} {}", self.request.is_effective);
        let (first, known) =
            self.learned.etags.of_entries.entry(key).or_insert_with(|| (self.exchange.id.clone(), entries.clone()));
        let differing = entries.iter().filter(|it| known.binary_search(it).is_err());
        match differing.chain(known.iter().filter(|it| entries.binary_search(it).is_err())).next() {
            Some((key, _)) => Err(format!("its ETag {etag} is also that of {first}, in whose state {key} differs")),
            None => Ok(()),
        }
    }

    /// Remembers the state of a list of namespaces.
    pub(super) fn note_etag_of_namespaces(&mut self, cut: &Cut) {
        if let Some(etag) = &self.told.etag {
            self.learned.etags.of_namespaces.insert(etag.clone(), cut.clone());
        }
    }

    /// Checks a response without a body for a list of namespaces. The state of its ETag must be new enough.
    pub(super) fn check_etag_of_namespaces(&self, is_listed: impl Fn(&Id) -> bool) -> Result<(), String> {
        let known = self.told.etag.as_ref().and_then(|etag| self.learned.etags.of_namespaces.get(etag));
        let Some(cut) = known.filter(|_| self.request.cursor.is_none()) else { return Ok(()) };
        // The ETag is a hash of the items, so a namespace that came and went leaves it the same.
        let came_and_went = |id: &Id| self.state.row(id, cut).is_none() && self.can_be_deleted(id);
        self.check_fresh(cut, |it: &Change| is_listed(&it.id) && !came_and_went(&it.id))
    }

    /// Whether a row is absent from a state that is new enough for the request, and not newer than its response.
    fn can_be_deleted(&self, id: &Id) -> bool {
        let least = Cut::from_iter(self.bounds.iter().map(|bound| bound.version));
        let is_in_time = |it: &Change| !least.has(it.stamp.at) && it.stamp.asked <= self.exchange.ended();
        self.state.row(id, &least).is_none() || self.state.changes(id).any(|it| it.after.is_none() && is_in_time(it))
    }
}
