//! Tests the shrinker, which reruns a test with some of its random choices (decisions), such as faults, left out.
//!
//! The shrinking commands are tested in `../planted/reference/shrinking.rs`.

use labsim::decision::{Kept, Kind, Name, Taken};
use labsim::rand::Stream;
use labsim::shrink::RunFile;
use labsim::sync::{Arc, Mutex};
use runner::report::write_run_page;
use runner::run::{Job, Run, Saved, Search, Setting, ShrinkBudget};
use runner::worker;
use tests::harness::{ELECTION_TIME, Lab, Setup};
use tests::suites::{self, LabTest};

use super::runs::run_once;

fn run(test: &'static LabTest, seed: u64, kept: Kept) -> Run {
    Search::begin(&mut worker::pool(&Setting::of(0)), Job::new(test, seed), kept, ShrinkBudget::REPORT)
        .unwrap()
        .original
}

fn only(names: impl IntoIterator<Item = Name>) -> Kept {
    Kept { names: names.into_iter().collect(), ..Kept::default() }
}

fn test(setup: Setup, body: fn(&Lab)) -> &'static LabTest {
    Box::leak(Box::new(LabTest { name: "planted_2a", setup, body, ..*suites::find("reelection_2a").unwrap() }))
}

fn smallest(test: &'static LabTest) -> Saved {
    let pool = &mut worker::pool(&Setting::of(0));
    let search = Search::begin(pool, Job::new(test, 1), Kept::all(), ShrinkBudget::REPORT).unwrap();
    search.finish("planted.run").unwrap().report.saved.unwrap()
}

fn texts(saved: &Saved) -> Vec<&str> {
    saved.file.story.iter().map(|decision| &*decision.text).collect()
}

/// The solution passes the tests even when any subset of a run's decisions (faults and preemptions) is left out.
/// Shrinking relies on this, since a shrunk run could otherwise fail without a bug.
#[test]
#[ignore = "takes several seconds"]
fn the_solution_passes_whichever_decisions_are_left_out() {
    let of_service =
        ["adversary_3a", "one_partition_3a", "snapshot_rpc_3b", "snapshot_unreliable_recover_concurrent_partition_3b"];
    let is_short = |test: &&LabTest| {
        test.part.name < "3" && !test.name.starts_with("reliable_churn") || of_service.contains(&test.name)
    };
    assert_pass_without_decisions(suites::all().filter(is_short));
}

#[test]
fn two_tests_pass_whichever_decisions_are_left_out() {
    assert_pass_without_decisions(["reelection_2a", "adversary_2c"].into_iter().filter_map(suites::find));
}

fn assert_pass_without_decisions(tests: impl Iterator<Item = &'static LabTest>) {
    for (seed, test) in (0..).zip(tests) {
        let all = run(test, seed, Kept::all());
        // If a run has too many decisions of one kind to list by name, keep all decisions of that kind.
        let is_cut = |kind: &_| all.decisions.counts[kind] > Taken::LISTED_MAX;
        let kinds = all.decisions.counts.keys().copied().filter(is_cut).collect();
        let listed = run(test, seed, Kept { kinds, ..only(all.decisions.names.clone()) });
        assert_eq!([all.stats.hash, listed.stats.hash], [run_once(test, seed).stats.hash; 2], "{}", test.name);
        let mut random = Stream::new(seed, "kept", 0, 0);
        for share in [0.0, 0.4, 0.8] {
            let kept = only(all.decisions.names.iter().copied().filter(|_| random.chance(share)));
            assert_eq!(run(test, seed, kept).finding(), None, "{} with {share}", test.name);
        }
    }
}

#[test]
fn a_script_keeps_the_fault_that_its_expectation_needs() {
    // Both bodies wrongly expect an isolated leader to step down. They would also fail without the disconnection.
    fn has_stepped_down(lab: &Lab) -> bool {
        let leader = lab.check_one_leader();
        lab.disconnect(leader);
        !lab.status(leader).unwrap().1
    }
    for body in [
        |lab: &Lab| lab.expect(has_stepped_down(lab), "Leaders.1", String::new),
        |lab: &Lab| assert!(has_stepped_down(lab)),
    ] {
        let saved = smallest(test(Setup::reliable(3), body));
        std::assert_matches!(texts(&saved)[..], [cut] if cut.ends_with(" is cut off"), "{}", saved.file);
        assert_eq!(saved.file.neighbour, None);
    }
}

