//! Probes assignments, struct literals, and the calls that may change a place.
//!
//! Types are unknown here, so a call is recognized by its name. The listener compares the value before and after it. A
//! change by any other call goes unnoticed, and the value then has no known writer.

use probed::protocol::{Change, Part};
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprStruct};

use super::places::{self, Reading};
use super::variables::{can_be_read_again, is_assignment, is_lazy, is_reborrow};
use super::{Code, Inserter, PROBES};
use crate::probe::{Kind, Role, Showing};

/// The methods of std that change their receiver, and whose result does not borrow it. A name may continue after `_`.
#[rustfmt::skip]
const CHANGING: [&str; 25] = [
    "advance", "append", "clear", "clone_from", "compare_exchange", "copy_from", "dedup", "extend", "fetch", "fill",
    "insert", "pop", "push", "remove", "resize", "retain", "reverse", "rotate", "set", "sort", "split_off", "split_to",
    "store", "swap", "truncate",
];
/// The methods whose result borrows the receiver, and can add or remove its elements.
const MOVING: [&str; 6] = ["drain", "entry", "extract_if", "get_or_insert", "splice", "first_entry"];
/// The methods that end a chain without a borrow in their result.
const CONSUMING: [&str; 3] = ["collect", "count", "for_each"];

/// Probes the parts of some code. It is boxed for the functions that call themselves.
type Visitor<'v, I> = Box<dyn FnOnce(&mut I) + 'v>;

/// What happens to the value of a statement's main expression.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Discarded,
    /// A `let` binds it.
    Bound,
    /// It is the value of its block.
    Value,
}

