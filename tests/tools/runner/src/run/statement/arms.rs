//! Finds the code that handles one variant of an enum that a thread has received from a channel.
//!
//! A handler that only updates the state has no effect whose stack could be recorded. However, the record has the
//! message's type and the position of its variant, and a crate usually has one `match` arm for that variant. Nothing is
//! found unless the enum and the arm are both unique in the crate.

use proc_macro2::{Delimiter, Ident, Spacing, TokenStream, TokenTree};

/// The tokens of a file or of a bracketed group in it, with the file's path.
type Sequence<'s> = (&'s str, Vec<TokenTree>);

/// Returns the place that handles the variant at `position` of the enum `type_name`. That is the function which its arm
/// calls first, or else the arm itself. `sources` has the path and the text of each file of the crate.
pub(super) fn handler(sources: &[(&str, String)], type_name: &str, position: usize) -> Option<String> {
    let mut sequences = Vec::new();
    for (path, text) in sources {
        add_sequences(path, text.parse().ok()?, &mut sequences);
    }
    let name = type_name.rsplit("::").next().filter(|_| !type_name.contains('<'))?;
    let variant = variant_at(&sequences, name, position)?;

    let arms = sequences.iter().flat_map(|(path, tokens)| arms_in(tokens).map(move |arm| (*path, arm)));
    let (path, Arm { pattern, body }) = only(arms.filter(|(_, arm)| names_variant(arm.pattern, name, &variant)))?;
    if pattern.iter().any(|token| is_word(token, "if")) {
        return None;
    }
    let function = first_callee(body).and_then(|callee| {
        let declarations =
            sequences.iter().flat_map(|(path, tokens)| after(tokens, "fn", &callee).map(move |rest| (*path, &rest[0])));
        only(declarations)
    });
    let (path, token) = function.unwrap_or((path, pattern.first()?));
    let start = token.span().start();
    Some(format!("{path}:{}:{}", start.line, start.column + 1))
}

fn add_sequences<'s>(path: &'s str, stream: TokenStream, sequences: &mut Vec<Sequence<'s>>) {
    let tokens = Vec::from_iter(stream);
    for token in &tokens {
        if let TokenTree::Group(group) = token {
            add_sequences(path, group.stream(), sequences);
        }
    }
    sequences.push((path, tokens));
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

fn is_word(token: &TokenTree, word: &str) -> bool {
    matches!(token, TokenTree::Ident(ident) if ident == word)
}

fn is_sign(token: &TokenTree, sign: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == sign)
}

fn block(token: &TokenTree) -> Option<Vec<TokenTree>> {
    let TokenTree::Group(group) = token else { return None };
    (group.delimiter() == Delimiter::Brace).then(|| group.stream().into_iter().collect())
}

/// For each declaration of `name` with this `keyword`, returns the tokens from the name on.
fn after<'t>(tokens: &'t [TokenTree], keyword: &str, name: &str) -> impl Iterator<Item = &'t [TokenTree]> {
    let is_declaration = move |at: &usize| is_word(&tokens[at - 1], keyword) && is_word(&tokens[*at], name);
    (1..tokens.len()).filter(is_declaration).map(|at| &tokens[at..])
}

/// Returns the name of the variant at `position`, unless discriminants or `cfg` attributes may change the positions.
fn variant_at(sequences: &[Sequence<'_>], name: &str, position: usize) -> Option<Ident> {
    let declaration = only(sequences.iter().flat_map(|(_, tokens)| after(tokens, "enum", name)))?;
    let variants = block(declaration.get(1)?)?;
    let is_conditional = |token: &TokenTree| token.to_string().starts_with("[cfg");
    if variants.iter().any(|token| is_sign(token, '=') || is_conditional(token)) {
        return None;
    }
    let variant = variants.split(|token| is_sign(token, ',')).nth(position)?;
    variant.iter().find_map(|token| if let TokenTree::Ident(name) = token { Some(name.clone()) } else { None })
}

/// An arm of a `match`.
struct Arm<'t> {
    /// The pattern, with any guard.
    pattern: &'t [TokenTree],
    body: &'t [TokenTree],
}

