//! Adds to the text of a violation what the model knows about the causes of a wrong response.
//!
//! `explain/model.js` reads these lines. A heading ends with a colon, and a line below it with the ID of its request.

use super::Violation;
use crate::model::{Exchange, Model, Request};

/// `id` is that of the request, and empty for the read of an application.
pub(super) fn add(violation: &mut Violation, model: &Model, request: &Request, id: &str, all: &[Exchange]) {
    let find = |id: &str| all.iter().find(|exchange| exchange.id == id);
    let own = find(id);
    for (heading, causes) in model.story(request, own, all, violation.at, &violation.what) {
        if causes.iter().any(|cause| cause.line.is_some()) {
            violation.what += &format!("\n  {heading}:");
        }
        for cause in causes {
            violation.causes.extend(find(cause.request).map(|it| it.operation.clone()));
            let Some(line) = cause.line else { continue };
            violation.what += &format!("\n    {line}");
            if !cause.request.is_empty() {
                violation.what += &format!(" ({})", cause.request);
            }
        }
    }
    violation.causes.push(own.map(|it| it.operation.clone()).unwrap_or_default());
    // The request of a rival belongs to the same operation of the schedule.
    violation.causes.iter_mut().for_each(|id| id.retain(|c| c != '+'));
}
