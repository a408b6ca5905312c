//! The pinned bytes of the rows of each space.

use bytes::Bytes;
use confman_core::base::pins::{Observed, Pins};
use confman_core::base::{GroupId, Level};

use super::*;

/// A sample has the length of the key in one byte, the key, and the value.
#[test]
fn rows() {
    Pins::verify("rows", |pins| {
        pins.check::<config::Record<'static>>("ConfigRecord");
        for space in Space::ALL {
            pins.check_codec(&format!("{space:?}"), &mut |bytes, observed| {
                let (key, value) = bytes[1..].split_at(bytes[0].into());
                let (key, value) = encode_again(space, key, value, observed).map_err(|error| error.to_string())?;
                Ok([&[key.len() as u8][..], &key[..], &value[..]].concat())
            });
        }
    });
}

fn encode_again(space: Space, key: &[u8], value: &[u8], observed: &mut Observed) -> Result<(Bytes, Bytes), RowError> {
    let group = GroupId(u32::from_be_bytes(key[1..5].try_into().unwrap()));
    Ok(match space {
        Space::Meta if key == meta::summary_key(group) => {
            let summary = meta::decode_summary(value)?;
            observed.value(&summary);
            (meta::summary_key(group), meta::encode_summary(&summary))
        }
        Space::Meta if key == meta::membership_key(group) => {
            let (at, membership) = meta::decode_membership(value)?;
            observed.value(&(at, &membership));
            (meta::membership_key(group), meta::encode_membership(at, &membership))
        }
        Space::Meta => {
            let mut levels = (1..=Level::NEWEST.0).map(Level);
            let level = levels.find(|level| meta::check_format(value, *level).is_ok()).expect("a level reads it");
            observed.fact("level", &level);
            (meta::format_key(group), meta::format_row(level, "0.4.0"))
        }
        Space::Config => {
            let (namespace, name) = config::decode_key(group, key)?;
            let state = config::decode_state(namespace.clone(), name.clone(), value)?;
            observed.value(&state);
            (config::key(group, &namespace, &name), config::encode_state(&state))
        }
        Space::History => {
            let (namespace, name, index) = history::decode_key(group, key)?;
            let state = history::decode_state(namespace.clone(), name.clone(), value)?;
            observed.value(&(index, &state));
            (history::key(group, &namespace, &name, index), config::encode_state(&state))
        }
        Space::Changes => {
            let (index, number) = changes::decode_key(group, key)?;
            let (namespace, name, superseded) = changes::decode_whole(value)?;
            observed.value(&(index, number, &namespace, &name, superseded));
            (changes::key(group, index, number), changes::encode(&namespace, &name, superseded))
        }
        Space::Namespaces => {
            let record = namespaces::decode(namespaces::decode_key(group, key)?, value)?;
            observed.value(&record);
            (namespaces::key(group, record.path()), namespaces::encode(&record))
        }
        Space::Audit => {
            let event = audit::decode(audit::decode_key(group, key)?, value)?;
            observed.value(&event);
            (audit::key(group, audit::position(event.id)), audit::encode(&event))
        }
        Space::AuditByNamespace => {
            let (namespace, position) = audit::decode_namespace_key(group, key)?;
            observed.value(&(&namespace, position));
            (audit::namespace_key(group, &namespace, position), audit::namespace_value())
        }
        Space::Series => {
            let (id, revision) = series::decode(group, key, value)?;
            observed.value(&(id, revision));
            series::row(group, id, revision)
        }
        Space::Dedup => {
            let (principal, name) = dedup::decode_key(group, key)?;
            let receipt = dedup::decode_receipt(value)?;
            observed.value(&(&principal, &name, &receipt));
            (dedup::key(group, &principal, &name), dedup::encode_receipt(&receipt))
        }
        Space::Terms => {
            let first = terms::decode_key(group, key)?;
            let term = terms::decode(value)?;
            observed.value(&(first, term));
            (terms::key(group, first), terms::encode(term))
        }
        Space::NamespaceHistory => {
            let (path, index) = namespace_history::decode_key(group, key)?;
            let record = namespace_history::decode(path, value)?;
            observed.value(&(index, &record));
            (namespace_history::key(group, record.path(), index), namespaces::encode(&record))
        }
        Space::DedupByTime => {
            let place = dedup::decode_place(group, key, value)?;
            observed.value(&place);
            (dedup::place_key(group, place.since, place.revision.index), dedup::encode_place(&place))
        }
        Space::Lists => {
            let namespace = lists::decode_key(group, key)?;
            let revision = lists::decode(value)?;
            observed.value(&(&namespace, revision));
            (lists::key(group, namespace.as_ref()), lists::encode(revision))
        }
        Space::NamespaceChanges => {
            let (index, namespace) = namespace_changes::decode_key(group, key)?;
            let superseded = namespace_changes::decode(value)?;
            observed.value(&(index, &namespace, superseded));
            (namespace_changes::key(group, index, &namespace), namespace_changes::encode(superseded))
        }
        Space::ApiKeys => {
            let state = api_keys::decode(value)?;
            observed.value(&state);
            (api_keys::key(group, &api_keys::decode_key(group, key)?), api_keys::encode(&state))
        }
        Space::Quotas => {
            let quota = quotas::decode(value)?;
            observed.value(&quota);
            (quotas::key(group, &quotas::decode_key(group, key)?), quotas::encode(&quota))
        }
        Space::Resources => {
            let (kind, name) = resources::decode_key(group, key)?;
            let record = resources::decode(value)?;
            observed.value(&record);
            (resources::key(group, kind, &name), resources::encode(&record))
        }
    })
}
