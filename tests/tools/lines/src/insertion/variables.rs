//! Finds the variables and fields that a probe can read without running any of the program's logic.

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, FnArg, Pat, Signature, Type, UnOp};

use crate::probe::Showing;

/// The macros that only write output.
const OUTPUT_MACROS: [&str; 10] =
    ["note", "print", "println", "eprint", "eprintln", "trace", "debug", "info", "warn", "error"];

/// Returns the patterns of the `let`s in a condition.
pub(super) fn patterns_in(condition: &Expr) -> Vec<&Pat> {
    match condition {
        Expr::Let(binding) => vec![&binding.pat],
        Expr::Binary(chain) if matches!(chain.op, BinOp::And(_)) => {
            [patterns_in(&chain.left), patterns_in(&chain.right)].concat()
        }
        _ => Vec::new(),
    }
}

/// Returns the operand of a chain of `&&` that is evaluated first.
pub(super) fn first_operand(condition: &Expr) -> &Expr {
    match condition {
        Expr::Binary(chain) if matches!(chain.op, BinOp::And(_)) => first_operand(&chain.left),
        _ => condition,
    }
}

/// Returns true if `pattern` names its type with a path such as `Role::Leader`. A variant's fields cannot be read by name.
pub(super) fn may_be_variant(pattern: &syn::PatStruct) -> bool {
    pattern
        .path
        .segments
        .iter()
        .nth_back(1)
        .is_some_and(|owner| owner.ident.to_string().starts_with(char::is_uppercase))
}

/// Returns the places that `expression` reads in any case, with how each of them is shown.
pub(super) fn inputs(expression: &Expr) -> Vec<(&Expr, Showing)> {
    struct Inputs<'a>(Vec<(&'a Expr, Showing)>, Showing);
    impl<'a> Inputs<'a> {
        /// Visits a value that another probe shows.
        fn visit_operand(&mut self, operand: &'a Expr) {
            let showing = if can_be_read_again(operand) { Showing::Never } else { self.1 };
            self.visit_as(operand, showing);
        }

        fn visit_as(&mut self, expression: &'a Expr, showing: Showing) {
            let outer = std::mem::replace(&mut self.1, showing);
            self.visit_expr(expression);
            self.1 = outer;
        }

        fn visit_indexes(&mut self, place: &'a Expr) {
            match place {
                Expr::Field(field) => self.visit_indexes(&field.base),
                Expr::Paren(inner) => self.visit_indexes(&inner.expr),
                Expr::Unary(unary) => self.visit_indexes(&unary.expr),
                Expr::Index(element) => {
                    self.visit_indexes(&element.expr);
                    self.visit_as(&element.index, Showing::Always);
                }
                _ => {}
            }
        }
    }
    impl<'a> Visit<'a> for Inputs<'a> {
        fn visit_expr(&mut self, expression: &'a Expr) {
            match expression {
                Expr::Path(path) if path.path.is_ident("self") => {}
                // An index comes first, because reading the element may panic.
                _ if can_be_read_again(expression) => {
                    self.visit_indexes(expression);
                    self.0.push((expression, self.1));
                }
                _ if is_reborrow(expression) => {}
                Expr::Binary(binary) if is_lazy(&binary.op) => self.visit_condition(&binary.left),
                Expr::Binary(binary) if is_comparison(&binary.op) => {
                    self.visit_operand(&binary.left);
                    self.visit_operand(&binary.right);
                }
                Expr::Binary(binary) if is_assignment(&binary.op) => {
                    self.visit_operand(&binary.left);
                    self.visit_expr(&binary.right);
                }
                // The target may not have a value yet.
                Expr::Assign(assignment) => {
                    self.visit_indexes(&assignment.left);
                    self.visit_expr(&assignment.right);
                }
                Expr::Call(call) => call.args.iter().for_each(|argument| self.visit_expr(argument)),
                Expr::If(branch) => self.visit_condition(&branch.cond),
                Expr::Match(choice) => self.visit_expr(&choice.expr),
                Expr::Repeat(array) => self.visit_expr(&array.expr),
                Expr::Closure(_) | Expr::While(_) => {}
                _ => visit::visit_expr(self, expression),
            }
        }

        fn visit_block(&mut self, _: &Block) {}
        fn visit_pat(&mut self, _: &Pat) {}
        fn visit_type(&mut self, _: &Type) {}
    }
    impl<'a> Inputs<'a> {
        fn visit_condition(&mut self, condition: &'a Expr) {
            self.visit_as(condition, if is_flag(condition) { Showing::Never } else { self.1 });
        }
    }
    let mut inputs = Inputs(Vec::new(), Showing::AsUsual);
    inputs.visit_expr(expression);
    inputs.0
}

