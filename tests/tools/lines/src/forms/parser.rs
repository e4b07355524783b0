//! Finds the forms of a file, and resolves each use of a variable to its declaration.

use std::mem;
use std::sync::Arc;

use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, FnArg, Pat, ReceiverKind, Signature, Stmt, Token, UnOp};

use super::{Binding, Call, Code, Form, Forms, Member, Variable, encloses};
use crate::insertion::{SelectArm, is_assignment, is_changing, name_of, select_arms};

/// The variants that only wrap a value. They are ignored in both patterns and expressions.
const WRAPPERS: [&str; 2] = ["Some", "Ok"];
/// The pointers whose `new` wraps a value.
const POINTERS: [&str; 3] = ["Arc", "Box", "Rc"];
/// The beginnings of the methods of std that return a mutable reference, apart from those that end in `_mut`.
const LENDING: [&str; 3] = ["get_or_insert", "or_default", "or_insert"];

#[derive(Default)]
struct Parser {
    forms: Forms,
    /// The variables that are in scope, the innermost last.
    scope: Vec<Arc<Variable>>,
    /// The operands of `return` in the current callable, and those of `break` in the current loop.
    returned: Vec<Code>,
    broken: Vec<Code>,
}

impl Forms {
    pub(crate) fn of(file: &syn::File) -> Self {
        let mut parser = Parser::default();
        parser.visit_file(file);
        parser.forms
    }
}

fn code(syntax: &impl Spanned) -> Code {
    syntax.span().byte_range()
}

fn last_name(path: &syn::Path) -> String {
    path.segments.last().map(|segment| segment.ident.to_string()).unwrap_or_default()
}

fn numbered<'e>(values: impl IntoIterator<Item = &'e Expr>) -> Form {
    let fields = values.into_iter().enumerate().map(|(position, value)| (position.to_string(), code(value)));
    Form::Built { fields: fields.collect(), rest: None }
}

/// Returns true if `expression` creates a mutable reference.
fn is_loan(expression: &Expr) -> bool {
    match expression {
        Expr::Reference(reference) => reference.mutability.is_some(),
        Expr::MethodCall(call) => {
            let name = call.method.to_string();
            name.ends_with("_mut") || LENDING.iter().any(|start| name.starts_with(start))
        }
        _ => false,
    }
}

/// Returns the place that `expression` changes or lends.
fn target_of(expression: &Expr) -> Option<&Expr> {
    match expression {
        Expr::Assign(assignment) => Some(&assignment.left),
        Expr::Binary(binary) if is_assignment(&binary.op) => Some(&binary.left),
        Expr::MethodCall(call) if is_changing(call) || is_loan(expression) => Some(&call.receiver),
        Expr::Reference(reference) if is_loan(expression) => Some(&reference.expr),
        _ => None,
    }
}

impl Visit<'_> for Parser {
    fn visit_item_fn(&mut self, function: &syn::ItemFn) {
        self.function(&function.sig, &function.block);
    }

    fn visit_impl_item_fn(&mut self, function: &syn::ImplItemFn) {
        self.function(&function.sig, &function.block);
    }

    fn visit_trait_item_fn(&mut self, function: &syn::TraitItemFn) {
        function.default.iter().for_each(|body| self.function(&function.sig, body));
    }

    fn visit_block(&mut self, block: &Block) {
        self.scoped(|this| visit::visit_block(this, block));
    }

    fn visit_local(&mut self, local: &syn::Local) {
        local.init.iter().for_each(|init| self.visit_local_init(init));
        let source = local.init.as_ref().map_or_else(|| code(local), |init| code(&init.expr));
        self.bind(&local.pat, &Binding::Value(source), &[]);
    }

    fn visit_macro(&mut self, call: &syn::Macro) {
        match &*last_name(&call.path) {
            "select" | "select_biased" => {
                call.parse_body_with(select_arms).iter().flatten().for_each(|arm| self.select_arm(arm));
            }
            _ => {
                let arguments = call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated);
                arguments.iter().flatten().for_each(|argument| self.visit_expr(argument));
            }
        }
    }

    fn visit_expr(&mut self, expression: &Expr) {
        let form = self.with_scopes(expression).or_else(|| self.form_of(expression));
        self.forms.loans.extend(is_loan(expression).then(|| code(expression)));
        self.forms.lent.extend(target_of(expression).and_then(|target| self.root_of(&code(target))));
        self.forms.by_code.extend(form.map(|form| (code(expression), form)));
    }
}

