//! The grants of the cluster and the names of people, in memory. So a token is authenticated without the disk, and in a
//! time that does not depend on the number of grants.

use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::{GroupId, LogIndex, WallTime};
use confman_core::host::{StoreError, StoreView};
use confman_core::model::{ClaimValue, ClusterGrant, PrincipalName, Resource};
use imbl::OrdMap;

use super::record::RowError;
use super::{Steps, resources};

/// A grant of the cluster, with the facts of its record.
#[derive(Debug, PartialEq, Eq)]
pub struct NamedGrant {
    pub name: String,
    pub grant: ClusterGrant,
    /// The write that has last set it.
    pub set_at: LogIndex,
    pub set_by: String,
}

/// Cheap to clone: versions share their nodes.
#[derive(Clone, Default)]
pub struct People {
    by_name: OrdMap<String, Arc<NamedGrant>>,
    by_holders: OrdMap<ClaimValue, Vec<Arc<NamedGrant>>>,
    names: OrdMap<String, String>,
}

impl People {
    pub(super) fn load(group: GroupId, store_name: &str, view: &dyn StoreView) -> Result<People, StoreError> {
        let mut people = People::default();
        for kind in [ClusterGrant::KIND.byte, PrincipalName::KIND.byte] {
            let mut steps = Steps::new(resources::range(group, kind));
            while !steps.is_done() {
                for (row_key, row) in steps.next(view, usize::MAX)? {
                    people.set(group, &row_key, Some(&row)).map_err(|error| error.in_store(store_name))?;
                }
            }
        }
        Ok(people)
    }

    /// Takes the row of a resource of any kind. `None` removes it.
    pub(super) fn set(&mut self, group: GroupId, row_key: &[u8], row: Option<&Bytes>) -> Result<(), RowError> {
        let (kind, name) = resources::decode_key(group, row_key)?;
        if kind == ClusterGrant::KIND.byte {
            self.remove_grant(&name);
            if let Some(row) = row {
                let record = resources::decode(row)?;
                let (grant, set_at) = (record.body(), record.revision.index);
                self.add_grant(Arc::new(NamedGrant { name, grant, set_at, set_by: record.updated_by }));
            }
        } else if kind == PrincipalName::KIND.byte {
            match row {
                Some(row) => self.names.insert(name, resources::decode(row)?.body::<PrincipalName>().0),
                None => self.names.remove(&name),
            };
        }
        Ok(())
    }

    fn add_grant(&mut self, named: Arc<NamedGrant>) {
        self.by_holders.entry(named.grant.holders.clone()).or_default().push(named.clone());
        self.by_name.insert(named.name.clone(), named);
    }

    fn remove_grant(&mut self, name: &str) {
        let Some(removed) = self.by_name.remove(name) else { return };
        let holders = &removed.grant.holders;
        let mut others = self.by_holders.remove(holders).unwrap_or_default();
        others.retain(|other| other.name != name);
        if !others.is_empty() {
            self.by_holders.insert(holders.clone(), others);
        }
    }

    /// In the order of their names.
    pub fn grants(&self) -> impl Iterator<Item = &Arc<NamedGrant>> {
        self.by_name.values()
    }

    /// The grants for tokens with this value, including expired ones. Their order is not defined.
    pub fn grants_for(&self, holders: &ClaimValue) -> &[Arc<NamedGrant>] {
        self.by_holders.get(holders).map_or(&[], Vec::as_slice)
    }

    pub fn name_of(&self, principal: &str) -> Option<&str> {
        self.names.get(principal).map(String::as_str)
    }

    /// The times at which grants expire.
    pub(super) fn ends(&self) -> impl Iterator<Item = WallTime> {
        self.grants().filter_map(|named| named.grant.expires_at)
    }
}
