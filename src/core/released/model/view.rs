//! The state that a program gives to the state machine, and the functions that read it.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::base::{GroupId, Level, LogId, LogIndex, SteadyTime, Term, WallTime};
use crate::model::{
    self as latest, ApiKeyName, ApiKeyState, ChainHash, ChangeState, Counted, CursorKey, IdempotencyKey, Inheritance,
    Key, Namespace, NamespaceRecord, QuotaState, ReceiptPlace, Record, Registry, Routes, Usage,
};
use crate::released::convert::Convert;
use crate::released::model::{Command, Effects, KeyState, Receipt};

pub trait View {
    type Error;
    fn key(&self, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, Self::Error>;
    fn key_at(&self, namespace: &Namespace, key: &Key, revision: LogId) -> Result<Option<KeyState>, Self::Error>;
    fn namespace(&self, namespace: &Namespace) -> Result<Option<NamespaceRecord>, Self::Error>;
    fn api_key(&self, name: &ApiKeyName) -> Result<Option<ApiKeyState>, Self::Error>;
    fn quota(&self, prefix: &Namespace) -> Result<Option<QuotaState>, Self::Error>;
    fn usage(&self, prefix: &Namespace) -> Result<Usage, Self::Error>;
    fn usage_since(&self, _prefix: &Namespace, _counted: Counted) -> Result<Option<Usage>, Self::Error> {
        Ok(None)
    }

    fn floor(&self) -> Option<LogId>;
    fn log_time(&self) -> WallTime;
    fn steady_time(&self) -> SteadyTime;
    fn audit_head(&self) -> ChainHash;
    fn last_term(&self) -> Option<Term>;
    fn cursor_key(&self) -> Option<CursorKey>;
    fn level(&self) -> Level;
    fn group(&self) -> GroupId;
    fn registry(&self) -> &Registry;
    fn membership(&self) -> Result<Option<(LogId, Bytes)>, Self::Error>;
    fn receipt(&self, principal: &str, key: &IdempotencyKey) -> Result<Option<Receipt>, Self::Error>;
    fn receipts_from(&self) -> Option<SteadyTime>;
    fn oldest_receipts(&self, from: SteadyTime, limit: usize) -> Result<Vec<ReceiptPlace>, Self::Error>;
    fn resource(&self, _kind: u8, _name: &str) -> Result<Option<Record>, Self::Error> {
        Ok(None)
    }

    fn resources(&self, kind: u8, limit: usize) -> Result<Vec<Record>, Self::Error> {
        self.resources_named(kind, "", limit)
    }

    fn resources_named(&self, _kind: u8, _prefix: &str, _limit: usize) -> Result<Vec<Record>, Self::Error> {
        Ok(Vec::new())
    }

    fn changed_after(
        &self,
        _index: LogIndex,
        _limit: usize,
    ) -> Result<Option<BTreeSet<(Namespace, Key)>>, Self::Error> {
        Ok(None)
    }

    fn proposals(&self, _namespace: &Namespace, _key: &Key) -> Result<Vec<(String, ChangeState)>, Self::Error> {
        Ok(Vec::new())
    }

    fn restored(&self) -> Option<LogIndex> {
        None
    }
}

pub fn apply<V: View>(view: &V, at: LogId, command: &Command) -> Result<Effects, V::Error> {
    Ok(latest::apply(&AsLatest(view), at, &command.converted())?.convert())
}

pub fn apply_unchanged<V: View>(view: &V, at: LogId) -> Effects {
    latest::apply_unchanged(&AsLatest(view), at).convert()
}

pub fn lineage_in<V: View>(view: &V, first: &[Namespace]) -> Result<Vec<Namespace>, V::Error> {
    latest::lineage_in(&AsLatest(view), first)
}

pub fn obstacle_to_split<V: View>(view: &V, routes: &Routes, group: GroupId) -> Result<Option<String>, V::Error> {
    latest::obstacle_to_split(&AsLatest(view), routes, group)
}

impl Inheritance {
    pub fn all<V: View>(view: &V) -> Result<Vec<Inheritance>, V::Error> {
        Inheritance::all_in(&AsLatest(view))
    }

