//! Finds the places where a crate uses something that escapes the simulator, such as std's locks, clock or threads.
//!
//! On Linux, the tests intercept most of these calls at run time. Interception is unavailable on other systems,
//! however, and even on Linux a lock or channel goes undetected until a thread blocks on it, and a static or a
//! thread-local is never detected. The tests therefore also scan the student's sources. The scan operates on tokens, so
//! it covers macro arguments and ignores comments and strings.
//!
//! | File (in reading order) | Purpose |
//! |---|---|
//! | `table.rs` | Lists everything that escapes the simulator |
//! | `clippy.rs` | Formats that table as a `clippy.toml` |
//! | `tokens.rs` | Parses a crate's modules into a single token tree, excluding test-only code |
//! | `names.rs` | Resolves imports, aliases and globs |
//! | `mentions.rs` | Lists the paths that refer to other crates |
//! | `calls.rs` | Finds uses of the table's items |
//! | `access.rs` | Finds calls that the grader's sandbox blocks, so that `lab submit` can warn about them |
//! | `hash_types.rs`, `hash_order.rs` | Find hash tables and the code that depends on their order |
//!
//! This crate does no type checking. It tracks hash tables by the names of variables, fields and functions, so it loses
//! track of a table that passes through generic code. It also misses an atomic that a static holds inside one of the
//! crate's own types, unless the static's declaration names the atomic's type.
//!
//! Boundary: this crate takes source text and returns source locations. It knows nothing about lab tests or reports.

mod access;
mod calls;
mod clippy;
mod hash_order;
mod hash_types;
mod mentions;
mod names;
mod table;
#[cfg(test)]
mod tests;
mod tokens;

use serde::{Deserialize, Serialize};

pub use self::access::{Access, find_accesses};
pub use self::clippy::{CLIPPY_FILE, clippy_configuration};

/// Makes cargo rebuild this crate for each workspace that shares a build folder; see `.cargo/config.toml`.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");

/// A line that contains this text, usually in a comment, is not reported.
pub const ALLOW: &str = "lab: allow";

/// The kind of host facility that the code uses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Kind {
    /// `std::thread::sleep`.
    Sleep,
    /// A std function that spawns a thread.
    Thread,
    /// `Instant::now` or `SystemTime::now`.
    Clock,
    /// The order of the entries of a `HashMap` or a `HashSet`.
    HashOrder,
    /// Random numbers seeded by the operating system.
    Random,
    /// A lock or another blocking type from std or parking_lot, or std's `park`.
    Lock,
    /// A channel from std or crossbeam.
    Channel,
    /// A static whose value survives from one run to the next.
    Static,
    /// std's `thread_local!` or `thread::current`, which treat all simulated threads as one.
    ThreadLocal,
    /// `std::thread::yield_now`.
    Yield,
    /// The process ID, or the number of processors.
    Machine,
}

impl Kind {
    /// Returns true if, on Linux, the tests either simulate this facility or fail every run that uses it.
    pub fn is_intercepted(self) -> bool {
        matches!(self, Self::Sleep | Self::Thread | Self::Clock | Self::HashOrder | Self::Random)
    }
}

/// One use of std in a source file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct StdUse {
    /// The facility that is used.
    pub kind: Kind,
    /// The path of the file, with forward slashes.
    pub file: String,
    /// The line, counted from 1.
    pub line: usize,
    /// The column, counted from 1.
    pub column: usize,
}

/// Returns the uses in the crate whose root file is `lib`, sorted by kind and location, with at most one per kind and
/// line. `read` returns the text of a file. Files that are missing or cannot be tokenized are skipped.
pub fn find(lib: &str, read: &dyn Fn(&str) -> Option<String>) -> Vec<StdUse> {
    find_kinds(lib, read, &|_| true)
}

/// Like [`find`], but omits the kinds that Linux intercepts, which is faster.
pub fn find_unintercepted(lib: &str, read: &dyn Fn(&str) -> Option<String>) -> Vec<StdUse> {
    find_kinds(lib, read, &|kind| !kind.is_intercepted())
}

fn find_kinds(lib: &str, read: &dyn Fn(&str) -> Option<String>, is_wanted: &dyn Fn(Kind) -> bool) -> Vec<StdUse> {
    let tree = tokens::Tree::read(lib, read);
    let names = names::Names::of(&tree);
    let mut found = calls::find(&tree.tokens, &names);
    if is_wanted(Kind::HashOrder) {
        found.extend(hash_order::find(&tree.tokens, &names).into_iter().map(|place| (Kind::HashOrder, place)));
    }
    let mut uses = Vec::new();
    for (kind, place) in found.into_iter().filter(|(kind, _)| is_wanted(*kind)) {
        let (file, text) = &tree.files[place.file];
        if !text.lines().nth(place.line.saturating_sub(1)).is_some_and(|line| line.contains(ALLOW)) {
            uses.push(StdUse { kind, file: file.clone(), line: place.line, column: place.column });
        }
    }
    uses.sort();
    uses.dedup_by_key(|found| (found.kind, found.file.clone(), found.line));
    uses
}
