use std::collections::BTreeMap;

use confman::base::LogId;

/// A node returns only data that the newest grants that it has applied cover. A revoked key and a replaced secret cover
/// nothing. This includes the changes that an open stream reports.
///
/// Confman's own law. It looks for bugs like those in etcd's security advisories.
pub const READS: &str = "a node shows what the newest grants that it has applied cover";

/// A write of a revoked key takes no effect after the revocation in the log, nor one with a replaced secret. In another
/// group than that of the keys, this holds for writes that begin after the revocation was acknowledged.
///
/// Confman's own law.
pub const WRITES: &str = "a write has no effect once its key is revoked";

/// A namespace that no tenant may read or write.
pub const VAULT: &str = "vault";

/// The namespace of a tenant.
pub fn namespace_of(tenant: u64) -> String {
    format!("tenant{tenant}")
}

/// Whether these laws check a namespace. The other laws ignore it, because they do not know who wrote its entries.
pub fn judge(namespace: &str) -> bool {
    namespace == VAULT || namespace.starts_with("tenant")
}

/// An event of the audit log of a namespace. For writes with an API key, the actor is the name of the key.
#[derive(Clone, Debug)]
pub struct Event {
    pub at: LogId,
    pub action: String,
    pub actor: String,
    pub key: String,
}

/// A read that returned data.
#[derive(Clone, Debug)]
pub struct Read {
    /// The name of the API key.
    pub by: String,
    /// The revision that the node had applied when it read.
    pub version: LogId,
    pub what: String,
}

/// The revision at which the first secret of each key ended. Nobody uses the later ones.
fn ended(events: &[Event]) -> BTreeMap<&str, LogId> {
    let mut ended = BTreeMap::new();
    for event in events.iter().filter(|event| ["key.revoke", "key.rotate"].contains(&event.action.as_str())) {
        let end = ended.entry(event.key.as_str()).or_insert(event.at);
        *end = event.at.min(*end);
    }
    ended
}

pub fn check_writes(events: &[Event]) -> Result<(), String> {
    let ended = ended(events);
    let late = events.iter().find(|event| {
        ended.get(event.actor.as_str()).is_some_and(|end| event.at.group() == end.group() && event.at > *end)
    });
    match late {
        Some(Event { at, action, actor, key }) => Err(format!(
            "the secret of {actor} ended at {}, and its {action} of {key} took effect at {at}",
            ended[actor.as_str()]
        )),
        None => Ok(()),
    }
}

pub fn check_reads(events: &[Event], reads: &[Read]) -> Result<(), String> {
    let ended = ended(events);
    let is_after = |read: &Read, end: &LogId| read.version.group() == end.group() && read.version >= *end;
    let late = reads.iter().find(|read| ended.get(read.by.as_str()).is_some_and(|end| is_after(read, end)));
    match late {
        Some(Read { by, version, what }) => {
            Err(format!("the secret of {by} ended at {}, and it was shown {what} at {version}", ended[by.as_str()]))
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(index: u64, action: &str, actor: &str, key: &str) -> Event {
        Event { at: LogId::new(1, index), action: action.to_owned(), actor: actor.to_owned(), key: key.to_owned() }
    }

    #[test]
    fn what_a_revoked_key_still_does_is_seen() {
        let mut events = vec![
            event(1, "key.create", "root", "t1"),
            event(2, "config.set", "t1", "k"),
            event(3, "key.revoke", "root", "t1"),
            event(4, "config.set", "t2", "k"),
        ];
        let read = |index| [Read { by: "t1".to_owned(), version: LogId::new(1, index), what: "k".to_owned() }];
        assert_eq!(check_writes(&events), Ok(()));
        assert_eq!(check_reads(&events, &read(2)), Ok(()));
        assert!(check_reads(&events, &read(3)).is_err());
        events.push(event(5, "config.delete", "t1", "k"));
        assert!(check_writes(&events).is_err());
    }

    #[test]
    fn a_replaced_secret_is_like_a_revoked_key() {
        let mut events = vec![event(5, "key.rotate", "root", "t1"), event(3, "key.rotate", "root", "t1")];
        let read = |index| [Read { by: "t1".to_owned(), version: LogId::new(1, index), what: "k".to_owned() }];
        assert_eq!(check_reads(&events, &read(2)), Ok(()));
        assert!(check_reads(&events, &read(4)).is_err());
        events.push(event(4, "config.set", "t1", "k"));
        assert!(check_writes(&events).is_err());
    }
}
