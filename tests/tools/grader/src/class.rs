//! Grades many hand-ins at a time, and leaves out those whose grades are in the journal already.

use std::collections::BTreeMap;
use std::fs;
use std::io::IsTerminal;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use starter::Files;

use crate::files::{self, at};
use crate::grade::{Assignment, Grade, PartGrade, points};
use crate::grader::{Grader, Searches};
use crate::hand_in::{Contents, Defect, HandIn, Identity};
use crate::interrupt::interrupted;
use crate::journal::{Entry, Journal, Limits};
use crate::status::Status;
use crate::student_report::SAVED_RUN;
use crate::workspace::is_source_of;
use crate::{results, student_report};

/// The folder that has a folder for each student, with the files that the student gets back.
pub(crate) const STUDENTS: &str = "students";
/// The time for one hand-in, unless the instructor names another.
pub(crate) const TIME_LIMIT_S: u32 = 1800;
pub(crate) const REPORT: &str = "report.txt";

/// The grading of a class, or of one shard of it.
pub(crate) struct Class<'a> {
    pub(crate) grader: &'a Grader,
    pub(crate) assignment: &'a Assignment,
    pub(crate) limits: Limits,
    pub(crate) out: &'a Path,
    /// The grades of earlier calls, by key.
    pub(crate) earlier: &'a BTreeMap<String, Entry>,
}

