//! Scans source code to find where a critical section ends and which of its lines are most relevant to a finding.

/// The maximum number of lines to scan for the start or end of a critical section.
const SECTION_LINES_MAX: usize = 200;

/// For each part of a server's state, the substrings that refer to it in finding codes and in students' identifiers.
const FIELDS: [&[&str]; 8] = [
    &["save", "persist", "sync"],
    &["vote"],
    &["term"],
    &["commit"],
    &["match", "next"],
    &["snapshot", "appl", "base"],
    &["role", "leader", "candidate", "follower"],
    &["log", "entr", "suffix", "conflict", "gap", "append"],
];
const MUTATIONS: [&str; 9] = [" = ", "+=", "-=", ".push", ".extend", ".truncate", ".drain", ".clear", ".insert"];

/// Returns the number of lines in the statement that starts at `lines[0]`. If the statement binds a lock guard, the
/// count extends to the `drop` of the guard or to the end of the enclosing block.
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

/// If the line at index `marked` waits on a `Condvar`, returns the index of the line that acquired the lock. A wait is
/// usually in a loop, so the code that runs after the wait appears above it in the source.
pub(super) fn start_before_wait(lines: &[&str], marked: usize) -> Option<usize> {
    let wait = code_of(lines.get(marked)?);
    let (_, arguments) = wait.split_once(".wait")?;
    let candidates = marked.saturating_sub(SECTION_LINES_MAX)..marked;
    candidates.rev().find(|start| {
        let is_its_guard = guard_name(&code_of(lines[*start])).is_some_and(|guard| arguments.contains(guard));
        is_its_guard && start + length(&lines[*start..]) > marked
    })
}

/// Ranks each of `lines` with [`rank`]. A condition is as relevant as the most relevant line that it guards.
pub(super) fn ranks(lines: &[&str], finding: &str) -> Vec<(usize, bool)> {
    // A finding code such as `commit-of-other-entry` mentions several fields. Ties go to the field in its first word.
    let subject = finding.split('-').next().unwrap_or_default();
    let own = Vec::from_iter(lines.iter().map(|line| (rank(line, finding), rank(line, subject) > 0)));
    let with_block = (0..lines.len()).filter_map(|start| {
        let count = guarded_length(&lines[start..]).unwrap_or(1);
        own[start..start + count].iter().copied().min()
    });
    with_block.collect()
}

/// If `lines[0]` is part of a condition, returns the number of lines up to the end of the guarded block.
fn guarded_length(lines: &[&str]) -> Option<usize> {
    let first = code_of(lines.first()?);
    ["if ", "} else if ", "while ", "&& ", "|| "].iter().find(|start| first.starts_with(**start))?;
    let opening = lines.iter().position(|line| code_of(line).contains(['{', ';']))?;
    let block = [&["{"], &lines[opening + 1..]].concat();
    code_of(lines[opening]).ends_with('{').then(|| opening + length(&block))
}

/// Ranks a source line by its relevance to the finding code `finding`, where 0 is the most relevant. Changes to the
/// affected field rank first, then other uses of it.
fn rank(line: &str, finding: &str) -> usize {
    let code = code_of(line);
    // The name of a type, such as `AppendEntriesReply`, does not refer to a field.
    let words = code.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let names = Vec::from_iter(words.filter(|word| !word.starts_with(char::is_uppercase))).join(" ");
    let has_any = |text: &str, words: &[&str]| words.iter().any(|word| text.contains(word));
    let is_mentioned = FIELDS.iter().any(|words| has_any(finding, words) && has_any(&names, words));
    let is_mutation = has_any(&code, &MUTATIONS) && !code.starts_with("let ");
    match is_mentioned {
        true if is_mutation => 0,
        true => 1,
        false if code.contains(char::is_alphabetic) => 2,
        false => 3,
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
    fn a_change_is_more_relevant_than_a_use_or_a_type_name() {
        let lines = ["s.log.truncate(1);", "a.entries.len()", "AppendReply::new()", "}"];
        assert_eq!(lines.map(|line| rank(line, "entries-removed")), [0, 1, 2, 3]);
    }

    #[test]
    fn every_line_of_a_condition_is_as_relevant_as_its_block() {
        let lines = ["} else if a", "&& b", "{", "s.term = 1;", "}", "if c { d(); }", "s.term = 2;"];
        assert_eq!(ranks(&lines, "term-falls"), [0, 0, 3, 0, 3, 2, 0].map(|rank| (rank, rank > 0)));
    }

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
