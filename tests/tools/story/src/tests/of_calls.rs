//! Tests the explanations of failed client calls. S0 and S1 are the servers, and the client is on node 2.

use super::*;

struct Run {
    written: Written,
    invokes: Vec<u64>,
    /// The RPC number of the last request that the client has sent.
    call: u64,
}

/// A client's request: its server, its RPC number, and the event in which it was sent or delivered.
type Request = (u32, u64, u64);

impl Run {
    fn new() -> Self {
        let mut written = Written::default();
        [0, 1].into_iter().for_each(|server| _ = written.boots(server, 1, 0));
        Self { written, invokes: Vec::new(), call: 0 }
    }

    fn invokes(&mut self, what: &'static str) {
        self.invokes.push(self.written.add(2, "invoke", 0, &[("client", 7_u64.into()), ("what", what.into())]));
    }

    fn sends(&mut self, server: u32, method: &'static str) -> Request {
        self.call += 1;
        (server, self.call, self.written.message("send", (2, server), (method, "request", self.call), 0, &[]))
    }

    /// Records that a request is delivered, and that the server appends it at `index`, if one is given.
    fn arrives(&mut self, (server, call, sent): Request, index: Option<u64>) -> Request {
        let arrival = self.written.message("deliver", (2, server), ("Ask", "request", call), sent, &[]);
        index.into_iter().for_each(|index| _ = self.written.appends(server, arrival, index, &[1]));
        (server, call, arrival)
    }

    fn asks(&mut self, server: u32, index: Option<u64>) -> Request {
        let request = self.sends(server, "Ask");
        self.arrives(request, index)
    }

    /// Records that the server applies up to `applied` and replies, which ends the client's call.
    fn answers(&mut self, request: Request, applied: u64) {
        self.ends(request, applied, "Done");
    }

    /// Records a reply as [`answers`](Self::answers) does, after which the clerk returns `outcome`.
    fn ends(&mut self, (server, call, arrival): Request, applied: u64, outcome: &'static str) {
        self.written.add(server, "applied", 0, &numbers([("index", applied)]));
        let (reply, fields) = (("Ask", "reply", call), [("delivery", arrival.into()), ("says", "Ok".into())]);
        let sent = self.written.message("send", (server, 2), reply, arrival, &fields);
        self.written.message("deliver", (server, 2), reply, sent, &fields);
        self.written.add(
            2,
            "result",
            sent,
            &[("invoke", (*self.invokes.last().unwrap()).into()), ("outcome", outcome.into())],
        );
    }

    /// Records a complete client call, from its invocation to the server's reply.
    fn calls(&mut self, what: &'static str, server: u32, index: Option<u64>, applied: u64) {
        self.invokes(what);
        let request = self.asks(server, index);
        self.answers(request, applied);
    }

    /// Ends the run with a finding of `code` that cites the last two client calls, and returns its explanation.
    fn story(mut self, code: Code) -> Story {
        self.written.add(2, "violation", 0, &[]);
        let evidence = self.invokes.iter().rev().take(2).map(|invoke| Duration::from_millis(*invoke));
        let waited_since = (code == Code::NoProgress).then_some(Duration::ZERO);
        Story::of_finding(
            &self.written.record(),
            2,
            Some(&super::with(Finding::new(code).evidence(evidence), |finding| finding.waited_since = waited_since)),
        )
    }
}

#[test]
fn an_answer_to_a_call_whose_entry_was_replaced_is_found_3a() {
    let mut run = Run::new();
    run.invokes("Get");
    let request = run.asks(0, Some(1));
    run.written.appends(0, 0, 1, &[2]);
    run.answers(request, 1);
    let story = run.story(Code::NotLinearizable);
    let steps = [
        "client 7 calls Get; S0 appends it as entry 1 of term 1",
        "S0 replaces it with entry 1 of term 2",
        "S0 has applied up to 1 and answers Ok, although its entry was replaced",
    ];
    assert_eq!((texts(&story), story.mistake.as_deref()), (steps.to_vec(), Some("Replaced")));
}

/// The explanation of an unanswered call shows each server's fate: S0 is deposed with the call's entry, and S1 crashes
/// with it.
#[test]
fn a_call_that_is_never_answered_is_followed_to_its_end_3a() {
    let mut run = Run::new();
    run.invokes("Get");
    let session = run.sends(0, "Open");
    run.arrives(session, Some(1));
    [0, 1].into_iter().for_each(|server| _ = run.asks(server, Some(2)));
    run.written.add(0, "role", 0, &[("before", "leader".into())]);
    run.written.add(1, "crash", 0, &[]);
    let steps = [
        "client 7 calls Get; S0 appends it as entry 2 of term 1",
        "S1 appends it as entry 2 of term 1",
        "S0 loses leadership",
        "S1 crashes before replying",
        "S0 has not answered",
    ];
    let story = run.story(Code::NoProgress);
    assert_eq!((texts(&story), &story.hint), (steps.to_vec(), &None), "the client has gone on to S1");
}

#[test]
fn a_call_that_waits_at_a_deposed_leader_has_a_hint_3a() {
    for is_deposed in [true, false] {
        let mut run = Run::new();
        run.invokes("Get");
        run.asks(0, Some(1));
        if is_deposed {
            run.written.add(0, "role", 0, &[("before", "leader".into())]);
        }
        assert_eq!(run.story(Code::NoProgress).hint.is_some_and(|hint| hint.contains("lost leadership")), is_deposed);
    }
}

