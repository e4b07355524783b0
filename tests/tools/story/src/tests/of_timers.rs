//! Tests the explanations of election timer bugs, and the timer column in the table of servers.

use super::*;

/// Records that S0 is a follower in term 3, with an election timer due at 0.3 s if `shows_timer` is set.
fn follower(shows_timer: bool) -> Written {
    let mut written = Written::default();
    written.boots(0, 3, 0);
    if shows_timer {
        sets(&mut written, 0, 300);
    }
    written
}

fn sets(written: &mut Written, cause: u64, due_ms: u64) {
    written.add(0, "deadline", cause, &numbers([("due_us", due_ms * 1000)]));
}

/// Records that a request of S1 in term 3 reaches S0, and that S0 replies. Returns the number of the delivery event.
fn asked(written: &mut Written, method: &'static str, says_yes: bool) -> u64 {
    let arrival = written.message("deliver", (1, 0), (method, "request", 1), 0, &numbers([("term", 3)]));
    let fields = [
        ("term", 3_u64.into()),
        ("delivery", arrival.into()),
        ("granted", says_yes.into()),
        ("success", says_yes.into()),
    ];
    written.message("send", (0, 1), (method, "reply", 1), 0, &fields);
    arrival
}

#[test]
fn an_early_election_has_the_request_that_did_not_restart_the_timer() {
    for method in ["AppendEntries", "InstallSnapshot"] {
        for shows_timer in [true, false] {
            let mut written = follower(shows_timer);
            asked(&mut written, method, true);
            campaigns(&mut written, 0, 4);
            let story = end(written, 0, 0, &finding(Code::ElectionTooEarly, 0).term(4));
            let stays = if shows_timer { "; its election timer is not reset" } else { "" };
            let arrives = match method {
                "AppendEntries" => format!("S0 receives and accepts S1's request of term 3: a heartbeat{stays}"),
                _ => format!("S0 receives S1's request of term 3: a snapshot up to no entry{stays}"),
            };
            assert_eq!(lead_up(&story).last(), Some(&&*arrives));
            assert_eq!(story.hint.is_some_and(|hint| hint.contains(method)), shows_timer);
        }
    }
}

#[test]
fn a_timer_reset_is_blamed_on_a_denied_vote_only_if_that_caused_it() {
    let story = |is_granted: bool, is_restarted: bool| {
        let mut written = follower(is_restarted);
        let arrival = asked(&mut written, "RequestVote", is_granted);
        if is_restarted {
            sets(&mut written, arrival, 450);
        }
        end(written, 2, 0, &finding(Code::NoNewElection, 0).by_omission())
    };
    let restarted = story(false, true);
    let rejected = "S0 receives and denies S1's vote request for term 3, which reports an empty log";
    assert_eq!(lead_up(&restarted)[1], format!("{rejected}; its election timer expires at 0.450 s"));
    assert!(restarted.hint.is_some_and(|hint| hint.contains("reset by any vote request")));
    assert_eq!(story(true, true).hint, None);
    let unseen = story(false, false);
    assert_eq!((lead_up(&unseen), &unseen.hint), (vec![rejected], &None));
}

/// The server table shows when an election timer fires only if the timer's last reset is certain to be in the record.
/// In a long run, the recorder drops such events first.
#[test]
fn a_timer_is_in_the_table_only_if_its_last_setting_is_recorded() {
    let mut written = Written::default();
    for server in 0..4 {
        written.add(server, "boot", 0, &numbers([("due_us", 1000)]));
    }
    written.add(0, "deadline", 0, &[]);
    written.add(2, "deadline", 0, &numbers([("due_us", 9000)]));
    written.add(1, "deadline", 0, &[]);
    written.add(0, "violation", 0, &[]);
    let mut record = written.record();
    let check = |record: &Record, cells: [&str; 4]| {
        let rows = Story::of_finding(record, 4, Some(&Finding::new(Code::NoLeader))).servers;
        assert!(rows[1..].iter().zip(cells).all(|(row, cell)| row.contains(cell)), "{rows:#?}");
    };
    check(&record, ["OFF since 0.005", "OFF since 0.007", "expires 0.009", "was due 0.001"]);
    record.dropped = 1;
    check(&record, ["not recorded", "OFF since 0.007", "expires 0.009", "not recorded"]);
}

#[test]
fn a_late_election_has_the_request_of_an_outdated_leader() {
    for shows_timer in [true, false] {
        let mut written = follower(shows_timer);
        let arrival = written.message("deliver", (1, 0), ("AppendEntries", "request", 1), 0, &numbers([("term", 2)]));
        written.message(
            "send",
            (0, 1),
            ("AppendEntries", "reply", 1),
            0,
            &numbers([("term", 3), ("delivery", arrival)]),
        );
        if shows_timer {
            sets(&mut written, arrival, 450);
        }
        let story = end(written, 2, 0, &finding(Code::NoElection, 0).by_omission());
        assert!(
            lead_up(&story).last().is_some_and(|text| text.contains("rejects S1's request of term 2")),
            "{story:?}"
        );
        assert_eq!(story.hint.is_some_and(|hint| hint.contains("reset by any leader")), shows_timer);
    }
}

#[test]
fn a_thread_that_polls_is_not_said_to_time_out() {
    let mut written = begun();
    let tick = written.add(0, "timer", 0, &numbers([("waited_us", 10_000)]));
    written.add(0, "deadline", tick, &numbers([("due_us", 300_000)]));
    let story = end(written, 0, 0, &finding(Code::ElectionTooLate, 0));
    assert_eq!(lead_up(&story), ["S0's thread `work` wakes after 10 ms; its election timer expires at 0.300 s"]);
}
