//! Finds where a crate uses std's locks, channels, clock, sleep, threads or hash order, or random numbers of the machine.
//!
//! On Linux the tests intercept most of these calls while they run. Other systems have no interception, and no system
//! notices a lock or a channel until a thread has to wait for it. So the tests read the student's sources too. The search
//! works on tokens, so it also sees the arguments of macros, and never comments or strings.
//!
//! | file | job |
//! |---|---|
//! | `tokens.rs` | reads the modules of a crate into one tree, without the code for its own tests |
//! | `names.rs` | follows imports, aliases and globs |
//! | `calls.rs` | finds calls and locks of std |
//! | `access.rs` | finds the calls that a grader's sandbox refuses, for `lab submit` |
//! | `hash_types.rs`, `hash_order.rs` | find the hash tables, and the places that depend on their order |
//!
//! There is no type checker here. A hash table is followed through the names of variables, fields and functions, and
//! is lost where it passes through generic code.
//!
//! Boundary: text in, places out. Knows no test and no report.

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
