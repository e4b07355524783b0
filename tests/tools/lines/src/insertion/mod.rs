//! Decides where the probes of a file go.
//!
//! A probe is a call of `labsim::line_probes`. It is inserted as text and contains no newline, so every line keeps its
//! number. A probe must not change what is evaluated, in which order, or when a value is dropped. It may fail to
//! compile, because types are unknown here. Each one can therefore be left out.
//!
//! | File | Purpose |
//! |---|---|
//! | `statements.rs` | Probes functions, closures, statements and match arms |
//! | `expressions.rs` | Probes branches, loops, conditions, assignments and results |
//! | `macros.rs` | Probes the arms of `select!` and the condition of `assert!` |
//! | `variables.rs` | Finds what a probe can read |
//! | `tokens.rs` | Assigns the lines of the file to its steps |
//!
//! Constant and asynchronous code, and the bodies of other macros, get no probes.

mod expressions;
mod macros;
mod statements;
#[cfg(test)]
mod tests;
mod tokens;
mod variables;

use std::ops::Range;

use proc_macro2::TokenStream;
use syn::spanned::Spanned;
use syn::visit::Visit;

use self::tokens::Tokens;
use crate::probe::{Index, Kind, Probe, Role};
use crate::source::number_of;

/// The module that the probes call.
const PROBES: &str = "::labsim::line_probes";

/// A change to the text. It belongs to a probe, and is left out along with it.
pub(crate) struct Edit {
    /// The bytes that `text` replaces. Only the operator of a comparison is ever removed.
    pub(crate) replaced: Range<usize>,
    pub(crate) text: String,
    pub(crate) probe: Index,
}

pub(crate) struct Placed {
    pub(crate) probes: Vec<Probe>,
    /// The edits, in the order of the text.
    pub(crate) edits: Vec<Edit>,
    /// Each line without its indentation and its trailing comment.
    pub(crate) lines: Vec<String>,
}

/// Places the probes in `text`, which is the file with this `position`. Returns `None` if it cannot be parsed.
pub(crate) fn place(position: usize, text: &str) -> Option<Placed> {
    let stream: TokenStream = text.parse().ok()?;
    let file: syn::File = syn::parse2(stream.clone()).ok()?;
    let tokens = Tokens::new(stream, text.lines().count());
    let mut inserter = Inserter { position, text, tokens, probes: Vec::new(), edits: Vec::new(), scope: None };
    inserter.visit_file(&file);

    // The sort is stable, so edits at the same position stay nested as they were made.
    inserter.edits.sort_by_key(|edit| edit.replaced.start);
    Some(Placed { lines: inserter.tokens.trimmed_lines(text), probes: inserter.probes, edits: inserter.edits })
}

/// Walks through a file in the order of its text.
struct Inserter<'t> {
    position: usize,
    text: &'t str,
    tokens: Tokens,
    probes: Vec<Probe>,
    edits: Vec<Edit>,
    /// This is `None` outside the functions that get probes.
    scope: Option<Scope>,
}

#[derive(Clone, Copy, Default)]
struct Scope {
    function: Index,
    callable: Index,
    nesting: usize,
    /// True if the callable is a function that returns a value.
    has_result: bool,
}

/// The location of some code.
#[derive(Clone)]
struct Code {
    bytes: Range<usize>,
    first_line: usize,
    last_line: usize,
}

impl Code {
    fn of(code: &impl Spanned) -> Self {
        let span = code.span();
        Self { bytes: span.byte_range(), first_line: span.start().line, last_line: span.end().line }
    }
}

impl Inserter<'_> {
    fn scope(&self) -> Scope {
        self.scope.unwrap_or_default()
    }

    /// Adds a probe about `code`. Returns its index, and the number with which the copy refers to it.
    fn add(&mut self, kind: Kind, code: &Code) -> (Index, u64) {
        let Scope { function, callable, nesting, .. } = self.scope();
        let line = self.tokens.first_line(&code.bytes).unwrap_or(code.first_line);
        let index = self.probes.len();
        self.probes.push(Probe { kind, line, callable, function, nesting, code: code.bytes.clone() });
        (index, number_of(self.position, index))
    }

    fn insert(&mut self, position: usize, text: impl Into<String>, probe: Index) {
        self.edits.push(Edit { replaced: position..position, text: text.into(), probe });
    }

    /// Inserts a statement at `position` that reports a probe without values.
    fn report(&mut self, position: usize, kind: Kind, code: &Code) -> Index {
        let (probe, number) = self.add(kind, code);
        self.insert(position, format!(" {PROBES}::ran({number}); "), probe);
        probe
    }

    /// Inserts a statement at `position` that reports the values of `places`, if there are any.
    fn report_values(&mut self, position: usize, role: Role, places: Vec<String>, code: &Code) {
        if !places.is_empty() {
            let reader = reader(&places);
            let (probe, number) = self.add(Kind::Values { role, labels: places }, code);
            self.insert(position, format!(" {PROBES}::values({number}, {reader}); "), probe);
        }
    }

    /// Gives the `step` the lines of its code that no step inside it has.
    fn claim_lines(&mut self, step: Index) {
        let Probe { kind, line, code, .. } = &mut self.probes[step];
        if let Kind::Step { lines, .. } = kind {
            *lines = self.tokens.claim(code);
            lines.retain(|other| other != line);
            lines.insert(0, *line);
        }
    }

    /// Returns the tokens of `code` as one line. Comments and the spaces around dots are removed.
    fn one_line(&self, code: &Code) -> String {
        let lines = self.text[code.bytes.clone()].lines().map(|line| line.split("//").next().unwrap_or(line).trim());
        Vec::from_iter(lines).join(" ").replace(" .", ".")
    }

    /// Calls `visit` for code that is nested one level deeper.
    fn nested(&mut self, visit: impl FnOnce(&mut Self)) {
        let outer = self.scope;
        self.scope = outer.map(|scope| Scope { nesting: scope.nesting + 1, ..scope });
        visit(self);
        self.scope = outer;
    }
}

/// Returns the text of a closure that passes each of `places` to a printer.
fn reader(places: &[impl AsRef<str>]) -> String {
    let prints = places.iter().map(|place| format!("{PROBES}::Value(&{}).print(__printer); ", place.as_ref()));
    format!("&|__printer| {{ {}}}", String::from_iter(prints))
}
