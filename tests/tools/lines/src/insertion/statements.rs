//! Probes functions, closures, statements and match arms.

use syn::parse::Parser;
use syn::visit::{self, Visit};
use syn::{AttrStyle, Attribute, Block, Expr, ExprClosure, FnArg, Item, Local, Pat, ReturnType, Signature, Stmt};

use super::places::Reading;
use super::writes::Ending;
use super::{Code, Inserter, PROBES, Scope, definitions, variables};
use crate::probe::{Index, Kind, Outcome, Role, Showing};

impl Visit<'_> for Inserter<'_> {
    fn visit_item(&mut self, item: &Item) {
        let code = Code::of(item);
        let outer = self.scope.take();
        let outer_variables = std::mem::take(&mut self.variables);
        if !self.text[code.bytes.clone()].starts_with("#[cfg(test)]") {
            self.types.extend(definitions::of(item));
            visit::visit_item(self, item);
        }
        self.tokens.claim(&code.bytes);
        self.variables = outer_variables;
        self.scope = outer;
    }

    fn visit_item_fn(&mut self, function: &syn::ItemFn) {
        self.function(&function.attrs, &function.sig, &function.block);
    }

    fn visit_impl_item_fn(&mut self, function: &syn::ImplItemFn) {
        self.function(&function.attrs, &function.sig, &function.block);
    }

    fn visit_trait_item_fn(&mut self, function: &syn::TraitItemFn) {
        if let Some(body) = &function.default {
            self.function(&function.attrs, &function.sig, body);
        }
    }

    fn visit_block(&mut self, block: &Block) {
        self.nested(|this| this.block(block, false));
    }

    fn visit_expr(&mut self, expression: &Expr) {
        if self.scope.is_some() {
            self.expression(expression, false);
        }
    }

    // The expressions in these are constants.
    fn visit_attribute(&mut self, _: &Attribute) {}
    fn visit_generic_argument(&mut self, _: &syn::GenericArgument) {}
    fn visit_pat(&mut self, _: &Pat) {}
    fn visit_type(&mut self, _: &syn::Type) {}
}

/// Returns the position after the opening brace of `block`.
pub(super) fn start_of(block: &Block) -> usize {
    block.brace_token.span.open().byte_range().end
}

