//! The pages of lists, and the ETags of lists.

use std::borrow::Cow;

use confman_core::base::limits::PAGE_ITEMS_BYTES;
use serde_json::{Value, json};

use super::environments::is_secret;
use super::reads::Reading;
use super::request::{Op, Read};
use super::state::Cut;
use crate::exemptions::Exemption;
use crate::lookup::Lookup;

/// What each cursor of a response stands for, by its text and principal.
pub type Cursors = Lookup<(String, String), Vec<Position>>;
/// The last complete list of each request, with its ETag.
pub type Copies = Lookup<String, (String, Value)>;

/// Where a list continues.
#[derive(Clone)]
pub struct Position {
    pub read: Read,
    /// The state that all pages show.
    pub cut: Cut,
    /// The first state of a diff.
    pub from: Cut,
    /// The number of the next candidate.
    pub next: usize,
    /// The page before may have passed the candidates up to this one, because none of them was an item then.
    pub passed: usize,
}

/// An item that a list may have.
pub struct Item<'a> {
    /// Its number among the candidates.
    pub number: usize,
    pub json: Cow<'a, Value>,
    pub place: Place,
}

/// Where a page has an item.
#[derive(Clone, Copy, PartialEq)]
pub enum Place {
    Items,
    /// Only its key, in `withheld`.
    Withheld,
    /// In either, or nowhere: two encrypted values with the same plain text may differ.
    Unknown,
}

impl<'a> Item<'a> {
    pub fn new(number: usize, json: Cow<'a, Value>) -> Item<'a> {
        Item { number, json, place: Place::Items }
    }

    /// An item of which only the key is known.
    pub fn of_key(number: usize, key: &str, place: Place) -> Item<'a> {
        Item { place, ..Item::new(number, Cow::Owned(json!({ "key": key }))) }
    }
}

/// A page ends early, even without items, after it has skipped many rows. A run has that many only if the limit is low.
pub fn pages_may_end_early() -> bool {
    confman_core::base::limits::ROWS_PASSED.get() < 1_000
}

