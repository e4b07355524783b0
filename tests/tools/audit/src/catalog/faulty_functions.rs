//! Lists the functions that a report may point to for a planted bug.
//!
//! The list contains the edited functions and their nearest callers that take a lock. The list depends only on the
//! edit, never on a report. Calls are found by their names.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use serde::Serialize;
use starter::Files;

use super::declarations::{Declaration, compact, declarations};
use super::report_accuracy::{functions_in, points_to};

/// A function or a constant in a source file.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Function {
    pub(super) file: String,
    pub(super) lines: RangeInclusive<usize>,
    /// The name as its callers write it: `.method`, `Type::function` or `function`.
    name: String,
    #[serde(skip)]
    head: String,
    /// The head and the body, without comments and white space.
    #[serde(skip)]
    code: String,
    #[serde(skip)]
    tracks_caller: bool,
}

impl Function {
    /// Returns the functions and constants of a file, without its tests.
    pub(super) fn all_in(file: &str, source: &str) -> Vec<Self> {
        let declared = declarations(source).into_iter().filter(|declaration| !declaration.is_in_tests);
        let functions = declared.map(|Declaration { name, head, body, lines, tracks_caller, .. }| Self {
            file: file.to_owned(),
            lines,
            name,
            code: format!("{head}{body}"),
            head,
            tracks_caller,
        });
        functions.collect()
    }

    /// Returns true if both functions have the same name and signature, and their files have the same name.
    pub(super) fn is_copy_of(&self, other: &Self) -> bool {
        self.file.rsplit('/').next() == other.file.rsplit('/').next()
            && self.name == other.name
            && self.head == other.head
    }

    fn calls(&self, other: &Self) -> bool {
        let name = &other.name;
        if name.ends_with(char::is_uppercase) {
            return self.code.contains(name);
        }
        // A method may also be passed by its path, as in `with_state(State::tick)`.
        self.code.contains(&format!("{name}(")) || self.code.contains(&format!("{})", name.replace('.', "::")))
    }

    /// Returns true if `caller` calls this function, and this function takes both a closure and a lock.
    fn runs_closure_of(&self, caller: &Self, all: &[Self]) -> bool {
        self.head.contains("implFnOnce(&mut") && caller.calls(self) && self.begins_section(all)
    }

    /// Returns true if this function takes a lock, directly or through a `#[track_caller]` helper. Such helpers do not
    /// count themselves, because reports show their callers.
    fn begins_section(&self, all: &[Self]) -> bool {
        let mut helpers = all.iter().filter(|helper| helper.tracks_caller);
        !self.tracks_caller && (self.code.contains(".lock()") || helpers.any(|helper| self.calls(helper)))
    }
}

/// Returns the functions in `edited` that differ from `original`, plus their nearest callers that take a lock.
pub(super) fn faulty_functions(original: &[Function], edited: &[Function]) -> Vec<Function> {
    let is_changed = |at: &usize| original.iter().all(|known| known.code != edited[*at].code);
    let mut pending = Vec::from_iter((0..edited.len()).filter(is_changed));
    let mut faulty = BTreeSet::from_iter(pending.iter().copied());
    let mut visited = faulty.clone();
    while let Some(at) = pending.pop() {
        if edited[at].begins_section(edited) {
            faulty.insert(at);
        } else if let Some(runner) = edited.iter().position(|other| other.runs_closure_of(&edited[at], edited)) {
            faulty.extend([at, runner]);
        } else {
            let callers = (0..edited.len()).filter(|caller| edited[*caller].calls(&edited[at]));
            pending.extend(callers.filter(|caller| visited.insert(*caller)));
        }
    }
    faulty.into_iter().map(|at| edited[at].clone()).collect()
}

/// Returns true if the line `place`, as in `FILE:LINE`, is in a function that contains `edit`, or in the nearest caller
/// of one that takes a lock. `files` are the crate's sources with the edit applied.
pub fn is_in_faulty_function(files: &Files, edit: &str, place: &str) -> bool {
    let edited = functions_in(files);
    let edit = compact(edit);
    let original = Vec::from_iter(edited.iter().filter(|function| !function.code.contains(&edit)).cloned());
    points_to(place, &faulty_functions(&original, &edited))
}

/// Returns true if one function of `source` contains both lines.
pub(crate) fn in_same_function(source: &str, one: usize, other: usize) -> bool {
    declarations(source).iter().any(|function| function.lines.contains(&one) && function.lines.contains(&other))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "\
impl Raft {
    fn new() { 1 }
    fn merge(&self) {
        2
    }
    fn append(&self) { self.merge() }
    #[track_caller]
    fn with_state(&self) { self.state.lock() }
    fn handler(&self) { self.with_state(Raft::append) }
    fn serve(&self) { self.state.lock(); self.handler(); Vec::new() }
    fn on_reply(&self, run: impl FnOnce(&mut State)) { run(self.state.lock()) }
    fn ask(&self) { self.on_reply(|_| 3) }
}";

    #[test]
    fn a_function_ends_at_its_closing_brace_whatever_its_indentation() {
        let functions = Function::all_in("a.rs", "fn one() {\n    if so {\n}\n    //~if two() {\n  }\nfn two() {}");
        assert_eq!(Vec::from_iter(functions.into_iter().map(|function| function.lines)), [1..=5, 6..=6]);
    }

    #[test]
    fn an_edit_reaches_the_nearest_critical_sections() {
        let faulty = |old| {
            let edited = Function::all_in("a.rs", &SOURCE.replace(old, "0"));
            let faulty = faulty_functions(&Function::all_in("a.rs", SOURCE), &edited);
            Vec::from_iter(faulty.into_iter().map(|function| function.lines.into_inner()))
        };
        assert_eq!(faulty("1"), [(2, 2)]);
        assert_eq!(faulty("2"), [(3, 5), (9, 9)]);
        assert_eq!(faulty("3"), [(11, 11), (12, 12)]);
    }
}
