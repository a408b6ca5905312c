//! Refuses a schema that would block the revert of an unconfirmed change.

use std::collections::BTreeMap;

use confman_client::Client;
use confman_core::model::Content;
use confman_core::wire::{ChangeDiff, ChangeState};
use confman_plans::plan::is_within;
use confman_plans::schema::{Budget, Schemas};

use crate::Failure;

/// Fails if one of these new schemas of a policy refuses a plain value that a revert would restore.
pub(super) async fn check(
    client: &Client,
    prefix: &str,
    schemas: &BTreeMap<String, String>,
    checks_formats: bool,
) -> Result<(), Failure> {
    // The node says what is wrong with an invalid schema.
    let Ok(schemas) = Schemas::compile_with(schemas, checks_formats) else { return Ok(()) };
    let is_refused = |item: &&ChangeDiff| {
        let Some(old) = item.base.as_ref().filter(|_| is_within(&item.namespace, prefix)) else { return false };
        let Some(value) = &old.value else { return false };
        let content = Content::new(value, old.value_type.into());
        !schemas.check_content(&item.key, &content, &mut Budget::of_write()).is_empty()
    };
    for change in client.list_changes(prefix, Some(ChangeState::Unconfirmed)).all().await? {
        if let Some(ChangeDiff { namespace, key, .. }) = change.diff.iter().find(is_refused) {
            let why = format!(
                "nothing was changed: the schema refuses the old value of {namespace}/{key}, so the unconfirmed change {} \
                 could not be reverted",
                change.id
            );
            return Err(Failure::refused(why).advise("Confirm or revert that change first, or add --force"));
        }
    }
    Ok(())
}
