//! Adds up the time of many stages, by stage and by what it was spent on.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use labsim::shared_sort;
use raft_interface::ServerId;

use super::critical_path::{Cause, Span, Timeline};
use super::life::{LifeStep, Milestone};
use super::outages::Outages;
use super::progress::{Advance, Progress};
use crate::events::What::Send;
use crate::events::descriptions::located;
use crate::events::{Event, Wait};

/// How often a thread may wake without sending before its wait is no longer to blame.
const WAKES_MAX: usize = 2;

pub(super) struct Tally<'t, 'a> {
    timeline: &'t Timeline<'a>,
    /// Earlier time is not counted.
    pub(super) since: Duration,
    /// The time of each stage, by the steps that begin and end it.
    pub(super) stages: BTreeMap<(Milestone, Milestone), Duration>,
    /// The time of each cause, by its kind and its source location.
    shares: BTreeMap<(u8, Option<&'a str>), Share<'a>>,
    outages: BTreeMap<[ServerId; 2], Outages>,
}

/// The time that was spent on one cause, such as all sleeps at one line.
pub(super) struct Share<'a> {
    pub(super) cause: Cause<'a>,
    pub(super) time: Duration,
    /// The events that begin the waits, by their numbers.
    waits: BTreeMap<u64, Event<'a>>,
    /// The silences that contain this wait so often that a shorter one would not end them sooner.
    pub(super) silences: Vec<Silence<'a>>,
}

/// A period in which a leader sends a follower nothing.
pub(super) struct Silence<'a> {
    pub(super) after: Event<'a>,
    /// The request that ends the silence.
    pub(super) send: Event<'a>,
    /// The waits at one line, with the time that is charged to each.
    pub(super) waits: Vec<(Event<'a>, Duration)>,
}

impl<'t, 'a> Tally<'t, 'a> {
    /// Creates a tally of the time from `since` on. Only the complete part of the record can be measured.
    pub(super) fn new(timeline: &'t Timeline<'a>, since: Duration) -> Self {
        let since = since.max(timeline.complete_since);
        Self { timeline, since, stages: BTreeMap::new(), shares: BTreeMap::new(), outages: BTreeMap::new() }
    }

    pub(super) fn total(&self) -> Duration {
        self.shares.values().map(|share| share.time).sum()
    }

