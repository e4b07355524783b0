//! Tests that a story omits nothing that changes its meaning, and claims nothing that the run does not show.

use grading::check::WrongFact;

use super::service_run::{Run, WRITE};
use super::*;

#[test]
fn a_passing_run_with_too_many_elections_says_so_and_ends_with_its_last_leader() {
    let mut written = begun();
    for term in 1..=68 {
        becomes(&mut written, 0, "leader", term);
        written.add(1, "crash", 0, &[]);
    }
    let story = Story::of_finding(&written.record(), 3, None);
    assert_eq!(
        texts(&story)[38..],
        ["S0 leads term 39", "S0 leads term 68, after 28 more elections that are not listed"]
    );
    assert_eq!(story.beside, ["This story shows only 40 of the run's 136 notable events"]);
}

#[test]
fn a_passing_run_says_if_its_faults_do_not_fit() {
    let omissions = |crashes: usize| {
        let mut written = begun();
        becomes(&mut written, 0, "leader", 1);
        (0..crashes).for_each(|_| _ = written.add(1, "crash", 0, &[]));
        Story::of_finding(&written.record(), 3, None).beside
    };
    assert!(omissions(39).is_empty());
    assert_eq!(omissions(40), ["This story shows only 1 of the run's 41 notable events"]);
}

#[test]
fn requests_that_follow_an_unrelated_reply_are_not_called_answered() {
    let summary = |dropped: u64| {
        let mut written = Written::default();
        let mut cause = written.message("deliver", (1, 0), ("RequestVote", "reply", 1), 0, &[]);
        for call in 2..5 {
            cause = written.message("send", (0, 1), ("Ask", "request", call), cause, &[]);
        }
        written.add(0, "violation", 0, &[]);
        let found = with(Finding::new(Code::LimitExceeded), |found| found.sent_since = Some(Duration::ZERO));
        Story::of_finding(&Record { dropped, ..written.record() }, 3, Some(&found)).steps.remove(0).text
    };
    assert!(summary(0).contains("sends 3 messages") && summary(0).contains("and gets no reply;"), "{}", summary(0));
    // The record may have dropped other requests, and any replies.
    assert!(summary(1).contains("sends at least 3 messages") && !summary(1).contains("reply"), "{}", summary(1));
}

#[test]
fn a_server_keeps_its_own_vote_only_in_a_term_that_it_has_merely_adopted() {
    let last_vote = |adopts: bool, asks: bool| {
        let mut written = begun();
        let term = numbers([("term", 2)]);
        written.add(1, "vote", 0, &numbers([("candidate", 1), ("term", 1)]));
        if adopts {
            written.message("deliver", (0, 1), ("AppendEntries", "request", 1), 0, &term);
        }
        let vote = written.add(1, "vote", 0, &numbers([("candidate", 1), ("term", 2)]));
        if asks {
            written.message("send", (1, 0), ("RequestVote", "request", 2), 0, &term);
        }
        let story = end(written, 1, 0, &finding(Code::VoteLeftOver, 1));
        story.steps.into_iter().find(|step| step.event == vote).unwrap().text
    };
    assert_eq!(last_vote(true, false), "S1 still has its vote for S1 in term 2");
    assert_eq!(last_vote(false, false), "S1 votes for itself in term 2");
    assert_eq!(last_vote(true, true), "S1 votes for itself in term 2");
}

#[test]
fn a_restart_between_two_lines_is_not_crowded_out_by_later_faults() {
    let mut written = begun();
    let vote = |candidate: u64| numbers([("candidate", candidate), ("term", 5)]);
    written.add(0, "vote", 0, &vote(1));
    written.add(0, "crash", 0, &[]);
    written.add(0, "restart", 0, &[]);
    written.add(0, "vote", 0, &vote(2));
    for _ in 0..2 {
        written.add(0, "crash", 0, &[]);
        written.add(0, "restart", 0, &[]);
    }
    let story = end(written, 0, 0, &finding(Code::SecondVote, 0));
    assert_eq!(texts(&story)[1..4], ["S0 crashes", "S0 restarts", "S0 votes for S2 in term 5"]);
}

#[test]
fn the_attempt_that_a_plain_server_executed_is_shown_among_lost_ones() {
    let mut run = Run::default();
    run.written.add(0, "group", 0, &[("servers", 1_u64.into()), ("is_raft", false.into())]);
    run.invoke();
    let attempts = [(); 5].map(|()| run.send(0, WRITE));
    let [_, last] = [2, 4].map(|nth| {
        let call = run.written.0[attempts[nth] as usize - 1].number_of("call").unwrap();
        run.written.message("deliver", (2, 0), ("Ask", "request", call), attempts[nth], &[])
    });
    run.answer(0, last, "value");
    let invoked = Duration::from_millis(run.invokes[0]);
    run.written.add(2, "fail", 0, &[("provided", Value::List(Vec::new()))]);
    let found = Finding::new(Code::NotLinearizable).evidence([invoked]).wrong(WrongFact::Result(invoked));
    let story = Story::of_finding(&run.written.record(), 0, Some(&found));
    assert!(story.steps.iter().any(|step| step.event == attempts[2]), "{:#?}", texts(&story));
}

#[test]
fn a_wait_in_provided_code_marks_the_lock_that_the_student_holds() {
    let mut written = begun();
    let held = Value::from(vec![("lock", Value::from(1_u64)), ("place", "shards/src/own.rs:7:1".into())]);
    let thread =
        Value::from(vec![("name", Value::from("work")), ("at_us", 0_u64.into()), ("holds", Value::List(vec![held]))]);
    let provided = Value::List(vec!["versioned/src/clerk.rs".into()]);
    written.add(0, "fail", 0, &[("provided", provided), ("threads", Value::List(vec![thread]))]);
    let mut found = Finding::quoting(Code::WaitUnderLock, "it makes an RPC");
    found.thread = Some("work".to_owned());
    found.place = Some("versioned/src/clerk.rs:3:1".to_owned());
    let (_, mark) = Story::with_mark(&written.record(), 3, &found);
    assert_eq!(mark.and_then(|mark| mark.place).as_deref(), Some("shards/src/own.rs:7:1"));
}
