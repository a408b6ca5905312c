use confman_core::base::LogId;
use serde_json::Value;

use crate::model::Answered;

/// A list or a watch whose position is in a backup continues at the restored cluster, unless the history no longer has
/// that position. One whose position was lost is refused, so that its client reads again.
///
/// Confman's own law, from "Consistency" in the API docs: a lost version is 409 `version-unknown`.
pub const NAME: &str = "lists and watches continue after a restore, or are refused";

/// Compares the responses of the old and of the restored cluster to a request that continues at `position`.
/// `backup` is the revision of the backup in the group of that position. The restored cluster has removed its history
/// up to the index `floor`.
pub fn check(backup: LogId, floor: u64, position: LogId, old: &Answered, restored: &Answered) -> Result<(), String> {
    let status = restored.status;
    if position.index > backup.index {
        return match restored.slug() {
            "version-unknown" => Ok(()),
            slug => {
                Err(format!("{position} was lost with the backup of {backup}, and the response is {status} {slug}"))
            }
        };
    }
    match restored.slug() {
        "compacted" | "cursor-expired" if floor >= position.index.0 => return Ok(()),
        _ if status == 200 => {}
        slug => return Err(format!("{position} is in the backup of {backup}, and the response is {status} {slug}")),
    }
    // Either response can end earlier than the other.
    let before = changes(old, backup);
    let now = changes(restored, backup);
    match before.iter().zip(&now).find(|(before, now)| before != now) {
        Some((before, now)) => Err(format!("the old cluster has continued with {before}, and the new one with {now}")),
        None if now.len() < before.len() && is_complete(restored, backup) => {
            Err(format!("the old cluster has continued with {}, and the new one with nothing", before[now.len()]))
        }
        None => Ok(()),
    }
}

/// The keys and revisions of a page, or of the events of a watch up to the backup.
fn changes(told: &Answered, backup: LogId) -> Vec<String> {
    let revision = |row: &Value| row["revision"].as_str()?.parse::<LogId>().ok();
    let is_kept = |event: &&Value| revision(event).is_some_and(|it| it.group() == backup.group() && it <= backup);
    let events = told.body["events"].as_array().into_iter().flatten().filter(is_kept);
    told.items().iter().chain(events).map(|row| format!("{} at {}", row["key"], row["revision"])).collect()
}

/// Whether a response says that nothing more follows up to the backup.
fn is_complete(told: &Answered, backup: LogId) -> bool {
    let next = told.body["next"].as_str().and_then(|text| text.parse::<LogId>().ok());
    told.body["pagination"]["hasMore"] == false || next.is_some_and(|next| next >= backup)
}

#[cfg(test)]
mod tests {
    use axum::http::Response;
    use serde_json::json;

    use super::*;

    fn told(status: u16, body: Value) -> Answered {
        Answered::of(1, &Response::builder().status(status).body(body.to_string().into()).unwrap())
    }

    fn events(revisions: &[&str]) -> Answered {
        let events = Vec::from_iter(revisions.iter().map(|revision| json!({ "key": "k", "revision": revision })));
        told(200, json!({ "events": events, "next": "9:12" }))
    }

    #[test]
    fn a_kept_position_continues_and_a_lost_one_is_refused() {
        let backup = LogId::new(1, 7);
        let kept = LogId::new(1, 4);
        let lost = LogId::new(1, 8);
        let old = events(&["1:5", "1:6", "1:9"]);
        let unknown = told(409, json!({ "type": "https://confman/errors/version-unknown" }));
        check(backup, 0, kept, &old, &events(&["1:5", "1:6", "9:11"])).unwrap();
        check(backup, 0, lost, &old, &unknown).unwrap();
        assert!(check(backup, 0, kept, &old, &events(&["1:6"])).is_err());
        let compacted = told(410, json!({ "type": "https://confman/errors/compacted" }));
        check(backup, 5, kept, &old, &compacted).unwrap();
        assert!(check(backup, 3, kept, &old, &compacted).is_err());
        assert!(check(backup, 0, kept, &old, &events(&["1:5"])).is_err());
        assert!(check(backup, 0, kept, &old, &unknown).is_err());
        assert!(check(backup, 0, lost, &old, &events(&["9:11"])).is_err());
    }
}