    /// Returns the shares, the largest first.
    pub(super) fn shares(&self) -> Vec<&Share<'a>> {
        let mut shares = Vec::from_iter(self.shares.values());
        shared_sort::by_key(&mut shares, |share| Reverse(share.time));
        shares
    }

    /// Adds the stages between the steps of `chain`.
    pub(super) fn add_chain(&mut self, progress: Option<&Progress<'a>>, chain: &[LifeStep<'a>]) {
        for pair in chain.windows(2) {
            let [from, to] = [pair[0], pair[1]];
            let numbers = from.event.number + 1..to.event.number;
            let advances = progress.map(|progress| progress.advances(to.milestone, to.server, numbers));
            let mut advances = advances.unwrap_or_default();
            advances.push(Advance { event: to.event, index: 0 });
            self.add_advances(from.event, from.event.at, &advances, to.server);
            self.add_stage(from.milestone, to.milestone, from.event.at..to.event.at);
        }
    }

    pub(super) fn add_stage(&mut self, from: Milestone, to: Milestone, time: Range<Duration>) {
        // A view shows that a follower has stored an entry only once it releases its lock. A report must not claim that
        // the entry is not stored until then, so both legs of the call count as one stage.
        let stage = match (from, to) {
            (Milestone::Sent, Milestone::Stored) | (Milestone::Stored, Milestone::Acknowledged) => {
                (Milestone::Sent, Milestone::Acknowledged)
            }
            other => other,
        };
        *self.stages.entry(stage).or_default() += time.end.saturating_sub(time.start.max(self.since));
    }

    /// Adds the time from `since` to the last of the `advances` of `server`, which follow the event `after`.
    ///
    /// Each advance is traced back only to the previous one. A single path through the whole stage could wander into a
    /// thread that has nothing to do with this server, such as a ticker, and never come back.
    pub(super) fn add_advances(
        &mut self,
        mut after: Event<'a>,
        since: Duration,
        advances: &[Advance<'a>],
        server: ServerId,
    ) {
        for &Advance { event, .. } in advances {
            let spans = self.timeline.spans_before(event, after.at.max(since).max(self.since));
            let other = event.arrived().map(|message| message.from).filter(|from| *from != server).or(event.node);
            self.add_spans(&spans, [other.unwrap_or(server), server]);
            self.note_silence(after, event, &spans, server);
            after = event;
        }
    }

    /// Notes the waits among `spans` that precede the leader's first request to `follower` between two events.
    fn note_silence(&mut self, after: Event<'a>, until: Event<'a>, spans: &[Span<'a>], follower: ServerId) {
        let own = self.timeline.trace.on_node_until(until.node, until.number + 1).rev();
        let between = own.take_while(|event| event.number > after.number);
        let sends = between.filter(is!(Send(request) if request.is_of_leader() && request.to == follower));
        let Some(send) = sends.last() else { return };
        let mut by_line = BTreeMap::<_, Vec<_>>::new();
        for (cause, time) in spans {
            let Cause::Wait(wait) = *cause else { continue };
            if wait.node == send.node && wait.number < send.number && wait.wait() != Some(Wait::Lock) {
                by_line.entry((cause.kind(), cause.place())).or_default().push((wait, time.end - time.start));
            }
        }
        for (key, waits) in by_line.into_iter().filter(|(_, waits)| waits.len() > WAKES_MAX) {
            let Some(share) = self.shares.get_mut(&key) else { return };
            share.silences.push(Silence { after, send, waits });
        }
    }

    /// Adds `spans`. Whatever part of them falls into an outage of `pair` is charged to the test's faults.
    pub(super) fn add_spans(&mut self, spans: &[Span<'a>], pair: [ServerId; 2]) {
        for (cause, time) in spans {
            let outages = self.outages.entry(pair).or_insert_with(|| Outages::of(pair, &self.timeline.faults));
            let lost = outages.overlap(time);
            self.add(Cause::Faults, lost);
            self.add(*cause, (time.end - time.start).saturating_sub(lost));
        }
    }

    pub(super) fn add(&mut self, cause: Cause<'a>, time: Duration) {
        if time.is_zero() {
            return;
        }
        let new = || Share { cause, time: Duration::ZERO, waits: BTreeMap::new(), silences: Vec::new() };
        let share = self.shares.entry((cause.kind(), cause.place())).or_insert_with(new);
        share.time += time;
        share.waits.extend(cause.event().map(|event| (event.number, event)));
    }

    /// Describes what the time of `share` was spent on, with the source line if it has one.
    pub(super) fn describe(&self, share: &Share<'a>) -> String {
        let (event, deed) = match share.cause {
            Cause::Wait(event) => match event.wait() {
                Some(Wait::Time) => (event, "sleeps".to_owned()),
                Some(wait) => (event, format!("waits {}", wait.words())),
                None => (event, "waits for a timer".to_owned()),
            },
            Cause::Call(send) => (send, "waits for the reply to a call".to_owned()),
            Cause::Disk => return "a disk takes time to sync".to_owned(),
            Cause::Network => return "messages are on their way through the network".to_owned(),
            Cause::Faults => return "the test stalls a thread, or keeps a server down, paused or cut off".to_owned(),
            Cause::Other => return "threads run, or wait where the record does not show it".to_owned(),
        };
        let trace = self.timeline.trace;
        let is_on_one_node = share.waits.values().all(|wait| wait.node == event.node);
        let has_one_name = share.waits.values().all(|wait| trace.thread_name(wait) == trace.thread_name(event));
        let who = trace.full_name(trace.thread_name(event), event.node.filter(|_| is_on_one_node));
        let who = if has_one_name { who } else { format!("a thread like {who}") };
        let times = if share.waits.len() > 1 { format!(", {} times", share.waits.len()) } else { String::new() };
        format!("{who} {deed}{times}{}", located(share.cause.place()))
    }
}

impl Silence<'_> {
    pub(super) fn time(&self) -> Duration {
        self.waits.iter().map(|(_, time)| *time).sum()
    }
}

impl<'a> Cause<'a> {
    pub(super) fn event(self) -> Option<Event<'a>> {
        if let Self::Wait(event) | Self::Call(event) = self { Some(event) } else { None }
    }

    pub(super) fn place(self) -> Option<&'a str> {
        self.event().and_then(|event| event.site().or(event.place()))
    }

    fn kind(self) -> u8 {
        match self {
            Self::Wait(_) => 0,
            Self::Call(_) => 1,
            Self::Disk => 2,
            Self::Network => 3,
            Self::Faults => 4,
            Self::Other => 5,
        }
    }
}
