//! Grades a class's submissions in parallel, skipping any that already have an up-to-date grade in the journal.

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
use crate::interrupt::interrupted;
use crate::journal::{Entry, Journal, Limits};
use crate::status::Status;
use crate::student_report::SAVED_RUN;
use crate::submission::{Contents, Defect, Identity, Submission};
use crate::workspace::is_source_of;
use crate::{results, student_report};

/// The output folder that contains a subfolder of feedback files for each student.
pub(crate) const STUDENTS: &str = "students";
pub(crate) const TIME_LIMIT_S: u32 = 1800;
pub(crate) const REPORT: &str = "report.txt";

/// The settings for grading a class, or one shard of it.
pub(crate) struct Class<'a> {
    pub(crate) grader: &'a Grader,
    pub(crate) assignment: &'a Assignment,
    pub(crate) limits: Limits,
    pub(crate) out: &'a Path,
    /// The journal entries from earlier invocations, by submission key.
    pub(crate) earlier: &'a BTreeMap<String, Entry>,
}

impl Class<'_> {
    /// Grades the submissions on `jobs` threads, and returns the grades sorted by key. The list is incomplete if
    /// grading was interrupted.
    ///
    /// # Errors
    ///
    /// If the results cannot be written, or the machine is unable to grade any submission.
    pub(crate) fn grade_all(
        &self,
        submissions: &[Submission],
        jobs: usize,
        journal: &mut Journal,
    ) -> Result<Vec<Grade>, String> {
        let bar = progress_bar(submissions.len());
        let (due, finished) = (Mutex::new(submissions.iter()), Mutex::new((journal, Vec::new())));
        let next = || due.lock().ok()?.next().filter(|_| interrupted().is_none());
        let work = || {
            while let Some(submission) = next() {
                bar.set_message(submission.identity.key.clone());
                let Some(entry) = self.entry(submission)? else { break };
                let (journal, grades) = &mut *finished.lock().expect("no thread panics under this lock");
                bar.inc(1);
                if self.earlier.get(&submission.identity.key) == Some(&entry) {
                    bar.reset_eta();
                } else {
                    journal.add(&entry)?;
                    self.log(&bar, &entry.grade);
                }
                grades.push(entry.grade);
            }
            Ok(())
        };
        // After an error, empty the queue so that the other threads do not start any more submissions.
        let work = || work().inspect_err(|_: &String| due.lock().into_iter().for_each(|mut due| *due = [].iter()));
        let done = std::thread::scope(|scope| {
            let threads = Vec::from_iter((0..jobs.min(submissions.len())).map(|_| scope.spawn(work)));
            threads.into_iter().try_for_each(|thread| thread.join().expect("a panic is caught for each hand-in"))
        });
        bar.finish_and_clear();
        let (_, mut grades) = finished.into_inner().expect("no thread panics under this lock");
        grades.sort_by(|a, b| a.submission.key.cmp(&b.submission.key));
        done.map(|()| grades)
    }

    /// Logs that a submission has been graded, if there is no terminal to show the progress bar.
    fn log(&self, bar: &ProgressBar, grade: &Grade) {
        if bar.is_hidden() {
            let (count, all) = (bar.position(), bar.length().unwrap_or_default());
            let total = points(self.assignment.tenths(grade));
            eprintln!("{count}/{all} {}: {total} points, {}", grade.submission.key, grade.status.words());
        }
    }

    /// Returns the existing journal entry if it is still valid, and otherwise grades the submission. Returns `None` if
    /// interrupted.
    fn entry(&self, submission: &Submission) -> Result<Option<Entry>, String> {
        let identity = &submission.identity;
        let reader = self.grader.reader();
        let contents = reader.read(submission);
        let origin = Some(reader.origin(submission));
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
            && (&earlier.digest, &earlier.grade.submission.name) == (&digest, &identity.name)
            && self.still_holds(earlier)
            && folder.join(REPORT).exists()
        {
            let grade = Grade { submission: identity.clone(), ..earlier.grade.clone() };
            return Ok(Some(Entry { grade, origin, ..earlier.clone() }));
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
        Ok(Some(Entry { grade, digest, origin, limits: self.limits, was_checked_for_denials: true }))
    }

    /// Returns true if a journal entry can be reused. Changed limits and undetected sandbox denials matter only if the
    /// grade is below full points.
    fn still_holds(&self, Entry { grade, limits, was_checked_for_denials, .. }: &Entry) -> bool {
        let has_same_conditions = *limits == self.limits && *was_checked_for_denials;
        !grade.needs_retry() && (has_same_conditions || self.assignment.is_full(grade))
    }

    /// Returns a submission's grade and the feedback files for the student.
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
            submission: identity.clone(),
            status: Status::MachineFault,
            advice: Vec::new(),
            notes: vec![fault.split_whitespace().take(60).collect::<Vec<_>>().join(" ")],
            parts: self.assignment.parts.iter().map(PartGrade::not_run).collect(),
            findings: Vec::new(),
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

/// Returns a digest of the submission contents that affect its grade. It starts with the digest of the sources.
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
