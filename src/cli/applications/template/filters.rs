//! The filters and tests of templates. Most are those of MiniJinja, with converted arguments.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io::Write;
use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine};
use minijinja::value::{Kwargs, Rest, ValueKind, merge_maps};
use minijinja::{Environment, Error, ErrorKind, State, Value, filters};

use super::values::{Convert, defined, has_stored_digits, json, map_scalars, native, text};
use super::{growth, meter};

pub(super) static BUILT_IN: LazyLock<Environment<'static>> = LazyLock::new(super::environment);

/// The names of filters, the conversion of their input, and that of their other arguments.
const FILTERS: [(&str, Convert, Convert); 6] = [
    ("capitalize e escape indent lower safe string title trim upper", text, native),
    ("replace", text, text),
    ("join", |list| defined(list)?.try_iter()?.map(|item| meter::made(text(&item)?)).collect(), defined),
    ("urlencode", |value| map_scalars(value, &mut spelled), defined),
    ("abs float int round sum", native, native),
    ("batch count first items last length lines list reverse slice split", defined, defined),
];
const COMPARING_TESTS: &str =
    "!= < <= == > >= divisibleby eq equalto even float ge greaterthan gt in le lessthan lt ne number odd";

pub(super) fn add(environment: &mut Environment<'_>) {
    for (names, input, others) in FILTERS {
        for name in names.split(' ') {
            let filter = move |value: &Value, rest: Rest<Value>| built_in(name, input(value)?, rest.iter().map(others));
            add_metered(environment, name, Value::from_function(filter));
        }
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
        ("pprint", Value::from_function(|value: &Value| pretty(&map_scalars(value, &mut Value::clone)?))),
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
    if let [pattern, map] = &given[..]
        && arguments[1].kind() == ValueKind::Map
    {
        arguments[1] = merge_maps([arguments[1].clone(), named_digits(pattern, map)?]);
    }
    format.call(state, &arguments)
}

/// The texts of the members with stored digits that a pattern uses only as text, like `%(version)s`.
fn named_digits(pattern: &Value, map: &Value) -> Result<Value, Error> {
    let mut members = BTreeMap::new();
    for field in pattern.as_str().unwrap_or_default().split("%(").skip(1) {
        let (name, rest) = field.split_once(')').unwrap_or_default();
        let is_text = rest.trim_start_matches(|c: char| !c.is_alphabetic()).starts_with('s');
        *members.entry(name).or_insert(true) &= is_text;
    }
    let mut texts = BTreeMap::new();
    for (name, is_text) in members {
        let member = map.get_attr(name)?;
        if is_text && !member.is_undefined() && has_stored_digits(&member)? {
            texts.insert(name, text(&member)?);
        }
    }
    Ok(texts.into())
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
