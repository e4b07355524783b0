//! Lists the functions and constants that a Rust source file declares.

use std::ops::RangeInclusive;

use proc_macro2::{Span, TokenStream};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, Block, Expr, Ident, Signature};

/// A function with a body, or a constant. Its code contains neither comments nor white space.
pub(super) struct Declaration {
    /// The name as its users write it: `.method`, `Type::function` or `function`.
    pub(super) name: String,
    /// The code of a function's signature, or the name of a constant.
    pub(super) head: String,
    /// The code of a function's body or a constant's value, with `Self::` spelled out.
    pub(super) body: String,
    /// The lines from the name to the end, counted from 1.
    pub(super) lines: RangeInclusive<usize>,
    /// The line of a function's opening brace.
    pub(super) opening_line: Option<usize>,
    pub(super) tracks_caller: bool,
    /// True if it is in a module named `tests`.
    pub(super) is_in_tests: bool,
}

/// Returns the declarations in `source`, except those inside functions and macros. Returns none if it is not valid Rust.
pub(super) fn declarations(source: &str) -> Vec<Declaration> {
    let mut finder = Finder::default();
    if let Ok(file) = syn::parse_file(source) {
        finder.visit_file(&file);
    }
    finder.found
}

/// Removes the white space from `code`, so that it can be compared with the code of a [`Declaration`].
pub(super) fn compact(code: &str) -> String {
    code.split_whitespace().collect()
}

#[derive(Default)]
struct Finder {
    found: Vec<Declaration>,
    /// `Type::` inside an `impl` block.
    owner: String,
    is_in_tests: bool,
}

impl Finder {
    fn declaration(&self, name: &Ident, body: TokenStream, end: Span) -> Declaration {
        Declaration {
            name: format!("{}{name}", self.owner),
            head: name.to_string(),
            body: compact(&body.to_string()).replace("Self::", &self.owner),
            lines: name.span().start().line..=end.end().line,
            opening_line: None,
            tracks_caller: false,
            is_in_tests: self.is_in_tests,
        }
    }

    fn add_constant(&mut self, name: &Ident, value: &Expr) {
        self.found.push(self.declaration(name, value.to_token_stream(), value.span()));
    }

    fn add_function(&mut self, attributes: &[Attribute], signature: &Signature, block: &Block) {
        let braces = block.brace_token.span;
        let mut function = self.declaration(&signature.ident, block.to_token_stream(), braces.close());
        if signature.receiver().is_some() {
            function.name = format!(".{}", signature.ident);
        }
        function.head = compact(&signature.to_token_stream().to_string());
        function.opening_line = Some(braces.open().start().line);
        function.tracks_caller = attributes.iter().any(|attribute| attribute.path().is_ident("track_caller"));
        self.found.push(function);
    }
}

impl Visit<'_> for Finder {
    fn visit_item_mod(&mut self, module: &syn::ItemMod) {
        let was_in_tests = self.is_in_tests;
        self.is_in_tests |= module.ident == "tests";
        visit::visit_item_mod(self, module);
        self.is_in_tests = was_in_tests;
    }

    fn visit_item_impl(&mut self, block: &syn::ItemImpl) {
        if let syn::Type::Path(owner) = &*block.self_ty {
            self.owner = owner.path.segments.last().map_or(String::new(), |last| format!("{}::", last.ident));
        }
        visit::visit_item_impl(self, block);
        self.owner.clear();
    }

    fn visit_item_fn(&mut self, function: &syn::ItemFn) {
        self.add_function(&function.attrs, &function.sig, &function.block);
    }

    fn visit_impl_item_fn(&mut self, function: &syn::ImplItemFn) {
        self.add_function(&function.attrs, &function.sig, &function.block);
    }

    fn visit_trait_item_fn(&mut self, function: &syn::TraitItemFn) {
        if let Some(block) = &function.default {
            self.add_function(&function.attrs, &function.sig, block);
        }
    }

    fn visit_item_const(&mut self, constant: &syn::ItemConst) {
        self.add_constant(&constant.ident, &constant.expr);
    }

    fn visit_impl_item_const(&mut self, constant: &syn::ImplItemConst) {
        self.add_constant(&constant.ident, &constant.expr);
    }
}
