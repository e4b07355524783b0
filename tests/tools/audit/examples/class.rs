//! Generates submissions for a sample class, and checks the grade that `lab grade` gives each student.
//!
//! ```sh
//! cargo run -p course --example class -- make ../class
//! cargo lab grade ../class/* --parts 2a,2b,2c,2d --out ../grades
//! cargo run -p course --example class -- check ../grades
//! ```
//!
//! The first command writes `canvas.zip`, `moodle.zip`, `gradescope.zip` and folders.
//!
//! The submissions include correct implementations, bugs from the catalog, harmless habits, and broken archives. The
//! `many DIR N` subcommand creates a folder of N submissions for measuring how the grader scales.

use std::io::{Cursor, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use course::catalog::{self, Edit, make_edits};
use course::habits;
use serde_json::Value;
use starter::Files;
use zip::write::SimpleFileOptions;

/// The contents of a student's submission.
#[derive(Clone, Copy, Debug)]
enum Work {
    /// The sources in this folder of the repository.
    Correct(&'static str),
    /// The solution with this bug from the catalog.
    Bug(&'static str),
    /// The sample Raft in `HANDOUT`, with this habit switched on.
    Habit(&'static str),
    /// Code to insert into the sample Raft so that it hangs or does not compile, and the expected grading status.
    Edited(&'static str, &'static str),
    /// An archive that cannot be graded. The string is the expected grading status.
    Broken(&'static str),
}

use Work::{Broken, Bug, Correct, Edited, Habit};

const HANDOUT: &str = "tests/suites/raft/solutions/handout";
/// The first 30 students submit through Canvas. Moodle, Gradescope and plain files have three students each.
#[rustfmt::skip]
const CLASS: [(&str, Work); 39] = [
    ("Åsa Öberg", Correct("raft/src")), ("José Núñez", Correct(HANDOUT)), ("Zoë O'Neil", Correct("tests/suites/raft/solutions/actor")),
    ("李 明", Bug("01")), ("Björn Weiß", Bug("02")), ("Chloé Léger", Bug("03")), ("Dara Ní Bhriain", Bug("06")),
    ("Émile Roy", Bug("10")), ("Fatma Çelik", Bug("14")), ("Gül Şahin", Bug("16")), ("Hana Dvořák", Bug("19")),
    ("Inês João", Bug("26")), ("Jan Łuk", Bug("35")), ("Kai Müller", Bug("38")), ("Lena van der Berg", Bug("48")),
    ("Mị Nguyễn", Bug("52")), ("Noé Petit", Habit("batch-limit-ignored")), ("Olga Петрова", Habit("late-first-heartbeat")),
    ("Pål Sæther", Habit("commit-index-falls")), ("Quim Peña", Habit("pre-vote")), ("Rémi Blanc", Habit("role-before-term")),
    ("Sára Tóth", Habit("kill-wakes-nobody")), ("Tomás Gil", Edited("let wrong: u8 = ();", "does_not_compile")),
    ("Úna Walsh", Edited("unsafe { std::hint::assert_unchecked(true) };", "does_not_compile")),
    ("Věra Král", Edited("while ends.len() == 7 { std::hint::black_box(0); }", "hangs")),
    ("Wei Zhāng", Broken("empty")), ("Xènia Puig", Broken("damaged")), ("Yaël Cohen", Broken("too_large")),
    ("Žan Novak", Broken("refused")), ("Ayọ̀ Bello", Correct("raft/skeleton/src")),
    ("Bảo Trần", Correct(HANDOUT)), ("Céline du Pré", Bug("67")), ("Dénes Kovács", Broken("damaged")),
    ("Eòin Mac Leòid", Habit("stale-term-in-vote-reply")), ("=Frédérique Noël", Bug("55")), ("Göran Åkesson", Broken("empty")),
    ("Håkon Ødegård", Correct("tests/suites/raft/solutions/actor")), ("Iñaki Sáez", Bug("25")), ("Jürgen Groß", Broken("refused")),
];

fn main() -> ExitCode {
    let words = Vec::from_iter(std::env::args().skip(1));
    let done = match &Vec::from_iter(words.iter().map(String::as_str))[..] {
        ["make", folder] => starter::write_over(&class(), Path::new(folder)),
        ["many", folder, count] if count.parse::<usize>().is_ok() => {
            many(Path::new(folder), count.parse().unwrap_or(0))
        }
        ["check", folder] => check(Path::new(folder)),
        _ => Err("say `make DIR`, `many DIR N` or `check GRADES`".to_owned()),
    };
    runner::cli::finish(done.map(|()| ExitCode::SUCCESS))
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

fn catalog_bug(number: &str) -> catalog::Bug {
    catalog::load(&root()).unwrap().into_iter().find(|bug| bug.name.starts_with(number)).expect("the bank has it")
}

fn habit(name: &str) -> habits::Habit {
    habits::load(&root()).unwrap().into_iter().find(|habit| habit.name == name).expect("the habit exists")
}

impl Work {
    /// Returns the files of the student's workspace.
    fn files(self) -> Files {
        let (folder, edits) = match self {
            Correct(folder) => (folder, Vec::new()),
            Bug(number) => {
                let assertions =
                    Edit::parse(&std::fs::read_to_string(root().join(catalog::ASSERTIONS)).unwrap(), 1).unwrap();
                ("raft/src", assertions.into_iter().chain(catalog_bug(number).edits).collect())
            }
            Habit(name) => {
                let switched_on = |edit: Edit| Edit {
                    with: edit.with.replace(&format!("crate::has_habit({name:?})"), "true"),
                    ..edit
                };
                (HANDOUT, habit(name).edits.into_iter().map(switched_on).collect())
            }
            Edited(code, _) => {
                let replace = "let state = State::load(".to_owned();
                (HANDOUT, vec![Edit { file: format!("{HANDOUT}/lib.rs"), with: format!("{code}\n{replace}"), replace }])
            }
            Broken("empty") => return [("report.pdf".into(), b"%PDF".to_vec())].into(),
            Broken("too_large") => return [("raft/src/lib.rs".into(), vec![b' '; 100 << 20])].into(),
            Broken(_) => (HANDOUT, Vec::new()),
        };
        let mut files = starter::collect(&root(), [folder]).unwrap();
        make_edits(&mut files, &Vec::from_iter(edits.into_iter().filter(|edit| edit.file.starts_with(folder))))
            .unwrap();
        let moved =
            |(path, bytes): (PathBuf, _)| Some((Path::new("raft/src").join(path.strip_prefix(folder).ok()?), bytes));
        files.into_iter().filter_map(moved).collect()
    }

    fn archive(self) -> Vec<u8> {
        let mut files = self.files();
        files.extend(matches!(self, Broken("refused")).then(|| ("../../escaped.rs".into(), Vec::new())));
        let mut bytes = zip(&files);
        bytes.truncate(if matches!(self, Broken("damaged")) { bytes.len() / 2 } else { bytes.len() });
        bytes
    }

    /// Returns true if `grade`, an entry in `grades.json`, is the expected grade for this submission.
    fn deserves(self, grade: &Value) -> bool {
        let (status, points) = (&grade["status"], grade["points"].as_f64().unwrap_or(-1.0));
        let findings = || grade["mistakes"].as_array().into_iter().flatten();
        match self {
            Correct("raft/skeleton/src") => status == "graded" && points == 0.0,
            Correct(_) => status == "graded" && points == 100.0,
            Bug(number) => {
                let bug = catalog_bug(number);
                let is_named =
                    |found: &Value| bug.named_by.iter().any(|name| found["rule"] == **name || found["code"] == **name);
                points < 100.0 && findings().any(is_named) && !grade["page"].is_null()
            }
            Habit(name) => {
                let is_found = |code: &str| findings().any(|found| found["code"] == code);
                let named =
                    habit(name).findings.iter().all(|finding| !finding.is_required || is_found(finding.code.name()));
                status == "graded" && points >= 90.0 && named && findings().all(|found| found["class"] == "warning")
            }
            Edited(_, "hangs") => status == "hangs" && 0.0 < points && points < 100.0,
            Edited(_, deserved) | Broken(deserved) => status == deserved && points == 0.0,
        }
    }
}

fn zip(files: &Files) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (path, bytes) in files {
        archive.start_file(path.to_string_lossy(), SimpleFileOptions::default()).unwrap();
        archive.write_all(bytes).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

/// Formats a student's name as Canvas does in file names: last name first, in lowercase, without spaces or punctuation.
fn squeezed(name: &str) -> String {
    name.rsplit(' ').flat_map(str::chars).filter(|char| char.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

fn class() -> Files {
    let [mut canvas, mut moodle, mut gradescope, mut all] = [(); 4].map(|()| Files::new());
    let mut metadata = String::from("---\n");
    for (number, (name, work)) in (1001..).zip(CLASS) {
        match number - 1001 {
            0..30 => {
                _ = canvas.insert(format!("{}_{number}_77{number}_my lab.zip", squeezed(name)).into(), work.archive())
            }
            30..33 => {
                _ = moodle.insert(format!("{name}_{number}_assignsubmission_file/hand-in.zip").into(), work.archive())
            }
            33..36 => {
                let folder = PathBuf::from(format!("assignment_5_export/submission_{number}"));
                gradescope.extend(work.files().into_iter().map(|(path, bytes)| (folder.join(path), bytes)));
                metadata +=
                    &format!("submission_{number}:\n  :submitters:\n  - :name: {name:?}\n    :sid: '{number}'\n");
            }
            36 => all.extend(
                work.files().into_iter().map(|(path, bytes)| (Path::new("folders").join(name).join(path), bytes)),
            ),
            _ => _ = all.insert(format!("folders/{name}.zip").into(), work.archive()),
        }
    }
    gradescope.insert("assignment_5_export/submission_metadata.yml".into(), metadata.into_bytes());
    let downloads = [("canvas.zip", canvas), ("moodle.zip", moodle), ("gradescope.zip", gradescope)];
    all.extend(downloads.map(|(name, files)| (name.into(), zip(&files))));
    all
}

/// Writes a submission folder for each of `count` students, cycling through three small Raft implementations.
fn many(folder: &Path, count: usize) -> Result<(), String> {
    let works = [Correct(HANDOUT), Correct("raft/skeleton/src"), Habit("late-first-heartbeat")].map(Work::files);
    let mut students = (0..count).zip(works.iter().cycle());
    students.try_for_each(|(number, files)| starter::write_over(files, &folder.join(format!("student-{number:04}"))))
}

fn check(folder: &Path) -> Result<(), String> {
    let text = std::fs::read_to_string(folder.join("grades.json")).map_err(|error| error.to_string())?;
    let results: Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let (mut wrong, mut cpu_ms) = (0, Vec::new());
    for (name, work) in CLASS {
        let is_own = |grade: &&Value| grade["name"] == name || grade["name"] == squeezed(name);
        let grade = results["grades"].as_array().into_iter().flatten().find(is_own).unwrap_or(&Value::Null);
        let verdict = if work.deserves(grade) { "deserved" } else { "WRONG" };
        println!(
            "{verdict:<9}{:>6} {:>7} ms  {}  {work:?}",
            grade["points"].to_string(),
            grade["cpu_ms"].to_string(),
            grade["status"]
        );
        wrong += usize::from(verdict == "WRONG");
        cpu_ms.extend(grade["cpu_ms"].as_u64().filter(|_| grade["points"].as_f64() > Some(0.0)));
    }
    cpu_ms.sort_unstable();
    println!("median CPU time of the hand-ins with points: {} ms", cpu_ms.get(cpu_ms.len() / 2).unwrap_or(&0));
    if wrong == 0 { Ok(()) } else { Err(format!("{wrong} of {} grades are not as deserved", CLASS.len())) }
}
