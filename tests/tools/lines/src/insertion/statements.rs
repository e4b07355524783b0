//! Probes functions, closures, statements and match arms.

use syn::visit::{self, Visit};
use syn::{AttrStyle, Attribute, Block, Expr, ExprClosure, FnArg, Item, Local, Pat, ReturnType, Signature, Stmt};

use super::{Code, Inserter, PROBES, Scope, variables};
use crate::probe::{Kind, Role};

impl Visit<'_> for Inserter<'_> {
    fn visit_item(&mut self, item: &Item) {
        let code = Code::of(item);
        let outer = self.scope.take();
        if !self.text[code.bytes.clone()].starts_with("#[cfg(test)]") {
            visit::visit_item(self, item);
        }
        self.tokens.claim(&code.bytes);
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
        self.enter(start, Kind::Function { name, matters, computes: !is_trivial }, &whole);

        let parameters = signature.inputs.iter().filter_map(|input| match input {
            FnArg::Typed(typed) if typed.attrs.is_empty() => Some(&*typed.pat),
            _ => None,
        });
        self.report_values(start, Role::Parameters, variables::bindings(parameters), &header);
        if body.stmts.is_empty() {
            self.report(start, Kind::Outcome { remark: "does nothing" }, &header);
        }
        self.block(body, has_result);
        self.scope = None;
    }

    fn enter(&mut self, position: usize, kind: Kind, code: &Code) {
        let (probe, number) = self.add(kind, code);
        self.insert(position, format!(" let __entered = {PROBES}::enter({number}); "), probe);
    }

    pub(super) fn closure(&mut self, closure: &ExprClosure) {
        if closure.asyncness.is_some() || closure.constness.is_some() {
            return;
        }
        let outer = self.scope();
        let code = Code::of(closure);
        let kind = Kind::Closure { caller: outer.callable, is_one_line: code.first_line == code.last_line };
        self.scope = Some(Scope { callable: self.probes.len(), has_result: false, ..outer });
        self.branch(&closure.body, false, |this, start| this.enter(start, kind, &code));
        self.scope = Some(outer);
    }

    /// Probes an expression that runs only sometimes, such as the body of an arm. If it is not a block, it becomes one.
    /// `begin` may insert statements at the position that it is given.
    pub(super) fn branch(&mut self, body: &Expr, is_result: bool, begin: impl FnOnce(&mut Self, usize)) {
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
                self.step(&code, Some(body), |this| this.expression(body, is_result));
                self.insert(code.bytes.end, "}", function);
            }
        }
    }

    /// Probes an arm of `match` or `select!`. `header` is its part before `=>`.
    pub(super) fn arm(&mut self, header: &Code, pattern: Option<&Pat>, body: &Expr, is_result: bool) {
        let is_on_shared_line = self
            .probes
            .iter()
            .rev()
            .take_while(|it| it.line >= header.first_line)
            .any(|earlier| matches!(earlier.kind, Kind::Step { .. }) && earlier.code.start < header.bytes.start);
        let remark = is_on_shared_line.then(|| format!("takes `{}`", self.one_line(header)));
        self.nested(|this| {
            this.branch(body, is_result, |this, start| {
                let step = this.report(start, Kind::Step { lines: Vec::new(), remark }, header);
                this.claim_lines(step);
                this.report_values(start, Role::Locals, variables::bindings(pattern), header);
            });
        });
    }

    /// Probes the statements of `block`. `is_result` says whether its value is that of the function.
    pub(super) fn block(&mut self, block: &Block, is_result: bool) {
        for (position, statement) in block.stmts.iter().enumerate() {
            let code = Code::of(statement);
            match statement {
                Stmt::Item(item) => self.visit_item(item),
                // A probe before or after this statement would also run if the statement is not compiled.
                _ if self.is_conditional(&code) => _ = self.tokens.claim(&code.bytes),
                Stmt::Local(local) => {
                    let value = local.init.as_ref().map(|init| &*init.expr);
                    self.step(&code, value, |this| this.local(local, &code));
                }
                Stmt::Expr(expression, semicolon) => {
                    let is_result = is_result && semicolon.is_none() && position + 1 == block.stmts.len();
                    self.step(&code, Some(expression), |this| this.expression(expression, is_result));
                }
                Stmt::Macro(call) => self.step(&code, None, |this| this.macro_call(&call.mac)),
            }
        }
    }

    fn is_conditional(&self, statement: &Code) -> bool {
        let mut attributes = self.text[statement.bytes.clone()].lines().map(str::trim_start);
        attributes.clone().next().is_some_and(|first| first.starts_with('#'))
            && attributes
                .find(|line| !line.starts_with("#[") || line.starts_with("#[cfg"))
                .is_some_and(|it| it.starts_with('#'))
    }

    /// Probes a statement, whose main `expression` may have inputs. `visit` probes its parts.
    fn step(&mut self, code: &Code, expression: Option<&Expr>, visit: impl FnOnce(&mut Self)) {
        let remark = match expression {
            Some(Expr::Return(_)) => Some("returns"),
            Some(Expr::Break(_)) => Some("breaks"),
            Some(Expr::Continue(_)) => Some("continues"),
            _ => None,
        };
        let kind = Kind::Step { lines: Vec::new(), remark: remark.map(str::to_owned) };
        let step = self.report(code.bytes.start, kind, code);

        let mut inputs = Vec::new();
        for input in expression.map(variables::inputs).unwrap_or_default() {
            let input = self.one_line(&Code::of(input));
            if !inputs.contains(&input) {
                inputs.push(input);
            }
        }
        let start = Code { bytes: code.bytes.start..code.bytes.start, first_line: self.probes[step].line, ..*code };
        self.report_values(code.bytes.start, Role::Inputs, inputs, &start);
        visit(self);
        self.claim_lines(step);
    }

    fn local(&mut self, local: &Local, code: &Code) {
        let Some(init) = &local.init else { return };
        self.expression(&init.expr, false);
        if let Some((_, otherwise)) = &init.diverge {
            self.branch(otherwise, false, |_, _| {});
        }
        if !matches!(*init.expr, Expr::Lit(_) | Expr::Closure(_)) && !variables::is_reborrow(&init.expr) {
            self.report_values(code.bytes.end, Role::Locals, variables::bindings([&local.pat]), &Code::of(&local.pat));
        }
    }
}
