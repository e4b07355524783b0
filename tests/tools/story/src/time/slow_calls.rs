//! Adds up the time of all clients' calls, for a limit on many of them.

use std::time::Duration;

use grading::check::Code;
use grading::harness::TIME_LIMIT;
use raft_interface::ServerId;

use super::account::{Measurement, TimeAccount};
use super::critical_path::Timeline;
use super::life::{LifeStep, Milestone, Scope};
use super::progress::Progress;
use super::tally::Tally;
use crate::events::What;
use crate::events::descriptions::{millis, seconds};
use crate::facts::Run;

/// The period before a run's time limit in which a client counts as still advancing.
const LAST_MOMENTS: Duration = Duration::from_secs(5);

/// Returns the time at which the oldest call that never ends begins.
fn open_since(run: &Run<'_>) -> Option<Duration> {
    run.calls.iter().find(|call| call.end == u64::MAX).map(|call| call.invoke.at)
}

/// Returns true if a wait for progress fails at the run's time limit, although calls keep returning and none is stuck.
pub(crate) fn has_calls_until_time_limit(run: &Run<'_>) -> bool {
    let is_at_limit = |time: Duration| (TIME_LIMIT - LAST_MOMENTS..=TIME_LIMIT).contains(&time);
    run.finding.code == Code::NoProgress
        && is_at_limit(run.end.at)
        && run.before.iter().rfind(is!(What::Result { .. })).is_some_and(|result| is_at_limit(result.at))
        && open_since(run).is_none_or(is_at_limit)
}

/// Adds up all calls in the complete part of the record. Returns `None` if a call is stuck for most of that time,
/// because the other calls do not explain it.
pub(super) fn measure<'a>(run: &'a Run<'a>, timeline: &Timeline<'a>) -> Option<Measurement> {
    let raft_groups = run.topology.groups.iter().filter(|group| group.is_raft);
    let groups = Vec::from_iter(raft_groups.map(|group| Progress::new(run.model, group)));
    let measurable = run.calls.iter().filter(|it| it.invoke.at >= timeline.complete_since && it.end < run.end.number);
    let measured = Vec::from_iter(measurable.filter_map(|call| Some((call, call.result?.0))));

    let mut tally = Tally::new(timeline, Duration::ZERO);
    let mut with_entries = Vec::new();
    for &(call, result) in &measured {
        let answered = call.answered(run.trace);
        let server = answered.and_then(|arrival| arrival.node).or(call.invoke.node).unwrap_or(ServerId(0));
        let progress = groups.iter().find(|progress| progress.is_member(server));
        let chain = progress.zip(answered.and_then(|arrival| arrival.entry())).and_then(|(progress, entry)| {
            let lives = progress.lives(entry.index, Scope::Between(call.invoke.number, result.number));
            let life = lives.into_iter().find(|it| it.entry == entry)?;
            let end = life.end().filter(|end| end.event.number == result.number)?;
            with_entries.push((result.at.saturating_sub(call.invoke.at), entry.index, server));
            Some(life.chain(end))
        });
        let ends = [(Milestone::Requested, call.invoke), (Milestone::Returned, result)];
        let ends = ends.map(|(milestone, event)| LifeStep::new(milestone, server, event));
        tally.add_chain(progress, chain.as_deref().unwrap_or(&ends));
    }

    let count = u32::try_from(measured.len()).ok().filter(|count| *count > 1)?;
    let begin = measured.first()?.0.invoke.at;
    let end = measured.iter().map(|(_, result)| result.at).max()?;
    if open_since(run).is_some_and(|since| 2 * since < begin + end) {
        return None;
    }
    let average = millis(tally.total() / count);
    let headline = format!("{count} calls from {}s to {}s take {average} on average", seconds(begin), seconds(end));
    with_entries.sort_unstable();
    let typical = with_entries.get(with_entries.len() / 2).map(|&(_, index, server)| (index, server));
    Some(TimeAccount::of(run, &tally, headline, "a call's command", typical))
}
