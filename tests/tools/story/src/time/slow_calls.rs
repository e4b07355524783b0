//! Links clients' calls to their log entries, and adds up the time of all calls for a limit on many of them.

use std::collections::BTreeMap;
use std::time::Duration;

use grading::check::Code;
use grading::harness::TIME_LIMIT;
use raft_interface::ServerId;

use super::account::{Measurement, TimeAccount};
use super::critical_path::Timeline;
use super::life::{LifeStep, Milestone, Scope};
use super::progress::Progress;
use super::tally::Tally;
use crate::events::descriptions::{millis, seconds};
use crate::events::{Event, Trace, What};
use crate::facts::Run;

/// The period before a run's time limit in which a client counts as still advancing.
const LAST_MOMENTS: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct Calls<'a> {
    /// The `invoke` event of the client's call that makes each RPC, by the RPC's number.
    invokes: BTreeMap<u64, Event<'a>>,
    /// The calls that have returned, by the number of their `invoke` event.
    finished: BTreeMap<u64, Finished<'a>>,
    /// The time at which the oldest call that never returns begins.
    open_since: Option<Duration>,
}

#[derive(Clone, Copy)]
struct Finished<'a> {
    invoke: Event<'a>,
    result: Event<'a>,
    /// The arrival of the request whose reply was the last to reach the client.
    answered: Option<Event<'a>>,
}

impl<'a> Calls<'a> {
    pub(super) fn new(trace: &'a Trace<'a>) -> Self {
        let mut calls = Self::default();
        let mut open = BTreeMap::<_, Vec<Event<'a>>>::new();
        let mut answered = BTreeMap::new();
        for event in &trace.events {
            match event.what {
                What::Invoke { .. } => open.entry(event.node).or_default().push(event),
                What::Send(request) if request.is_request && !request.is_of_raft() => {
                    let open = open.get(&event.node).map_or(&[][..], Vec::as_slice);
                    let only = open.first().filter(|_| open.len() == 1);
                    let invoke = open.iter().rfind(|invoke| invoke.thread == event.thread).or(only);
                    calls.invokes.extend(invoke.map(|invoke| (request.call, *invoke)));
                }
                What::Deliver(reply) if !reply.is_request => {
                    let arrival = trace.cause(event).and_then(|reply| trace.request_for(reply));
                    answered.extend(calls.invokes.get(&reply.call).map(|invoke| (invoke.number, arrival)));
                }
                What::Result { invoke, .. } => {
                    open.entry(event.node).or_default().retain(|other| other.number != invoke);
                    let answered = answered.remove(&invoke).flatten();
                    let finished = trace.event(invoke).map(|invoke| Finished { invoke, result: event, answered });
                    calls.finished.extend(finished.map(|finished| (invoke, finished)));
                }
                What::Crash => _ = open.remove(&event.node),
                _ => {}
            }
        }
        calls.open_since = open.values().flatten().map(|invoke| invoke.at).min();
        calls
    }

    /// Returns the steps of the client whose request arrives in `submitted`.
    pub(super) fn steps_around(&self, trace: &'a Trace<'a>, submitted: LifeStep<'a>) -> Vec<LifeStep<'a>> {
        let Some(request) = submitted.event.arrived() else { return Vec::new() };
        let invoke = self.invokes.get(&request.call).copied();
        let is_its_answer = |call: &&Finished<'a>| call.answered.is_some_and(|it| it.number == submitted.event.number);
        let call = invoke.and_then(|invoke| self.finished.get(&invoke.number)).filter(is_its_answer);
        let events = [
            (Milestone::Requested, invoke),
            (Milestone::Answered, trace.reply_to(submitted.event)),
            (Milestone::Returned, call.map(|call| call.result)),
        ];
        events
            .into_iter()
            .filter_map(|(milestone, event)| Some(LifeStep::new(milestone, submitted.server, event?)))
            .collect()
    }
}

impl<'a> Finished<'a> {
    fn duration(&self) -> Duration {
        self.result.at.saturating_sub(self.invoke.at)
    }
}

/// Returns true if a wait for progress fails at the run's time limit, although calls keep returning and none is stuck.
pub(crate) fn has_calls_until_time_limit(run: &Run<'_>) -> bool {
    let is_at_limit = |time: Duration| (TIME_LIMIT - LAST_MOMENTS..=TIME_LIMIT).contains(&time);
    run.finding.code == Code::NoProgress
        && is_at_limit(run.end.at)
        && run.before.iter().rfind(is!(What::Result { .. })).is_some_and(|result| is_at_limit(result.at))
        && Calls::new(run.trace).open_since.is_none_or(is_at_limit)
}

/// Adds up all calls in the complete part of the record. Returns `None` if a call is stuck for most of that time,
/// because the other calls do not explain it.
pub(super) fn measure<'a>(run: &'a Run<'a>, timeline: &Timeline<'a>) -> Option<Measurement> {
    let calls = Calls::new(run.trace);
    let raft_groups = run.topology.groups.iter().filter(|group| group.is_raft);
    let groups = Vec::from_iter(raft_groups.map(|group| Progress::new(run.trace, group)));
    let is_measurable =
        |call: &&Finished<'a>| call.invoke.at >= timeline.complete_since && call.result.number < run.end.number;
    let measured = Vec::from_iter(calls.finished.values().filter(is_measurable));

    let mut tally = Tally::new(timeline, Duration::ZERO);
    let mut with_entries = Vec::new();
    for call in &measured {
        let server = call.answered.and_then(|arrival| arrival.node).or(call.invoke.node).unwrap_or(ServerId(0));
        let progress = groups.iter().find(|progress| progress.is_member(server));
        let chain = progress.zip(call.answered.and_then(|arrival| arrival.entry())).and_then(|(progress, entry)| {
            let scope = Scope::Between(call.invoke.number, call.result.number);
            let life = progress.lives_with(entry.index, scope, &calls).into_iter().find(|it| it.entry == entry)?;
            let end = life.end().filter(|end| end.event.number == call.result.number)?;
            with_entries.push((call.duration(), entry.index, server));
            Some(life.chain(end))
        });
        let ends = [(Milestone::Requested, call.invoke), (Milestone::Returned, call.result)];
        let ends = ends.map(|(milestone, event)| LifeStep::new(milestone, server, event));
        tally.add_chain(progress, chain.as_deref().unwrap_or(&ends));
    }

    let count = u32::try_from(measured.len()).ok().filter(|count| *count > 1)?;
    let begin = measured.first()?.invoke.at;
    let end = measured.iter().map(|call| call.result.at).max()?;
    if calls.open_since.is_some_and(|since| 2 * since < begin + end) {
        return None;
    }
    let average = millis(tally.total() / count);
    let headline = format!("{count} calls from {}s to {}s take {average} on average", seconds(begin), seconds(end));
    with_entries.sort_unstable();
    let typical = with_entries.get(with_entries.len() / 2).map(|&(_, index, server)| (index, server));
    Some(TimeAccount::of(run, &tally, headline, "a call's command", typical))
}