/// Returns the arms in `tokens`, if those are the inside of a `match`.
fn arms_in(mut tokens: &[TokenTree]) -> impl Iterator<Item = Arm<'_>> {
    let is_arrow = |pair: &[TokenTree]| {
        let is_joined = matches!(&pair[0], TokenTree::Punct(first) if first.spacing() == Spacing::Joint);
        is_joined && is_sign(&pair[0], '=') && is_sign(&pair[1], '>')
    };
    std::iter::from_fn(move || {
        let arrow = tokens.windows(2).position(is_arrow)?;
        let (pattern, rest) = (&tokens[..arrow], &tokens[arrow + 2..]);
        // A body that ends with a block needs no comma.
        let is_last = |token: &TokenTree| is_sign(token, ',') || block(token).is_some();
        let (body, others) = rest.split_at(rest.iter().position(is_last).map_or(rest.len(), |last| last + 1));
        tokens = others;
        Some(Arm { pattern: pattern.rsplit(|token| is_sign(token, ',')).next()?, body })
    })
}

/// Returns true if `pattern` contains the path `name::variant`.
fn names_variant(pattern: &[TokenTree], name: &str, variant: &Ident) -> bool {
    let is_path = |path: &[TokenTree]| is_word(&path[0], name) && is_word(&path[3], &variant.to_string());
    let is_inside = |token: &TokenTree| matches!(token, TokenTree::Group(group) if names_variant(&Vec::from_iter(group.stream()), name, variant));
    pattern.windows(4).any(is_path) || pattern.iter().any(is_inside)
}

/// Returns the name of the function that `body` begins with, as in `self.name(..)` or `let reply = name(..);`.
fn first_callee(body: &[TokenTree]) -> Option<String> {
    let statements = block(body.first()?).unwrap_or_else(|| body.to_vec());
    let first = statements.split(|token| is_sign(token, ';') || is_sign(token, ',')).next()?;
    let value =
        if is_word(first.first()?, "let") { first.splitn(2, |token| is_sign(token, '=')).nth(1)? } else { first };
    let call = match value {
        [receiver, dot, call @ ..] if is_word(receiver, "self") && is_sign(dot, '.') => call,
        call => call,
    };
    match call {
        [TokenTree::Ident(name), TokenTree::Group(group)] if group.delimiter() == Delimiter::Parenthesis => {
            Some(name.to_string())
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const EVENT: &str = "enum Event { /** A vote. */ Vote(Map<u8, u8>), Reply { term: u64 }, Tick }";

    /// Returns the handler of the variant at `position`, in a crate with these `arms`, each on a line from the second on.
    fn found(arms: &[&str], position: usize) -> Option<String> {
        let handle = format!("fn handle() {{ send(Event::Tick); match event {{\n{}\n}} }}", arms.join("\n"));
        let others = format!("{EVENT}\nfn vote() {{}}\nfn send() {{}}\nfn twice() {{}} fn twice() {{}}");
        handler(&[("a.rs", handle), ("b.rs", others)], "raft::events::Event", position)
    }

    #[test]
    fn the_function_that_an_arm_calls_first_is_the_handler() {
        for arm in [
            "Event::Reply { term } => self.vote(term, 1),",
            "Ok(Event::Reply { .. }) => { let reply = vote(1); send(reply); }",
            "Event::Tick | Event::Reply { .. } => vote()",
        ] {
            assert_eq!(found(&["Event::Vote(_) => if a { send() } else { send() }", arm], 1).unwrap(), "b.rs:2:4");
        }
    }

    #[test]
    fn the_arm_is_the_handler_if_its_first_call_is_not_certain() {
        for body in ["if ready { vote() }", "self.twice(),", "channel.send(1),", "_ = send(vote()),", "{}"] {
            assert_eq!(found(&[&format!("Event::Tick => {body}")], 2).unwrap(), "a.rs:2:1", "{body}");
        }
    }

    #[test]
    fn nothing_is_found_unless_one_arm_takes_every_such_message() {
        assert_eq!(found(&["Event::Vote(_) => vote(),", "_ => send(),"], 2), None);
        assert_eq!(found(&["Event::Tick if ready => vote(),"], 2), None);
        assert_eq!(found(&["Event::Vote(1) => vote(),", "Event::Vote(_) => send(),"], 0), None);
        for declaration in ["enum E { A = 1, B = 0 }", "enum E { #[cfg(test)] A, B }"] {
            let source = format!("{declaration} fn f() {{ match e {{ E::A => 1, E::B => 2 }} }}");
            assert_eq!(handler(&[("a.rs", source)], "E", 0), None);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(0), ..ProptestConfig::default() })]

        #[test]
        fn any_text_has_a_handler_inside_it_or_none(arms in "(Event::Tick| => |let |self|vote|\\(\\)|\\{\\}|[=,;. ]){0,12}") {
            let place = found(&[&arms], 2);
            prop_assert!(place.is_none_or(|place| place.starts_with("a.rs:2:") || place == "b.rs:2:4"));
        }
    }
}
