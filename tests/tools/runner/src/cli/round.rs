//! Implements the hidden `lab round` subcommand, which runs one round of tests for `lab watch` or `lab next`.
//!
//! `guide::route` chooses the tests. This module runs them and reports the results using the messages defined in
//! `guide::message`.

mod earlier_failures;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::Read;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Args;
use course_config::Course;
use grading::check::CodeDefinition;
use grading::student::digest_of;
use grading::suites::{LabTest, Registry, check_course, points_digest};
use grading::watch::Strictness;
use guide::memory::{Grade, Memory, SkippedViolation};
use guide::message::{Message, Obstacle, PartState, Standing};
use guide::route::{self, Depth, Examiner, Failed, Stage};
use labsim::shared_sort;

use self::earlier_failures::EarlierFailures;
use super::obstacle::{obstacle, reached_stub};
use super::part_grade::{self, Tally};
use super::skipping::{self, Answer};
use super::{USAGE, print, processors, workspace};
use crate::debug::latest_failure;
use crate::report::{self, Style};
use crate::run::paths::lab_folder;
use crate::run::{
    FailFast, Job, Jobs, Pool, Report, Run, Saved, SeedRange, Setting, TestCase, known_failures, sources, strictness,
};

/// The number of seeds for each handout step at `Depth::Sample`. Each graded test gets one seed at that depth.
const SAMPLED_STEP_SEEDS: u64 = 2;
/// The interval between messages that report how many runs have passed.
const ACTIVITY_INTERVAL: Duration = Duration::from_millis(200);

/// Run the tests of one round of `watch` or `next` (internal)
#[derive(Args)]
pub(super) struct Round {
    part: Option<String>,
    /// Grade the part again, even if it is done
    #[arg(long)]
    reopen: bool,
    /// Skip this failing step or test, unless a search shows that the failure causes harm
    #[arg(long, value_name = "TEST")]
    pass_over: Option<String>,
    /// The seed of the failure to skip
    #[arg(long, default_value_t = 0)]
    seed: u64,
}

impl Round {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        check_course()?;
        if let Some(difference) = sources::difference() {
            send(&Message::Stale(difference.paths()));
            return Ok(ExitCode::from(USAGE));
        }
        // Exit when standard input closes, which means that the parent process has ended.
        std::thread::spawn(|| {
            let _ = std::io::stdin().read_to_end(&mut Vec::new());
            std::process::exit(USAGE.into());
        });
        let root = workspace()?;
        let (course, strictness) = (Course::read(&root)?, strictness::from_environment()?);
        let saved: Vec<Saved> = Saved::all().into_iter().collect::<Result<_, _>>()?;
        let earlier_failures = EarlierFailures::new(saved, registry, strictness);
        let stages = Vec::from_iter(registry.parts.iter().map(|part| Stage {
            evidence: earlier_failures.digest(part.name),
            ..stage(&course, part.name, strictness)
        }));
        let mut memory = Memory::at(&root.join(lab_folder()).join("progress.json"));
        self.part.iter().filter(|_| self.reopen).for_each(|part| memory.reopen(part));
        let mut tests = Tests {
            registry,
            course,
            root,
            strictness,
            earlier_failures,
            pool: Pool::new(&Setting::of(processors())),
            earlier_results: BTreeMap::new(),
            grading: None,
            skipped_violations: BTreeMap::new(),
            encountered_skips: Vec::new(),
            answer: None,
            step_warning: None,
        };
        if let Some(case) = self.pass_over.and_then(|name| TestCase::find(registry, &name)) {
            tests.skip_violation(case, self.seed, &mut memory)?;
        }
        tests.skipped_violations =
            registry.parts.iter().map(|part| (part.name, memory.skipped_violations(part.name))).collect();
        route::follow(&stages, self.part.as_deref(), &mut memory, &mut tests);
        Ok(ExitCode::SUCCESS)
    }
}

fn stage(course: &Course, name: &str, strictness: Strictness) -> Stage {
    let sources = sources::digest_of_part(course, name);
    // The course file is read at run time, so the sources do not include the seeds and points that it sets.
    let rules = digest_of(format!("{:?} {}", course.seeds, points_digest()).as_bytes());
    let digest = format!("{sources}-{rules:016x}{}", strictness::suffix(strictness));
    let is_bonus = course.part(name).is_some_and(|part| part.bonus);
    let page = course.part(name).map_or(String::new(), |part| part.page.clone());
    Stage { name: name.to_owned(), page, needs: course.needed_by(name), is_bonus, digest, evidence: String::new() }
}

