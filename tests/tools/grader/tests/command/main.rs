//! End-to-end tests for `lab grade` and `lab report`.
//!
//! The tests that compile submissions are ignored by default, because the first one to run has to build the framework.
//! Use `make thorough` to run them. They share a build cache in `target/grader/cache`, or in `LAB_CACHE` if that
//! variable is set.

#![cfg(target_os = "linux")]

mod class;
mod deadlines;
mod entered_grades;
mod guards;
mod imports;
mod large_class;
mod regrading;
mod shards;
mod stored;
mod trust;

use std::fs;
use std::io::{Cursor, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use serde_json::{Value, json};
use starter::Files;
use tempfile::TempDir;

const JOURNAL: &str = "grades/shard-1-of-1.ndjson";
const CANVAS: &str = r#"{"platform":"canvas","id":"11"}"#;
const MOODLE: &str = r#"{"platform":"moodle","participant":"31"}"#;

/// These submissions are run only a few times, so compile time matters more than speed.
const QUICK_PROFILE: &str = "[profile.dev.package]\n\
    labsim = { opt-level = 1, codegen-units = 16 }\nraft.opt-level = 0\nkvraft.opt-level = 0\nsingle.opt-level = 0\n\
    shards.opt-level = 0\nreplica.opt-level = 0\nversioned.opt-level = 0\nshard-tests.opt-level = 0\ntests.opt-level = 0\n\
    testbed.opt-level = 1\nwatchers.opt-level = 1\ngrading.opt-level = 0\npage.opt-level = 0\nhistory-reader.opt-level = 0\n\
    linear.opt-level = 0\n";

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").canonicalize().unwrap()
}

fn cache() -> PathBuf {
    std::env::var_os("LAB_CACHE").map(PathBuf::from).unwrap_or_else(|| {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("../grader");
        static WRITTEN: std::sync::Once = std::sync::Once::new();
        let config = Files::from([(".cargo/config.toml".into(), QUICK_PROFILE.into())]);
        WRITTEN.call_once(|| starter::write_over(&config, &folder).unwrap());
        folder.join("cache")
    })
}

/// Returns the files in a repository folder, relocated to the `src` folder of a submitted crate.
fn sources(folder: &str, package: &str) -> Files {
    let files = starter::collect(&root().join(folder), [""]).unwrap();
    files.into_iter().map(|(path, bytes)| (Path::new(package).join("src").join(path), bytes)).collect()
}

/// Returns a correct Raft other than the reference solution.
fn correct() -> Files {
    sources("tests/suites/raft/solutions/handout", "raft")
}

/// Replaces the first occurrence of `old`, which must appear in exactly one of the files.
fn edited(mut files: Files, old: &str, new: &str) -> Files {
    let mut texts = files.values_mut().filter(|bytes| String::from_utf8_lossy(bytes).contains(old));
    let (Some(bytes), None) = (texts.next(), texts.next()) else { panic!("not in exactly one file: {old}") };
    *bytes = String::from_utf8_lossy(bytes).replacen(old, new, 1).into_bytes();
    files
}

/// Returns a correct Raft that executes `code` whenever a server starts.
fn starting_with(code: &str) -> Files {
    edited(correct(), "let state = State::load(", &format!("{code}\nlet state = State::load("))
}

