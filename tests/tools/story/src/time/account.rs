//! Chooses what to measure for a failure about time, and summarizes the result in the few lines of a report.

use std::time::Duration;

use grading::check::{Code, Finding, Rule, RuleId};
use grading::measurement_labels::CALL_MS;
use grading::topology::GroupLayout;
use raft_interface::{Index, ServerId};
use serde::{Deserialize, Serialize};

use super::critical_path::{Cause, Timeline};
use super::progress::Progress;
use super::slow_calls;
use super::slow_entries::TestWait;
use super::tally::{Silence, Tally};
use crate::events::What;
use crate::events::descriptions::{millis, seconds};
use crate::facts::{Awaited, Run};
use crate::{Mark, grouped};

/// The most waits that an account lists.
const SHARES_MAX: usize = 3;
/// The smallest share that an account lists, in percent.
const SHOWN_PERCENT: u128 = 10;
/// The smallest share of a wait that a report marks, in percent.
const MARKED_PERCENT: u128 = 25;

/// Says where the time went in a run that was too slow.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TimeAccount {
    /// What was slow, in which stage, and the waits that took the most time. There are at most five lines.
    pub lines: Vec<String>,
    /// The flags with which `lab why` shows a typical log entry.
    pub why_flags: Option<String>,
    /// The rule that requires the slow step. It replaces the general rules `NoProgress` and `Economy`.
    pub rule: Option<Rule>,
}

pub(crate) struct Measurement {
    pub(crate) account: TimeAccount,
    /// The line of the largest wait, if that is the student's and large enough.
    pub(crate) mark: Option<Mark>,
    /// True if the account shows that the run's elections were justified.
    pub(crate) excuses_elections: bool,
    /// True if the network's share is as large as a share that would be marked. The number of round trips then matters.
    pub(crate) depends_on_round_trips: bool,
}

impl Measurement {
    /// Measures a test's wait for `group` that has stalled `since` some time, a run that has exceeded its time limit, or
    /// a limit on many calls. Returns `None` for other failures.
    pub(crate) fn of<'a>(
        run: &'a Run<'a>,
        group: &GroupLayout,
        since: Option<Duration>,
        awaited: &Awaited,
    ) -> Option<Self> {
        if let Some(since) = since {
            run.finding.waited_since.filter(|_| group.is_raft)?;
            return Self::of_wait(run, group, since, awaited);
        }
        let Finding { code, figure, .. } = run.finding;
        let is_about_calls = matches!(code, Code::TooSlow | Code::TimeLimit)
            || figure.as_deref() == Some(CALL_MS)
            || slow_calls::has_calls_until_time_limit(run);
        if run.before.iter().any(is!(What::Invoke { .. })) {
            return is_about_calls.then(|| slow_calls::measure(run, &Timeline::new(run.trace)))?;
        }
        let is_about_entries = *code == Code::TimeLimit && group.is_raft;
        is_about_entries.then(|| Self::of_wait(run, group, Duration::ZERO, awaited))?
    }

    /// Measures a test's wait for `group` since the time `since`. Returns `None` if the servers were standing still.
    fn of_wait<'a>(run: &'a Run<'a>, group: &GroupLayout, since: Duration, awaited: &Awaited) -> Option<Self> {
        let timeline = &Timeline::new(run.trace);
        let progress = &Progress::new(run.model, group);
        let wait = TestWait { run, timeline, progress, since, awaited };
        wait.measure_silences().or_else(|| wait.measure_entries())
    }
}

impl TimeAccount {
    /// Returns the rule that a report on `finding` cites.
    pub fn rule_for(account: Option<&Self>, finding: &Finding) -> Option<RuleId> {
        account.and_then(|account| account.rule).map(RuleId::from).or(finding.rule_id())
    }