impl Parser {
    fn scoped(&mut self, visit: impl FnOnce(&mut Self)) {
        let outer = self.scope.len();
        visit(self);
        self.scope.truncate(outer);
    }

    fn function(&mut self, signature: &Signature, body: &Block) {
        let (scope, returned) = (mem::take(&mut self.scope), mem::take(&mut self.returned));
        for (position, input) in signature.inputs.iter().enumerate() {
            let source = Binding::Parameter(position);
            match input {
                FnArg::Typed(typed) => self.bind(&typed.pat, &source, &[]),
                FnArg::Receiver(receiver) => {
                    let is_lent = matches!(receiver.kind, ReceiverKind::Reference(_, _, Some(_)));
                    self.forms.lent.extend(is_lent.then(|| code(receiver)));
                    self.declare(("self".to_owned(), code(receiver)), receiver.mutability.is_some(), &source, &[]);
                }
            }
        }
        self.visit_block(body);
        let results = [mem::replace(&mut self.returned, returned), self.results_of_block(body)].concat();
        let lends = signature.output.span().source_text().is_some_and(|output| output.contains("mut "));
        self.forms.loans.extend(results.iter().filter(|_| lends).cloned());
        self.forms.by_code.insert(code(&signature.fn_token).start..code(body).end, Form::Callable(results));
        self.scope = scope;
    }

    fn select_arm(&mut self, arm: &SelectArm) {
        self.scoped(|this| {
            this.visit_expr(&arm.operation);
            arm.pattern.iter().for_each(|pattern| this.bind(pattern, &Binding::Value(code(&arm.operation)), &[]));
            this.visit_expr(&arm.body);
        });
    }

    /// Visits the parts of `expression`, each with the variables that it can see. Returns its form if that needs them.
    fn with_scopes(&mut self, expression: &Expr) -> Option<Form> {
        match expression {
            Expr::Let(binding) => {
                self.visit_expr(&binding.expr);
                self.bind(&binding.pat, &Binding::Value(code(&binding.expr)), &[]);
            }
            Expr::If(branch) => {
                self.scoped(|this| {
                    this.visit_expr(&branch.cond);
                    this.visit_block(&branch.then_branch);
                });
                branch.else_branch.iter().for_each(|(_, otherwise)| self.visit_expr(otherwise));
            }
            Expr::Match(choice) => {
                self.visit_expr(&choice.expr);
                for arm in &choice.arms {
                    self.scoped(|this| {
                        this.bind(&arm.pat, &Binding::Value(code(&choice.expr)), &[]);
                        this.visit_expr(&arm.body);
                    });
                }
            }
            Expr::While(repetition) => self.scoped(|this| visit::visit_expr_while(this, repetition)),
            Expr::ForLoop(repetition) => self.scoped(|this| {
                this.visit_expr(&repetition.expr);
                this.bind(&repetition.pat, &Binding::Item(code(&repetition.expr)), &[]);
                this.visit_block(&repetition.body);
            }),
            Expr::Loop(repetition) => {
                let outer = mem::take(&mut self.broken);
                self.visit_block(&repetition.body);
                return Some(Form::Branches(mem::replace(&mut self.broken, outer)));
            }
            Expr::Closure(closure) => {
                let outer = mem::take(&mut self.returned);
                self.scoped(|this| {
                    for (position, input) in closure.inputs.iter().enumerate() {
                        this.bind(input, &Binding::Parameter(position), &[]);
                    }
                    this.visit_expr(&closure.body);
                });
                let returned = mem::replace(&mut self.returned, outer);
                return Some(Form::Callable([returned, self.results_of(&closure.body)].concat()));
            }
            _ => visit::visit_expr(self, expression),
        }
        None
    }

