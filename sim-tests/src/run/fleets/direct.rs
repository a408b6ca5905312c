//! Writes a harmful value to a fleet without a rollout, and mends it. `laws/culprit.rs` judges what is said meanwhile.

use std::time::Duration;

use serde_json::Value;

use super::{NEW_VALUE, Publisher, WARM_UP};
use crate::laws::culprit::Accident;
use crate::laws::fleets::NEVER;
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};

const BETWEEN_WRITES: Duration = Duration::from_secs(5);
const BETWEEN_PAGES: Duration = Duration::from_secs(3);
/// Long enough for two crashes of each instance.
const HARM_LASTS: Duration = Duration::from_secs(55);
/// Long enough for a restart of each instance, and its report.
const RECOVERY: Duration = Duration::from_secs(25);

impl<'a> Publisher<'a> {
    pub(super) async fn writes_directly(&self) -> Result<Accident<'a>, String> {
        self.set("k", "1").await?;
        self.site.open();
        sleep(WARM_UP).await;
        self.set("earlier", "1").await?;
        sleep(BETWEEN_WRITES).await;
        let culprit = self.set("k", NEW_VALUE).await?;
        let mend_at = elapsed() + HARM_LASTS;
        sleep(BETWEEN_WRITES).await;
        let later_write_at = elapsed();
        self.set("later", "1").await?;

        let mut problems = Vec::new();
        while elapsed() < mend_at {
            let found = self.problems().await?;
            problems.extend(found.into_iter().map(|problem| (elapsed(), problem)));
            sleep(BETWEEN_PAGES).await;
        }
        self.set("k", "3").await?;
        sleep(RECOVERY).await;
        let remaining = self.problems().await?;
        let harmed_at = self.site.processes().iter().filter_map(|it| it.harmed_at).min().unwrap_or(NEVER);
        Ok(Accident { fleet: self.fleet, culprit, later_write_at, harmed_at, problems, remaining })
    }

    /// Returns the revision.
    async fn set(&self, key: &str, value: &str) -> Result<String, String> {
        let entry = format!("{}/{key}", self.site.namespace);
        let written = self.send(&Plain::set(&entry, value).with("idempotency-key", format!("{entry}={value}"))).await?;
        Ok(written["revision"].as_str().unwrap_or_default().to_owned())
    }

    async fn problems(&self) -> Result<Vec<Value>, String> {
        let page = self.send(&Plain::get("/api/v1/recent").asking("namespace", [&self.site.namespace])).await?;
        Ok(page["problems"].as_array().cloned().unwrap_or_default())
    }
}
