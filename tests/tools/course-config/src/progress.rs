//! Scans a student's sources to determine whether a part has been started, and whether any of its stubs remain.
//!
//! This file uses only std, because the build script of the `lab-tests` package also includes it.

use std::fs;
use std::path::Path;

/// The words that follow the part's name in the panic message of every stub, including those of older skeletons.
pub const STUB_MARKER: &str = "not implemented yet";

/// Returns true if a single Rust file at or below `path` contains all the `words`, outside comments and strings.
pub fn uses(path: &Path, words: &[String]) -> bool {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().any(|entry| uses(&entry.path(), words));
    }
    let is_rust = path.extension().is_some_and(|extension| extension == "rs");
    let has_words = |text: &str| !words.is_empty() && words.iter().all(|word| text.contains(word));
    // Removing the comments is slow, so most files are ruled out first.
    is_rust && fs::read_to_string(path).is_ok_and(|source| has_words(&source) && has_words(&code_of(&source)))
}

/// Returns true if a Rust file at or below `path` still contains a skeleton stub for `part`, such as `2A`.
pub fn has_stub(path: &Path, part: &str) -> bool {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().any(|entry| has_stub(&entry.path(), part));
    }
    let is_rust = path.extension().is_some_and(|extension| extension == "rs");
    let stub = format!("\"{part}: {STUB_MARKER}");
    let is_stub = |line: &str| line.split("//").next().is_some_and(|code| code.contains(&stub));
    is_rust && fs::read_to_string(path).is_ok_and(|source| source.contains(&stub) && source.lines().any(is_stub))
}

/// Returns `source` without its comments and strings.
fn code_of(mut source: &str) -> String {
    let mut code = String::new();
    while let Some(first) = source.chars().next() {
        source = after_comment_or_string(source).unwrap_or_else(|| {
            code.push(first);
            &source[first.len_utf8()..]
        });
    }
    code
}

/// Skips the comment or string at the start of `source` and returns the rest. Returns `None` if it starts with code.
fn after_comment_or_string(source: &str) -> Option<&str> {
    fn after<'a>(text: &'a str, end: &str) -> &'a str {
        text.split_once(end).map_or("", |(_, rest)| rest)
    }
    if source.starts_with("//") {
        return Some(after(source, "\n"));
    }
    if let Some(mut rest) = source.strip_prefix("/*") {
        // Block comments nest.
        while let Some(inner) = rest.find("/*").filter(|inner| rest.find("*/").is_some_and(|end| *inner < end)) {
            rest = after_comment_or_string(&rest[inner..])?;
        }
        return Some(after(rest, "*/"));
    }
    if let Some(rest) = source.strip_prefix('"') {
        let mut chars = rest.chars();
        while let Some(char) = chars.next().filter(|char| *char != '"') {
            if char == '\\' {
                chars.next();
            }
        }
        return Some(chars.as_str());
    }
    if let Some(raw) = source.strip_prefix('r') {
        let (hashes, rest) = raw.split_at(raw.len() - raw.trim_start_matches('#').len());
        return Some(after(rest.strip_prefix('"')?, &format!("\"{hashes}")));
    }
    // The character literal `'"'` does not start a string.
    source.strip_prefix("'\"'").or(source.strip_prefix(r#"'\"'"#))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_strings_are_not_code() {
        for (source, code) in [
            ("a // b \" \nc /// d", "a c "),
            ("a /* b /* c */ d */ e /* f", "a  e "),
            (r#"a("b \" // \\", c)"#, "a(, c)"),
            (r##"a(r#"b " \"#, r"\", r#type)"##, "a(, , r#type)"),
            (r#"f::<'a>('"', '\"', 'é') // b"#, "f::<'a>(, , 'é') "),
        ] {
            assert_eq!(code_of(source), code, "{source}");
        }
    }
}
