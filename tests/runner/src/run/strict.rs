//! Strictness as it is written: `--strict`, `--strict=CODE`, and the variable `LAB_STRICT`.
//!
//! The log of findings in `grading` acts on it.

use grading::check::{Class, Code};
use grading::watch::Strictness;

/// Reads `1` for all warnings, `0` for none, or the code of a warning.
pub(crate) fn parse_strictness(text: &str) -> Result<Strictness, String> {
    match (text, Code::from_name(text)) {
        ("1" | "true", _) => Ok(Strictness::Strict),
        ("" | "0" | "false", _) => Ok(Strictness::Lenient),
        (_, Some(code)) if code.class() == Class::Warning => Ok(Strictness::Only(code)),
        (_, Some(code)) => Err(format!("`{code}` is no warning: it ends a run in any case")),
        (_, None) => Err(format!("`{text}` is neither 1, 0 nor the code of a warning, such as `heartbeat-late`")),
    }
}

/// The value that [`parse_strictness`] reads. None if no warning ends a run.
pub(crate) fn strict_value(strictness: Strictness) -> Option<&'static str> {
    match strictness {
        Strictness::Lenient => None,
        Strictness::Only(code) => Some(code.name()),
        _ => Some("1"),
    }
}

/// The flag that asks for this strictness, after a space. Empty if none is needed.
pub(crate) fn strict_flag(strictness: Strictness) -> String {
    match strictness {
        Strictness::Lenient => String::new(),
        Strictness::Only(code) => format!(" --strict={code}"),
        _ => " --strict".to_owned(),
    }
}

/// The strictness in `LAB_STRICT`.
pub(crate) fn strictness_from_environment() -> Result<Strictness, String> {
    parse_strictness(&std::env::var("LAB_STRICT").unwrap_or_default()).map_err(|error| format!("LAB_STRICT: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_strictness_is_read_as_it_was_written() {
        for strictness in [Strictness::Lenient, Strictness::Strict, Strictness::Only(Code::HeartbeatLate)] {
            assert_eq!(parse_strictness(strict_value(strictness).unwrap_or_default()), Ok(strictness));
        }
        assert!(parse_strictness("two-leaders").unwrap_err().contains("is no warning"));
        assert!(parse_strictness("late").unwrap_err().contains("neither 1, 0 nor the code"));
    }
}