    /// Returns the form of an `expression` whose parts have been visited.
    fn form_of(&mut self, expression: &Expr) -> Option<Form> {
        if matches!(expression, Expr::Return(_) | Expr::Break(_) | Expr::Continue(_) | Expr::Try(_)) {
            self.forms.exits.insert(code(expression).end - 1);
        }
        Some(match expression {
            Expr::Path(path) => Form::Variable(self.resolve(&path.path).filter(|variable| !variable.is_mutable)?),
            Expr::Paren(syn::ExprParen { expr, .. })
            | Expr::Reference(syn::ExprReference { expr, .. })
            | Expr::Try(syn::ExprTry { expr, .. })
            | Expr::Unary(syn::ExprUnary { expr, op: UnOp::Deref(_), .. }) => Form::Same(code(expr)),
            Expr::Field(field) => Form::Part(code(&field.base), Member::Field(name_of(&field.member))),
            Expr::Index(element) => Form::Part(code(&element.expr), Member::Element(None)),
            Expr::Tuple(tuple) => numbered(&tuple.elems),
            Expr::Struct(literal) => Form::Built {
                fields: literal.fields.iter().map(|field| (name_of(&field.member), code(&field.expr))).collect(),
                rest: literal.rest.as_ref().map(code),
            },
            Expr::Call(call) => self.function_call(call),
            Expr::MethodCall(call) => self.add_call(Call {
                code: code(call),
                name: call.method.to_string(),
                callee: None,
                arguments: [&*call.receiver].into_iter().chain(&call.args).map(code).collect(),
            }),
            Expr::Block(block) if block.label.is_none() => Form::Branches(self.results_of_block(&block.block)),
            Expr::Match(choice) => {
                Form::Branches(choice.arms.iter().flat_map(|arm| self.results_of(&arm.body)).collect())
            }
            Expr::If(syn::ExprIf { then_branch, else_branch: Some((_, otherwise)), .. }) => {
                Form::Branches([self.results_of_block(then_branch), self.results_of(otherwise)].concat())
            }
            Expr::Return(syn::ExprReturn { expr: Some(result), .. }) => {
                self.returned.extend(self.results_of(result));
                return None;
            }
            Expr::Break(syn::ExprBreak { expr: Some(result), label: None, .. }) => {
                self.broken.extend(self.results_of(result));
                return None;
            }
            _ => return None,
        })
    }

    fn function_call(&mut self, call: &syn::ExprCall) -> Form {
        let arguments = Vec::from_iter(call.args.iter().map(code));
        let path = if let Expr::Path(function) = &*call.func { Some(&function.path) } else { None };
        let Some(path) = path.filter(|path| self.resolve(path).is_none()) else {
            return self.add_call(Call {
                code: code(call),
                name: String::new(),
                callee: Some(code(&call.func)),
                arguments,
            });
        };
        let name = last_name(path);
        let is_pointer =
            path.segments.iter().nth_back(1).is_some_and(|owner| POINTERS.iter().any(|it| owner.ident == it));
        match &arguments[..] {
            [wrapped] if WRAPPERS.contains(&&*name) || is_pointer && name == "new" => Form::Same(wrapped.clone()),
            _ if name.starts_with(char::is_uppercase) => numbered(&call.args),
            _ => self.add_call(Call { code: code(call), name, callee: None, arguments }),
        }
    }

    fn add_call(&mut self, call: Call) -> Form {
        let call = Arc::new(call);
        self.forms.calls.push(Arc::clone(&call));
        Form::Call(call)
    }

