//! Refuses a filter or an operator before it makes too large a result. Those that only multiply their input by a small
//! number are counted afterwards.

use minijinja::value::ValueKind;
use minijinja::{Error, ErrorKind, Value};

use super::meter::{self, LIST_BYTES, Size, VALUE_BYTES};
use super::values::text;

/// Rust panics at 65,536 digits.
const PRECISION_MAX: usize = 60_000;
/// The longest text of a float without an exponent.
const NUMBER_BYTES_MAX: usize = 330;

/// Applies a filter, and counts its result. The first argument is its input.
pub(super) fn filter(
    name: &str,
    arguments: &[Value],
    apply: impl FnOnce() -> Result<Value, Error>,
) -> Result<Value, Error> {
    if let [input, rest @ ..] = arguments {
        Size::of(&rest.to_vec().into())?;
        expected(name, input, rest)?.check()?;
    }
    // These make nothing.
    if matches!(name, "count" | "first" | "last" | "length") { apply() } else { meter::made(apply()?) }
}

/// Checks `left * right`.
pub(super) fn product(left: &Value, right: &Value) -> Result<(), Error> {
    for (repeated, factor) in [(left, right), (right, left)] {
        let size = match repeated.kind() {
            ValueKind::String => Size::of_text(repeated.as_str().map_or(0, str::len)),
            ValueKind::Seq | ValueKind::Iterable => Size::of(repeated)?,
            _ => continue,
        };
        size.times(factor.as_usize().unwrap_or(0)).check()?;
    }
    Ok(())
}

/// The size of a list with this many small items, which grows by doubling.
pub(super) fn items(count: usize) -> Size {
    Size { text: 0, structure: 2 * VALUE_BYTES }.times(count)
}

/// What a filter adds to its input. The filter itself reports invalid arguments.
fn expected(name: &str, input: &Value, rest: &[Value]) -> Result<Size, Error> {
    let string = input.as_str().unwrap_or_default();
    let first = rest.first().cloned().unwrap_or_default();
    Ok(match (name, rest) {
        ("indent", _) => {
            let named = rest.last().and_then(|options| options.get_attr("width").ok());
            let width = number(&first).or_else(|| number(&named?)).unwrap_or(4);
            Size::of_text(width).times(string.split('\n').count())
        }
        ("replace", [old, new, ..]) => {
            let count = text(input)?.to_string().matches(&text(old)?.to_string()).count();
            Size::of_text(text(new)?.to_string().len()).times(count)
        }
        ("join", _) => {
            let count = input.try_iter().map_or(0, Iterator::count);
            Size { text: text(&first).map_or(0, |it| it.to_string().len()).saturating_mul(count), ..items(count) }
        }
        ("format", _) => formatted(&text(input)?.to_string(), rest)?,
        ("batch" | "slice", _) => {
            let count = number(&first).unwrap_or(0).saturating_add(string.len());
            Size { text: 0, structure: LIST_BYTES + 2 * VALUE_BYTES }.times(count)
        }
        ("lines", _) => items(string.lines().count()),
        ("split", _) => {
            items(first.as_str().map_or_else(|| string.split_whitespace().count(), |at| string.split(at).count()))
        }
        // These take a text as a list of characters.
        ("groupby" | "list" | "map" | "reject" | "rejectattr" | "select" | "selectattr" | "sort" | "unique", _) => {
            items(string.len())
        }
        _ => Size::default(),
    })
}

fn number(value: &Value) -> Option<usize> {
    super::values::nearest(value).try_into().ok()
}

/// The widths and precisions in a pattern like `%-8.3f`, and the members that it names like `%(port)s`.
fn formatted(mut pattern: &str, arguments: &[Value]) -> Result<Size, Error> {
    let mut bytes = 0_usize;
    while let Some((_, mut field)) = pattern.split_once('%') {
        if let Some((name, rest)) = field.strip_prefix('(').and_then(|it| it.split_once(')')) {
            let member = arguments.first().and_then(|all| all.get_attr(name).ok());
            bytes += Size::of(&member.unwrap_or_default())?.total();
            field = rest;
        }
        let rest = field.trim_start_matches(|c: char| c.is_ascii_digit() || "#+-. ".contains(c));
        let numbers = field[..field.len() - rest.len()].trim_start_matches(['#', '+', '-', ' ', '0']);
        let (width, precision) = numbers.split_once('.').unwrap_or((numbers, ""));
        let digits = if rest.starts_with('s') { 0 } else { precision.parse().unwrap_or(0) };
        if digits > PRECISION_MAX {
            return Err(Error::new(ErrorKind::InvalidOperation, format!("a precision is at most {PRECISION_MAX}")));
        }
        bytes = (bytes + digits + NUMBER_BYTES_MAX).saturating_add(width.parse().unwrap_or(0));
        Size::of_text(bytes).check()?;
        pattern = rest.strip_prefix('%').unwrap_or(rest);
    }
    Ok(Size::of_text(bytes))
}
