//! Tests the checker's verdicts and exact messages on small hand-written histories.

use std::sync::Arc;

use crate::{Breach, BreachKind, Call, Clock, Limits, Model, Operation, Outcome, Verdict, check, missing_initial};

const MS: u64 = 1_000_000;

/// Builds a history from lines of the form `CLIENT CALL..RETURN OPERATION [-> RESULT]`, with times in ms. A RETURN of
/// `?` means none, `write@7` uses the register of key 7, and a RESULT may be `nil`, or `no` for a failure.
fn history(lines: &[&str]) -> Vec<Operation> {
    lines.iter().map(|line| operation(line)).collect()
}

fn operation(line: &str) -> Operation {
    let (head, result) = line.split_once(" -> ").map_or((line, None), |(head, result)| (head, Some(result)));
    let words: Vec<&str> = head.split(' ').collect();
    let text = |at: usize| -> Arc<str> { words[at].replace('_', " ").into() };
    let (verb, of) = words[2].split_once('@').map_or((words[2], None), |(verb, key)| (verb, Some(key)));
    let call = match verb {
        "get" => Call::Get { key: text(3) },
        "put" => Call::Put { key: text(3), value: words[4].trim_matches('"').replace('_', " ").into() },
        "append" => Call::Append { key: text(3), value: text(4) },
        "read" => Call::Read,
        "write" => Call::Write(text(3)),
        "cas" => Call::CompareAndSet { expected: text(3), new: text(4) },
        "acquire" => Call::Acquire,
        "release" => Call::Release,
        other => panic!("{other}"),
    };
    let call = match of {
        Some(key) => Call::At { key: key.into(), call: Box::new(call) },
        None => call,
    };
    let (from, to) = words[1].split_once("..").expect("a time has two ends");
    let outcome = match (to, result) {
        ("?", _) => Outcome::Unknown,
        (_, None) => Outcome::Done,
        (_, Some("no")) => Outcome::Failed,
        (_, Some("nil")) => Outcome::Value(None),
        (_, Some(text)) => Outcome::Value(Some(text.trim_matches('"').replace('_', " ").into())),
    };
    let at = |word: &str| word.parse::<u64>().map_or(0, |ms| ms * MS);
    Operation { client: words[0].parse().expect("a client"), call, called_at: at(from), outcome, returned_at: at(to) }
}

fn passes(lines: &[&str]) {
    let history = history(lines);
    let judgement = check(history[0].call.model(), &history, &Limits::default());
    assert_eq!(judgement.verdict, Verdict::Linearizable, "{lines:?}");
}

fn breach(lines: &[&str]) -> Breach {
    let history = history(lines);
    match check(history[0].call.model(), &history, &Limits::default()).verdict {
        Verdict::Broken(breach) => breach,
        other => panic!("{other:?}: {lines:?}"),
    }
}

/// Asserts that the history in `lines` is not linearizable, and that the checker reports this `kind` and `message`.
/// `bad` is the index of the offending operation, and `other` that of the one it contradicts.
fn says(lines: &[&str], kind: BreachKind, bad: usize, other: Option<usize>, message: &str) {
    let breach = breach(lines);
    assert_eq!(breach.message, message);
    assert_eq!((breach.kind, breach.first_bad, breach.other), (kind, bad, other));
}

