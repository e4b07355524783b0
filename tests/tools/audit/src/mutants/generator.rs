//! Generates the mutants that cargo-mutants does not: those that resemble a student's oversights.
//!
//! | Kind | Example |
//! |---|---|
//! | A statement is deleted | `self.save();`, or an `if` without an `else` |
//! | An index is shifted by one | `next - 1` becomes `next`, and `truncate(index)` becomes `truncate(index + 1)` |
//! | A comparison is changed | `>=` becomes `>` |
//! | A condition is dropped | `a && b` becomes `a`, and `if a` becomes `if true` |
//!
//! The generator knows no types, so some of its mutants do not compile.

use std::ops::Range;

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, ExprBinary, ExprIf, Lit, Member, Stmt};

use crate::catalog::Edit;

/// The endings of the names that are taken to hold an index.
const INDEX_NAMES: [&str; 6] = ["index", "next", "prev", "last", "matched", "applied"];

/// Returns every mutant of `source`, which is the text of `file`, as a title and an edit.
pub(super) fn mutants_of(file: &str, source: &str) -> Result<Vec<(String, Edit)>, String> {
    let syntax = syn::parse_file(source).map_err(|error| format!("{file}: {error}"))?;
    let mut generator = Generator { file, source, function: None, mutants: Vec::new() };
    generator.visit_file(&syntax);
    Ok(generator.mutants)
}

struct Generator<'s> {
    file: &'s str,
    source: &'s str,
    /// The name of the function that is being visited. Nothing outside a function is changed.
    function: Option<String>,
    mutants: Vec<(String, Edit)>,
}

impl<'s> Generator<'s> {
    fn text(&self, node: &impl Spanned) -> &'s str {
        &self.source[node.span().byte_range()]
    }

    /// Adds the mutant that has `text` in place of `node`.
    fn replace(&mut self, kind: &str, node: &impl Spanned, text: &str) {
        let Some(function) = &self.function else { return };
        let changed = node.span().byte_range();
        let quoted = self.unique_lines(changed.clone());
        let with = [&self.source[quoted.start..changed.start], text, &self.source[changed.end..quoted.end]].concat();
        let edit = Edit {
            file: self.file.to_owned(),
            replace: self.source[quoted].to_owned(),
            with: with.trim_end().to_owned(),
        };
        self.mutants.push((format!("{kind} in {function}"), edit));
    }

    /// Returns the lines that contain `bytes`, and as many earlier ones as are needed to make their text unique.
    fn unique_lines(&self, bytes: Range<usize>) -> Range<usize> {
        let line_start = |at: usize| self.source[..at].rfind('\n').map_or(0, |newline| newline + 1);
        let end = self.source[bytes.end..].find('\n').map_or(self.source.len(), |length| bytes.end + length);
        let mut start = line_start(bytes.start);
        while start > 0 && self.source.matches(&self.source[start..end]).count() > 1 {
            start = line_start(start - 1);
        }
        start..end
    }

    fn shift_if_index(&mut self, value: &Expr) {
        let name = match value {
            Expr::Field(syn::ExprField { member: Member::Named(name), .. }) => Some(name),
            Expr::Path(path) => path.path.get_ident(),
            _ => None,
        };
        if name.is_some_and(|name| INDEX_NAMES.iter().any(|ending| name.to_string().ends_with(ending))) {
            self.replace("shift an index", value, &format!("{} + 1", self.text(value)));
        }
    }

    fn in_function(&mut self, name: &syn::Ident, body: &Block) {
        let outer = self.function.replace(name.to_string());
        self.visit_block(body);
        self.function = outer;
    }
}

impl Visit<'_> for Generator<'_> {
    fn visit_item_fn(&mut self, function: &syn::ItemFn) {
        self.in_function(&function.sig.ident, &function.block);
    }

    fn visit_impl_item_fn(&mut self, function: &syn::ImplItemFn) {
        self.in_function(&function.sig.ident, &function.block);
    }

