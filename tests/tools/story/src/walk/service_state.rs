//! Traces a service's state back to the point at which the effect of a log entry was lost.
//!
//! This also covers calls that are executed twice, because in that case the service has lost its record of the first
//! execution.

use grading::check::Rule;

use super::{Fact, Hop, Walk, back, unknown};
use crate::events::RaftEvent::{Flow, Restart};
use crate::failed_run::Event;

/// A state that does not reflect a committed entry. Entries are given by the arrivals of their requests.
#[derive(Clone, Copy)]
pub(super) struct ServiceState<'a> {
    /// An event by which its server had the wrong state.
    pub(super) seen: Event<'a>,
    pub(super) effect: Event<'a>,
    /// A later entry of the same call, if the service has executed the call again.
    pub(super) repeated: Option<Event<'a>>,
}

impl<'a> Walk<'a> {
    pub(super) fn behind_service_state(&mut self, state: ServiceState<'a>) -> Option<Hop<'a>> {
        let ServiceState { seen, effect, repeated } = state;
        if let Some(repeated) = repeated.filter(|repeated| self.group_of(repeated) != self.group_of(effect)) {
            return self.behind_transfer(effect, repeated);
        }
        let index = effect.entry()?.index;
        let restore = self.received_before(seen).find(|receipt| receipt.receives_snapshot());
        let Some(restore) = restore.filter(|restore| restore.received_index() >= Some(index)) else {
            if let Some(restore) = restore {
                self.tell_restore(restore);
            }
            return self.behind_execution(state);
        };

        // The server has the entry only from a snapshot. The snapshot's maker may already have had the wrong state.
        self.tell_restore(restore)?;
        let last = restore.received_index()?;
        let Some((section, encoding)) = self.making_of(restore) else {
            return unknown("check the code that makes and restores snapshots");
        };
        self.tell(encoding, format!("'s service makes the snapshot that ends with entry {last}"));
        let mut of_maker = self.received_before(encoding).filter(|receipt| receipt.receives_snapshot());
        let is_inherited = of_maker.next().is_some_and(|earlier| earlier.received_index() >= Some(index));
        if is_inherited || repeated.and_then(|repeated| repeated.entry()).is_some_and(|again| again.index <= last) {
            return back(Fact::ServiceState(ServiceState { seen: encoding, ..state }));
        }

        // The maker has executed the entry itself, but perhaps only after it copied its state.
        let receipt = self.received_before(encoding).find(|receipt| receipt.received_index() == Some(index));
        let handled = receipt.and_then(|receipt| self.trace.linked(receipt, "handled_in"));
        let is_too_early = receipt.is_none() || handled.is_some_and(|handled| handled.number > section.number);
        let is_decoded = self.trace.linked(restore, "decoded_in").is_some();
        let is_ignored = !is_decoded && matches!(encoding.what, Flow("encode"));
        if !is_ignored && repeated.is_none() && (is_too_early || index == last) {
            let label = match index == last {
                true => format!("the snapshot is made here, and the missing write is its last entry, {index}"),
                false => format!("the snapshot up to entry {last} is made here, before entry {index} is executed"),
            };
            if let Some(stop) = self.blame(section, label) {
                return Some(stop);
            }
        }
        let needed = if repeated.is_some() { "which calls were executed" } else { "everything that an entry changes" };
        self.found.hint = Some(format!(
            "{} learned of entry {index} only from a snapshot; making and restoring one must preserve {needed}",
            self.name(restore)
        ));
        let label = format!("the service handles a snapshot here, and then lacks the effect of entry {index}");
        self.blame(self.handling_of(restore)?, label)
    }

    /// Stops where a server has itself executed the entry, or its repetition.
    fn behind_execution(&mut self, ServiceState { seen, effect, repeated }: ServiceState<'a>) -> Option<Hop<'a>> {
        let first = effect.entry()?.index;
        let index = repeated.unwrap_or(effect).entry()?.index;
        let receipt = self.received_before(seen).find(|receipt| receipt.received_index() == Some(index))?;
        let fact = match repeated {
            Some(_) => format!("entry {index}, which has the same request as entry {first}"),
            None if self.finding.rule == Some(Rule::ExactlyOnce) => format!("entry {index}, the call's only entry"),
            None => format!("entry {index}, which the later reply contradicts"),
        };
        if repeated.is_some() {
            self.found.hint =
                Some("the call is in the log twice; the service must track which calls it has executed".into());
        }
        let handling = self.handling_of(receipt);
        self.tell(handling.unwrap_or(receipt), format!("'s service handles {fact}"));
        match handling {
            Some(handling) => self.blame(handling, format!("the service handles entry {index} here")),
            None if repeated.is_none() => unknown(&format!(
                "check the request in entry {index}, and how the service executes commands from there on"
            )),
            None => unknown(&format!("check how the service executes its commands, starting with entry {index}")),
        }
    }

    /// Stops where the group of `repeated` decodes data that the group of `effect` has encoded since that entry.
    fn behind_transfer(&mut self, effect: Event<'a>, repeated: Event<'a>) -> Option<Hop<'a>> {
        let executed = self.first_receipt(repeated)?;
        // Other data may move at the same time. The finding cites the reply that confirms the relevant move.
        let mut cited = self.finding.moments.iter().filter_map(|at| self.narrated_reply(*at));
        let moved = cited
            .find(|reply| self.group_of(reply) == self.group_of(repeated) && reply.number < executed.number)
            .unwrap_or(executed);
        let between = self.trace.after(effect).take_while(|event| event.number < moved.number);
        let own = between.filter(|event| event.place().is_some_and(|place| self.is_own(place)) && !event.is_in_raft());
        let encodings = own.clone().filter(is!(Flow("encode")));
        let encodings = Vec::from_iter(encodings.filter(|event| self.group_of(event) == self.group_of(effect)));
        let decodings = own.filter(|event| event.node == moved.node).filter(is!(Flow("decode")));
        let transfers = decodings.filter_map(|decoding| {
            let mut of_state = encodings.iter().filter(|encoding| encoding.raw.field("is_locked").is_some());
            Some((*of_state.find(|encoding| encoding.digest() == decoding.digest())?, decoding))
        });
        let (encoding, decoding) = transfers.last()?;
        self.tell(encoding, "'s service encodes data for another group");
        self.tell(decoding, "'s service decodes that data");
        self.found.hint = Some("data that moves to another group must record which calls were executed".to_owned());
        self.blame(
            decoding,
            "the group takes over data here, and then executes a call that is also in the sender's log",
        )
    }

    /// Returns the critical section that made the snapshot in `restore`, and its encoding. Either stands in for the other.
    fn making_of(&self, restore: Event<'a>) -> Option<(Event<'a>, Event<'a>)> {
        let [section, encoding] = ["made_in", "encoded_in"].map(|field| self.trace.linked(restore, field));
        section.or(encoding).zip(encoding.or(section))
    }

    /// Returns the student's critical section that handled a message from Raft, or else the line that decoded it.
    fn handling_of(&self, receipt: Event<'a>) -> Option<Event<'a>> {
        let mut steps = ["handled_in", "decoded_in"].into_iter().filter_map(|field| self.trace.linked(receipt, field));
        steps.find(|step| step.place().is_some_and(|place| self.is_own(place)))
    }

    fn tell_restore(&mut self, restore: Event<'a>) -> Option<()> {
        let decoding = self.trace.linked(restore, "decoded_in");
        let verb = if decoding.is_some() { "restores" } else { "receives" };
        let words = format!("'s service {verb} a snapshot that ends with entry {}", restore.received_index()?);
        self.tell(decoding.unwrap_or(restore), words);
        Some(())
    }

    /// Returns the messages from Raft that the service of `event` had received since its last restart, the latest first.
    pub(super) fn received_before(&self, event: Event<'a>) -> impl Iterator<Item = Event<'a>> + use<'a> {
        let incarnation = self.trace.on_node_before(event).take_while(|event| !matches!(event.what, Restart));
        incarnation.filter(|event| event.received_index().is_some())
    }

    /// Returns the first event in which any service receives the entry of the request that arrives in `arrival`.
    pub(super) fn first_receipt(&self, arrival: Event<'a>) -> Option<Event<'a>> {
        let entry = arrival.entry()?;
        let mut receipts = self.receipts.get(&entry.index)?.iter().copied();
        let first = receipts.find(|receipt| self.group_of(receipt) == self.group_of(arrival))?;
        (first.raw.number_of("term") == Some(entry.term)).then_some(first)
    }

    pub(super) fn is_committed(&self, arrival: Event<'a>) -> bool {
        self.first_receipt(arrival).is_some()
    }
}
