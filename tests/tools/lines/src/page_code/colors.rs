//! Computes the syntax colors of a source file, from the tokens that `proc_macro2` has found for the probes.

use std::collections::HashMap;

use crate::source::Source;

/// The page's `scripts/code.js` names these in the same order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Color {
    Plain,
    /// Attributes have this color too.
    Comment,
    Keyword,
    Type,
    Literal,
    Function,
}

/// Remembers for each word whether it is a keyword.
#[derive(Default)]
pub(super) struct Painter<'s>(HashMap<&'s str, bool>);

impl<'s> Painter<'s> {
    /// Divides a file into stretches of one color. Returns the length of each in UTF-16 units, followed by its color.
    pub(super) fn colors(&mut self, Source { text, tokens, .. }: &'s Source) -> Vec<usize> {
        let mut stretches = Vec::new();
        let mut add = |part: &str, color: Color| {
            let length = if part.is_ascii() { part.len() } else { part.encode_utf16().count() };
            match &mut stretches[..] {
                [.., known, last] if *last == color as usize || part.trim().is_empty() => *known += length,
                _ if length > 0 => stretches.extend([length, color as usize]),
                _ => {}
            }
        };
        let mut end = 0;
        for token in tokens {
            add(&text[end..token.start], Color::Comment);
            add(&text[token.clone()], self.color_of(&text[..token.start], &text[token.clone()], &text[token.end..]));
            end = token.end;
        }
        add(&text[end..], Color::Comment);
        stretches
    }

    fn color_of(&mut self, before: &str, token: &'s str, after: &str) -> Color {
        let is_word = token.starts_with(char::is_alphabetic);
        if token.starts_with(|it: char| it.is_ascii_digit()) || token.len() > 1 && token.contains(['"', '\'']) {
            Color::Literal
        } else if !is_word || before.ends_with('\'') {
            Color::Plain
        } else if *self.0.entry(token).or_insert_with(|| syn::parse_str::<syn::Ident>(token).is_err()) {
            Color::Keyword
        } else if token.starts_with(char::is_uppercase) {
            Color::Type
        } else if ["(", "!(", "![", "! {"].iter().any(|opening| after.starts_with(opening)) {
            Color::Function
        } else {
            Color::Plain
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Color::*;
    use super::*;

    #[test]
    fn each_stretch_has_the_color_of_its_tokens() {
        let expected = [
            ("/// A \"doc\" \u{1f980}\r\n#[inline]\n", Comment),
            ("fn ", Keyword),
            ("f", Function),
            ("(_: &'static ", Plain),
            ("Log", Type),
            (") {", Plain),
            (" /* if /* 2 */ */ ", Comment),
            ("note", Function),
            ("!(", Plain),
            ("r#\"// é\n\"#", Literal),
            (", r#if / ", Plain),
            ("'\"'", Literal),
            (") }", Plain),
            (" // end", Comment),
        ];
        let source = Source::new(0, "lib.rs", &String::from_iter(expected.map(|(part, _)| part))).unwrap();
        let stretches = expected.map(|(part, color)| [part.encode_utf16().count(), color as usize]);
        assert_eq!(Painter::default().colors(&source), stretches.concat());
    }
}
