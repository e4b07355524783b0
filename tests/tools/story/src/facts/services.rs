//! Infers where in a service's code each log entry and snapshot is handled, and which request caused each log entry and
//! disk sync.
//!
//! A service owns its apply channel and calls Raft directly, so these relationships are not recorded. They are inferred
//! from the `flow` events instead: commands arrive in index order, and matching digests link the place where a value
//! was encoded to the places where it was decoded. If a service does not use labrpc's encoding, only its critical
//! sections are used to trace it.
//!
//! The [`events`](crate::events) module lists the resulting links. A link is omitted if its value cannot be inferred.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use raft_interface::{EntryId, Index, ServerId};

use super::logs::Logs;
use crate::events::What::{Append, Applied, Boot, Deliver, Flow, Restart, Send, Snapshot, Sync};
use crate::events::{Action, Body, Event, Key, Message, Trace, TypedEvent};

/// Sets [`TypedEvent::links`] for the events of `trace`.
pub(super) fn link<'a>(trace: &'a Trace<'a>, logs: &Logs<'a>) {
    let (fields, servers, threads, spawning_sections) = Default::default();
    let mut inference = Inference { trace, logs, fields, servers, threads, spawning_sections };
    // Indexes are inferred by counting commands, so `flow` events are usable only if no event was dropped. The other
    // events still show which handler appended an entry.
    let is_usable = |event: &Event<'_>| trace.is_complete() || !matches!(event.what, Flow(_));
    for event in trace.events.iter().filter(is_usable) {
        inference.step(event);
    }
    for links in Vec::from_iter(inference.fields).chunk_by(|((one, _), _), ((other, _), _)| one == other) {
        let ((event, _), _) = links[0];
        let links = links.iter().map(|&((_, key), value)| (key, value));
        trace.event(event).map(|event| event.links.set(links.collect()));
    }
}

struct Inference<'l, 'a> {
    trace: &'a Trace<'a>,
    logs: &'l Logs<'a>,
    fields: BTreeMap<(u64, Key), u64>,
    servers: BTreeMap<ServerId, Server<'a>>,
    threads: BTreeMap<u32, Thread<'a>>,
    /// For each `spawn` event, the last critical section of the service's thread that did the spawning.
    spawning_sections: BTreeMap<u64, Event<'a>>,
}

#[derive(Default)]
struct Server<'a> {
    /// The unanswered requests whose handlers have encoded a command that is not in the log yet, each with its digest.
    submitted: Vec<(Event<'a>, u64)>,
    /// The `deliver` events of the client requests that have neither a reply nor a log entry yet.
    unassigned: BTreeSet<u64>,
    /// The server's possible snapshots, in order. Without a view, any value that the service encodes may be one.
    snapshots: Vec<KnownSnapshot>,
    /// The index at which the server's snapshot ends, according to its view.
    base: Index,
    service: Service,
}

/// The state of one incarnation of a service.
#[derive(Default)]
struct Service {
    channel: Option<u64>,
    /// The messages that the service has received from Raft, as `(event number, is a snapshot)`.
    received: Vec<(u64, bool)>,
    /// The indexes of the snapshots that Raft's view counts as applied, but that the service has not received yet.
    offered: VecDeque<Index>,
}

#[derive(Clone, Copy, Default)]
struct KnownSnapshot {
    index: Option<Index>,
    digest: Option<u64>,
    made_in: Option<u64>,
    encoded_in: Option<u64>,
}

#[derive(Default)]
struct Thread<'a> {
    /// The arrival of the request that the thread handles.
    request: Option<Event<'a>>,
    /// The thread's last critical section outside Raft. A new thread inherits this from its parent.
    section: Option<Event<'a>>,
    /// The thread's last `encode` event since `section` began.
    encoding: Option<Event<'a>>,
    /// The messages from Raft that the thread has received since `section` began.
    unhandled: Vec<Event<'a>>,
    undecoded: VecDeque<Event<'a>>,
    /// The number of the event in which the thread last decoded a message from Raft.
    last_decoding: u64,
}

