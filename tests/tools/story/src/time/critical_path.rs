//! Splits the time before an event into spans, by following backward whatever the event had to wait for.
//!
//! The path stays in a thread while that thread runs or sleeps. If another thread ended a wait, the path continues in
//! that thread, and a reply leads through the handler that sent it. But if the waking thread was only reacting to
//! unrelated input, such as a new request, the time belongs to the wait that it happened to end.

use std::ops::Range;
use std::time::Duration;

use crate::events::What::{Crash, Decision, Diversion, Duplicate, Link, Loss, Pause, Preempt, Restart, Resume, State};
use crate::events::{Event, Key, Trace, Wait, What};

/// A thread that records nothing for longer than this is waiting in provided code.
const RUNNING_MAX: Duration = Duration::from_millis(1);
/// The deepest nesting of calls that the path follows into their handlers.
const DEPTH_MAX: usize = 8;

/// What a span of time is spent on.
#[derive(Clone, Copy)]
pub(crate) enum Cause<'a> {
    /// The wait that begins in this event. In provided code, only its `timer` event is recorded.
    Wait(Event<'a>),
    /// A thread waits in the call that this event sends, and gets no reply in that time.
    Call(Event<'a>),
    Disk,
    Network,
    Faults,
    /// Threads run, or wait without a recorded event.
    Other,
}

pub(crate) type Span<'a> = (Cause<'a>, Range<Duration>);

/// The part of a record in which time can be measured.
pub(crate) struct Timeline<'a> {
    pub(super) trace: &'a Trace<'a>,
    /// The time from which the record has every event.
    pub(super) complete_since: Duration,
    /// The number of the first event in that part.
    complete_from: u64,
    /// The events that may begin or end one of the [`Outages`](super::outages::Outages).
    pub(super) faults: Vec<Event<'a>>,
}

/// A walk backward through a record. The time after `at` has been split into `spans`.
struct Path<'t, 'a> {
    timeline: &'t Timeline<'a>,
    since: Duration,
    at: Duration,
    spans: Vec<Span<'a>>,
    /// The last wait whose waker the path has followed.
    woken: Option<Event<'a>>,
    /// True if the question is what one thread was doing. Calls then count as waits, and only locks lead elsewhere.
    stays_in_thread: bool,
    depth: usize,
}

impl<'a> Timeline<'a> {
    pub(crate) fn new(trace: &'a Trace<'a>) -> Self {
        let complete_from = trace.complete_from();
        let first = trace.event(complete_from).map_or(Duration::MAX, |first| first.at);
        let complete_since = if trace.is_complete() { Duration::ZERO } else { first };
        let faults = trace.events.iter().filter(is!(Crash | Restart | Pause | Resume | Link { .. })).collect();
        Self { trace, complete_since, complete_from, faults }
    }

