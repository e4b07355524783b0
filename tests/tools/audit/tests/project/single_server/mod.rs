//! Checks that the tests for parts 1A and 1B accept an alternative correct design and identify each kind of flaw.

mod flaws;
mod second_solution;

use std::collections::{BTreeMap, BTreeSet};

use grading::check::Code;
use grading::suites::{LabTest, PART_1A, Part, Registry, find};
use runner::run::{Job, Mode, Report, Run};
use single_tests::student::Answer::{Maybe, NoKey, Stored, WrongVersion};
use single_tests::student::Programs;

use self::flaws::Flaw;
use super::runs::run_recorded;

/// Runs a test on `programs` in place of the solution.
fn run(test: &'static LabTest, programs: &'static dyn Programs, seed: u64, mode: Mode) -> Report {
    static TURN: std::sync::Mutex<()> = std::sync::Mutex::new(());
    static CHOSEN: std::sync::Mutex<Option<(&LabTest, &dyn Programs)>> = std::sync::Mutex::new(None);
    let _turn = TURN.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    *CHOSEN.lock().unwrap() = Some((test, programs));
    let body = |lab: &tests::harness::Lab| {
        let (test, programs) = CHOSEN.lock().unwrap().expect("it was set");
        labsim::environment::set(programs);
        (test.body)(lab);
    };
    let test = Box::leak(Box::new(LabTest { body, ..*test }));
    if mode == Mode::Recorded { run_recorded(test, seed).0 } else { Run::once(Job::new(test, seed), mode).into() }
}

#[test]
fn a_solution_of_another_design_passes_all_tests_and_steps() {
    let tests = Vec::from_iter(Registry::labs().with_steps().filter(|test| test.part.name.starts_with('1')));
    assert!(tests.len() > 20, "{} tests", tests.len());
    let seeds = std::env::var("LAB_SEEDS").map_or(3, |seeds| seeds.parse().expect("LAB_SEEDS is a number"));
    for (test, seed) in tests.iter().flat_map(|test| (0..seeds).map(move |seed| (test, seed))) {
        let run = run(test, second_solution::PROGRAMS, seed, Mode::Simulated).run;
        assert_eq!((run.finding(), &run.warnings), (None, &vec![]), "{} --seed {seed}", test.name);
    }
}

#[test]
fn the_adversaries_make_each_fault_that_the_handout_names() {
    for name in ["adversary_1a", "adversary_1b"] {
        let mut faults = BTreeSet::new();
        for seed in 0..10 {
            let (report, record) = run_recorded(find(name).expect("it is a test"), seed);
            assert_eq!(report.run.finding(), None, "{name} --seed {seed}");
            let (mut arrived, mut latest) = (BTreeSet::new(), BTreeMap::new());
            for event in &record.events {
                let ([call, from], leg) = (["call", "from"].map(|field| event.number_of(field)), event.text_of("leg"));
                let fault = match (event.kind, leg, event.text_of("why")) {
                    ("loss", Some("request"), Some("lost")) => "a lost request",
                    ("loss", Some("reply"), Some("lost")) => "a lost reply",
                    ("loss", _, Some("cut")) => "a cut link",
                    ("deliver", Some("request"), _) if !arrived.insert(call) => "a copy",
                    ("deliver", Some("request"), _) if latest.insert(from, call) > Some(call) => "an overtaken request",
                    _ => continue,
                };
                faults.insert(fault);
            }
        }
        assert_eq!(faults.len(), 5, "{name} makes only {faults:?}");
    }
}

/// A user's own lab may define a part that is also called `1a`.
#[test]
fn a_users_own_part_is_not_optional_for_its_name() {
    assert!(PART_1A.is_optional() && !Part { title: "a ticket server", ..PART_1A }.is_optional());
}

#[test]
fn each_flaw_is_named_by_a_test_and_told_in_its_story() {
    use Flaw::*;
    let rows = [
        (ServerWithoutMethods, "reliable_put_1a", Code::UnknownMethod, "the server does not provide"),
        (ServerHidesState, "memory_1a", Code::ServerStateHidden, "did not grow with a stored value"),
        (ServerCountsClerks, "memory_1a", Code::ServerGrows, "grew while clients overwrote one key"),
        (ClerkConfuses(NoKey, WrongVersion), "reliable_put_1a", Code::WrongAnswer, "returns WrongVersion"),
        (ClerkConfuses(WrongVersion, Maybe), "adversary_1a", Code::NeedlessMaybe, "returns Maybe"),
        (
            ClerkConfuses(NoKey, Maybe),
            "lossy_put_1a",
            Code::NeedlessMaybe,
            "answers Err(NoKey) at 4.366; the reply is lost",
        ),
        (
            ClerkConfuses(WrongVersion, Stored),
            "racing_puts_1a",
            Code::NotLinearizable,
            ", 0), called at 0.000, returns Ok",
        ),
        (
            ClerkConfuses(Maybe, Stored),
            "lossy_put_1a",
            Code::MaybeMissing,
            "answers Ok(()) at 4.370; the reply is lost",
        ),
        (ClerkConfuses(Maybe, WrongVersion), "lossy_put_1a", Code::RefusedPutTookEffect, "; the reply is lost"),
        (ClerkGuesses, "racing_puts_1a", Code::ReturnsWithoutReply, "get(\"k\"), called at 0.002, returns None"),
        (ClerkHangs, "reliable_put_1a", Code::CallNeverReturns, "C0 calls get(\"k\")"),
        (LockDoesNothing, "two_locks_1b", Code::LockNotStored, "acquire(\"a\"), called at 0.000, returns"),
        (LockNeverReleases, "two_locks_1b", Code::LockStuck, "\"still held\", 1), called at 0.018, returns Ok"),
        (
            LockConfuses(WrongVersion, Stored),
            "rival_clients_1b",
            Code::TwoHolders,
            "called at 0.002, returns WrongVersion",
        ),
        (LockConfuses(Maybe, Stored), "lossy_rival_clients_1b", Code::TwoHolders, "called at 1.656, returns Maybe"),
        (
            LockReleasesAgain,
            "lossy_rival_clients_1b",
            Code::TwoHolders,
            "put(\"z\", \"\", 3), called at 3.766, returns Ok",
        ),
    ];
    let mut wrong = Vec::new();
    for (flaw, test, code, words) in rows {
        let flaw: &'static Flaw = Box::leak(Box::new(flaw));
        let Report { run, story, .. } = run(find(test).expect("it is a test"), flaw, 0, Mode::Recorded);
        let story = story.iter().flat_map(|story| &story.steps).map(|step| &*step.text).collect::<Vec<_>>().join("\n");
        if run.finding().map(|finding| finding.code) != Some(code) || !story.contains(words) {
            wrong.push(format!("{flaw:?} in {test}: {:?}\n{story}", run.finding().map(|finding| finding.message())));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
