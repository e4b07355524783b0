//! Holds the turns that a replay has kept, and notes the turns that an answer still needs.
//!
//! Which turn has sent a value is known only after a replay. An answer is therefore built, and if it has asked for turns
//! that were not kept, the run is replayed once more, until those turns are over.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::rc::Rc;

use plumbing::listing_request::{Carrier, Input, Question, Request, Source, Turn};
use probed::protocol::{Ending, Recording, Search, Trace};

use crate::origins::steps::Steps;
use crate::replay::Replay;
use crate::source::Sources;

/// How many senders and spawners in a row are kept along with a turn, in case that they are needed.
const SOURCES_AHEAD: usize = 3;
/// The most inputs of a turn whose sources are kept in that way.
const INPUTS_AHEAD: usize = 4;
/// A thread that has waited at most this often, as one for a single RPC has, is kept from its start.
const SHORT_THREAD_WAITS: u32 = 5;
/// Of any other thread, this many earlier turns are kept.
const EARLIER_TURNS: u32 = 2;

type Inputs<'r> = BTreeMap<Turn, Vec<&'r Input>>;

pub(crate) struct Recorded<'r> {
    pub(crate) request: &'r Request,
    pub(crate) sources: &'r Sources,
    pub(crate) recording: &'r Recording,
    inputs: &'r Inputs<'r>,
    kept: &'r BTreeSet<Turn>,
    missing: RefCell<BTreeSet<Turn>>,
    /// The turns whose reads the next replay must check again.
    readers: RefCell<BTreeSet<Turn>>,
    /// The steps that have been built, by their first and last turns.
    steps: RefCell<BTreeMap<(Turn, Turn), Rc<Steps<'r>>>>,
}

