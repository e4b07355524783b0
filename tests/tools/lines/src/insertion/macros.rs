//! Probes the arms of `select!` and the condition of `assert!`. The arguments of other macros may not be expressions.

use proc_macro2::{TokenStream, TokenTree};
use syn::parse::ParseStream;
use syn::punctuated::Punctuated;
use syn::{Expr, Macro, Pat, Token, token};

use super::{Code, Inserter};

/// An arm such as `recv(replies) -> reply => body`.
pub(crate) struct SelectArm {
    header: Code,
    /// The call with which the header begins, or `default`.
    pub(crate) operation: Expr,
    pub(crate) pattern: Option<Pat>,
    pub(crate) body: Expr,
}

impl Inserter<'_> {
    pub(super) fn macro_call(&mut self, call: &Macro) {
        let name = call.path.segments.last().map(|segment| segment.ident.to_string()).unwrap_or_default();
        match &*name {
            "assert" | "debug_assert" => {
                let arguments = call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated);
                if let Some(condition) = arguments.as_ref().ok().and_then(Punctuated::first) {
                    self.condition_with_inputs(condition, true);
                }
            }
            "select" | "select_biased" => {
                for arm in call.parse_body_with(select_arms).unwrap_or_default() {
                    self.arm(&arm.header, (arm.pattern.as_ref(), &arm.header), &arm.body, false);
                }
            }
            _ => {}
        }
    }
}

pub(crate) fn select_arms(input: ParseStream<'_>) -> syn::Result<Vec<SelectArm>> {
    let mut arms = Vec::new();
    while !input.is_empty() {
        let mut tokens = TokenStream::from(input.parse::<TokenTree>()?);
        if input.peek(token::Paren) {
            tokens.extend([input.parse::<TokenTree>()?]);
        }
        let operation: Expr = syn::parse2(tokens)?;
        let mut header = Code::of(&operation);
        let mut pattern = None;
        while !input.peek(Token![=>]) {
            let last = if input.parse::<Option<Token![->]>>()?.is_some() {
                Code::of(pattern.insert(Pat::parse_single(input)?))
            } else {
                Code::of(&input.parse::<TokenTree>()?)
            };
            header.bytes.end = last.bytes.end;
        }
        input.parse::<Token![=>]>()?;
        // As in a `match`, a block ends the arm even without a comma.
        let body = if input.peek(token::Brace) { Expr::Block(input.parse()?) } else { input.parse()? };
        input.parse::<Option<Token![,]>>()?;
        arms.push(SelectArm { header, operation, pattern, body });
    }
    Ok(arms)
}