impl Class<'_> {
    /// Grades the hand-ins in `jobs` threads, and returns the grades in the order of their keys. After an interrupt, some
    /// grades are missing.
    ///
    /// # Errors
    ///
    /// If the results cannot be written, or the machine can grade nobody.
    pub(crate) fn grade_all(
        &self,
        hand_ins: &[HandIn],
        jobs: usize,
        journal: &mut Journal,
    ) -> Result<Vec<Grade>, String> {
        let bar = progress_bar(hand_ins.len());
        let (due, finished) = (Mutex::new(hand_ins.iter()), Mutex::new((journal, Vec::new())));
        let next = || due.lock().ok()?.next().filter(|_| interrupted().is_none());
        let work = || {
            while let Some(hand_in) = next() {
                bar.set_message(hand_in.identity.key.clone());
                let Some(entry) = self.entry(hand_in)? else { break };
                let (journal, grades) = &mut *finished.lock().expect("no thread panics under this lock");
                bar.inc(1);
                if self.earlier.get(&hand_in.identity.key) == Some(&entry) {
                    bar.reset_eta();
                } else {
                    journal.add(&entry)?;
                    self.log(&bar, &entry.grade);
                }
                grades.push(entry.grade);
            }
            Ok(())
        };
        // After an error, the other threads begin no further hand-in.
        let work = || work().inspect_err(|_: &String| due.lock().into_iter().for_each(|mut due| *due = [].iter()));
        let done = std::thread::scope(|scope| {
            let threads = Vec::from_iter((0..jobs.min(hand_ins.len())).map(|_| scope.spawn(work)));
            threads.into_iter().try_for_each(|thread| thread.join().expect("a panic is caught for each hand-in"))
        });
        bar.finish_and_clear();
        let (_, mut grades) = finished.into_inner().expect("no thread panics under this lock");
        grades.sort_by(|a, b| a.hand_in.key.cmp(&b.hand_in.key));
        done.map(|()| grades)
    }

    /// Says that a hand-in is graded, where there is no terminal for the progress bar.
    fn log(&self, bar: &ProgressBar, grade: &Grade) {
        if bar.is_hidden() {
            let (count, all) = (bar.position(), bar.length().unwrap_or_default());
            let total = points(self.assignment.tenths(grade));
            eprintln!("{count}/{all} {}: {total} points, {}", grade.hand_in.key, grade.status.words());
        }
    }

    /// Returns the entry of an earlier call if it still holds, and otherwise grades the hand-in. Returns `None` after an
    /// interrupt.
    fn entry(&self, hand_in: &HandIn) -> Result<Option<Entry>, String> {
        let identity = &hand_in.identity;
        // A library that reads archives may panic at what a student has made.
        let contents = catch_unwind(AssertUnwindSafe(|| self.grader.read(hand_in)));
        let unreadable =
            || Defect::new(Status::Damaged, "The submission could not be read.".to_owned(), "Ask for a new archive.");
        let contents = contents.unwrap_or_else(|_| Err(unreadable()));
        let (digest, folder) = (digest(&contents), self.out.join(STUDENTS).join(&identity.key));
        let crates = self.grader.graded_crates();
        let sources =
            contents.iter().flat_map(|contents| &contents.files).filter(|(path, _)| is_source_of(&crates, path));
        results::export_sources(
            self.out,
            &identity.key,
            &sources.map(|(path, bytes)| (path.clone(), bytes.clone())).collect(),
        )?;
        if let Some(earlier) = self.earlier.get(&identity.key)
            && (&earlier.digest, &earlier.grade.hand_in.name) == (&digest, &identity.name)
            && self.still_holds(earlier)
            && folder.join(REPORT).exists()
        {
            let grade = Grade { hand_in: identity.clone(), ..earlier.grade.clone() };
            return Ok(Some(Entry { grade, ..earlier.clone() }));
        }
        files::remove_folder(&folder)?;
        let graded = catch_unwind(AssertUnwindSafe(|| self.grade(identity, contents)));
        let (grade, returned) = match graded.unwrap_or_else(|_| Err("the grader panicked".to_owned())) {
            _ if interrupted().is_some() => return Ok(None),
            Ok(graded) => graded,
            Err(fault) => {
                self.grader.check_machine()?;
                self.without_result(identity, &fault)
            }
        };
        fs::create_dir_all(&folder).map_err(at(&folder))?;
        starter::write_over(&returned, &folder)?;
        Ok(Some(Entry { grade, digest, limits: self.limits, is_searched_for_refusals: true }))
    }

    /// Other limits, and a refusal of the sandbox, matter only to a grade that is short of full points.
    fn still_holds(&self, Entry { grade, limits, is_searched_for_refusals, .. }: &Entry) -> bool {
        let has_all =
            || self.assignment.parts.iter().zip(&grade.parts).all(|(part, earned)| earned.tenths == part.of * 10);
        !grade.needs_retry() && ((*limits == self.limits && *is_searched_for_refusals) || has_all())
    }

    /// Returns the grade of a hand-in, and the files that its student gets back.
    fn grade(&self, identity: &Identity, contents: Result<Contents, Defect>) -> Result<(Grade, Files), String> {
        let deadline = Instant::now() + Duration::from_secs(self.limits.time_s.into());
        let mut build = self.grader.build(contents, deadline)?;
        let mut grade = self.grader.grade(&mut build, identity.clone(), self.assignment, Searches::Made, deadline)?;
        let deadline = Instant::now() + 2 * student_report::STEP_TIME_MAX;
        let mut report = student_report::report(&mut build, self.assignment, &grade, deadline)?;
        let mut returned =
            build.program.as_mut().map_or(Ok(Files::new()), |program| student_report::page(program, &grade))?;
        grade.has_page = !returned.is_empty();
        grade.cpu_ms = build.cpu_ms();
        if returned.contains_key(Path::new(SAVED_RUN)) {
            report += &format!(
                "\nOpen run.html to explore this run. To use the replay command on that page,\n\
                     first copy {SAVED_RUN} into your workspace.\n"
            );
        }
        returned.insert(REPORT.into(), report.into_bytes());
        Ok((grade, returned))
    }

    fn without_result(&self, identity: &Identity, fault: &str) -> (Grade, Files) {
        let grade = Grade {
            hand_in: identity.clone(),
            status: Status::MachineFault,
            advice: Vec::new(),
            notes: vec![fault.split_whitespace().take(60).collect::<Vec<_>>().join(" ")],
            parts: self.assignment.parts.iter().map(PartGrade::not_run).collect(),
            mistakes: Vec::new(),
            has_page: false,
            cpu_ms: 0,
        };
        (
            grade,
            [(
                REPORT.into(),
                b"This submission has not been graded yet because of a problem with the grading machine.\n".to_vec(),
            )]
            .into(),
        )
    }
}

/// Returns a digest of all that a hand-in's grade depends on.
fn digest(contents: &Result<Contents, Defect>) -> String {
    match contents {
        Ok(Contents { files, notes, advice, .. }) => {
            let notes = advice.concat() + &notes.concat();
            files::digest(files) + &files::digest(&[("notes".into(), notes.into())].into())[..8]
        }
        Err(Defect { reason, advice, .. }) => {
            files::digest(&[("defect".into(), format!("{reason}{advice}").into())].into())
        }
    }
}

fn progress_bar(count: usize) -> ProgressBar {
    let bar = ProgressBar::new(count as u64);
    let style = ProgressStyle::with_template("{bar:30} {pos}/{len}  {elapsed} elapsed, {eta} left  {wide_msg}");
    bar.set_style(style.expect("the template is right").progress_chars("=> "));
    if std::io::stderr().is_terminal() {
        bar.enable_steady_tick(Duration::from_secs(1));
    }
    bar
}
