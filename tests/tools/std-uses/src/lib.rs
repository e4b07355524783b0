//! Finds the places where a crate uses OS randomness or std's locks, channels, clock, sleep, threads or hash order.
//!
//! On Linux, the tests intercept most of these calls at run time. Interception is unavailable on other systems,
//! however, and even on Linux a lock or channel goes undetected until a thread blocks on it. The tests therefore also
//! scan the student's sources. The scan operates on tokens, so it covers macro arguments and ignores comments and
//! strings.
//!
//! | File | Purpose |
//! |---|---|
//! | `tokens.rs` | Parses a crate's modules into a single token tree, excluding test-only code |
//! | `names.rs` | Resolves imports, aliases and globs |
//! | `calls.rs` | Finds uses of std's functions and locks |
//! | `access.rs` | Finds calls that the grader's sandbox blocks, so that `lab submit` can warn about them |
//! | `hash_types.rs`, `hash_order.rs` | Find hash tables and the code that depends on their order |
//!
//! This crate does no type checking. It tracks hash tables by the names of variables, fields and functions, so it loses
//! track of a table that passes through generic code.
//!
//! Boundary: this crate takes source text and returns source locations. It knows nothing about lab tests or reports.

mod access;
mod calls;
mod hash_order;
mod hash_types;
mod names;
#[cfg(test)]
mod tests;
mod tokens;

use serde::{Deserialize, Serialize};

pub use self::access::{Access, find_accesses};

/// A comment with this text exempts its line.
pub const ALLOW: &str = "lab: allow";

/// What a use takes from the machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Kind {
    /// `std::thread::sleep`.
    Sleep,
    /// A function of std that starts a thread.
    Thread,
    /// `Instant::now` or `SystemTime::now`.
    Clock,
    /// The order of the entries of a `HashMap` or a `HashSet`.
    HashOrder,
    /// Random numbers that the operating system has seeded.
    Random,
    /// A lock, a `Condvar` or a `Barrier` of std or of parking_lot, or std's `park`.
    Lock,
    /// A channel of std or of crossbeam.
    Channel,
}

/// One use of std in a source file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StdUse {
    /// What the code takes from the machine.
    pub kind: Kind,
    /// The path of the file, with slashes.
    pub file: String,
    /// The line, counted from 1.
    pub line: usize,
    /// The column, counted from 1.
    pub column: usize,
}

/// Returns the uses in the crate whose root is the file `lib`, sorted by kind and place, and at most one of a kind for
/// each line. `read` returns the text of a file. A file that is missing or is not Rust has no uses.
pub fn find(lib: &str, read: &dyn Fn(&str) -> Option<String>) -> Vec<StdUse> {
    find_kinds(lib, read, &|_| true)
}

/// Returns those uses of [`find`] that are locks or channels, which takes less time.
pub fn find_blocking(lib: &str, read: &dyn Fn(&str) -> Option<String>) -> Vec<StdUse> {
    find_kinds(lib, read, &|kind| matches!(kind, Kind::Lock | Kind::Channel))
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