#[test]
fn linearizable_histories_pass() {
    passes(&["0 0..1 get k -> \"\"", "0 2..3 put k a", "0 4..5 append k b", "0 6..7 get k -> ab"]);
    // A get may see a put that overlaps it, or not.
    passes(&["0 0..10 put k a", "1 1..2 get k -> a", "2 3..4 get k -> a"]);
    passes(&["0 0..10 put k a", "1 1..2 get k -> \"\"", "2 3..4 get k -> a"]);
    // An unanswered call may take effect immediately, later or never.
    passes(&["0 0..? append k a", "1 1..2 get k -> a"]);
    passes(&["0 0..? append k a", "1 1..2 get k -> \"\"", "1 3..4 get k -> \"\"", "1 5..6 get k -> a"]);
    passes(&["0 0..? append k a", "1 1..2 append k b", "1 3..4 get k -> b"]);
    passes(&["0 0..1 read -> nil", "1 2..3 write 1", "0 4..5 cas 1 2", "1 6..7 cas 1 3 -> no", "0 8..9 read -> 2"]);
    passes(&["0 0..? cas 1 2", "1 1..2 write 1", "1 3..4 read -> 2"]);
    passes(&["0 0..1 read -> nil", "0 2..3 cas nil 1", "0 4..5 write nil", "0 6..7 read -> nil"]);
    // Keys do not affect each other.
    passes(&["0 0..1 put a x", "0 2..3 get b -> \"\"", "0 4..5 get a -> x"]);
    // A failed operation changed nothing, and reveals nothing about the value.
    passes(&["0 0..1 write 1", "1 2..3 cas 1 2 -> no", "0 4..5 read -> 1"]);
    passes(&["0 0..1 put k a -> no", "0 2..3 get k -> no", "0 4..5 get k -> \"\""]);
}

#[test]
fn registers_may_have_keys() {
    passes(&["0 0..1 write@7 1", "0 2..3 read@8 -> nil", "0 4..5 cas@7 1 2", "0 6..7 read@7 -> 2"]);
    says(
        &["0 0..1 write@7 1", "0 2..3 write@8 2", "1 4..5 read@7 -> 2"],
        BreachKind::FromNowhere,
        2,
        None,
        "client 1's Read() of key 7 at 0.004s..0.005s returned 2, which nobody wrote",
    );
}

#[test]
fn texts_may_be_in_a_keyed_call() {
    passes(&["0 0..1 put@7 k a", "0 2..3 append@7 k b", "0 4..5 get@7 k -> ab"]);
    says(
        &["0 0..1 put@7 k a", "0 2..3 append@7 k b", "1 4..5 get@7 k -> a"],
        BreachKind::Other,
        2,
        None,
        "client 1's Get(\"k\") of key 7 at 0.004s..0.005s returned \"a\", which no ordering of the calls so far can \
         explain; one valid ordering of the other 2 operations results in \"ab\"",
    );
}

#[test]
fn a_mutex_has_one_holder() {
    passes(&["0 0..1 acquire", "1 2..9 acquire", "0 3..4 release", "1 10..11 release"]);
    // A release without a reply may have taken effect, and a failed acquire has no effect.
    passes(&["0 0..1 acquire", "0 2..? release", "1 3..4 acquire", "2 5..6 acquire -> no"]);
    passes(&["0 0..1 acquire@a", "1 2..3 acquire@b"]);
    says(
        &["0 0..1 acquire", "1 2..3 acquire"],
        BreachKind::Stale,
        1,
        Some(0),
        "client 1's Acquire() at 0.002s..0.003s found the mutex free, but a newer operation, client 0's Acquire() at \
         0.000s..0.001s, had already returned",
    );
    says(
        &["0 0..1 release"],
        BreachKind::FromNowhere,
        0,
        None,
        "client 0's Release() at 0.000s..0.001s found the mutex held, which nobody had acquired",
    );
    says(
        &["0 0..1 release", "0 2..3 acquire"],
        BreachKind::FromTheFuture,
        0,
        Some(1),
        "client 0's Release() at 0.000s..0.001s found the mutex held, but it was not acquired until later, by \
         client 0's Acquire() at 0.002s..0.003s",
    );
    assert_eq!(breach(&["0 0..9 acquire", "1 0..9 acquire"]).kind, BreachKind::Other);
}

