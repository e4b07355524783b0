//! Tests the stories and origins for servers without views that apply different commands at the same index.

use super::*;

const COMMIT: &str = "raft/src/commit.rs:1:1";
const ELECTION: &str = "raft/src/election.rs:1:1";

/// Builds the events of a Raft group. Each command is a number, which also serves as its digest.
#[derive(Default)]
struct Run(Written);

impl Run {
    fn section(&mut self, server: u32, place: &'static str) -> u64 {
        self.0.add(server, "flow", 0, &[("action", "lock".into()), ("place", place.into())])
    }

    /// Records a request, its handling and its reply. Returns the section that handles the reply.
    fn exchange(
        &mut self,
        ends: (u32, u32),
        method: &'static str,
        request: &[(&'static str, Value)],
        is_yes: bool,
    ) -> u64 {
        let call = self.0.0.len() as u64;
        let sent = self.0.message("send", ends, (method, "request", call), 0, request);
        let arrival = self.0.message("deliver", ends, (method, "request", call), sent, request);
        self.section(ends.1, "raft/src/handler.rs:1:1");
        let reply =
            [request[0].clone(), ("success", is_yes.into()), ("granted", is_yes.into()), ("delivery", arrival.into())];
        let sent = self.0.message("send", (ends.1, ends.0), (method, "reply", call), 0, &reply);
        self.0.message("deliver", (ends.1, ends.0), (method, "reply", call), sent, &reply[..3]);
        self.section(ends.0, if method == "RequestVote" { ELECTION } else { COMMIT })
    }

    /// Records that `leader` gets the vote of `voter` in `term`. Returns the critical section that handles the vote.
    fn elects(&mut self, leader: u32, voter: u32, term: u64) -> u64 {
        self.exchange((leader, voter), "RequestVote", &numbers([("term", term)]), true)
    }

    /// Records an AppendEntries exchange that carries entry 1, with the given entry term and command.
    fn sends(&mut self, ends: (u32, u32), term: u64, (entry_term, command): (u64, u64), is_accepted: bool) -> u64 {
        let request = [("term", term.into()), ("terms", vec![entry_term].into()), ("digests", vec![command].into())];
        self.exchange(ends, "AppendEntries", &request, is_accepted)
    }

    fn starts(&mut self, server: u32, term: u64, command: u64) {
        let fields = [("server", server.into()), ("command", command.to_string().into()), ("digest", command.into())];
        let call = self.0.add(server, "call", 0, &fields);
        self.0.add(server, "return", 0, &numbers([("call", call), ("index", 1), ("term", term)]));
    }

    fn applies(&mut self, server: u32, command: u64) {
        let fields = [("index", 1_u64.into()), ("command", command.to_string().into()), ("digest", command.into())];
        self.0.add(server, "apply", 0, &fields);
    }

    /// Records that `leader` is elected, replicates its own command to `follower`, and correctly applies it.
    fn commits(&mut self, leader: u32, follower: u32, term: u64, command: u64) {
        self.elects(leader, follower, term);
        self.starts(leader, term, command);
        self.sends((leader, follower), term, (term, command), true);
        self.applies(leader, command);
    }

    /// Ends the run with a finding that `second` applied a different command than S0, and explains it.
    fn explain(mut self, servers: usize, second: u32) -> (Story, Mark) {
        self.0.add(second, "fail", 0, &[("provided", Value::List(Vec::new()))]);
        let finding = finding(Code::CommandsAppliedDiffer, second).peer(ServerId(0)).index(1);
        let (story, mark) = Story::with_mark(&self.0.record(), servers, &finding);
        (story, mark.unwrap())
    }
}

#[test]
fn a_rejected_request_is_not_the_source_of_an_entry() {
    let mut run = Run::default();
    run.commits(0, 2, 1, 7);
    run.starts(1, 2, 8);
    run.sends((0, 1), 1, (1, 7), false);
    run.applies(1, 8);
    let (story, _) = run.explain(3, 1);
    assert!(texts(&story).contains(&"A client submits `8` to S1"), "{story:?}");
    assert!(
        texts(&story).iter().all(|text| !text.contains("entry 1 of term 1") || text.contains("rejects")),
        "{story:?}"
    );
    assert_eq!(facts(&story), ["S0 executes 7", "S1 executes 8"]);
}

#[test]
fn two_entries_that_were_both_committed_properly_get_no_guess() {
    let mut run = Run::default();
    run.commits(0, 2, 1, 7);
    run.commits(1, 2, 2, 8);
    let (story, mark) = run.explain(3, 1);
    assert_eq!((story.hint, &*mark.label), (None, "unknown; the servers have no `View`"));
}

#[test]
fn an_acknowledgment_from_an_earlier_term_leads_to_the_section_that_won_the_election() {
    let mut run = Run::default();
    run.elects(0, 1, 2);
    run.sends((0, 1), 2, (1, 6), true);
    let won = run.elects(0, 2, 4);
    run.starts(0, 4, 7);
    run.sends((0, 2), 4, (4, 7), true);
    run.applies(0, 7);
    run.applies(1, 6);
    let (story, mark) = run.explain(5, 1);
    assert_eq!(mark.event, Some(won));
    assert!(story.hint.is_some_and(|hint| hint.contains("match indexes")));
}

/// Returns the notes about a run in which S0 and then S1 commit with one follower each.
fn notes_about_commits(servers: usize, prepare: fn(&mut Run), between: fn(&mut Run)) -> Vec<String> {
    let mut run = Run::default();
    prepare(&mut run);
    run.commits(0, 2, 1, 7);
    between(&mut run);
    run.commits(1, 2, 2, 8);
    run.explain(servers, 1).0.beside
}

#[test]
fn a_leaders_own_copy_counts_unless_a_crash_destroys_it() {
    assert_eq!(notes_about_commits(3, |_| (), |_| ()), [""; 0]);
    let crash = |run: &mut Run| ["crash", "restart"].into_iter().for_each(|kind| _ = run.0.add(0, kind, 0, &[]));
    assert!(notes_about_commits(3, |_| (), crash)[0].ends_with("its own copy was not synced before its crash"));
}

#[test]
fn an_entry_that_a_crash_has_destroyed_says_nothing_about_a_later_one_at_its_index() {
    let mut run = Run::default();
    run.elects(0, 1, 1);
    run.starts(0, 1, 6);
    ["crash", "restart"].into_iter().for_each(|kind| _ = run.0.add(0, kind, 0, &[]));
    // S0 receives another entry 1, and commits it with an entry of its own term.
    run.starts(2, 2, 7);
    run.sends((2, 0), 2, (2, 7), true);
    run.elects(0, 2, 3);
    run.starts(0, 3, 9);
    run.0.0.last_mut().unwrap().fields[1] = ("index", 2_u64.into());
    let request = [("term", 3_u64.into()), ("terms", vec![2, 3].into()), ("digests", vec![7, 9].into())];
    run.exchange((0, 2), "AppendEntries", &request, true);
    run.applies(0, 7);
    run.starts(1, 4, 8);
    run.applies(1, 8);
    let notes = run.explain(3, 1).0.beside;
    assert!(notes.len() == 1 && notes[0].contains("S1 treated entry 1 as committed"), "{notes:?}");
}

#[test]
fn a_majority_of_copies_is_that_of_the_members() {
    let three_members =
        |run: &mut Run| _ = run.0.add(0, "membership", 0, &numbers([("server", 0), ("first_members", 3)]));
    assert_eq!(notes_about_commits(6, three_members, |_| ()), [""; 0]);
    assert!(notes_about_commits(6, |_| (), |_| ())[0].contains("no majority had acknowledged"));

    // Without views, a server's configuration is unknown once any change has been sent, so no commit is blamed.
    let change = |run: &mut Run| {
        _ = run.0.message("send", (0, 1), ("Other", "request", 0), 0, &[("has_configuration", true.into())])
    };
    assert_eq!(notes_about_commits(6, change, |_| ()), [""; 0]);
}

#[test]
fn a_server_that_was_once_the_only_member_needs_a_majority_for_later_entries() {
    let grow = |run: &mut Run| {
        run.0.add(0, "membership", 0, &numbers([("server", 0), ("first_members", 1)]));
        run.0.add(0, "members", 0, &[("stage", "stable".into()), ("new", vec![0, 1, 2, 3, 4].into())]);
        run.0.add(1, "members", 0, &[("stage", "stable".into()), ("new", vec![1, 2].into())]);
    };
    let notes = notes_about_commits(5, grow, |_| ());
    assert!(notes.len() == 1 && notes[0].contains("S0 treated entry 1 as committed"), "{notes:?}");
}

#[test]
fn without_digests_it_is_unknown_which_entry_was_committed_properly() {
    let mut run = Run::default();
    run.commits(0, 2, 1, 7);
    run.exchange(
        (0, 1),
        "AppendEntries",
        &numbers([("term", 1), ("prev", 1), ("prev_term", 1), ("leader_commit", 1)]),
        true,
    );
    run.applies(1, 8);
    run.0.add(2, "probe", 0, &[("lacks", "entry".into()), ("index", 1_u64.into())]);
    run.0.0.iter_mut().for_each(|event| event.fields.retain(|(name, _)| !name.starts_with("digest")));
    let (story, mark) = run.explain(3, 1);
    assert_eq!(mark, Mark::unknown(None));
    assert_eq!(story.hint, None);
}

#[test]
fn a_leader_that_overstated_its_log_is_traced_to_its_vote_request() {
    let mut run = Run::default();
    run.commits(0, 2, 1, 7);
    let section = run.section(1, "raft/src/timer.rs:1:1");
    run.exchange((1, 2), "RequestVote", &numbers([("term", 2), ("last", 1), ("last_term", 2)]), true);
    run.starts(1, 2, 8);
    run.sends((1, 2), 2, (2, 8), true);
    run.applies(1, 8);
    assert_eq!(run.explain(3, 1).1.event, Some(section));
}
