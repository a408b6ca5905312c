//! JSON values that charge for each access, so that a validation can be stopped.
//!
//! A unit is about 10 ns of work in a release build. The validator cannot be told to stop, so the meter unwinds it.

use std::borrow::Cow;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use jsonschema::JsonType;
use jsonschema::json::{Array, Json, Node, NodeIdentity, Object, SerdeJson, cmp};
use serde_json::{Map, Number, Value};

const STACK_BYTES_MAX: usize = 512 << 10;
const ACCESS: u64 = 2;
/// An error costs a unit for each 8 bytes that it holds, or more.
const ERROR: u64 = 200;

/// What accesses cost under one schema, on top of the usual.
#[derive(Clone, Copy, Debug, Default)]
pub struct Prices {
    /// For each byte of a string: the widest `pattern`.
    pub string: u64,
    /// For each byte of a member's name: the widest `patternProperties`.
    pub name: u64,
    /// For arithmetic with a number.
    pub number: u64,
    /// For going to a value: some subschemas take time without looking at it.
    pub visit: u64,
    /// For the largest part of the schema that an error copies.
    pub error: u64,
}

thread_local! {
    static LEFT: Cell<u64> = const { Cell::new(0) };
    static STACK_START: Cell<usize> = const { Cell::new(0) };
    static PRICES: Cell<Prices> = Cell::default();
}

struct Stop;

/// Does work on metered values, and takes its cost from `left`. None if that or the stack is not enough.
pub fn run<T>(left: &mut u64, prices: Prices, work: impl FnOnce() -> T) -> Option<T> {
    LEFT.set(*left);
    PRICES.set(prices);
    STACK_START.set(stack_address());
    let result = catch_unwind(AssertUnwindSafe(work));
    *left = LEFT.get();
    match result {
        Ok(result) => Some(result),
        Err(cause) if cause.is::<Stop>() => None,
        Err(cause) => resume_unwind(cause),
    }
}

fn stack_address() -> usize {
    let local = 0_u8;
    std::ptr::from_ref(std::hint::black_box(&local)).addr()
}

/// Only for use within [`run`].
pub fn charge(units: u64) {
    let left = LEFT.get().checked_sub(units + ACCESS);
    LEFT.set(left.unwrap_or(0));
    if left.is_none() || STACK_START.get().abs_diff(stack_address()) > STACK_BYTES_MAX {
        // Unlike a panic, this calls no hook and prints nothing.
        resume_unwind(Box::new(Stop));
    }
}

fn charge_text(text: &str, width: u64) {
    let length = text.len() as u64;
    charge(length / 16 + length * width);
}

/// The cost of copying a value.
pub fn weight(value: &Value) -> u64 {
    4 + match value {
        Value::String(text) => text.len() as u64 / 8,
        Value::Array(items) => items.iter().map(weight).sum(),
        Value::Object(members) => members.iter().map(|(name, it)| 16 + name.len() as u64 / 8 + weight(it)).sum(),
        _ => 0,
    }
}

/// The representation: only for use within [`run`].
pub struct Metered;

/// A part of the value, with the length of its pointer, which each error copies.
pub struct At<'a, T: ?Sized>(&'a T, usize);

impl<T: ?Sized> Clone for At<'_, T> {
    fn clone(&self) -> Self {
        At(self.0, self.1)
    }
}

pub fn visit(value: &Value, pointer_bytes: usize) -> At<'_, Value> {
    charge(PRICES.get().visit);
    At(value, pointer_bytes)
}

impl Json for Metered {
    type Node<'a> = At<'a, Value>;
    type PreparedKey = String;
    type StringBuffer = ();

    fn prepare_key(key: &str) -> String {
        key.to_owned()
    }

    fn with_string_node<T>(buffer: &mut (), string: &str, f: impl FnOnce(At<'_, Value>) -> T) -> T {
        charge_text(string, 0);
        SerdeJson::with_string_node(buffer, string, |value| f(visit(value, 0)))
    }
}

impl<'a> At<'a, Value> {
    fn read(&self) -> &'a Value {
        charge(0);
        self.0
    }
}

