//! Extracts the outcome of a client call from its `result` event.
//!
//! Events recorded by earlier releases have no `ending` field. For those, this module parses the `outcome` field, which
//! contains the outcome's `Debug` representation.

use labsim::record::Event;

/// Returns true if the clerk of a key-value service has returned an error.
pub(crate) fn is_error(result: &Event) -> bool {
    match (result.text_of("ending"), result.text_of("outcome")) {
        (Some(ending), _) => ending == "unknown",
        (None, outcome) => outcome.is_some_and(|outcome| outcome != "Done" && !outcome.starts_with("Value(")),
    }
}

/// Returns the value that a get has returned, in quotes.
pub(crate) fn quoted_value(result: &Event) -> Option<String> {
    if result.text_of("ending").is_some() {
        return result.text_of("returned").map(|value| format!("{value:?}"));
    }
    Some(result.text_of("outcome")?.strip_prefix("Value(Some(")?.strip_suffix("))")?.to_owned())
}

/// Returns the reply in the words of its lab, if `event` is the result of a call that is not a key-value clerk's.
pub(crate) fn reply_of_any_service(event: &Event) -> Option<&str> {
    let outcome = event.text_of("outcome").filter(|_| event.kind == "result" && event.field("ending").is_none())?;
    (outcome != "Done" && !outcome.starts_with("Value(")).then_some(outcome)
}
