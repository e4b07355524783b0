//! Tests that the checker never reports success after exceeding a limit, and that large histories stay within the
//! limits.

use std::sync::Arc;
use std::time::Instant;

use crate::{BreachKind, Call, Judgement, Limits, Model, Operation, Outcome, Verdict, check};

fn append(client: u64, key: &str, text: &str, called_at: u64, returned_at: u64) -> Operation {
    let call = Call::Append { key: key.into(), value: text.into() };
    Operation { client, call, called_at, outcome: Outcome::Done, returned_at }
}

fn get(client: u64, key: &str, text: &str, called_at: u64, returned_at: u64) -> Operation {
    let outcome = Outcome::Value(Some(text.into()));
    Operation { client, call: Call::Get { key: key.into() }, called_at, outcome, returned_at }
}

/// Builds a register history that is slow to refute: `writes` overlapping writes, then two reads that disagree.
fn hard(writes: u64) -> Vec<Operation> {
    let write = |client| Operation {
        client,
        call: Call::Write(client.to_string().into()),
        called_at: client,
        outcome: Outcome::Done,
        returned_at: 1000 + client,
    };
    // The two reads come after all writes, so they cannot return different values.
    let read = |client: u64, value: u64, at| Operation {
        client,
        call: Call::Read,
        called_at: at,
        outcome: Outcome::Value(Some(value.to_string().into())),
        returned_at: at + 1,
    };
    let mut history: Vec<Operation> = (0..writes).map(write).collect();
    history.extend([read(100, 0, 2000), read(100, 1, 3000)]);
    history
}

fn judged(history: &[Operation], limits: Limits) -> Judgement {
    check(Model::Register, history, &limits)
}

#[test]
fn appends_that_wait_for_a_long_time_are_not_tried_before_every_put() {
    let texts = Vec::from_iter((0..30).map(|client| format!("{client},")));
    let mut history = Vec::from_iter((0..).zip(&texts).map(|(client, text)| append(client, "k", text, client, 900)));
    let put = Call::Put { key: "k".into(), value: "new,".into() };
    history.push(append(50, "k", "overwritten,", 100, 101));
    history.push(Operation { call: put, ..append(50, "k", "", 102, 103) });
    history.push(get(50, "k", &format!("new,{}", texts.concat()), 1000, 1001));
    let judgement = check(Model::KeyValue, &history, &Limits { steps: Some(1000), ..Limits::default() });
    assert_eq!(judgement.verdict, Verdict::Linearizable);
}

#[test]
fn a_history_that_exceeds_a_limit_is_unknown() {
    let broken = judged(&hard(10), Limits::default());
    std::assert_matches!(broken.verdict, Verdict::Broken(_));
    let cases = [
        (Limits { steps: Some(500), ..Limits::default() }, "the search did not finish within 500 steps"),
        (Limits { memory: 20_000, ..Limits::default() }, "the search reached its memory limit of 20000 bytes"),
        (
            Limits { deadline: Some(Instant::now()), ..Limits::default() },
            "the search did not finish before the deadline",
        ),
    ];
    for (limits, why) in cases {
        for threads in [1, 2] {
            let judgement = judged(&hard(10), Limits { threads, ..limits.clone() });
            assert_eq!(judgement.verdict, Verdict::Unknown(why.to_owned()));
            assert!(judgement.memo_bytes <= limits.memory && judgement.steps <= limits.steps.unwrap_or(u64::MAX));
        }
    }
}

/// Every key gets a short search first, so that a key that is slow to check cannot use up the step limit and hide a
/// violation on another key.
#[test]
fn each_key_gets_a_short_search() {
    let mut history = Vec::new();
    for client in 0..20 {
        history.push(append(client, "hard", &format!("{client};"), client, 1000));
    }
    history.push(get(99, "hard", "", 0, 1001));
    history.push(Operation { call: Call::Put { key: "hard".into(), value: "x".into() }, ..history[0].clone() });
    history.push(get(50, "easy", "x", 0, 1));
    for threads in [1, 3] {
        let limits = Limits { steps: Some(100_000), threads, ..Limits::default() };
        let judgement = check(Model::KeyValue, &history, &limits);
        let Verdict::Broken(breach) = judgement.verdict else { panic!("{:?}", judgement.verdict) };
        assert_eq!((breach.key.as_deref(), breach.kind), (Some("easy"), BreachKind::FromNowhere));
    }
}

/// A check on one thread gives an identical result each time, and the verdict is the same on any number of threads.
#[test]
fn a_judgement_is_the_same_each_time() {
    let mut history = Vec::new();
    // Add enough operations for the check to start several threads.
    history.extend((0..8000).map(|number| append(number % 10, "much", "", number, number + 5)));
    for key in ["a", "b", "c", "d"] {
        for client in 0..6 {
            history.push(append(client, key, &format!("{client};"), client, 100));
        }
        history.push(get(9, key, if key < "c" { "0;1;2;3;4;5;" } else { "0;1;2;" }, 101, 102));
    }
    let first = check(Model::KeyValue, &history, &Limits::default());
    std::assert_matches!(&first.verdict, Verdict::Broken(breach) if breach.key.as_deref() == Some("c"));
    for threads in [1, 1, 2, 4] {
        let again = check(Model::KeyValue, &history, &Limits { threads, ..Limits::default() });
        assert_eq!(again.verdict, first.verdict);
        assert!(threads > 1 || again == first, "{again:?} after {first:?}");
    }
}

