//! The result of `namespace()`. It carries values out of loops, so they count for as long as it holds them.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use minijinja::value::{Enumerator, Object, Rest};
use minijinja::{Environment, Error, ErrorKind, State, Value, functions};

use super::lists::detached;
use super::meter::{Extent, Reservation};
use super::values::defined;

/// The only value that a template can change.
#[derive(Debug, Default)]
pub(super) struct Namespace {
    attributes: Mutex<BTreeMap<Value, Attribute>>,
    /// The greatest depth at which it has been a part of another value.
    depth: AtomicUsize,
}

#[derive(Debug)]
struct Attribute {
    value: Value,
    _memory: Reservation,
}

pub(super) fn add(environment: &mut Environment<'_>) {
    environment.add_filter("_namespace", |state: &State<'_, '_>, _: &Value, arguments: Rest<Value>| {
        let initial = Value::from_function(functions::namespace).call(state, &arguments)?;
        let namespace = Namespace::default();
        for name in initial.try_iter()? {
            namespace.set(&name, &initial.get_item(&name)?)?;
        }
        Ok(Value::from_object(namespace))
    });
    environment.add_filter("_assign", |target: &Value, name: &Value, value: &Value| {
        let Some(namespace) = target.downcast_object_ref::<Namespace>() else {
            let why = format!("can only assign to namespaces, not {}", defined(target)?.kind());
            return Err(Error::new(ErrorKind::InvalidOperation, why));
        };
        namespace.set(name, value)
    });
}

impl Namespace {
    pub fn note_depth(&self, depth: usize) {
        self.depth.fetch_max(depth, Ordering::Relaxed);
    }

    fn set(&self, name: &Value, value: &Value) -> Result<(), Error> {
        let depth = self.depth.load(Ordering::Relaxed);
        let extent = Extent::of(value, depth + 1)?;
        // The measurement has noted a greater depth if it came to this namespace.
        if self.depth.load(Ordering::Relaxed) > depth {
            return Err(Error::new(ErrorKind::InvalidOperation, "a namespace cannot contain itself"));
        }
        let attribute = Attribute { value: detached(value)?, _memory: Reservation::new(extent.size) };
        self.attributes().insert(name.clone(), attribute);
        Ok(())
    }

    fn attributes(&self) -> MutexGuard<'_, BTreeMap<Value, Attribute>> {
        self.attributes.lock().expect("nothing panics with the lock")
    }
}

impl Object for Namespace {
    fn get_value(self: &Arc<Self>, name: &Value) -> Option<Value> {
        self.attributes().get(name).map(|attribute| attribute.value.clone())
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.attributes().keys().cloned().collect())
    }

    /// Only `debug()` shows the attributes this way. Nothing limits the other texts that MiniJinja makes of a value.
    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !f.alternate() {
            return f.write_str("<namespace>");
        }
        f.debug_map().entries(self.attributes().iter().map(|(name, attribute)| (name, &attribute.value))).finish()
    }
}
