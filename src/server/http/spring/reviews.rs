//! The setting `protocols.springSources = "reviewed"`: an application gets no source that is less protected than it is.

use std::collections::BTreeSet;

use confman_core::model::Protection;
use confman_service::features::{Reader, Refusal};

use super::address::Address;

/// Withholds the sources that are less protected than one of the namespaces of the application.
pub(super) async fn keep_reviewed(reader: &Reader<'_>, address: &mut Address) -> Result<(), Refusal> {
    let reader = reader.linearizable().await?;
    let mut own = BTreeSet::new();
    for named in address.namespaces.iter().filter(|named| !named.is_optional) {
        own.insert(named.namespace.clone());
        if !address.is_first_request() {
            continue;
        }
        if named.is_of_profile {
            // All sources may be withheld, and a missing grant must not look like an empty configuration.
            reader.require(&named.namespace)?;
        } else {
            // The client keeps this response, and it may turn out to run any profile.
            own.extend(reader.policies_directly_below(&named.namespace).await?);
        }
    }
    let all = address.namespaces.iter().map(|named| &named.namespace).chain(&own).cloned().collect();
    let protections = reader.protections(&all).await?;
    let needed = own.iter().map(|namespace| protections[namespace]).fold(Protection::default(), Protection::and);
    for named in &mut address.namespaces {
        named.is_withheld = !protections[&named.namespace].covers(needed);
    }
    if address.is_first_request() {
        // An empty source would replace the one that the response for an open profile has under the same name.
        address.namespaces.retain(|named| named.is_of_profile || !named.is_withheld);
    }
    Ok(())
}
