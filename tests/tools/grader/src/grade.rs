//! Defines [`Assignment`], which describes what is graded, and [`Grade`], which holds the result for one submission.
//! All grading output is generated from these types.
//!
//! Scores are stored in tenths of a point. Any string in a grade may come from a student, so it must be escaped
//! wherever it is displayed.

use plumbing::run_json::Class;
use serde::{Deserialize, Serialize};

use crate::status::Status;
use crate::submission::Identity;

/// What a whole class is graded on. Grades of different assignments cannot be joined.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Assignment {
    /// The graded parts, in the order of the course.
    pub(crate) parts: Vec<AssignedPart>,
    /// The seed with which each test begins. It is 0 for the public seeds.
    pub(crate) first_seed: u64,
    /// The number of seeds of each test, unless that is the number in `tests/course.toml`.
    pub(crate) seed_count: Option<u64>,
    /// The version of the tests, as `cargo lab --version` prints it.
    pub(crate) tests: String,
    /// The version of the compiler, as `rustc --version` prints it.
    pub(crate) toolchain: String,
    /// A digest of the grading workspace, with its points and the compiler.
    pub(crate) framework: String,
}

/// A part of the course that is graded.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct AssignedPart {
    /// The name, such as `2a`.
    pub(crate) name: String,
    pub(crate) title: String,
    /// The whole points that the part is worth.
    pub(crate) of: u64,
    /// False for an optional part that is graded beside other parts.
    pub(crate) is_in_total: bool,
}

/// The result of grading one submission.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Grade {
    #[serde(rename = "hand_in")]
    pub(crate) submission: Identity,
    pub(crate) status: Status,
    /// Sentences for the student and the instructor, each of one line. The first note explains a status other than `Graded`.
    pub(crate) notes: Vec<String>,
    /// Sentences that only the instructor reads, such as the next step.
    #[serde(default)]
    pub(crate) advice: Vec<String>,
    /// One result for each part of the assignment, in the same order.
    pub(crate) parts: Vec<PartGrade>,
    /// The distinct findings of the runs, the worst first.
    #[serde(rename = "mistakes")]
    pub(crate) findings: Vec<FindingSummary>,
    /// True if the student's folder has `run.html`, the page of the worst run, beside `report.txt`.
    pub(crate) has_page: bool,
    /// The CPU time of the build and the runs.
    pub(crate) cpu_ms: u64,
}

/// A submission's result for one part.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct PartGrade {
    pub(crate) name: String,
    /// The points after all deductions, in tenths.
    pub(crate) tenths: u64,
    pub(crate) has_safety_violation: bool,
    /// The number of runs in which no harm was found, if a safety rule is broken and the part is not limited.
    #[serde(default)]
    pub(crate) runs_without_harm: Option<u64>,
    /// True if the part's search for harm was cut short, so that the points may be too high.
    #[serde(default)]
    pub(crate) is_provisional: bool,
    /// Each test of the part. The list is empty if the part could not be run.
    pub(crate) tests: Vec<TestGrade>,
}

/// The runs of one test.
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
    /// The code of the finding, such as `heartbeat-late`, which `cargo lab explain` takes.
    pub(crate) code: String,
    pub(crate) class: Class,
    /// The id of the broken rule, such as `Leaders.4`.
    pub(crate) rule: Option<String>,
    /// The number of runs that have the finding.
    pub(crate) runs: u64,
    pub(crate) example: Example,
}

/// One run that shows a finding.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Example {
    /// The finding in one line.
    pub(crate) headline: String,
    /// The arguments of `cargo lab run` that repeat the run, such as `reelection_2a --seed 17`.
    pub(crate) arguments: Vec<String>,
}

impl Assignment {
    /// Returns the whole points of the parts that count towards the total.
    pub(crate) fn of(&self) -> u64 {
        self.parts.iter().filter(|part| part.is_in_total).map(|part| part.of).sum()
    }

    /// Returns the total of a grade, in tenths.
    pub(crate) fn tenths(&self, grade: &Grade) -> u64 {
        self.parts.iter().zip(&grade.parts).filter(|(part, _)| part.is_in_total).map(|(_, part)| part.tenths).sum()
    }

    /// Returns the value of `--seeds` that names the graded seeds.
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
    /// Returns true if a search for harm was cut short, so that the points may be too high.
    pub(crate) fn is_provisional(&self) -> bool {
        self.parts.iter().any(|part| part.is_provisional)
    }

    /// Returns true if the points are not final, and must not be imported.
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
            runs_without_harm: None,
            is_provisional: false,
            tests: Vec::new(),
        }
    }

    /// Returns a sentence describing the penalty for the part's safety violations, if there are any.
    pub(crate) fn safety_sentence(&self) -> Option<String> {
        let Some(runs) = self.runs_without_harm else {
            return self
                .has_safety_violation
                .then(|| "The score for this part is capped because of a safety violation.".to_owned());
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
    /// Returns the arguments of `lab` that repeat the run with the command `verb`.
    pub(crate) fn with_verb<'a>(&'a self, verb: &'a str) -> Vec<&'a str> {
        [verb].into_iter().chain(self.arguments.iter().map(String::as_str)).collect()
    }

    /// Returns the command with which a student repeats the run.
    pub(crate) fn command(&self) -> String {
        format!("cargo lab run {}", Vec::from_iter(self.arguments.iter().map(|word| shell_word(word))).join(" "))
    }
}

/// Quotes a word that comes from a submission's process, so that it stays one argument of a command.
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
