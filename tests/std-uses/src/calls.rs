//! Finds the calls that reach the machine's clock, threads or random numbers.

use crate::Kind;
use crate::names::Names;
use crate::tokens::{Place, Token, before, next, path, text};

/// The items that the search looks for. A type alone does no harm, so only the functions that make a value are here.
pub(crate) const CALLS: [(&str, Kind); 30] = [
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
];

pub(crate) fn find(tokens: &[Token], names: &Names<'_>) -> Vec<(Kind, Place)> {
    let (mut found, mut at) = (Vec::new(), 0);
    while let Some(token) = tokens.get(at) {
        if token.text == "use" {
            at = next(tokens, at, &[";"]);
            continue;
        }
        found.extend(find(&token.inner, names));
        let (mut path, end) = path(tokens, at);
        // As in `UNIX_EPOCH.elapsed()` and `<Instant>::now()`.
        match (text(tokens, end), text(tokens, end + 1)) {
            (".", "elapsed") => path.push("elapsed"),
            (">", "::") => path.push(text(tokens, end + 2)),
            _ => {}
        }
        // A single name that is not called may be a variable.
        let is_item = path.len() > 1 || text(tokens, end) == "(";
        if token.is_word() && is_item && ![".", "fn"].contains(&before(tokens, at)) {
            let item = names.resolve(&path, token.scope);
            found.extend(CALLS.iter().find(|(call, _)| *call == item).map(|(_, kind)| (*kind, token.place)));
        }
        // A keyword is no part of the path after it, as in `return ::std::time::Instant::now()`.
        at = if token.is_word() && !is_keyword(&token.text) { end } else { at + 1 };
    }
    found
}

/// True for the keywords that an expression may follow.
pub(crate) fn is_keyword(word: &str) -> bool {
    ["break", "else", "if", "in", "match", "move", "mut", "return", "while"].contains(&word)
}