#[test]
fn only_a_read_without_an_entry_has_the_hint_about_reads_3a() {
    let story = |entry| {
        let mut run = Run::new();
        run.calls("Append", 0, Some(1), 1);
        becomes(&mut run.written, 1, "leader", 4);
        run.calls("Get", 1, entry, 0);
        run.story(Code::NotLinearizable)
    };
    let local = story(None);
    assert_eq!(local.headline, "S1 answers a read before applying entry 1, an acknowledged write");
    let steps = [
        "client 7 calls Append; S0 appends it as entry 1 of term 1",
        "S0 has applied up to 1 and answers Ok",
        "S1 becomes the leader of term 4",
        "client 7 calls Get",
        "S1 has applied up to 0 and answers Ok without appending an entry",
    ];
    assert_eq!(texts(&local), steps);
    assert!(local.hint.is_some_and(|hint| hint.contains("confirm its leadership with a majority")));
    assert_eq!(story(Some(2)).hint, None);
}

/// Builds a run in which one append is logged as entries 2 and 4, and S1 then answers a get. `between` and `after` add
/// events before and after the get.
fn doubled(has_late_copy: bool, between: fn(&mut Written), after: fn(&mut Written)) -> Run {
    let mut run = Run::new();
    run.invokes("Put");
    let late = run.sends(0, "Ask");
    let request = run.asks(0, Some(1));
    run.answers(request, 1);
    run.invokes("Append");
    run.asks(0, Some(2));
    run.arrives(late, has_late_copy.then_some(3));
    let request = run.asks(0, Some(4));
    run.answers(request, 4);
    between(&mut run.written);
    run.calls("Get", 1, Some(5), 5);
    after(&mut run.written);
    run
}

#[test]
fn a_late_copy_between_two_entries_of_a_call_is_shown_3a() {
    let story = doubled(true, |written| _ = written.boots(1, 1, 3), |_| ()).story(Code::ExecutedTwice);
    let steps = [
        "client 7 calls Append; S0 appends it as entry 2 of term 1",
        "S0 appends a late duplicate of client 7's earlier call as entry 3",
        "S0 appends it as entry 4 of term 1",
    ];
    assert_eq!(texts(&story)[..3], steps);
    assert!(story.hint.is_some_and(|hint| hint.starts_with("a delayed duplicate") && !hint.contains("snapshot")));
}

#[test]
fn a_snapshot_is_named_only_if_the_reader_had_its_state_from_it_3b() {
    let is_named = |between, after| {
        let story = doubled(false, between, after).story(Code::ExecutedTwice);
        story.mistake.as_deref() == Some("TwiceBesideSnapshot")
    };
    assert!(is_named(|written| _ = written.boots(1, 1, 3), |_| ()));
    assert!(is_named(|written| _ = written.add(1, "snapshot", 0, &numbers([("index", 2)])), |_| ()));
    assert!(!is_named(|written| _ = written.boots(1, 1, 4), |_| ()), "it covers both entries");
    assert!(!is_named(|written| _ = written.boots(0, 1, 3), |_| ()), "it is another server's");
    assert!(!is_named(|_| (), |written| _ = written.boots(1, 1, 3)), "it comes after the read");
}

#[test]
fn a_call_is_said_to_be_executed_twice_only_if_a_client_saw_that_3a() {
    for (code, is_shown) in [(Code::ExecutedTwice, true), (Code::NotLinearizable, false)] {
        let story = doubled(false, |_| (), |_| ()).story(code);
        let described = [story.headline.contains("twice"), story.facts.len() == 2, story.mistake.is_some()];
        assert_eq!(described, [is_shown; 3], "{story:?}");
    }
}

#[test]
fn the_value_of_a_rejected_call_is_shown_with_its_readers_3b() {
    let mut run = Run::new();
    run.invokes("Put");
    let request = run.asks(0, Some(3));
    run.ends(request, 3, "it was not executed");
    run.calls("Get", 1, Some(4), 4);
    run.calls("Get", 0, Some(5), 5);
    run.written.add(2, "violation", 0, &[]);
    let evidence = [1, 2, 0].map(|call| Duration::from_millis(run.invokes[call]));
    let story =
        Story::of_finding(&run.written.record(), 2, Some(&Finding::new(Code::NotLinearizable).evidence(evidence)));
    let steps = [
        "client 7 calls Put; it becomes entry 3",
        "S0 answers Ok to that call, and the clerk returns an error",
        "S1 answers client 7's Get with that call's value",
        "S0 answers client 7's Get without that call's value",
    ];
    assert_eq!(texts(&story), steps);
}

#[test]
fn a_call_is_dated_by_its_start_and_excludes_a_registration_with_the_same_method() {
    let mut run = Run::new();
    run.invokes("Get");
    let (.., arrival) = run.asks(0, Some(1));
    run.written.0[arrival as usize - 2].fields.push(("bytes", 9_u64.into()));
    (0..20).for_each(|_| _ = run.written.add(1, "note", 0, &[]));
    let request = run.asks(0, Some(2));
    run.answers(request, 2);
    let first = run.story(Code::NotLinearizable).steps.remove(0);
    assert_eq!(first.text, "client 7 calls Get; S0 appends it as entry 2 of term 1 at 0.029");
    assert_eq!(first.at, Duration::from_millis(3));
}
