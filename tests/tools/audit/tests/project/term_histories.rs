//! Tests that the reference Raft follows scripted sequences of leaders (`TermHistory`), and that the services'
//! adversary tests use such sequences.

use runner::run::Outcome;
use tests::harness::{Lab, Retry, TermHistory, command};
use tests::suites::{self, LabTest, Setup};

use super::runs::run_once;

const FOLLOWED: &str = "the servers followed a history of terms";
const NOT_FOLLOWED: &str = "the servers did not follow a history of terms";

fn test_with(servers: usize, body: fn(&Lab)) -> &'static LabTest {
    let like = suites::find("basic_agree_2b").unwrap();
    Box::leak(Box::new(LabTest { setup: Setup::reliable(servers), must_see: &[], body, ..*like }))
}

fn check(servers: usize, body: fn(&Lab)) {
    let test = test_with(servers, body);
    for seed in 0..10 {
        let outcome = run_once(test, seed).outcome;
        std::assert_matches!(outcome, Outcome::Passed, "seed {seed}: {outcome:?}");
    }
}

/// Acts out `history` with the commands 1, 2 and so on.
fn act_out(lab: &Lab, history: &TermHistory) -> bool {
    let mut numbers = 1..;
    lab.act_out(history, &mut |cue| _ = lab.start(cue.server(), command(numbers.next().unwrap())))
}

#[test]
fn an_earlier_entry_wins_the_index_of_its_own_servers_call() {
    check(5, |lab| {
        let history = TermHistory::new().term(0, 2, &[1]).term(2, 1, &[0]).term(0, 1, &[]).term(1, 1, &[0, 2, 3, 4]);
        let mut entries = Vec::new();
        let is_followed = lab.act_out(&history, &mut |cue| {
            let (index, term) = lab.start(cue.server(), command(entries.len() as u64)).unwrap();
            entries.push((cue.server(), index, term));
        });
        assert!(is_followed);

        // The third term's call is postponed, so it comes last.
        let [_, (server, index, term), _, _, (late_server, late_index, late_term)] = entries[..] else { panic!() };
        assert_eq!((late_server, late_index), (server, index));
        assert!(late_term > term);
        lab.one(command(9), 5, Retry::No);
        assert_eq!(lab.all_committed(), [0, 1, 3, 9].map(command));
    });
}

#[test]
fn an_entry_whose_acknowledgments_are_lost_is_not_committed() {
    check(3, |lab| {
        assert!(act_out(lab, &TermHistory::new().term(0, 1, &[1, 2]).losing_acknowledgments()));
        assert!(lab.all_committed().is_empty());
    });
}

#[test]
fn a_restart_applies_to_the_server_counted_from_the_first_leader() {
    check(3, |lab| {
        let next = lab.node((lab.check_one_leader() + 1) % 3);
        let before = next.incarnation();
        assert!(act_out(lab, &TermHistory::new().term(0, 1, &[1]).restarting(1).term(1, 1, &[0, 2])));
        assert!(next.incarnation() > before);
    });
}

#[test]
fn a_history_that_is_not_followed_leaves_a_working_cluster() {
    check(3, |lab| {
        assert!(!lab.act_out(&TermHistory::new().term(0, 1, &[]).term(1, 1, &[0]), &mut |_| ()));
        lab.one(command(1), 3, Retry::Yes);
    });
}

#[test]
fn a_raft_with_check_quorum_gets_a_note_about_the_histories_that_it_misses() {
    let test = test_with(3, |lab| {
        labsim::environment::set(raft_config::Extensions::real_cluster());
        lab.restart_all();
        act_out(lab, &TermHistory::new().term(0, 1, &[]).term(1, 1, &[2]).term(2, 1, &[1]).term(1, 1, &[0, 2]));
    });
    let notes = run_once(test, 0).remarks;
    assert!(notes.iter().any(|note| note.contains("as with check-quorum")), "{notes:?}");
}

#[test]
fn a_raft_with_check_quorum_follows_from_its_second_history_on() {
    check(3, |lab| {
        labsim::environment::set(raft_config::Extensions::real_cluster());
        lab.restart_all();
        let history = TermHistory::new().term(0, 1, &[]).term(1, 1, &[2]).term(2, 1, &[1]).term(1, 1, &[0, 2]);
        assert!(!act_out(lab, &history), "the first leader steps down before its postponed call");
        assert!(act_out(lab, &history));
    });
}

#[test]
fn a_failure_describes_only_the_history_of_its_own_round() {
    let test = test_with(3, |lab| {
        for calls in lab.rounds(2) {
            act_out(lab, &TermHistory::new().term(0, calls as usize, &[1, 2]));
        }
        lab.expect(false, "Leaders.4", || "the test fails".to_owned());
    });
    let message = run_once(test, 0).finding().unwrap().message();
    assert!(message.contains("takes 1 call, and replicates to all servers"), "{message}");
    assert!(!message.contains("takes 0 calls"), "{message}");
}

#[test]
fn the_reference_services_follow_the_histories_of_their_adversary_tests() {
    const SEEDS: u64 = 5;

    for name in ["adversary_rsm", "adversary_vkv", "adversary_3a", "adversary_3b"] {
        let runs = (0..SEEDS).map(|seed| run_once(suites::find(name).unwrap(), seed));
        let lines = Vec::from_iter(runs.flat_map(|run| run.faults));
        let [followed, missed] =
            [FOLLOWED, NOT_FOLLOWED].map(|text| lines.iter().filter(|line| line.ends_with(text)).count());
        assert!(followed + missed >= 2 * SEEDS as usize, "{name} has only {} histories", followed + missed);
        assert!(100 * followed >= 85 * (followed + missed), "{name}: {followed} followed, {missed} missed");
    }
}
