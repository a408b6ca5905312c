//! The reads that need an erased value. No other response of a node that has applied the erasure shows the value.

use std::borrow::Cow;

use confman_core::base::{GroupId, LogId};
use serde_json::Value;

use super::{Applied, Erased, name_of};
use crate::model::reads::Reading;
use crate::model::request::{Moment, Read};
use crate::model::state::{Cut, Id, revision, text};
use crate::model::{Exchange, Model};

impl Reading<'_> {
    /// The erasures that the node had applied when it read.
    pub(in crate::model) fn applied(&self) -> Applied {
        // The version of a watch is its last position. It has read its events before that.
        let is_position = matches!(self.read(), Some(Read::Watch { .. }));
        let own = self.told.version.filter(|_| !is_position);
        let versions = self.bounds.iter().map(|bound| bound.version).chain(own);
        Applied { least: Cut::from_iter(versions), until: self.exchange.ended() }
    }

    fn read(&self) -> Option<&Read> {
        if let crate::model::Op::Read(read) = &self.request.op { Some(read) } else { None }
    }

    /// Whether the value of an entry was erased for this read. `is_hidden` decides if the erasure came during the read.
    pub(in crate::model) fn is_erased(&self, entry: &Value, is_hidden: impl Fn() -> bool) -> bool {
        if self.state.erasure_of(entry).is_none() {
            return false;
        }
        match self.state.erased(entry, &self.applied()) {
            Erased::No => false,
            Erased::Maybe => is_hidden(),
            Erased::Yes => true,
        }
    }

    /// Whether it shows an erased value as a secret. So do lists and diffs that want no values of secrets.
    pub(in crate::model) fn masks_erased(&self) -> bool {
        let has_many = matches!(self.read(), Some(Read::List { .. } | Read::Diff { .. } | Read::Comparison(_)));
        has_many && self.request.is_masked
    }

    /// Replaces an erased value with one that no response has. A client may keep the copy that it has.
    pub(in crate::model) fn unless_erased<'v>(&self, mut entry: Cow<'v, Value>) -> Cow<'v, Value> {
        if self.masks_erased() {
            if self.is_erased(&entry, || self.has_as_secret(&entry)) {
                entry.to_mut()["secret"] = true.into();
            }
        } else if self.told.status == 200 && self.is_erased(&entry, || false) {
            let value = format!("the value of {} is erased, so the status must be 410", text(&entry["revision"]));
            let entry = entry.to_mut();
            entry["value"] = value.into();
            entry["secret"] = Value::Null;
        }
        entry
    }

    /// Fails if a successful response has needed one of these values, and the node had erased it.
    pub(in crate::model) fn check_not_erased<'v>(
        &self,
        entries: impl IntoIterator<Item = &'v Value>,
    ) -> Result<(), String> {
        match entries.into_iter().find(|entry| self.told.status == 200 && self.is_erased(entry, || false)) {
            Some(entry) => Err(format!("it needs the erased value of {} at {}", entry["key"], entry["revision"])),
            None => Ok(()),
        }
    }

    /// Whether a problem is about an erased value. Fails unless the read needs that value.
    pub(in crate::model) fn is_refused_for_erasure(&self, read: &Read, problem: &Value) -> Result<bool, String> {
        let applied = self.applied();
        let erased = self.state.erased_entries().filter(|(entry, _)| self.state.erased(entry, &applied) != Erased::No);
        let mut erased = erased.map(|(entry, _)| entry);
        let Some(name) = problem["erased"].as_str() else {
            return Ok(self.request.is_head && erased.any(|entry| self.needs(read, entry)));
        };
        let oldest: LogId = text(&problem["oldest"]).parse().map_err(|_| "it must name the revision of the value")?;
        // An effective watch names the revision that uncovers the value.
        let is_named = |entry: &&Value| match read {
            Read::Watch { .. } if self.request.is_effective => self.is_current_at(entry, oldest.index.0),
            _ => revision(entry) == Some(oldest),
        };
        let named = erased.filter(is_named).find(|entry| Id::Entry(name_of(entry)).to_string() == name);
        let entry = named.ok_or_else(|| format!("the value of {name} at {oldest} is not erased"))?;
        if !self.needs(read, entry) {
            return Err(format!("it does not need the value of {name} at {oldest}"));
        }
        if let Read::Watch { namespace, prefix, from } = read {
            self.check_nothing_lost(namespace.as_deref(), prefix, from, entry, oldest)?;
        }
        Ok(true)
    }

    fn is_current_at(&self, entry: &Value, index: u64) -> bool {
        let replaced = self.state.successor(entry).map_or(u64::MAX, |it| it.stamp.at.index.0);
        revision(entry).is_some_and(|written| (written.index.0..replaced).contains(&index))
    }

    /// Whether a read can come to this revision of an entry.
    fn needs(&self, read: &Read, entry: &Value) -> bool {
        let (of, key) = name_of(entry);
        let group = self.logs.owner(&of);
        // A reference can name any entry that a namespace inherits.
        let resolves = self.request.resolves;
        let inherits = self.request.is_effective || resolves || matches!(read, Read::Plan(_));
        let is_source = |namespace: &str| namespace == of || inherits;
        let has = |namespace: &str, at: Option<&Moment>| is_source(namespace) && self.is_in_state(entry, group, at);
        match read {
            _ if self.masks_erased() => false,
            Read::Entry { name, at, .. } => (name.1 == key || resolves) && has(&name.0, at.as_ref()),
            Read::List { filter, .. } | Read::File(filter, _) => {
                (key.starts_with(&filter.prefix) || resolves) && has(&filter.namespace, filter.at.as_ref())
            }
            Read::Diff { namespace, from, to } => has(namespace, Some(from)) || has(namespace, to.as_ref()),
            Read::Comparison(sides) => sides.iter().any(|(namespace, at)| has(namespace, at.as_ref())),
            Read::Poll { namespace, prefix, .. } => (key.starts_with(prefix) || resolves) && has(namespace, None),
            Read::Plan(wish) => has(&wish.namespace, wish.moment()) || has(&wish.namespace, None),
            Read::Watch { namespace: Some(namespace), prefix, .. } => key.starts_with(prefix) && is_source(namespace),
            Read::Watch { prefix, .. } => key.starts_with(prefix) && self.caller.reads(&of),
            _ => false,
        }
    }

    /// Whether the state at a moment has this revision. Without a moment, it is any state that is new enough.
    fn is_in_state(&self, entry: &Value, group: GroupId, at: Option<&Moment>) -> bool {
        match (at, self.continued()) {
            (Some(moment), _) => self.index_of(group, moment).is_some_and(|index| self.is_current_at(entry, index)),
            (None, Some(page)) => [page.from, page.cut].iter().any(|cut| self.is_current_at(entry, cut.index(group))),
            (None, None) => {
                let least = Cut::from_iter(self.bounds.iter().map(|bound| bound.version));
                self.state.successor(entry).is_some_and(|it| !least.has(it.stamp.at))
            }
        }
    }

    /// A client continues from `oldest`, so the watch must have sent all changes before it.
    fn check_nothing_lost(
        &self,
        namespace: Option<&str>,
        prefix: &str,
        from: &[LogId],
        entry: &Value,
        oldest: LogId,
    ) -> Result<(), String> {
        let group = self.logs.owner(text(&entry["namespace"]));
        let next = crate::model::versions(text(&self.told.body["next"]));
        let position = if next.is_empty() { from } else { &next };
        let Some(begin) = self.index_of_position(position, group) else { return Ok(()) };
        if begin >= oldest.index.0 {
            return Err(format!("its position is not before {oldest}"));
        }
        match self.watched(namespace, prefix, group, (begin, oldest.index.0 - 1)).first() {
            Some(lost) => Err(format!("it lacks {}, which is lost if it continues from {oldest}", lost.at)),
            None => Ok(()),
        }
    }
}

impl Model {
    /// Whether group 0 was being split at some time of a request. It then refuses an erasure in any group.
    pub(in crate::model) fn may_meet_a_split(&self, exchange: &Exchange) -> bool {
        let least = self.shown.before(None, exchange.began).find(|version| version.group() == GroupId::MAIN);
        self.executions.splitting.iter().any(|(at, seen)| Some(*at) >= least && *seen <= exchange.ended())
    }

    /// Whether a value in one of these states was erased before a response. Such a read of Spring or Consul fails.
    pub(in crate::model) fn has_erased_value<'a>(
        &self,
        entries: impl IntoIterator<Item = &'a Value>,
        exchange: &Exchange,
    ) -> Erased {
        let least = Cut::from_iter(self.shown.before(exchange.node, exchange.began));
        let applied = Applied { least, until: exchange.ended() };
        entries.into_iter().map(|entry| self.state.erased(entry, &applied)).max().unwrap_or(Erased::No)
    }
}