    fn visit_stmt(&mut self, statement: &Stmt) {
        if matches!(statement, Stmt::Expr(_, Some(_)) | Stmt::Expr(Expr::If(ExprIf { else_branch: None, .. }), _)) {
            self.replace("delete a statement", statement, "");
        }
        visit::visit_stmt(self, statement);
    }

    fn visit_expr(&mut self, expression: &Expr) {
        match expression {
            Expr::If(branch) if !binds(&branch.cond) => self.replace("drop a condition", &branch.cond, "true"),
            Expr::Assign(assignment) => self.shift_if_index(&assignment.right),
            Expr::Call(call) => call.args.iter().for_each(|argument| self.shift_if_index(argument)),
            Expr::MethodCall(call) => call.args.iter().for_each(|argument| self.shift_if_index(argument)),
            _ => {}
        }
        visit::visit_expr(self, expression);
    }

    fn visit_expr_binary(&mut self, binary: &ExprBinary) {
        let ExprBinary { left, op, right, .. } = binary;
        match op {
            BinOp::And(_) | BinOp::Or(_) => {
                for (kept, _) in [(left, right), (right, left)].into_iter().filter(|(_, dropped)| !binds(dropped)) {
                    self.replace("drop a condition", binary, self.text(kept));
                }
            }
            BinOp::Add(_) | BinOp::Sub(_) if is_one(right) => self.replace("shift an index", binary, self.text(left)),
            _ => changed_comparison(op).into_iter().for_each(|other| self.replace("change a comparison", op, other)),
        }
        visit::visit_expr_binary(self, binary);
    }
}

fn changed_comparison(operator: &BinOp) -> Option<&'static str> {
    Some(match operator {
        BinOp::Lt(_) => "<=",
        BinOp::Le(_) => "<",
        BinOp::Gt(_) => ">=",
        BinOp::Ge(_) => ">",
        BinOp::Eq(_) => "!=",
        BinOp::Ne(_) => "==",
        _ => return None,
    })
}

/// Returns true if `condition` binds names with `let`, so that the code after it would not compile without it.
fn binds(condition: &Expr) -> bool {
    match condition {
        Expr::Binary(binary) => binds(&binary.left) || binds(&binary.right),
        other => matches!(other, Expr::Let(_)),
    }
}

fn is_one(value: &Expr) -> bool {
    matches!(value, Expr::Lit(syn::ExprLit { lit: Lit::Int(number), .. }) if number.base10_digits() == "1")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the body of each mutant of a function with this `body`, without its indentation.
    fn mutated(body: &str) -> Vec<String> {
        let source = format!("const N: u8 = 2 - 1;\nfn f() {{\n{body}\n}}\n");
        let mutants = mutants_of("f.rs", &source).unwrap().into_iter().map(|(_, edit)| edit.apply(&source).unwrap());
        mutants.map(|text| text.split_once('{').unwrap().1.strip_suffix("}\n").unwrap().trim().to_owned()).collect()
    }

    #[test]
    fn each_kind_changes_one_place() {
        assert_eq!(mutated("save();\nsend();"), ["send();", "save();"]);
        assert_eq!(mutated("cut(é.index, count)"), ["cut(é.index + 1, count)"]);
        assert_eq!(mutated("next - 1"), ["next"]);
        assert_eq!(mutated("a >= b && c"), ["a >= b", "c", "a > b && c"]);
        assert_eq!(mutated("if a { 2 } else { 3 }"), ["if true { 2 } else { 3 }"]);
    }

    #[test]
    fn a_condition_that_binds_a_name_is_kept() {
        let expected = ["if let Some(a) = b { a } else { 3 }"];
        assert_eq!(mutated("if let Some(a) = b && c { a } else { 3 }"), expected);
    }

    #[test]
    fn a_repeated_line_is_told_apart_by_the_lines_before_it() {
        assert_eq!(mutated("a();\nlet b = 2;\na();"), ["let b = 2;\na();", "a();\nlet b = 2;"]);
    }
}