#[test]
fn objects_may_have_initial_values() {
    let message = |lines: &[&str], initial: &str| {
        let history = history(lines);
        let limits = Limits { initial: Some(initial.into()), ..Limits::default() };
        match check(history[0].call.model(), &history, &limits).verdict {
            Verdict::Linearizable => String::new(),
            Verdict::Broken(breach) => breach.message,
            Verdict::Unknown(why) => panic!("{why}"),
        }
    };
    assert_eq!(message(&["0 0..1 read -> 0", "0 2..3 cas 0 1", "0 4..5 read@7 -> 0"], "0"), "");
    assert_eq!(
        message(&["0 0..1 get k -> a", "0 2..3 append k b", "0 4..5 get k -> ab", "0 6..7 get l -> a"], "a"),
        ""
    );
    assert_eq!(
        message(&["0 0..1 read -> nil"], "0"),
        "client 0's Read() at 0.000s..0.001s returned nil, which nobody wrote"
    );
    assert_eq!(
        message(&["0 0..1 write 1", "0 2..3 read -> 0"], "0"),
        "client 0's Read() at 0.002s..0.003s returned 0, but a newer operation, client 0's Write(1) at \
         0.000s..0.001s, had already returned"
    );
    assert!(
        message(&["0 0..1 get k -> \"\""], "a")
            .ends_with("one valid ordering of the other 0 operations results in \"a\"")
    );
}

/// If a history fails only because its objects did not start with the default value, `missing_initial` finds the value
/// that they started with.
#[test]
fn a_missing_initial_value_is_found() {
    let found = |lines: &[&str]| {
        let history = history(lines);
        let (model, limits) = (history[0].call.model(), Limits::default());
        let judgement = check(model, &history, &limits);
        missing_initial(model, &history, &judgement, &limits).map(|value| value.to_string())
    };
    assert_eq!(found(&["0 0..1 read -> 0", "0 2..3 write 1", "0 4..5 read -> 1"]).as_deref(), Some("0"));
    // The offending operation need not be the one that observed the initial value.
    assert_eq!(found(&["0 0..? cas 0 1", "1 1..2 read -> 1", "2 0..9 read -> 0"]).as_deref(), Some("0"));
    assert_eq!(found(&["0 0..1 read@7 -> 5", "0 2..3 read@8 -> 5"]).as_deref(), Some("5"));
    assert_eq!(found(&["0 0..1 get k -> a", "0 2..3 append k b", "0 4..5 get k -> ab"]).as_deref(), Some("a"));
    assert_eq!(found(&["0 0..1 read -> 0", "0 2..3 read -> 1"]), None);
    assert_eq!(found(&["0 0..1 write 1", "0 2..3 read -> nil"]), None);
    assert_eq!(found(&["0 0..1 release"]), None);
    assert_eq!(found(&["0 0..1 write 1"]), None);
}

/// If a call begins at exactly the time at which another returns, the two are ordered only if the same client made
/// both. For different clients they count as concurrent.
#[test]
fn a_clients_next_call_comes_after_its_last() {
    passes(&["0 0..1 put k a", "1 1..2 get k -> \"\""]);
    let lines = ["0 0..1 put k a", "0 1..2 get k -> \"\""];
    assert_eq!(breach(&lines).kind, BreachKind::Stale);
}

#[test]
fn from_nowhere() {
    says(
        &["1 0..1000 append 0 x_0_0_y", "3 1204..1209 get 0 -> x_0_1_y"],
        BreachKind::FromNowhere,
        1,
        None,
        "client 3's Get(\"0\") at 1.204s..1.209s returned \"x 0 1 y\", which nobody wrote",
    );
    says(
        &["1 0..1000 append 0 ab", "3 1204..1209 get 0 -> abc"],
        BreachKind::FromNowhere,
        1,
        None,
        "client 3's Get(\"0\") at 1.204s..1.209s returned \"abc\", but nobody wrote \"c\"",
    );
    says(
        &["1 0..1000 write 1", "3 1204..1209 read -> 2"],
        BreachKind::FromNowhere,
        1,
        None,
        "client 3's Read() at 1.204s..1.209s returned 2, which nobody wrote",
    );
}

#[test]
fn from_the_future() {
    says(
        &["3 1204..1209 get 0 -> x_0_1_y", "1 1310..1312 append 0 x_0_1_y"],
        BreachKind::FromTheFuture,
        0,
        Some(1),
        "client 3's Get(\"0\") at 1.204s..1.209s returned \"x 0 1 y\", which was not written until later, by client \
         1's Append(\"0\", \"x 0 1 y\") at 1.310s..1.312s",
    );
    says(
        &["0 0..1 append 0 a", "3 1204..1209 get 0 -> ab", "1 1310..? append 0 b"],
        BreachKind::FromTheFuture,
        1,
        Some(2),
        "client 3's Get(\"0\") at 1.204s..1.209s returned \"ab\", but \"b\" was not written until later, by client \
         1's Append(\"0\", \"b\") at 1.310s..?",
    );
    says(
        &["3 4..9 cas 7 8", "1 10..12 write 7"],
        BreachKind::FromTheFuture,
        0,
        Some(1),
        "client 3's CompareAndSet(7, 8) at 0.004s..0.009s found 7, but it was not written until later, by client 1's \
         Write(7) at 0.010s..0.012s",
    );
}

