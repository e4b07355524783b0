//! Probes branches, loops, conditions and results.

use syn::visit;
use syn::{Block, Expr, ExprBinary, ExprIf, ExprMatch, ExprWhile, Pat, UnOp};

use super::places::{self, Reading};
use super::statements::start_of;
use super::variables::{self, is_assignment, is_comparison, is_lazy};
use super::writes::is_changing;
use super::{Code, Edit, Inserter, PROBES};
use crate::probe::{Index, Kind, Outcome, Role, Showing};

impl Inserter<'_> {
    /// Probes `expression`. `is_result` says whether its value is that of the function.
    pub(super) fn expression(&mut self, expression: &Expr, is_result: bool) {
        match expression {
            Expr::Async(_) | Expr::Const(_) => {}
            Expr::Repeat(array) => self.expression(&array.expr, false),
            Expr::Macro(call) => self.macro_call(&call.mac),
            Expr::Closure(closure) => self.closure(closure, false),
            Expr::Block(block) => self.nested(|this| this.block(&block.block, is_result)),
            Expr::If(branch) => self.if_else(branch, is_result),
            Expr::Match(choice) => self.match_arms(choice, is_result),
            Expr::While(repetition) => self.with_own_variables(|this| this.while_loop(repetition)),
            Expr::Loop(repetition) => self.loop_body(&Code::of(&repetition.loop_token), None, &repetition.body),
            Expr::ForLoop(repetition) => {
                self.expression(&repetition.expr, false);
                let pattern = Some((&*repetition.pat, &*repetition.expr));
                self.loop_body(&Code::of(&repetition.for_token), pattern, &repetition.body);
            }
            Expr::Return(jump) => jump.expr.iter().for_each(|result| self.expression(result, self.scope().has_result)),
            Expr::Assign(assignment) => self.assignment(expression, &assignment.left, &assignment.right),
            Expr::Binary(binary) if is_assignment(&binary.op) => {
                self.assignment(expression, &binary.left, &binary.right)
            }
            Expr::Binary(binary) if is_lazy(&binary.op) => self.condition(expression, false),
            Expr::Binary(binary) if is_comparison(&binary.op) => self.comparison(binary),
            Expr::Lit(_) | Expr::Break(_) | Expr::Continue(_) | Expr::Unsafe(_) => visit::visit_expr(self, expression),
            _ if is_result => self.with_value(expression, Role::Result),
            Expr::Try(attempt) => {
                let operand = Code::of(&attempt.expr);
                let (probe, number) = self.add(Kind::Outcome(Outcome::EarlyReturn), &Code::of(&attempt.question_token));
                self.insert(operand.bytes.start, format!(" {PROBES}::tried({number}, "), probe);
                self.expression(&attempt.expr, false);
                self.insert(operand.bytes.end, ")", probe);
            }
            Expr::Struct(literal) => self.struct_literal(literal),
            Expr::MethodCall(call) if is_changing(call) && is_field_of_guard(&call.receiver) => {
                self.written_once(&self.code_of(expression), &call.receiver, ["(", ")"]);
                self.arguments(&call.args);
            }
            Expr::MethodCall(call) => self.with_change(expression, |this| {
                this.place_operand(&call.receiver);
                this.arguments(&call.args);
            }),
            Expr::Call(call) => self.with_change(expression, |this| {
                this.place_operand(&call.func);
                this.arguments(&call.args);
            }),
            Expr::Field(field) if is_behind_guard(expression) => self.field_of_result(expression, &field.base),
            Expr::Field(_) | Expr::Index(_) => self.place_operand(expression),
            Expr::Reference(reference) => self.place_operand(&reference.expr),
            _ => visit::visit_expr(self, expression),
        }
    }

    /// Probes the parts of an expression that may be borrowed or assigned, so that it must remain a place.
    pub(super) fn place_operand(&mut self, place: &Expr) {
        match place {
            Expr::Field(field) => self.place_operand(&field.base),
            Expr::Paren(inner) => self.place_operand(&inner.expr),
            Expr::Unary(unary) => self.place_operand(&unary.expr),
            Expr::Index(element) => {
                self.place_operand(&element.expr);
                match &*element.index {
                    index if variables::is_arithmetic(index) => {}
                    index => self.with_value(index, Role::Index),
                }
            }
            _ => self.expression(place, false),
        }
    }

    fn arguments<'e>(&mut self, arguments: impl IntoIterator<Item = &'e Expr>) {
        for argument in arguments {
            match argument {
                Expr::Closure(closure) => self.closure(closure, true),
                _ => self.expression(argument, false),
            }
        }
    }

    /// Reports the value of `expression` as it passes.
    fn with_value(&mut self, expression: &Expr, role: Role) {
        let code = self.code_of(expression);
        let reading = Reading::of_variable("__value", &code);
        self.with_report(&code, role, reading, |this| this.expression(expression, false));
    }

    /// Reports `reading` after the expression `code`, whose value it may use as `__value`. `visit` probes that
    /// expression. Its temporaries live as long as they would otherwise.
    pub(super) fn with_report(&mut self, code: &Code, role: Role, reading: Reading, visit: impl FnOnce(&mut Self)) {
        let Some((probe, arguments)) = self.add_values(role, reading, code) else { return visit(self) };
        let before = match role {
            Role::Changed(_) => format!("{PROBES}::changing({arguments})"),
            _ => "()".to_owned(),
        };
        self.insert(code.bytes.start, format!(" (match ({before}, "), probe);
        visit(self);
        let after = format!("{PROBES}::values({arguments})");
        self.insert(code.bytes.end, format!(") {{ ((), __value) => {{ {after}; __value }} }})"), probe);
    }

    /// Reports a field such as `self.state.lock().term` as it is read.
    fn field_of_result(&mut self, field: &Expr, base: &Expr) {
        let code = self.code_of(field);
        let reading = self.passing(field, &code);
        let owners = reading.owners();
        let (probe, number) = self.add(Kind::Values { role: Role::Inputs, values: reading.values }, &code);
        self.insert(code.bytes.start, format!(" (*{PROBES}::reading({number}, {owners}, &("), probe);
        self.place_operand(base);
        self.insert(code.bytes.end, format!("), {}))", places::printing_closure()), probe);
    }

    fn comparison(&mut self, comparison: &ExprBinary) {
        let code = Code::of(comparison);
        let replaced = Code::of(&comparison.op).bytes;
        let operator = self.text[replaced.clone()].to_owned();
        let result = format!("*__left {operator} *__right");
        let (probe, number) = self.add(Kind::Comparison { operator, label: self.one_line(&code) }, &code);

        self.insert(code.bytes.start, " (match (&(", probe);
        self.expression(&comparison.left, false);
        self.edits.push(Edit { replaced, text: "), &(".to_owned(), probe });
        self.expression(&comparison.right, false);
        let report = format!("{PROBES}::compared({number}, {result}, {})", places::reader_of(&["*__left", "*__right"]));
        self.insert(code.bytes.end, format!(")) {{ (__left, __right) => {report} }})"), probe);
    }

    /// Like [`condition`](Self::condition), for one whose inputs no statement has reported.
    pub(super) fn condition_with_inputs(&mut self, condition: &Expr, is_whole: bool) {
        let code = Code::of(condition);
        let start = Code { bytes: code.bytes.start..code.bytes.start, ..code };
        let mut inputs = self.inputs(condition, None);
        if variables::is_flag(condition) {
            inputs.values.iter_mut().for_each(|input| input.showing = Showing::Never);
        }
        if let Some((probe, arguments)) = self.add_values(Role::Inputs, inputs, &start) {
            self.insert(code.bytes.start, format!(" {PROBES}::values({arguments}) && "), probe);
        }
        self.condition(condition, is_whole);
    }

    /// Probes a boolean expression. It `is_whole` unless it is an operand of `&&` or `||`.
    pub(super) fn condition(&mut self, condition: &Expr, is_whole: bool) {
        match condition {
            Expr::Paren(inner) => self.condition(&inner.expr, is_whole),
            Expr::Binary(binary) if is_lazy(&binary.op) => {
                self.condition(&binary.left, false);
                let right = Code::of(&binary.right);
                if right.first_line == Code::of(&binary.left).last_line {
                    return self.condition_with_inputs(&binary.right, false);
                }
                let kind = Kind::Step { lines: Vec::new(), remark: None, is_routine: false, is_arm: false };
                let step = self.precede(kind, &right, right.bytes.start);
                self.condition_with_inputs(&binary.right, false);
                self.claim_lines(step);
            }
            Expr::Binary(binary) if is_comparison(&binary.op) => self.comparison(binary),
            Expr::Let(binding) => {
                self.place_operand(&binding.expr);
                self.bind([&*binding.pat], &Code::of(&binding.expr));
            }
            Expr::Return(_) | Expr::Break(_) | Expr::Continue(_) => self.expression(condition, false),
            _ => {
                let code = Code::of(condition);
                let has_parts = matches!(condition, Expr::Unary(it) if matches!((&it.op, &*it.expr), (UnOp::Not(_), Expr::Paren(_))));
                let label = (!is_whole || has_parts).then(|| self.one_line(&code));
                let (probe, number) = self.add(Kind::Condition { label }, &code);
                self.insert(code.bytes.start, format!(" {PROBES}::tested({number}, "), probe);
                self.expression(condition, false);
                self.insert(code.bytes.end, ")", probe);
            }
        }
    }

    /// Inserts a probe before the condition at `position`, as one more operand of `&&` that is always true.
    fn precede(&mut self, kind: Kind, code: &Code, position: usize) -> Index {
        let (probe, number) = self.add(kind, code);
        self.insert(position, format!(" {PROBES}::ran({number}) && "), probe);
        probe
    }

    fn if_else(&mut self, branch: &ExprIf, is_result: bool) {
        let header = Code::of(&branch.if_token);
        let outer = self.variables.len();
        self.condition(&branch.cond, true);

        // A `let` has no value, so only the branches can tell its result.
        let patterns = variables::patterns_in(&branch.cond);
        let has_patterns = !patterns.is_empty();
        let not_taken = Kind::Outcome(Outcome::NotTaken);
        if has_patterns {
            let start = start_of(&branch.then_branch);
            self.report(start, Kind::Outcome(Outcome::Taken), &header);
            let bindings = self.bind(patterns, &Code::of(&branch.cond));
            self.report_values(start, Role::Locals, bindings, &header);
        }
        self.nested(|this| this.block(&branch.then_branch, is_result));
        self.variables.truncate(outer);
        match &branch.else_branch {
            Some((_, otherwise)) => self.branch(otherwise, is_result, |this, start| {
                if has_patterns {
                    this.report(start, not_taken, &header);
                }
            }),
            None if has_patterns => {
                let (probe, number) = self.add(not_taken, &header);
                self.insert(
                    Code::of(&branch.then_branch).bytes.end,
                    format!(" else {{ {PROBES}::ran({number}); }}"),
                    probe,
                );
            }
            None => {}
        }
    }

    fn match_arms(&mut self, choice: &ExprMatch, is_result: bool) {
        let source = Code::of(&choice.expr);
        self.expression(&choice.expr, false);
        for arm in &choice.arms {
            if let Pat::Guard(guarded) = &arm.pat {
                self.nested(|this| {
                    this.bind([&arm.pat], &source);
                    this.condition_with_inputs(&guarded.guard, true);
                });
            }
            self.arm(&Code::of(&arm.pat), (Some(&arm.pat), &source), &arm.body, is_result);
        }
    }

    /// Probes a `while` loop. An iteration begins before its condition if possible, so that it includes that condition.
    fn while_loop(&mut self, repetition: &ExprWhile) {
        let header = Code::of(&repetition.while_token);
        let kind = Kind::Iteration { last: 0 };
        let iteration = match &*repetition.cond {
            Expr::Let(binding) if variables::is_place(&binding.expr) => {
                self.expression(&binding.expr, false);
                return self.loop_body(&header, Some((&binding.pat, &binding.expr)), &repetition.body);
            }
            Expr::Let(binding) => {
                let scrutinee = Code::of(&binding.expr).bytes;
                let (probe, number) = self.add(kind, &header);
                self.insert(scrutinee.start, format!(" ({{ {PROBES}::ran({number}); "), probe);
                let inputs = self.inputs(&binding.expr, None);
                let start = Code { bytes: scrutinee.start..scrutinee.start, ..header };
                self.report_values(scrutinee.start, Role::Inputs, inputs, &start);
                self.insert(scrutinee.start, "}, ", probe);
                self.expression(&binding.expr, false);
                self.insert(scrutinee.end, ").1", probe);
                probe
            }
            condition => {
                let probe = self.precede(kind, &header, Code::of(condition).bytes.start);
                self.condition_with_inputs(condition, true);
                probe
            }
        };
        let bindings = self.bind(variables::patterns_in(&repetition.cond), &Code::of(&repetition.cond));
        self.finish_loop(iteration, &header, bindings, &repetition.body);
    }

    /// Probes a loop whose iterations begin with its body. It may have a pattern, with the source of its values.
    fn loop_body(&mut self, header: &Code, pattern: Option<(&Pat, &Expr)>, body: &Block) {
        let iteration = self.report(start_of(body), Kind::Iteration { last: 0 }, header);
        self.with_own_variables(|this| {
            let bindings = pattern.map(|(pattern, source)| this.bind([pattern], &Code::of(source)));
            this.finish_loop(iteration, header, bindings.unwrap_or_default(), body);
        });
    }

    fn finish_loop(&mut self, iteration: Index, header: &Code, bindings: Reading, body: &Block) {
        self.report_values(start_of(body), Role::Locals, bindings, header);
        self.nested(|this| this.block(body, false));
        self.probes[iteration].kind = Kind::Iteration { last: self.probes.len() - 1 };
    }
}

/// Returns true for a field that is reached through the guard or the reference which a call returns.
fn is_behind_guard(expression: &Expr) -> bool {
    match expression {
        Expr::Field(field) => is_behind_guard(&field.base),
        Expr::MethodCall(call) if call.method == "unwrap" || call.method == "expect" => is_behind_guard(&call.receiver),
        Expr::MethodCall(call) => ["lock", "read", "borrow", "get"].iter().any(|name| call.method == name),
        _ => false,
    }
}

/// Returns true for a field that is reached through the guard of a `Mutex`, which can lend it for a change.
fn is_field_of_guard(expression: &Expr) -> bool {
    let Expr::Field(field) = expression else { return false };
    is_field_of_guard(&field.base) || matches!(&*field.base, Expr::MethodCall(_)) && variables::is_routine(&field.base)
}
