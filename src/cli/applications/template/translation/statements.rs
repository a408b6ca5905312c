//! Translates statements. `{% if 0|_name %}{% endif %}` calls a filter only for its effect.

use minijinja::Value;
use minijinja::machinery::ast::{self, Expr, Stmt};

use super::Writer;

impl Writer {
    /// Writes statements. Those after a `break` or `continue` run only if that was not reached.
    fn body(&mut self, statements: &[Stmt<'_>]) {
        let mut end = "";
        for statement in statements {
            let exits = self.exits;
            self.statement(statement);
            if self.exits > exits {
                self.push(end);
                self.push("{% if 0|_is_running %}");
                end = "{% endif %}";
            }
        }
        self.push(end);
    }

    /// Ends the opening tag of a block, and writes the rest.
    fn block(&mut self, statements: &[Stmt<'_>], end: &str) {
        self.push(" %}");
        self.body(statements);
        self.push(end);
    }

    pub(super) fn statement(&mut self, statement: &Stmt<'_>) {
        match statement {
            Stmt::Template(template) => self.body(&template.children),
            Stmt::EmitRaw(text) => {
                self.push("{{ ");
                self.constant(Value::from_safe_string(text.raw.to_owned()), text.span());
                self.push(" }}");
            }
            Stmt::EmitExpr(output) => {
                self.push("{{ ");
                match &output.expr {
                    // Without a filter after it, `loop(items)` writes directly to the file.
                    Expr::Call(call) => self.call(call),
                    other => self.expression(other),
                }
                self.push(" }}");
            }
            Stmt::ForLoop(for_loop) => self.for_loop(for_loop),
            Stmt::Break(_) => self.exit("_break"),
            Stmt::Continue(_) => self.exit("_continue"),
            Stmt::IfCond(condition) => self.condition("{% if ", condition),
            Stmt::WithBlock(with) => {
                self.push("{% with ");
                for (index, (target, value)) in with.assignments.iter().enumerate() {
                    self.push(if index > 0 { "," } else { "" });
                    self.target(target, &mut Vec::new());
                    self.push("=");
                    self.operand(value, "|_keep");
                }
                self.block(&with.body, "{% endwith %}");
            }
            Stmt::Set(set) => self.set(&set.target, |writer| {
                writer.push("=");
                writer.operand(&set.expr, "|_keep %}");
            }),
            Stmt::SetBlock(set) => self.set(&set.target, |writer| {
                writer.push("|");
                writer.input(set.filter.as_ref());
                writer.push("|_keep");
                writer.block(&set.body, "{% endset %}");
            }),
            Stmt::AutoEscape(block) => {
                self.push("{% autoescape ");
                self.expression(&block.enabled);
                self.block(&block.body, "{% endautoescape %}");
            }
            Stmt::FilterBlock(block) => {
                self.push("{% filter ");
                self.expression(&block.filter);
                self.block(&block.body, "{% endfilter %}");
            }
            // MiniJinja's `do` never frees its result.
            Stmt::Do(action) => {
                self.push("{% if ");
                self.call(&action.call);
                self.push(" is none %}{% endif %}");
            }
        }
    }

    fn condition(&mut self, start: &str, condition: &ast::IfCond<'_>) {
        self.push(start);
        self.operand(&condition.expr, " %}");
        self.body(&condition.true_body);
        match &condition.false_body[..] {
            [] => self.push("{% endif %}"),
            [Stmt::IfCond(next)] => self.condition("{% elif ", next),
            otherwise => {
                self.push("{% else");
                self.block(otherwise, "{% endif %}");
            }
        }
    }

    /// Writes a loop with the filters of `loops.rs`.
    fn for_loop(&mut self, for_loop: &ast::ForLoop<'_>) {
        self.push("{% for ");
        self.target(&for_loop.target, &mut Vec::new());
        self.push(" in ");
        self.operand(&for_loop.iter, "|_begin_loop");
        if let Some(condition) = &for_loop.filter_expr {
            self.push(" if 0|_begin_round or ");
            self.operand(condition, "|_end_condition");
        }
        if for_loop.recursive {
            self.push(" recursive");
        }
        self.push(" %}{% if 0|_begin_round %}{% endif %}");
        let outer_exits = self.exits;
        self.body(&for_loop.body);
        self.exits = outer_exits;
        self.push("{% if 0|_end_round %}{% break %}{% endif %}{% endfor %}");
        if !for_loop.else_body.is_empty() {
            self.push("{% if 0|_was_empty");
            self.block(&for_loop.else_body, "{% endif %}");
        }
    }

    fn exit(&mut self, filter: &str) {
        self.push(&format!("{{% if 0|{filter} %}}{{% endif %}}"));
        self.exits += 1;
    }

    /// Writes a `set`. A value for an attribute of a namespace goes through a variable.
    fn set(&mut self, target: &Expr<'_>, write_value: impl FnOnce(&mut Writer)) {
        let mut attributes = Vec::new();
        self.push("{% set ");
        self.target(target, &mut attributes);
        write_value(self);
        for (index, attribute) in attributes.iter().enumerate() {
            self.push("{% if ");
            self.operand(&attribute.expr, &format!("|_assign(\"{}\",_confman{index})", attribute.name));
            self.push(" %}{% endif %}");
        }
    }

    fn target<'a>(&mut self, target: &'a Expr<'a>, attributes: &mut Vec<&'a ast::GetAttr<'a>>) {
        self.move_to(target.span());
        match target {
            Expr::Var(variable) => self.push(variable.id),
            Expr::GetAttr(attribute) => {
                self.push(&format!("_confman{}", attributes.len()));
                attributes.push(attribute);
            }
            Expr::List(targets) => {
                self.push("(");
                for target in &targets.items {
                    self.target(target, attributes);
                    self.push(",");
                }
                self.push(")");
            }
            _ => unreachable!("the parser allows no other target"),
        }
    }
}
