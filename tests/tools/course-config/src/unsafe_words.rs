//! Takes unsafe code out of a hand-in's reach, by changing the words that it needs before the compiler sees them.
//!
//! The lint `unsafe_code` is silent about code that a macro of another crate has made, and a hand-in has several crates. A
//! search of the tokens would have to agree with the compiler on what a comment or a string is. So each of the words gets
//! a capital letter wherever it stands: comments and strings mean what they did, and unsafe code does not compile.

/// In the edition of the labs, all unsafe code has one of the first two words. The macros of older crates might pass the
/// other words on as attributes.
const WORDS: [&str; 5] = ["unsafe", "global_asm", "export_name", "link_section", "no_mangle"];
/// How often a text is searched again after its escapes were resolved. An escape may make another escape.
const ROUNDS_MAX: usize = 16;

/// Returns a source file in which each word of unsafe code begins with a capital letter. Returns `None` if escapes spell
/// such a word, since serde's macros turn some strings into code.
pub fn without_unsafe_words(source: &[u8]) -> Option<Vec<u8>> {
    let mut masked = source.to_owned();
    positions(source).for_each(|position| masked[position].make_ascii_uppercase());
    let mut text = String::from_utf8_lossy(&masked).into_owned();
    let count = |text: &str| WORDS.iter().map(|word| text.matches(word).count()).sum::<usize>();
    for _ in 0..ROUNDS_MAX {
        let resolved = resolve_escapes(&text);
        if resolved == text {
            return Some(masked);
        }
        text = Some(resolved).filter(|resolved| count(resolved) <= count(&text))?;
    }
    None
}

/// Returns where the words begin. A longer name that begins with a word, such as `unsafe_code`, is none of them.
fn positions(text: &[u8]) -> impl Iterator<Item = usize> {
    let is_word = |rest: &[u8], word: &str| {
        let after = rest.strip_prefix(word.as_bytes());
        after.is_some_and(|after| after.first().is_none_or(|next| !next.is_ascii_alphanumeric() && *next != b'_'))
    };
    (0..text.len()).filter(move |position| WORDS.iter().any(|word| is_word(&text[*position..], word)))
}

/// Resolves the escapes of a string literal that can put a letter into a word, wherever they stand in `text`. An escape
/// within a nested string has several backslashes, which count as one.
fn resolve_escapes(text: &str) -> String {
    let mut pieces = text.split('\\');
    let mut resolved = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces.filter(|piece| !piece.is_empty()) {
        let escape = match piece.as_bytes() {
            [b'x', ..] => piece.get(1..3).zip(piece.get(3..)),
            [b'u', b'{', ..] => piece[2..].split_once('}'),
            _ => None,
        };
        let char =
            escape.and_then(|(digits, _)| char::from_u32(u32::from_str_radix(&digits.replace('_', ""), 16).ok()?));
        match char.zip(escape) {
            Some((char, (_, rest))) => resolved.extend([char].into_iter().chain(rest.chars())),
            // A backslash at the end of a line joins the next line. In a nested string that end is itself an escape.
            None if piece.starts_with(['\n', '\r']) => resolved += piece.trim_ascii_start(),
            None if piece.starts_with(['n', 'r', 't']) => resolved += piece[1..].trim_ascii_start(),
            None => resolved.extend(["\\", piece]),
        }
    }
    resolved
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(source: &str) -> Option<String> {
        without_unsafe_words(source.as_bytes()).map(|bytes| String::from_utf8(bytes).unwrap())
    }

    #[test]
    fn the_words_get_a_capital_letter_wherever_they_stand() {
        let source = "#!\"\n#[unsafe(no_mangle)] global_asm!{} // é unsafe\n\"a\\nunsafe\\x20\" unsafe";
        let expected = "#!\"\n#[Unsafe(No_mangle)] Global_asm!{} // é Unsafe\n\"a\\nUnsafe\\x20\" Unsafe";
        assert_eq!(masked(source).as_deref(), Some(expected));
        for honest in
            ["#![forbid(unsafe_code)]", r#"b"\x61\\\\\\ \u{1f600}\xé \u{"#, "\"long \\\n   line\"", r"C:\no_manglers\"]
        {
            assert_eq!(masked(honest).as_deref(), Some(honest));
        }
    }

    #[test]
    fn a_word_that_is_spelled_with_escapes_is_refused() {
        let nested = format!("un\\{}x73afe", "x5c".repeat(40));
        for word in [
            r"un\x73afe",
            r"un\x73afe\nextern",
            r"\u{7_5}nsafe",
            "uns\\\r\n  afe",
            r"un\\x73afe",
            r"un\x5cx73afe",
            r"uns\\\n afe",
            &nested,
        ] {
            assert_eq!(masked(&format!("#[serde(bound = \"{word} {{}}\")]")), None, "{word}");
        }
    }

    /// A seeded walk through texts that consist of the pieces which the search looks at.
    #[test]
    fn any_text_keeps_its_length_and_loses_the_words() {
        const PIECES: [&str; 12] = ["\\", "x", "u{", "}", "7", "3", "é", "\n", "unsafe", "un", "_", " "];
        let mut state = 1_u64;
        let mut piece = || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            PIECES[(state >> 33) as usize % PIECES.len()]
        };
        for source in (0..5000).map(|length| String::from_iter((0..length % 12).map(|_| piece()))) {
            let Some(masked) = masked(&source) else { continue };
            assert!(
                masked.eq_ignore_ascii_case(&source) && positions(masked.as_bytes()).next().is_none(),
                "{source:?}"
            );
        }
    }
}
