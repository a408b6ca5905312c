//! The bodies of responses. Numbers are copied as text, so they keep their digits.

use std::collections::BTreeMap;

use serde_json::json;

use super::address::{Address, Format};
use super::flatten::Properties;
use super::merge::Merged;
use super::scalar::Scalar;
use super::{Budget, DEPTH_MAX};
use crate::http::response::problem::Problem;
use crate::wire::{FileFormat, FileWriter, ValueType};

/// Spring's `Environment`.
pub(super) fn environment(address: &Address, version: &str, sources: &[(&str, Properties)]) -> String {
    let source = |(name, properties): &(&str, Properties)| {
        let members = properties.iter().map(|(key, value)| format!("{}:{}", json!(key), json_scalar(value)));
        format!(r#"{{"name":{},"source":{{{}}}}}"#, json!(name), Vec::from_iter(members).join(","))
    };
    format!(
        r#"{{"name":{},"profiles":{},"label":{},"version":{},"state":null,"propertySources":[{}]}}"#,
        json!(address.name),
        json!(address.profiles),
        json!(address.label),
        json!(version),
        Vec::from_iter(sources.iter().map(source)).join(",")
    )
}

pub(super) fn file(format: Format, properties: Merged) -> Result<String, Problem> {
    let mut text = String::new();
    match format {
        // Spring escapes nothing. A line break would let one value define other properties.
        Format::Properties => {
            for (key, value) in properties {
                text.push_str(&format!("{key}: {}", value.text).replace('\n', "\\n").replace('\r', "\\r"));
                // So would a last backslash, which continues the line.
                let backslashes = text.len() - text.trim_end_matches('\\').len();
                text.push_str(if backslashes % 2 == 1 { "\\\n" } else { "\n" });
            }
        }
        Format::Json => write_json(&mut text, &nest(&properties)?),
        Format::Yaml if properties.is_empty() => text.push_str("{}\n"),
        Format::Yaml => write_yaml(&mut text, &nest(&properties)?, 0, &mut Budget::full())?,
    }
    Ok(text)
}

/// A part of a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step<'a> {
    Index(usize),
    Name(&'a str),
}

enum Node<'a> {
    Value(&'a Scalar),
    Branch(Branch<'a>),
}

type Branch<'a> = BTreeMap<Step<'a>, Node<'a>>;

/// The steps of a key like `a.b[0][c.d]`, each with the key from there on. `None` for any other form.
fn steps(key: &str) -> Option<Vec<(Step<'_>, &str)>> {
    let (mut steps, mut rest) = (Vec::new(), key);
    while !rest.is_empty() && steps.len() < DEPTH_MAX.get() {
        let (step, end) = if rest.starts_with('[') {
            let end = rest.find(']')?;
            let index = rest[1..end].parse::<usize>().ok().filter(|index| index.to_string() == rest[1..end]);
            (index.map_or(Step::Name(&rest[..=end]), Step::Index), end + 1)
        } else {
            rest = if steps.is_empty() { rest } else { rest.strip_prefix('.')? };
            let end = Some(rest.find(['.', '[']).unwrap_or(rest.len())).filter(|end| *end > 0)?;
            (Step::Name(&rest[..end]), end)
        };
        steps.push((step, rest));
        rest = &rest[end..];
    }
    rest.is_empty().then_some(steps)
}

/// If `a` has a value, `a.b` remains a dotted key. The order of the keys puts `a` first.
fn nest(properties: &Merged) -> Result<Branch<'_>, Problem> {
    let (mut root, mut budget) = (Branch::new(), Budget::full());
    for (key, value) in properties {
        let (mut branch, mut last) = (&mut root, Step::Name(key));
        let steps = steps(key).unwrap_or_default();
        for (n, (step, rest)) in steps.iter().enumerate() {
            let is_last = n + 1 == steps.len();
            last = if is_last { *step } else { Step::Name(rest) };
            match branch.get(step) {
                _ if is_last => break,
                Some(Node::Value(_)) => break,
                Some(Node::Branch(_)) => {}
                None => budget.spend(size_of::<(Step<'_>, Node<'_>)>())?,
            }
            let Node::Branch(child) = branch.entry(*step).or_insert_with(|| Node::Branch(Branch::new())) else {
                unreachable!("a value has ended the loop")
            };
            branch = child;
        }
        branch.insert(last, Node::Value(value));
    }
    Ok(root)
}

/// Indexes with gaps, like `m[404]`, are the keys of a mapping.
fn is_list(branch: &Branch<'_>) -> bool {
    !branch.is_empty() && branch.keys().enumerate().all(|(n, step)| *step == Step::Index(n))
}

fn name(branch: &Branch<'_>, step: Step<'_>) -> String {
    match step {
        Step::Name(name) => name.to_owned(),
        Step::Index(index) if branch.contains_key(&Step::Name(&index.to_string())) => format!("[{index}]"),
        Step::Index(index) => index.to_string(),
    }
}

fn json_scalar(value: &Scalar) -> String {
    if value.value_type == ValueType::String { json!(value.text).to_string() } else { value.text.clone() }
}

fn write_json(text: &mut String, branch: &Branch<'_>) {
    let is_list = is_list(branch);
    text.push(if is_list { '[' } else { '{' });
    for (n, (step, node)) in branch.iter().enumerate() {
        text.push_str(if n > 0 { "," } else { "" });
        if !is_list {
            text.push_str(&format!("{}:", json!(name(branch, *step))));
        }
        match node {
            Node::Value(value) => text.push_str(&json_scalar(value)),
            Node::Branch(child) => write_json(text, child),
        }
    }
    text.push(if is_list { ']' } else { '}' });
}

fn write_yaml(text: &mut String, branch: &Branch<'_>, depth: usize, budget: &mut Budget) -> Result<(), Problem> {
    let (is_list, indent) = (is_list(branch), "  ".repeat(depth));
    for (step, node) in branch {
        let (value_type, value) = match node {
            Node::Value(value) => (value.value_type, value.text.as_str()),
            // A boolean is written as it is, so this gives a key without a value.
            Node::Branch(_) => (ValueType::Boolean, ""),
        };
        let (key, mut writer) =
            (if is_list { "k".into() } else { name(branch, *step) }, FileWriter::new(FileFormat::Yaml));
        writer.add(&key, value_type, value).map_err(|error| Problem::internal(&error.to_string()))?;
        let line = writer.take();
        let (dash, line) = if is_list { ("-", &line["k:".len()..]) } else { ("", &line[..]) };
        budget.spend(indent.len() + line.len())?;
        text.extend([indent.as_str(), dash, line.trim_ascii_end(), "\n"]);
        if let Node::Branch(child) = node {
            write_yaml(text, child, depth + 1, budget)?;
        }
    }
    Ok(())
}