impl Inserter<'_> {
    fn function(&mut self, attributes: &[Attribute], signature: &Signature, body: &Block) {
        if signature.constness.is_some() || signature.asyncness.is_some() {
            return;
        }
        let function = self.probes.len();
        let has_result = !matches!(signature.output, ReturnType::Default);
        self.scope = Some(Scope { function, callable: function, nesting: 0, has_result });

        let inner_attribute = attributes.iter().rfind(|attribute| matches!(attribute.style, AttrStyle::Inner(_)));
        let start = inner_attribute.map_or(start_of(body), |attribute| Code::of(attribute).bytes.end);
        let header = Code::of(&signature.fn_token);
        let whole = Code { bytes: header.bytes.start..Code::of(body).bytes.end, ..header };
        let name = signature.ident.to_string();
        let is_trivial = name == "fmt" || variables::is_accessor(body);
        let matters =
            name != "fmt" && (!has_result || variables::takes_mutable(signature) || variables::builds_struct(body));
        let parameters = signature.inputs.iter().filter_map(|input| match input {
            FnArg::Typed(typed) if typed.attrs.is_empty() => Some(&*typed.pat),
            _ => None,
        });
        self.variables.clear();
        let parameters = self.bind(parameters, &header);
        let ignores_inputs = variables::ignores_parameters(signature, body);
        self.enter(start, Kind::Function { name, matters, computes: !is_trivial, ignores_inputs }, &whole);
        self.report_values(start, Role::Parameters, parameters, &header);
        if body.stmts.is_empty() {
            self.report(start, Kind::Outcome(Outcome::EmptyBlock), &header);
        }
        self.block(body, has_result);
        self.scope = None;
    }

    fn enter(&mut self, position: usize, kind: Kind, code: &Code) {
        let (probe, number) = self.add(kind, code);
        self.insert(position, format!(" let __entered = {PROBES}::enter({number}); "), probe);
    }

    /// Probes a closure. If it `is_argument` of a call, the types of its parameters are usually known.
    pub(super) fn closure(&mut self, closure: &ExprClosure, is_argument: bool) {
        if closure.asyncness.is_some() || closure.constness.is_some() {
            return;
        }
        let outer = self.scope();
        let code = Code::of(closure);
        let kind = Kind::Closure { caller: outer.callable, is_one_line: code.first_line == code.last_line };
        self.scope = Some(Scope { callable: self.probes.len(), has_result: false, ..outer });
        self.branch(&closure.body, false, |this, start| {
            this.enter(start, kind, &code);
            let parameters = this.bind(&closure.inputs, &code);
            if is_argument {
                this.report_values(start, Role::Parameters, parameters, &code);
            }
        });
        self.scope = Some(outer);
    }

    /// Probes an expression that runs only sometimes, such as the body of an arm. If it is not a block, it becomes one.
    /// `begin` may insert statements at the position that it is given.
    pub(super) fn branch(&mut self, body: &Expr, is_result: bool, begin: impl FnOnce(&mut Self, usize)) {
        let outer = self.variables.len();
        match body {
            Expr::Block(block) if block.label.is_none() && block.attrs.is_empty() => {
                begin(self, start_of(&block.block));
                self.nested(|this| this.block(&block.block, is_result));
            }
            _ => {
                let code = Code::of(body);
                // The braces stay as long as any probe of the function does.
                let function = self.scope().function;
                self.insert(code.bytes.start, "{", function);
                begin(self, code.bytes.start);
                self.expression_step(&code, body, Ending::Value, is_result);
                self.insert(code.bytes.end, "}", function);
            }
        }
        self.variables.truncate(outer);
    }

    /// Probes an arm of `match` or `select!`. `header` is its part before `=>`, and `source` gives its pattern's value.
    pub(super) fn arm(
        &mut self,
        header: &Code,
        (pattern, source): (Option<&Pat>, &Code),
        body: &Expr,
        is_result: bool,
    ) {
        let is_on_shared_line = self
            .probes
            .iter()
            .rev()
            .take_while(|it| it.line >= header.first_line)
            .any(|earlier| matches!(earlier.kind, Kind::Step { .. }) && earlier.code.start < header.bytes.start);
        let remark = is_on_shared_line.then(|| format!("takes `{}`", self.one_line(header)));
        self.nested(|this| {
            this.branch(body, is_result, |this, start| {
                let step = this.report(
                    start,
                    Kind::Step { lines: Vec::new(), remark, is_routine: false, is_arm: true },
                    header,
                );
                this.claim_lines(step);
                let bindings = this.bind(pattern, source);
                this.report_values(start, Role::Locals, bindings, header);
            });
        });
    }

    /// Probes the statements of `block`. `is_result` says whether its value is that of the function.
    pub(super) fn block(&mut self, block: &Block, is_result: bool) {
        for (position, statement) in block.stmts.iter().enumerate() {
            let code = Code::of(statement);
            let conditions = self.conditions_of(&code);
            let outer = std::mem::replace(&mut self.conditions, conditions);
            match statement {
                Stmt::Item(item) => self.visit_item(item),
                Stmt::Local(local) => self.local(local, &code),
                Stmt::Expr(expression, semicolon) => {
                    let is_last = position + 1 == block.stmts.len();
                    // Without a semicolon, a conditional statement may turn out to be the block's value.
                    let is_value = semicolon.is_none() && (is_last || !self.conditions.is_empty());
                    let ending = if is_value { Ending::Value } else { Ending::Discarded };
                    self.expression_step(&code, expression, ending, is_result && is_value && is_last);
                }
                Stmt::Macro(call) => {
                    let step = self.begin_step(&code, None, variables::is_output(&call.mac), Reading::default());
                    self.macro_call(&call.mac);
                    self.claim_lines(step);
                }
            }
            self.conditions = outer;
        }
    }

    /// Returns the `cfg` attributes of a statement.
    fn conditions_of(&self, statement: &Code) -> String {
        let attributes = &self.text[statement.bytes.start..self.tokens.after_attributes(statement.bytes.start)];
        let parsed = Attribute::parse_outer.parse_str(attributes).unwrap_or_default();
        let conditions = parsed.iter().filter(|attribute| attribute.path().is_ident("cfg"));
        conditions.filter_map(|it| Some(format!("#[cfg({})] ", it.meta.require_list().ok()?.tokens))).collect()
    }

    fn expression_step(&mut self, code: &Code, expression: &Expr, ending: Ending, is_result: bool) {
        let remark = match expression {
            Expr::Return(_) => Some("returns"),
            Expr::Break(_) => Some("breaks"),
            Expr::Continue(_) => Some("continues"),
            _ => None,
        };
        let inputs = self.inputs(expression, None);
        let step = self.begin_step(code, remark, variables::is_routine(expression), inputs);
        self.with_loans(code, expression, ending, Box::new(|this| this.expression(expression, is_result)));
        self.claim_lines(step);
    }

    /// Reports that a statement begins, and what it reads.
    fn begin_step(&mut self, code: &Code, remark: Option<&str>, is_routine: bool, inputs: Reading) -> Index {
        let kind = Kind::Step { lines: Vec::new(), remark: remark.map(str::to_owned), is_routine, is_arm: false };
        let step = self.report(code.bytes.start, kind, code);
        let start = Code { bytes: code.bytes.start..code.bytes.start, first_line: self.probes[step].line, ..*code };
        self.report_values(code.bytes.start, Role::Inputs, inputs, &start);
        step
    }

    fn local(&mut self, local: &Local, code: &Code) {
        let value = local.init.as_ref().map(|init| &*init.expr);
        let otherwise = local.init.as_ref().and_then(|init| init.diverge.as_ref());
        let inputs = value.map(|value| self.inputs(value, Some(&local.pat))).unwrap_or_default();
        let step = self.begin_step(
            code,
            None,
            value.is_some_and(|it| !matches!(it, Expr::Match(_)) && variables::is_routine(it)),
            inputs,
        );
        if let Some(value) = value {
            self.with_loans(code, value, Ending::Bound, Box::new(|this| this.expression(value, false)));
        }
        if let Some((_, otherwise)) = otherwise {
            self.branch(otherwise, false, |_, _| {});
        }
        let mut bindings = self.bind([&local.pat], &value.map_or(code.clone(), Code::of));
        if let Some(value) = value.filter(|value| !matches!(value, Expr::Closure(_))) {
            if matches!(value, Expr::Lit(_)) || variables::is_reborrow(value) {
                bindings.values.iter_mut().for_each(|binding| binding.showing = Showing::Never);
            }
            self.report_values(code.bytes.end, Role::Locals, bindings, &Code::of(&local.pat));
        }
        self.claim_lines(step);
    }
}