#[test]
fn stale() {
    says(
        &["0 0..1 append k a", "1 2..3 append k b", "2 4..5 get k -> a"],
        BreachKind::Stale,
        2,
        Some(1),
        "client 2's Get(\"k\") at 0.004s..0.005s returned \"a\", which is missing \"b\", although client 1's \
         Append(\"k\", \"b\") at 0.002s..0.003s had already returned",
    );
    says(
        &["0 0..9 append k a", "1 2..3 get k -> a", "2 4..5 get k -> \"\""],
        BreachKind::Stale,
        2,
        Some(1),
        "client 2's Get(\"k\") at 0.004s..0.005s returned \"\", which is missing \"a\", although client 1's \
         Get(\"k\") at 0.002s..0.003s had already seen it",
    );
    // The get misses a put that had returned, and returns the value that this put replaced.
    says(
        &["0 0..1 put k a", "1 2..3 put k b", "2 4..5 get k -> a"],
        BreachKind::Stale,
        2,
        Some(1),
        "client 2's Get(\"k\") at 0.004s..0.005s returned \"a\", which is missing \"b\", although client 1's \
         Put(\"k\", \"b\") at 0.002s..0.003s had already returned",
    );
    says(
        &["0 0..1 write 1", "1 2..3 write 2", "2 4..5 read -> 1"],
        BreachKind::Stale,
        2,
        Some(1),
        "client 2's Read() at 0.004s..0.005s returned 1, but a newer operation, client 1's Write(2) at \
         0.002s..0.003s, had already returned",
    );
    says(
        &["0 0..1 write 1", "1 2..9 write 2", "2 3..4 read -> 2", "2 5..6 read -> 1"],
        BreachKind::Stale,
        3,
        Some(2),
        "client 2's Read() at 0.005s..0.006s returned 1, but client 2's Read() at 0.003s..0.004s had already \
         returned 2, which is newer",
    );
    says(
        &["0 0..1 write 1", "2 5..6 read -> nil"],
        BreachKind::Stale,
        1,
        Some(0),
        "client 2's Read() at 0.005s..0.006s returned nil, but a newer operation, client 0's Write(1) at \
         0.000s..0.001s, had already returned",
    );
}

#[test]
fn a_write_that_a_put_has_overwritten_is_not_called_missing() {
    let writes = ["0 0..1 append k a", "0 2..3 append k b", "0 4..5 put k c", "0 6..7 put k d", "0 8..9 append k e"];
    for get in ["1 10..11 get k -> \"\"", "1 10..11 get k -> b", "1 10..11 get k -> e"] {
        let found = breach(&[&writes[..], &[get]].concat());
        assert!(found.message.contains("which is missing \"d\""), "{}", found.message);
        assert_eq!(found.other, Some(3));
    }
    // An append that overlaps the last put may have been overwritten too.
    assert_eq!(breach(&["0 0..2 append k a", "1 1..3 put k b", "2 4..5 get k -> \"\""]).other, Some(1));
}

#[test]
fn lost() {
    says(
        &["0 0..1 append k a", "1 2..3 append k b", "2 4..5 get k -> b"],
        BreachKind::Lost,
        2,
        Some(0),
        "client 2's Get(\"k\") at 0.004s..0.005s returned \"b\", which is missing \"a\" from client 0's \
         Append(\"k\", \"a\") at 0.000s..0.001s but contains the later \"b\" from client 1's Append(\"k\", \"b\") at \
         0.002s..0.003s",
    );
    says(
        &["0 0..9 append k a", "1 0..9 append k b", "2 4..5 get k -> a", "3 6..7 get k -> b"],
        BreachKind::Lost,
        3,
        Some(2),
        "client 3's Get(\"k\") at 0.006s..0.007s returned \"b\", which is missing \"a\" before \"b\", although \
         client 2's Get(\"k\") at 0.004s..0.005s saw it there",
    );
}

