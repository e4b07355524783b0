//! Implements `lab run --harm`, which searches for a run in which a safety violation causes observable damage, such as
//! a lost command.

use std::process::ExitCode;

use grading::check::Code;
use grading::suites::Registry;
use grading::watch::Strictness;

use super::{exit_code, print, progress_bar};
use crate::debug::latest_failure;
use crate::report::{Style, harm_line, harm_report};
use crate::run::sources::quoted_path;
use crate::run::{
    HarmSearch, HarmSearcher, Job, Pool, Report, Saved, SeedRange, Setting, TestCase, interrupted, known_failures,
};
use crate::worker;

/// The runs in which `lab run --harm` looks for a first violation.
pub(super) enum NamedRuns {
    /// Tests, with the seeds that the command line names, or else with the seeds of a graded run.
    Tests(Vec<TestCase>, Option<SeedRange>),
    File(Job, Box<Saved>),
}

pub(super) struct HarmOptions {
    pub(super) setting: Setting,
    /// The budget of the search, in simulator operations.
    pub(super) operations: u64,
    pub(super) shrinks: bool,
    pub(super) json: bool,
    pub(super) style: Style,
}

/// Searches for harm, prints the result, and returns the exit code of the first violation.
pub(super) fn show_harm(named: &NamedRuns, registry: &Registry, options: &HarmOptions) -> Result<ExitCode, String> {
    let (mut pool, bar) = (worker::pool(&options.setting), progress_bar(100));
    let on_progress = |search: &HarmSearch| {
        bar.set_position((search.steps / (options.operations / 100).max(1)).min(100));
        let goal = search
            .violation
            .as_ref()
            .map_or("a violation".to_owned(), |it| format!("harm caused by {}", it.definition()));
        bar.set_message(format!("looking for {goal}; {} runs", search.all_runs()));
    };
    let mut searcher = HarmSearcher::new(&mut pool, registry, options.operations, &on_progress);
    match named {
        NamedRuns::Tests(cases, seeds) => searcher.find_violation(cases, *seeds)?,
        NamedRuns::File(job, saved) => searcher.replay(*job, saved)?,
    }
    if let Some(violation) = searcher.violation().filter(|violation| violation.code == Code::Registered) {
        bar.finish_and_clear();
        return Err(format!(
            "`{}` is a lab-specific code, but --harm supports only Raft's rules; run without --harm",
            violation.definition()
        ));
    }
    let search = searcher.finish(options.shrinks)?;
    let cause = (!options.json && search.violation.is_some())
        .then(|| cause(&search, named, &mut pool, options.shrinks))
        .flatten();
    bar.finish_and_clear();
    if let Some(code) = interrupted() {
        eprintln!("interrupted; run the same command to restart the search");
        return Ok(ExitCode::from(code));
    }
    let other_failure = search.other_failure.clone().map(Report::from);
    let reported = cause.as_ref().or(search.harmful.as_ref()).or(other_failure.as_ref());
    reported.into_iter().for_each(latest_failure::record);
    match (named, search.violating.zip(search.violation.as_ref())) {
        (NamedRuns::Tests(..), Some((job, violation))) => known_failures::add_seed(job, violation.definition().name()),
        _ => reported.into_iter().for_each(known_failures::add),
    }
    let arguments = match named {
        NamedRuns::File(_, saved) => quoted_path(&saved.path),
        NamedRuns::Tests(..) => search.violating.map(|job| job.to_string()).unwrap_or_default(),
    };
    let longer = format!(
        "cargo lab run {arguments} --harm --steps {}",
        options.operations.max(HarmSearch::STEPS / 10).saturating_mul(10)
    );
    print(&if options.json {
        harm_line(&search)
    } else {
        harm_report(&search, cause.as_ref(), &longer, options.style)
    });
    let violation = search.violation.as_ref().map(|violation| violation.kind);
    Ok(exit_code(violation.or_else(|| search.other_failure.as_ref()?.kind())))
}

/// Returns the report of the violation that caused the harm. It repeats the harmful run, or the first violating run if
/// no harm was found, and stops at the first violation.
fn cause(search: &HarmSearch, named: &NamedRuns, pool: &mut Pool, shrinks: bool) -> Option<Report> {
    let (job, saved) = match (&search.harmful, named) {
        (Some(harmful), _) => (harmful.run.job, harmful.saved.as_ref()),
        (None, NamedRuns::File(job, saved)) => (*job, Some(&**saved)),
        (None, NamedRuns::Tests(..)) => (search.violating?, None),
    };
    let job = Job { strictness: Strictness::Lenient, ..job };
    let report = if let Some(saved) = saved { pool.replay(job, saved) } else { pool.rerun(job) }?;
    let shrunk = (shrinks && saved.is_none() && search.harmful.is_none()).then(|| pool.shrink(&report.run)).flatten();
    Some(shrunk.map_or(report, |shrunk| shrunk.report))
}
