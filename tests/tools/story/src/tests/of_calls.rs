//! Tests what stories say about the calls of a service's clients.

use grading::check::WrongFact;

use super::service_run::*;
use super::*;
use crate::events::sentences::quote;

const REGISTER: u64 = 103;

fn explain(run: Run, code: Code) -> (Story, Mark) {
    let (record, finding) = run.end(code, &[]);
    let (story, mark) = Story::with_mark(&record, 2, &finding);
    (story, mark.unwrap())
}

/// Returns the story of a test that has given up waiting for the client's first call.
fn stalled(run: Run) -> Story {
    let (record, finding) = run.end(Code::NoProgress, &[]);
    let finding = Finding::new(Code::NoProgress).evidence(finding.moments).waited_since(Duration::ZERO);
    Story::of_finding(&record, 2, Some(&finding))
}

#[track_caller]
fn assert_says(story: &Story, words: &str) {
    assert!(texts(story).iter().any(|text| text.contains(words)), "no `{words}` in {:#?}", texts(story));
}

#[test]
fn a_stalled_call_quotes_the_request_that_was_sent() {
    let mut run = Run::default();
    run.invoke();
    run.submit(0, REGISTER);
    assert_eq!(
        lead_up(&stalled(run)),
        ["C0 calls Call", "C0 sends Ask(103) to S0, which appends it as entry 1 of term 1 and has not answered"]
    );
}

#[test]
fn an_unanswered_call_is_shown_with_the_fate_of_each_server() {
    let mut run = Run::default();
    run.invoke();
    [0, 1].into_iter().for_each(|server| _ = run.submit(server, WRITE));
    run.written.add(0, "role", 0, &[("before", "leader".into())]);
    run.written.add(1, "crash", 0, &[]);
    let story = stalled(run);
    assert_says(&story, "to S0, which appends it as entry 1 of term 1 and loses its leadership at 0.012 and has not");
    assert_says(&story, "to S1, which appends it as entry 2 of term 1 and crashes at 0.013 before it answers");
}

#[test]
fn a_waiting_call_shows_whether_its_leader_was_deposed() {
    for is_deposed in [true, false] {
        let mut run = Run::default();
        run.invoke();
        run.submit(0, WRITE);
        if is_deposed {
            run.written.add(0, "role", 0, &[("before", "leader".into())]);
        }
        assert_eq!(texts(&stalled(run)).concat().contains("loses its leadership"), is_deposed);
    }
}

#[test]
fn an_answer_to_a_call_whose_entry_was_replaced_is_found() {
    let mut run = Run::default();
    run.invoke();
    let arrival = run.submit(0, WRITE);
    run.written.appends(0, 0, 1, &[2]);
    run.answer(0, arrival, "done");
    let (story, _) = explain(run, Code::NotLinearizable);
    assert_says(&story, "appends it as entry 1 of term 1 (another entry takes that index)");
    assert_says(&story, "S0 answers Ok to C0, although no service has received the call's entry 1 of term 1");
    assert_eq!(story.mistake.as_deref(), Some("Replaced"));
}

#[test]
fn only_a_read_without_an_entry_gets_the_guess_about_reads() {
    for has_entry in [true, false] {
        let mut run = Run::default();
        run.written.boots(1, 1, 0);
        run.call(0, &[WRITE], "done");
        run.invoke();
        let sent = run.send(1, OTHER);
        let call = ("Ask", "request", run.written.0[sent as usize - 1].number_of("call").unwrap());
        let arrival =
            if has_entry { run.deliver(sent) } else { run.written.message("deliver", (2, 1), call, sent, &[]) };
        run.answer(1, arrival, "value");
        let (story, _) = explain(run, Code::NotLinearizable);
        assert_says(
            &story,
            if has_entry { "although no service has" } else { "before its service has received entry 1" },
        );
        assert_eq!(story.hint.is_some_and(|hint| hint.contains("reads bypass the log")), !has_entry);
    }
}

