//! Runs scripted leader changes (`TermHistory`) against the key-value service, after the adversary's other scenarios.
//!
//! Each call has a new clerk that has made exactly one write before. Calls that compete for a log index therefore have
//! equal sequence numbers. Each clerk uses its own key, so another call's result is always a wrong result.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labsim::channel::{self, Receiver, Sender};

use super::director::LAST_SCENARIO;
use super::heal::end_recovery;
use super::recipes::Recipe;
use super::wake_up::TICK;
use crate::harness::{Client, ClientHandle, Cue, Lab, TermHistory};

/// The scenario names of these rounds, which are numbered after the scenarios of the recipe.
pub(crate) const HISTORY_ROUNDS: [&str; 3] = ["history of terms"; 3];

/// Plays the rounds on a cluster that has recovered from the scenarios of `recipe`.
pub(crate) fn play_history_rounds(lab: &Lab, recipe: &Recipe) {
    end_recovery(lab);
    let first_number = recipe.scenarios().count() as u64;
    for (round, name) in (0..).zip(HISTORY_ROUNDS) {
        let number = first_number + round;
        if lab.only().is_none_or(|only| only == number)
            && labsim::elapsed() <= LAST_SCENARIO
            && lab.plays(number, || format!("the test plays scenario {number}, {name}"))
            && let Some(history) = TermHistory::for_fate(lab, round)
        {
            play(lab, &history);
        }
    }
}

fn play(lab: &Lab, history: &TermHistory) {
    let callers = Vec::from_iter((0..history.calls()).map(|position| Caller::start(lab, position)));
    let filler = history.may_fill_log().then(|| Caller::start(lab, callers.len()));
    let mut unused = callers.iter();
    lab.act_out(history, &mut |cue| {
        let caller = if cue.is_filler { filler.as_ref() } else { unused.next() };
        if let Some(caller) = caller.filter(|caller| caller.is_idle.load(Ordering::Relaxed)) {
            caller.call(cue);
        }
    });

    // Each caller finishes by reading its key, which exposes a write that was lost or executed twice.
    for Caller { cues, task, .. } in callers.into_iter().chain(filler) {
        drop(cues);
        lab.finish(task);
    }
    lab.judge_history();
}

/// A client that makes one call each time it receives a `Cue`.
struct Caller {
    cues: Sender<()>,
    is_idle: Arc<AtomicBool>,
    task: ClientHandle<()>,
}

impl Caller {
    /// Starts a client, and waits for its first write, which may have to open a session.
    fn start(lab: &Lab, position: usize) -> Self {
        let (cues, cues_rx) = channel::unbounded();
        let is_idle = Arc::new(AtomicBool::new(false));
        let key = format!("h{position}");
        // Each call must add a log entry, so use a get only if the service does not serve reads by ReadIndex.
        let is_reader = lab.chance(0.2) && !lab.reads_by_index();
        let task = lab.client(&Vec::from_iter(0..lab.count()), {
            let is_idle = Arc::clone(&is_idle);
            move |client| work(client, &key, is_reader, &cues_rx, &is_idle)
        });
        let begun = labsim::elapsed();
        while !is_idle.load(Ordering::Relaxed) {
            lab.run_for(10 * TICK);
            lab.check_progress(task.node(), begun);
        }
        Self { cues, is_idle, task }
    }

    fn call(&self, cue: &Cue<'_>) {
        self.is_idle.store(false, Ordering::Relaxed);
        cue.direct(self.task.node());
        _ = self.cues.send(());
    }
}

fn work(client: &mut Client, key: &str, is_reader: bool, cues: &Receiver<()>, is_idle: &AtomicBool) {
    let number = client.number();
    client.put(key, &format!("{number}.0,"));
    is_idle.store(true, Ordering::Relaxed);
    for (count, ()) in (1..).zip(cues) {
        match count {
            1 if is_reader => _ = client.get(key),
            1 => client.append(key, &format!("{number}.1,")),
            _ => client.put(key, &format!("{number}.{count:010}")),
        }
        is_idle.store(true, Ordering::Relaxed);
    }
    client.get(key);
}
