//! The filters and tests of templates. Most are those of MiniJinja, with converted arguments.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::io::Write;
use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine};
use minijinja::value::{Kwargs, Rest, ValueKind};
use minijinja::{Environment, Error, ErrorKind, State, Value, filters};

use super::values::{defined, json, map_scalars, native, nearest, text};
use super::{growth, meter};

pub(super) static BUILT_IN: LazyLock<Environment<'static>> = LazyLock::new(super::environment);

type Convert = fn(&Value) -> Result<Value, Error>;

/// The names of filters, the conversion of their input, and that of their other arguments.
const FILTERS: [(&str, Convert, Convert); 6] = [
    ("capitalize e escape indent lower safe string title trim upper", text, native),
    ("replace", text, text),
    ("join", |list| defined(list)?.try_iter()?.map(|item| meter::made(text(&item)?)).collect(), defined),
    ("urlencode", |value| map_scalars(value, &mut spelled), defined),
    ("abs float groupby int round sum", native, native),
    ("batch count first items last length lines list reverse slice split", defined, defined),
];
const SORTING_FILTERS: &str = "dictsort max min sort unique";
const COMPARING_TESTS: &str =
    "!= < <= == > >= divisibleby eq equalto even float ge greaterthan gt in le lessthan lt ne number odd";

pub(super) fn add(environment: &mut Environment<'_>) {
    for (names, input, others) in FILTERS {
        for name in names.split(' ') {
            let filter = move |value: &Value, rest: Rest<Value>| built_in(name, input(value)?, rest.iter().map(others));
            add_metered(environment, name, Value::from_function(filter));
        }
    }
    for name in SORTING_FILTERS.split(' ') {
        let filter = move |value: &Value, rest: Rest<Value>| sorted(name, value, &rest);
        add_metered(environment, name, Value::from_function(filter));
    }
    for name in COMPARING_TESTS.split(' ') {
        // `selectattr` also tests items that lack the attribute.
        environment.add_test(name, move |arguments: Rest<Value>| {
            if arguments.len() > 2 {
                return Err(ErrorKind::TooManyArguments.into());
            }
            let arguments = Vec::from_iter(arguments.iter().map(|it| native(it).unwrap_or_else(|_| it.clone())));
            BUILT_IN.empty_state().perform_test(name, &arguments)
        });
    }
    for (name, filter) in [
        ("b64decode", Value::from_function(b64decode)),
        (
            "b64encode",
            Value::from_function(|value: &Value| text(value).map(|it| BASE64_STANDARD.encode(it.to_string()))),
        ),
        ("chain", Value::from_function(filters::chain)),
        ("format", Value::from_function(format)),
        ("pprint", Value::from_function(|value: &Value| pretty(&native(value)?))),
        ("reject", Value::from_function(filters::reject)),
        ("rejectattr", Value::from_function(filters::rejectattr)),
        ("select", Value::from_function(filters::select)),
        ("selectattr", Value::from_function(filters::selectattr)),
        ("tojson", Value::from_function(tojson)),
        ("zip", Value::from_function(filters::zip)),
    ] {
        add_metered(environment, name, filter);
    }
    environment.add_function("debug", |state: &State<'_, '_>, arguments: Rest<Value>| match &arguments[..] {
        [] => pretty(state),
        [one] => pretty(one),
        all => pretty(&all),
    });
}

/// Adds a function as a filter whose result counts against the limits.
pub(super) fn add_metered(environment: &mut Environment<'_>, name: &'static str, filter: Value) {
    environment.add_filter(name, move |state: &State<'_, '_>, arguments: Rest<Value>| {
        growth::filter(name, &arguments, || filter.call(state, &arguments))
    });
}

fn pretty(value: &dyn Debug) -> Result<String, Error> {
    let mut text = meter::Text::default();
    // The text reports its error.
    let _ = write!(text, "{value:#?}");
    text.finish()
}

fn built_in(name: &str, input: Value, rest: impl Iterator<Item = Result<Value, Error>>) -> Result<Value, Error> {
    let arguments: Result<Vec<_>, _> = std::iter::once(Ok(input)).chain(rest).collect();
    BUILT_IN.empty_state().apply_filter(name, &arguments?)
}

/// Replaces a boolean with its text.
fn spelled(value: &Value) -> Value {
    if value.kind() == ValueKind::Bool { value.is_true().to_string().into() } else { value.clone() }
}

/// Applies a filter that compares numbers, and gives them their stored digits back. Equal ones keep their order.
fn sorted(name: &str, value: &Value, rest: &[Value]) -> Result<Value, Error> {
    let mut stored = BTreeMap::<String, VecDeque<Value>>::new();
    let input = map_scalars(value, &mut |scalar| {
        let number = nearest(scalar);
        if number.is_number() {
            stored.entry(number.to_string()).or_default().push_back(scalar.clone());
        }
        number
    })?;
    if stored.values().flatten().all(Value::is_number) {
        return built_in(name, value.clone(), rest.iter().map(defined));
    }
    let output = built_in(name, input, rest.iter().map(defined))?;
    if output.is_undefined() {
        return Ok(output);
    }
    map_scalars(&output, &mut |scalar| {
        let equal = stored.get_mut(&scalar.to_string()).filter(|_| scalar.is_number());
        equal.and_then(VecDeque::pop_front).unwrap_or_else(|| scalar.clone())
    })
}

/// An argument is replaced with its text if the pattern accepts a text there, as `%s` does.
fn format(state: &State<'_, '_>, given: Rest<Value>) -> Result<Value, Error> {
    let format = Value::from_function(filters::format);
    let mut arguments = given.iter().map(native).collect::<Result<Vec<_>, _>>()?;
    for (index, value) in given.iter().enumerate().filter(|(_, value)| !value.is_number()) {
        let previous = std::mem::replace(&mut arguments[index], text(value)?);
        if format.call(state, &arguments).is_err() {
            arguments[index] = previous;
        }
    }
    format.call(state, &arguments)
}

/// Has the arguments of MiniJinja's filter, and is safe in HTML like it.
fn tojson(value: &Value, indent: Option<Value>, options: Kwargs) -> Result<Value, Error> {
    if value.is_undefined() {
        return Err(ErrorKind::UndefinedError.into());
    }
    let indent = match indent.or(options.get("indent")?) {
        Some(flag) if flag.kind() == ValueKind::Bool => flag.is_true().then_some(2),
        width => width.map(usize::try_from).transpose()?,
    };
    options.assert_all_used()?;
    let escape = |json: String, c: char| json.replace(c, &format!("\\u{:04x}", u32::from(c)));
    Ok(Value::from_safe_string("<>&'".chars().fold(json(value, indent)?, escape)))
}

fn b64decode(value: &Value) -> Result<String, Error> {
    let encoded = String::from_iter(text(value)?.to_string().split_ascii_whitespace());
    let decoded = BASE64_STANDARD.decode(encoded).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    decoded.ok_or_else(|| Error::new(ErrorKind::InvalidOperation, "b64decode requires UTF-8 text in base64"))
}
