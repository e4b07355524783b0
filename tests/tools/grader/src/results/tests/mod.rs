//! Tests the grading output through the same interface that `lab grade` uses: [`ResultOptions`] and the two source
//! export functions.

mod feedback;
mod imports;
mod reports;
mod sheets;
mod similarity;
mod worksheets;

use std::fs;

use plumbing::run_json::Class;
use tempfile::TempDir;

use super::ResultOptions;
use crate::grade::{AssignedPart, Assignment, Example, FindingSummary, Grade, PartGrade, TestGrade};
use crate::status::Status;
use crate::submission::{Account, Identity, Submitter};

/// Text with markup, an escape sequence, a bidi override, and characters that XML forbids.
const HOSTILE: &str = "<script>alert(1)</script><b id=markup>\"&]]>\u{1b}[2J\u{9b}\u{202e}\0\u{ffff}\r\nx";

/// A folder of results, with the text for standard output.
struct Written {
    folder: TempDir,
    output: String,
}

impl Written {
    fn file(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap()
    }

    fn lines(&self, name: &str) -> Vec<String> {
        self.file(name).lines().map(String::from).collect()
    }

    #[track_caller]
    fn says(&self, words: &str) {
        assert!(self.output.contains(words), "{words:?} is not in:\n{}", self.output);
    }
}

/// Two parts that are worth 50 points together, and an optional part.
fn assignment() -> Assignment {
    let part = |name: &str, title: &str, of, is_in_total| AssignedPart {
        name: name.into(),
        title: title.into(),
        of,
        is_in_total,
    };
    Assignment {
        parts: vec![
            part("2a", "elections", 20, true),
            part("2b", "the log", 30, true),
            part("2e", "members", 10, false),
        ],
        first_seed: (1 << 60) + 1,
        seed_count: Some(10),
        tests: "lab 0.2.0".into(),
        toolchain: "rustc 1.89.0".into(),
        framework: "f00d".into(),
    }
}

/// Returns a grade with the given scores, in tenths. Each part has one test, which fails unless the score is full.
fn grade(name: &str, account: Account, tenths: [u64; 3]) -> Grade {
    let parts = assignment().parts.into_iter().zip(tenths).map(|(part, tenths)| {
        let (name, failed) = (format!("basic_{}", part.name), u64::from(tenths < 10 * part.of));
        let failure = (failed > 0).then(|| example("no leader in 5 s", &name));
        let tests = vec![TestGrade { name, passed: 10 - failed, failed, failure }];
        PartGrade {
            name: part.name,
            tenths,
            has_safety_violation: false,
            is_capped: false,
            runs_without_harm: None,
            is_provisional: false,
            tests,
        }
    });
    let key = name.to_lowercase().replace(|character: char| !character.is_alphanumeric(), "");
    Grade {
        submission: Identity::new(key, name.into(), account),
        status: Status::Graded,
        notes: Vec::new(),
        advice: Vec::new(),
        parts: parts.collect(),
        findings: Vec::new(),
        has_page: false,
        cpu_ms: 1234,
    }
}

fn not_run(name: &str, account: Account, status: Status, note: &str) -> Grade {
    let mut grade = Grade { status, notes: vec![note.into()], ..grade(name, account, [0; 3]) };
    grade.parts.iter_mut().for_each(|part| part.tests.clear());
    grade
}

/// Returns a grade that contains `text` in every field that a student can control.
fn grade_with_text(text: &str) -> Grade {
    let mut grade =
        Grade { status: Status::Hangs, notes: vec![text.into()], has_page: true, ..grade(text, Account::None, [5; 3]) };
    grade.submission.key = "mallory#é".into();
    grade.parts[0].tests[0].failure = Some(example(text, text));
    grade.findings = vec![FindingSummary { example: example(text, text), ..finding("panic", Class::Failure, None) }];
    grade
}

fn example(headline: &str, test: &str) -> Example {
    Example { headline: headline.into(), arguments: vec![test.into(), "--seed".into(), "1152921504606846979".into()] }
}

fn finding(code: &str, class: Class, rule: Option<&str>) -> FindingSummary {
    let example = example("S1 has sent S2 nothing for 412 ms, although it leads term 3", "basic_2a");
    FindingSummary { code: code.into(), class, rule: rule.map(String::from), runs: 2, example }
}

fn canvas(id: &str) -> Account {
    Account::Canvas { id: Some(id.into()) }
}

fn moodle(participant: &str) -> Account {
    Account::Moodle { participant: participant.into() }
}

fn gradescope(members: &[(&str, Option<&str>, Option<&str>)]) -> Account {
    let members = members.iter().map(|&(name, sid, email)| Submitter {
        name: name.into(),
        sid: sid.map(String::from),
        email: email.map(String::from),
    });
    Account::Gradescope { submitters: members.collect() }
}

/// Writes the results into a new folder. `sheet` is the contents of the `--sheet` file, whose grades are replaced.
fn try_write(grades: &[Grade], sheet: Option<&[u8]>, column: Option<&str>) -> Result<Written, String> {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sheet.csv");
    let sheet = sheet.map(|bytes| fs::write(&path, bytes).unwrap()).map(|()| path);
    let options =
        ResultOptions { sheet, column: column.map(String::from), replace_grades: true, ..ResultOptions::default() };
    options.check(folder.path())?;
    let output = options.write(folder.path(), &assignment(), grades).expect("the check has found every mistake");
    Ok(Written { folder, output })
}

fn write(grades: &[Grade]) -> Written {
    try_write(grades, None, None).unwrap()
}