    /// Returns the innermost expressions that may give `expression` its value.
    fn results_of(&self, expression: &Expr) -> Vec<Code> {
        match self.forms.get(&code(expression)) {
            Some(Form::Branches(results)) => results.clone(),
            _ if matches!(expression, Expr::Return(_) | Expr::Break(_)) => Vec::new(),
            _ => vec![code(expression)],
        }
    }

    fn results_of_block(&self, block: &Block) -> Vec<Code> {
        if let Some(Stmt::Expr(last, None)) = block.stmts.last() { self.results_of(last) } else { Vec::new() }
    }

    /// Returns the declaration of the variable that `place` is in.
    fn root_of(&self, place: &Code) -> Option<Code> {
        match self.forms.get(place)? {
            Form::Variable(variable) => Some(variable.declaration.clone()),
            Form::Same(inner) | Form::Part(inner, _) => self.root_of(inner),
            _ => None,
        }
    }

    fn resolve(&self, path: &syn::Path) -> Option<Arc<Variable>> {
        self.scope.iter().rfind(|variable| path.is_ident(&variable.name)).cloned()
    }

    /// Declares the variables of `pattern`, which matches the part of `source` at `path`.
    fn bind(&mut self, pattern: &Pat, source: &Binding, path: &[Member]) {
        let inner = |member: Member| [path, &[member]].concat();
        match pattern {
            Pat::Ident(name) => {
                self.declare((name.ident.to_string(), code(&name.ident)), name.mutability.is_some(), source, path);
                name.subpat.iter().for_each(|(_, pattern)| self.bind(pattern, source, path));
            }
            Pat::Guard(guarded) => {
                self.bind(&guarded.pat, source, path);
                self.visit_expr(&guarded.guard);
            }
            Pat::Paren(syn::PatParen { pat, .. })
            | Pat::Reference(syn::PatReference { pat, .. })
            | Pat::Type(syn::PatType { pat, .. }) => self.bind(pat, source, path),
            Pat::Struct(literal) => {
                for field in &literal.fields {
                    self.bind(&field.pat, source, &inner(Member::Field(name_of(&field.member))));
                }
            }
            Pat::TupleStruct(variant) if WRAPPERS.contains(&&*last_name(&variant.path)) => {
                variant.elems.iter().for_each(|wrapped| self.bind(wrapped, source, path));
            }
            Pat::TupleStruct(syn::PatTupleStruct { elems, .. }) | Pat::Tuple(syn::PatTuple { elems, .. }) => {
                let rest = elems.iter().position(|element| matches!(element, Pat::Rest(_))).unwrap_or(elems.len());
                for (position, element) in elems.iter().enumerate() {
                    let member =
                        if position < rest { Member::Field(position.to_string()) } else { Member::Element(None) };
                    self.bind(element, source, &inner(member));
                }
            }
            // The position of a variable in these is not known.
            Pat::Or(syn::PatOr { cases, .. }) => {
                cases.iter().for_each(|case| self.bind(case, source, &inner(Member::Element(None))));
            }
            Pat::Slice(slice) => slice.elems.iter().for_each(|it| self.bind(it, source, &inner(Member::Element(None)))),
            _ => {}
        }
    }

    fn declare(&mut self, (name, declaration): (String, Code), is_mutable: bool, source: &Binding, path: &[Member]) {
        // A name in upper case is a constant or a variant.
        if !name.starts_with(char::is_uppercase) {
            // Without a value, the source is the whole `let`, and the variable is assigned later.
            let is_mutable = is_mutable || matches!(source, Binding::Value(code) if encloses(code, &declaration));
            let variable = Variable { name, declaration, source: source.clone(), path: path.to_vec(), is_mutable };
            self.scope.push(Arc::new(variable));
            self.forms.variables.extend(self.scope.last().cloned());
        }
    }
}