fn zip(files: &Files) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (path, bytes) in files {
        zip.start_file(path.to_str().unwrap(), zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(bytes).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

/// Returns a finished journal in the format of the first release. `account` and `attachment` are JSON, and `digest`
/// identifies the sources of the only student, who has earned 10 of 20 points on secret seeds.
fn stored_journal(key: &str, account: &str, attachment: &str, digest: &str) -> String {
    format!(
        r#"{{"version":1}}
{{"header":{{"assignment":{{"parts":[{{"name":"2a","title":"elections","of":20,"is_in_total":true}}],"first_seed":7,"seed_count":null,"tests":"0.2.0","toolchain":"rustc","framework":"f"}},"shard":"1/1","class":["{key}"]}}}}
{{"entry":{{"grade":{{"hand_in":{{"key":"{key}","name":"ada","account":{account},"is_late":false,"attachment":{attachment}}},"status":"graded","notes":[],"parts":[{{"name":"2a","tenths":100,"has_safety_violation":false,"tests":[]}}],"mistakes":[],"has_page":false,"cpu_ms":1}},"digest":"{digest}","limits":{{"time_s":1800,"memory_mib":2048}}}}}}
"finished"
"#
    )
}

/// Returns a finished journal like [`stored_journal`] for a whole class. Each student has an identity, and tenths of a
/// point out of 20 points.
fn class_journal(students: impl Iterator<Item = (Value, u64)>) -> String {
    let template = stored_journal("", "null", "null", "d");
    let lines = Vec::from_iter(template.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));
    let [version, mut header, mut entry, finished] = lines.try_into().unwrap();
    let mut keys = Vec::new();
    let mut entries = String::new();
    for (identity, tenths) in students {
        keys.push(identity["key"].clone());
        entry["entry"]["grade"]["hand_in"] = identity;
        entry["entry"]["grade"]["parts"][0]["tenths"] = tenths.into();
        entries += &format!("{entry}\n");
    }
    header["header"]["class"] = keys.into();
    format!("{version}\n{header}\n{entries}{finished}\n")
}

/// An instructor's working folder, with the submissions in `class`.
struct Desk(TempDir);

impl Desk {
    fn new() -> Self {
        let desk = Self(tempfile::tempdir().unwrap());
        fs::create_dir(desk.path("tmp")).unwrap();
        desk
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn submission(&self, student: &str, files: &Files) {
        starter::write_over(files, &self.path("class").join(student)).unwrap();
    }

    fn write(&self, name: &str, contents: impl Into<Vec<u8>>) {
        starter::write_over(&[(name.into(), contents.into())].into(), self.0.path()).unwrap();
    }

    /// Returns every file in a folder, to show that a command has changed nothing.
    fn files(&self, folder: &str) -> Files {
        starter::collect(&self.path(folder), [""]).unwrap()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    fn command(&self, words: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_lab-grader"));
        command.args(words.split(' ')).current_dir(&self.0).env("TMPDIR", self.path("tmp"));
        if words.starts_with("grade") && !words.contains("--kit gradescope") && !words.contains("--cache") {
            command.arg("--cache").arg(cache());
        }
        command
    }

    /// Runs a command, asserts that it exits with `code`, and returns its standard error.
    fn run(&self, words: &str, code: i32) -> String {
        expect(self.command(words).output().unwrap(), code)
    }

    /// Runs a command that must succeed, and returns its standard output.
    fn output(&self, words: &str) -> String {
        let output = self.command(words).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        expect(output, 0);
        text
    }

    /// Returns a student's object in `grades/grades.json`.
    fn grade(&self, key: &str) -> Value {
        let all: Value = serde_json::from_str(&self.read("grades/grades.json")).unwrap();
        all["grades"].as_array().unwrap().iter().find(|grade| grade["key"] == key).unwrap().clone()
    }

    /// Checks a student's status and points, and that the student's report contains each of `texts`.
    #[track_caller]
    fn check(&self, key: &str, status: &str, points: f64, texts: &[&str]) {
        let (grade, report) = (self.grade(key), self.read(&format!("grades/students/{key}/report.txt")));
        assert!(grade["status"] == status && grade["points"] == points, "{grade:#}\n{report}");
        texts.iter().for_each(|text| assert!(report.contains(text), "no `{text}` in:\n{report}"));
    }
}

#[track_caller]
fn expect(output: Output, code: i32) -> String {
    let errors = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(code), "{}{errors}", String::from_utf8_lossy(&output.stdout));
    errors
}