#[test]
fn a_late_request_between_two_entries_of_a_call_is_shown() {
    let mut run = Run::default();
    let late = run.send(0, REGISTER);
    run.invoke();
    run.submit(0, WRITE);
    run.deliver(late);
    let arrival = run.submit(0, WRITE);
    run.apply(0, &[1, 2, 3]);
    run.answer(0, arrival, "done");
    let (story, _) = run.explain(0, Code::ExecutedTwice);
    assert_says(&story, "S0 appends a late request of C0's earlier call as entry 2");
    assert_eq!(story.mistake.as_deref(), Some("TwiceAroundLateCopy"));
}

#[test]
fn a_call_is_said_to_be_executed_twice_only_if_a_client_saw_that() {
    for (code, is_said) in [(Code::ExecutedTwice, true), (Code::NotLinearizable, false)] {
        let mut run = Run::default();
        run.call(0, &[WRITE, WRITE], "done");
        let (story, _) = run.explain(0, code);
        assert_eq!([story.mistake.is_some(), story.hint.is_some()], [is_said; 2], "{story:?}");
    }
}

#[test]
fn an_answered_registration_is_not_an_attempt_of_the_write() {
    let mut run = Run::default();
    run.invoke();
    let registration = run.submit(0, REGISTER);
    run.apply(0, &[1]);
    run.reply(0, registration);
    let arrivals = [WRITE; 2].map(|digest| run.submit(0, digest));
    run.apply(0, &[2, 3]);
    run.answer(0, arrivals[1], "done");
    assert_eq!(run.explain(0, Code::ExecutedTwice).0.beside, ["entries 2 and 3 contain the same request"]);
}

#[test]
fn a_read_that_contradicts_a_write_is_shown_with_both_entries_and_its_reply() {
    let mut run = Run::default();
    let write = run.call(0, &[WRITE], "done");
    let reads = run.call(0, &[OTHER, OTHER], "value");
    let (story, mark) = explain(run, Code::NotLinearizable);
    assert!(story.beside.is_empty(), "{story:?}");
    assert_says(&story, "S0 answers Ok to C0");
    assert!([write[0], reads[1]].iter().all(|section| story.steps.iter().any(|step| step.event == *section)));
    assert_eq!(mark.label, "the service handles the entries of both calls here");
}

#[test]
fn a_duplicate_is_shown_with_the_attempt_that_took_effect() {
    let mut run = Run::default();
    run.invoke();
    let sent = run.send(0, WRITE);
    let arrivals = [sent; 2].map(|sent| run.deliver(sent));
    run.apply(0, &[1, 2]);
    run.answer(0, arrivals[1], "failed");
    run.written.add(0, "remark", 0, &[("narration", "A lab narrates something".into())]);
    let (story, _) = run.explain(0, Code::NotLinearizable);
    assert_says(&story, "C0 sends Ask(101) to S0, which appends it as entry 1 of term 1");
    assert_says(&story, "A duplicate of the request that C0 sent at 0.003 reaches S0, which appends it as entry 2");
    assert_eq!(texts(&story).iter().filter(|text| text.starts_with("C0's Call, called at")).count(), 2);
}

#[test]
fn a_wrong_result_of_a_direct_call_is_traced_to_the_section_that_woke_it() {
    let mut run = Run::default();
    let begun = run.written.add(0, "remark", 0, &[("narration", "The test calls submit".into())]);
    run.flow(0, "lock", "labs/rsm/src/submit.rs:1:1", &[]);
    let waker = run.in_thread(|run| run.flow(0, "lock", APPLY, &[]));
    let ended = run.written.add(0, "remark", 0, &[("narration", "It returns".into()), ("waker", waker.into())]);
    run.written.add(0, "fail", 0, &[("provided", Value::List(Vec::new()))]);
    let [begun, ended] = [begun, ended].map(Duration::from_millis);
    let finding = Finding::new(Code::NotLinearizable).evidence([begun, ended]).wrong(WrongFact::Result(ended));
    assert_eq!(Story::with_mark(&run.written.record(), 2, &finding).1.unwrap().event, Some(waker));
}