impl<'a> Inference<'_, 'a> {
    fn step(&mut self, event: Event<'a>) -> Option<()> {
        let server = self.servers.entry(event.node?).or_default();
        let thread = self.threads.entry(event.thread).or_default();
        if thread.section.is_none() {
            thread.section = event.get(Key::WAKER).and_then(|spawn| self.spawning_sections.remove(&spawn));
        }
        match event.what {
            Restart => {
                server.service = Service::default();
                server.submitted.clear();
                server.unassigned.clear();
            }
            Boot(ref whole) => {
                server.base = whole.state.log.base.index;
                server.service.offered.extend((1..=whole.state.applied).contains(&server.base).then_some(server.base));
            }
            Applied { before, .. } if before < server.base => server.service.offered.push_back(server.base),
            Snapshot(base) => {
                server.base = base.index;
                let made_in = thread.section.filter(|_| thread.request.is_none_or(is_from_client)).map(number);
                let encoding = thread.encoding.take();
                made_in.or(encoding.map(number))?;
                server.snapshots.push(KnownSnapshot::made(Some(base.index), made_in, encoding));
                self.set(event, Key::MADE_IN, made_in);
            }
            Append { from, ref entries } => {
                let handled = thread.request;
                self.note_append(event, handled, EntryId { index: from, term: entries.first()?.term });
            }
            Deliver(message) if message.is_request => {
                thread.request = Some(event);
                server.unassigned.extend(is_from_client(event).then_some(event.number));
                let Body::SnapshotRequest { last } = message.body else { return None };
                // The follower's copy inherits what is known about where the leader's snapshot was created.
                let sent =
                    KnownSnapshot { index: Some(last.index), digest: event.digest(), ..KnownSnapshot::default() };
                let of_leader = self.servers.get(&message.from)?.snapshots.iter();
                let mut with_data = of_leader.filter(|known| known.digest.is_none() || known.digest == sent.digest);
                let made = with_data.clone().rfind(|known| known.index == sent.index);
                let made = *made.or_else(|| with_data.rfind(|known| known.digest.is_some())).unwrap_or(&sent);
                let copy = KnownSnapshot { index: sent.index, digest: sent.digest, ..made };
                self.servers.get_mut(&message.to)?.snapshots.push(copy);
            }
            Send(Message { delivery: Some(answered), .. }) => {
                server.submitted.retain(|(request, _)| request.number != answered);
                server.unassigned.remove(&answered);
            }
            Send(request) if !server.submitted.is_empty() => self.note_sent_entries(event, request),
            Sync { .. } => {
                let request = thread.request.or_else(|| waking_request(self.trace, event));
                self.set(event, Key::REQUEST, request.map(number));
            }
            Flow(action) if !event.is_in_raft() => self.note_service_step(event, action)?,
            _ => {}
        }
        Some(())
    }

    fn note_service_step(&mut self, event: Event<'a>, action: Action) -> Option<()> {
        let server = self.servers.get_mut(&event.node?)?;
        let thread = self.threads.get_mut(&event.thread)?;
        match action {
            Action::Lock => {
                thread.section = Some(event);
                thread.encoding = None;
                for received in thread.unhandled.drain(..) {
                    self.fields.entry((received.number, Key::HANDLED_IN)).or_insert(event.number);
                }
            }
            Action::Spawn => _ = self.spawning_sections.insert(event.number, thread.section?),
            Action::Encode => {
                thread.encoding = Some(event);
                server.submitted.extend(thread.request.zip(event.digest()));
                // This may be a snapshot, which covers the commands received by the time the lock was last held.
                let as_of = thread.section.filter(|_| !event.is_locked()).unwrap_or(event);
                // The snapshot does not cover the rest of a batch that has not been decoded yet.
                let rest = thread.undecoded.front().filter(|next| next.number < thread.last_decoding);
                let unreached = rest.map_or(u64::MAX, |next| next.number);
                let last =
                    server.service.received.iter().rfind(|(received, _)| *received < as_of.number.min(unreached));
                let index = last.and_then(|(received, _)| self.fields.get(&(*received, Key::INDEX)).copied());
                server.snapshots.push(KnownSnapshot::made(index, thread.section.map(number), Some(event)));
            }
            Action::Take if event.is_apply_message() => self.note_receipt(event)?,
            Action::Decode => self.note_decoding(event)?,
            _ => {}
        }
        Some(())
    }

    /// Handles the event in which a service takes an `ApplyMsg` from a channel.
    fn note_receipt(&mut self, event: Event<'a>) -> Option<()> {
        let server = self.servers.get_mut(&event.node?)?;
        let thread = self.threads.get_mut(&event.thread)?;
        // Only the first channel counts, because a service may forward the messages through a channel of its own.
        let channel = event.channel()?;
        if *server.service.channel.get_or_insert(channel) != channel {
            return None;
        }
        let is_snapshot = event.is_snapshot_message();
        server.service.received.push((event.number, is_snapshot));
        thread.unhandled.push(event);
        thread.undecoded.push_back(event);
        let held = thread.section.filter(|_| event.is_locked());
        if is_snapshot {
            let index = server.service.offered.pop_front();
            let known = server.snapshots.iter().rfind(|known| index.is_some() && known.index == index).copied();
            self.describe_snapshot(event, KnownSnapshot { index, ..known.unwrap_or_default() });
        }
        self.set(event, Key::HANDLED_IN, held.map(number));
        self.number_commands_from(event, event)
    }

    /// Matches a `decode` event with a message that its thread has received and not yet decoded.
    fn note_decoding(&mut self, event: Event<'a>) -> Option<()> {
        let server = self.servers.get(&event.node?)?;
        let thread = self.threads.get_mut(&event.thread)?;
        // A service may skip a message, and may decode other data while it executes a command.
        let is_command = self.logs.commands.contains(&event.digest()?);
        let logged = |index: Option<&Index>| self.logs.entry(event.node?, *index?, event);
        let is_of_kind = |received: &Event<'_>| received.is_snapshot_message() != is_command;
        let has_digest = |received: &Event<'_>| {
            let logged = logged(self.fields.get(&(received.number, Key::INDEX)));
            is_command && is_of_kind(received) && logged.map(|entry| entry.digest) == event.digest()
        };
        let position =
            thread.undecoded.iter().position(has_digest).or_else(|| thread.undecoded.iter().position(is_of_kind))?;
        let received = thread.undecoded[position];
        let index = self.fields.get(&(received.number, Key::INDEX)).copied();
        let mut snapshots = server.snapshots.iter().filter(|known| index.is_none() || known.index == index);
        let snapshot = if is_command { None } else { Some(*snapshots.rfind(|known| known.digest == event.digest())?) };
        thread.undecoded.drain(..=position);
        thread.last_decoding = event.number;
        if is_command && logged(index.as_ref()).is_some_and(|entry| Some(entry.digest) != event.digest()) {
            // The counted index refers to a different command, so remove it rather than report a wrong one.
            self.fields.remove(&(received.number, Key::INDEX));
        }

        // A thread that receives a batch may take its lock again for each message, before or after decoding it.
        self.fields.remove(&(received.number, Key::HANDLED_IN));
        match thread.section.filter(|_| event.is_locked()) {
            Some(held) => self.set(received, Key::HANDLED_IN, Some(held.number)),
            None => thread.unhandled.push(received),
        }
        self.set(received, Key::DECODED_IN, Some(event.number));
        self.describe_snapshot(received, snapshot?);
        self.number_commands_from(received, event)
    }

    fn describe_snapshot(&mut self, received: Event<'_>, snapshot: KnownSnapshot) {
        let KnownSnapshot { index, made_in, encoded_in, .. } = snapshot;
        let fields = [(Key::INDEX, index), (Key::MADE_IN, made_in), (Key::ENCODED_IN, encoded_in)];
        for (key, value) in fields {
            self.fields.remove(&(received.number, key));
            self.set(received, key, value);
        }
    }

    /// Assigns an index to each command that a service received from `first` on: the previous message's index plus one.
    fn number_commands_from(&mut self, first: Event<'_>, now: Event<'_>) -> Option<()> {
        let received = &self.servers.get(&first.node?)?.service.received;
        let start = received.partition_point(|(event, _)| *event < first.number);
        let commands = received.iter().enumerate().skip(start).filter(|(_, (_, is_snapshot))| !is_snapshot);
        for (position, (event, _)) in commands {
            let index = match position.checked_sub(1) {
                Some(previous) => self.fields.get(&(received[previous].0, Key::INDEX))? + 1,
                None => 1,
            };
            self.fields.insert((*event, Key::INDEX), index);
            self.fields.extend(self.logs.entry(first.node?, index, now).map(|entry| ((*event, Key::TERM), entry.term)));
        }
        Some(())
    }

    /// Links an appended entry to the client request that it was appended for. `handled` is the request that the
    /// appending thread is handling, if any.
    fn note_append(&mut self, append: Event<'a>, handled: Option<Event<'a>>, entry: EntryId) -> Option<()> {
        let server = self.servers.get(&append.node?)?;
        let digest = append.appended(entry.index)?.digest;
        let encoder = server.submitted.iter().find(|(_, own)| *own == digest).map(|(request, _)| *request);
        // A background thread may also append other requests' commands, so use its waker only if no other is pending.
        let waker = || waking_request(self.trace, append).filter(|it| server.unassigned.iter().eq([&it.number]));
        let request = handled.or(encoder).or_else(waker).filter(|request| is_from_client(request))?;
        self.assign_entry(request, entry)
    }

    /// Links a leader's new entries to the requests whose handlers encoded their commands.
    fn note_sent_entries(&mut self, send: Event<'a>, request: Message<'a>) {
        for (index, entry) in send.sent_entries() {
            // A retry has the same digest, so only a request that is older than the entry can have led to it.
            let is_older =
                |arrival: Event<'_>| self.logs.first_with(request.from, index, entry.term) > Some(arrival.number);
            let mut submitted = self.servers[&request.from].submitted.iter();
            if let Some(&(arrival, _)) = submitted.find(|(_, digest)| *digest == entry.digest)
                && entry.term == request.term
                && is_older(arrival)
            {
                self.assign_entry(arrival, EntryId { index, term: entry.term });
            }
        }
    }

    fn assign_entry(&mut self, request: Event<'_>, entry: EntryId) -> Option<()> {
        let server = self.servers.get_mut(&request.node?)?;
        server.submitted.retain(|(other, _)| other.number != request.number);
        server.unassigned.remove(&request.number);
        // If a handler submits its command more than once, keep the first entry.
        self.fields.entry((request.number, Key::ENTRY)).or_insert(entry.index);
        self.fields.entry((request.number, Key::ENTRY_TERM)).or_insert(entry.term);
        Some(())
    }

    fn set(&mut self, event: Event<'_>, key: Key, value: Option<u64>) {
        self.fields.extend(value.map(|value| ((event.number, key), value)));
    }
}

impl KnownSnapshot {
    fn made(index: Option<Index>, made_in: Option<u64>, encoding: Option<Event<'_>>) -> Self {
        let digest = encoding.and_then(TypedEvent::digest);
        Self { index, digest, made_in, encoded_in: encoding.map(number) }
    }
}

/// Returns the arrival of the request that woke the background thread of `event`.
fn waking_request<'a>(trace: &'a Trace<'a>, event: Event<'_>) -> Option<Event<'a>> {
    trace.trigger(event).filter(is!(Deliver(message) if message.is_request && Some(message.to) == event.node))
}

fn is_from_client(request: Event<'_>) -> bool {
    matches!(request.what, Deliver(Message { body: Body::Other(_), .. }))
}

fn number(event: Event<'_>) -> u64 {
    event.number
}
