//! Tests the `flow` events, which reports use to trace a value through a program.

use labsim::record::{Value, flow};

use super::*;

fn follow() {
    flow::start(|bytes| bytes.len() as u64, |_| true);
}

#[test]
fn following_values_changes_neither_the_run_nor_its_other_events() {
    for seed in 0..SEEDS {
        let [plain, followed] = [false, true].map(|follows| {
            simulate(Config::seed(seed).record(true), move || {
                follows.then(follow);
                busy()
            })
        });
        assert_eq!((plain.hash, plain.steps), (followed.hash, followed.steps));
        let others = followed.record.events.iter().map(|event| event.kind).filter(|kind| *kind != flow::KIND);
        assert!(others.eq(plain.record.events.iter().map(|event| event.kind)));
        assert!(followed.record.events.len() > plain.record.events.len());
    }
}

#[test]
fn a_channel_records_the_variant_of_a_borrowed_message_also_in_a_select() {
    let record = recorded(0, || {
        follow();
        let text = String::from("borrowed");
        let (tx, rx) = bounded(2);
        tx.send(Ok(&text)).unwrap();
        tx.send(Err(())).unwrap();
        rx.recv().unwrap().unwrap();
        labsim::select! { recv(rx) -> _ => {} }
    });
    let transfers = record.events.iter().filter_map(|event| event.text_of("action").zip(event.number_of("variant")));
    assert_eq!(Vec::from_iter(transfers), [("put", 0), ("put", 1), ("take", 0), ("take", 1)]);
}

#[test]
fn a_received_message_names_its_send_even_if_senders_overtake_each_other() {
    for (seed, capacity) in (0..SEEDS).flat_map(|seed| [0, 1, 8].map(|capacity| (seed, capacity))) {
        let record = recorded(seed, move || {
            follow();
            let (tx, rx) = bounded(capacity);
            for message in [Ok(()), Err(())] {
                let tx = tx.clone();
                thread::spawn("sender", move || (0..3).for_each(|_| tx.send(message).unwrap()));
            }
            thread::sleep(MS);
            for _ in 0..3 {
                _ = rx.recv().unwrap();
                labsim::select! { recv(rx) -> _ => {} }
            }
        });
        let takes = record.events.iter().filter(|event| event.text_of("action") == Some("take"));
        let puts = takes.map(|take| {
            let put = record.event(take.number_of("put").unwrap()).unwrap();
            assert_eq!(put.number_of("variant"), take.number_of("variant"));
            put.number
        });
        assert_eq!(std::collections::BTreeSet::from_iter(puts).len(), 6);
    }
}

#[test]
fn only_the_sends_of_a_receiver_have_stacks() {
    let outcome = simulate(Config::seed(0).record(true), || {
        follow();
        let (tx, rx) = bounded(1);
        tx.send(()).unwrap();
        rx.recv().unwrap();
        tx.send(()).unwrap();
        panic!("only a failed run has stacks");
    });
    let puts = outcome.record.events.iter().filter(|event| event.text_of("action") == Some("put"));
    assert_eq!(Vec::from_iter(puts.map(|put| put.field("stack").is_some())), [false, true]);
}

#[test]
fn only_a_failed_run_has_stacks() {
    for fails in [false, true] {
        let outcome = simulate(Config::seed(0).record(true), move || {
            follow();
            thread::spawn("child", || ()).join().unwrap();
            assert!(!fails);
        });
        let spawn = only(&outcome.record, flow::KIND);
        assert_eq!(format!("{:?}", spawn.field("stack")).contains("value_flow.rs"), fails, "{spawn:?}");
        assert!(!spawn.fields.iter().any(|(_, value)| matches!(value, Value::Numbers(_))), "addresses are left");
    }
}

#[test]
fn a_wait_is_recorded_once_with_its_end_and_the_section_that_notifies() {
    let record = recorded(0, || {
        follow();
        let shared = std::sync::Arc::new((labsim::sync::Mutex::new(true), labsim::sync::Condvar::new()));
        let theirs = shared.clone();
        thread::spawn("notifier", move || {
            // Meanwhile, the simulator repeatedly wakes the waiter to check its condition.
            (0..20).for_each(|_| thread::sleep(1000 * MS));
            *theirs.0.lock() = false;
            theirs.1.notify_all();
        });
        shared.1.wait_while(&mut shared.0.lock(), |must_wait| *must_wait);
    });
    let waits = Vec::from_iter(record.events.iter().filter(|event| event.text_of("waits_for") == Some("condvar")));
    assert_eq!(waits.len(), 1);
    std::assert_matches!(waits[0].field("until_us"), Some(Value::Fraction(until)) if *until >= 20e6);
    let sections = record.events.iter().filter(|event| event.kind == flow::KIND && event.field("lock").is_some());
    assert_eq!(Vec::from_iter(sections.map(|section| section.field("notifies").is_some())), [false, true, false]);

    let waker = record.event(waits[0].number_of("woken_by").unwrap()).unwrap();
    assert_eq!(record.threads[waker.thread as usize].name, "notifier");
    let mut sleeps = record.events.iter().filter(|event| event.text_of("waits_for") == Some("time"));
    assert!(sleeps.all(|sleep| sleep.field("woken_by").is_none()));
}
