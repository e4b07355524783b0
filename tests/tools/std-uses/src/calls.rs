//! Finds uses of the real clock, OS threads, OS randomness, and locks that block OS threads.

use crate::Kind;
use crate::names::Names;
use crate::tokens::{Place, Token, before, next, path, text};

/// The functions whose calls are reported. Merely naming a type such as `Instant` is harmless.
pub(crate) const CALLS: [(&str, Kind); 42] = [
    ("std::thread::sleep", Kind::Sleep),
    ("std::thread::sleep_ms", Kind::Sleep),
    ("std::thread::spawn", Kind::Thread),
    ("std::thread::scope", Kind::Thread),
    ("std::thread::Builder::new", Kind::Thread),
    ("std::time::Instant::now", Kind::Clock),
    ("std::time::SystemTime::now", Kind::Clock),
    ("std::time::UNIX_EPOCH::elapsed", Kind::Clock),
    ("std::time::SystemTime::UNIX_EPOCH::elapsed", Kind::Clock),
    ("std::hash::RandomState::new", Kind::Random),
    ("std::hash::RandomState::default", Kind::Random),
    ("std::collections::hash_map::RandomState::new", Kind::Random),
    ("std::collections::hash_map::RandomState::default", Kind::Random),
    ("rand::rng", Kind::Random),
    ("rand::thread_rng", Kind::Random),
    ("rand::make_rng", Kind::Random),
    ("rand::random", Kind::Random),
    ("rand::random_bool", Kind::Random),
    ("rand::random_range", Kind::Random),
    ("rand::random_ratio", Kind::Random),
    ("rand::rngs::ThreadRng::default", Kind::Random),
    ("rand::rngs::StdRng::from_entropy", Kind::Random),
    ("rand::rngs::StdRng::from_os_rng", Kind::Random),
    ("rand::rngs::SmallRng::from_entropy", Kind::Random),
    ("rand::rngs::SmallRng::from_os_rng", Kind::Random),
    ("fastrand::Rng::new", Kind::Random),
    ("fastrand::f64", Kind::Random),
    ("fastrand::u32", Kind::Random),
    ("fastrand::u64", Kind::Random),
    ("fastrand::usize", Kind::Random),
    ("std::thread::park", Kind::Lock),
    ("std::thread::park_timeout", Kind::Lock),
    ("std::sync::mpsc::channel", Kind::Channel),
    ("std::sync::mpsc::sync_channel", Kind::Channel),
    ("crossbeam_channel::bounded", Kind::Channel),
    ("crossbeam_channel::unbounded", Kind::Channel),
    ("crossbeam_channel::after", Kind::Channel),
    ("crossbeam_channel::tick", Kind::Channel),
    ("crossbeam::channel::bounded", Kind::Channel),
    ("crossbeam::channel::unbounded", Kind::Channel),
    ("crossbeam::channel::after", Kind::Channel),
    ("crossbeam::channel::tick", Kind::Channel),
];

/// The lock types. Every mention is reported, because `#[derive(Default)]` creates a lock without an explicit call.
pub(crate) const LOCKS: [&str; 10] = [
    "std::sync::Mutex",
    "std::sync::RwLock",
    "std::sync::Condvar",
    "std::sync::Barrier",
    "parking_lot::Mutex",
    "parking_lot::FairMutex",
    "parking_lot::ReentrantMutex",
    "parking_lot::RwLock",
    "parking_lot::RecursiveRwLock",
    "parking_lot::Condvar",
];

pub(crate) fn find(tokens: &[Token], names: &Names<'_>) -> Vec<(Kind, Place)> {
    find_items(tokens, names, &|item, is_call| {
        let call = CALLS.iter().find(|(call, _)| is_call && *call == item).map(|(_, kind)| *kind);
        call.or(is_of_lock(item).then_some(Kind::Lock))
    })
}

/// Finds the external items that `kind_of` classifies. `kind_of` receives an item's path and whether it may be a call.
pub(crate) fn find_items<K>(
    tokens: &[Token],
    names: &Names<'_>,
    kind_of: &dyn Fn(&str, bool) -> Option<K>,
) -> Vec<(K, Place)> {
    let (mut found, mut at) = (Vec::new(), 0);
    while let Some(token) = tokens.get(at) {
        if token.text == "use" {
            at = next(tokens, at, &[";"]);
            continue;
        }
        found.extend(find_items(&token.inner, names, kind_of));
        let (mut path, end) = path(tokens, at);
        // Handle the forms `UNIX_EPOCH.elapsed()` and `<Instant>::now()`.
        match (text(tokens, end), text(tokens, end + 1)) {
            (".", "elapsed") => path.push("elapsed"),
            (">", "::") => path.push(text(tokens, end + 2)),
            _ => {}
        }
        // A single name that is not called may be a variable.
        let is_call = path.len() > 1 || text(tokens, end) == "(";
        let is_item = is_call || token.text.starts_with(char::is_uppercase);
        if token.is_word() && is_item && ![".", "fn"].contains(&before(tokens, at)) {
            let item = names.resolve(&path, token.scope);
            found.extend(kind_of(&item, is_call).map(|kind| (kind, token.place)));
        }
        // Do not treat a keyword as the start of a path, as in `return ::std::time::Instant::now()`.
        at = if token.is_word() && !is_keyword(&token.text) { end } else { at + 1 };
    }
    found
}

/// True if the path is a lock's type, or one of its functions.
fn is_of_lock(item: &str) -> bool {
    LOCKS.iter().any(|lock| item.strip_prefix(lock).is_some_and(|rest| rest.is_empty() || rest.starts_with("::")))
}

/// Returns true for a keyword that can precede an expression.
pub(crate) fn is_keyword(word: &str) -> bool {
    ["break", "else", "if", "in", "match", "move", "mut", "return", "while"].contains(&word)
}
