//! For grants, policies and hooks, a name covers the namespaces below it. For most commands it does not, so an empty
//! result must not read as "there is nothing".

use confman_client::Client;

use crate::{Failure, NOT_FOUND, output};

/// The number of namespaces in the note.
const NAMED_MAX: usize = 3;

/// Names the namespaces below this one that the key may read, if there are any. An error does not fail the command.
pub(crate) async fn note(client: &Client, namespace: &str) {
    let mut pages = client.namespaces(&format!("{namespace}/")).with_page_size(NAMED_MAX + 1);
    let mut names = Vec::new();
    while names.len() <= NAMED_MAX {
        let Ok(Some(page)) = pages.next_page().await else { break };
        names.extend(page.items.into_iter().map(|below| below.path));
    }
    if names.is_empty() {
        return;
    }
    let more = if names.len() > NAMED_MAX { " and more" } else { "" };
    names.truncate(NAMED_MAX);
    output::note(&format!(
        "this command does not include the namespaces below {namespace}: {}{more}\n  Name one of them. `confman \
         namespaces list --prefix {namespace}/` lists all, and `confman recent {namespace}` shows what has changed in them",
        names.join(", ")
    ));
}

/// Prints the [`note`] if the result is "not found".
pub(crate) async fn note_if_missing<T>(
    client: &Client,
    namespace: &str,
    result: Result<T, Failure>,
) -> Result<T, Failure> {
    if result.as_ref().is_err_and(|failure| failure.exit_code == NOT_FOUND) {
        note(client, namespace).await;
    }
    result
}
