//! Describes how each expression of a file gets its value, as far as its syntax shows. `origins` follows these forms
//! backward through the hits of a run.
//!
//! Apart from cells and locks, a value changes only in a variable that is declared `mut`, or through a mutable reference.
//! Such a variable has no form where it is used. An expression that is known to be such a reference is a *loan*.

mod parser;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use crate::probe::{Kind, Probe};

/// The bytes of an expression or a name.
pub(crate) type Code = Range<usize>;

/// The forms of one file.
#[derive(Clone, Default)]
pub(crate) struct Forms {
    by_code: HashMap<Code, Form>,
    calls: Vec<Arc<Call>>,
    variables: Vec<Arc<Variable>>,
    /// The last byte of each `return`, `break`, `continue` and `?`.
    exits: BTreeSet<usize>,
    loans: HashSet<Code>,
    /// The declarations of `&mut self`, and of the variables through which a value is changed.
    lent: HashSet<Code>,
}

#[derive(Clone)]
pub(crate) enum Form {
    Variable(Arc<Variable>),
    /// The value of the other expression, possibly behind a reference or inside `Some` or `Ok`.
    Same(Code),
    /// A field or an element of the other expression.
    Part(Code, Member),
    /// A struct, a tuple or a variant, with its fields. The `rest` follows `..`.
    Built {
        fields: Vec<(String, Code)>,
        rest: Option<Code>,
    },
    Call(Arc<Call>),
    /// An `if`, a `match`, a `loop` or a block, with the expressions that may give it its value.
    Branches(Vec<Code>),
    /// A function or a closure, with the expressions that it may return.
    Callable(Vec<Code>),
}

/// One step from a value to a part of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Member {
    Field(String),
    /// An element, with its position if that is known.
    Element(Option<usize>),
}

pub(crate) struct Variable {
    pub(crate) name: String,
    pub(crate) declaration: Code,
    pub(crate) source: Binding,
    /// The members that lead from the source to the variable in its pattern, outermost first.
    pub(crate) path: Vec<Member>,
    is_mutable: bool,
}

/// What a pattern takes apart.
#[derive(Clone)]
pub(crate) enum Binding {
    Value(Code),
    /// An item of the expression that a `for` loop iterates over.
    Item(Code),
    /// The argument with this position. A receiver is the first.
    Parameter(usize),
}

pub(crate) struct Call {
    pub(crate) code: Code,
    /// The last part of the function's path, or the method.
    pub(crate) name: String,
    /// The variable or the expression that is called, unless the call names a function.
    pub(crate) callee: Option<Code>,
    /// The arguments, which begin with the receiver of a method.
    pub(crate) arguments: Vec<Code>,
}

/// Returns true if `inner` is `outer` or is a part of it.
pub(crate) fn encloses(outer: &Code, inner: &Code) -> bool {
    outer.start <= inner.start && inner.end <= outer.end
}

impl Call {
    /// Returns true if the first argument is written before the name. An operation of `select!` has the other form.
    pub(crate) fn is_method(&self) -> bool {
        self.arguments.first().is_some_and(|receiver| receiver.start == self.code.start)
    }

    /// Returns true if this may be a call of the function or closure that begins with `entry`.
    pub(crate) fn may_enter(&self, entry: &Probe) -> bool {
        match &entry.kind {
            Kind::Function { name, .. } => *name == self.name || self.callee.is_some(),
            _ => self.callee.is_some(),
        }
    }
}

impl Forms {
    pub(crate) fn get(&self, code: &Code) -> Option<&Form> {
        self.by_code.get(code)
    }

    pub(crate) fn calls_in(&self, code: &Code) -> impl Iterator<Item = &Call> + Clone {
        self.calls.iter().map(|call| &**call).filter(move |call| encloses(code, &call.code))
    }

    pub(crate) fn is_loan(&self, code: &Code) -> bool {
        let is_lent =
            matches!(self.get(code), Some(Form::Variable(variable)) if self.lent.contains(&variable.declaration));
        is_lent || self.loans.contains(code)
    }

    /// Returns true if `code` may leave the block that it is in.
    pub(crate) fn may_exit(&self, code: &Code) -> bool {
        self.exits.range(code.clone()).next().is_some()
    }

    /// Returns the first variable with this `name` that is a parameter of the callable `code`, or that is bound to `code`.
    pub(crate) fn variable(&self, name: &str, code: &Code, is_parameter: bool) -> Option<&Variable> {
        let is_meant = |variable: &&Variable| match &variable.source {
            Binding::Parameter(_) => is_parameter && encloses(code, &variable.declaration),
            Binding::Value(source) | Binding::Item(source) => !is_parameter && encloses(code, source),
        };
        let all = self.variables.iter().map(|variable| &**variable).filter(|variable| variable.name == name);
        all.filter(is_meant).min_by_key(|variable| variable.declaration.start)
    }
}
