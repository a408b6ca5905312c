//! Source: "Conditional requests" in the guide on the REST API, and "What it reveals" in the one on bug reports.

use memchr::memmem;

use super::Served;
use crate::confidential;
use crate::model::decompressed;

pub const NAME: &str = "no cache may keep a secret, and no report has one";

/// Successful responses below these paths have credentials, or all values.
const CONFIDENTIAL: [&str; 3] = ["/api/v1/watch/ticket", "/api/v1/backup", "/api/v1/hooks"];

pub(super) fn check(served: &Served<'_>) -> Result<(), String> {
    let node = served.process.node;
    if ["/api/v1/debug", "/metrics"].contains(&served.path()) {
        confidential::check_report(node, "its report", served.response.body())?;
    }
    match served.header("cache-control") {
        Some("no-store") => return Ok(()),
        Some("private, no-cache") => {}
        other => return Err(format!("its Cache-Control is {other:?}")),
    }
    let body = match served.header("content-encoding") {
        Some(_) => decompressed(served.response.body()),
        None => served.response.body().clone(),
    };
    // The result of a test has nothing of its hook.
    let is_confidential =
        CONFIDENTIAL.iter().any(|start| served.path().starts_with(start)) && !served.path().ends_with("/test");
    let has_secret =
        memmem::find(&body, confidential::MARK.as_bytes()).is_some() || confidential::has_key_string(&body);
    if has_secret || (is_confidential && served.response.status().is_success() && !body.is_empty()) {
        return Err("it has a secret or a credential, so its Cache-Control must be no-store".to_owned());
    }
    Ok(())
}
