use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Content, Key, Namespace};
use crate::base::limits::TXN_OPS_MAX;
use crate::base::{Level, LogId};

/// Several changes at one revision. All of them are made if every comparison is true, and otherwise none. Each key is
/// changed only once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Parts")]
pub struct Txn {
    compare: Vec<Compare>,
    ops: Vec<TxnOp>,
}

/// The required revision of an entry. `None` if it must be absent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compare {
    pub namespace: Namespace,
    pub key: Key,
    pub revision: Option<LogId>,
}

/// One change of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TxnOp {
    /// Like [`super::Op::Set`].
    Set { namespace: Namespace, key: Key, content: Content },
    /// Like [`super::Op::Delete`]. If the entry is absent, the other changes are still made.
    Delete { namespace: Namespace, key: Key },
}

/// The result of one change of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OpResult {
    /// The entry was set. If this is version 1, it was absent before.
    Set {
        version: u64,
    },
    Deleted,
    /// There was nothing to delete.
    Absent,
}

/// A false comparison: its number, starting at 0, and the current revision of the entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedCompare {
    pub n: u32,
    pub current: Option<LogId>,
}

/// Why a transaction is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidTxn {
    #[error("a transaction has 1 to {TXN_OPS_MAX} operations, this one has {0}")]
    Ops(usize),
    #[error("a transaction has at most {TXN_OPS_MAX} comparisons, this one has {0}")]
    Compares(usize),
    #[error("{namespace}/-/{key} is changed twice: name each key in one operation")]
    ChangedTwice { namespace: Namespace, key: Key },
    #[error("{namespace}/-/{key} is compared twice: name each key in one comparison")]
    ComparedTwice { namespace: Namespace, key: Key },
}

#[derive(Deserialize)]
struct Parts {
    compare: Vec<Compare>,
    ops: Vec<TxnOp>,
}

impl TryFrom<Parts> for Txn {
    type Error = InvalidTxn;

    fn try_from(Parts { compare, ops }: Parts) -> Result<Txn, InvalidTxn> {
        Txn::new(compare, ops)
    }
}

impl Txn {
    pub fn new(compare: Vec<Compare>, ops: Vec<TxnOp>) -> Result<Txn, InvalidTxn> {
        if !(1..=TXN_OPS_MAX).contains(&ops.len()) {
            return Err(InvalidTxn::Ops(ops.len()));
        }
        if compare.len() > TXN_OPS_MAX {
            return Err(InvalidTxn::Compares(compare.len()));
        }
        if let Some((namespace, key)) = find_duplicate(compare.iter().map(|it| (&it.namespace, &it.key))) {
            return Err(InvalidTxn::ComparedTwice { namespace, key });
        }
        if let Some((namespace, key)) = find_duplicate(ops.iter().map(TxnOp::name)) {
            return Err(InvalidTxn::ChangedTwice { namespace, key });
        }
        Ok(Txn { compare, ops })
    }

    /// The lowest format level whose nodes can read it.
    pub fn level(&self) -> Level {
        let compared = self.compare.iter().map(|compare| compare.key.level());
        compared.chain(self.ops.iter().map(TxnOp::level)).max().unwrap_or_default()
    }

    /// The namespaces whose entries it compares or changes.
    pub fn namespaces(&self) -> BTreeSet<&Namespace> {
        let compared = self.compare.iter().map(|compare| &compare.namespace);
        compared.chain(self.ops.iter().map(|op| op.name().0)).collect()
    }

    pub fn compare(&self) -> &[Compare] {
        &self.compare
    }

    pub fn ops(&self) -> &[TxnOp] {
        &self.ops
    }

    pub fn contents_mut(&mut self) -> Vec<(&Namespace, &Key, &mut Content)> {
        let sets = self.ops.iter_mut().filter_map(|op| match op {
            TxnOp::Set { namespace, key, content } => Some((&*namespace, &*key, content)),
            TxnOp::Delete { .. } => None,
        });
        sets.collect()
    }
}

impl TxnOp {
    /// The names of the changed entry.
    pub fn name(&self) -> (&Namespace, &Key) {
        match self {
            TxnOp::Set { namespace, key, .. } | TxnOp::Delete { namespace, key } => (namespace, key),
        }
    }

    fn level(&self) -> Level {
        match self {
            TxnOp::Set { key, content, .. } => key.level().max(content.level()),
            TxnOp::Delete { key, .. } => key.level(),
        }
    }

    /// The length of the value.
    pub fn value_bytes(&self) -> usize {
        match self {
            TxnOp::Set { content, .. } => content.value.len(),
            TxnOp::Delete { .. } => 0,
        }
    }
}

/// The first name that occurs a second time.
fn find_duplicate<'a>(names: impl Iterator<Item = (&'a Namespace, &'a Key)>) -> Option<(Namespace, Key)> {
    let mut seen = BTreeSet::new();
    let mut names = names;
    let (namespace, key) = names.find(|name| !seen.insert(*name))?;
    Some((namespace.clone(), key.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn delete(name: &str) -> TxnOp {
        TxnOp::Delete { namespace: Namespace::parse("n").unwrap(), key: Key::parse(name).unwrap() }
    }

    fn compare(name: &str) -> Compare {
        Compare { namespace: Namespace::parse("n").unwrap(), key: Key::parse(name).unwrap(), revision: None }
    }

    #[test]
    fn an_invalid_transaction_is_refused_also_by_decoding() {
        let many = |count: usize| (0..count).map(|n| delete(&n.to_string())).collect::<Vec<_>>();
        assert!(Txn::new(vec![compare("a"), compare("b")], many(TXN_OPS_MAX)).is_ok());
        assert_eq!(Txn::new(Vec::new(), Vec::new()), Err(InvalidTxn::Ops(0)));
        assert_eq!(Txn::new(Vec::new(), many(513)), Err(InvalidTxn::Ops(513)));
        let compares: Vec<Compare> = (0..513).map(|n| compare(&n.to_string())).collect();
        assert_eq!(Txn::new(compares, many(1)), Err(InvalidTxn::Compares(513)));
        let compared = Txn::new(vec![compare("a"), compare("a")], many(1)).unwrap_err();
        assert_eq!(compared.to_string(), "n/-/a is compared twice: name each key in one comparison");
        let ops = vec![delete("a"), delete("b"), delete("a")];
        let changed = Txn::new(Vec::new(), ops.clone()).unwrap_err();
        assert_eq!(changed.to_string(), "n/-/a is changed twice: name each key in one operation");

        let good = Txn::new(vec![compare("a")], vec![delete("a")]).unwrap();
        let bytes = postcard::to_vec(&good).unwrap();
        assert_eq!(postcard::from_bytes::<Txn>(&bytes), Ok(good));
        let bad = postcard::to_vec(&(Vec::<Compare>::new(), ops)).unwrap();
        assert!(postcard::from_bytes::<Txn>(&bad).is_err());
    }
}
