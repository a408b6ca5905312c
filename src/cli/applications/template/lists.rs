//! Lists that grow in a loop, as with `all.hosts = all.hosts + [host]`.

use std::sync::Arc;

use minijinja::value::{Enumerator, Object, ObjectRepr, ValueKind};
use minijinja::{Error, Value};

use super::meter::Extent;
use super::namespace::Namespace;
use super::values::map_children;

/// The result of `+`. It knows its extent, so that the next `+` does not measure each item again.
#[derive(Debug)]
pub(super) struct Sum {
    items: Vec<Value>,
    pub extent: Extent,
}

impl Object for Sum {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Iterable
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.items.get(key.as_usize()?).cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(self.items.len())
    }
}

pub(super) fn is_list(value: &Value) -> bool {
    matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable)
}

pub(super) fn concat(left: &Value, right: &Value) -> Result<Value, Error> {
    let mut extent = Extent::of(left, 0)?;
    extent.add(right, 0)?;
    let mut items = Vec::with_capacity(left.len().unwrap_or(0) + right.len().unwrap_or(0));
    for list in [left, right] {
        match list.downcast_object_ref::<Sum>() {
            Some(sum) => items.extend_from_slice(&sum.items),
            None => items.extend(detached(list)?.try_iter()?),
        }
    }
    Ok(Value::from_object(Sum { items, extent }))
}

/// A copy of a measured value that holds only what the meter has seen. A slice of MiniJinja holds its whole list.
pub(super) fn detached(value: &Value) -> Result<Value, Error> {
    if value.downcast_object_ref::<Sum>().is_some() || value.downcast_object_ref::<Namespace>().is_some() {
        return Ok(value.clone());
    }
    map_children(value, detached, &mut detached)
}