    /// Returns the spans between `since` and `event`, the latest first.
    pub(crate) fn spans_before(&self, event: Event<'a>, since: Duration) -> Vec<Span<'a>> {
        Path::new(self, since..event.at).walk(event)
    }

    /// Returns what the thread of `event` does during `time`. `event` must be its last event before the end.
    pub(super) fn spans_of_thread(&self, event: Event<'a>, time: Range<Duration>) -> Vec<Span<'a>> {
        Path { stays_in_thread: true, ..Path::new(self, time) }.walk(event)
    }

    /// Returns the last event of `thread` whose number is below `end`.
    pub(super) fn last_of(&self, thread: u32, end: u64) -> Option<Event<'a>> {
        // These events happen in passing, and do not show what their thread is waiting for.
        let is_aside: fn(Event<'_>) -> bool =
            is!(State(_) | Preempt | Loss { .. } | Duplicate { .. } | Diversion { .. } | Decision);
        self.trace.of_thread(thread, self.complete_from..end).rfind(|event| !is_aside(event))
    }
}

impl<'t, 'a> Path<'t, 'a> {
    fn new(timeline: &'t Timeline<'a>, time: Range<Duration>) -> Self {
        let Range { start: since, end: at } = time;
        Self { timeline, since, at, spans: Vec::new(), woken: None, stays_in_thread: false, depth: 0 }
    }

    fn walk(mut self, last: Event<'a>) -> Vec<Span<'a>> {
        let mut next = Some(last);
        let mut limit = u64::MAX;
        let complete_from = self.timeline.complete_from;
        while let Some(mut event) = next.filter(|event| self.at > self.since && event.number >= complete_from) {
            while let Some(waker) = self.waker_of(event).filter(|waker| waker.number < limit) {
                self.charge(Cause::Other, event.wait_end().unwrap_or(self.at));
                self.woken = Some(event);
                limit = waker.number;
                event = waker;
            }
            event = self.charge_time_after(event);
            limit = event.number;
            next = self.step_before(event).filter(|earlier| earlier.number < event.number || self.at < event.at);
        }
        self.charge(Cause::Other, self.since);
        self.spans
    }

    /// Charges the time from `from` to `at` to `cause`.
    fn charge(&mut self, cause: Cause<'a>, from: Duration) {
        let from = from.max(self.since);
        if from < self.at {
            self.spans.push((cause, from..self.at));
            self.at = from;
        }
    }

    /// If `event` begins a wait that another thread has ended, returns that thread's latest event.
    fn waker_of(&self, event: Event<'a>) -> Option<Event<'a>> {
        let wait = event.wait().filter(|_| event.wait_end().is_some_and(|end| end <= self.at))?;
        self.timeline.trace.linked(event, Key::WOKEN_BY).filter(|_| wait == Wait::Lock || !self.stays_in_thread)
    }

    /// Charges the time since `event`, in which its thread has recorded nothing. Returns the event at which it begins.
    fn charge_time_after(&mut self, event: Event<'a>) -> Event<'a> {
        match event.what {
            What::Waits(_) => {
                self.charge(Cause::Other, event.wait_end().unwrap_or(self.at));
                self.charge(Cause::Wait(event), event.at);
            }
            What::Send(request) if request.is_request && self.stays_in_thread => {
                self.charge(Cause::Call(event), event.at)
            }
            What::Stall => self.charge(Cause::Faults, event.at),
            _ => {
                if self.at > event.at + RUNNING_MAX
                    && let Some(wait) = self.return_to_woken()
                {
                    return wait;
                }
                self.charge(Cause::Other, event.at);
            }
        }
        event
    }

    /// Gives up on the waking thread, and charges the time to the wait that it has ended.
    fn return_to_woken(&mut self) -> Option<Event<'a>> {
        let wait = self.woken.take().filter(|wait| wait.at < self.at)?;
        self.charge(Cause::Wait(wait), wait.at);
        Some(wait)
    }

    /// Returns the event that `event` directly follows from, and charges the time in between if `event` explains it.
    fn step_before(&mut self, event: Event<'a>) -> Option<Event<'a>> {
        let Timeline { trace, .. } = *self.timeline;
        let previous = self.timeline.last_of(event.thread, event.number);
        let follows_wait = previous.is_some_and(|previous| previous.wait().is_some());
        let is_input = matches!(event.what, What::Call { .. }) || event.arrived_request().is_some();
        if is_input && let Some(wait) = self.return_to_woken() {
            return self.timeline.last_of(wait.thread, wait.number);
        }
        match event.what {
            What::Deliver(message) => {
                let send = trace.sending_of(message)?;
                if !message.is_request {
                    self.charge_reply(event, send);
                }
                self.charge(Cause::Network, send.at);
                return Some(send);
            }
            What::NoReply { call, .. } => {
                let send = trace.of_call(call).find(is!(What::Send(_)))?;
                self.charge(Cause::Call(send), send.at);
                return Some(send);
            }
            What::ThreadBegin => return trace.spawn_of(event.thread).or_else(|| trace.cause(event)),
            What::Timer { waited } if !follows_wait => self.charge(Cause::Wait(event), event.at.saturating_sub(waited)),
            What::Sync { .. } => self.charge(Cause::Disk, previous?.at),
            _ => {}
        }
        // Provided code records no waits. There, a newer cause in another thread is what has woken this thread.
        let is_waker = |cause: &Event<'_>| {
            previous.is_none_or(|previous| previous.number < cause.number) && cause.thread != event.thread
        };
        let is_timer = matches!(event.what, What::Timer { .. });
        let waker = trace.cause(event).filter(|cause| !follows_wait && !is_timer && is_waker(cause));
        waker.filter(|waker| !matches!(waker.what, State(_))).or(previous)
    }

    /// Charges the time between the arrival of a request and the `arrival` of its reply.
    fn charge_reply(&mut self, arrival: Event<'a>, request: Event<'a>) {
        if self.stays_in_thread {
            return self.charge(Cause::Call(request), request.at);
        }
        let trace = self.timeline.trace;
        let Some(reply) = trace.cause(arrival).filter(|_| self.depth < DEPTH_MAX) else { return };
        let Some(delivery) = trace.request_for(reply) else { return };
        self.charge(Cause::Network, reply.at);
        let handler = Path { depth: self.depth + 1, ..Path::new(self.timeline, self.since.max(delivery.at)..self.at) };
        for (cause, time) in handler.walk(reply) {
            self.charge(cause, time.start);
        }
    }
}