/// Returns true if the result of `condition` tells the value of its only input.
pub(super) fn is_flag(condition: &Expr) -> bool {
    if let Expr::Unary(negation) = condition { is_flag(&negation.expr) } else { can_be_read_again(condition) }
}

fn is_variable_or_field(expression: &Expr) -> bool {
    match expression {
        Expr::Path(path) => path.path.get_ident().is_some_and(|name| !name.to_string().starts_with(char::is_uppercase)),
        Expr::Field(field) => is_variable_or_field(&field.base),
        _ => false,
    }
}

/// Returns true if `target` still names the same memory after it is assigned, and reading it calls no function.
pub(super) fn can_be_read_again(target: &Expr) -> bool {
    match target {
        Expr::Field(field) => can_be_read_again(&field.base),
        Expr::Index(element) => can_be_read_again(&element.expr) && is_arithmetic(&element.index),
        Expr::Paren(inner) => can_be_read_again(&inner.expr),
        Expr::Unary(unary) => matches!(unary.op, UnOp::Deref(_)) && can_be_read_again(&unary.expr),
        _ => is_variable_or_field(target),
    }
}

pub(super) fn is_arithmetic(expression: &Expr) -> bool {
    match expression {
        Expr::Binary(binary) => {
            !is_assignment(&binary.op) && is_arithmetic(&binary.left) && is_arithmetic(&binary.right)
        }
        Expr::Cast(cast) => is_arithmetic(&cast.expr),
        Expr::Paren(inner) => is_arithmetic(&inner.expr),
        Expr::Reference(reference) => is_arithmetic(&reference.expr),
        Expr::Unary(unary) => is_arithmetic(&unary.expr),
        Expr::Lit(_) => true,
        _ => is_variable_or_field(expression),
    }
}

/// Returns true if `expression` names existing memory. Enclosing it in another expression would move its value.
pub(super) fn is_place(expression: &Expr) -> bool {
    match expression {
        Expr::Paren(inner) => is_place(&inner.expr),
        Expr::Unary(unary) => matches!(unary.op, UnOp::Deref(_)),
        _ => matches!(expression, Expr::Path(_) | Expr::Field(_) | Expr::Index(_) | Expr::Macro(_)),
    }
}

/// Returns true for `&mut *guard`, whose value would be the whole state.
pub(super) fn is_reborrow(expression: &Expr) -> bool {
    let Expr::Reference(reference) = expression else { return false };
    matches!(&*reference.expr, Expr::Unary(unary) if matches!(*unary.expr, Expr::Path(_)))
}

/// Returns true if a statement with this main `expression` only takes a lock, defines a closure, or begins a
/// `loop` or a `match` on a place.
pub(super) fn is_routine(expression: &Expr) -> bool {
    match expression {
        Expr::MethodCall(call) if call.method == "unwrap" || call.method == "expect" => is_routine(&call.receiver),
        Expr::MethodCall(call) => call.method == "lock" && call.args.is_empty(),
        Expr::Match(choice) => {
            let place = if let Expr::Reference(reference) = &*choice.expr { &reference.expr } else { &choice.expr };
            let is_below = |arm: &syn::Arm| arm.span().start().line > choice.match_token.span.start().line;
            can_be_read_again(place) && choice.arms.first().is_some_and(is_below)
        }
        _ => is_reborrow(expression) || matches!(expression, Expr::Loop(_) | Expr::Closure(_)),
    }
}

