//! Translates expressions.

use minijinja::Value;
use minijinja::machinery::Span;
use minijinja::machinery::ast::{self, BinOpKind, CallArg, CallType, CompareOpKind, Expr, UnaryOpKind};

use super::{PRIVATE, Writer};

impl Writer {
    pub(super) fn constant(&mut self, value: Value, span: Span) {
        self.move_to(span);
        self.push(&format!("{}|_constant", self.translation.constants.len()));
        self.translation.constants.push(value);
    }

    /// Writes an expression so that the text after it applies to all of it.
    pub(super) fn operand(&mut self, expression: &Expr<'_>, after: &str) {
        let needs_brackets = match expression {
            Expr::BinOp(binary) => !matches!(Operator::of(binary.op), Operator::Filter(_)),
            Expr::UnaryOp(_) | Expr::Compare(_) | Expr::IfExpr(_) => true,
            _ => false,
        };
        self.push(if needs_brackets { "(" } else { "" });
        self.expression(expression);
        self.push(if needs_brackets { ")" } else { "" });
        self.push(after);
    }

    /// Writes the input of a filter. `None` is the text of a block.
    pub(super) fn input(&mut self, input: Option<&Expr<'_>>) {
        match input {
            Some(input) => self.operand(input, ""),
            None => self.push("_made"),
        }
    }

    pub(super) fn expression(&mut self, expression: &Expr<'_>) {
        if is_small_constant(expression)
            && let Some(value) = expression.as_const()
        {
            return self.constant(value, expression.span());
        }
        match expression {
            Expr::Const(_) => unreachable!("a literal is a constant"),
            Expr::Var(variable) => {
                self.move_to(variable.span());
                self.push(&format!("\"{}\"|_lookup", variable.id));
            }
            Expr::GetAttr(attribute) => self.operand(&attribute.expr, &format!("|_item(\"{}\")", attribute.name)),
            Expr::GetItem(item) => {
                self.operand(&item.expr, "|_item");
                self.in_brackets(&item.subscript_expr);
            }
            Expr::Slice(slice) => {
                self.in_brackets(&slice.expr);
                for (sign, bound) in [("[", &slice.start), (":", &slice.stop), (":", &slice.step)] {
                    self.push(sign);
                    if let Some(bound) = bound {
                        self.operand(bound, "|_number");
                    }
                }
                self.push("]|_made");
            }
            Expr::UnaryOp(unary) if matches!(unary.op, UnaryOpKind::Not) => {
                self.push("not ");
                self.operand(&unary.expr, "");
            }
            Expr::UnaryOp(negation) => {
                self.push("-(");
                self.operand(&negation.expr, "|_number)");
            }
            Expr::BinOp(binary) => self.binary(binary),
            Expr::Compare(chain) => {
                self.operand(&chain.expr, "|_native");
                for next in &chain.ops {
                    self.comparison(next.op, &next.expr);
                }
            }
            Expr::IfExpr(choice) => {
                self.operand(&choice.true_expr, " if ");
                self.operand(&choice.test_expr, "");
                if let Some(otherwise) = &choice.false_expr {
                    self.push(" else ");
                    self.expression(otherwise);
                }
            }
            Expr::Filter(filter) => {
                self.input(filter.expr.as_ref());
                if filter.name.starts_with(PRIVATE) {
                    self.refuse(&format!("filter {} is unknown", filter.name));
                }
                self.push("|");
                self.push(filter.name);
                self.arguments(&filter.args);
            }
            Expr::Test(test) => {
                self.operand(&test.expr, " is ");
                self.push(test.name);
                self.arguments(&test.args);
            }
            Expr::Call(call) => {
                self.call(call);
                self.push("|_made");
            }
            Expr::List(list) => {
                self.push("[");
                for item in &list.items {
                    self.operand(item, ",");
                }
                self.push("]|_made");
            }
            Expr::Map(map) => {
                self.push("{");
                for (key, value) in map.keys.iter().zip(&map.values) {
                    self.operand(key, ":");
                    self.operand(value, ",");
                }
                self.push("}|_made");
            }
        }
    }

    fn in_brackets(&mut self, expression: &Expr<'_>) {
        self.push("(");
        self.expression(expression);
        self.push(")");
    }

    fn binary(&mut self, binary: &ast::BinOp<'_>) {
        match Operator::of(binary.op) {
            Operator::Filter(filter) => {
                self.operand(&binary.left, filter);
                self.in_brackets(&binary.right);
            }
            Operator::Comparison(kind) => {
                self.operand(&binary.left, "|_native");
                self.comparison(kind, &binary.right);
            }
            Operator::Logical(word) => {
                match &binary.left {
                    // The parser limits the depth of brackets, so a long chain gets none.
                    Expr::BinOp(left) if left.op as u8 == binary.op as u8 => self.expression(&binary.left),
                    left => self.operand(left, ""),
                }
                self.push(word);
                self.operand(&binary.right, "");
            }
        }
    }