/// Replays the run once or twice, so that `answer` has the turns that it asks for, and returns its last result. It starts
/// with `turns`. A `search` for the first turn to list takes a replay of its own, because only the values that this
/// turn reads can tell which other turns to keep.
pub(crate) fn settle<T>(
    (request, sources): (&Request, &Sources),
    replays: &mut dyn Replay,
    (turns, search): (BTreeSet<Turn>, Search),
    answer: impl Fn(&Recorded<'_>) -> T,
) -> Result<T, String> {
    let mut inputs = Inputs::new();
    for input in &request.inputs {
        inputs.entry(input.moment.turn).or_default().push(input);
    }
    // Only the listing of a failure states facts about the whole run.
    let may_stop = !matches!(request.question, Question::Failure(_));
    let mut kept = with_likely_sources(&inputs, turns);
    let mut recording = replays.record_until(&kept, search.clone(), may_stop.then(|| kept.clone()))?;
    let mut replays_left = if recording.found.is_empty() { 1 } else { 2 };
    loop {
        let (missing, readers, steps) = Default::default();
        let recorded =
            Recorded { request, sources, recording: &recording, inputs: &inputs, kept: &kept, missing, readers, steps };
        let result = answer(&recorded);
        let (missing, mut needed) = (recorded.missing.into_inner(), recorded.readers.into_inner());
        if missing.is_empty() || replays_left == 0 {
            return Ok(result);
        }
        replays_left -= 1;
        needed.extend(with_likely_sources(&inputs, missing).difference(&kept));
        kept.extend(&needed);
        let later = replays.record_until(&kept, search.clone(), Some(needed))?;
        recording = if later.ending == Ending::Same { later } else { with_traces(recording, later.traces) };
    }
}

/// Adds the turns from which `turns` probably take values: their senders, and the earlier turns of their threads.
fn with_likely_sources(inputs: &Inputs<'_>, turns: BTreeSet<Turn>) -> BTreeSet<Turn> {
    let mut all = turns.clone();
    let mut latest = turns;
    for _ in 0..SOURCES_AHEAD {
        // The earlier turns of a loop have usually served other inputs.
        let related =
            latest.iter().flat_map(|turn| with_earlier(*turn).filter(move |it| it == turn || is_short(*turn)));
        let own = related.filter_map(|turn| inputs.get(&turn)).flat_map(|all| all.iter().rev().take(INPUTS_AHEAD));
        let senders = own.filter_map(|input| Some(input.source.as_ref()?.moment.turn));
        latest = senders.filter(|turn| all.insert(*turn)).collect();
    }
    all.into_iter().flat_map(with_earlier).collect()
}

/// Returns `turn` and the turns of its thread that may have set its variables, in order.
fn with_earlier(turn: Turn) -> impl DoubleEndedIterator<Item = Turn> {
    let first = if is_short(turn) { 0 } else { turn.waits - EARLIER_TURNS };
    (first..=turn.waits).map(move |waits| Turn { waits, ..turn })
}

fn is_short(turn: Turn) -> bool {
    turn.waits <= SHORT_THREAD_WAITS
}

/// Adds the `traces` of a replay that has stopped early to `recording`. They replace any others of the same turns.
fn with_traces(recording: Recording, traces: Vec<Trace>) -> Recording {
    let all = BTreeMap::from_iter(recording.traces.into_iter().chain(traces).map(|trace| (trace.turn, trace)));
    Recording { traces: all.into_values().collect(), ..recording }
}

impl<'r> Recorded<'r> {
    /// Returns the hits of `turn`, if it has any. If the replay has not kept that turn, asks the next one to keep it.
    pub(crate) fn trace(&self, turn: Turn) -> Option<&'r Trace> {
        if !self.is_kept(turn) {
            self.missing.borrow_mut().insert(turn);
        }
        let traces = &self.recording.traces;
        traces.binary_search_by_key(&turn, |trace| trace.turn).ok().map(|position| &traces[position])
    }

    pub(crate) fn is_kept(&self, turn: Turn) -> bool {
        self.kept.contains(&turn)
    }

    /// Asks the next replay to keep the turn `writer`, so that it can check a value that the turn `reader` reads.
    pub(crate) fn check_again(&self, writer: Turn, reader: Turn) {
        self.trace(writer);
        self.readers.borrow_mut().insert(reader);
    }

    /// Makes this replay the last one, although the answer has asked for more turns.
    pub(crate) fn forget_missing(&self) {
        self.missing.borrow_mut().clear();
    }

    /// Returns the name of the node of `turn`. A run that hangs has no record, so only its kept turns have names.
    pub(crate) fn node_of(&self, turn: Turn) -> String {
        let Some(node) = turn.node else { return "test".to_owned() };
        let kept = || self.recording.traces.iter().find(|it| it.turn.node == turn.node)?.actor.node.as_ref();
        self.request.nodes.get(node as usize).or_else(kept).cloned().unwrap_or_else(|| format!("node{node}"))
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

    /// Returns the steps of `turn` and of the kept turns right before it in its thread.
    pub(crate) fn history(&self, turn: Turn) -> Option<Rc<Steps<'r>>> {
        let kept = with_earlier(turn).rev().take_while(|it| *it == turn || self.is_kept(*it));
        let mut traces = Vec::from_iter(kept.filter_map(|turn| self.trace(turn)));
        traces.reverse();
        (!traces.is_empty()).then(|| self.joined(&traces))
    }

    pub(crate) fn steps(&self, trace: &'r Trace) -> Rc<Steps<'r>> {
        self.joined(&[trace])
    }

    fn joined(&self, traces: &[&'r Trace]) -> Rc<Steps<'r>> {
        let ends = (traces[0].turn, traces[traces.len() - 1].turn);
        Rc::clone(self.steps.borrow_mut().entry(ends).or_insert_with(|| Rc::new(Steps::new(self.sources, traces))))
    }

    /// Returns the sources of what one thread receives in these `turns`, at these `events`.
    pub(crate) fn sources_in(
        &self,
        turns: RangeInclusive<Turn>,
        events: RangeInclusive<u64>,
    ) -> impl DoubleEndedIterator<Item = &'r Source> {
        let inputs = self.inputs.range(turns).flat_map(|(_, inputs)| inputs);
        inputs.filter(move |input| events.contains(&input.moment.event)).filter_map(|input| input.source.as_ref())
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

    fn inputs_of(&self, turn: Turn) -> &'r [&'r Input] {
        self.inputs.get(&turn).map_or(&[], Vec::as_slice)
    }
}
