//! The filters that a translated loop calls. They tell the meter where a round begins and ends.
//!
//! `break` and `continue` skip the remaining statements, so each round reaches its end. MiniJinja's own jumps would leave
//! `with` and `filter` blocks open, and run `else` after a `break` in the first round.

use std::cell::Cell;

use minijinja::value::Rest;
use minijinja::{Environment, Error, ErrorKind, State, Value};

use super::values::defined;
use super::{growth, meter};

/// What last happened in the innermost loop.
#[derive(Clone, Copy, PartialEq)]
enum Event {
    LoopBegan,
    Break,
    Continue,
    RoundEnded,
}

thread_local! {
    static LAST: Cell<Event> = const { Cell::new(Event::LoopBegan) };
}

pub(super) fn add(environment: &mut Environment<'_>) {
    environment.add_filter("_begin_loop", |items: &Value| {
        LAST.set(Event::LoopBegan);
        items.clone()
    });
    environment.add_filter("_begin_round", |_: &Value| meter::begin_round());
    // MiniJinja first collects the items for which the condition of a loop holds.
    environment.add_filter("_end_condition", |condition: &Value| {
        meter::end_round();
        let is_selected = defined(condition)?.is_true();
        growth::items(usize::from(is_selected)).count()?;
        Ok(is_selected)
    });
    // Returns whether the loop ends too.
    environment.add_filter("_end_round", |_: &Value| {
        meter::end_round();
        LAST.replace(Event::RoundEnded) == Event::Break
    });
    environment.add_filter("_break", |_: &Value| LAST.set(Event::Break));
    environment.add_filter("_continue", |_: &Value| LAST.set(Event::Continue));
    environment.add_filter("_is_running", |_: &Value| !matches!(LAST.get(), Event::Break | Event::Continue));
    environment.add_filter("_was_empty", |_: &Value| LAST.get() == Event::LoopBegan);
    environment.add_filter("_cycle", |state: &State<'_, '_>, object: &Value, values: Rest<Value>| {
        if values.is_empty() {
            return Err(Error::new(ErrorKind::MissingArgument, "cycle requires a value"));
        }
        object.call_method(state, "cycle", &values)
    });
}
