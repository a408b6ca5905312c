//! The filters that stand for operators in a translation. They convert the operands, and count the result.

use minijinja::value::ValueKind;
use minijinja::{Environment, Error, Value, context};

use super::filters::BUILT_IN;
use super::lists::{self, is_list};
use super::values::{defined, native, nearest, text};
use super::{growth, meter};

pub(super) fn add(environment: &mut Environment<'_>) {
    environment.add_filter("_made", |value: &Value| meter::made(value.clone()));
    environment.add_filter("_keep", |value: &Value| {
        meter::keep();
        value.clone()
    });
    environment.add_filter("_arguments", |list: &Value| {
        growth::items(list.try_iter()?.count()).count()?;
        Ok(list.clone())
    });
    environment.add_filter("_number", number);
    environment.add_filter("_native", native);
    // A search in a mapping needs only its keys.
    environment
        .add_filter("_container", |it: &Value| if it.kind() == ValueKind::Map { defined(it) } else { native(it) });
    environment.add_filter("_concat", |left: &Value, right: &Value| {
        meter::made(format!("{}{}", text(left)?, text(right)?).into())
    });

    let sum = arithmetic("left + right");
    environment.add_filter("_add", move |left: &Value, right: &Value| {
        if is_list(left) && is_list(right) { meter::made(lists::concat(left, right)?) } else { sum(left, right) }
    });
    let product = arithmetic("left * right");
    environment.add_filter("_multiply", move |left: &Value, right: &Value| {
        growth::product(&nearest(left), &nearest(right))?;
        product(left, right)
    });
    environment.add_filter("_subtract", arithmetic("left - right"));
    environment.add_filter("_divide", arithmetic("left / right"));
    environment.add_filter("_floor_divide", arithmetic("left // right"));
    environment.add_filter("_remainder", arithmetic("left % right"));
    environment.add_filter("_power", arithmetic("left ** right"));
}

fn number(value: &Value) -> Result<Value, Error> {
    defined(&nearest(value))
}

/// An operator of MiniJinja as a function.
fn arithmetic(source: &'static str) -> impl Fn(&Value, &Value) -> Result<Value, Error> {
    let expression = BUILT_IN.compile_expression(source).expect("a valid expression");
    move |left, right| match expression.eval(context! { left => number(left)?, right => number(right)? }) {
        Ok(result) => meter::made(result),
        // A new error gets the line of the template.
        Err(error) => Err(Error::new(error.kind(), error.detail().unwrap_or_default().to_owned())),
    }
}
