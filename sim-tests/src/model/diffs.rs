//! The differences between two states of a namespace, or between two namespaces.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::environments::is_secret;
use super::pages::{Item, Place, Position};
use super::patches;
use super::pattern::any;
use super::reads::Reading;
use super::request::{Moment, Read};
use super::state::{Cut, text};

impl<'a> Reading<'a> {
    pub(super) fn check_comparison(
        &mut self,
        read: &Read,
        sides: &[(String, Option<Moment>); 2],
    ) -> Result<(), String> {
        self.check_status(200)?;
        let position = match self.continued() {
            _ if self.request.is_head => return Ok(()),
            Some(position) => position,
            None => Position {
                read: read.clone(),
                from: self.side("from", &sides[0])?,
                cut: self.side("to", &sides[1])?,
                next: 0,
                passed: 0,
            },
        };
        let [(one, from), (other, to)] = sides;
        let is_together = from.is_none() && to.is_none() && self.logs.owner(one) == self.logs.owner(other);
        if is_together && position.from.0 != position.cut.0 {
            return Err("it must compare the namespaces at one revision".to_owned());
        }
        self.check_differences([one, other], position)
    }

    /// The state of one side: that of its moment, or else the one that this member of the response names.
    fn side(&self, member: &str, (namespace, moment): &(String, Option<Moment>)) -> Result<Cut, String> {
        let group = self.logs.owner(namespace);
        let named = text(&self.told.body[member]).parse().map_err(|_| format!("{member} must be a revision"))?;
        let index = match moment {
            Some(moment) => self.index_of(group, moment).ok_or("it must be refused, because it names another group")?,
            None => self.fresh_index(group, named)?,
        };
        Ok(self.logs.cut(group, index))
    }

    pub(super) fn check_differences(&mut self, namespaces: [&str; 2], position: Position) -> Result<(), String> {
        let (state, cuts) = (self.state, [position.from.clone(), position.cut.clone()]);
        self.check_status(200)?;
        self.check_named("from", self.logs.owner(namespaces[0]), &cuts[0])?;
        self.check_named("to", self.logs.owner(namespaces[1]), &cuts[1])?;
        let [before, after] = [0, 1].map(|n| state.winners(&self.sources(namespaces[n], &cuts[n]), &cuts[n]));
        let keys = BTreeSet::from_iter(before.keys().chain(after.keys()));
        let items = Vec::from_iter(keys.into_iter().enumerate().skip(position.next).filter_map(|(number, key)| {
            let [old, new] = [&before, &after].map(|all| all.get(key).copied().flatten());
            let item = self.difference(number, (namespaces, key), old, new)?;
            // Two equal values differ once one of them reads as a secret.
            Some(if number < position.passed { Item::of_key(number, key, Place::Unknown) } else { item })
        }));
        self.check_page(position, items.into_iter())?;
        self.told.items().iter().try_for_each(patches::check)
    }

    /// The item of a diff, if there is one.
    fn difference(
        &self,
        number: usize,
        (namespaces, key): ([&str; 2], &str),
        before: Option<&Value>,
        after: Option<&Value>,
    ) -> Option<Item<'a>> {
        let [before, after] = [before, after].map(|entry| entry.map(|entry| self.concealed(entry)));
        let (before, after) = (before.as_deref(), after.as_deref());
        let change = match (before, after) {
            _ if before == after => return None,
            (None, _) => "added",
            (_, None) => "removed",
            (Some(old), Some(new)) if ["value", "type", "labels", "secret"].iter().all(|it| old[it] == new[it]) => {
                return is_secret(old).then(|| Item::of_key(number, key, Place::Unknown));
            }
            _ => "changed",
        };
        let seen = |entry: Option<&Value>, namespace| {
            entry.map_or(Some(Value::Null), |it| Some(self.seen(it, namespace)?.into_owned()))
        };
        let Some((before, after)) = seen(before, namespaces[0]).zip(seen(after, namespaces[1])) else {
            return Some(Item::of_key(number, key, Place::Withheld));
        };
        // The patch has a check of its own.
        let item = json!({ "change": change, "key": key, "before": before, "after": after, "patch": any() });
        Some(Item::new(number, Cow::Owned(item)))
    }
}