impl Inserter<'_> {
    pub(super) fn assignment(&mut self, whole: &Expr, target: &Expr, value: &Expr) {
        let code = self.code_of(whole);
        if !can_be_read_again(target) {
            return self.assignment_once(&code, target, value);
        }
        let is_variable = matches!(target, Expr::Path(_));
        let mut reading = self.place(target, false);
        reading.values.iter_mut().for_each(|written| written.codes = vec![code.bytes.clone()]);
        let literal = if let Expr::Struct(literal) = value { Some(literal) } else { None };
        let literal = literal.filter(|it| matches!(whole, Expr::Assign(_)) && !is_variable && !it.fields.is_empty());
        if let Some(literal) = literal {
            reading.append(self.literal_fields(literal, &self.one_line(&Code::of(target)), Part::OfLiteral));
        }
        let role = if is_variable { Role::Variable } else { Role::State };
        let Some((probe, arguments)) = self.add_values(role, reading, &code) else { return };

        // A variable may not have a value yet.
        let before = if is_variable { String::new() } else { format!("{PROBES}::changing({arguments}); ") };
        self.insert(code.bytes.start, format!("{{ {before}"), probe);
        match literal {
            Some(literal) => visit::visit_expr_struct(self, literal),
            None => self.expression(value, false),
        }
        self.insert(code.bytes.end, format!("; {PROBES}::values({arguments}); }}"), probe);
    }

    /// Probes an assignment whose target calls a function, or is a pattern.
    fn assignment_once(&mut self, code: &Code, target: &Expr, value: &Expr) {
        if matches!(target, Expr::Field(_) | Expr::Index(_) | Expr::Unary(_) | Expr::Paren(_)) {
            self.written_once(code, target, ["", ""]);
            return self.expression(value, false);
        }
        let function = self.scope().function;
        self.insert(code.bytes.start, "{ ", function);
        self.expression(value, false);
        self.insert(code.bytes.end, ";", function);
        for place in assigned_places(target) {
            let mut reading = self.place(place, false);
            reading.values.iter_mut().for_each(|written| written.codes = vec![code.bytes.clone()]);
            let role = if matches!(place, Expr::Path(_)) { Role::Variable } else { Role::State };
            self.report_values(code.bytes.end, role, reading, code);
        }
        self.insert(code.bytes.end, "}", function);
    }

    /// Probes the change of a `target` that cannot be read again, with which `code` begins.
    pub(super) fn written_once(&mut self, code: &Code, target: &Expr, [open, close]: [&str; 2]) {
        let reading = self.passing(target, code);
        let owners = reading.owners();
        let (probe, number) = self.add(Kind::Values { role: Role::State, values: reading.values }, code);
        self.insert(code.bytes.start, format!(" {open}*{PROBES}::writing({number}, {owners}, &mut ("), probe);
        self.place_operand(target);
        self.insert(Code::of(target).bytes.end, format!("), {}){close}", places::printing_closure()), probe);
    }

    pub(super) fn struct_literal(&mut self, literal: &ExprStruct) {
        // In a `let`, a temporary that a field borrows lives longer than it would inside a probe.
        if literal.qself.is_some() || literal.fields.iter().any(|field| matches!(field.expr, Expr::Reference(_))) {
            return visit::visit_expr_struct(self, literal);
        }
        let reading = self.literal_fields(literal, "__value", Part::Whole);
        let role = Role::Literal;
        self.with_report(&self.code_of(literal), role, reading, |this| visit::visit_expr_struct(this, literal));
    }

    /// Probes the places that `call` may change while it runs. `visit` probes the call's parts.
    pub(super) fn with_change(&mut self, call: &Expr, visit: impl FnOnce(&mut Self)) {
        let changes = match call {
            Expr::MethodCall(call) if is_changing(call) && can_be_read_again(&call.receiver) => {
                vec![(&*call.receiver, Change::Method)]
            }
            Expr::Call(call) if is_of_mem(&call.func) => {
                let is_swap = self.one_line(&Code::of(&call.func)).ends_with("swap");
                let places = call.args.iter().take(1 + usize::from(is_swap)).filter_map(borrowed);
                places.map(|place| (place, Change::Replacement)).collect()
            }
            _ => Vec::new(),
        };
        self.around(&self.code_of(call), &changes, Box::new(visit));
    }

    fn around(&mut self, code: &Code, changes: &[(&Expr, Change)], visit: Visitor<'_, Self>) {
        let Some(((place, change), others)) = changes.split_first() else { return visit(self) };
        let reading = self.changed(place, code);
        self.with_report(code, Role::Changed(*change), reading, |this| this.around(code, others, visit));
    }

    /// Probes the places that the `statement` with this main `expression` lends to other code. `visit` probes its parts.
    pub(super) fn with_loans(&mut self, statement: &Code, expression: &Expr, ending: Ending, visit: Visitor<'_, Self>) {
        let mut loans = Loans(Vec::new());
        loans.visit_expr(expression);
        let has_block = matches!(expression, Expr::ForLoop(_) | Expr::If(_) | Expr::Match(_));
        let is_returned = ends_its_loans(expression);
        let code = self.code_of(expression);
        let is_call = matches!(expression, Expr::MethodCall(_));
        if ending == Ending::Value && is_returned && !is_call && !loans.0.is_empty() {
            // The value is `()`, so the expression can become a statement, whose temporaries end before the probe.
            let function = self.scope().function;
            self.insert(code.bytes.start, "{", function);
            self.with_loans(
                &code,
                expression,
                Ending::Discarded,
                Box::new(|this: &mut Self| {
                    visit(this);
                    this.insert(code.bytes.end, ";", function);
                }),
            );
            return self.insert(code.bytes.end, "}", function);
        }
        if ending == Ending::Value && is_returned {
            loans.0.retain(|(_, change)| *change != Change::Reborrow);
            return self.around(&code, &loans.0, visit);
        }

        let mut ends = Vec::new();
        for (place, change) in loans.0 {
            let change = match change {
                _ if ending == Ending::Discarded || is_returned => change,
                Change::Method => Change::Loan { moves: true },
                Change::Elements => Change::Loan { moves: false },
                _ => Change::Reborrow,
            };
            let mut reading = self.changed(place, &code);
            if has_block {
                reading.target().showing = Showing::Never;
            }
            let Some((probe, arguments)) = self.add_values(Role::Changed(change), reading, &code) else { continue };
            self.insert_statement(statement.bytes.start, &format!("{PROBES}::changing({arguments})"), probe);
            if !matches!(change, Change::Loan { .. } | Change::Reborrow) {
                ends.push((probe, arguments));
            }
        }
        visit(self);
        for (probe, arguments) in ends {
            self.insert_statement(statement.bytes.end, &format!("{PROBES}::values({arguments})"), probe);
        }
    }

    fn changed(&self, place: &Expr, code: &Code) -> Reading {
        let mut reading = self.place(place, true);
        reading.values.iter_mut().for_each(|changed| changed.codes = vec![code.bytes.clone()]);
        reading
    }
}

/// Collects the places that an expression lends in any case, apart from those of [`Inserter::with_change`].
struct Loans<'e>(Vec<(&'e Expr, Change)>);

impl<'e> Loans<'e> {
    fn visit_arguments(&mut self, arguments: impl IntoIterator<Item = &'e Expr>) {
        for argument in arguments {
            self.visit_as(argument, Change::Argument);
        }
    }

    fn visit_as(&mut self, expression: &'e Expr, change: Change) {
        match expression {
            Expr::Reference(reference)
                if reference.mutability.is_some() && can_be_read_again(&reference.expr) && !is_reborrow(expression) =>
            {
                self.0.push((&reference.expr, change));
            }
            _ => self.visit_expr(expression),
        }
    }

