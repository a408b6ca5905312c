//! The filters that compare items. MiniJinja orders pairs of a comparable copy and the item, so each item keeps its digits.

use std::sync::Arc;

use minijinja::value::{Enumerator, Kwargs, Object, ObjectRepr};
use minijinja::{Environment, Error, State, Value, filters};

use super::filters::add_metered;
use super::values::{defined, has_stored_digits, native};

/// A filter of MiniJinja that has the option `attribute`.
type ByAttribute = fn(&State<'_, '_>, Value, Kwargs) -> Result<Value, Error>;
/// `min` or `max`.
type Extreme = fn(&State<'_, '_>, Value) -> Result<Value, Error>;

pub(super) fn add(environment: &mut Environment<'_>) {
    for (name, filter) in [("sort", filters::sort as ByAttribute), ("unique", filters::unique)] {
        let apply = move |state: &State<'_, '_>, items: &Value, options: Kwargs| arrange(filter, state, items, options);
        add_metered(environment, name, Value::from_function(apply));
    }
    for (name, filter) in [("min", filters::min as Extreme), ("max", filters::max)] {
        let apply = move |state: &State<'_, '_>, items: &Value| choose(filter, state, items);
        add_metered(environment, name, Value::from_function(apply));
    }
    add_metered(environment, "dictsort", Value::from_function(dictsort));
    add_metered(environment, "groupby", Value::from_function(groupby));
}

fn pairs(items: &Value) -> Result<Value, Error> {
    items.try_iter()?.map(|item| Ok(Value::from([native(&item)?, item]))).collect()
}

fn originals(pairs: &Value) -> Result<Vec<Value>, Error> {
    pairs.try_iter()?.map(|pair| pair.get_item_by_index(1)).collect()
}

/// The options with another `attribute`, and without one of them.
fn with_attribute(options: &Kwargs, attribute: &str, without: &str) -> Result<Kwargs, Error> {
    let others = options.args().filter(|name| *name != without).map(|name| Ok((name, native(options.peek(name)?)?)));
    others.chain([Ok(("attribute", attribute.into()))]).collect()
}

fn arrange(filter: ByAttribute, state: &State<'_, '_>, items: &Value, options: Kwargs) -> Result<Value, Error> {
    if !has_stored_digits(items)? {
        return filter(state, items.clone(), options);
    }
    let attribute = match options.peek::<Option<&str>>("attribute")? {
        Some(paths) => Vec::from_iter(paths.split_terminator(',').map(|path| format!("0.{}", path.trim()))).join(","),
        None => "0".to_owned(),
    };
    let arranged = filter(state, pairs(items)?, with_attribute(&options, &attribute, "attribute")?)?;
    originals(&arranged).map(Value::from)
}

/// The first item wins if several differ only in their stored digits.
fn choose(filter: Extreme, state: &State<'_, '_>, items: &Value) -> Result<Value, Error> {
    if !has_stored_digits(items)? {
        return filter(state, items.clone());
    }
    let winner = filter(state, native(items)?)?;
    for item in items.try_iter()? {
        let copy = native(&item)?;
        // `1` equals `1.0`.
        if copy == winner && copy.to_string() == winner.to_string() {
            return Ok(item);
        }
    }
    Ok(winner)
}

fn dictsort(state: &State<'_, '_>, map: &Value, options: Kwargs) -> Result<Value, Error> {
    if !has_stored_digits(map)? {
        return filters::dictsort(map, options);
    }
    let attribute = if options.peek::<Option<&str>>("by")? == Some("value") { "1" } else { "0" };
    arrange(filters::sort, state, &filters::items(map)?, with_attribute(&options, attribute, "by")?)
}

fn groupby(items: &Value, attribute: Option<&str>, options: Kwargs) -> Result<Value, Error> {
    let path = attribute.map_or_else(|| options.peek("attribute"), Ok)?;
    let default: Option<Value> = options.peek("default")?;
    let pairs = pairs(&defined(items)?)?;
    let groups = filters::groupby(pairs, None, with_attribute(&options, &format!("0.{path}"), "attribute")?)?;
    let restore = |group: Value| {
        let items = originals(&group.get_attr("list")?)?;
        // MiniJinja names a group after its last item.
        let grouper = items.last().and_then(|item| follow(item, path)).or(default.clone()).unwrap_or_default();
        let list = Value::make_object_iterable(items, |items| Box::new(items.iter().cloned()));
        Ok(Value::from_object(Group { grouper, list }))
    };
    groups.try_iter()?.map(restore).collect()
}

/// The value at a path like `ports.0.name`.
fn follow(item: &Value, path: &str) -> Option<Value> {
    let found = path.split('.').try_fold(item.clone(), |value, step| match step.parse() {
        Ok(index) => value.get_item_by_index(index),
        Err(_) => value.get_attr(step),
    });
    found.ok().filter(|value| !value.is_undefined())
}

/// An item of the result of `groupby`: a pair whose parts also have names.
#[derive(Debug)]
pub(super) struct Group {
    pub grouper: Value,
    pub list: Value,
}

impl Object for Group {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        match (key.as_usize(), key.as_str()) {
            (Some(0), _) | (_, Some("grouper")) => Some(self.grouper.clone()),
            (Some(1), _) | (_, Some("list")) => Some(self.list.clone()),
            _ => None,
        }
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(2)
    }
}
