//! Parses the descriptions of the bugs that a handout or one of its steps mentions.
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
//!
//! A bug that only the handout mentions has a `Test` line instead of `Step` and `Quote`. It names a step or a graded
//! test. The handout's sentence is in the [inventory](super::Promise). Such a bug may edit the lab's
//! solutions instead of its skeleton, and is then tested in each of them.

use ::tests::check::{Class, CodeDefinition};

use super::habit::add_switch;
use crate::catalog::{Edit, header_parser};

/// A bug that a handout or a step mentions, and the edits that add it to a correct program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StepBug {
    /// The name of the switch that enables the bug.
    pub name: String,
    /// The name of the step or graded test that must detect the bug.
    pub test: String,
    /// The passage in the step's title or hints that mentions the bug. `None` if only the handout mentions it.
    pub quote: Option<String>,
    /// How the tests are expected to report the bug.
    pub detection: Detection,
    /// The edits that add the bug. Empty if an earlier entry already contains them, or if the bug is undetectable.
    pub edits: Vec<Edit>,
}

/// How the tests report a bug. This is the `Result` line in the bug's entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Detection {
    /// `failure`: a step fails on every seed, and a graded test on at least one of its seeds.
    Failure,
    /// `CODE in TEST TEST`: the edit is a harmless habit that fails no step, but each listed test warns about it. `CODE`
    /// alone stands for the entry's own test.
    Warning {
        /// The code of the warning.
        code: CodeDefinition,
        /// The tests that report the warning. One of them must be the entry's own.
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
    pub(crate) fn parse_all(text: &str) -> Result<Vec<Self>, String> {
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
        let (test, quote, result) = if entry.contains("\n# Test:") {
            let (_, [test, result]) = header_parser::parse(entry, name, ["Test:", "Result:"])?;
            (test, None, result)
        } else {
            let (_, [step, quote, result]) = header_parser::parse(entry, name, ["Step:", "Quote:", "Result:"])?;
            (step, Some(quote), result)
        };
        let detection = Detection::parse(&result, &test)?;
        let mut edits = Vec::new();
        if entry.lines().any(|line| !line.starts_with('#')) {
            edits = Edit::parse(entry, first_line)?;
            add_switch(&mut edits, name)?;
        }
        Ok(Self { name: name.to_owned(), test, quote, detection, edits })
    }
}

impl Detection {
    fn parse(text: &str, own_test: &str) -> Result<Self, String> {
        match text {
            "failure" => Ok(Self::Failure),
            _ if text.starts_with("nothing, since ") => Ok(Self::Nothing),
            _ => {
                let forms = "`Result:` must be `failure`, `CODE`, `CODE in TEST` or `nothing, since REASON`";
                let (name, tests) = text.split_once(" in ").unwrap_or((text, own_test));
                let code = CodeDefinition::find(name).filter(|code| code.class() == Class::Warning);
                let code = code.ok_or_else(|| format!("`{name}` is not the code of a warning; {forms}"))?;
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
        assert_eq!((&first.detection, first.quote.as_deref()), (&Detection::Failure, Some("and when")));
        std::assert_matches!(&second.detection, Detection::Warning { tests, .. } if tests == &["one_2a", "two_2a"]);
        assert_eq!((&*second.name, &*second.test, second.edits.len()), ("late", "step_two_2a", 0));
    }

    #[test]
    fn a_bug_of_the_handout_names_a_test_and_has_no_quote() {
        let text = "# late: a heartbeat is late\n# Test:   one_2a\n# Result: heartbeat-late\n";
        let [bug] = &StepBug::parse_all(text).unwrap()[..] else { panic!("there is one entry") };
        assert_eq!((&*bug.test, &bug.quote), ("one_2a", &None));
        std::assert_matches!(&bug.detection, Detection::Warning { tests, .. } if tests == &["one_2a"]);
    }

    #[test]
    fn a_malformed_entry_is_rejected_with_its_line() {
        for (from, to, error) in [
            ("Result: failure", "Result: nothing", "line 1: `nothing` is not the code of a warning; `Result:` must be"),
            ("HABIT", "true", "line 1: no edit checks `HABIT`"),
            ("heartbeat-late in", "two-leaders in", "line 9: `two-leaders` is not the code of a warning"),
            ("# Quote:  immediately\n", "", "line 9: the header is missing `Quote:`"),
        ] {
            let found = StepBug::parse_all(&TEXT.replacen(from, to, 1)).unwrap_err();
            assert!(found.contains(error), "{to:?}: {found}");
        }
    }
}
