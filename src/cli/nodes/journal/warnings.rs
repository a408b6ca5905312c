//! Copies the warnings and errors of the log into the journal.
//!
//! Numbers are always kept. A text is omitted unless a list below allows it, and is redacted even then.

use std::collections::BTreeMap;
use std::fmt;

use confman_core::wire::debug::DebugWarning;
use confman_server::node::Journal;
use serde_json::{Value, json};
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber, span};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

use super::now;
use super::redaction::{OMITTED, redacted};

/// The module that logs fatal errors.
const LIFELINE: &str = "confman_real::lifeline";

/// The modules whose errors are about disks and other nodes. Others can quote settings, clients or foreign servers.
const KEPT_MODULES: &[&str] = &[
    "confman_storage::apply",
    "confman_storage::audit",
    "confman_storage::log",
    "confman_server::node::addresses",
    "confman_server::node::bootstrap",
    "confman_server::node::groups",
    "confman_server::node::guard",
    "confman_server::node::served",
    "confman_server::node::shredder",
    "confman_consensus::peer",
    "confman_consensus::raft",
    "confman_real::http",
    "confman_real::net",
    "confman_real::stores",
    "confman_storage::watch",
    LIFELINE,
];

/// The fields that are kept in all of our modules. A `path` is that of a route, without names.
const KEPT_FIELDS: &[&str] =
    &["action", "change", "group", "hook", "message", "method", "path", "ports", "problem", "revision", "settings"];

pub(in crate::nodes) struct WarningLayer(pub Journal);

/// The Raft group of a span.
struct Group(Value);

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for WarningLayer {
    fn on_new_span(&self, attributes: &span::Attributes<'_>, id: &span::Id, context: Context<'_, S>) {
        let mut fields = Fields { module: "", values: BTreeMap::new() };
        attributes.record(&mut fields);
        if let (Some(group), Some(span)) = (fields.values.remove("group"), context.span(id)) {
            span.extensions_mut().insert(Group(group));
        }
    }

    fn on_event(&self, event: &Event<'_>, context: Context<'_, S>) {
        let metadata = event.metadata();
        if *metadata.level() > Level::WARN {
            return;
        }
        let mut fields = Fields { module: metadata.target(), values: BTreeMap::new() };
        let mut spans = context.event_scope(event).into_iter().flatten();
        if let Some(group) = spans.find_map(|span| span.extensions().get::<Group>().map(|group| group.0.clone())) {
            fields.values.insert("group".to_owned(), group);
        }
        event.record(&mut fields);
        if metadata.target() == LIFELINE {
            self.0.add_event(now(), "fatal", json!({ "reason": fields.values.get("reason") }));
        }
        self.0.add_warning(DebugWarning {
            time: now().to_string(),
            level: metadata.level().to_string(),
            source: format!("{}:{}", metadata.target(), metadata.line().unwrap_or_default()),
            count: 0,
            fields: fields.values,
        });
    }
}

struct Fields {
    module: &'static str,
    values: BTreeMap<String, Value>,
}

impl Fields {
    fn keeps(&self, field: &str) -> bool {
        if !self.module.starts_with("confman_") {
            // A library may print rows or log entries. Its module and line identify the message.
            return field == "log.target";
        }
        KEPT_FIELDS.contains(&field) || KEPT_MODULES.iter().any(|module| self.module.starts_with(module))
    }

    fn add(&mut self, field: &Field, value: impl Into<Value>) {
        self.values.insert(field.name().to_owned(), value.into());
    }
}

impl Visit for Fields {
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add(field, value);
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.add(field, value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add(field, value);
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if !self.keeps(field.name()) {
            return self.add(field, OMITTED);
        }
        let text = redacted(&format!("{value:?}"));
        // Ids are logged as numbers or as texts.
        self.add(field, text.parse::<u32>().map_or(Value::String(text), Value::from));
    }
}
