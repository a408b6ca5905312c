//! Derives [`LABEL`] for a write that does not name it, from the entries that its namespace has or inherits.
//!
//! 1. A key that the namespace or an ancestor has takes the nearest label of that key, if there is one.
//! 2. A new key is divided like a sibling: an entry with a name that ends at one of its stems. The longest stem decides.
//!
//! The operations of a transaction that name the label count as entries, wherever they stand in it.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::{LABEL, NO_LABEL, SEPARATORS, Stem, combined_label, default_label, has_separator, joined};
use crate::base::Level;
use crate::model::{Content, Key, KeyState, Labels, Namespace, TxnOp, ValueType, View, lineage_in};

/// The number of rows in which a sibling is looked for. The first one is a sibling, unless it is a tombstone or has a
/// longer name.
const ROWS_SEARCHED_MAX: usize = 256;

/// The content that a single write stores.
pub(crate) fn derive<'c, V: View>(
    view: &V,
    namespace: &Namespace,
    key: &Key,
    content: &'c Content,
) -> Result<Cow<'c, Content>, V::Error> {
    let derived = Derivation::new(view, &[]).content(namespace, key, content)?;
    Ok(derived.map_or(Cow::Borrowed(content), Cow::Owned))
}

/// The operations that a transaction performs.
pub(crate) fn derive_all<'c, V: View>(view: &V, ops: &'c [TxnOp]) -> Result<Cow<'c, [TxnOp]>, V::Error> {
    let mut derivation = Derivation::new(view, ops);
    let mut derived = Cow::Borrowed(ops);
    for (n, op) in ops.iter().enumerate() {
        if let TxnOp::Set { namespace, key, content } = op
            && let Some(content) = derivation.content(namespace, key, content)?
        {
            derived.to_mut()[n] = TxnOp::Set { namespace: namespace.clone(), key: key.clone(), content };
        }
    }
    Ok(derived)
}

struct Derivation<'a, V> {
    view: &'a V,
    /// The sets of the transaction that name the label, by namespace and key.
    explicit: BTreeMap<(&'a str, &'a str), &'a Content>,
    /// The searches so far. The keys of a transaction share most of their stems.
    siblings: BTreeMap<(Namespace, Stem<'a>), Option<Shape>>,
}

/// What an entry tells about nesting.
#[derive(Clone)]
struct Shape {
    label: Option<String>,
    /// Whether its value can be a mapping, which other keys fill.
    is_document: bool,
}

fn label_in(content: &Content) -> Option<&str> {
    content.labels.as_ref()?.get(LABEL)
}

impl Shape {
    fn of(content: &Content) -> Shape {
        Shape {
            label: label_in(content).filter(|label| *label != NO_LABEL).map(str::to_owned),
            is_document: matches!(content.value_type, ValueType::Json | ValueType::Yaml),
        }
    }

    /// Whether the entry with this key, which begins with the stem, has a name that ends there.
    fn is_sibling(&self, key: &str, stem: Stem<'_>) -> bool {
        let joined = joined(key, stem.separator, self.label.as_deref());
        let count = key.matches(stem.separator).count();
        let is_of_other_separator = joined.iter().any(|number| *number > count);
        let has_longer_name = stem.end == stem.separator && joined.contains(&(stem.separator_count() + 1));
        !is_of_other_separator && !has_longer_name
    }
}

impl<'a, V: View> Derivation<'a, V> {
    fn new(view: &'a V, ops: &'a [TxnOp]) -> Self {
        let mut explicit = BTreeMap::new();
        for op in ops {
            if let TxnOp::Set { namespace, key, content } = op
                && label_in(content).is_some()
            {
                explicit.insert((namespace.as_str(), key.as_str()), content);
            }
        }
        Derivation { view, explicit, siblings: BTreeMap::new() }
    }

    /// The content with the derived label. `None` if it needs no change, or has no room for the label.
    fn content(&mut self, namespace: &Namespace, key: &'a Key, content: &Content) -> Result<Option<Content>, V::Error> {
        if self.view.level() < Level::EVIDENCE {
            return Ok(None);
        }
        let label = match label_in(content) {
            Some(NO_LABEL) => None,
            None if has_separator(key.as_str()) => match self.label(namespace, key)? {
                Some(label) => Some(label),
                None => return Ok(None),
            },
            _ => return Ok(None),
        };
        let others = match &content.labels {
            Some(given) => Some(given.clone()),
            None => self.view.key(namespace, key)?.and_then(KeyState::live).and_then(|old| old.content.labels),
        };
        let mut labels = BTreeMap::from(others.unwrap_or_default());
        labels.remove(LABEL);
        labels.extend(label.map(|label| (LABEL.to_owned(), label)));
        Ok(Labels::try_from(labels).ok().map(|labels| Content { labels: Some(labels), ..content.clone() }))
    }

