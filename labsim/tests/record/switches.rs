//! Tests the trace of thread switches against the record of the same run.

use std::collections::BTreeSet;

use labsim::decision::{Decider, Kept};
use labsim::sync::{Arc, Mutex};
use labsim::time::Duration;
use labsim::{Config, Outcome, Scheduler, Stop, TurnEnd, record, simulate, thread};

const WORKERS: [&str; 4] = ["a", "b", "c", "d"];

/// Simulates threads that compete for a lock. Each of them records an event after each of its operations.
fn compete(config: Config, kept: Kept) -> Outcome<()> {
    simulate(config, move || {
        Decider::new(kept).install();
        let lock = Arc::new(Mutex::new(()));
        let workers = WORKERS.map(|name| {
            let lock = Arc::clone(&lock);
            thread::spawn(name, move || {
                for _ in 0..8 {
                    let guard = lock.lock();
                    record::emit("locked", Vec::new);
                    labsim::time::Instant::now();
                    record::emit("unlocks", Vec::new);
                    drop(guard);
                    record::emit("yields", Vec::new);
                    thread::yield_now();
                    record::emit("continues", Vec::new);
                }
            })
        });
        workers.into_iter().for_each(|worker| worker.join().unwrap());
    })
}

fn config(seed: u64, scheduler: Scheduler) -> Config {
    let delay_limit = Duration::from_millis(if matches!(scheduler, Scheduler::Delays(_)) { 5 } else { 0 });
    Config { scheduler: Some(scheduler), delay_limit, ..Config::seed(seed) }
}

fn traced(config: Config, explained_switch: Option<u64>) -> Outcome<()> {
    compete(Config { trace: true, record: true, explained_switch, ..config }, Kept::all())
}

fn source_line(place: &std::panic::Location<'_>) -> String {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(place.file());
    std::fs::read_to_string(path).unwrap().lines().nth(place.line() as usize - 1).unwrap().to_owned()
}

#[test]
fn an_explanation_agrees_with_the_record_under_each_strategy_and_keeps_the_hash() {
    let (mut wanted_locks, mut deciding_lines) = (0, BTreeSet::new());
    for &scheduler in Scheduler::USUAL.iter().chain(Scheduler::DELAYING) {
        let mut compared = 0;
        for seed in 0.. {
            if compared == 50 {
                break;
            }
            let count = traced(config(seed, scheduler), None).trace.steps.len() as u64;
            let number = 2 + labsim::rand::Stream::new(seed, "switch", 0, 0).below(count - 2);
            let Outcome { trace, record, hash, .. } = traced(config(seed, scheduler), Some(number));
            assert_eq!(hash, compete(config(seed, scheduler), Kept::all()).hash);
            let [explained] = &trace.explained[..] else { panic!("{:?}", trace.explained) };
            let (last, turn) = (trace.switch(number - 1).unwrap(), trace.switch(number).unwrap());
            let name_of = |event: &record::Event| &*record.threads[event.thread as usize].name;
            let (earlier, later) = record.events.split_at(turn.events as usize);

            assert!(explained.ready.is_sorted_by_key(|(rank, _)| *rank), "{explained:?}");
            assert_eq!(explained.ready[0].1.thread, turn.thread);
            if trace.switch_before(later[0].number) == number {
                assert_eq!(name_of(&later[0]), explained.ready[0].1.name, "{scheduler:?}, seed {seed}");
                compared += 1;
            }

            let last_event = earlier.last().filter(|event| event.number > last.events).map(|event| event.kind);
            let expected = match last.end.unwrap() {
                TurnEnd::Ends => Some("thread_end"),
                TurnEnd::Stops(Stop::Preempted | Stop::Delayed | Stop::TimeSlice, _) => Some("preempt"),
                TurnEnd::Stops(Stop::Lock, _) => Some("lock_wait"),
                TurnEnd::Stops(Stop::Yields, _) => Some("yields"),
                TurnEnd::Stops(..) => None,
            };
            assert!(expected.is_none() || expected == last_event, "{last:?} after {last_event:?}");
            assert_eq!(explained.preempted_at.is_some(), last_event == Some("preempt"));
            deciding_lines.extend(explained.preempted_at.into_iter().chain([explained.picked_at]).map(source_line));

            let last_locking = earlier.iter().rfind(|event| matches!(event.kind, "locked" | "unlocks"));
            for (_, holders) in &explained.blocked {
                if let Some(locking) = last_locking.filter(|event| event.kind == "locked") {
                    assert_eq!(Vec::from_iter(holders.iter().map(|holder| &*holder.name)), [name_of(locking)]);
                    wanted_locks += 1;
                }
            }
        }
    }
    assert!(wanted_locks > 20, "{wanted_locks}");
    for code in ["lowest_rank < rank", "is_preempted.then", "Stop::Delayed", "Some(slot) => break"] {
        assert!(deciding_lines.iter().any(|line| line.contains(code)), "{code}: {deciding_lines:?}");
    }
}

#[test]
fn omitting_one_preemption_keeps_the_switches_before_it_and_the_preemptions_after_it() {
    let mut later = 0;
    for seed in 0..50 {
        let config = || Config { trace: true, record: true, ..config(seed, Scheduler::Operations) };
        let whole = compete(config(), Kept::all()).trace;
        let omitted = &whole.decisions[whole.decisions.len() / 4];
        let rest = compete(config(), Kept { omitted: Some(omitted.decision.name), ..Kept::all() }).trace;
        let before = omitted.switch as usize - 1;
        assert_eq!(whole.steps[..before], rest.steps[..before]);
        assert_ne!(whole.steps, rest.steps);
        assert!(rest.decisions.iter().all(|it| it.decision.name != omitted.decision.name));
        later += rest.decisions.iter().filter(|it| it.switch > omitted.switch).count();
    }
    assert!(later > 500, "{later}");
}