pub(super) fn is_output(call: &syn::Macro) -> bool {
    call.path.segments.last().is_some_and(|name| OUTPUT_MACROS.iter().any(|output| name.ident == output))
}

/// Returns true if a function's body only fetches something, as `self.log.len()` does.
pub(super) fn is_accessor(body: &Block) -> bool {
    fn fetches(expression: &Expr) -> bool {
        match expression {
            Expr::Cast(cast) => fetches(&cast.expr),
            Expr::Field(field) => fetches(&field.base),
            Expr::MethodCall(call) => call.args.is_empty() && fetches(&call.receiver),
            Expr::Reference(reference) => fetches(&reference.expr),
            _ => is_variable_or_field(expression),
        }
    }
    matches!(&body.stmts[..], [syn::Stmt::Expr(result, None)] if fetches(result))
}

/// Returns true if a function's result is a struct with more than two fields.
pub(super) fn builds_struct(body: &Block) -> bool {
    matches!(body.stmts.last(), Some(syn::Stmt::Expr(Expr::Struct(result), None)) if result.fields.len() > 2)
}

/// Returns true if a function has a parameter of the form `&mut`.
pub(super) fn takes_mutable(signature: &Signature) -> bool {
    signature.inputs.iter().any(|input| match input {
        FnArg::Receiver(receiver) => matches!(receiver.kind, syn::ReceiverKind::Reference(_, _, Some(_))),
        FnArg::Typed(typed) => matches!(&*typed.ty, Type::Reference(reference) if reference.mutability.is_some()),
    })
}

pub(super) fn is_lazy(operator: &BinOp) -> bool {
    matches!(operator, BinOp::And(_) | BinOp::Or(_))
}

pub(super) fn is_comparison(operator: &BinOp) -> bool {
    use BinOp::{Eq, Ge, Gt, Le, Lt, Ne};
    matches!(operator, Eq(_) | Ne(_) | Lt(_) | Le(_) | Gt(_) | Ge(_))
}

/// Returns true for `+=` and its relatives.
pub(crate) fn is_assignment(operator: &BinOp) -> bool {
    use BinOp::*;
    matches!(operator, AddAssign(_) | SubAssign(_) | MulAssign(_) | DivAssign(_) | RemAssign(_))
        || matches!(operator, BitAndAssign(_) | BitOrAssign(_) | BitXorAssign(_) | ShlAssign(_) | ShrAssign(_))
}

/// Returns true if a function has parameters, and its `body` names none of them before it returns.
/// A parameter whose name begins with an underscore does not count.
pub(super) fn ignores_parameters(signature: &syn::Signature, body: &syn::Block) -> bool {
    #[derive(Default)]
    struct Words(Vec<String>);
    impl Visit<'_> for Words {
        fn visit_ident(&mut self, word: &syn::Ident) {
            self.0.push(word.to_string());
        }

        fn visit_macro(&mut self, call: &syn::Macro) {
            // A format string can name a variable too.
            self.0.extend(super::definitions::words_of(&call.tokens));
        }
    }
    let (mut parameters, mut used) = (Words::default(), Words::default());
    for input in &signature.inputs {
        match input {
            syn::FnArg::Typed(typed) => parameters.visit_pat(&typed.pat),
            syn::FnArg::Receiver(_) => parameters.0.push("self".to_owned()),
        }
    }
    let returns = |statement: &syn::Stmt| matches!(statement, syn::Stmt::Expr(syn::Expr::Return(_), _));
    let reachable = body.stmts.split_inclusive(returns).next().unwrap_or_default();
    reachable.iter().for_each(|statement| used.visit_stmt(statement));
    parameters.0.retain(|name| !name.starts_with('_'));
    !parameters.0.is_empty() && !parameters.0.iter().any(|name| used.0.contains(name))
}
