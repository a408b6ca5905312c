//! Runs a template with filters around its operators and lookups, for which MiniJinja has no hooks.
//!
//! Such an instruction becomes a jump to its replacement after the end of the program. All other jumps remain valid. The
//! names of these filters start with `@`, which a template cannot write.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use minijinja::machinery::{Instruction, Instructions, Vm, get_compiled_template, make_string_output};
use minijinja::value::{Rest, ValueKind};
use minijinja::{AutoEscape, Environment, Error, State, Value, filters};

use super::NAME;
use super::values::{defined, native, nearest, text};

/// How many undefined names an error lists.
const NAMES_MAX: usize = 4;

/// Renders a template. The environment must have the filters of [`Missing::record`].
pub(super) fn run<'a>(environment: &'a Environment<'a>, source: &'a str, names: Value) -> Result<String, Error> {
    let template = environment.template_from_named_str(NAME, source)?;
    let original = &get_compiled_template(&template).instructions;
    let (mut program, mut appended) = (Instructions::new(NAME, source), Vec::new());
    for (at, instruction) in (0..).map_while(|at| Some((at, original.get(at)?))) {
        let line = original.get_line(at).unwrap_or_default() as u16;
        let Some(steps) = replacement(instruction) else {
            program.add_with_line(instruction.clone(), line);
            continue;
        };
        program.add_with_line(Instruction::Jump((original.len() + 1 + appended.len()) as u32), line);
        appended.extend(steps.into_iter().chain([Instruction::Jump(at + 1)]).map(|step| (step, line)));
    }
    program.add(Instruction::Jump(u32::MAX));
    for (step, line) in appended {
        program.add_with_line(step, line);
    }
    let mut output = String::new();
    Vm::new(environment).eval(
        &program,
        names,
        &BTreeMap::new(),
        &mut make_string_output(&mut output),
        AutoEscape::None,
    )?;
    Ok(output)
}

fn replacement<'a>(instruction: &Instruction<'a>) -> Option<Vec<Instruction<'a>>> {
    use Instruction as I;
    // `u8::MAX` means that the filter has no place in the cache of the machine.
    let filter = |name, arguments| I::ApplyFilter(name, Some(arguments), u8::MAX);
    let operands = |name| vec![filter(name, 1), I::Swap, filter(name, 1), I::Swap, instruction.clone()];
    Some(match instruction {
        I::Lookup(name) | I::GetAttr(name) => {
            vec![instruction.clone(), I::LoadConst((*name).into()), filter("@found", 2)]
        }
        I::GetItem => vec![filter("@item", 2)],
        I::StringConcat => operands("@text"),
        I::Neg => vec![filter("@number", 1), I::Neg],
        I::Add | I::Sub | I::Mul | I::Div | I::IntDiv | I::Rem | I::Pow => operands("@number"),
        I::Eq | I::Ne | I::Gt | I::Gte | I::Lt | I::Lte | I::CompareAndPreserve(_) => operands("@native"),
        I::In => vec![filter("@container", 1), I::Swap, filter("@native", 1), I::Swap, I::In],
        _ => return None,
    })
}

/// The last names that were not found, without those that `default` or `is defined` has handled.
#[derive(Clone, Default)]
pub(super) struct Missing(Arc<Mutex<Vec<String>>>);

impl Missing {
    pub fn names(&self) -> MutexGuard<'_, Vec<String>> {
        self.0.lock().expect("nothing panics with the lock")
    }

    /// Adds the filters that [`run`] needs, and those that find or handle undefined names.
    pub fn record(&self, environment: &mut Environment<'_>) {
        environment.add_filter("@text", text);
        environment.add_filter("@native", native);
        environment.add_filter("@number", |value: &Value| defined(&nearest(value)));
        // A search in a mapping needs only its keys.
        environment
            .add_filter("@container", |it: &Value| if it.kind() == ValueKind::Map { defined(it) } else { native(it) });
        let missing = self.clone();
        environment.add_filter("@found", move |value: &Value, name: &Value| missing.note(value.clone(), name));
        let missing = self.clone();
        environment
            .add_filter("@item", move |of: &Value, key: &Value| of.get_item(key).map(|it| missing.note(it, key)));
        let (missing, map) = (self.clone(), Value::from_function(filters::map));
        environment.add_filter("map", move |state: &State<'_, '_>, arguments: Rest<Value>| {
            let items = map.call(state, &arguments)?;
            let name = arguments.last().and_then(|options| options.get_attr("attribute").ok()).unwrap_or_default();
            items.try_iter().map(|items| Value::from_iter(items.map(|item| missing.note(item, &name))))
        });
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
