//! Divides the hits of one line into executions, and keeps the first and the latest ones.

use std::collections::BTreeMap;

use plumbing::listing_request::Turn;

use crate::listener::new_trace;
use crate::protocol::{Ends, Hit, LinePlan, Trace};

/// How many hits are kept from the start of an execution, and as many from its end. A closure may be called many times.
const HITS_KEPT: usize = 32;

#[derive(Default)]
pub(crate) struct Executions {
    pub(crate) traces: Ends<Trace>,
    pub(crate) ran_in_copy: bool,
    /// For each thread, the unfinished calls of the line's function, each with its latest execution.
    calls: BTreeMap<u32, Vec<Option<Open>>>,
}

/// An execution that may get more hits.
struct Open {
    /// Its position among all executions, counted from 0.
    position: u64,
    /// The turn of its latest hit.
    turn: Turn,
    probes: Vec<u64>,
}

impl Executions {
    /// Notes that `thread` calls the line's function.
    pub(crate) fn enter(&mut self, thread: u32) {
        self.calls.entry(thread).or_default().push(None);
    }

    pub(crate) fn leave(&mut self, thread: u32) {
        let calls = self.calls.entry(thread).or_default();
        calls.pop();
        if calls.is_empty() {
            self.calls.remove(&thread);
        }
    }

    /// Adds `hit` to its call's latest execution of the line, or begins a new one.
    pub(crate) fn add(&mut self, line: &LinePlan, turn: Turn, hit: Hit) {
        // A closure can outlive its function, or run on another thread.
        let calls = self.calls.entry(turn.thread).or_insert_with(|| vec![None]);
        let Some(latest) = calls.last_mut() else { return };
        latest.take_if(|open| {
            line.starting.contains(&hit.probe)
                || line.repeating.contains(&hit.probe) && open.probes.contains(&hit.probe)
                || line.closures.contains(&hit.probe) && open.turn != turn
        });
        let open = latest.get_or_insert_with(|| {
            self.traces.push(new_trace(turn), line.kept);
            Open { position: self.traces.count() - 1, turn, probes: Vec::new() }
        });
        open.turn = turn;
        if !open.probes.contains(&hit.probe) {
            open.probes.push(hit.probe);
        }

        let Ends { first, omitted, last } = &mut self.traces;
        let trace = match open.position.checked_sub(first.len() as u64) {
            None => first.get_mut(open.position as usize),
            Some(later) => later.checked_sub(*omitted).and_then(|position| last.get_mut(position as usize)),
        };
        if let Some(trace) = trace {
            trace.hits.push(hit, HITS_KEPT);
        }
    }
}