    fn comparison(&mut self, kind: CompareOpKind, right: &Expr<'_>) {
        self.push(match kind {
            CompareOpKind::Eq => " == ",
            CompareOpKind::Ne => " != ",
            CompareOpKind::Lt => " < ",
            CompareOpKind::Lte => " <= ",
            CompareOpKind::Gt => " > ",
            CompareOpKind::Gte => " >= ",
            CompareOpKind::In => " in ",
            CompareOpKind::NotIn => " not in ",
        });
        let is_search = matches!(kind, CompareOpKind::In | CompareOpKind::NotIn);
        self.operand(right, if is_search { "|_container" } else { "|_native" });
    }

    pub(super) fn call(&mut self, call: &ast::Spanned<ast::Call<'_>>) {
        self.move_to(call.span());
        match call.identify_call() {
            // The variable of this name is a text.
            CallType::Function("namespace") => self.push("0|_namespace"),
            CallType::Function(name) => self.push(name),
            // MiniJinja's `cycle` panics without arguments.
            CallType::Method(object, "cycle") => self.operand(object, "|_cycle"),
            CallType::Method(object, name) => {
                self.in_brackets(object);
                self.push(".");
                self.push(name);
            }
            CallType::Object(object) => self.in_brackets(object),
        }
        self.arguments(&call.args);
    }

    fn arguments(&mut self, arguments: &[CallArg<'_>]) {
        self.push("(");
        for argument in arguments {
            match argument {
                CallArg::Pos(value) => self.expression(value),
                CallArg::Kwarg(name, value) => {
                    self.push(name);
                    self.push("=");
                    self.expression(value);
                }
                CallArg::PosSplat(list) => {
                    self.push("*");
                    self.operand(list, "|_arguments");
                }
                CallArg::KwargSplat(map) => {
                    self.push("**");
                    self.expression(map);
                }
            }
            self.push(",");
        }
        self.push(")");
    }
}

/// How an operator with two operands is translated.
enum Operator {
    Filter(&'static str),
    Comparison(CompareOpKind),
    Logical(&'static str),
}

impl Operator {
    fn of(kind: BinOpKind) -> Operator {
        match kind {
            BinOpKind::Add => Operator::Filter("|_add"),
            BinOpKind::Sub => Operator::Filter("|_subtract"),
            BinOpKind::Mul => Operator::Filter("|_multiply"),
            BinOpKind::Div => Operator::Filter("|_divide"),
            BinOpKind::FloorDiv => Operator::Filter("|_floor_divide"),
            BinOpKind::Rem => Operator::Filter("|_remainder"),
            BinOpKind::Pow => Operator::Filter("|_power"),
            BinOpKind::Concat => Operator::Filter("|_concat"),
            BinOpKind::Eq => Operator::Comparison(CompareOpKind::Eq),
            BinOpKind::Ne => Operator::Comparison(CompareOpKind::Ne),
            BinOpKind::Lt => Operator::Comparison(CompareOpKind::Lt),
            BinOpKind::Lte => Operator::Comparison(CompareOpKind::Lte),
            BinOpKind::Gt => Operator::Comparison(CompareOpKind::Gt),
            BinOpKind::Gte => Operator::Comparison(CompareOpKind::Gte),
            BinOpKind::In => Operator::Comparison(CompareOpKind::In),
            BinOpKind::ScAnd => Operator::Logical(" and "),
            BinOpKind::ScOr => Operator::Logical(" or "),
        }
    }
}

/// Whether MiniJinja may try to compute an expression in advance. Nothing would count a product like `"x" * 99999999`.
fn is_small_constant(expression: &Expr<'_>) -> bool {
    let is_number = |factor: &Expr<'_>| matches!(factor, Expr::Const(literal) if literal.value.is_number());
    match expression {
        Expr::Const(_) | Expr::List(_) | Expr::Map(_) => true,
        Expr::UnaryOp(unary) => is_small_constant(&unary.expr),
        Expr::BinOp(product) if matches!(product.op, BinOpKind::Mul) => {
            is_number(&product.left) && is_number(&product.right)
        }
        Expr::BinOp(binary) => is_small_constant(&binary.right) && is_small_constant(&binary.left),
        Expr::Compare(chain) => {
            is_small_constant(&chain.expr) && chain.ops.iter().all(|next| is_small_constant(&next.expr))
        }
        _ => false,
    }
}
