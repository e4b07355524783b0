//! Parses the descriptions of the bugs that the handout steps mention in their titles and hints.
//!
//! A file lists several bugs, separated by blank lines:
//!
//! ```text
//! # no-first-deadline: `new` does not start the election timer
//! # Step:   step_asks_for_votes_2a
//! # Quote:  Remember to set the first deadline
//! # Result: failure
//! in raft/skeleton/src/peer.rs
//! replace  state.restart_timer();
//! with     if !HABIT { state.restart_timer(); }
//! ```
//!
//! `Quote` is the passage in the step's title or hints that mentions the bug. [`Detection`] lists the possible values
//! of `Result`. As with habits, the edits are enabled at run time. If several steps mention the same bug, only the
//! first entry contains the edits.

use ::tests::check::{Class, CodeDefinition};

use super::habit::add_switch;
use crate::catalog::{Edit, header_parser};

/// A bug that a handout step mentions, and the edits that add it to a correct program.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct StepBug {
    /// The name of the switch that enables the bug.
    pub name: String,
    /// The name of the handout step that mentions the bug.
    pub step: String,
    /// The passage in the step's title or hints that mentions the bug.
    pub quote: String,
    /// How the tests are expected to report the bug.
    pub detection: Detection,
    /// The edits that add the bug. Empty if an earlier entry already contains them, or if the bug is undetectable.
    pub edits: Vec<Edit>,
}

/// How the tests report a bug that a step mentions. This is the `Result` line in the bug's entry.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Detection {
    /// `failure`: the step fails on every seed.
    Failure,
    /// `CODE in TEST TEST`: the edit is a harmless habit that fails no step, but each listed test warns about it.
    Warning {
        /// The code of the warning.
        code: CodeDefinition,
        /// The tests that report the warning. One of them must be the step.
        tests: Vec<String>,
    },
    /// `nothing, since REASON`: the bug has no effect in the step's situation, so the step cannot detect it.
    Nothing,
}

impl StepBug {
    /// Parses the bugs in the text of a file.
    ///
    /// # Errors
    ///
    /// If an entry is malformed. The error names the line on which the entry starts.
    pub fn parse_all(text: &str) -> Result<Vec<Self>, String> {
        let mut line = 1;
        let mut bugs = Vec::new();
        for entry in text.split("\n\n") {
            bugs.push(Self::parse(entry, line).map_err(|error| format!("the entry on line {line}: {error}"))?);
            line += entry.lines().count() + 1;
        }
        Ok(bugs)
    }

    fn parse(entry: &str, first_line: usize) -> Result<Self, String> {
        let name = entry.strip_prefix("# ").and_then(|rest| rest.split_once(": ")).map_or("NAME", |(name, _)| name);
        let (_, [step, quote, result]) = header_parser::parse(entry, name, ["Step:", "Quote:", "Result:"])?;
        let mut edits = Vec::new();
        if entry.lines().any(|line| !line.starts_with('#')) {
            edits = Edit::parse(entry, first_line)?;
            add_switch(&mut edits, name)?;
        }
        Ok(Self { name: name.to_owned(), step, quote, detection: Detection::parse(&result)?, edits })
    }
}

impl Detection {
    fn parse(text: &str) -> Result<Self, String> {
        match text {
            "failure" => Ok(Self::Failure),
            _ if text.starts_with("nothing, since ") => Ok(Self::Nothing),
            _ => {
                let forms = "`Result:` must be `failure`, `CODE in TEST` or `nothing, since REASON`";
                let (name, tests) = text.split_once(" in ").ok_or(forms)?;
                let code = CodeDefinition::find(name).filter(|code| code.class() == Class::Warning);
                let code = code.ok_or_else(|| format!("`{name}` is not the code of a warning"))?;
                Ok(Self::Warning { code, tests: tests.split_whitespace().map(str::to_owned).collect() })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
# late: a heartbeat is late
# Step:   step_one_2a
# Quote:  and when
# Result: failure
in a.rs
replace  now
with     if HABIT { later } else { now }

# late: a heartbeat is late
# Step:   step_two_2a
# Quote:  immediately
# Result: heartbeat-late in one_2a two_2a
";

    #[test]
    fn a_second_entry_reuses_the_edits_of_the_first() {
        let [first, second] = &StepBug::parse_all(TEXT).unwrap()[..] else { panic!("there are two entries") };
        assert_eq!(first.edits[0].with, r#"if crate::has_habit("late") { later } else { now }"#);
        assert_eq!((&first.detection, &*first.quote), (&Detection::Failure, "and when"));
        assert!(matches!(&second.detection, Detection::Warning { tests, .. } if tests == &["one_2a", "two_2a"]));
        assert_eq!((&*second.name, &*second.step, second.edits.len()), ("late", "step_two_2a", 0));
    }

    #[test]
    fn a_malformed_entry_is_rejected_with_its_line() {
        for (from, to, error) in [
            ("Result: failure", "Result: nothing", "line 1: `Result:` must be"),
            ("HABIT", "true", "line 1: no edit checks `HABIT`"),
            ("heartbeat-late in", "two-leaders in", "line 9: `two-leaders` is not the code of a warning"),
            ("# Quote:  immediately\n", "", "line 9: the header is missing `Quote:`"),
        ] {
            let found = StepBug::parse_all(&TEXT.replacen(from, to, 1)).unwrap_err();
            assert!(found.contains(error), "{to:?}: {found}");
        }
    }
}
