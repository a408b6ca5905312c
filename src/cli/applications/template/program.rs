//! Runs a template with filters around its operators and lookups, for which MiniJinja has no hooks.
//!
//! Such an instruction becomes a jump to its replacement after the end of the program. All other jumps remain valid. The
//! names of these filters start with `@`, which a template cannot write.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use minijinja::machinery::{Instruction, Instructions, Vm, get_compiled_template, make_string_output};
use minijinja::value::{Rest, ValueKind};
use minijinja::{AutoEscape, Environment, Error, State, Value, filters};

use super::filters::add_metered;
use super::values::{defined, native, nearest, text};
use super::{NAME, growth, meter, source};

/// How many undefined names an error lists.
const NAMES_MAX: usize = 4;

/// Renders a template. The environment must have the filters of [`add_meter`] and [`Missing::record`].
pub(super) fn run<'a>(environment: &'a Environment<'a>, source: &'a str, names: Value) -> Result<String, Error> {
    let template = environment.template_from_named_str(NAME, source)?;
    let original = &get_compiled_template(&template).instructions;
    let (mut program, mut appended) = (Instructions::new(NAME, source), Vec::new());
    for (at, instruction) in (0..).map_while(|at| Some((at, original.get(at)?))) {
        let line = original.get_line(at).unwrap_or_default() as u16;
        let Some(steps) = replacement(instruction, original.get(at.saturating_sub(1))) else {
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

fn replacement<'a>(instruction: &Instruction<'a>, previous: Option<&Instruction<'a>>) -> Option<Vec<Instruction<'a>>> {
    use Instruction as I;
    // `u8::MAX` means that the filter has no place in the cache of the machine.
    let filter = |name, arguments| I::ApplyFilter(name, Some(arguments), u8::MAX);
    let operands = |name| vec![filter(name, 1), I::Swap, filter(name, 1), I::Swap, instruction.clone()];
    let counted = |steps: Vec<I<'a>>| [steps, vec![filter("@made", 1)]].concat();
    let after_event = |name| vec![filter(name, 0), I::DiscardTop, instruction.clone()];
    let is_kept = matches!(previous, Some(I::Iterate(_) | I::UnpackList(_) | I::StoreLocal(_)));
    Some(match instruction {
        I::Lookup(name) | I::GetAttr(name) => {
            vec![instruction.clone(), I::LoadConst((*name).into()), filter("@found", 2)]
        }
        I::GetItem => vec![filter("@item", 2)],
        I::StringConcat => counted(operands("@text")),
        I::Neg => vec![filter("@number", 1), I::Neg],
        I::Add => counted(operands("@number")),
        I::Mul => counted(vec![filter("@factors", 2), I::UnpackList(2), I::Swap, I::Mul]),
        I::Sub | I::Div | I::IntDiv | I::Rem | I::Pow => operands("@number"),
        I::Eq | I::Ne | I::Gt | I::Gte | I::Lt | I::Lte | I::CompareAndPreserve(_) => operands("@native"),
        I::In => vec![filter("@container", 1), I::Swap, filter("@native", 1), I::Swap, I::In],
        I::BuildList(_)
        | I::BuildMap(_)
        | I::Slice
        | I::EndCapture
        | I::CallFunction(..)
        | I::CallMethod(..)
        | I::CallObject(_) => counted(vec![instruction.clone()]),
        I::UnpackLists(count) => vec![I::BuildList(Some(*count)), filter("@arguments", 1), I::UnpackLists(1)],
        // The formatter counts the output.
        I::EmitRaw(raw) => vec![I::LoadConst(Value::from_safe_string((*raw).to_owned())), I::Emit],
        I::StoreLocal(_) | I::UnpackList(_) if !is_kept => after_event("@keep"),
        // A recursion jumps to the instruction itself.
        I::PushLoop(_) => vec![instruction.clone(), filter("@loop", 0), I::DiscardTop],
        I::Iterate(_) => after_event("@round"),
        I::PopLoopFrame => after_event("@end"),
        _ => return None,
    })
}

/// Adds the filters through which [`run`] reports to the meter.
pub(super) fn add_meter(environment: &mut Environment<'_>) {
    environment.add_filter(source::UNCHANGED, |value: &Value| value.clone());
    environment.add_filter("@made", |value: &Value| meter::made(value.clone()));
    environment.add_filter("@keep", meter::keep);
    environment.add_filter("@loop", meter::begin_loop);
    environment.add_filter("@round", meter::begin_round);
    environment.add_filter("@end", meter::end_loop);
    environment.add_filter("@factors", |left: &Value, right: &Value| -> Result<Vec<Value>, Error> {
        let left = defined(&nearest(left))?;
        let right = defined(&nearest(right))?;
        growth::product(&left, &right)?;
        Ok(vec![left, right])
    });
    environment.add_filter("@arguments", |lists: Vec<Value>| -> Result<Vec<Value>, Error> {
        let mut all = Vec::new();
        for list in lists {
            growth::items(all.len() + list.try_iter()?.count()).check()?;
            all.extend(list.try_iter()?);
        }
        Ok(all)
    });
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
        let noting = Value::from_function(move |state: &State<'_, '_>, arguments: Rest<Value>| {
            let items = map.call(state, &arguments)?;
            let name = arguments.last().and_then(|options| options.get_attr("attribute").ok()).unwrap_or_default();
            items.try_iter().map(|items| Value::from_iter(items.map(|item| missing.note(item, &name))))
        });
        add_metered(environment, "map", noting);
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
