//! Defines [`Assignment`], which describes what is graded, and [`Grade`], which holds the result for one submission.
//! All grading output is generated from these types.
//!
//! Scores are stored in tenths of a point. Any string in a grade may come from a student, so it must be escaped
//! wherever it is displayed.

use plumbing::run_json::Class;
use serde::{Deserialize, Serialize};

use crate::status::Status;
use crate::submission::Identity;

/// The parts, seeds and tests on which a class is graded. Grades from different assignments cannot be merged.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Assignment {
    /// The graded parts, in the order of the course.
    pub(crate) parts: Vec<AssignedPart>,
    /// The first seed of each test, which is 0 for the public seeds.
    pub(crate) first_seed: u64,
    /// The number of seeds per test, or `None` to use the counts in `tests/course.toml`.
    pub(crate) seed_count: Option<u64>,
    /// The version of the tests, as `cargo lab --version` prints it.
    pub(crate) tests: String,
    /// The version of the compiler, as `rustc --version` prints it.
    pub(crate) toolchain: String,
    /// A digest of the grading workspace (including its point values) and the compiler version.
    pub(crate) framework: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct AssignedPart {
    /// The name, such as `2a`.
    pub(crate) name: String,
    pub(crate) title: String,
    /// The part's maximum score, in whole points.
    pub(crate) of: u64,
    /// False for an optional part, unless all the graded parts are optional.
    pub(crate) is_in_total: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Grade {
    #[serde(rename = "hand_in")]
    pub(crate) submission: Identity,
    pub(crate) status: Status,
    /// One-line notes for the student and the instructor. If the status is not `Graded`, the first note explains why.
    pub(crate) notes: Vec<String>,
    /// Notes for the instructor only, such as what to do next.
    #[serde(default)]
    pub(crate) advice: Vec<String>,
    /// One result for each part of the assignment, in the same order.
    pub(crate) parts: Vec<PartGrade>,
    /// The distinct findings from all runs, most severe first.
    #[serde(rename = "mistakes")]
    pub(crate) findings: Vec<FindingSummary>,
    /// True if the student's folder contains `run.html`, which visualizes the worst run, in addition to `report.txt`.
    pub(crate) has_page: bool,
    /// The CPU time of the build and the runs.
    pub(crate) cpu_ms: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct PartGrade {
    pub(crate) name: String,
    /// The points after all deductions, in tenths.
    pub(crate) tenths: u64,
    pub(crate) has_safety_violation: bool,
    /// True if the cap for a safety violation has lowered the score.
    #[serde(default)]
    pub(crate) is_capped: bool,
    /// The number of runs searched without finding harm. Set if a safety rule was violated but the score is not capped.
    #[serde(default)]
    pub(crate) runs_without_harm: Option<u64>,
    /// True if the part's harm search did not finish, so the score may be too high.
    #[serde(default)]
    pub(crate) is_provisional: bool,
    /// The result of each test. The list is empty if the part could not be run.
    pub(crate) tests: Vec<TestGrade>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct TestGrade {
    pub(crate) name: String,
    pub(crate) passed: u64,
    pub(crate) failed: u64,
    /// The worst failure of the test, if a run has failed.
    pub(crate) failure: Option<Example>,
}

/// A finding, aggregated over all of a submission's runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct FindingSummary {
    /// The finding code, such as `heartbeat-late`, as accepted by `cargo lab explain`.
    pub(crate) code: String,
    pub(crate) class: Class,
    /// The id of the broken rule, such as `Leaders.4`.
    pub(crate) rule: Option<String>,
    /// The number of runs in which the finding occurred.
    pub(crate) runs: u64,
    pub(crate) example: Example,
}

/// One run that shows a finding.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Example {
    /// A one-line summary of the finding.
    pub(crate) headline: String,
    /// The arguments of `cargo lab run` that repeat the run, such as `reelection_2a --seed 17`.
    pub(crate) arguments: Vec<String>,
}

impl Assignment {
    /// Returns the maximum total score, in whole points.
    pub(crate) fn of(&self) -> u64 {
        self.parts.iter().filter(|part| part.is_in_total).map(|part| part.of).sum()
    }

    /// Returns the total of a grade, in tenths.
    pub(crate) fn tenths(&self, grade: &Grade) -> u64 {
        self.parts.iter().zip(&grade.parts).filter(|(part, _)| part.is_in_total).map(|(_, part)| part.tenths).sum()
    }

    /// Returns true if a grade has every point of every part.
    pub(crate) fn is_full(&self, grade: &Grade) -> bool {
        self.parts.iter().zip(&grade.parts).all(|(part, earned)| earned.tenths == part.of * 10)
    }

    /// Returns the `--seeds` value that selects the graded seeds.
    pub(crate) fn seeds(&self) -> String {
        let end = self.seed_count.map(|count| (self.first_seed + count).to_string());
        format!("{}..{}", self.first_seed, end.unwrap_or_default())
    }

    /// Returns the command with which a student repeats all graded runs.
    pub(crate) fn command(&self) -> String {
        let parts = Vec::from_iter(self.parts.iter().map(|part| part.name.as_str())).join(" ");
        format!("cargo lab run {parts} --seeds {}", self.seeds())
    }
}

impl Grade {
    /// Returns true if a harm search did not finish, so the score may be too high.
    pub(crate) fn is_provisional(&self) -> bool {
        self.parts.iter().any(|part| part.is_provisional)
    }

    /// Returns true if the score is not final, and so must not be imported into a gradebook.
    pub(crate) fn is_open(&self) -> bool {
        self.status.is_open() || self.is_provisional()
    }

    /// Returns true if the next `lab grade` has to grade the submission again, even if nothing has changed.
    pub(crate) fn needs_retry(&self) -> bool {
        self.status == Status::MachineFault || self.is_provisional()
    }
}

impl PartGrade {
    /// Returns the result of a part whose tests could not be run.
    pub(crate) fn not_run(part: &AssignedPart) -> Self {
        Self {
            name: part.name.clone(),
            tenths: 0,
            has_safety_violation: false,
            is_capped: false,
            runs_without_harm: None,
            is_provisional: false,
            tests: Vec::new(),
        }
    }

    /// Returns a sentence describing the penalty for the part's safety violations, if there are any.
    pub(crate) fn safety_sentence(&self) -> Option<String> {
        let Some(runs) = self.runs_without_harm else {
            let sentence = match self.is_capped {
                true => "The score for this part is capped because of a safety violation.",
                false => "The tests of this part found a safety violation.",
            };
            return self.has_safety_violation.then(|| sentence.to_owned());
        };
        let provisional = if self.is_provisional {
            " The search for harm did not finish, so this score is provisional. Repeat all graded runs to get the \
             final score."
        } else {
            ""
        };
        Some(format!("Points were deducted for breaking safety rules. No harm was found in {runs} runs.{provisional}"))
    }
}

impl Example {
    /// Returns the `lab` arguments that repeat the run with the subcommand `verb`, such as `replay`.
    pub(crate) fn with_verb<'a>(&'a self, verb: &'a str) -> Vec<&'a str> {
        [verb].into_iter().chain(self.arguments.iter().map(String::as_str)).collect()
    }

    /// Returns the command with which a student repeats the run.
    pub(crate) fn command(&self) -> String {
        format!("cargo lab run {}", Vec::from_iter(self.arguments.iter().map(|word| shell_word(word))).join(" "))
    }
}

/// Makes an untrusted word safe as one shell argument, by quoting it and replacing special characters with `?`.
pub(crate) fn shell_word(word: &str) -> String {
    let is_plain = |char: char| char.is_ascii_alphanumeric() || "-_=.".contains(char);
    if word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace(|char| !is_plain(char), "?"))
    }
}

/// Formats tenths of a point, such as `19.2`.
pub(crate) fn points(tenths: u64) -> String {
    format!("{}.{}", tenths / 10, tenths % 10)
}
