//! The last note of an import: how the program of the file gets its settings from now on.

use confman_core::model::{Key, Namespace};
use confman_plans::formats::layout::Layout;
use confman_plans::formats::round_trip::Writer;
use confman_plans::formats::{Parsed, Source, consul_names, shell_word};
use confman_plans::plan::Plan;

use super::Import;

/// The note for a whole file, or for an export of Consul.
pub(super) fn of_file(parsed: &Parsed, arguments: &Import) -> Option<String> {
    let namespace = arguments.namespace.as_ref()?;
    let key = &parsed.lines.first()?.key;
    if arguments.whole {
        let space = if key.starts_with('-') { '=' } else { ' ' };
        let key = shell_word(key);
        return Some(format!(
            "to get the file back: confman render --entry{space}{key} --namespace {namespace} --out -"
        ));
    }
    if parsed.source != Some(Source::Consul) {
        return None;
    }
    let name = consul_names::name_of(&Namespace::parse(namespace).ok()?, &Key::parse(key).ok()?);
    Some(format!("for clients of Consul, {key} is now {name}. Without --namespace, all names stay"))
}

/// Names the command whose writer the plan has tried.
pub(super) fn of_plan(plan: &Plan, arguments: &Import) -> Option<String> {
    let namespace = arguments.namespace.as_ref()?;
    let round_trip = plan.notes.round_trip.as_ref()?;
    let format = match &round_trip.writer {
        Writer::Environment => {
            let command = format!("confman run --namespace {namespace} --names keep -- PROGRAM");
            return Some(format!("to give a program these variables: {command}"));
        }
        Writer::Ini => "ini",
        Writer::Layout(Layout::Flat(format)) => format.as_str(),
        Writer::Layout(Layout::Indexed) => "properties --indexed",
        Writer::Layout(Layout::Json(_)) => "json --nested",
        Writer::Layout(Layout::Yaml(_)) => "yaml --nested",
        Writer::Layout(Layout::Toml(_)) => "toml",
    };
    let mut command = format!("confman export {namespace} --format {format}");
    let is_flat = matches!(round_trip.writer, Writer::Layout(Layout::Flat(_) | Layout::Indexed));
    if !is_flat && arguments.separator != "." {
        command += &format!(" --separator={}", shell_word(&arguments.separator));
    }
    if round_trip.has_secrets {
        command += " --reveal";
    }
    Some(format!("to get the file back: {command}"))
}