#[test]
fn a_long_value_is_quoted_with_the_part_that_differs() {
    let value = |middle: &str, end: &str| format!("{}{middle}{}{end}", "x 0 y".repeat(20), "x 1 y".repeat(20));
    assert!(quote(&value("one", ""), Some(&value("two", ""))).contains("x 0 yonex 1 y"));
    assert!(quote(&value("", "end"), Some(&value("", ""))).ends_with("x 1 yend"));
    assert!(quote(&value("", "end"), None).ends_with("x 1 yend"));
    let command = "Command { clerk: 15745853587320912345, sequence: 3, key: \"3\", operation: Append(\"x\") }";
    assert_eq!(quote(command, None), "Command { clerk: 157458535873209.., key: \"3\", operation: Append(\"x\") }");
    let install = format!("InstallArgs {{ shard: 11, number: 3, data: {:?} }}", [10; 20]);
    assert!(quote(&install, None).starts_with("InstallArgs { shard: 11, .., 10, "));
    assert_eq!(quote("short", Some("other")), "short");
}

#[test]
fn a_handler_that_replies_after_a_sleep_is_not_said_to_time_out() {
    let mut run = Run::default();
    run.invoke();
    let arrival = run.submit(0, WRITE);
    let timer = run.written.add(0, "timer", 0, &numbers([("waited_us", 20_000)]));
    run.answer(0, arrival, "done");
    let handler = run.written.0[arrival as usize - 1].thread;
    let [sleep, reply, ..] = &mut run.written.0[timer as usize - 1..] else { unreachable!() };
    (sleep.thread, reply.thread, reply.causes) = (handler, handler, [timer].into_iter().collect());
    assert_says(&explain(run, Code::NotLinearizable).0, "wakes after 20 ms");
}

#[test]
fn an_early_read_after_a_restart_says_nothing_about_earlier_incarnations() {
    let mut run = Run::default();
    run.call(0, &[WRITE], "done");
    run.written.add(0, "restart", 0, &[]);
    run.invoke();
    let sent = run.send(0, OTHER);
    let call = ("Ask", "request", run.written.0[sent as usize - 1].number_of("call").unwrap());
    let arrival = run.written.message("deliver", (2, 0), call, sent, &[]);
    run.answer(0, arrival, "value");
    assert_says(&explain(run, Code::NotLinearizable).0, "before its restarted service has received entry 1");
}

const CLERK: &str = "kvraft/src/clerk.rs:4:1";
const HANDLER: &str = "kvraft/src/server.rs:5:1";

/// Explains a call whose request the leader refuses 20 times. If `polls` is true, the handler sleeps before each reply.
fn refused(code: Code, polls: bool) -> (Story, Option<Mark>) {
    let mut run = Run::default();
    becomes(&mut run.written, 0, "leader", 1);
    run.invoke();
    for call in 1..=20 {
        run.flow(2, "call", CLERK, &[("stack", Value::List(vec![CLERK.into()]))]);
        let sent = run.written.message("send", (2, 0), ("Ask", "request", call), 0, &[("site", CLERK.into())]);
        let arrival = run.written.message("deliver", (2, 0), ("Ask", "request", call), sent, &[]);
        let mut step = run.flow(0, "lock", HANDLER, &[]);
        if polls {
            step = run.written.add(0, "timer", 0, &[("waited_us", 20_000_u64.into()), ("place", HANDLER.into())]);
        }
        let reply = run.written.message("send", (0, 2), ("Ask", "reply", call), step, &[("delivery", arrival.into())]);
        run.written.message("deliver", (0, 2), ("Ask", "reply", call), reply, &[]);
        run.flow(2, "wait", "kvraft/src/clerk.rs:6:1", &[]);
    }
    let (record, _) = run.end(code, &[]);
    Story::with_mark(&record, 2, &Finding::new(code).waited_since(Duration::ZERO))
}

#[test]
fn a_handler_that_repeatedly_answers_after_a_sleep_is_not_said_to_time_out() {
    assert_says(&refused(Code::NoProgress, true).0, "`work` of S0 wakes after 20 ms, and answers");
}

#[test]
fn a_retry_loop_is_not_marked_if_the_finding_blames_the_refusal() {
    let place = |code| refused(code, false).1.and_then(|mark| mark.place);
    assert_eq!(place(Code::NoProgress).as_deref(), Some(CLERK));
    assert_eq!(place(Code::OwnShardRefused).as_deref(), Some(HANDLER));
}
