//! The responses to reads of an entry, and of a list of entries.

use std::borrow::Cow;

use serde_json::Value;

use super::Expected;
use super::environments::shown;
use super::pages::{Item, Place, Position, pages_may_end_early};
use super::reads::Reading;
use super::references::Resolved;
use super::request::{Filter, Name, Read};
use super::state::{Cut, Id, text};

impl<'a> Reading<'a> {
    pub(super) fn check_entry(&mut self, (namespace, key): &Name, is_raw: bool, cut: &Cut) -> Result<(), String> {
        let Some(stored) = self.state.winner(&self.sources(namespace, cut), key, cut) else {
            return self.check_all(&Expected::absent());
        };
        let resolved = self.resolved(namespace, &[stored], cut);
        if self.reports_unresolved(&resolved) {
            return Ok(());
        }
        resolved[0].must_succeed()?;
        let row = self.concealed_resolved(&resolved[0]);
        let Some(entry) = self.seen(&row, namespace) else {
            return self.check_all(&Expected::problem(403, "forbidden"));
        };
        let entry = resolved[0].with_secrecy(entry, self.request.is_masked);
        if is_raw && entry["value"].is_null() {
            return self.check_status(400);
        }
        self.check_tagged(Some(&entry), |it| if is_raw { &it["value"] } else { it })?;
        // A resolved value can change while its revision does not.
        if self.request.resolves && !entry["value"].is_null() { self.keep_copy(&entry["value"]) } else { Ok(()) }
    }

    pub(super) fn check_list(
        &mut self,
        filter: &Filter,
        fields: Option<&str>,
        position: Position,
    ) -> Result<(), String> {
        let cut = position.cut.clone();
        let stored = self.selected(filter, &cut);
        let stored = stored.get(position.next..).unwrap_or_default();
        // Only the entries of this page can fail it.
        let (own, later) = stored.split_at(stored.len().min(self.request.limit));
        let mut entries = self.resolved(&filter.namespace, own, &cut);
        if self.reports_broken(&entries) {
            return Ok(());
        }
        self.check_condition()?;
        self.check_named("revision", self.logs.owner(&filter.namespace), &cut)?;
        self.check_etag(&filter.namespace, &cut)?;
        let ancestors = self.sources(&filter.namespace, &cut).split_off(1);
        let ancestors = Value::from((ancestors.len() > 1).then_some(ancestors));
        if self.told.body["items"].is_array() && self.told.body["ancestors"] != ancestors {
            return Err(format!("its ancestors must be {ancestors}"));
        }
        // A page can end early. It has its first entry, unless it has skipped many rows.
        let count = (self.told.items().len() + self.withheld().len()).max(usize::from(!pages_may_end_early()));
        entries.iter().take(count).filter(|it| !it.may_be_withheld).try_for_each(Resolved::must_succeed)?;

        entries.extend(later.iter().take(1).map(|entry| Resolved::stored(entry)));
        let items = entries.iter().zip(position.next..).map(|(it, number)| self.item(number, it, filter, fields));
        let items = Vec::from_iter(items);
        self.check_page(position, items.into_iter())
    }

    pub(super) fn withheld(&self) -> &[Value] {
        self.told.body["withheld"].as_array().map_or(&[], Vec::as_slice)
    }

    fn item<'v>(&self, number: usize, resolved: &'v Resolved<'_>, filter: &Filter, fields: Option<&str>) -> Item<'v> {
        let is_masked = self.request.is_masked || fields.is_some_and(|it| !it.contains("value"));
        let entry = self.concealed_resolved(resolved);
        let is_named = self.withheld().contains(&entry["key"]);
        let lacks_a_source = resolved.may_be_withheld && (is_named || !resolved.may_succeed);
        if lacks_a_source || !is_masked && !self.caller.may_see(&entry) {
            return Item::of_key(number, resolved.key(), Place::Withheld);
        }
        let entry = match entry {
            Cow::Borrowed(entry) => shown(entry, &filter.namespace, is_masked),
            Cow::Owned(entry) => Cow::Owned(shown(&entry, &filter.namespace, is_masked).into_owned()),
        };
        let entry = resolved.with_secrecy(entry, is_masked);
        match fields {
            Some(fields) => Item::new(number, Cow::Owned(only(&entry, fields))),
            None => Item::new(number, entry),
        }
    }

    /// The entries of a list or a file.
    pub(super) fn selected<'c>(&self, filter: &Filter, cut: &'c Cut) -> Vec<&'c Value>
    where
        'a: 'c,
    {
        let winners = self.state.winners(&self.sources(&filter.namespace, cut), cut);
        let matching = winners.into_iter().filter_map(|(key, entry)| {
            let entry = entry?;
            let has = |label: &String| match label.split_once(':') {
                Some((name, value)) => entry["labels"][name] == value,
                None => !entry["labels"][label].is_null(),
            };
            let has_type = filter.value_type.as_ref().is_none_or(|wanted| entry["type"] == *wanted);
            (key.starts_with(&filter.prefix) && has_type && filter.labels.iter().all(has)).then_some(entry)
        });
        matching.collect()
    }

    /// Whether the response must say that the namespace of a request with `required` does not exist. A node looks for
    /// it before and after it reads the entries, so another refusal of the entries is right too.
    pub(super) fn lacks_required_namespace(&self, applied: &Cut) -> bool {
        if !self.request.needs_namespace || self.request.cursor.is_some() {
            return false;
        }
        let id = Id::Namespace(self.request.op.namespaces()[0].to_owned());
        let is_other_refusal = [400, 403, 413, 422].contains(&self.told.status.as_u16());
        self.state.row(&id, applied).is_none() && !is_other_refusal
    }

    /// The items of a page with the values that are stored. The limit of its size is for those.
    pub(super) fn stored_items(&self, position: &Position) -> Cow<'a, [Value]> {
        let mut items = Cow::Borrowed(self.told.items());
        let Read::List { filter, .. } = &position.read else { return items };
        if self.request.resolves {
            let stored = self.state.effective(&filter.namespace, &position.cut);
            for item in items.to_mut().iter_mut().filter(|item| item["value"].is_string()) {
                item["value"] = stored.get(text(&item["key"])).map(|entry| entry["value"].clone()).into();
            }
        }
        items
    }
}

fn only(entry: &Value, fields: &str) -> Value {
    fields.split(',').map(|field| (field, entry[field].clone())).collect()
}