#[test]
fn twice() {
    says(
        &["0 0..9 append k x_0_0_y", "1 4..5 get k -> x_0_0_yx_0_0_y"],
        BreachKind::Twice,
        1,
        Some(0),
        "client 1's Get(\"k\") at 0.004s..0.005s returned \"x 0 0 yx 0 0 y\", which contains \"x 0 0 y\" 2 times: \
         client 0's Append(\"k\", \"x 0 0 y\") at 0.000s..0.009s took effect more than once",
    );
}

/// A get's result such as "abab", which can be split into appended strings in several ways, is not blamed on an append
/// that took effect twice.
#[test]
fn cut_in_several_ways() {
    let appends = ["0 0..1 append k a", "0 2..3 append k b", "0 4..5 append k ab", "0 6..7 append k c"];
    let found = breach(&[&appends[..], &["1 8..9 get k -> abab"]].concat());
    assert_eq!((found.kind, found.other), (BreachKind::Other, None), "{}", found.message);
    let found = breach(&[&appends[..], &["1 8..9 get k -> cc"]].concat());
    assert_eq!((found.kind, found.other), (BreachKind::Twice, Some(3)), "{}", found.message);
    // Two apparent appends may be a single put.
    let puts = ["0 0..1 append k a", "0 2..3 append k b", "0 4..5 put k ab", "1 6..7 get k -> abb"];
    assert_eq!(breach(&puts).kind, BreachKind::Other);
}

/// A violation is explained correctly if the history has a put of the empty string, which erases earlier writes and
/// leaves no trace in a get's result.
#[test]
fn overwritten_by_an_empty_put() {
    says(
        &["0 0..1 put k a", "1 2..3 put k \"\"", "2 4..5 get k -> a"],
        BreachKind::Stale,
        2,
        Some(1),
        "client 2's Get(\"k\") at 0.004s..0.005s returned \"a\", which contains \"a\" from client 0's Put(\"k\", \
         \"a\") at 0.000s..0.001s, although client 1's Put(\"k\", \"\") at 0.002s..0.003s had overwritten it",
    );
    says(
        &["0 0..1 append k p", "0 2..3 append k q", "0 4..5 put k \"\"", "0 6..7 append k p", "1 8..9 get k -> pp"],
        BreachKind::Twice,
        4,
        Some(2),
        "client 1's Get(\"k\") at 0.008s..0.009s returned \"pp\", which contains \"p\" 2 times, but only 1 of them \
         can be newer than client 0's Put(\"k\", \"\") at 0.004s..0.005s",
    );
    // An empty put does not explain the absence of an append that came after it.
    let lines = ["0 0..1 put k \"\"", "0 2..3 append k p", "0 4..5 append k q", "1 6..7 get k -> p"];
    assert_eq!((breach(&lines).kind, breach(&lines).other), (BreachKind::Stale, Some(2)));
    // If a result begins with a put's value, an earlier append of the same string does not count as part of it.
    let lines =
        ["0 0..1 append k a", "0 2..3 put k a", "1 4..9 append k b", "0 5..6 get k -> ab", "1 10..11 get k -> a"];
    assert_eq!((breach(&lines).kind, breach(&lines).other), (BreachKind::Stale, Some(2)));
    let lines =
        ["0 0..1 append k a", "0 2..3 put k a", "1 4..20 append k b", "0 5..6 get k -> ab", "2 10..11 get k -> a"];
    assert_eq!((breach(&lines).kind, breach(&lines).other), (BreachKind::Stale, Some(3)));
    // An empty put explains nothing if it began after the get, and proves no overwrite until it has returned.
    let lines = ["0 0..1 append k a", "1 2..3 get k -> \"\"", "0 4..5 put k \"\""];
    assert_eq!((breach(&lines).kind, breach(&lines).other), (BreachKind::Stale, Some(0)));
    let lines = ["0 0..1 append k a", "0 2..3 append k b", "1 4..9 put k \"\"", "2 5..6 get k -> ba"];
    assert_eq!((breach(&lines).kind, breach(&lines).other), (BreachKind::Order, Some(0)));
    // A string that was appended again after the put does not count as overwritten.
    let lines =
        ["0 0..1 append k p", "0 2..3 put k \"\"", "0 4..5 append k p", "0 6..7 append k q", "0 8..9 append k r"];
    let breach = breach(&[&lines[..], &["1 10..11 get k -> prq"]].concat());
    assert_eq!((breach.kind, breach.other), (BreachKind::Order, Some(3)));
}