fn send(message: &Message) {
    print(&(serde_json::to_string(message).expect("plain data is valid JSON") + "\n"));
}

/// The tests of the workspace, and the workers that run them.
struct Tests<'a> {
    registry: &'a Registry,
    course: Course,
    root: PathBuf,
    strictness: Strictness,
    earlier_failures: EarlierFailures,
    pool: Pool,
    /// The results of `earlier_result` so far, keyed by part name.
    earlier_results: BTreeMap<String, Option<Grade>>,
    /// The status that replaces the previous failure on the screen if grading takes longer than `ACTIVITY_INTERVAL`.
    grading: Option<Standing>,
    /// The violations that the student has skipped, keyed by part name.
    skipped_violations: BTreeMap<&'static str, Vec<SkippedViolation>>,
    /// The skipped violations that runs have encountered since the last call to `take_skipped_violations`.
    encountered_skips: Vec<SkippedViolation>,
    /// The response to show if the student has asked this round to skip a failure.
    answer: Option<String>,
    step_warning: Option<StepWarning>,
}

/// A warning from a passing handout step. The graded tests may report it too, but they run only after the last step.
struct StepWarning {
    code: CodeDefinition,
    job: Job,
}

impl StepWarning {
    fn of(run: &Run) -> Option<Self> {
        run.job.case.test.handout_step()?;
        Some(Self { code: run.warnings.first()?.definition(), job: run.job })
    }

    /// Returns a short note, or `None` if the other `notes` already show this warning.
    fn note(&self, notes: &[String]) -> Option<String> {
        let label = format!("warning[{}]", self.code);
        let is_new = !notes.iter().any(|note| note.starts_with(&label));
        is_new.then(|| format!("A step passes with {label}. See `cargo lab run {}`.", self.job))
    }
}

impl Tests<'_> {
    fn steps(&self, stage: &Stage) -> Vec<&'static LabTest> {
        self.registry.steps().map(|step| &step.test).filter(|test| test.part.name == stage.name).collect()
    }

    fn graded(&self, stage: &Stage) -> Vec<&'static LabTest> {
        self.registry.all().filter(|test| test.part.name == stage.name && test.unbegun_other_part().is_none()).collect()
    }

    /// Returns the part's result in an earlier `lab run`, if grading would give the same one now.
    fn earlier_result(&mut self, stage: &Stage) -> Option<Grade> {
        if !self.earlier_results.contains_key(&stage.name) {
            let result = part_grade::of_earlier_sweep(&self.graded(stage), self.strictness, self.registry);
            self.earlier_results.insert(stage.name.clone(), result);
        }
        self.earlier_results[&stage.name].clone()
    }

    fn skipped_in(&self, test: &LabTest) -> &[SkippedViolation] {
        self.skipped_violations.get(test.part.name).map_or(&[], Vec::as_slice)
    }

    /// Runs a harm search for a failing run. If no harm is found, records the violation in `memory` as skipped.
    fn skip_violation(&mut self, case: TestCase, seed: u64, memory: &mut Memory) -> Result<(), String> {
        let Err(failing) = self.run("the failed run again", vec![(case, seed)]) else { return Ok(()) };
        let told = Cell::new(None);
        let on_progress = |percent| {
            if told.replace(Some(percent)) != Some(percent) {
                send(&Message::Activity(format!("Searching for harm: {percent}%")));
            }
        };
        let budget = self.course.weights.harm_search_steps;
        let answer = skipping::examine(&failing.run.run, &mut self.pool, self.registry, budget, &on_progress)?;
        self.answer = Some(match answer {
            Answer::Rejected(reason) => reason,
            Answer::Granted(entry, runs) => {
                let answer = format!("Skipped `{}`: no harm was found in {runs} runs.", entry.code);
                memory.skip_violation(case.test.part.name, entry);
                answer
            }
        });
        Ok(())
    }

    /// Returns the report of the failure that follows the skipped violation in `failing`.
    fn later_failure(&mut self, failing: Report) -> Report {
        let job = Job { strictness: Strictness::UntilHarm, ..failing.run.job };
        let jobs = Jobs::new([(job.case, SeedRange::only(job.seed))], job.strictness);
        let mut later = None;
        let keep = |report: Report| {
            later = report.run.failure().is_some().then_some(report);
            ControlFlow::Break(())
        };
        // If no worker starts, fall back to the original report.
        let _ = self.pool.sweep(&jobs, &mut FailFast::default(), |_, _| {}, keep);
        later.unwrap_or(failing)
    }

    /// Executes the runs in order until one fails with a finding that the student has not skipped. All the runs belong
    /// to one part.
    fn run(&mut self, what: &str, runs: Vec<(TestCase, u64)>) -> Result<Grade, Failed<Box<Report>>> {
        let list = runs.first().map_or(Vec::new(), |(case, _)| self.skipped_in(case.test).to_vec());
        let ranges = runs.into_iter().map(|(case, seed)| (case, SeedRange::only(seed)));
        let mut jobs = Jobs::new(ranges, self.strictness);
        jobs.is_graded = !list.is_empty();
        let (mut passed, mut last, mut told) = (0, None, Instant::now());
        let mut tally = Tally::default();
        send(&Message::Activity(format!("Running {what}")));
        let mut grading = self.grading.take();
        let each = |report: Report| {
            let then_passes = report.run.continuation.as_ref().is_some_and(|continuation| continuation.passed);
            if let Some(entry) = skipping::covering(&list, &report.run).filter(|_| then_passes) {
                self.encountered_skips
                    .push(SkippedViolation { run: skipping::name_of(report.run.job), ..entry.clone() });
            } else if report.run.failure().is_some() || report.run.is_unknown() {
                last = Some(report);
                return ControlFlow::Break(());
            }
            passed += 1;
            self.step_warning = self.step_warning.take().or_else(|| StepWarning::of(&report.run));
            tally.count(&(&report.run).into());
            if told.elapsed() >= ACTIVITY_INTERVAL {
                told = Instant::now();
                grading.take().into_iter().for_each(|standing| send(&Message::Standing(Box::new(standing))));
                send(&Message::Activity(format!("Running {what}: {passed}/{} runs passed", jobs.len())));
            }
            ControlFlow::Continue(())
        };
        let fault = self.pool.sweep(&jobs, &mut FailFast::default(), |_, _| {}, each).err();
        let unknown = last.as_ref().filter(|last| last.run.is_unknown()).map(|last| last.run.remarks.join("\n"));
        if let Some(fault) = fault.or(unknown) {
            exit_without_verdict(&fault);
        }
        last.iter().for_each(known_failures::add);
        match last {
            None => Ok(tally.grade(self.registry)),
            Some(failing) if skipping::covering(&list, &failing.run).is_some() => {
                Err(failed(self.later_failure(failing)))
            }
            Some(failing) => Err(failed(failing)),
        }
    }
}

