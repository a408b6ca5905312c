//! The transitions of change requests and their rollouts. `script` describes the language of these tests.

mod approvals;
mod drafts;
mod required_stages;
mod rollouts;
mod script;
mod table;
mod timers;
