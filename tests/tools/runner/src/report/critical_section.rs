//! Finds the end of a critical section in source code, and the lines in it that matter for a finding.

/// The number of lines after which the search for the end of a section stops.
const SECTION_LINES_MAX: usize = 200;

/// For each part of a server's state, the words that finding codes and programs use for it.
const FIELDS: [&[&str]; 7] = [
    &["vote"],
    &["term"],
    &["commit"],
    &["match", "next"],
    &["snapshot", "appl", "base"],
    &["role", "leader", "candidate", "follower"],
    &["log", "entr", "suffix", "conflict", "gap", "append"],
];
const MUTATIONS: [&str; 9] = [" = ", "+=", "-=", ".push", ".extend", ".truncate", ".drain", ".clear", ".insert"];

/// Returns how many of `lines` belong to the statement in the first line. If that statement binds a lock's guard, they
/// extend to the `drop` of the guard, or to the end of the block.
pub(super) fn length(lines: &[&str]) -> usize {
    let guard = lines.first().and_then(|first| guard_name(&code_of(first)).map(|name| format!("drop({name})")));
    let mut depth = 0;
    for (count, line) in lines.iter().take(SECTION_LINES_MAX).enumerate() {
        let code = code_of(line);
        for letter in code.chars() {
            depth += i32::from("({[".contains(letter)) - i32::from(")}]".contains(letter));
            if depth < 0 {
                return count + 1;
            }
        }
        if depth == 0 && guard.as_ref().is_none_or(|drop| code.contains(drop) && !code.contains('{')) {
            return count + 1;
        }
    }
    lines.len().min(SECTION_LINES_MAX)
}

/// Ranks a source line for the finding with this code. Changes of the affected field come first, then its other uses.
pub(super) fn rank(line: &str, finding: &str) -> usize {
    let code = code_of(line).to_lowercase();
    let has_any = |text: &str, words: &[&str]| words.iter().any(|word| text.contains(word));
    let is_mentioned = FIELDS.iter().any(|words| has_any(finding, words) && has_any(&code, words));
    let is_mutation = has_any(&code, &MUTATIONS) && !code.starts_with("let ");
    match (is_mentioned, is_mutation) {
        (true, true) => 0,
        (true, false) => 1,
        _ if code.contains(char::is_alphabetic) => 2,
        _ => 3,
    }
}

/// Returns the variable to which a statement binds a guard, from a lock or from a helper such as `self.state()`.
fn guard_name(code: &str) -> Option<&str> {
    let (pattern, value) = code.split_once('=')?;
    let value = value.trim_end_matches(';').trim_end_matches(".unwrap()").trim_end_matches(".expect()");
    let (_, method) = value.strip_suffix("()")?.rsplit_once('.')?;
    let is_guard = ["lock", "read", "write", "state", "inner"].iter().any(|word| method.contains(word));
    pattern.split(':').next()?.split_whitespace().next_back().filter(|_| is_guard)
}

/// Returns a line without its indentation, its string literals, its quoted brackets and its comments.
fn code_of(line: &str) -> String {
    let line =
        "(){}[]\"".chars().fold(line.replace("\\\"", ""), |line, letter| line.replace(&format!("'{letter}'"), ""));
    let outside_strings = String::from_iter(line.split('"').step_by(2));
    let outside_blocks = String::from_iter(outside_strings.replace("*/", "/*").split("/*").step_by(2));
    outside_blocks.split("//").next().unwrap_or_default().trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_section_ends_with_its_guard_or_its_closure() {
        for (source, expected) in [
            ("let mut s = self.lock();|if a {|drop(s);|}|drop(s);|b();|}", 5),
            ("let s = m.lock().unwrap(); // }|note(\"}\");|} else {|b();", 3),
            ("let s = self.state().expect(\"a\");|/* 1) */ b('}');|std::mem::drop(s);|c();", 3),
            ("self.with_state(move {|a();|});|b();", 3),
            ("let term = self.lock().term;|b();|}", 1),
        ] {
            assert_eq!(length(&Vec::from_iter(source.split('|'))), expected, "{source}");
        }
    }
}
