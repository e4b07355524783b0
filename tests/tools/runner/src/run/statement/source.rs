//! Classifies a source line that accesses a server's state through a lock guard, to tell whether it assigns a field.

use crate::run::outline::Outline;

/// The beginnings of the statements that can bind a reference.
const BINDINGS: [&str; 6] = ["let ", "if let ", "} else if let ", "while let ", "match ", "for "];
const BORROWS: [&str; 6] = ["= &mut ", "in &mut ", "match &mut ", "ref mut ", "_mut(", ".entry("];

/// What a line does with mutable access to the state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Access {
    /// The line assigns a field, or calls a function that does.
    Write,
    /// The line calls a function that may assign the field, either directly or through its result or a closure.
    WriteOrBorrow,
    /// The line borrows a field, which later lines assign.
    Borrow,
    /// The line exposes the whole state to code that could be anywhere, so it is less informative than the lock call.
    WholeState,
}

impl Access {
    /// Classifies the line of `source` with this number. Returns `None` if there is no such line.
    pub(super) fn at(source: &str, number: usize) -> Option<Self> {
        let row = number.checked_sub(1).filter(|row| *row < source.lines().count())?;
        let outline = Outline::of(source);
        let code = &statement_up_to(&outline, row);
        let function_rows = outline.function_start(row).into_iter().flat_map(|start| start..=row);
        let function = Vec::from_iter(function_rows.map(|row| outline.code(row))).join(" ");
        let signature = function.split('{').next()?;

        let lends_state = signature.contains("-> &mut ") || signature.contains("-> &'") && signature.contains(" mut ");
        if calls_parameter(code, signature) || lends_state && code.starts_with("&mut ") || reborrows_state(code) {
            return Some(Self::WholeState);
        }
        let is_binding = BINDINGS.iter().any(|start| code.starts_with(start));
        let is_borrow = BORROWS.iter().any(|word| code.contains(word)) || !code.contains('(');
        if is_binding && is_borrow || lends_state {
            return Some(Self::Borrow);
        }
        let has_closure = code.contains(", |") || code.contains("(|");
        Some(if is_binding || has_closure { Self::WriteOrBorrow } else { Self::Write })
    }
}

/// Returns the code at `row`, preceded by the earlier lines of the same statement.
fn statement_up_to(outline: &Outline, row: usize) -> String {
    let mut codes = (0..=row).rev().map(|row| outline.code(row));
    let last = codes.next();
    let earlier = codes.take_while(|code| !code.is_empty() && !code.ends_with([';', '{', '}', ',']));
    let mut parts = Vec::from_iter(last.into_iter().chain(earlier));
    parts.reverse();
    parts.join(" ")
}

/// Returns true if `code` calls a parameter of the function with this signature, as `with_state` calls its closure.
fn calls_parameter(code: &str, signature: &str) -> bool {
    let is_in_name = |letter: char| letter.is_alphanumeric() || letter == '_';
    code.match_indices('(').any(|(end, _)| {
        let callee = code[..end].rsplit(|letter| !is_in_name(letter) && letter != '.').next().unwrap_or_default();
        let mut declarations = signature.split(['(', ',']).map(|text| text.trim().trim_start_matches("mut "));
        declarations.any(|text| text.split_once(':').is_some_and(|(name, _)| name == callee))
    })
}

/// Returns true for a statement such as `let state = &mut *guard;`.
fn reborrows_state(code: &str) -> bool {
    let Some((_, value)) = code.trim_end_matches(';').rsplit_once("= ") else { return false };
    if value.starts_with('(') && value.contains("&mut *") {
        return true; // A tuple contains the reborrow.
    }
    let guard = value.strip_prefix("&mut ").or_else(|| value.strip_suffix(".deref_mut()"));
    guard.is_some_and(|guard| guard.starts_with('*') && guard.ends_with(')') || !guard.contains(['.', '[']))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn access(signature: &str, line: &str) -> Access {
        let end = match line {
            _ if line.ends_with("| {") => "})",
            _ if line.ends_with('{') => "}",
            _ => "",
        };
        let source = format!("impl Raft {{\n    {signature} {{\n        {line}\n{end}    }}\n}}");
        Access::at(&source, 2 + line.lines().count()).unwrap()
    }

    #[test]
    fn assignments_and_calls_are_writes() {
        for line in [
            "s.commit = last.index;",
            "s.log.truncate(index); // let t = &mut *s;",
            "step_down(&mut s, term);",
            "advance(&mut *s);",
            "s.peers.get_mut(&peer).unwrap().matched = last;",
            "s.learn(peer);",
        ] {
            assert_eq!(access("fn handle(&self, learn: impl FnOnce(&mut State))", line), Access::Write, "{line}");
        }
    }

    #[test]
    fn a_call_with_a_result_or_a_closure_may_only_lead_to_the_assignment() {
        for line in ["let won = s.count_vote(peer);", "let state = s.as_state();", "with(&mut s, |state| {"] {
            assert_eq!(access("fn handle(&self)", line), Access::WriteOrBorrow, "{line}");
        }
    }

    #[test]
    fn a_reference_to_a_field_is_a_borrow() {
        for line in [
            "let peer = &mut s.peers[id];",
            "if let Some(peer) = s.peers.get_mut(&id) {",
            "let Role::Leader { progress } = &mut s.role else { return };",
            "for peer in &mut s.peers {",
            "match s.role {",
        ] {
            assert_eq!(access("fn handle(&self)", line), Access::Borrow, "{line}");
        }
    }

    #[test]
    fn general_helpers_and_reborrows_have_the_whole_state() {
        for (signature, line) in [
            ("fn with_state<T>(&self, body: impl FnOnce(&mut State) -> T) -> T", "let result = body(&mut state);"),
            ("pub(crate) fn update<F>(&self, mut f: F) where F: FnMut(&mut State)", "f(&mut self.state.lock())"),
            ("fn deref_mut(&mut self) -> &mut State", "&mut self.0"),
            ("fn handle(&self)", "let s = &mut *guard;"),
            ("fn handle(&self)", "let s = &mut *self.state.lock();"),
            ("fn handle(&self)", "let State { log, commit, .. } = &mut *guard;"),
            ("fn handle(&self)", "let s: &mut State = &mut guard;"),
            ("fn handle(&self)", "let s = guard.deref_mut();"),
            ("fn handle(&self)", "let s =\n&mut *guard;"),
            ("fn handle(&self)", "let (s, end) = (&mut *guard, args.end());"),
        ] {
            assert_eq!(access(signature, line), Access::WholeState, "{line}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(0), ..ProptestConfig::default() })]

        #[test]
        fn every_line_of_any_text_has_a_class(source in "(fn |let |&mut |[é(){}=:;.*\r\n ]|//){0,40}", number in 0..9_usize) {
            prop_assert_eq!(Access::at(&source, number).is_some(), (1..=source.lines().count()).contains(&number));
        }
    }
}