/// Shrinking removes the loop iterations and the servers that a failure does not need, if the test is marked
/// `flexible`. This test also writes an HTML page for the browser tests.
#[test]
fn a_flexible_test_loses_its_rounds_and_servers() {
    let planted = test(Setup::reliable(7).flexible(3), |lab| {
        lab.run_for(ELECTION_TIME);
        for round in lab.rounds(40) {
            let mut alone = Stream::new(1, "harness", 0, 0);
            alone.seek(round.into());
            assert_eq!(lab.below(1000), alone.below(1000), "a round keeps its draws");
            lab.crash(0);
            lab.crash(1);
            lab.expect(round != 30 || lab.is_up(1), "Persistent", String::new);
            (0..2).for_each(|server| lab.restart(server));
        }
    });
    let saved = smallest(planted);
    assert_eq!(texts(&saved), ["the test plays round 30", "S1 crashes"]);
    let (report, record) = saved.record(Job::new(planted, 1));
    assert_eq!(report.run.stats.servers, 3);
    let mut page = std::fs::File::create(super::html_pages::failure_path("smaller.html")).unwrap();
    write_run_page(&report, &record, &mut page).unwrap();
}

/// This test also writes an HTML page for the browser tests.
#[test]
fn the_preemption_that_a_story_cites_is_explained() {
    let planted = test(Setup::reliable(3), |lab| {
        let counter = Arc::new(Mutex::new(0));
        let adders = ["first", "second"].map(|name| {
            let counter = Arc::clone(&counter);
            labsim::thread::spawn(name, move || {
                for _ in 0..5 {
                    let seen = *counter.lock();
                    (0..10).for_each(|_| drop(counter.lock()));
                    *counter.lock() = seen + 1;
                }
            })
        });
        adders.into_iter().for_each(|adder| adder.join().unwrap());
        lab.expect(*counter.lock() == 10, "Persistent", String::new);
    });
    let (report, record) = smallest(planted).record(Job::new(planted, 1));
    let cited = record.event(report.story.as_ref().unwrap().neighbour.as_ref().unwrap().event).unwrap();
    let explanation = cited.text_of("explanation").unwrap();
    assert!(explanation.starts_with(&format!("switch {}, ", cited.number_of("switch").unwrap())), "{explanation}");
    assert!(["is preempted (", "`first`", "`second`"].iter().all(|part| explanation.contains(part)), "{explanation}");
    let mut page = std::fs::File::create(super::html_pages::failure_path("preempted.html")).unwrap();
    write_run_page(&report, &record, &mut page).unwrap();
}

#[test]
#[ignore = "takes more than a second"]
fn a_call_that_is_kept_alone_comes_at_its_time() {
    let test = suites::find("snapshot_unreliable_3b").unwrap();
    let names = run(test, 1, Kept::all()).decisions.names;
    let call = *names.iter().filter(|name| name.kind() == Kind::Operation).nth(100).unwrap();
    let [among_all, alone] = [Kind::all().collect(), [Kind::Scenario, Kind::Size, Kind::Pause].into()].map(|kinds| {
        let file = RunFile { seed: 1, kept: Kept { kinds, ..only([call]) }, ..RunFile::default() };
        Saved { path: String::new(), file }.record(Job::new(test, 1)).0.run.decisions.story.remove(0)
    });
    assert_eq!(among_all.text, alone.text);
    assert!(alone.at.as_secs() > 0 && among_all.at.abs_diff(alone.at).as_millis() < 60, "{among_all:?} {alone:?}");
}

#[test]
fn a_client_of_a_calm_cluster_keeps_a_usual_pace() {
    let kinds = [Kind::Size, Kind::Operation].into();
    let round = Kept { kinds, ..only([Name(Kind::Scenario, 0, 0), Name(Kind::Pause, 0x100, 3)]) };
    let calls = run(suites::find("basic_3a").unwrap(), 1, round).decisions.counts[&Kind::Operation];
    // Two bursts of 15, and one call every 5 ms in the last moments of the round, when the client does not rest.
    assert!((30..=36).contains(&calls), "{calls} calls in 625 ms");
}