impl<'a> Node<'a, Metered> for At<'a, Value> {
    type Object = At<'a, Map<String, Value>>;
    type Array = At<'a, [Value]>;
    type Number = &'a Number;

    fn as_object(&self) -> Option<Self::Object> {
        self.read().as_object().map(|members| At(members, self.1))
    }

    fn as_array(&self) -> Option<Self::Array> {
        self.read().as_array().map(|items| At(items.as_slice(), self.1))
    }

    fn as_string(&self) -> Option<Cow<'a, str>> {
        self.read().as_str().inspect(|text| charge_text(text, PRICES.get().string)).map(Cow::Borrowed)
    }

    fn as_number(&self) -> Option<&'a Number> {
        self.read().as_number().inspect(|_| charge(PRICES.get().number))
    }

    fn as_boolean(&self) -> Option<bool> {
        self.read().as_bool()
    }

    fn is_null(&self) -> bool {
        self.read().is_null()
    }

    fn is_number(&self) -> bool {
        self.read().is_number()
    }

    fn json_type(&self) -> JsonType {
        Node::<SerdeJson>::json_type(&self.read())
    }

    fn string_length(&self) -> Option<u64> {
        self.read().as_str().inspect(|text| charge_text(text, 0)).map(|text| text.chars().count() as u64)
    }

    fn equals_value(&self, expected: &Value) -> bool {
        charge(weight(expected) / 2);
        cmp::equal(self.0, expected)
    }

    /// The validator needs this only for errors.
    fn to_value(&self) -> Cow<'a, Value> {
        charge(ERROR + PRICES.get().error + self.1 as u64 / 2 + weight(self.0));
        Cow::Borrowed(self.0)
    }

    fn identity(&self) -> Option<NodeIdentity> {
        // The validator may remember a result under it, which takes memory.
        charge(20);
        Node::<SerdeJson>::identity(&self.0)
    }
}

pub struct Members<'a>(serde_json::map::Iter<'a>, usize);

impl<'a> Iterator for Members<'a> {
    type Item = (&'a str, At<'a, Value>);

    fn next(&mut self) -> Option<Self::Item> {
        let (name, value) = self.0.next()?;
        charge_text(name, PRICES.get().name);
        Some((name, visit(value, self.1 + 1 + name.len())))
    }
}

impl<'a> Object<'a, Metered> for At<'a, Map<String, Value>> {
    type Node = At<'a, Value>;
    type MemberName = &'a str;
    type MembersIter = Members<'a>;

    fn len(&self) -> usize {
        charge(0);
        self.0.len()
    }

    fn get(&self, key: &String) -> Option<At<'a, Value>> {
        charge(4 + key.len() as u64 / 16);
        self.0.get(key).map(|value| visit(value, self.1 + 1 + key.len()))
    }

    fn members(&self) -> Members<'a> {
        Members(self.0.iter(), self.1)
    }
}

pub struct Elements<'a>(std::slice::Iter<'a, Value>, usize);

impl<'a> Iterator for Elements<'a> {
    type Item = At<'a, Value>;

    fn next(&mut self) -> Option<Self::Item> {
        self.0.next().map(|value| visit(value, self.1 + 8))
    }
}

impl<'a> Array<'a, Metered> for At<'a, [Value]> {
    type Node = At<'a, Value>;
    type ElementsIter = Elements<'a>;

    fn len(&self) -> usize {
        // The validator may make a flag for each item.
        charge(self.0.len() as u64 / 64);
        self.0.len()
    }

    fn elements(&self) -> Elements<'a> {
        Elements(self.0.iter(), self.1)
    }

    /// The library's own takes quadratic time for items that differ only in their nesting: their hashes are equal.
    fn is_unique(&self) -> bool {
        let mut seen = BTreeSet::new();
        self.0.iter().all(|item| {
            charge(30 + 4 * weight(item));
            seen.insert(Comparable::of(item))
        })
    }
}

/// A value with an order, in which 1 and 1.0 are the same.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Comparable<'a> {
    Null,
    Bool(bool),
    Integer(i128),
    Float(u64),
    String(&'a str),
    Array(Vec<Comparable<'a>>),
    Object(BTreeMap<&'a String, Comparable<'a>>),
}

impl<'a> Comparable<'a> {
    fn of(value: &'a Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(it) => Self::Bool(*it),
            Value::Number(number) => match (number.as_i128(), number.as_f64().unwrap_or_default()) {
                (Some(integer), _) => Self::Integer(integer),
                (None, float) if float.fract() == 0.0 && float.abs() < 1e30 => Self::Integer(float as i128),
                (None, float) => Self::Float(float.to_bits()),
            },
            Value::String(text) => Self::String(text),
            Value::Array(items) => Self::Array(items.iter().map(Self::of).collect()),
            Value::Object(members) => Self::Object(members.iter().map(|(name, it)| (name, Self::of(it))).collect()),
        }
    }
}
