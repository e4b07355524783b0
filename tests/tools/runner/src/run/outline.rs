//! Describes the structure of a Rust source file, from its tokens. A *row* is a line number that counts from 0.

use std::ops::RangeInclusive;

use proc_macro2::{Delimiter, Span, TokenStream, TokenTree};

/// The code, the brackets and the functions of a source file. It is empty if the text is not made of Rust tokens.
#[derive(Default)]
pub(crate) struct Outline {
    /// The code of each row, without indentation, comments, attributes, strings and character literals.
    code: Vec<String>,
    /// The rows of each pair of brackets that spans several rows. Outer pairs come first.
    brackets: Vec<RangeInclusive<usize>>,
    /// The rows of each function with a body. Outer functions come first.
    functions: Vec<RangeInclusive<usize>>,
    /// The rows of each loop. Outer loops come first.
    loops: Vec<RangeInclusive<usize>>,
    /// The column at which the latest token ends.
    column: usize,
}

impl Outline {
    pub(crate) fn of(source: &str) -> Self {
        let mut outline = Self::default();
        outline.add(source.parse().unwrap_or_default());
        outline
    }

    /// Returns the code at `row`, without indentation, comments, attributes, strings and character literals.
    pub(crate) fn code(&self, row: usize) -> &str {
        self.code.get(row).map_or("", |code| code.trim())
    }

    /// Returns the rows of the function around `row`.
    pub(crate) fn function(&self, row: usize) -> Option<RangeInclusive<usize>> {
        self.functions.iter().rfind(|rows| rows.contains(&row)).cloned()
    }

    /// Returns the row at which the function around `row` begins.
    pub(crate) fn function_start(&self, row: usize) -> Option<usize> {
        self.function(row).map(|rows| *rows.start())
    }

    /// Returns the row at which the innermost loop around `row` begins.
    pub(crate) fn loop_start(&self, row: usize) -> Option<usize> {
        self.loops.iter().rfind(|rows| rows.contains(&row)).map(|rows| *rows.start())
    }

    /// Returns the row that closes the innermost bracket which is open at the start of `row`.
    pub(crate) fn block_end(&self, row: usize) -> Option<usize> {
        self.brackets.iter().rfind(|rows| *rows.start() < row && row <= *rows.end()).map(|rows| *rows.end())
    }

    /// Returns true if every bracket that opens in `rows` also closes there.
    pub(crate) fn is_closed(&self, rows: RangeInclusive<usize>) -> bool {
        self.brackets.iter().all(|pair| !rows.contains(pair.start()) || rows.contains(pair.end()))
    }

    fn add(&mut self, tokens: TokenStream) {
        let mut function_start = None;
        let mut loop_start = None;
        let mut for_start = None;
        let mut is_in_pattern = false;
        let mut tokens = tokens.into_iter().peekable();
        while let Some(token) = tokens.next() {
            match &token {
                // A doc comment is an attribute too.
                TokenTree::Punct(mark) if mark.as_char() == '#' => {
                    tokens.find(|token| matches!(token, TokenTree::Group(_)));
                }
                TokenTree::Group(group) => {
                    let end = row_of(group.span_close());
                    if group.delimiter() == Delimiter::Brace {
                        self.functions.extend(function_start.take().map(|start| start..=end));
                        self.loops.extend(loop_start.take_if(|_| !is_in_pattern).map(|start| start..=end));
                    }
                    self.brackets.extend(Some(row_of(group.span())..=end).filter(|rows| *rows.start() < end));
                    let (open, close) = match group.delimiter() {
                        Delimiter::Brace => ("{", "}"),
                        Delimiter::Bracket => ("[", "]"),
                        Delimiter::Parenthesis | Delimiter::None => ("(", ")"),
                    };
                    self.push(group.span_open(), open);
                    self.add(group.stream());
                    self.push(group.span_close(), close);
                }
                _ => {
                    let text = token.to_string();
                    let is_named = matches!(tokens.peek(), Some(TokenTree::Ident(_)));
                    match &*text {
                        "fn" if is_named => function_start = Some(row_of(token.span())),
                        ";" => function_start = None,
                        "loop" | "while" => loop_start = Some(row_of(token.span())),
                        // Without an `in`, this keyword belongs to an `impl` or to a bound.
                        "for" => for_start = Some(row_of(token.span())),
                        "in" => loop_start = for_start.take(),
                        "let" | "=" => is_in_pattern = text == "let" && loop_start.is_some(),
                        _ => {}
                    }
                    let is_quoted = matches!(token, TokenTree::Literal(_)) && text.contains(['"', '\'']);
                    self.push(token.span(), if is_quoted { "" } else { &text });
                }
            }
        }
    }

    /// Appends a token to the code of its row, with a space if the source has a gap before it.
    fn push(&mut self, span: Span, text: &str) {
        let start = span.start();
        self.code.resize(self.code.len().max(start.line), String::new());
        let code = &mut self.code[start.line - 1];
        if start.column != self.column {
            code.push(' ');
        }
        code.push_str(text);
        self.column = span.end().column;
    }
}

fn row_of(span: Span) -> usize {
    span.start().line - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_strings_are_not_code() {
        let outline = Outline::of("/// }\nfn f<'a>() { /* {\n fn g() */ a(r#\"\"}\"#, '{'); // }\n b(\"\n}\")\n}");
        let code = Vec::from_iter((0..6).map(|row| outline.code(row)));
        assert_eq!(code, ["", "fn f<'a>() {", "a(, );", "b(", ")", "}"]);
        assert_eq!(outline.block_end(2), Some(5));
    }

    #[test]
    fn a_function_ends_with_its_body() {
        let outline = Outline::of("fn a();\nfn b(\n f: fn(),\n) {\n fn c() {}\n d();\n}\nconst E: () = {};");
        let starts = Vec::from_iter((0..8).map(|row| outline.function_start(row)));
        assert_eq!(starts, [None, Some(1), Some(1), Some(1), Some(4), Some(1), Some(1), None]);
    }
}