#[test]
fn appends_to_a_long_text_take_few_steps() {
    let (clients, rounds) = (8, 500);
    let mut history = Vec::new();
    let mut text = String::new();
    for round in 0..rounds {
        for client in 0..clients {
            let at = 1000 * round + client;
            let piece = format!("x {client} {round} y");
            history.push(append(client, "0", &piece, at, at + 900));
        }
        // The appends take effect in the reverse order of their calls.
        for client in (0..clients).rev() {
            text += &format!("x {client} {round} y");
        }
        history.push(get(100, "0", &text, 1000 * round + 950, 1000 * round + 960));
    }
    let judgement = check(Model::KeyValue, &history, &Limits::default());
    assert_eq!(judgement.verdict, Verdict::Linearizable);
    let operations = (clients + 1) * rounds;
    // The search may try several orders within a round, but must not try combinations across rounds.
    assert!(judgement.steps < 20 * operations, "{} steps for {operations} operations", judgement.steps);
    assert!(judgement.memo_bytes < 4 << 20, "{} bytes", judgement.memo_bytes);

    // Finding a violation at the very end of the history takes few steps too.
    let last = history.last_mut().expect("it has some");
    last.outcome = Outcome::Value(Some(Arc::from(text.replacen("x 3 250 y", "", 1))));
    let judgement =
        check(Model::KeyValue, &history, &Limits { steps: Some(40 * 20 * operations), ..Limits::default() });
    let Verdict::Broken(breach) = judgement.verdict else { panic!("{:?}", judgement.verdict) };
    assert_eq!((breach.first_bad, breach.kind), (history.len() - 1, BreachKind::Lost), "{}", breach.message);
}

/// The checker quickly finds a read of a stale or never written value, even if so many calls got no reply that a full
/// search would take too long.
#[test]
fn a_plain_contradiction_needs_no_search() {
    let operation =
        |client, call, called_at, outcome| Operation { client, call, called_at, outcome, returned_at: called_at + 1 };
    let value = |value: u64| Some(value.to_string().into());
    let mut history = Vec::new();
    for number in 0..2000_u64 {
        let call = Call::Write((number % 50).to_string().into());
        let outcome = if number % 10 == 0 { Outcome::Unknown } else { Outcome::Done };
        history.push(operation(number, call, 10 * number, outcome));
        if number % 10 == 5 {
            history.push(operation(5000, Call::Read, 10 * number + 5, Outcome::Value(value(number % 50))));
        }
    }
    // 50 was never written, and the last write of 1 was long ago.
    for (wrong, kind) in [(50, BreachKind::FromNowhere), (1, BreachKind::Stale)] {
        let mut history = history.clone();
        history.push(operation(5000, Call::Read, 30_000, Outcome::Value(value(wrong))));
        let judgement = judged(&history, Limits { steps: Some(20_000), ..Limits::default() });
        let Verdict::Broken(breach) = judgement.verdict else { panic!("{:?}", judgement.verdict) };
        assert_eq!((breach.first_bad, breach.kind), (history.len() - 1, kind), "{}", breach.message);
        assert!(breach.prefix.len() > 1800, "{}", breach.prefix.len());
    }
}

/// A history with many calls that got no reply is checked in few steps, because the search tries such a call only where
/// another operation needs its effect.
#[test]
fn many_calls_without_an_answer_take_few_steps() {
    let mut history = Vec::new();
    for number in 0..200_u64 {
        let lost = append(number, "0", &format!("lost{number};"), number, number);
        history.push(Operation { outcome: Outcome::Unknown, ..lost });
    }
    let mut text = String::new();
    for number in 0..100_u64 {
        let at = 1000 + 10 * number;
        let took = 199 - number;
        text += &format!("lost{took};");
        history.push(append(500, "0", &format!("{number};"), at, at + 1));
        text += &format!("{number};");
        history.push(get(500, "0", &text, at + 2, at + 3));
    }
    let limits = Limits { steps: Some(100_000), ..Limits::default() };
    assert_eq!(check(Model::KeyValue, &history, &limits).verdict, Verdict::Linearizable);

    let mut register = Vec::new();
    for number in 0..60_u64 {
        let call = Call::Write((number % 5).to_string().into());
        register.push(Operation { client: number, call, called_at: number, outcome: Outcome::Unknown, returned_at: 0 });
    }
    for number in 0..30_u64 {
        let at = 1000 + 10 * number;
        let value = (number * 7 % 5).to_string();
        let outcome = Outcome::Value(Some(value.into()));
        register.push(Operation { client: 500, call: Call::Read, called_at: at, outcome, returned_at: at + 1 });
    }
    assert_eq!(judged(&register, limits).verdict, Verdict::Linearizable);
}
