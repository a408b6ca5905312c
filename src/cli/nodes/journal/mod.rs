//! Fills the [`Journal`] of a node with what only its process knows.
//!
//! | file | contents |
//! |---|---|
//! | here | settings, starts, stops and panics |
//! | `warnings.rs` | the warnings of the log |
//! | `redaction.rs` | removes what could be a value or a credential |
//! | `file.rs` | keeps the events for the next process |

mod file;
pub(crate) mod redaction;
mod warnings;

use std::collections::BTreeMap;
use std::panic;
use std::time::{SystemTime, UNIX_EPOCH};

use confman_core::base::WallTime;
use confman_core::config::{Loaded, SETTINGS};
use confman_server::node::Journal;
use serde_json::{Value, json};

pub(super) use self::file::keep_in;
pub(super) use self::warnings::WarningLayer;

/// Begins the journal of this process.
pub(super) fn begin(loaded: &Loaded) -> Journal {
    let journal = Journal::saving_with(file::save);
    journal.set_settings(settings(loaded));
    let processors = std::thread::available_parallelism().ok();
    journal.add_event(now(), "start", json!({ "version": env!("CARGO_PKG_VERSION"), "processors": processors }));
    let print = panic::take_hook();
    let of_panics = journal.clone();
    panic::set_hook(Box::new(move |panic| {
        // The message of a panic can contain anything.
        of_panics.add_event(now(), "panic", json!({ "location": panic.location().map(ToString::to_string) }));
        print(panic);
    }));
    journal
}

/// Records the settings after SIGHUP, except those that need a restart.
pub(super) fn reloaded(journal: &Journal, loaded: &Loaded, need_restart: &[String]) {
    let mut settings = settings(loaded);
    settings.retain(|name, _| !need_restart.contains(name));
    journal.set_settings(settings);
}

pub(super) fn stopped(journal: &Journal) {
    journal.add_event(now(), "stop", json!({}));
}

/// The time of this machine's clock.
pub(crate) fn now() -> WallTime {
    WallTime(0).after(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}

fn settings(loaded: &Loaded) -> BTreeMap<String, Value> {
    let mut settings = BTreeMap::new();
    for setting in &loaded.effective {
        // Secrets are hidden already.
        let text = redaction::with_bare_urls(&setting.value);
        settings.insert(setting.name.clone(), serde_json::from_str(&text).unwrap_or(Value::String(text)));
    }
    // The lists of `[auth]` name people.
    for (list, _) in SETTINGS.iter().filter(|it| it.is_in_list()).filter_map(|it| it.name.rsplit_once('.')) {
        let items = loaded.effective.iter().filter(|item| item.name == list);
        settings.insert(list.to_owned(), items.count().into());
    }
    let members = loaded.node.members.iter().map(|it| json!({ "id": it.id, "peer": it.peer, "url": it.url }));
    settings.insert("members".to_owned(), members.collect());
    settings
}
