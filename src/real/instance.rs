//! What this process calls itself in its reports.

use std::process::Command;

use confman_core::host::InstanceName;

pub const NAME: &str = "CONFMAN_INSTANCE";
pub const LABELS: &str = "CONFMAN_INSTANCE_LABELS";

pub(super) fn of_environment() -> Result<InstanceName, String> {
    let labels = variable(LABELS).unwrap_or_default();
    let label = |text: &str| match text.split_once('=') {
        Some((name, value)) if !name.trim().is_empty() => Ok((name.trim().to_owned(), value.trim().to_owned())),
        _ => Err(format!("invalid {LABELS} {labels:?}: expected a list like zone=a,tier=web")),
    };
    let labels = labels.split(',').filter(|text| !text.trim().is_empty()).map(label).collect::<Result<_, _>>()?;
    Ok(InstanceName { name: variable(NAME).or_else(host_name), labels })
}

fn variable(name: &str) -> Option<String> {
    trimmed(std::env::var_os(name)?.as_encoded_bytes())
}

/// The feature `client` has no `libc`. All systems without this file have this command.
fn host_name() -> Option<String> {
    let of_command = |_| Command::new("hostname").output().map(|output| output.stdout);
    trimmed(&std::fs::read("/proc/sys/kernel/hostname").or_else(of_command).ok()?)
}

fn trimmed(bytes: &[u8]) -> Option<String> {
    Some(String::from_utf8_lossy(bytes).trim().to_owned()).filter(|text| !text.is_empty())
}
