//! The encoding of a [`ChangeView`], in receipts and between nodes.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::base::{LogId, WallTime};
use crate::model::{
    ChangeRequest, ChangeView, Comment, Edits, MissingApprovals, Moved, Namespace, Reach, RolloutSummary,
};

impl Serialize for ChangeView {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        ChangeViewForm::from(self.clone()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for ChangeView {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ChangeView, D::Error> {
        ChangeViewForm::deserialize(deserializer).map(ChangeView::from)
    }
}

/// The fields of format level 3. Level 4 continues three of its lists:
///
/// - After the last operation, `change.base` has the inherited entry for each operation.
/// - After the last operation, `reach` has each namespace that lacks approvals, with their number.
/// - A last comment without an author has an [`Appendix`] as JSON.
#[derive(Serialize, Deserialize)]
#[serde(rename = "ChangeView")]
struct ChangeViewForm {
    id: String,
    revision: LogId,
    updated_at: WallTime,
    change: ChangeRequest,
    approvals_needed: u32,
    moved: Vec<Moved>,
    reach: Vec<Reach>,
}

#[derive(Default, PartialEq, Serialize, Deserialize)]
struct Appendix {
    rollout: Option<RolloutSummary>,
    edits: Option<Edits>,
    /// Older nodes ignore it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    self_approval: Vec<Namespace>,
}

impl From<ChangeView> for ChangeViewForm {
    fn from(view: ChangeView) -> ChangeViewForm {
        let ChangeView {
            id,
            revision,
            updated_at,
            mut change,
            approvals_needed,
            self_approval,
            missing_approvals,
            moved,
            mut reach,
            inherited,
            rollout,
        } = view;
        let appendix = Appendix { rollout, edits: change.last_edits.take(), self_approval };
        if appendix != Appendix::default() {
            let text = serde_json::to_string(&appendix).expect("plain data with string keys");
            change.comments.push(Comment { author: String::new(), at: updated_at, text });
        }
        change.base.extend(inherited);
        for MissingApprovals { namespace, count } in missing_approvals {
            reach.push(Reach { count, named: vec![namespace] });
        }
        ChangeViewForm { id, revision, updated_at, change, approvals_needed, moved, reach }
    }
}

impl From<ChangeViewForm> for ChangeView {
    fn from(form: ChangeViewForm) -> ChangeView {
        let ChangeViewForm { id, revision, updated_at, mut change, approvals_needed, moved, mut reach } = form;
        let Appendix { rollout, edits, self_approval } = take_appendix(&mut change.comments).unwrap_or_default();
        change.last_edits = edits;
        let operations = change.draft.txn.ops().len();
        let inherited = change.base.split_off(operations.min(change.base.len()));
        let missing_approvals = reach
            .drain(operations.min(reach.len())..)
            .filter_map(|Reach { count, mut named }| Some(MissingApprovals { namespace: named.pop()?, count }))
            .collect();
        ChangeView {
            id,
            revision,
            updated_at,
            change,
            approvals_needed,
            self_approval,
            missing_approvals,
            moved,
            reach,
            inherited,
            rollout,
        }
    }
}

fn take_appendix(comments: &mut Vec<Comment>) -> Option<Appendix> {
    let last = comments.last().filter(|last| last.author.is_empty())?;
    let appendix = serde_json::from_str(&last.text).ok()?;
    comments.pop();
    Some(appendix)
}
