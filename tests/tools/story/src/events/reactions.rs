//! Divides a run into *reactions*. A reaction is all that one server does because of one *input*: a request, a reply, a
//! timer, or a call from its service or from the test. For a service, a message from Raft is an input too.
//!
//! A reaction begins in the thread that gets the input. Another thread joins it by receiving a message that the reaction
//! has sent, or by being spawned or woken by it. That thread's *share* of the reaction ends at its next input, or when it
//! joins another reaction. A share may therefore span several waits, and a thread may have many shares without waiting.
//!
//! Work that a loop does after every input, such as checking its timers, belongs to the last input. That input need not
//! be its reason, so a sentence about such work says "after", and not "because of".
//!
//! Boundary: Reactions follow only from the record's links. They do not depend on how a program is designed.

use std::collections::BTreeMap;
use std::ops::Range;

use super::What::{Call, Compact, Deliver, Flow, Invoke, Kill, NoReply, Return, ThreadBegin, Timer};
use super::{Action, Event, Key, Trace, Wait};

/// One thread's part of a reaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Share {
    /// The number of the reaction's input.
    pub(crate) input: u64,
    pub(crate) thread: u32,
    /// The numbers of the events from the share's first one until the thread's next share.
    pub(crate) events: Range<u64>,
}

/// The shares of all reactions of a run.
#[derive(Default)]
pub(super) struct Reactions {
    /// The shares, in the order in which they begin.
    shares: Vec<Share>,
    /// The positions in `shares` of each thread's shares, and of each input's.
    of_threads: BTreeMap<u32, Vec<usize>>,
    of_inputs: BTreeMap<u64, Vec<usize>>,
}

/// What an event means for the share of its thread.
enum Entry<'a> {
    Continues,
    IsInput,
    /// The thread joins the reaction that contains this event.
    Joins(Event<'a>),
}

impl Reactions {
    pub(super) fn of<'a>(trace: &'a Trace<'a>) -> Self {
        let mut reactions = Self::default();
        let mut latest_of_threads = BTreeMap::new();
        for event in &trace.events {
            let previous = latest_of_threads.insert(event.thread, event);
            let input = match entry(trace, event, previous) {
                Entry::Continues => continue,
                Entry::IsInput => event.number,
                Entry::Joins(other) => reactions.share_of(other).map_or(event.number, |share| share.input),
            };
            reactions.begin(event, input);
        }
        reactions
    }

    fn begin(&mut self, event: Event<'_>, input: u64) {
        let of_thread = self.of_threads.entry(event.thread).or_default();
        if let Some(last) = of_thread.last() {
            self.shares[*last].events.end = event.number;
        }
        of_thread.push(self.shares.len());
        self.of_inputs.entry(input).or_default().push(self.shares.len());
        self.shares.push(Share { input, thread: event.thread, events: event.number..u64::MAX });
    }

    fn share_of(&self, event: Event<'_>) -> Option<&Share> {
        let of_thread = self.of_threads.get(&event.thread)?;
        let begun = of_thread.partition_point(|at| self.shares[*at].events.start <= event.number);
        Some(&self.shares[*of_thread[..begun].last()?])
    }
}

/// Classifies `event`, which follows `previous` in its thread.
fn entry<'a>(trace: &'a Trace<'a>, event: Event<'a>, previous: Option<Event<'a>>) -> Entry<'a> {
    // A message from another machine's thread, or from provided code, is an input.
    let join = |other: Option<Event<'a>>| other.filter(|it| it.node == event.node).map_or(Entry::IsInput, Entry::Joins);
    match (&event.what, previous) {
        (Deliver(_) | NoReply { .. } | Timer { .. } | Call { .. } | Compact { .. } | Kill | Invoke { .. }, _) => {
            Entry::IsInput
        }
        (ThreadBegin, _) => join(trace.spawn_of(event.thread)),
        (Flow(Action::Take), _) if event.is_receipt() => Entry::IsInput,
        (Flow(Action::Take), Some(previous)) if event.get(Key::PUT).is_none() && is_timer(previous) => Entry::Continues,
        (Flow(Action::Take), _) => join(trace.linked(event, Key::PUT)),
        (_, None) => Entry::IsInput,
        // The test announces only some of its calls.
        (_, Some(previous)) if matches!(previous.what, Return { .. }) => Entry::IsInput,
        (_, Some(previous)) => match (previous.wait(), trace.linked(previous, Key::WOKEN_BY)) {
            (Some(Wait::Condvar | Wait::Thread), waker @ Some(_)) => join(waker),
            _ => Entry::Continues,
        },
    }
}

fn is_timer(event: Event<'_>) -> bool {
    matches!(event.what, Timer { .. })
}

impl<'a> Trace<'a> {
    fn reactions(&'a self) -> &'a Reactions {
        self.reactions.get_or_init(|| Reactions::of(self))
    }

    /// Returns the shares of all reactions, in the order in which they begin.
    pub(crate) fn shares(&'a self) -> &'a [Share] {
        &self.reactions().shares
    }

    pub(crate) fn share_of(&'a self, event: Event<'_>) -> Option<&'a Share> {
        self.reactions().share_of(event)
    }

    /// Returns the input of the reaction that contains `event`.
    pub(crate) fn input_behind(&'a self, event: Event<'_>) -> Option<Event<'a>> {
        self.event(self.share_of(event)?.input)
    }

    /// Returns the shares of the reaction that contains `event`, in the order in which they begin.
    pub(crate) fn reaction_with(&'a self, event: Event<'_>) -> impl Iterator<Item = &'a Share> + Clone + use<'a> {
        let reactions = self.reactions();
        let positions = self.share_of(event).and_then(|share| reactions.of_inputs.get(&share.input));
        positions.into_iter().flatten().map(|at| &reactions.shares[*at])
    }

    pub(crate) fn events_in(&'a self, share: &Share) -> impl DoubleEndedIterator<Item = Event<'a>> + use<'a> {
        self.of_thread(share.thread, share.events.clone())
    }

    /// If the thread of `input` only sends it down a channel, returns the event in which another thread receives it.
    pub(crate) fn handover_of(&'a self, input: Event<'a>) -> Option<Event<'a>> {
        let is_step = |event: &Event<'_>| matches!(event.what, Flow(Action::Lock | Action::Put));
        let own = self.share_of(input).filter(|share| share.input == input.number)?;
        let put = self.events_in(own).find(is_step).filter(|step| step.does(Action::Put))?;
        let mut firsts = self.reaction_with(input).filter_map(|share| self.event(share.events.start));
        firsts.find(|first| first.get(Key::PUT) == Some(put.number))
    }
}