#[test]
fn order() {
    says(
        &["0 0..1 append k a", "1 2..3 append k b", "2 4..5 get k -> ba"],
        BreachKind::Order,
        2,
        Some(0),
        "client 2's Get(\"k\") at 0.004s..0.005s returned \"ba\", which has \"b\" before \"a\", but client 0's \
         Append(\"k\", \"a\") at 0.000s..0.001s had returned before client 1's Append(\"k\", \"b\") at \
         0.002s..0.003s began",
    );
    says(
        &["0 0..9 append k a", "1 0..9 append k b", "2 4..5 get k -> ab", "3 6..7 get k -> ba"],
        BreachKind::Order,
        3,
        Some(2),
        "client 3's Get(\"k\") at 0.006s..0.007s returned \"ba\", which has \"b\" before \"a\", but client 2's \
         Get(\"k\") at 0.004s..0.005s saw the opposite order",
    );
    says(
        &["0 0..9 write 1", "1 0..9 write 2", "2 1..2 read -> 1", "2 3..4 read -> 2", "2 5..6 read -> 1"],
        BreachKind::Order,
        4,
        Some(3),
        "client 2's Read() at 0.005s..0.006s returned 1, which was written only once, by client 0's Write(1) at \
         0.000s..0.009s; that value had already been read and overwritten when client 2's Read() at 0.003s..0.004s \
         returned 2",
    );
}

#[test]
fn other() {
    // Two compare-and-sets both replace the value 1, but only one of them can have succeeded.
    says(
        &["0 0..1 write 1", "1 2..9 cas 1 2", "2 2..9 cas 1 3"],
        BreachKind::Other,
        2,
        None,
        "client 2's CompareAndSet(1, 3) at 0.002s..0.009s found 1, which no ordering of the calls so far can \
         explain; one valid ordering of the other 2 operations results in 2",
    );
}

/// If a value is written twice, a read cannot get it from the write that begins only after the read has returned.
#[test]
fn equal_writes_are_distinguished() {
    let lines = ["0 0..? write 1", "1 1..2 read -> 1", "1 3..4 write 2", "1 5..6 read -> 1"];
    assert_eq!(breach(&lines).first_bad, 3);
    assert_eq!(breach(&[&lines[..], &["2 7..? write 1"]].concat()).first_bad, 3);
    passes(&[&lines[..], &["2 4..? write 1"]].concat());
    // Client 1's write must be ordered first, because that client's compare-and-set follows it immediately.
    passes(&["0 0..2 write 1", "1 0..2 write 1", "1 2..2 cas 1 2", "2 3..4 read -> 1"]);
}

/// If there are several violations, the earliest is reported, with a valid order of the operations before it.
#[test]
fn the_first_breach_is_reported_with_its_prefix() {
    let lines = [
        "0 0..1 append k a",
        "1 2..3 get k -> \"\"",
        "0 4..5 append k b",
        "1 6..7 get k -> \"\"",
        "1 8..9 get other -> x",
    ];
    let breach = breach(&lines);
    assert_eq!((breach.first_bad, breach.prefix, breach.key.as_deref()), (1, vec![0], Some("k")));
}

#[test]
fn a_long_text_is_shown_by_its_ends() {
    let piece = "0123456789".repeat(9);
    let breach = breach(&[&format!("0 0..1 append k {piece}"), "1 2..3 get k -> \"\""]);
    let shown = "\"01234567890123456789..012345678901234567890123456789\" (90 characters)";
    assert!(
        breach.message.contains(&format!("is missing {shown}, although client 0's Append(\"k\", {shown})")),
        "{}",
        breach.message
    );
}

