//! The costs of regular expressions: to compile them, to match them, and to check the format `regex`.

use std::sync::LazyLock;

use jsonschema::{PatternOptions, Validator};
use serde_json::{Value, json};

use super::document::quote;
use super::limits::Cost;
use super::meter;

const WIDTH_MAX: u64 = 10_000;
/// The maximum size of one compiled regular expression.
pub const PROGRAM_BYTES_MAX: usize = 4 << 20;
/// For the states that an expression remembers between matches.
pub const CACHE_BYTES_MAX: usize = 64 << 10;

/// Charges for compiling an expression, and returns its width.
pub fn admit(expression: &str, cost: &mut Cost) -> Result<u64, String> {
    let refusal = |cause: &str| format!("a regular expression {cause}: {}", quote(expression));
    let width = width(expression, WIDTH_MAX).map_err(|cause| refusal(&cause))?;
    let (schema, parsing) = (json!({"pattern": expression}), parsing_cost(expression));
    cost.charge_expression(CACHE_BYTES_MAX + prefilter_bytes(expression, width) + parsing)?;
    // The library does not tell the size of a program, only whether it fits a limit.
    for bytes in [8 << 10, 64 << 10, 256 << 10, 1 << 20, PROGRAM_BYTES_MAX] {
        cost.charge_expression(parsing + 2 * bytes)?;
        let options = jsonschema::options().with_pattern_options(PatternOptions::regex().size_limit(bytes));
        if options.build(&schema).is_ok() {
            return Ok(width);
        }
    }
    Err(refusal(&match regex::RegexBuilder::new(expression).size_limit(0).build() {
        Err(regex::Error::Syntax(text)) => {
            format!("has invalid or unsupported syntax ({})", text.rsplit("error: ").next().unwrap_or_default())
        }
        _ if !is_valid(expression) => "has invalid syntax".to_owned(),
        _ => format!("needs more than {} MiB when it is compiled", PROGRAM_BYTES_MAX >> 20),
    }))
}

/// The memory of the automaton that searches for the start of a match. The limit for programs does not cover it.
fn prefilter_bytes(expression: &str, width: u64) -> usize {
    if is_anchored(expression) || !expression.contains(['[', '|', '?', '\\', '{']) {
        return 0;
    }
    // It has a row for each of the first 100 bytes of each possible start, and a column for each distinct byte.
    (256 << 10) + 1000 * width.min(100) as usize * expression.len().min(128)
}

/// Whether each alternative starts with `^`.
fn is_anchored(expression: &str) -> bool {
    let has_anchor = |text: &str| text.strip_prefix('^').is_some_and(|it| !it.starts_with(['?', '*', '{']));
    let (mut chars, mut depth, mut is_in_class) = (expression.chars(), 0, false);
    while let Some(char) = chars.next() {
        match char {
            '\\' => _ = chars.next(),
            '[' | ']' => is_in_class = char == '[',
            _ if is_in_class => {}
            '(' => depth += 1,
            ')' => depth -= 1,
            '|' if depth <= 0 && !has_anchor(chars.as_str()) => return false,
            _ => {}
        }
    }
    has_anchor(expression)
}

fn parsing_cost(expression: &str) -> usize {
    let count = |letters: &[u8]| {
        let escapes = expression.as_bytes().windows(2).filter(|it| it[0] == b'\\');
        escapes.filter(|it| letters.contains(&it[1].to_ascii_lowercase())).count()
    };
    // The library writes out one class like `\s` at a time, and parses the whole expression again after each.
    let written_out = expression.len() + 160 * count(b"s") + 12 * count(b"dw");
    let mut flags = expression.split("(?").skip(1).map(|it| it.chars().take_while(char::is_ascii_alphabetic));
    // To ignore case, it visits each character of a class.
    let ignores_case = flags.any(|mut it| it.any(|flag| flag == 'i'));
    let folded = if ignores_case { expression.matches('[').count() + count(b"dpsw") } else { 0 };
    4 * written_out * (16 + count(b"cdsw")) + 20_000 * count(b"p") + 500_000 * folded
}

/// The cost of checking the syntax of an expression. The name of each group is compared with all others.
pub fn syntax_cost(expression: &str) -> usize {
    expression.len() * (8 + expression.matches('<').count() / 4)
}

/// The check of the format `regex`: only for use within [`meter::run`].
pub fn has_format(text: &str) -> bool {
    meter::charge(syntax_cost(text) as u64);
    is_valid(text)
}

fn is_valid(text: &str) -> bool {
    static FORMAT: LazyLock<Validator> = LazyLock::new(|| {
        let options = jsonschema::options().should_validate_formats(true);
        options.build(&json!({"format": "regex"})).expect("this schema is valid")
    });
    FORMAT.is_valid(&Value::from(text))
}

/// About how many characters an expression has once its counted repetitions are written out. A class counts as one.
pub fn width(expression: &str, width_max: u64) -> Result<u64, String> {
    let not_linear = || Err("has a look-around or a back-reference, which need more than linear time".to_owned());
    let mut chars = expression.chars();
    // The widths before each open group, of the innermost group so far, and of what a repetition would repeat.
    let (mut outer, mut total, mut last) = (Vec::new(), 0_u64, 0_u64);
    while let Some(char) = chars.next() {
        let rest = chars.as_str();
        let mut atom = 1;
        match char {
            '(' if ["?=", "?!", "?<=", "?<!"].iter().any(|it| rest.starts_with(it)) => return not_linear(),
            '(' => {
                outer.push(std::mem::take(&mut total));
                atom = 0;
            }
            ')' => atom = std::mem::replace(&mut total, outer.pop().unwrap_or(0)).max(1),
            '\\' => match chars.next() {
                Some('1'..='9' | 'k') => return not_linear(),
                Some('p' | 'P' | 'u' | 'x') if chars.as_str().starts_with('{') => _ = chars.find(|it| *it == '}'),
                _ => {}
            },
            '[' => {
                while let Some(inner) = chars.next().filter(|it| *it != ']') {
                    if inner == '\\' {
                        chars.next();
                    }
                }
            }
            '*' | '+' | '?' => continue,
            '{' => {
                let end = rest.find(|it: char| !matches!(it, '0'..='9' | ',' | ' ')).unwrap_or(rest.len());
                let times = rest[..end].split(',').filter_map(|it| it.trim().parse::<u64>().ok()).max();
                if let (Some(times), Some(after)) = (times, rest[end..].strip_prefix('}')) {
                    total -= last;
                    atom = last * times.clamp(1, width_max + 1);
                    chars = after.chars();
                }
            }
            _ => {}
        }
        (total, last) = (total + atom, atom);
        if total > width_max {
            return Err(format!("is wider than {width_max} characters once its repetitions are written out"));
        }
    }
    Ok(total.max(1))
}
