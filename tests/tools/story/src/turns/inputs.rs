//! Says why each turn runs, and which event has sent or saved the values that it receives.
//!
//! A source is named only if the record proves it.

use std::collections::BTreeMap;

use plumbing::listing_request::{Carrier, Input, Moment, Source};
use raft_interface::ServerId;

use super::Turns;
use crate::events::Action::{Load, Take};
use crate::events::What::{Call, Compact, Deliver, Flow, Invoke, Kill, NoReply, Sync, ThreadBegin, Timer, Write};
use crate::events::sentences::{gist, quote, wakes_after};
use crate::events::{Body, Event, Key};

impl<'a> Turns<'a> {
    /// Returns the inputs of all turns up to the event `last`, in order.
    pub fn inputs_until(&'a self, last: u64) -> Vec<Input> {
        let mut inputs = Vec::new();
        let mut latest_of_threads = BTreeMap::new();
        for event in self.trace.events.iter().take_while(|event| event.number <= last) {
            let previous = latest_of_threads.insert(event.thread, event);
            let Some(moment) = self.moment(event) else { continue };

            let cause = self.cause_in(event).or_else(|| self.call_before(moment, previous?));
            let wake_up = previous.filter(|_| cause.is_none()).and_then(|previous| self.wake_up(moment, previous));
            let is_wake_up = wake_up.is_some();
            let cause = cause.or(wake_up);
            let source = match event.what {
                Deliver(it) if it.is_request => self.trace.cause(event).zip(Some(Carrier::Request(it.call))),
                Deliver(it) => self.trace.cause(event).zip(Some(Carrier::Reply(it.call))),
                ThreadBegin => self.trace.spawn_of(event.thread).zip(Some(Carrier::Spawn)),
                Flow(Take) => self.trace.linked(event, Key::PUT).zip(Some(Carrier::Channel)),
                Flow(Load) => self.last_save(event.node, event.number).zip(Some(Carrier::Disk)),
                _ => None,
            };
            let source = source.and_then(|(event, carrier)| Some(Source { moment: self.moment(event)?, carrier }));
            // A receipt without a source still keeps a value from being attributed to an earlier one.
            if cause.is_some() || matches!(event.what, Flow(Load)) {
                inputs.push(Input { moment, cause, is_wake_up, source });
            }
        }
        inputs
    }

    /// Returns the last write of `server` before the event `end`, if it was synced.
    pub(super) fn last_save(&'a self, server: Option<ServerId>, end: u64) -> Option<Event<'a>> {
        let mut of_disk = self.trace.on_node_until(server, end).rev().filter(is!(Write { .. } | Sync { .. }));
        of_disk.next().filter(is!(Sync { .. }))?;
        of_disk.find(is!(Write { .. })).filter(|write| write.number >= self.trace.complete_from())
    }

    /// Describes `event` if it makes its thread run.
    fn cause_in(&'a self, event: Event<'a>) -> Option<String> {
        let name = |node| self.trace.name(node);
        Some(match event.what {
            Deliver(it) if it.is_request => format!("handles call {} from {}: {}", it.call, name(it.from), gist(event)),
            Deliver(it) if matches!(it.body, Body::SnapshotReply) => {
                format!("receives {}'s reply to InstallSnapshot, call {}", name(it.from), it.call)
            }
            Deliver(it) => format!("receives {}'s reply to call {}: {}", name(it.from), it.call, gist(event)),
            NoReply { call, .. } => format!("gets no reply to call {call}"),
            Compact { index } => format!("calls `snapshot` with index {index}"),
            Invoke { what, .. } => format!("calls {}", quote(what, None)),
            Timer { waited } => wakes_after(waited),
            ThreadBegin => "starts".to_owned(),
            _ => match event.received_index() {
                Some(index) if event.is_snapshot_message() => format!("receives a snapshot up to entry {index}"),
                Some(index) => format!("receives entry {index}"),
                None if event.does(Take) => {
                    self.forwarded_input(event).unwrap_or_else(|| "receives a message from a channel".to_owned())
                }
                None => return None,
            },
        })
    }

    /// Describes the input that `take` receives, if the input's own thread has only passed it on.
    fn forwarded_input(&'a self, take: Event<'a>) -> Option<String> {
        let input = self.trace.input_behind(take)?;
        self.trace.handover_of(input).filter(|handover| handover.number == take.number)?;
        match input.what {
            Call { command, .. } => Some(format!("serves a call of `start` with `{}`", quote(command, None))),
            Compact { index } => Some(format!("serves a call of `snapshot` with index {index}")),
            Kill => Some("serves a call of `kill`".to_owned()),
            Deliver(_) | NoReply { .. } => self.cause_in(input),
            _ => None,
        }
    }

    /// Describes the test's call, if the thread's `previous` event announces one and its turn begins at `moment`.
    fn call_before(&self, moment: Moment, previous: Event<'_>) -> Option<String> {
        self.moment(previous).filter(|earlier| earlier.turn.waits.wrapping_add(1) == moment.turn.waits)?;
        match previous.what {
            Call { command, .. } => Some(format!("calls `start` with `{}`", quote(command, None))),
            Kill => Some("calls `kill`".to_owned()),
            _ => None,
        }
    }

    /// Names the thread that has ended the wait in `previous`, if a new turn begins at `moment`.
    fn wake_up(&self, moment: Moment, previous: Event<'_>) -> Option<String> {
        self.moment(previous).filter(|earlier| earlier.turn != moment.turn)?;
        Some(format!("is woken by `{}`", self.trace.thread_name(self.trace.linked(previous, Key::WOKEN_BY)?)))
    }
}