#[test]
fn moments_may_be_lines() {
    let mut history = history(&["0 0..1 put k a", "1 2..3 get k -> \"\""]);
    for operation in &mut history {
        (operation.called_at, operation.returned_at) = (operation.called_at / MS + 1, operation.returned_at / MS + 1);
    }
    let Verdict::Broken(breach) =
        check(Model::KeyValue, &history, &Limits { clock: Clock::Lines, ..Limits::default() }).verdict
    else {
        panic!("it is broken");
    };
    assert_eq!(
        breach.message,
        "client 1's Get(\"k\") at lines 3..4 returned \"\", which is missing \"a\", although client 0's Put(\"k\", \
         \"a\") at lines 1..2 had already returned"
    );
}

/// Returns the disputed write of a non-linearizable history, the get that saw it, and the get that missed it.
fn disputed(lines: &[&str]) -> Option<(usize, usize, Option<usize>)> {
    crate::disputed_write(&history(lines), &breach(lines)).map(|found| (found.write, found.seen_by, found.missed_by))
}

#[test]
fn a_write_that_only_one_of_two_gets_has_seen_is_named() {
    let appended =
        ["0 0..1 put k a", "1 2..? append k x", "0 3..4 append k b", "0 5..6 get k -> ab", "0 7..8 get k -> axb"];
    let message = "client 0's Get(\"k\") at 0.007s..0.008s returned \"axb\", which has \"x\" before \"b\", but \
        client 0's Get(\"k\") at 0.005s..0.006s saw \"b\" with no \"x\" before it";
    says(&appended, BreachKind::Order, 4, Some(3), message);
    assert_eq!(disputed(&appended), Some((1, 4, Some(3))));

    let put = ["0 0..1 put k a", "1 2..? put k x", "0 3..4 get k -> x", "0 5..6 get k -> a"];
    let message = "client 0's Get(\"k\") at 0.005s..0.006s returned \"a\", which contains the value from client 0's \
        Put(\"k\", \"a\") at 0.000s..0.001s, but client 0's Get(\"k\") at 0.003s..0.004s had already seen it \
        replaced by the value from client 1's Put(\"k\", \"x\") at 0.002s..?";
    says(&put, BreachKind::Stale, 3, Some(2), message);
    assert_eq!(disputed(&put), Some((1, 2, Some(3))));

    let again = ["1 0..? put k x", "0 1..2 get k -> x", "0 3..4 put k a", "0 5..6 get k -> a", "0 7..8 get k -> x"];
    assert_eq!(disputed(&again), Some((0, 4, Some(3))));
}

#[test]
fn an_answer_that_fits_into_no_order_names_its_write() {
    let lines = ["1 0..? put k x", "0 1..2 get k -> x", "0 3..4 put k a", "0 7..8 get k -> x"];
    let message = breach(&lines).message;
    assert!(
        message.ends_with("; the result contains the value from client 1's Put(\"k\", \"x\") at 0.000s..?"),
        "{message}"
    );
    assert_eq!(disputed(&lines), Some((0, 3, None)));
}

#[test]
fn a_value_of_a_rejected_call_or_of_another_key_names_that_call() {
    for (lines, end) in [
        (["1 0..1 put k x -> no", "0 2..3 get k -> x"], "Put(\"k\", \"x\") at 0.000s..0.001s, which was rejected"),
        (["1 0..1 write 2 -> no", "0 2..3 read -> 2"], "Write(2) at 0.000s..0.001s, which was rejected"),
        (["1 0..1 put j x", "0 2..3 get k -> x"], "Put(\"j\", \"x\") at 0.000s..0.001s, which is for another key"),
        (["0 2..3 get k -> x", "1 4..5 put j x"], "which nobody wrote"),
    ] {
        let message = breach(&lines).message;
        assert!(message.ends_with(end), "{message}");
    }
    assert_eq!(disputed(&["1 0..1 put j x", "0 2..3 get k -> x"]), Some((0, 1, None)));
}
