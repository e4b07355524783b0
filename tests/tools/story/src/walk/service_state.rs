//! Traces a service's state back to the point at which the effect of a log entry was lost.
//!
//! This also covers calls that are executed twice, because in that case the service has lost its record of the first
//! execution.

use grading::check::Rule;
use raft_interface::Index;

use super::{Hop, Walk, Weight, back};
use crate::Mark;
use crate::events::Action::{Decode, Encode};
use crate::events::What::{Flow, Invoke};
use crate::events::{Event, Key};

/// A service state that does not reflect the committed entry `effect`. Each entry is identified by the `deliver` event
/// of the request that it was appended for.
pub(super) struct ServiceState<'a> {
    /// An event at which its server already had the wrong state, unless the bug is in the read itself.
    pub(super) seen: Event<'a>,
    pub(super) effect: Event<'a>,
    /// A later entry of the same call, if the service has executed the call again.
    pub(super) repeated: Option<Event<'a>>,
    /// The arrivals of the request that got the wrong reply.
    pub(super) read: Vec<Event<'a>>,
}

impl<'a> Walk<'a> {
    pub(super) fn behind_service_state(&mut self, state: ServiceState<'a>) -> Option<Hop<'a>> {
        let run = self.run;
        let ServiceState { seen, effect, repeated, .. } = state;
        if let Some(repeated) = repeated.filter(|repeated| run.group_of(repeated) != run.group_of(effect)) {
            return self.behind_transfer(effect, repeated);
        }
        let index = effect.entry()?.index;
        let restore = run.restore_before(seen);
        restore.into_iter().for_each(|restore| _ = self.show_restore(restore));
        let Some(restore) = restore.filter(|restore| restore.received_index() >= Some(index)) else {
            return self.behind_execution(&state);
        };

        // The service's state comes from a snapshot, whose creator may already have had the wrong state.
        let last = restore.received_index()?;
        let Some((section, encoding)) = run.making_of(restore) else {
            return self.suspect("the code that makes or restores snapshots");
        };
        self.show_making(restore);
        let is_inherited = run.restore_before(encoding).is_some_and(|earlier| earlier.received_index() >= Some(index));
        if is_inherited || repeated.and_then(|repeated| repeated.entry()).is_some_and(|again| again.index <= last) {
            return back(Self::behind_service_state, ServiceState { seen: encoding, ..state });
        }

        // The snapshot's creator executed the entry itself, but perhaps only after it had copied its state.
        let is_too_early = !run.is_made_after((section, encoding), index);
        let is_ignored = self.trace.linked(restore, Key::DECODED_IN).is_none() && encoding.does(Encode);
        if !is_ignored && repeated.is_none() && (is_too_early || index == last) {
            let label = match index == last {
                true => format!("the snapshot is made here, and the missing write is its last entry, {index}"),
                false => format!("the snapshot up to entry {last} is made here, before entry {index} is handled"),
            };
            if let Some(stop) = self.mark(section, label) {
                return Some(stop);
            }
        }
        self.story.mistake = repeated.map(|_| "TwiceBesideSnapshot".to_owned());
        self.guess(match repeated {
            _ if is_ignored => "the service ignores the snapshots that Raft delivers",
            Some(_) => "making or restoring a snapshot loses the record of which calls were executed",
            None => "making or restoring a snapshot loses some of the state",
        });
        self.mark(run.handling_of(restore)?, format!("the service handles a snapshot that covers entry {index} here"))
    }

    /// Ends the walk where the server executed the entry, or executed the same call for the second time.
    fn behind_execution(&mut self, state: &ServiceState<'a>) -> Option<Hop<'a>> {
        let first = state.effect.entry()?.index;
        let index = state.repeated.unwrap_or(state.effect).entry()?.index;
        if let Some(receipt) = self.skipped_receipt(state.seen, index).filter(|_| state.repeated.is_none()) {
            let handling = self.run.handling_of(receipt).unwrap_or(receipt);
            self.pass(handling, format!("'s service receives entry {index}, but never decodes it"));
            return self.mark(handling, format!("the service receives entry {index} here, and never decodes it"));
        }
        let handling = self.show_handling(state.seen, index)?;
        if let Some(repeated) = state.repeated {
            self.story.beside.push(format!("entries {first} and {index} contain the same request"));
            self.suspect_duplicate_filter(state.effect, repeated);
        } else if self.run.finding.rule != Some(Rule::ExactlyOnce) {
            return self.behind_write_or_read(state, handling);
        }
        match handling {
            Some(handling) => self.mark(handling, format!("the service handles entry {index} here")),
            None => self.suspect(&format!("the code that executes commands, starting with entry {index}")),
        }
    }

    /// Returns the event in which the service of `seen` receives entry `index`, if it then decodes a later entry but not this one.
    fn skipped_receipt(&self, seen: Event<'a>, index: Index) -> Option<Event<'a>> {
        let is_decoded = |receipt: Event<'a>| self.trace.linked(receipt, Key::DECODED_IN).is_some();
        let receipt = self.run.received_before(seen).find(|receipt| receipt.received_index() == Some(index))?;
        let mut later = self.run.received_before(seen).take_while(|later| later.number > receipt.number);
        (self.trace.is_complete() && !is_decoded(receipt) && later.any(is_decoded)).then_some(receipt)
    }

    /// Guesses why a service has executed two entries of one call, and shows any older call logged between them.
    fn suspect_duplicate_filter(&mut self, first: Event<'a>, second: Event<'a>) -> Option<()> {
        self.story.mistake = Some("Twice".to_owned());
        let request = first.arrived()?;
        let begun = self.trace.on_node_before(self.trace.sending_of(request)?).find(is!(Invoke { .. }))?;
        let between = first.entry()?.index..second.entry()?.index;
        let late = self.trace.after(begun).find_map(|arrival| {
            let other = arrival.arrived().filter(|other| other.from == request.from)?;
            let send = self.trace.sending_of(other).filter(|send| send.number < begun.number)?;
            let index = arrival.entry().map(|entry| entry.index).filter(|index| between.contains(index))?;
            self.run.is_committed(arrival).then_some((arrival, send, index))
        });
        let Some((arrival, send, index)) = late else {
            self.guess("the service does not recognize a call that it has already executed");
            return Some(());
        };
        let client = self.trace.actor(send);
        self.pass(arrival, format!(" appends a late request of {client}'s earlier call as entry {index}"));
        self.story.mistake = Some("TwiceAroundLateCopy".to_owned());
        self.guess("an old duplicate overwrites the service's record of newer calls");
        Some(())
    }

    /// Examines a read that contradicts a write. No state is recorded in between, so either may be wrong.
    fn behind_write_or_read(&mut self, state: &ServiceState<'a>, write: Option<Event<'a>>) -> Option<Hop<'a>> {
        let index = state.effect.entry()?.index;
        let committed = state.read.iter().filter(|arrival| self.run.is_committed(arrival));
        let mut reads = Vec::from_iter(committed.filter_map(|arrival| Some(arrival.entry()?.index)));
        reads.sort_unstable();
        // The reply shows whether the server or the client has produced the wrong result.
        self.show(Weight::Path, Some(state.seen).filter(|seen| seen.sent().is_some()));
        let read = reads.iter().rev().find_map(|read| self.show_handling(state.seen, *read));
        // If the read's handling was not found in the log, only the handling of the write can be marked.
        match (write, read.unwrap_or(write)) {
            (Some(write), Some(read)) if write.place() == read.place() => {
                let is_one = read.number == write.number;
                let entries = if is_one { &format!("entry {index}") } else { "the entries of both calls" };
                self.mark(read, format!("the service handles {entries} here"))
            }
            _ => Some(Hop::Stop(Mark::unknown(None))),
        }
    }

    /// Adds a line in which the service of `seen` receives entry `index`. Returns the event that handles it, if known.
    fn show_handling(&mut self, seen: Event<'a>, index: Index) -> Option<Option<Event<'a>>> {
        let receipt = self.run.received_before(seen).find(|receipt| receipt.received_index() == Some(index))?;
        let handling = self.run.handling_of(receipt);
        self.pass(handling.unwrap_or(receipt), format!("'s service receives entry {index}"));
        Some(handling)
    }

    /// Ends the walk where the group of `repeated` decodes data that the group of `effect` encoded after that entry.
    fn behind_transfer(&mut self, effect: Event<'a>, repeated: Event<'a>) -> Option<Hop<'a>> {
        let run = self.run;
        let executed = run.first_receipt(repeated)?;
        // Several transfers may overlap. The finding cites the reply that confirms the relevant one.
        let is_its_move =
            |reply: &Event<'_>| run.group_of(reply) == run.group_of(repeated) && reply.number < executed.number;
        let moved = self.cited_replies().into_iter().find(is_its_move).unwrap_or(executed);
        let between = self.trace.after(effect).take_while(|event| event.number < moved.number);
        let own = between.filter(|event| event.place().is_some_and(|place| run.is_own(place)) && !event.is_in_raft());
        let of_state = own.clone().filter(|event| event.does(Encode) && event.is_locked());
        let encodings = Vec::from_iter(of_state.filter(|event| run.group_of(event) == run.group_of(effect)));
        let decodings = own.filter(|event| event.node == moved.node).filter(is!(Flow(Decode)));
        let transfers = decodings.filter_map(|decoding| {
            Some((*encodings.iter().find(|encoding| encoding.digest() == decoding.digest())?, decoding))
        });
        let (encoding, decoding) = transfers.last()?;
        self.keep_request_of(effect);
        self.keep_request_of(repeated);
        self.pass(encoding, "'s service encodes data");
        self.pass(decoding, format!("'s service decodes the data from {}", self.trace.actor(encoding)));
        self.guess("data that moves to another group does not record which calls were executed");
        self.mark(decoding, "the group decodes data here, and then receives a request that is also in the sender's log")
    }

    /// Adds a line in which a service makes the snapshot that `restore` receives.
    pub(super) fn show_making(&mut self, restore: Event<'a>) -> Option<()> {
        let (_, encoding) = self.run.making_of(restore)?;
        self.pass(
            encoding,
            format!("'s service makes the snapshot that ends with entry {}", restore.received_index()?),
        );
        Some(())
    }

    pub(super) fn show_restore(&mut self, restore: Event<'a>) -> Option<()> {
        let decoding = self.trace.linked(restore, Key::DECODED_IN);
        let verb = if decoding.is_some() { "decodes" } else { "receives" };
        let words = format!("'s service {verb} a snapshot that ends with entry {}", restore.received_index()?);
        self.pass(decoding.unwrap_or(restore), words);
        Some(())
    }
}
