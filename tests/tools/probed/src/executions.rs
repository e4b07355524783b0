//! Divides the hits of one line into executions, and keeps the first and the latest ones.

use std::collections::{BTreeMap, VecDeque};

use crate::listener::new_trace;
use crate::protocol::{Hit, LinePlan, Trace, Turn};

/// How many hits are kept from the start of an execution, and as many from its end. A closure may be called many times.
const HITS_KEPT: usize = 32;

pub(crate) struct Executions {
    /// The first executions, followed by the latest ones.
    pub(crate) traces: VecDeque<Trace>,
    pub(crate) count: u64,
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
    pub(crate) const fn new() -> Self {
        Self { traces: VecDeque::new(), count: 0, ran_in_copy: false, calls: BTreeMap::new() }
    }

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
            self.count += 1;
            self.traces.push_back(new_trace(turn, false));
            if self.traces.len() > 2 * line.kept {
                self.traces.remove(line.kept);
            }
            Open { position: self.count - 1, turn, probes: Vec::new() }
        });
        open.turn = turn;
        if !open.probes.contains(&hit.probe) {
            open.probes.push(hit.probe);
        }

        let removed = self.count - self.traces.len() as u64;
        let position = match open.position {
            early if early < line.kept as u64 => early,
            late if late >= line.kept as u64 + removed => late - removed,
            _ => return,
        };
        self.traces[position as usize].push(hit, HITS_KEPT);
    }
}
