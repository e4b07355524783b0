//! Tells `lab why --lines` what the record knows about the turns of a run.
//!
//! A *turn* is what one thread runs until it sleeps, or waits for a Condvar, a channel or an RPC. The record does not
//! show every wait, so the caller says which turn each event belongs to.
//!
//! `choice.rs` chooses the turns to list, and `inputs.rs` says why each turn runs and where its values come from.

mod choice;
mod inputs;

use labsim::record::Record;
use plumbing::listing_request::{Moment, Turn};

use crate::events::{Event, Share, Trace};

/// The turns of a recorded run.
pub struct Turns<'a> {
    record: &'a Record,
    trace: Trace<'a>,
    turn_of: &'a dyn Fn(u64) -> Option<Turn>,
}

impl<'a> Turns<'a> {
    /// `turn_of` returns the turn of the event with a given number.
    pub fn new(record: &'a Record, turn_of: &'a dyn Fn(u64) -> Option<Turn>) -> Self {
        Self { record, trace: Trace::new(record), turn_of }
    }

    /// Returns the events that have a turn, in order.
    pub fn moments(&self) -> Vec<Moment> {
        self.trace.events.iter().filter_map(|event| self.moment(event)).collect()
    }

    /// Returns the arrival of each request that its handler only passes on, and where another thread takes it.
    pub fn handovers(&'a self) -> Vec<(u64, Moment)> {
        let arrivals = self.trace.events.iter().filter(|event| event.arrived_request().is_some());
        arrivals.filter_map(|arrival| Some((arrival.number, self.moment(self.trace.handover_of(arrival)?)?))).collect()
    }

    /// Returns the beginning of each thread's share of each reaction, with the number of that reaction's input.
    pub fn shares(&'a self) -> Vec<(Moment, u64)> {
        let beginning = |share: &Share| Some((self.moment(self.trace.event(share.events.start)?)?, share.input));
        self.trace.shares().iter().filter_map(beginning).collect()
    }

    fn moment(&self, event: Event<'_>) -> Option<Moment> {
        Some(Moment { turn: (self.turn_of)(event.number)?, event: event.number })
    }

    fn is_same_turn(&self, one: Event<'_>, other: Event<'_>) -> bool {
        (self.turn_of)(one.number) == (self.turn_of)(other.number)
    }
}