    /// Summarizes `tally`. `subject` is what passes through the stages. `typical` is an entry and its group's leader.
    pub(super) fn of(
        run: &Run<'_>,
        tally: &Tally<'_, '_>,
        mut headline: String,
        subject: &str,
        typical: Option<(Index, ServerId)>,
    ) -> Measurement {
        let total = tally.total().as_nanos().max(1);
        let percent = |time: Duration| (time.as_nanos() * 100 + total / 2) / total;
        if !run.trace.is_complete() {
            headline += &format!("; only the record's complete part, from {}s on, is measured", seconds(tally.since));
        }
        let mut lines = vec![headline];

        let stage = tally.stages.iter().max_by_key(|(_, time)| **time);
        lines.extend(stage.map(|((from, to), time)| {
            format!("for {}% of the time, {subject} is {}, but not {}", percent(*time), from.words(), to.words())
        }));
        let shares = tally.shares();
        let shown = shares.iter().take(SHARES_MAX).filter(|share| percent(share.time) >= SHOWN_PERCENT);
        lines.extend(shown.map(|share| format!("{}%: {}", percent(share.time), tally.describe(share))));

        let mut large = shares.iter().filter(|share| share.time.as_nanos() * 100 >= total * MARKED_PERCENT);
        let largest = large.clone().next();
        let depends_on_round_trips = large.any(|share| matches!(share.cause, Cause::Network));
        let mark = largest.and_then(|share| {
            let place = share.cause.place().filter(|place| run.is_own(place))?;
            if 2 * share.silences.iter().map(Silence::time).sum::<Duration>() > share.time {
                return mark_of_silences(run, &share.silences);
            }
            let label = format!("{}% of the time goes to this wait", percent(share.time));
            Some(Mark::at(place, label, share.cause.event()?.number))
        });

        let has_several_groups = run.topology.groups.iter().filter(|group| group.is_raft).count() > 1;
        let why_flags = typical.map(|(index, server)| match has_several_groups {
            true => format!("--entry {index} --server {}", run.trace.name(server)),
            false => format!("--entry {index}"),
        });
        let waiter = largest.and_then(|share| share.cause.event()?.node);
        let is_leader = waiter == typical.map(|(_, leader)| leader);
        let rule = stage.and_then(|((from, to), _)| to.rule(*from)).filter(|rule| match (run.finding.rule, rule) {
            (Some(Rule::NoProgress), Rule::Leaders3) => is_leader,
            (Some(Rule::NoProgress | Rule::Economy), Rule::Leaders4) => is_leader,
            (_, Rule::Leaders3) => false,
            (general, _) => matches!(general, Some(Rule::NoProgress | Rule::Economy)) && waiter.is_some(),
        });
        Measurement { account: Self { lines, why_flags, rule }, mark, excuses_elections: false, depends_on_round_trips }
    }
}

/// Marks the critical section after which a leader is silent for the longest time in total.
fn mark_of_silences<'a>(run: &Run<'a>, silences: &[Silence<'a>]) -> Option<Mark> {
    let sections = silences.iter().filter_map(|it| Some((run.section_for(it.after, it.send)?, it)));
    let by_line = grouped(sections.map(|(section, silence)| (section.place(), (section, silence))));
    let alike = by_line.into_values().max_by_key(|all| all.iter().map(|(_, it)| it.time()).sum::<Duration>())?;
    let (section, Silence { send, waits, .. }) = alike[alike.len() / 2];
    let own = waits.iter().map(|(wait, _)| wait).filter(|wait| wait.thread == waits[0].0.thread);
    let wakes = own.filter(|wait| wait.wait_end().unwrap_or(wait.at) > section.at).count();
    let [leader, follower] = [run.trace.actor(send), run.trace.name(send.sent()?.to)];
    let silence = format!("{leader} sends {follower} nothing for {}", millis(send.at - section.at));
    let label = format!("after this, {silence}, although `{}` wakes {wakes} times", run.trace.thread_name(waits[0].0));
    Some(Mark::at(run.own_place(section)?, label, section.number))
}
