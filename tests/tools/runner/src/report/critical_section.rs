//! Finds the lines of source code at which a critical section begins and ends.

use crate::run::outline::Outline;

/// The maximum number of lines to scan for the start or end of a critical section.
const SECTION_LINES_MAX: usize = 200;

/// Returns the last row of the statement that begins at the row `start`. If the statement binds a lock guard, this is
/// the row with the `drop` of the guard, or the end of the enclosing block.
pub(super) fn end(outline: &Outline, start: usize) -> usize {
    let drop = guard_name(outline.code(start)).map(|name| format!("drop({name})"));
    let is_end = |row: &usize| {
        let code = outline.code(*row);
        outline.is_closed(start..=*row) && drop.as_ref().is_none_or(|drop| code.contains(drop) && !code.contains('{'))
    };
    let last = outline.block_end(start).unwrap_or(usize::MAX).min(start + SECTION_LINES_MAX - 1);
    (start..last).find(is_end).unwrap_or(last)
}

/// If the row `marked` waits on a `Condvar`, returns the row that acquired the lock. A wait is usually in a loop, so the
/// code that runs after the wait appears above it in the source.
pub(super) fn start_before_wait(outline: &Outline, marked: usize) -> Option<usize> {
    let (_, arguments) = outline.code(marked).split_once(".wait")?;
    let candidates = marked.saturating_sub(SECTION_LINES_MAX)..marked;
    candidates.rev().find(|start| {
        let is_its_guard = guard_name(outline.code(*start)).is_some_and(|guard| arguments.contains(guard));
        is_its_guard && end(outline, *start) >= marked
    })
}

/// Returns the variable to which a statement binds a guard, from a lock or from a helper such as `self.state()`.
fn guard_name(code: &str) -> Option<&str> {
    let (pattern, value) = code.split_once('=')?;
    let value = value.trim_end_matches(';').trim_end_matches(".unwrap()").trim_end_matches(".expect()");
    let (_, method) = value.strip_suffix("()")?.rsplit_once('.')?;
    let is_guard = ["lock", "read", "write", "state", "inner"].iter().any(|word| method.contains(word));
    pattern.split(':').next()?.split_whitespace().next_back().filter(|_| is_guard)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_section_ends_with_its_guard_or_its_closure() {
        for (source, expected) in [
            ("let mut s = self.lock();|if a {|drop(s);|}|drop(s);|b();|}", 5),
            ("let s = m.lock().unwrap(); // }|note(\"}\");|} else {|b();|}", 3),
            ("let s = self.state().expect(\"a\");|/* 1) */ b('}');|std::mem::drop(s);|c();|}", 3),
            ("self.with_state(move {|a();|});|b();|}", 3),
            ("let term = self.lock().term;|b();|}", 1),
        ] {
            let outline = Outline::of(&format!("{{|{source}").replace('|', "\n"));
            assert_eq!(end(&outline, 1), expected, "{source}");
        }
    }
}
