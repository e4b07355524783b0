//! Probes branches, loops, conditions, assignments and results.

use syn::visit;
use syn::{Block, Expr, ExprBinary, ExprIf, ExprMatch, ExprWhile, Pat, UnOp};

use super::statements::start_of;
use super::variables::{self, is_assignment, is_comparison, is_lazy};
use super::{Code, Edit, Inserter, PROBES, reader};
use crate::probe::{Index, Kind, Role};

impl Inserter<'_> {
    /// Probes `expression`. `is_result` says whether its value is that of the function.
    pub(super) fn expression(&mut self, expression: &Expr, is_result: bool) {
        match expression {
            Expr::Async(_) | Expr::Const(_) => {}
            Expr::Repeat(array) => self.expression(&array.expr, false),
            Expr::Macro(call) => self.macro_call(&call.mac),
            Expr::Closure(closure) => self.closure(closure),
            Expr::Block(block) => self.nested(|this| this.block(&block.block, is_result)),
            Expr::If(branch) => self.if_else(branch, is_result),
            Expr::Match(choice) => self.match_arms(choice, is_result),
            Expr::While(repetition) => self.while_loop(repetition),
            Expr::Loop(repetition) => self.loop_body(&Code::of(&repetition.loop_token), None, &repetition.body),
            Expr::ForLoop(repetition) => {
                self.expression(&repetition.expr, false);
                self.loop_body(&Code::of(&repetition.for_token), Some(&repetition.pat), &repetition.body);
            }
            Expr::Return(jump) => jump.expr.iter().for_each(|result| self.expression(result, self.scope().has_result)),
            Expr::Assign(assignment) => self.assignment(expression, &assignment.left, &assignment.right),
            Expr::Binary(binary) if is_assignment(&binary.op) => {
                self.assignment(expression, &binary.left, &binary.right)
            }
            Expr::Binary(binary) if is_lazy(&binary.op) => self.condition(expression, false),
            Expr::Binary(binary) if is_comparison(&binary.op) => self.comparison(binary),
            Expr::Lit(_) | Expr::Break(_) | Expr::Continue(_) | Expr::Unsafe(_) => visit::visit_expr(self, expression),
            _ if is_result => self.with_value(expression, Role::Result, String::new()),
            Expr::Try(attempt) => {
                let operand = Code::of(&attempt.expr);
                let (probe, number) =
                    self.add(Kind::Outcome { remark: "`?` returns" }, &Code::of(&attempt.question_token));
                self.insert(operand.bytes.start, format!(" {PROBES}::tried({number}, "), probe);
                self.expression(&attempt.expr, false);
                self.insert(operand.bytes.end, ")", probe);
            }
            _ => visit::visit_expr(self, expression),
        }
    }

    /// Reports the value of `expression` as it passes. Its temporaries live as long as they would otherwise.
    fn with_value(&mut self, expression: &Expr, role: Role, label: String) {
        let code = Code::of(expression);
        let (probe, number) = self.add(Kind::Values { role, labels: vec![label] }, &code);
        self.insert(code.bytes.start, " (match (", probe);
        self.expression(expression, false);
        let report = format!("{PROBES}::values({number}, {})", reader(&["__value"]));
        self.insert(code.bytes.end, format!(") {{ __value => {{ {report}; __value }} }})"), probe);
    }

    fn assignment(&mut self, whole: &Expr, target: &Expr, value: &Expr) {
        let place = self.one_line(&Code::of(target));
        let role = if matches!(target, Expr::Path(_)) { Role::Locals } else { Role::State };
        let label = last_field(&place).to_owned();
        if !variables::can_be_read_again(target) {
            self.expression(target, false);
            return match whole {
                Expr::Assign(_) if !matches!(target, Expr::Infer(_)) => self.with_value(value, role, label),
                _ => self.expression(value, false),
            };
        }
        let code = Code::of(whole);
        let (probe, number) = self.add(Kind::Values { role, labels: vec![label] }, &code);
        self.insert(code.bytes.start, "{ ", probe);
        self.expression(value, false);
        self.insert(code.bytes.end, format!("; {PROBES}::values({number}, {}); }}", reader(&[place])), probe);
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
        let report = format!("{PROBES}::compared({number}, {result}, {})", reader(&["*__left", "*__right"]));
        self.insert(code.bytes.end, format!(")) {{ (__left, __right) => {report} }})"), probe);
    }

    /// Probes a boolean expression. It `is_whole` unless it is an operand of `&&` or `||`.
    pub(super) fn condition(&mut self, condition: &Expr, is_whole: bool) {
        match condition {
            Expr::Paren(inner) => self.condition(&inner.expr, is_whole),
            Expr::Binary(binary) if is_lazy(&binary.op) => {
                self.condition(&binary.left, false);
                let right = Code::of(&binary.right);
                if right.first_line == Code::of(&binary.left).last_line {
                    return self.condition(&binary.right, false);
                }
                let step = self.precede(Kind::Step { lines: Vec::new(), remark: None }, &right, right.bytes.start);
                self.condition(&binary.right, false);
                self.claim_lines(step);
            }
            Expr::Binary(binary) if is_comparison(&binary.op) => self.comparison(binary),
            Expr::Let(_) | Expr::Return(_) | Expr::Break(_) | Expr::Continue(_) => self.expression(condition, false),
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
        self.condition(&branch.cond, true);

        // A `let` has no value, so only the branches can tell its result.
        let patterns = variables::patterns_in(&branch.cond);
        let has_patterns = !patterns.is_empty();
        let not_taken = Kind::Outcome { remark: "not taken" };
        if has_patterns {
            let start = start_of(&branch.then_branch);
            self.report(start, Kind::Outcome { remark: "taken" }, &header);
            self.report_values(start, Role::Locals, variables::bindings(patterns), &header);
        }
        self.nested(|this| this.block(&branch.then_branch, is_result));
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
        self.expression(&choice.expr, false);
        for arm in &choice.arms {
            if let Pat::Guard(guarded) = &arm.pat {
                self.nested(|this| this.condition(&guarded.guard, true));
            }
            self.arm(&Code::of(&arm.pat), Some(&arm.pat), &arm.body, is_result);
        }
    }

    /// Probes a `while` loop. An iteration begins before its condition if possible, so that it includes that condition.
    fn while_loop(&mut self, repetition: &ExprWhile) {
        let header = Code::of(&repetition.while_token);
        let kind = Kind::Iteration { last: 0 };
        let iteration = match &*repetition.cond {
            Expr::Let(binding) if variables::is_place(&binding.expr) => {
                self.expression(&binding.expr, false);
                return self.loop_body(&header, Some(&binding.pat), &repetition.body);
            }
            Expr::Let(binding) => {
                let scrutinee = Code::of(&binding.expr).bytes;
                let (probe, number) = self.add(kind, &header);
                self.insert(scrutinee.start, format!(" ({PROBES}::ran({number}), "), probe);
                self.expression(&binding.expr, false);
                self.insert(scrutinee.end, ").1", probe);
                probe
            }
            condition => {
                let probe = self.precede(kind, &header, Code::of(condition).bytes.start);
                self.condition(condition, true);
                probe
            }
        };
        self.finish_loop(iteration, &header, variables::patterns_in(&repetition.cond), &repetition.body);
    }

    /// Probes a loop whose iterations begin with its body.
    fn loop_body(&mut self, header: &Code, pattern: Option<&Pat>, body: &Block) {
        let iteration = self.report(start_of(body), Kind::Iteration { last: 0 }, header);
        self.finish_loop(iteration, header, Vec::from_iter(pattern), body);
    }

    fn finish_loop(&mut self, iteration: Index, header: &Code, patterns: Vec<&Pat>, body: &Block) {
        self.report_values(start_of(body), Role::Locals, variables::bindings(patterns), header);
        self.nested(|this| this.block(body, false));
        self.probes[iteration].kind = Kind::Iteration { last: self.probes.len() - 1 };
    }
}

/// Returns the end of a target such as `state.next[peer.0]`, from its last named field on.
fn last_field(place: &str) -> &str {
    let mut depth = 0;
    for (position, letter) in place.char_indices().rev() {
        depth += i32::from(")]".contains(letter)) - i32::from("([".contains(letter));
        let rest = &place[position + letter.len_utf8()..];
        let is_field = rest.starts_with(char::is_alphabetic) && !rest.split('[').next().unwrap_or(rest).contains('(');
        if letter == '.' && depth == 0 && is_field {
            return rest;
        }
    }
    place
}
