//! Decides where the probes of a file go.
//!
//! A probe is a call of `labsim::line_probes`. It is inserted as text and contains no newline, so every line keeps its
//! number. A probe must not change what is evaluated, in which order, or when a value is dropped. It may fail to
//! compile, because types are unknown here. Each one can therefore be left out.
//!
//! | File | Purpose |
//! |---|---|
//! | `statements.rs` | Probes functions, closures, statements and match arms |
//! | `expressions.rs` | Probes branches, loops, conditions and results |
//! | `writes.rs` | Probes assignments, struct literals, and calls that may change a place |
//! | `macros.rs` | Probes the arms of `select!` and the condition of `assert!` |
//! | `variables.rs` | Finds what a probe can read |
//! | `places.rs` | Writes the code with which a probe reads it |
//! | `definitions.rs` | Describes the types that the file defines |
//! | `tokens.rs` | Assigns the lines of the file to its steps |
//!
//! Constant and asynchronous code, and the bodies of other macros, get no probes.

mod definitions;
mod expressions;
mod macros;
mod places;
mod statements;
#[cfg(test)]
mod tests;
mod tokens;
mod variables;
mod writes;

use std::ops::Range;

use probed::protocol::{TypeDefinition, probe_number};
use proc_macro2::TokenStream;
use syn::spanned::Spanned;
use syn::visit::Visit;

pub(crate) use self::macros::{SelectArm, select_arms};
pub(crate) use self::places::name_of;
use self::places::{Reading, Variable};
use self::tokens::Tokens;
pub(crate) use self::variables::is_assignment;
pub(crate) use self::writes::is_changing;
use crate::forms::Forms;
use crate::probe::{Index, Kind, Probe, Role};

/// The module that the probes call.
const PROBES: &str = "::labsim::line_probes";

/// A change to the text. It belongs to a probe, and is left out along with it.
#[derive(Clone)]
pub(crate) struct Edit {
    /// The bytes that `text` replaces. Only the operator of a comparison is ever removed.
    pub(crate) replaced: Range<usize>,
    pub(crate) text: String,
    pub(crate) probe: Index,
}

pub(crate) struct Placed {
    pub(crate) probes: Vec<Probe>,
    pub(crate) types: Vec<TypeDefinition>,
    pub(crate) forms: Forms,
    /// The edits, in the order of the text.
    pub(crate) tokens: Vec<Range<usize>>,
    pub(crate) edits: Vec<Edit>,
    /// Each line without its indentation and its trailing comment.
    pub(crate) lines: Vec<String>,
}

/// Places the probes in `text`, which is the file with this `position`. Returns `None` if it cannot be parsed.
pub(crate) fn place(position: usize, text: &str) -> Option<Placed> {
    // The tokens must keep their positions, so a shebang becomes spaces.
    let has_shebang = text.strip_prefix("#!").is_some_and(|rest| !rest.trim_start().starts_with('['));
    let shebang = text.lines().next().filter(|_| has_shebang).unwrap_or_default();
    let code = " ".repeat(shebang.len()) + &text[shebang.len()..];
    let stream: TokenStream = code.parse().ok()?;
    let file: syn::File = syn::parse2(stream.clone()).ok()?;
    let tokens = Tokens::new(stream, text.lines().count());
    let mut inserter = Inserter { position, text, tokens, ..Inserter::default() };
    inserter.visit_file(&file);

    // The sort is stable, so edits at the same position stay nested as they were made.
    inserter.edits.sort_by_key(|edit| edit.replaced.start);
    let Inserter { tokens, probes, types, edits, .. } = inserter;
    Some(Placed {
        lines: tokens.trimmed_lines(text),
        tokens: tokens.all,
        forms: Forms::of(&file),
        probes,
        types,
        edits,
    })
}

/// Walks through a file in the order of its text.
#[derive(Default)]
struct Inserter<'t> {
    position: usize,
    text: &'t str,
    tokens: Tokens,
    probes: Vec<Probe>,
    types: Vec<TypeDefinition>,
    edits: Vec<Edit>,
    /// This is `None` outside the functions that get probes.
    scope: Option<Scope>,
    /// The variables that are in scope, the innermost last.
    variables: Vec<Variable>,
    /// The `cfg` attributes of the current statement. The statements that are inserted around it need them too.
    conditions: String,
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
        (index, probe_number(self.position, index))
    }

    fn insert(&mut self, position: usize, text: impl Into<String>, probe: Index) {
        self.edits.push(Edit { replaced: position..position, text: text.into(), probe });
    }

    /// Inserts a statement at `position` that reports a probe without values.
    fn report(&mut self, position: usize, kind: Kind, code: &Code) -> Index {
        let (probe, number) = self.add(kind, code);
        self.insert_statement(position, &format!("{PROBES}::ran({number})"), probe);
        probe
    }

    /// Inserts a statement at `position` that reports the values of `reading`, if there are any.
    fn report_values(&mut self, position: usize, role: Role, reading: Reading, code: &Code) {
        if let Some((probe, arguments)) = self.add_values(role, reading, code) {
            self.insert_statement(position, &format!("{PROBES}::values({arguments})"), probe);
        }
    }

    /// Adds a probe for the values of `reading`, if there are any. Returns its index, and the arguments that report them.
    fn add_values(&mut self, role: Role, reading: Reading, code: &Code) -> Option<(Index, String)> {
        let arguments = (!reading.values.is_empty()).then(|| reading.arguments())?;
        let (probe, number) = self.add(Kind::Values { role, values: reading.values }, code);
        Some((probe, format!("{number}, {arguments}")))
    }

    fn insert_statement(&mut self, position: usize, call: &str, probe: Index) {
        self.insert(position, format!(" {}{call}; ", self.conditions), probe);
    }

    /// Returns the location of `expression` without its attributes, which must stay in front of a probe around it.
    fn code_of(&self, expression: &impl Spanned) -> Code {
        let code = Code::of(expression);
        Code { bytes: self.tokens.after_attributes(code.bytes.start)..code.bytes.end, ..code }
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

    /// Returns the tokens of `code` as one line, without comments.
    fn one_line(&self, code: &Code) -> String {
        self.tokens.one_line(self.text, &code.bytes)
    }

    /// Calls `visit` for code that is nested one level deeper.
    fn nested(&mut self, visit: impl FnOnce(&mut Self)) {
        let outer = self.scope;
        self.scope = outer.map(|scope| Scope { nesting: scope.nesting + 1, ..scope });
        self.with_own_variables(visit);
        self.scope = outer;
    }

    /// Calls `visit` for code whose variables go out of scope afterward.
    fn with_own_variables(&mut self, visit: impl FnOnce(&mut Self)) {
        let outer = self.variables.len();
        visit(self);
        self.variables.truncate(outer);
    }
}
