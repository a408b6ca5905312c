//! Shows the readable names of people beside their principals.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_client::Client;
use confman_core::wire::Names;
use tokio::time::timeout;

/// A name is only a help, so the output does not wait long for it.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// The names that the cluster knows. An older or slow node gives none.
pub(crate) async fn find<'a>(client: &Client, principals: impl IntoIterator<Item = &'a String>) -> Names {
    // The principal of a token begins with its issuer and a colon.
    let of_tokens = BTreeSet::from_iter(principals.into_iter().filter(|principal| principal.contains(':')).cloned());
    let found = timeout(WAIT_MAX, client.names(&Vec::from_iter(of_tokens))).await;
    found.ok().and_then(Result::ok).unwrap_or_default()
}

/// Puts its name before each principal that has one.
pub(crate) async fn add(client: &Client, mut principals: Vec<&mut String>) {
    let names = find(client, principals.iter().map(|principal| &**principal)).await;
    for principal in &mut principals {
        **principal = names.show(principal);
    }
}
