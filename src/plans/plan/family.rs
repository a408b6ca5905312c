//! Who inherits from whom.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use confman_core::model::{LEVELS_MAX, PARENTS_MAX, depth_first};

/// The parents of the namespaces that the caller may read.
#[derive(Clone, Default)]
pub(super) struct Family {
    parents: BTreeMap<String, Vec<String>>,
    children: BTreeMap<String, Vec<String>>,
}

/// Whether a namespace is `top`, or lies below it.
pub fn is_within(namespace: &str, top: &str) -> bool {
    namespace.strip_prefix(top).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

fn linked<'a>(links: &'a BTreeMap<String, Vec<String>>, namespace: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    links.get(namespace).into_iter().flatten().map(String::as_str)
}

/// A namespace, and all to which `next` leads from it.
pub(super) fn walk<'a>(first: &'a str, next: impl Fn(&str) -> Vec<&'a str>) -> Vec<&'a str> {
    let Ok(all) = depth_first(&[first], |namespace| Ok::<_, Infallible>(next(namespace)));
    all
}

/// The number of namespaces on the longest way from this one, or more than the limit.
fn levels(links: &BTreeMap<String, Vec<String>>, namespace: &str) -> usize {
    let (mut level, mut count) = (BTreeSet::from([namespace]), 0);
    while !level.is_empty() && count <= LEVELS_MAX {
        (level, count) = (level.iter().flat_map(|it| linked(links, it)).collect(), count + 1);
    }
    count
}

impl Family {
    pub fn set(&mut self, namespace: &str, parents: Vec<String>) {
        for old in self.parents.remove(namespace).unwrap_or_default() {
            self.children.entry(old).or_default().retain(|child| child != namespace);
        }
        for parent in &parents {
            self.children.entry(parent.clone()).or_default().push(namespace.to_owned());
        }
        if !parents.is_empty() {
            self.parents.insert(namespace.to_owned(), parents);
        }
    }

    pub fn parents(&self, namespace: &str) -> &[String] {
        self.parents.get(namespace).map_or(&[], Vec::as_slice)
    }

    /// The namespace and its ancestors, in the order in which their entries win.
    pub fn lineage<'a>(&'a self, namespace: &'a str) -> Vec<&'a str> {
        walk(namespace, |it| linked(&self.parents, it).collect())
    }

    /// The descendants of a namespace, in byte order.
    pub fn descendants<'a>(&'a self, namespace: &'a str) -> Vec<&'a str> {
        let mut all = walk(namespace, |it| linked(&self.children, it).collect()).split_off(1);
        all.sort_unstable();
        all
    }

    /// All namespaces that inheritance connects with this one, now or in `other`.
    pub fn relatives<'a>(&'a self, other: &'a Family, namespace: &'a str) -> Vec<&'a str> {
        let all = [&self.parents, &self.children, &other.parents, &other.children];
        walk(namespace, |it| all.iter().flat_map(|links| linked(links, it)).collect())
    }

    /// Why the cluster would refuse the parents of this namespace.
    pub fn conflict(&self, namespace: &str) -> Option<String> {
        let parents = self.parents(namespace);
        if parents.len() > PARENTS_MAX {
            return Some(format!("a namespace has at most {PARENTS_MAX} parents"));
        }
        if parents.iter().any(|parent| self.lineage(parent).contains(&namespace)) {
            return Some(format!("{namespace} would inherit from itself"));
        }
        let is_too_deep = levels(&self.parents, namespace) + levels(&self.children, namespace) - 1 > LEVELS_MAX;
        is_too_deep.then(|| format!("inheritance has at most {LEVELS_MAX} levels"))
    }
}
