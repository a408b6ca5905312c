//! Finds the [warnings](plan::check()) of a write before it is sent. That never fails, and its time is limited.

use std::collections::BTreeSet;
use std::time::Duration;

use super::heirs::check_call;
use crate::client::exchange::Round;
use crate::client::operations::{found, parse};
use crate::client::{Client, Error};
use crate::host::until;
use crate::plan::{self, Excerpt, Secrets};
use crate::wire::{self, Namespace, PlanNote, TxnOp};

/// The time for a check, or a fifth of the timeout if that is less.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// The namespaces and the single entries that a check reads from an older node.
const NAMESPACES_MAX: usize = 16;
const READS_MAX: usize = 32;
/// The size of a namespace in which it still finds the references to a deleted key there.
const ENTRIES_MAX: usize = 200;

impl Client {
    /// The warnings of these operations. If some may be missing, one of them says so.
    #[doc(hidden)]
    pub async fn check_write(&self, ops: &[TxnOp]) -> Vec<PlanNote> {
        let clock = &*self.inner.host.clock;
        let deadline = clock.now().after(CHECK_TIMEOUT.min(self.timeout / 5));
        match until(clock, deadline, Box::pin(self.warnings_of(ops))).await {
            Some(Ok(warnings)) => warnings,
            Some(Err(error)) => vec![plan::unchecked(&error.to_string())],
            None => vec![plan::unchecked("no response in time")],
        }
    }

    async fn warnings_of(&self, ops: &[TxnOp]) -> Result<Vec<PlanNote>, Error> {
        let call = check_call(ops);
        // Each node is asked only once, because the write is waiting.
        let Round::Done(response) = self.read_round(&self.operation(&call)?).await else {
            return Ok(vec![plan::unchecked("no node was available")]);
        };
        match response.and_then(found) {
            Ok(response) => Ok(parse::<wire::Plan>(&response, false)?.warnings),
            // Nodes before version 0.5.0 lack the member or the route.
            Err(Error::Refused(refusal)) if matches!(refusal.status, 400 | 404 | 405) => {
                let excerpt = self.effective().masked().read_excerpt(ops).await?;
                Ok(plan::check(ops.to_vec(), excerpt, Secrets::Given))
            }
            Err(error) => Err(error),
        }
    }

    /// Reads an excerpt with requests that all versions know.
    async fn read_excerpt(&self, ops: &[TxnOp]) -> Result<Excerpt, Error> {
        let written = BTreeSet::from_iter(ops.iter().map(|op| op.name().0));
        if written.len() > NAMESPACES_MAX {
            return Ok(Excerpt { limited_to: Some(BTreeSet::new()), ..Excerpt::default() });
        }
        let deletes = ops.iter().any(|op| op.value().is_none());
        if deletes && let Some(excerpt) = self.read_small_family(&written).await? {
            return Ok(excerpt);
        }

        let mut excerpt = Excerpt::default();
        for path in &written {
            excerpt.namespaces.extend(self.namespace(path).await?);
        }
        // A delete cannot be checked without the whole family.
        let sets = Vec::from_iter(ops.iter().filter(|op| op.value().is_some()));
        let mut read = BTreeSet::new();
        while let Some(key) = excerpt.next_key(&sets, &read) {
            if read.len() * written.len() >= READS_MAX {
                return Ok(Excerpt { limited_to: Some(read), ..excerpt });
            }
            for namespace in &excerpt.namespaces {
                excerpt.entries.extend(self.get(&namespace.path, &key).await?);
            }
            read.insert(key);
        }
        Ok(Excerpt { limited_to: deletes.then_some(read), ..excerpt })
    }

    /// All entries of these namespaces and their relatives. `None` if there are many.
    async fn read_small_family(&self, written: &BTreeSet<&str>) -> Result<Option<Excerpt>, Error> {
        let listed = self.across_groups(self.namespaces("").next_page()).await?.flatten();
        let Some(listed) = listed.filter(|page| page.cursor.is_none()) else { return Ok(None) };
        let mut excerpt = Excerpt::of_family(listed.items, written);
        if excerpt.namespaces.len() > NAMESPACES_MAX {
            return Ok(None);
        }
        for Namespace { path, .. } in &excerpt.namespaces {
            let page = self.list(path, "")?.with_page_size(ENTRIES_MAX).next_page().await?;
            let Some(page) = page.filter(|page| page.cursor.is_none()) else { return Ok(None) };
            excerpt.entries.extend(page.items);
        }
        Ok(Some(excerpt))
    }
}