    fn label(&mut self, namespace: &Namespace, key: &'a Key) -> Result<Option<String>, V::Error> {
        let lineage = lineage_in(self.view, std::slice::from_ref(namespace))?;
        if let Some(same) = nearest(&lineage, |source| self.shape(source, key))? {
            return Ok(same.label);
        }
        for separator in SEPARATORS {
            if let Some(label) = self.label_from_sibling(&lineage, key.as_str(), separator)? {
                return Ok(Some(label));
            }
        }
        Ok(None)
    }

    fn label_from_sibling(
        &mut self,
        lineage: &[Namespace],
        key: &'a str,
        separator: &'static str,
    ) -> Result<Option<String>, V::Error> {
        for stem in Stem::with_separator(key, separator) {
            let Some(sibling) = nearest(lineage, |source| self.sibling(source, stem))? else { continue };
            let Some(label) = sibling.label else { break };
            let label = combined_label(key, separator, stem.text, &label, None);
            return Ok((label != default_label(key, separator)).then_some(label));
        }
        Ok(None)
    }

    fn shape(&self, namespace: &Namespace, key: &Key) -> Result<Option<Shape>, V::Error> {
        if let Some(content) = self.explicit.get(&(namespace.as_str(), key.as_str())) {
            return Ok(Some(Shape::of(content)));
        }
        let entry = self.view.key(namespace, key)?.and_then(KeyState::live);
        Ok(entry.map(|entry| Shape::of(&entry.content)))
    }

    fn sibling(&mut self, namespace: &Namespace, stem: Stem<'a>) -> Result<Option<Shape>, V::Error> {
        let search = (namespace.clone(), stem);
        if let Some(known) = self.siblings.get(&search) {
            return Ok(known.clone());
        }
        let mut found = self.first_sibling_below(namespace, stem)?;
        if found.is_none()
            && let Ok(key) = Key::parse(stem.text)
        {
            found = self.shape(namespace, &key)?.filter(|shape| shape.is_document && shape.is_sibling(stem.text, stem));
        }
        self.siblings.insert(search, found.clone());
        Ok(found)
    }

    fn first_sibling_below(&self, namespace: &Namespace, stem: Stem<'_>) -> Result<Option<Shape>, V::Error> {
        let prefix = format!("{}{}", stem.text, stem.end);
        for (&(of, key), content) in self.explicit.range((namespace.as_str(), prefix.as_str())..) {
            if of != namespace.as_str() || !key.starts_with(&prefix) {
                break;
            }
            let shape = Shape::of(content);
            if shape.is_sibling(key, stem) {
                return Ok(Some(shape));
            }
        }
        let mut after = None;
        for _ in 0..ROWS_SEARCHED_MAX {
            match self.view.next_key(namespace, &prefix, after.as_ref())? {
                None => break,
                Some(KeyState::Deleted(tombstone)) => after = Some(tombstone.key),
                Some(KeyState::Live(entry)) => {
                    let shape = Shape::of(&entry.content);
                    let is_replaced = self.explicit.contains_key(&(namespace.as_str(), entry.key.as_str()));
                    if !is_replaced && shape.is_sibling(entry.key.as_str(), stem) {
                        return Ok(Some(shape));
                    }
                    after = Some(entry.key);
                }
            }
        }
        Ok(None)
    }
}

/// The nearest entry with a label, or else one without. An override may lack the label because it is older than its
/// parent, or than format level 5.
fn nearest<E>(
    lineage: &[Namespace],
    mut find: impl FnMut(&Namespace) -> Result<Option<Shape>, E>,
) -> Result<Option<Shape>, E> {
    let mut unlabelled = None;
    for namespace in lineage {
        match find(namespace)? {
            Some(shape) if shape.label.is_some() => return Ok(Some(shape)),
            found => unlabelled = unlabelled.or(found),
        }
    }
    Ok(unlabelled)
}
