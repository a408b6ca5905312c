//! The transitions of change requests and their rollouts. `script` describes the language of these tests.

mod approvals;
mod drafts;
mod makers;
mod required_stages;
mod rollouts;
mod script;
mod spring;
mod table;
mod timers;
