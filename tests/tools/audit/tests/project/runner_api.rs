//! Tests the runner as a library: how it judges runs, runs a single fault scenario, and orders the results of many
//! seeds.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use grading::harness::advice;
use grading::watch::Strictness;
use labsim::sync::{Condvar, Mutex};
use runner::run::{FailFast, Job, Jobs, Mode, Pool, Report, Run, SeedRange, Setting, TestCase};
use tests::check::{Code, Kind};
use tests::harness::{Lab, Setup};
use tests::suites::{self, LabTest, PART_2A};

fn run(strictness: Strictness, body: fn(&Lab)) -> Run {
    let setup = Setup::reliable(3).volatile();
    let test = LabTest { name: "own_2a", part: PART_2A, title: "", points: 1, setup, must_see: &[], body };
    Run::once(Job { strictness, ..Job::new(Box::leak(Box::new(test)), 1) }, Mode::Simulated)
}

#[test]
fn a_thread_that_still_waits_after_a_kill_is_reported() {
    fn body(lab: &Lab) {
        let over = Arc::new((Mutex::new(false), Condvar::new()));
        let theirs = Arc::clone(&over);
        labsim::thread::spawn("sleeper", move || theirs.1.wait_while(&mut theirs.0.lock(), |over| !*over));
        // Keep a timer running, so that the simulator keeps checking the waiting threads.
        labsim::thread::spawn("clock", || (0..100).for_each(|_| labsim::thread::sleep(Duration::from_millis(100))));
        lab.run_for(Duration::from_millis(10));
        *over.0.lock() = true;
        lab.kill_all();
    }
    let (lenient, strict) = (run(Strictness::Lenient, body), run(Strictness::Strict, body));
    let warned: Vec<_> = lenient.warnings.iter().map(|warning| warning.code).collect();
    assert_eq!((lenient.finding(), warned), (None, vec![Code::ThreadLeftAfterKill]));
    let finding = strict.finding().expect("the warning ends a strict run");
    assert_eq!((finding.code, finding.kind), (Code::ThreadLeftAfterKill, Kind::Stuck));
}

#[test]
fn a_panic_after_a_kill_is_reported_without_a_penalty() {
    fn panics_after_20_ms(lab: &Lab, kill_after_ms: u64) {
        labsim::node::Node::new("S3").spawn("late", || {
            labsim::thread::sleep(Duration::from_millis(20));
            panic!("the receiver is gone");
        });
        lab.run_for(Duration::from_millis(kill_after_ms));
        lab.kill_all();
    }
    let forgiven = run(Strictness::Strict, |lab| panics_after_20_ms(lab, 10));
    assert_eq!((forgiven.kind(), forgiven.warnings.len()), (None, 0));
    let [remark] = &forgiven.remarks[..] else { panic!("expected one remark: {:?}", forgiven.remarks) };
    for part in ["S3's thread `late` panicked", "runner_api.rs:", "the receiver is gone"] {
        assert!(remark.contains(part), "{remark}");
    }
    assert_eq!(run(Strictness::Lenient, |lab| panics_after_20_ms(lab, 30)).kind(), Some(Kind::Panic));
}

#[test]
fn a_single_scenario_is_played_as_in_the_whole_run() {
    let test = suites::find("adversary_2b").unwrap();
    let names = test.scenarios();
    assert_eq!((names.len(), names[0], names[3]), (14, "figure 8", "stale reply"));
    let (whole, case) = (Job::new(test, 5), TestCase::new(test, Some(3)).unwrap());
    let [single, all] = [Job { case, ..whole }, whole].map(|job| Run::once(job, Mode::Simulated));
    assert_eq!(single.finding(), None);
    // The cluster and the scenario match those of the whole run, and the final recovery check still runs.
    assert!(single.faults[2].ends_with("heal test") && single.stats.ends_in_recovery, "{:?}", single.faults);
    assert_eq!(single.faults[0], all.faults[0]);
    let without_time = |line: &String| line.split_once(' ').map(|(_, rest)| rest.to_owned());
    assert!(all.faults.iter().any(|line| without_time(line) == without_time(&single.faults[1])), "{:?}", single.faults);
    assert!(single.faults[1].contains(" scenario 3, stale reply: "), "{:?}", single.faults);
    assert!(single.stats.elapsed < all.stats.elapsed / 2);
}

#[test]
fn results_come_in_the_order_of_the_jobs_whichever_run_is_quicker() {
    let tests = Vec::from_iter(suites::all().filter(|test| test.part.name == "2a"));
    let ranges = tests.iter().map(|test| (TestCase::whole(test), SeedRange { first: 5, end: 10 }));
    let jobs = Jobs::new(ranges, Strictness::Lenient);
    let mut results = Vec::new();
    let each = |Report { run, .. }: Report| {
        results.push((run.job.case.test.name, run.job.seed));
        ControlFlow::Continue(())
    };
    let setting = Setting { program: Some(env!("CARGO_BIN_EXE_course").into()), ..Setting::of(4) };
    Pool::new(&setting).sweep(&jobs, &mut FailFast::default(), |_, _| {}, each).unwrap();
    assert_eq!(results, Vec::from_iter(tests.iter().flat_map(|test| (5..10).map(|seed| (test.name, seed)))));
    assert_eq!(jobs.len(), results.len() as u64);
}

#[test]
fn each_figure_that_can_warn_has_advice() {
    let run = Run::once(Job::new(suites::find("snapshot_size_3b").unwrap(), 0), Mode::Simulated);
    let figures = Vec::from_iter(run.stats.usage.iter().filter(|(_, usage)| usage.is_usual).map(|(name, _)| name));
    assert!(figures.len() >= 3 && figures.iter().all(|name| advice(name).is_some()), "{figures:?}");
}

#[test]
fn each_service_on_raft_has_the_higher_limits_in_its_tests_and_its_steps() {
    for test in suites::all().chain(suites::handout_steps().map(|step| &step.test)) {
        let is_service = test.part.name.starts_with(['3', '4'])
            || ["rsm", "vkv"].contains(&test.part.name)
            || test.name == "swarm_service_2e";
        assert_eq!(
            test.limits(test.setup.under(0).service).cpu.as_secs(),
            if is_service { 40 } else { 20 },
            "{}",
            test.name
        );
    }
}