    /// Visits an assignment's target. If one of its indexes calls a function, only the collection can be read again.
    fn visit_target(&mut self, target: &'e Expr) {
        match target {
            _ if can_be_read_again(target) => {}
            Expr::Index(element) if can_be_read_again(&element.expr) => self.0.push((&element.expr, Change::Elements)),
            Expr::Index(syn::ExprIndex { expr: base, .. }) | Expr::Field(syn::ExprField { base, .. }) => {
                self.visit_target(base)
            }
            _ => self.visit_expr(target),
        }
    }
}

impl<'e> Visit<'e> for Loans<'e> {
    fn visit_expr(&mut self, expression: &'e Expr) {
        match expression {
            Expr::MethodCall(call) => {
                let name = call.method.to_string();
                match can_be_read_again(&call.receiver) {
                    true if is_among(&name, &MOVING) => self.0.push((&call.receiver, Change::Method)),
                    true if name.ends_with("_mut") => self.0.push((&call.receiver, Change::Elements)),
                    _ => self.visit_expr(&call.receiver),
                }
                // The argument of a wait is a guard.
                if !name.starts_with("wait") {
                    self.visit_arguments(&call.args);
                }
            }
            Expr::Call(call) if is_of_mem(&call.func) => {}
            Expr::Call(call) => self.visit_arguments(&call.args),
            Expr::ForLoop(repetition) => self.visit_as(&repetition.expr, Change::Elements),
            Expr::Reference(reference) if reference.mutability.is_some() && !is_reborrow(expression) => {
                match can_be_read_again(&reference.expr) {
                    true => self.0.push((&reference.expr, Change::Reborrow)),
                    false => self.visit_target(&reference.expr),
                }
            }
            Expr::Assign(assignment) => self.visit_target(&assignment.left),
            Expr::Binary(binary) if is_assignment(&binary.op) => self.visit_target(&binary.left),
            Expr::Binary(binary) if is_lazy(&binary.op) => self.visit_expr(&binary.left),
            Expr::If(branch) => self.visit_expr(&branch.cond),
            Expr::Match(choice) => self.visit_expr(&choice.expr),
            Expr::Closure(_) | Expr::While(_) => {}
            _ => visit::visit_expr(self, expression),
        }
    }

    fn visit_block(&mut self, _: &Block) {}
    fn visit_pat(&mut self, _: &syn::Pat) {}
    fn visit_type(&mut self, _: &syn::Type) {}
}

/// Returns true if the value of `expression` cannot keep a borrow alive.
fn ends_its_loans(expression: &Expr) -> bool {
    match expression {
        Expr::MethodCall(call) => is_changing(call) || is_among(&call.method.to_string(), &CONSUMING),
        Expr::Binary(binary) => is_assignment(&binary.op),
        _ => matches!(expression, Expr::Assign(_) | Expr::ForLoop(_)),
    }
}

pub(crate) fn is_changing(call: &syn::ExprMethodCall) -> bool {
    let name = call.method.to_string();
    // With other arguments, these two are methods of iterators and strings.
    let is_exchange = matches!((&*name, call.args.len()), ("take", 0) | ("take_if" | "replace", 1));
    is_exchange || is_among(&name, &CHANGING) && !name.ends_with("_mut")
}

fn is_among(name: &str, known: &[&str]) -> bool {
    known.iter().any(|known| name.strip_prefix(known).is_some_and(|rest| rest.is_empty() || rest.starts_with('_')))
}

/// Returns true for `mem::swap`, `mem::replace` and `mem::take`, however they are imported.
fn is_of_mem(function: &Expr) -> bool {
    let Expr::Path(function) = function else { return false };
    let names = Vec::from_iter(function.path.segments.iter().map(|segment| segment.ident.to_string()));
    match &Vec::from_iter(names.iter().map(String::as_str))[..] {
        [name] | [.., "mem", name] => ["swap", "replace", "take"].contains(name),
        _ => false,
    }
}

/// Returns the place that a function's argument lends, or the variable that holds the reference.
fn borrowed(argument: &Expr) -> Option<&Expr> {
    match argument {
        Expr::Reference(reference) => reference.mutability.as_ref().map(|_| &*reference.expr),
        Expr::Path(_) => Some(argument),
        _ => None,
    }
    .filter(|place| can_be_read_again(place))
}

/// Returns the places that a destructuring assignment sets.
fn assigned_places(target: &Expr) -> Vec<&Expr> {
    let parts: Vec<&Expr> = match target {
        _ if can_be_read_again(target) => return vec![target],
        Expr::Tuple(tuple) => tuple.elems.iter().collect(),
        Expr::Array(array) => array.elems.iter().collect(),
        Expr::Call(call) => call.args.iter().collect(),
        Expr::Struct(literal) => literal.fields.iter().map(|field| &field.expr).collect(),
        _ => Vec::new(),
    };
    parts.into_iter().flat_map(assigned_places).collect()
}