    pub fn children<V: View>(view: &V, parent: &Namespace, limit: usize) -> Result<Vec<Namespace>, V::Error> {
        Inheritance::children_of(&AsLatest(view), parent, limit)
    }
}

/// A released view as a current one.
pub(super) struct AsLatest<'a, V>(pub &'a V);

/// A current view as a released one.
#[cfg(feature = "node")]
pub struct AsReleased<V>(pub V);

/// The methods of either trait, with its types.
macro_rules! delegate_view {
    ($state:ty, $receipt:ty) => {
        fn key(&self, namespace: &Namespace, key: &Key) -> Result<Option<$state>, Self::Error> {
            Ok(self.0.key(namespace, key)?.convert())
        }

        fn key_at(&self, namespace: &Namespace, key: &Key, revision: LogId) -> Result<Option<$state>, Self::Error> {
            Ok(self.0.key_at(namespace, key, revision)?.convert())
        }

        fn receipt(&self, principal: &str, key: &IdempotencyKey) -> Result<Option<$receipt>, Self::Error> {
            Ok(self.0.receipt(principal, key)?.convert())
        }

        fn namespace(&self, namespace: &Namespace) -> Result<Option<NamespaceRecord>, Self::Error> {
            self.0.namespace(namespace)
        }

        fn api_key(&self, name: &ApiKeyName) -> Result<Option<ApiKeyState>, Self::Error> {
            self.0.api_key(name)
        }

        fn quota(&self, prefix: &Namespace) -> Result<Option<QuotaState>, Self::Error> {
            self.0.quota(prefix)
        }

        fn usage(&self, prefix: &Namespace) -> Result<Usage, Self::Error> {
            self.0.usage(prefix)
        }

        fn usage_since(&self, prefix: &Namespace, counted: Counted) -> Result<Option<Usage>, Self::Error> {
            self.0.usage_since(prefix, counted)
        }

        fn floor(&self) -> Option<LogId> {
            self.0.floor()
        }

        fn log_time(&self) -> WallTime {
            self.0.log_time()
        }

        fn steady_time(&self) -> SteadyTime {
            self.0.steady_time()
        }

        fn audit_head(&self) -> ChainHash {
            self.0.audit_head()
        }

        fn last_term(&self) -> Option<Term> {
            self.0.last_term()
        }

        fn cursor_key(&self) -> Option<CursorKey> {
            self.0.cursor_key()
        }

        fn level(&self) -> Level {
            self.0.level()
        }

        fn group(&self) -> GroupId {
            self.0.group()
        }

        fn registry(&self) -> &Registry {
            self.0.registry()
        }

        fn membership(&self) -> Result<Option<(LogId, Bytes)>, Self::Error> {
            self.0.membership()
        }

        fn receipts_from(&self) -> Option<SteadyTime> {
            self.0.receipts_from()
        }

        fn oldest_receipts(&self, from: SteadyTime, limit: usize) -> Result<Vec<ReceiptPlace>, Self::Error> {
            self.0.oldest_receipts(from, limit)
        }

        fn resource(&self, kind: u8, name: &str) -> Result<Option<Record>, Self::Error> {
            self.0.resource(kind, name)
        }

        fn resources(&self, kind: u8, limit: usize) -> Result<Vec<Record>, Self::Error> {
            self.0.resources(kind, limit)
        }

        fn resources_named(&self, kind: u8, prefix: &str, limit: usize) -> Result<Vec<Record>, Self::Error> {
            self.0.resources_named(kind, prefix, limit)
        }

        fn changed_after(
            &self,
            index: LogIndex,
            limit: usize,
        ) -> Result<Option<BTreeSet<(Namespace, Key)>>, Self::Error> {
            self.0.changed_after(index, limit)
        }

        fn proposals(&self, namespace: &Namespace, key: &Key) -> Result<Vec<(String, ChangeState)>, Self::Error> {
            self.0.proposals(namespace, key)
        }

        fn restored(&self) -> Option<LogIndex> {
            self.0.restored()
        }
    };
}

impl<V: View> latest::View for AsLatest<'_, V> {
    type Error = V::Error;

    delegate_view!(latest::KeyState, latest::Receipt);
}

#[cfg(feature = "node")]
impl<V: latest::View> View for AsReleased<V> {
    type Error = V::Error;

    delegate_view!(KeyState, Receipt);
}
