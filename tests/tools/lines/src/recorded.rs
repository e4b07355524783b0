//! Holds the turns that a replay has kept, and notes the turns that an answer still needs.
//!
//! Which turn has written a value is known only after a replay. An answer is therefore built, and if it has asked for
//! turns that were not kept, the run is replayed with those too.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use plumbing::listing_request::{Carrier, Input, Moment, Question, Request, Source, Turn};
use probed::protocol::{Recording, Search, Trace};

use crate::replay::Replay;
use crate::source::Sources;

/// The most replays for one answer.
const REPLAYS_MAX: usize = 7;
/// How many senders and spawners in a row are kept along with a turn, in case that they are needed.
const SOURCES_AHEAD: usize = 3;
/// The most inputs of a turn whose sources are kept in that way.
const INPUTS_AHEAD: usize = 4;

pub(crate) struct Recorded<'r> {
    pub(crate) request: &'r Request,
    pub(crate) sources: &'r Sources,
    pub(crate) recording: &'r Recording,
    inputs: &'r BTreeMap<Turn, Vec<&'r Input>>,
    kept: &'r BTreeSet<Turn>,
    missing: RefCell<BTreeSet<Turn>>,
}

/// Replays the run until `answer` has all turns that it asks for, and returns its last result. It starts with `turns`.
pub(crate) fn settle<T>(
    (request, sources): (&Request, &Sources),
    replays: &mut dyn Replay,
    (turns, search): (BTreeSet<Turn>, Search),
    answer: impl Fn(&Recorded<'_>) -> T,
) -> Result<T, String> {
    let mut inputs = BTreeMap::<Turn, Vec<&Input>>::new();
    for input in &request.inputs {
        inputs.entry(input.moment.turn).or_default().push(input);
    }
    let mut kept = BTreeSet::new();
    let mut missing = turns;
    for replay in 1.. {
        for _ in 0..=SOURCES_AHEAD {
            kept.extend(&missing);
            let own =
                missing.iter().filter_map(|turn| inputs.get(turn)).flat_map(|all| all.iter().rev().take(INPUTS_AHEAD));
            missing = own.filter_map(|input| Some(input.source.as_ref()?.moment.turn)).collect();
        }
        let recording = &replays.record(&kept, search.clone())?;
        let recorded =
            Recorded { request, sources, recording, inputs: &inputs, kept: &kept, missing: RefCell::default() };
        let result = answer(&recorded);
        missing = recorded.missing.into_inner();
        if missing.is_empty() || replay == REPLAYS_MAX {
            return Ok(result);
        }
    }
    unreachable!("the last replay returns")
}

impl<'r> Recorded<'r> {
    /// Returns the hits of `turn`. If it has none, that may be because the replay has not kept it.
    pub(crate) fn trace(&self, turn: Turn) -> Option<&'r Trace> {
        if !self.kept.contains(&turn) {
            self.missing.borrow_mut().insert(turn);
        }
        let traces = &self.recording.traces;
        traces.binary_search_by_key(&turn, |trace| trace.turn).ok().map(|position| &traces[position])
    }

    /// Makes this replay the last one, although the answer has asked for more turns.
    pub(crate) fn forget_missing(&self) {
        self.missing.borrow_mut().clear();
    }

    /// Returns how many turns the answer has asked for that were not kept.
    pub(crate) fn lacking(&self) -> usize {
        self.missing.borrow().len()
    }

    /// Says why `turn` runs at `event`, as a phrase whose subject is its thread.
    pub(crate) fn cause(&self, turn: Turn, event: u64) -> &'r str {
        if turn.copy != 0 {
            return "runs when the test starts the server from a copy of its disk";
        }
        let mut causes = self.inputs_of(turn).iter().filter(|input| input.cause.is_some());
        let latest = causes.clone().rfind(|input| input.moment.event <= event);
        let input = latest.or_else(|| causes.next().filter(|first| first.is_wake_up));
        input.and_then(|input| input.cause.as_deref()).unwrap_or("runs")
    }

    /// Returns the events of `turn` from the last cause up to `event`, until the next cause.
    pub(crate) fn work_around(&self, turn: Turn, event: u64) -> Range<u64> {
        let causes = self.inputs_of(turn).iter().filter(|input| input.cause.is_some()).map(|input| input.moment.event);
        let (earlier, later): (Vec<u64>, Vec<u64>) = causes.skip(1).partition(|own| *own <= event);
        earlier.last().copied().unwrap_or(0)..later.first().copied().unwrap_or(u64::MAX)
    }

    /// Returns the source of the last value that `turn` has received after the event `after`, and up to `until`.
    pub(crate) fn arrival(&self, turn: Turn, after: Option<u64>, until: u64) -> Option<&'r Source> {
        let is_within = |input: &&&Input| after < Some(input.moment.event) && input.moment.event <= until;
        let source = self.inputs_of(turn).iter().rfind(is_within)?.source.as_ref();
        source.filter(|source| source.carrier != Carrier::Spawn)
    }

    /// Returns the save that a copy of a server has started from.
    pub(crate) fn save_behind_copy(&self) -> Option<Source> {
        let Question::Failure(choice) = &self.request.question else { return None };
        Some(Source { moment: choice.copy?.save?, carrier: Carrier::Disk })
    }

    /// Returns the event that has spawned the thread of `turn`.
    pub(crate) fn spawn(&self, turn: Turn) -> Option<&'r Source> {
        let earlier = self.inputs.range(Turn { waits: 0, node: None, ..turn }..=turn);
        let first = earlier.flat_map(|(_, inputs)| inputs).next()?;
        first.source.as_ref().filter(|source| source.carrier == Carrier::Spawn)
    }

    /// Returns the event at which the student's code has caused the sending at `moment`. With `call_then`, a new thread
    /// sends the request before it runs any of that code.
    pub(crate) fn behind_sending(&self, moment: Moment) -> Moment {
        let has_no_hits = self.trace(moment.turn).is_none() && self.kept.contains(&moment.turn);
        let spawn = self.spawn(moment.turn).filter(|_| has_no_hits && moment.turn.waits == 0);
        spawn.map_or(moment, |spawn| spawn.moment)
    }

    fn inputs_of(&self, turn: Turn) -> &'r [&'r Input] {
        self.inputs.get(&turn).map_or(&[], Vec::as_slice)
    }
}