impl Reading<'_> {
    /// Where the cursor of the request continues, if it is one of this query.
    pub(super) fn continued(&self) -> Option<Position> {
        // Two spellings of one query get the same cursor.
        let positions = self.learned.cursors.get(&self.cursor_key(self.request.cursor.as_ref()?))?;
        positions.iter().rfind(|position| matches!(&self.request.op, Op::Read(read) if *read == position.read)).cloned()
    }

    fn cursor_key(&self, cursor: &str) -> (String, String) {
        (cursor.to_owned(), format!("{:?}", self.request.credential))
    }

    /// Checks that a page has the next items, and says correctly whether more follow.
    pub(super) fn check_page<'i>(
        &mut self,
        mut position: Position,
        items: impl Iterator<Item = Item<'i>>,
    ) -> Result<(), String> {
        let (told, limit) = (self.told, self.request.limit);
        let copy = match told.status.as_u16() {
            200 if !self.request.is_head => None,
            304 if let Some(copy) = self.copy() => Some(copy),
            _ => return Ok(()),
        };
        let (found, more) = match &copy {
            Some(copy) => (copy.as_array().map_or(&[][..], Vec::as_slice), false),
            None => (told.items(), told.next_cursor().is_some()),
        };
        let pagination = &told.body["pagination"];
        if copy.is_none() && (found.len() > limit || pagination["limit"] != limit || pagination["hasMore"] != more) {
            return Err(format!("a page with {} items cannot have {pagination}", found.len()));
        }
        // Only a low limit is worth the time: a drill checks the usual one. The items of a search are always small.
        if confman_core::base::limits::PAGE_ITEMS_BYTES.get() < 1 << 20 && !matches!(position.read, Read::Search(_)) {
            check_page_size(&self.stored_items(&position))?;
        }
        let mut items = items.filter(|item| copy.is_none() || item.place != Place::Withheld);
        let mut withheld = Vec::from_iter(told.body["withheld"].as_array().into_iter().flatten());
        let (is_empty, mut found) = (found.is_empty() && withheld.is_empty(), found.iter().enumerate().peekable());
        while let Some(left) = found.peek().map(|(_, item)| *item).or(withheld.first().copied()) {
            let item = items.next().ok_or_else(|| format!("the list must end before {left}"))?;
            let (key, count) = (&item.json["key"], withheld.len());
            withheld.retain(|named| item.place == Place::Items || *named != key);
            match item.place {
                Place::Items => {
                    let (n, found) = found.next().ok_or_else(|| format!("it lacks {}", super::brief(&item.json)))?;
                    self.learned.variables.check(format_args!("item {n}"), &item.json, found)?;
                }
                Place::Withheld if withheld.len() == count => return Err(format!("it must withhold {key}")),
                Place::Withheld => {}
                Place::Unknown => {
                    self.learned.excuses.grant(Exemption::EqualSecrets);
                    found.next_if(|(_, found)| found["key"] == *key);
                }
            }
            position.next = item.number + 1;
        }
        // Other lists also skip what their caller may not read, and what other groups have.
        let mut is_exact = matches!(position.read, Read::List { .. } | Read::Diff { .. } | Read::History(_));
        let next = items.inspect(|item| is_exact &= item.place != Place::Unknown).find(|it| it.place != Place::Unknown);
        position.passed = next.as_ref().map_or(usize::MAX, |item| item.number);
        match next {
            Some(item) if !more => return Err(format!("it lacks {}", super::brief(&item.json))),
            next if more && (next.is_none() || is_empty) && is_exact && !pages_may_end_early() => {
                return Err("the page says that more items follow, but it is empty or the last one".to_owned());
            }
            _ => {}
        }
        match told.next_cursor() {
            Some(cursor) => self.learned.cursors.entry(self.cursor_key(cursor)).or_default().push(position),
            None if copy.is_none() => self.keep_copy(&told.body["items"])?,
            None => {}
        }
        Ok(())
    }

    fn copy_key(&self) -> String {
        let request = self.request;
        let options = (request.limit, request.is_effective, request.is_masked, request.resolves, &request.layout);
        format!("{:?}", (&request.op, &request.credential, &request.cursor, options))
    }

    /// What the response "not modified" stands for.
    pub(super) fn copy(&self) -> Option<Value> {
        let (etag, copy) = self.learned.copies.get(&self.copy_key())?;
        (self.told.etag.as_ref() == Some(etag)).then(|| copy.clone())
    }

    /// Fails if another content has had the same ETag.
    pub(super) fn keep_copy(&mut self, content: &Value) -> Result<(), String> {
        let Some(etag) = &self.told.etag else { return Ok(()) };
        // Old plain values are hidden once their entries are secrets. `check_etag` compares their revisions.
        let has_moment = matches!(&self.request.op, Op::Read(Read::List { filter, .. } | Read::File(filter, _)) if filter.at.is_some());
        if has_moment || self.request.cursor.is_some() && self.told.items().iter().any(is_secret) {
            return Ok(());
        }
        match self.learned.copies.insert(self.copy_key(), (etag.clone(), content.clone())) {
            Some((same, other)) if same == *etag && other != *content => {
                Err(format!("its ETag {etag} is also that of {}", super::brief(&other)))
            }
            _ => Ok(()),
        }
    }
}

/// Only a single item may be larger than a page.
pub fn check_page_size(items: &[Value]) -> Result<(), String> {
    let (bytes, bytes_max) = (items.iter().map(|item| item.to_string().len()).sum::<usize>(), PAGE_ITEMS_BYTES.get());
    if items.len() > 1 && bytes > bytes_max {
        return Err(format!("its items have {bytes} bytes, and a page has at most {bytes_max}"));
    }
    Ok(())
}
