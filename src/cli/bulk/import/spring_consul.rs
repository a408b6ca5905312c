//! What Spring Cloud Consul would read differently from an imported file.

use confman_core::wire::ValueType;
use confman_plans::plan::{Plan, Step};

/// Spring's default prefix, and its default key for a whole file.
const PREFIX: &str = "config";
const DATA_KEY: &str = "data";

/// Other programs can read these namespaces too, so no option refuses a file for this warning.
pub(super) fn warning(plan: &Plan, is_whole: bool) -> Option<String> {
    let mut steps = plan.steps.iter().filter(|step| step.namespace.split('/').next() == Some(PREFIX));
    if is_whole {
        let Step { namespace, key, .. } = steps.find(|step| has_profiles(step))?;
        return Some(format!(
            "{namespace}/{key}: Spring Cloud Consul merges the documents of all profiles. Give each profile its own folder"
        ));
    }
    let Step { namespace, key, .. } = steps.find(|step| is_misread(step))?;
    Some(format!(
        "Spring Cloud Consul cannot bind lists, nulls and empty values, like {namespace}/{key}. If it reads this \
         namespace, import with --whole --entry {DATA_KEY}, and set spring.cloud.consul.config.format"
    ))
}

fn has_profiles(step: &Step) -> bool {
    let is_data = step.key.rsplit('/').next() == Some(DATA_KEY);
    is_data && step.new.as_ref().is_some_and(|new| new.value.contains("on-profile"))
}

/// Spring takes JSON for text, and an empty value for a missing one.
fn is_misread(step: &Step) -> bool {
    step.new.as_ref().is_some_and(|new| new.value_type == ValueType::Json || new.value.is_empty())
}
