//! Looks up names, and records those that were not found. MiniJinja does not say which name is undefined.

use std::sync::{Arc, Mutex, MutexGuard};

use minijinja::value::Rest;
use minijinja::{Environment, Error, ErrorKind, State, Value, filters};

use super::filters::add_metered;
use super::meter;
use super::namespace::Namespace;
use super::translation::PRIVATE;
use super::values::nearest;

/// How many undefined names an error lists.
const NAMES_MAX: usize = 4;

fn item(of: &Value, key: &Value) -> Result<Value, Error> {
    let found = of.get_item(key)?;
    if found.is_undefined() {
        return of.get_item(&nearest(key));
    }
    // The value may outlast the attribute.
    if of.downcast_object_ref::<Namespace>().is_some() { meter::made(found) } else { Ok(found) }
}

/// The last names that were not found, without those that `default` or `is defined` has handled.
#[derive(Clone, Default)]
pub(super) struct Missing(Arc<Mutex<Vec<String>>>);

impl Missing {
    pub fn names(&self) -> MutexGuard<'_, Vec<String>> {
        self.0.lock().expect("nothing panics with the lock")
    }

    /// Adds the filters that find or handle undefined names.
    pub fn record(&self, environment: &mut Environment<'_>) {
        let missing = self.clone();
        environment.add_filter("_lookup", move |state: &State<'_, '_>, name: &Value| {
            let found = name.as_str().and_then(|name| state.lookup(name));
            missing.note(found.unwrap_or_default(), name)
        });
        for name in ["_item", "attr"] {
            let missing = self.clone();
            environment.add_filter(name, move |of: &Value, key: &Value| item(of, key).map(|it| missing.note(it, key)));
        }
        let (missing, map) = (self.clone(), Value::from_function(filters::map));
        let noting = Value::from_function(move |state: &State<'_, '_>, arguments: Rest<Value>| {
            if arguments.get(1).and_then(Value::as_str).is_some_and(|filter| filter.starts_with(PRIVATE)) {
                return Err(ErrorKind::UnknownFilter.into());
            }
            let items = map.call(state, &arguments)?;
            let name = arguments.last().and_then(|options| options.get_attr("attribute").ok()).unwrap_or_default();
            items.try_iter().map(|items| Value::from_iter(items.map(|item| missing.note(item, &name))))
        });
        add_metered(environment, "map", noting);
        for name in ["default", "d"] {
            let missing = self.clone();
            environment.add_filter(name, move |state: &State<'_, '_>, value: &Value, rest: Rest<Value>| {
                if !rest.iter().any(Value::is_undefined) {
                    missing.forget(value);
                }
                filters::default(state, value, rest)
            });
        }
        for (name, if_undefined) in [("defined", false), ("undefined", true)] {
            let missing = self.clone();
            environment.add_test(name, move |value: &Value| {
                missing.forget(value);
                value.is_undefined() == if_undefined
            });
        }
    }

    fn note(&self, value: Value, name: &Value) -> Value {
        if value.is_undefined() && !name.is_undefined() {
            let (mut names, name) = (self.names(), name.to_string());
            names.retain(|other| *other != name);
            if names.len() == NAMES_MAX {
                names.remove(0);
            }
            names.push(name);
        }
        value
    }

    fn forget(&self, value: &Value) {
        if value.is_undefined() {
            self.names().pop();
        }
    }
}