/// Ends the round, so that the guide records neither a pass nor a failure.
fn exit_without_verdict(fault: &str) -> ! {
    eprintln!("error: {fault}\nthis is a problem with the test framework or this machine; try again");
    std::process::exit(USAGE.into())
}

fn failed(report: Report) -> Failed<Box<Report>> {
    Failed { test: report.run.job.case.test.name.to_owned(), seed: report.run.job.seed, run: Box::new(report) }
}

impl Examiner for Tests<'_> {
    type Run = Box<Report>;

    /// A bonus part has no stubs, so it counts as started if its tests run by default. Any other part counts as started
    /// if its first step passes, or if its first test does not reach a stub.
    fn is_begun(&mut self, stage: &Stage) -> bool {
        let graded = self.graded(stage);
        if stage.is_bonus {
            return graded.iter().any(|test| test.is_expected());
        }
        let steps = self.steps(stage);
        let mut run = |test: Option<&&'static LabTest>| {
            let result = test.map(|test| self.run("the tests", vec![(TestCase::whole(test), 0)]));
            self.encountered_skips.clear(); // They do not belong to the part that is checked next.
            result
        };
        // Check a graded test too, because a first step that only inspects constants can fail without reaching a stub.
        matches!(run(steps.first()), Some(Ok(_)))
            || !matches!(run(graded.first()), Some(Err(failed)) if reached_stub(&failed.run))
    }

    fn has_grading(&mut self, stage: &Stage) -> bool {
        self.earlier_result(stage).is_some()
    }

    fn run_steps(&mut self, stage: &Stage, depth: Depth) -> Result<(), Failed<Box<Report>>> {
        let seeds = |step: &LabTest| if depth == Depth::Sample { SAMPLED_STEP_SEEDS } else { step.seeds() };
        let runs = self
            .steps(stage)
            .into_iter()
            .flat_map(|step| (0..seeds(step)).map(move |seed| (TestCase::whole(step), seed)));
        self.run(&format!("the steps for {}", stage.name.to_uppercase()), runs.collect()).map(drop)
    }

    fn run_tests(
        &mut self,
        stage: &Stage,
        depth: Depth,
        first: Option<(String, u64)>,
    ) -> Result<Grade, Failed<Box<Report>>> {
        let tests = self.graded(stage);
        let seeds = |test: &LabTest| if depth == Depth::Sample { 1 } else { test.seeds() };
        let cases = tests.iter().map(|test| TestCase::whole(test));
        let mut runs = Vec::from_iter(cases.flat_map(|case| (0..seeds(case.test)).map(move |seed| (case, seed))));
        // Most bugs show up with the first seed of some test, and the run that failed last time is the likeliest to
        // fail.
        shared_sort::by_key(&mut runs, |(case, seed)| {
            (first.as_ref().is_none_or(|first| (&*first.0, first.1) != (case.test.name, *seed)), *seed)
        });
        let known = self.known_failures(stage);
        self.repeat_seeds(&known)?;
        let grade = match (depth == Depth::Graded).then(|| self.earlier_result(stage)).flatten() {
            Some(grade) => {
                self.grading = None; // There is nothing to wait for.
                grade
            }
            None => self.run(&format!("the tests for {}", stage.name.to_uppercase()), runs)?,
        };
        self.replay_files(stage, known)?;
        Ok(grade)
    }

    fn take_skipped_violations(&mut self) -> Vec<SkippedViolation> {
        std::mem::take(&mut self.encountered_skips)
    }

    fn announce_grading(&mut self, parts: Vec<(String, PartState)>) {
        self.grading = Some(Standing { parts, is_grading: true, ..Standing::default() });
    }

    fn show(&mut self, parts: Vec<(String, PartState)>, mut notes: Vec<String>, failed: Option<Box<Report>>) {
        notes.splice(..0, self.answer.clone());
        notes.extend(self.step_warning.as_ref().and_then(|warning| warning.note(&notes)));
        let is_stored = std::mem::take(&mut self.earlier_failures.has_stored_failure);
        if is_stored {
            notes.push(earlier_failures::stored_note());
        }
        let warnings = report::std_use_warnings(Style::default());
        if !warnings.is_empty() {
            notes.push("Your code uses std where it should use labsim; see the warnings below.".to_owned());
        }
        let dependencies = report::dependency_warnings();
        if !dependencies.is_empty() {
            notes.push(
                "Your code depends on a crate that the grader does not provide; see the warnings below.".to_owned(),
            );
        }
        let standing = Standing { parts, notes, warnings: warnings + &dependencies, ..Standing::default() };
        let passable = failed
            .as_deref()
            .filter(|_| !is_stored)
            .and_then(|failing| skipping::offer(self.skipped_in(failing.run.job.case.test), failing));
        let show = |report: Option<&Report>| {
            report.into_iter().for_each(latest_failure::record);
            let obstacle = report.map(|report| Obstacle {
                passable: passable.clone(),
                ..obstacle(report, self.registry, &self.course, &self.root)
            });
            send(&Message::Standing(Box::new(Standing { obstacle, ..standing.clone() })));
        };
        let Some(failed) = failed.as_deref().filter(|failed| failed.saved.is_none() && !failed.run.stats.is_real)
        else {
            return show(failed.as_deref());
        };
        // Shrinking a graded test's run may take seconds, so show the unshrunk run in the meantime.
        if failed.run.job.case.test.handout_step().is_none() {
            show(Some(failed));
        }
        send(&Message::Activity("The test failed. Shrinking the run".to_owned()));
        show(Some(&Pool::new(&Setting::of(1)).investigate(failed.run.clone(), true, false)));
    }
}

#[cfg(test)]
mod tests {
    use grading::check::{Code, Finding};

    use super::*;

    #[test]
    fn the_warning_of_a_passing_step_is_shown_once() {
        let warned = |test| Run { warnings: vec![Finding::new(Code::RetryLate)], ..Run::sample(test, 3, None) };
        assert!(StepWarning::of(&warned("backup_2b")).is_none());
        let warning = StepWarning::of(&warned("step_backs_up_2b")).expect("the run is of a step");
        let note = "A step passes with warning[retry-late]. See `cargo lab run step_backs_up_2b --seed 3`.";
        assert_eq!(warning.note(&[]).as_deref(), Some(note));
        assert_eq!(
            warning.note(&[part_grade::warning_line(&report::WarningLine::of(&Finding::new(Code::RetryLate)))]),
            None
        );
    }

    #[test]
    fn a_stage_needs_what_its_needs_need() {
        let stage = |name| stage(&Course::default(), name, Strictness::Lenient);
        assert_eq!(stage("3a").needs, ["2d", "2c", "2b", "2a"]);
        assert!(stage("2a").needs.is_empty() && stage("2e").is_bonus && !stage("3a").is_bonus);
    }
}
