//! Finds the lines of a file that contain code, and decides which step each of them belongs to.

use std::ops::Range;

use proc_macro2::{Delimiter, Span, TokenStream, TokenTree};

#[derive(Default)]
pub(super) struct Tokens {
    /// The bytes of each token outside attributes, in order.
    pub(super) all: Vec<Range<usize>>,
    /// The identifiers and literals, in order. Punctuation and `else` do not make a line worth showing.
    words: Vec<Word>,
    /// For each line, the byte position at which its last token ends, or 0.
    ends: Vec<usize>,
}

struct Word {
    position: usize,
    line: usize,
    is_claimed: bool,
}

impl Tokens {
    pub(super) fn new(stream: TokenStream, lines: usize) -> Self {
        let mut tokens = Self { ends: vec![0; lines + 2], ..Self::default() };
        tokens.add(stream);
        tokens
    }

    /// Returns the lines of those words in `code` that no earlier call has returned. Inner steps must claim theirs first.
    pub(super) fn claim(&mut self, code: &Range<usize>) -> Vec<usize> {
        let first = self.words.partition_point(|word| word.position < code.start);
        let mut lines = Vec::new();
        for word in self.words[first..].iter_mut().take_while(|word| word.position < code.end) {
            if !std::mem::replace(&mut word.is_claimed, true) {
                lines.push(word.line);
            }
        }
        lines.dedup();
        lines
    }

    /// Returns the line of the first word in `code`, which skips attributes.
    pub(super) fn first_line(&self, code: &Range<usize>) -> Option<usize> {
        let first = self.words.get(self.words.partition_point(|word| word.position < code.start))?;
        (first.position < code.end).then_some(first.line)
    }

    /// Returns the position of the first token from `position` on that is not a part of an attribute.
    pub(super) fn after_attributes(&self, position: usize) -> usize {
        self.all.get(self.all.partition_point(|token| token.start < position)).map_or(position, |token| token.start)
    }

    /// Returns the tokens in the bytes `code` of `text` as one line.
    pub(super) fn one_line(&self, text: &str, code: &Range<usize>) -> String {
        let first = self.all.partition_point(|token| token.start < code.start);
        let mut line = String::new();
        let mut end = None;
        for token in self.all[first..].iter().take_while(|token| token.end <= code.end) {
            let word = &text[token.clone()];
            if end.replace(token.end).is_some_and(|end| end < token.start) && word != "." {
                line.push(' ');
            }
            line += &word.replace(['\r', '\n'], " ");
        }
        line
    }

    /// Returns each line of `text` without its indentation and its trailing comment.
    pub(super) fn trimmed_lines(&self, text: &str) -> Vec<String> {
        let mut start = 0;
        let mut lines = Vec::new();
        for (line, end) in text.split_inclusive('\n').zip(&self.ends[1..]) {
            let (code, rest) = line.split_at(end.saturating_sub(start).min(line.len()));
            let is_comment = ["//", "/*"].iter().any(|opening| rest.trim_start().starts_with(opening));
            let code = if is_comment { code } else { line };
            lines.push(code.trim().replace(char::is_control, " "));
            start += line.len();
        }
        lines
    }

    fn add(&mut self, stream: TokenStream) {
        let mut is_in_attribute = false;
        for token in stream {
            match token {
                TokenTree::Punct(mark) if mark.as_char() == '#' => is_in_attribute = true,
                TokenTree::Punct(mark) if is_in_attribute && mark.as_char() == '!' => {}
                TokenTree::Group(group) if is_in_attribute && group.delimiter() == Delimiter::Bracket => {
                    is_in_attribute = false;
                }
                TokenTree::Group(group) => {
                    self.end_with(group.span_open());
                    self.add(group.stream());
                    self.end_with(group.span_close());
                }
                TokenTree::Punct(mark) => self.end_with(mark.span()),
                TokenTree::Ident(word) if word == "else" => self.end_with(word.span()),
                word => {
                    let span = word.span();
                    self.words.push(Word {
                        position: span.byte_range().start,
                        line: span.start().line,
                        is_claimed: false,
                    });
                    self.end_with(span);
                }
            }
        }
    }

    fn end_with(&mut self, span: Span) {
        self.all.push(span.byte_range());
        self.ends[span.end().line] = span.byte_range().end;
    }
}
