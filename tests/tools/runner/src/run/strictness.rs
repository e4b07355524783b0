//! Parses and formats the setting that treats warnings as failures: `--strict`, `--strict=CODE` or `LAB_STRICT`.

use grading::check::{Class, CodeDefinition};
use grading::watch::Strictness;

/// The strictness value that marks a recorded run as continuing until harm occurs.
const UNTIL_HARM: &str = "harm";

/// Parses a strictness: `1` makes all warnings fail a run, `0` none, and the code of a warning only that one.
pub(crate) fn parse(text: &str) -> Result<Strictness, String> {
    match (text, CodeDefinition::find(text)) {
        ("1" | "true", _) => Ok(Strictness::Strict),
        ("" | "0" | "false", _) => Ok(Strictness::Lenient),
        (_, Some(code)) if code.class() == Class::Warning => Ok(Strictness::only(code)),
        (_, Some(code)) => Err(format!("`{code}` is not a warning; it always fails a run")),
        (_, None) => Err(format!("`{text}` is not valid; expected 1, 0 or a warning code such as `heartbeat-late`")),
    }
}

/// Parses the strictness in a recorded run's header, including the setting that continues a run until harm occurs.
/// [`parse`] rejects that setting, because a graded run must end at a violation.
pub(crate) fn parse_recorded(text: &str) -> Result<Strictness, String> {
    if text == UNTIL_HARM { Ok(Strictness::UntilHarm) } else { parse(text) }
}

/// Returns the text that [`parse_recorded`] parses as this strictness, or `None` for the default.
pub(crate) fn value(strictness: Strictness) -> Option<&'static str> {
    match strictness {
        Strictness::Lenient => None,
        Strictness::UntilHarm => Some(UNTIL_HARM),
        other => Some(other.fatal_code().map_or("1", CodeDefinition::name)),
    }
}

/// Returns the flag `--strict` or `--harm` for this strictness, with a leading space. It is empty for the default.
pub(crate) fn flag(strictness: Strictness) -> String {
    match strictness {
        Strictness::Lenient => String::new(),
        Strictness::UntilHarm => " --harm".to_owned(),
        other => other.fatal_code().map_or(" --strict".to_owned(), |code| format!(" --strict={code}")),
    }
}

/// Returns the suffix that distinguishes the `.run` file and the page of a run with this strictness, such as `-strict`.
pub(crate) fn suffix(strictness: Strictness) -> String {
    flag(strictness).replace(" --", "-").replace('=', "-")
}

pub(crate) fn from_environment() -> Result<Strictness, String> {
    parse(&std::env::var("LAB_STRICT").unwrap_or_default()).map_err(|error| format!("LAB_STRICT: {error}"))
}

#[cfg(test)]
mod tests {
    use grading::check::Code;

    use super::*;

    #[test]
    fn a_strictness_is_read_as_it_was_written() {
        for strictness in [Strictness::Lenient, Strictness::Strict, Strictness::Only(Code::HeartbeatLate)] {
            assert_eq!(parse(value(strictness).unwrap_or_default()), Ok(strictness));
        }
        assert!(parse("two-leaders").unwrap_err().contains("is not a warning"));
        let until_harm = value(Strictness::UntilHarm).unwrap();
        assert!(parse(until_harm).is_err() && parse_recorded(until_harm) == Ok(Strictness::UntilHarm));
        assert!(parse("late").unwrap_err().contains("expected 1, 0 or a warning code"));
    }
}
