//! Finds the variables and fields that a probe can read without running any of the program's logic.

use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, FnArg, Pat, PatIdent, Signature, Type, UnOp};

/// Returns the variables that `patterns` bind, except for those that are named as unused.
pub(super) fn bindings<'a>(patterns: impl IntoIterator<Item = &'a Pat>) -> Vec<String> {
    struct Bindings(Vec<String>);
    impl Visit<'_> for Bindings {
        fn visit_pat_ident(&mut self, pattern: &PatIdent) {
            let name = pattern.ident.to_string();
            // A name in upper case is a constant or a variant.
            if name.starts_with(|first: char| first != '_' && !first.is_uppercase()) && !self.0.contains(&name) {
                self.0.push(name);
            }
            visit::visit_pat_ident(self, pattern);
        }

        fn visit_expr(&mut self, _guard: &Expr) {}
    }
    let mut bindings = Bindings(Vec::new());
    patterns.into_iter().for_each(|pattern| bindings.visit_pat(pattern));
    bindings.0
}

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

/// Returns the variables and fields that `expression` reads in any case, apart from the operands of its comparisons.
pub(super) fn inputs(expression: &Expr) -> Vec<&Expr> {
    struct Inputs<'a>(Vec<&'a Expr>);
    impl<'a> Visit<'a> for Inputs<'a> {
        fn visit_expr(&mut self, expression: &'a Expr) {
            match expression {
                Expr::Path(path) if path.path.is_ident("self") => {}
                _ if is_variable_or_field(expression) => self.0.push(expression),
                Expr::Binary(binary) if is_lazy(&binary.op) => self.visit_expr(&binary.left),
                Expr::Binary(binary) if is_comparison(&binary.op) => {
                    let operands = [&*binary.left, &*binary.right].into_iter();
                    operands.filter(|operand| !is_variable_or_field(operand)).for_each(|it| self.visit_expr(it));
                }
                // The target may not have a value yet.
                Expr::Assign(assignment) => self.visit_expr(&assignment.right),
                Expr::Call(call) => call.args.iter().for_each(|argument| self.visit_expr(argument)),
                // The result of such a condition is its value.
                Expr::If(branch) if is_flag(&branch.cond) => {}
                Expr::If(branch) => self.visit_expr(&branch.cond),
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
    let mut inputs = Inputs(Vec::new());
    inputs.visit_expr(expression);
    inputs.0
}

fn is_flag(condition: &Expr) -> bool {
    if let Expr::Unary(negation) = condition { is_flag(&negation.expr) } else { is_variable_or_field(condition) }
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

fn is_arithmetic(expression: &Expr) -> bool {
    match expression {
        Expr::Binary(binary) => {
            !is_assignment(&binary.op) && is_arithmetic(&binary.left) && is_arithmetic(&binary.right)
        }
        Expr::Cast(cast) => is_arithmetic(&cast.expr),
        Expr::Paren(inner) => is_arithmetic(&inner.expr),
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
    matches!(expression, Expr::Reference(reference) if matches!(*reference.expr, Expr::Unary(_)))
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
pub(super) fn is_assignment(operator: &BinOp) -> bool {
    use BinOp::*;
    matches!(operator, AddAssign(_) | SubAssign(_) | MulAssign(_) | DivAssign(_) | RemAssign(_))
        || matches!(operator, BitAndAssign(_) | BitOrAssign(_) | BitXorAssign(_) | ShlAssign(_) | ShrAssign(_))
}
