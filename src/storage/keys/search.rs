//! Finds a text in the keys and values of current entries.

use confman_core::base::limits::limits;
use confman_core::host::{KeyRange, StoreError};
use confman_core::model::{Entry, Grants, Key, Namespace};
use regex::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};

use super::{Space, StateView, Steps, config};

limits! {
    /// A page ends after so many rows, or bytes of rows.
    SEARCHED_ROWS_MAX: usize = 25_000;
    SEARCHED_BYTES_MAX: usize = 16 << 20;
    /// The number of characters that are shown before and after a match in a value.
    CONTEXT_CHARS: usize = 40;
}

/// An entry that matches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Match {
    pub namespace: Namespace,
    pub key: Key,
    /// The match within its line, if the value has one. A secret is found only by its key.
    pub excerpt: Option<String>,
    pub is_secret: bool,
}

/// A page of matches, in the order of namespaces and keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MatchPage {
    pub matches: Vec<Match>,
    /// If there may be more, they are after this entry.
    pub next: Option<(Namespace, Key)>,
}

impl StateView {
    /// Searches the namespaces that `grants` allow to read, ignoring case. No other row is read.
    pub fn search(
        &self,
        (text, grants): (&str, &Grants),
        after: Option<&(Namespace, Key)>,
        limit: usize,
    ) -> Result<MatchPage, StoreError> {
        let pattern = RegexBuilder::new(&regex::escape(text)).case_insensitive(true).build();
        let pattern = pattern.map_err(|error| StoreError::new(self.store_name(), error.to_string()))?;
        let mut from = after.map(|(namespace, key)| config::range(self.group, namespace, "", Some(key)).start);
        let (mut page, mut rows, mut bytes) = (MatchPage::default(), 0, 0);
        for mut range in self.readable_ranges(grants) {
            // A grant may be within another one.
            range.start = range.start.max(from.clone().unwrap_or_default());
            from = from.max(Some(range.end.clone()));
            let mut steps = Steps::new(range);
            while !steps.is_done() {
                for (row_key, row) in steps.next(self.raw(), usize::MAX)? {
                    let state = config::decode_key(self.group, &row_key)
                        .and_then(|(of, key)| config::decode_state(of, key, &row));
                    let entry = state.map_err(|e| self.unreadable(e))?.live();
                    if let Some(found) =
                        entry.and_then(|entry| find(&pattern, entry)).filter(|it| self.owns(&it.namespace))
                    {
                        if let Some(last) = page.matches.last().filter(|_| page.matches.len() == limit) {
                            return Ok(MatchPage { next: Some((last.namespace.clone(), last.key.clone())), ..page });
                        }
                        page.matches.push(found);
                    }
                    (rows, bytes) = (rows + 1, bytes + row.len());
                    if rows >= SEARCHED_ROWS_MAX.get() || bytes >= SEARCHED_BYTES_MAX.get() {
                        let last = config::decode_key(self.group, &row_key).map_err(|e| self.unreadable(e))?;
                        return Ok(MatchPage { next: Some(last), ..page });
                    }
                }
            }
        }
        Ok(page)
    }

    /// In the order of their starts.
    fn readable_ranges(&self, grants: &Grants) -> Vec<KeyRange> {
        let roles = grants.roles();
        let ranges = roles.iter().flat_map(|grant| match &grant.prefix {
            Some(prefix) => config::ranges_with_below(self.group, prefix).to_vec(),
            None => vec![Space::Config.range(self.group)],
        });
        let mut ranges = Vec::from_iter(ranges);
        ranges.sort_by(|one, other| one.start.cmp(&other.start));
        ranges
    }
}

fn find(pattern: &Regex, Entry { namespace, key, content, .. }: Entry) -> Option<Match> {
    let (value, is_secret) = (content.value.as_str(), content.is_sealed);
    let excerpt = (!is_secret).then(|| pattern.find(value)).flatten().map(|found| {
        let context = |rest: &mut dyn Iterator<Item = char>| -> usize {
            rest.take(CONTEXT_CHARS.get()).take_while(|c| !matches!(c, '\n' | '\r')).map(char::len_utf8).sum()
        };
        let (before, after) =
            (context(&mut value[..found.start()].chars().rev()), context(&mut value[found.end()..].chars()));
        value[found.start() - before..found.end() + after].to_owned()
    });
    (excerpt.is_some() || pattern.is_match(key.as_str())).then_some(Match { namespace, key, excerpt, is_secret })
}
