//! Computes the syntax colors of a source file, with the lexer that also places the probes.

use std::ops::Range;

use proc_macro2::{TokenStream, TokenTree};

/// The page's `scripts/code.js` names these in the same order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Color {
    Plain,
    Comment,
    Keyword,
    Type,
    Literal,
    Function,
}

/// Divides `text` into stretches of one color. Returns the length of each in UTF-16 units, followed by its color.
pub(super) fn of(text: &str) -> Vec<usize> {
    let Ok(tokens) = text.parse() else { return vec![text.encode_utf16().count(), Color::Plain as usize] };
    // The lexer skips only comments and white space.
    let mut colors = vec![Color::Comment; text.len()];
    paint(text, tokens, &mut colors);
    let mut stretches: Vec<(usize, Color)> = Vec::new();
    for (position, letter) in text.char_indices() {
        match stretches.last_mut() {
            Some((length, color)) if *color == colors[position] || letter.is_whitespace() => {
                *length += letter.len_utf16();
            }
            _ => stretches.push((letter.len_utf16(), colors[position])),
        }
    }
    stretches.into_iter().flat_map(|(length, color)| [length, color as usize]).collect()
}

fn paint(text: &str, tokens: TokenStream, colors: &mut [Color]) {
    let mut is_lifetime = false;
    for token in tokens {
        let bytes = token.span().byte_range();
        // A doc comment becomes the tokens of an attribute.
        if ["//", "/*"].iter().any(|opening| text[bytes.clone()].starts_with(opening)) {
            continue;
        }
        match &token {
            TokenTree::Group(group) => {
                colors[group.span_open().byte_range()].fill(Color::Plain);
                colors[group.span_close().byte_range()].fill(Color::Plain);
                paint(text, group.stream(), colors);
            }
            TokenTree::Ident(_) if !is_lifetime => colors[bytes.clone()].fill(color_of_word(text, bytes, &token)),
            TokenTree::Literal(_) => colors[bytes].fill(Color::Literal),
            TokenTree::Ident(_) | TokenTree::Punct(_) => colors[bytes].fill(Color::Plain),
        }
        is_lifetime = matches!(token, TokenTree::Punct(mark) if mark.as_char() == '\'');
    }
}

fn color_of_word(text: &str, bytes: Range<usize>, word: &TokenTree) -> Color {
    if &text[bytes.clone()] != "_" && syn::parse2::<syn::Ident>(word.clone().into()).is_err() {
        Color::Keyword
    } else if text[bytes.start..].starts_with(char::is_uppercase) {
        Color::Type
    } else if ["(", "!(", "![", "! {"].iter().any(|opening| text[bytes.end..].starts_with(opening)) {
        Color::Function
    } else {
        Color::Plain
    }
}

#[cfg(test)]
mod tests {
    use super::Color::*;
    use super::*;

    #[test]
    fn each_stretch_has_the_color_of_its_tokens() {
        let expected = [
            ("/// A \"doc\" \u{1f980}\r\n", Comment),
            ("fn ", Keyword),
            ("f", Function),
            ("(_: &'static ", Plain),
            ("Log", Type),
            (") { ", Plain),
            ("/* if /* 2 */ */ ", Comment),
            ("note", Function),
            ("!(", Plain),
            ("r#\"// é\n\"#", Literal),
            (", r#if / ", Plain),
            ("'\"'", Literal),
            (") } ", Plain),
            ("// end", Comment),
        ];
        let text = String::from_iter(expected.map(|(part, _)| part));
        assert_eq!(of(&text), expected.map(|(part, color)| [part.encode_utf16().count(), color as usize]).concat());
    }
}
