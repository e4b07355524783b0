//! Lists the places where a crate names an item of another crate.

use crate::names::Names;
use crate::tokens::{Place, Token, before, between, next, path, text};

/// The macros that use the syntax of a static to declare something else.
const STATIC_MACROS: [&str; 2] = ["thread_local", "lazy_static"];

/// A path in the code that refers to an item of another crate.
pub(crate) struct Mention<'a> {
    /// The item's full path, such as `std::thread::sleep`.
    pub(crate) item: String,
    /// True if the code may call the item.
    pub(crate) is_call: bool,
    pub(crate) place: Place,
    /// The declaration of the static that contains the path, starting at its name.
    pub(crate) in_static: Option<&'a [Token]>,
}

/// Returns the mentions in `tokens`, apart from those in imports.
pub(crate) fn mentions<'a>(tokens: &'a [Token], names: &Names<'_>) -> Vec<Mention<'a>> {
    let mut found = Vec::new();
    let mut at = 0;
    // The declaration of the latest static, and the index of its end.
    let mut latest_static = None;
    while let Some(token) = tokens.get(at) {
        if token.text == "use" {
            at = next(tokens, at, &[";"]);
            continue;
        }
        if token.text == "static" && before(tokens, at) != "'" {
            let end = next(tokens, at, &[";"]);
            latest_static = Some((between(tokens, at + 1, end), end));
        }
        let in_static = latest_static.filter(|(_, end)| at < *end).map(|(declaration, _)| declaration);

        let is_imitation = before(tokens, at) == "!" && STATIC_MACROS.contains(&text(tokens, at.wrapping_sub(2)));
        for inner in mentions(&token.inner, names) {
            let own_static = inner.in_static.filter(|_| !is_imitation);
            found.push(Mention { in_static: own_static.or(in_static), ..inner });
        }

        let (path, end) = path(tokens, at);
        if token.is_word() && ![".", "fn"].contains(&before(tokens, at)) {
            let item = item_of(path, &tokens[at], between(tokens, end, usize::MAX), names);
            found.extend(item.map(|(item, is_call)| Mention { item, is_call, place: token.place, in_static }));
        }
        // Do not treat a keyword as the start of a path, as in `return ::std::time::Instant::now()`.
        at = if token.is_word() && !is_keyword(&token.text) { end } else { at + 1 };
    }
    found
}

/// Returns the external item that `path` refers to, and whether it may be called. The path begins with the token
/// `first`, and the tokens `after` follow it.
fn item_of<'a>(mut path: Vec<&'a str>, first: &Token, after: &'a [Token], names: &Names<'_>) -> Option<(String, bool)> {
    // Handle the forms `UNIX_EPOCH.elapsed()` and `<Instant>::now()`.
    match (text(after, 0), text(after, 1)) {
        (".", "elapsed") => path.push("elapsed"),
        (">", "::") => path.push(text(after, 2)),
        _ => {}
    }
    let is_macro = text(after, 0) == "!";
    let is_call = path.len() > 1 || text(after, 0) == "(" || is_macro;
    // A single name that is not called may be a variable.
    if !is_call && !first.text.starts_with(char::is_uppercase) {
        return None;
    }
    match names.resolve(&path, first.scope) {
        item if item.contains("::") => Some((item, is_call)),
        name if is_macro && !name.is_empty() => Some((format!("{}::{name}", names.source_of_macros), true)),
        _ => None,
    }
}

/// Returns true for a keyword that can precede an expression.
pub(crate) fn is_keyword(word: &str) -> bool {
    ["break", "else", "if", "in", "match", "move", "mut", "return", "while"].contains(&word)
}
