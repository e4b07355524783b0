//! Generates `grades.json`.
//!
//! Other programs rely on the JSON keys, so the keys are written out explicitly instead of being derived from the Rust
//! types. They are documented in `tests/docs/grading-results.md`.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use super::total;
use crate::grade::{Assignment, Example, Grade};
use crate::submission::Account;
use crate::timestamp;

pub(super) const FILE: &str = "grades.json";
const FORMAT: &str = "raftlab-grades";
const VERSION: u64 = 1;

pub(super) fn text(assignment: &Assignment, grades: &[Grade]) -> String {
    let parts = assignment
        .parts
        .iter()
        .map(|part| json!({ "name": part.name, "title": part.title, "of": part.of, "in_total": part.is_in_total }));
    let file = json!({
        "format": FORMAT,
        "version": VERSION,
        "assignment": {
            "parts": Value::from_iter(parts),
            "of": assignment.of(),
            // The seed is a string, because many JSON parsers round integers larger than 53 bits.
            "first_seed": assignment.first_seed.to_string(),
            "seed_count": assignment.seed_count,
            "public_seeds": assignment.first_seed == 0,
            "command": assignment.command(),
            "tests": assignment.tests,
            "toolchain": assignment.toolchain,
            "framework": assignment.framework,
        },
        "grades": Value::from_iter(grades.iter().map(|grade| of_grade(assignment, grade))),
    });
    format!("{file:#}\n")
}

/// Returns true if `folder` contains a `grades.json` written by the grader.
pub(super) fn is_in(folder: &Path) -> bool {
    fs::read_to_string(folder.join(FILE)).is_ok_and(|text| text.contains(&format!("\"format\": \"{FORMAT}\"")))
}

fn of_grade(assignment: &Assignment, grade: &Grade) -> Value {
    let total = total(assignment, grade);
    let decimal = |tenths: u64| tenths as f64 / 10.0;
    let parts = grade.parts.iter().map(|part| {
        let tests = part.tests.iter().map(|test| {
            let failure = test.failure.as_ref().map(of_example);
            json!({ "name": test.name, "passed": test.passed, "failed": test.failed, "failure": failure })
        });
        json!({
            "name": part.name,
            "points": total.map(|_| decimal(part.tenths)),
            "safety_violation": part.has_safety_violation,
            "runs_without_harm": part.runs_without_harm,
            "provisional": part.is_provisional,
            "tests": Value::from_iter(tests),
        })
    });
    let findings = grade.findings.iter().map(|finding| {
        json!({
            "code": finding.code,
            "class": finding.class,
            "rule": finding.rule,
            "runs": finding.runs,
            "example": of_example(&finding.example),
        })
    });
    let key = &grade.submission.key;
    json!({
        "key": key,
        "name": grade.submission.name,
        "account": of_account(&grade.submission.account),
        "late": grade.submission.is_late == Some(true),
        "late_known": grade.submission.is_late.is_some(),
        "submitted": grade.submission.submitted_at.map(timestamp::format),
        "open": grade.is_open(),
        "status": grade.status,
        "notes": grade.notes,
        "points": total.map(decimal),
        "parts": Value::from_iter(parts),
        "mistakes": Value::from_iter(findings),
        "report": format!("students/{key}/report.txt"),
        "page": grade.has_page.then(|| format!("students/{key}/run.html")),
        "cpu_ms": grade.cpu_ms,
    })
}

fn of_account(account: &Account) -> Value {
    match account {
        Account::None => Value::Null,
        Account::Canvas { id } => json!({ "platform": "canvas", "id": id }),
        Account::Moodle { participant } => json!({ "platform": "moodle", "id": participant }),
        Account::Gradescope { submitters } => {
            let submitters =
                submitters.iter().map(|one| json!({ "name": one.name, "sid": one.sid, "email": one.email }));
            json!({ "platform": "gradescope", "submitters": Value::from_iter(submitters) })
        }
    }
}

fn of_example(example: &Example) -> Value {
    json!({ "headline": example.headline, "command": example.command() })
}
