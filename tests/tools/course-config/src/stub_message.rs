//! Recognizes the panic message of a stub in the skeleton code.

use crate::progress::STUB_MARKER;

/// Returns the name of a part, such as `2A`, if `message` is the panic of one of its stubs.
pub fn part_of_stub(message: &str) -> Option<&str> {
    let part = message.split_once(STUB_MARKER)?.0.strip_suffix(": ")?.split_whitespace().next_back()?;
    part.chars().all(|char| char.is_ascii_uppercase() || char.is_ascii_digit()).then_some(part)
}
