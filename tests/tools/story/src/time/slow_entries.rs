//! Measures the entries that a test has waited for, and finds the server that is behind.

use std::time::Duration;

use raft_interface::{EntryId, ServerId};

use super::account::{Measurement, TimeAccount};
use super::critical_path::{Cause, Timeline};
use super::life::{Life, LifeStep, Milestone, Scope};
use super::progress::{Advance, Progress};
use super::tally::Tally;
use crate::events::descriptions::{millis, seconds};
use crate::events::{Event, What};
use crate::facts::{Awaited, Run};

/// A healthy cluster applies an entry everywhere within a round trip and a heartbeat. Only longer lives explain a timeout.
const LIFE_MIN: Duration = Duration::from_millis(250);

/// A test's wait for a group of servers.
pub(super) struct TestWait<'w, 'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) timeline: &'w Timeline<'a>,
    pub(super) progress: &'w Progress<'a>,
    pub(super) since: Duration,
    pub(super) awaited: &'w Awaited,
}

/// A step that has not happened by the end of the run.
struct Missing<'a> {
    step: LifeStep<'a>,
    /// The last step that it depends on.
    after: LifeStep<'a>,
    /// The time from which the wait for the step is measured.
    since: Duration,
    /// The server's progress toward the step since then.
    advances: Vec<Advance<'a>>,
}

impl<'a> TestWait<'_, 'a> {
    /// Measures one slow entry after another, until one is still unfinished at the end. Returns `None` unless they explain
    /// half of the wait.
    pub(super) fn measure_entries(&self) -> Option<Measurement> {
        let Self { run, timeline, progress, .. } = *self;
        let leader = self.last_win()?.node?;
        let awaited = self.awaited_servers(leader);
        let mut tally = Tally::new(timeline, self.since);
        let wait = run.end.at.saturating_sub(tally.since);
        let mut reached = Duration::ZERO;
        let mut finished = Vec::new();
        let mut behind = None;
        for (entry, begin) in self.entries_of(leader, tally.since) {
            if begin < reached {
                continue;
            }
            let mut lives = progress.lives(entry.index, Scope::Latest).into_iter();
            let life = lives.find(|life| life.entry == entry)?;
            if let Some(missing) = self.missing_step(&life, leader, &awaited, tally.since) {
                behind = Some((entry, missing)).filter(|(_, missing)| missing.advances.len() > 1);
                behind.iter().for_each(|(_, missing)| self.add_unfinished(&mut tally, &life, missing));
                break;
            }
            let last =
                *life.steps.iter().rfind(|it| it.milestone == Milestone::Applied && awaited.contains(&it.server))?;
            reached = last.event.at;
            if reached >= begin + LIFE_MIN {
                tally.add_chain(Some(progress), &life.chain(last));
                finished.push((reached - begin, entry.index, last.server));
            }
        }

        let standstill = behind.as_ref().and_then(|(_, missing)| missing.advances.last()).map(|last| last.event.at);
        let standstill = standstill.map_or(Duration::ZERO, |since| run.end.at.saturating_sub(since));
        if tally.total().is_zero() || tally.total() < wait / 2 {
            return None;
        }
        tally.add(Cause::Other, standstill);
        finished.sort_unstable();
        Some(match behind {
            Some((entry, missing)) => {
                let subject =
                    if finished.is_empty() { format!("entry {}", entry.index) } else { "an entry".to_owned() };
                let typical =
                    missing.advances.last().filter(|last| !is_rejection(last)).map_or(entry.index, |it| it.index);
                TimeAccount::of(run, &tally, self.describe_speed(&missing)?, &subject, Some((typical, leader)))
            }
            None => {
                let &(took, index, server) = finished.get(finished.len() / 2)?;
                let name = run.trace.name(server);
                let mut headline = format!("entry {index} takes {} until {name} applies it", millis(took));
                let typical = format!(", and is typical of {} slow entries", finished.len());
                headline.extend((finished.len() > 1).then_some(typical));
                TimeAccount::of(run, &tally, headline, "an entry", Some((index, leader)))
            }
        })
    }

    fn last_win(&self) -> Option<Event<'a>> {
        self.run.latest_win(ServerId(self.progress.group.first))
    }

    /// Returns the servers that must apply an entry. A client's call depends only on the leader.
    fn awaited_servers(&self, leader: ServerId) -> Vec<ServerId> {
        let is_for_client = self.run.cited().any(is!(What::Invoke { .. }));
        let awaited = self.progress.servers().filter(|server| self.awaited.contains(*server));
        awaited.filter(|server| !is_for_client || *server == leader).collect()
    }

    /// Returns the entries that `leader` has and that appear from `since` on, or else its last one, with their first times.
    fn entries_of(&self, leader: ServerId, since: Duration) -> Vec<(EntryId, Duration)> {
        let Self { run, progress, .. } = *self;
        let is_held = |entry: EntryId| {
            run.logs.of(leader).last(leader, entry.index, run.end.number).is_some_and(|it| it.term == Some(entry.term))
        };
        let held =
            progress.entries.iter().filter(|(entry, _)| is_held(*entry)).map(|(entry, event)| (*entry, event.at));
        let (new, old): (Vec<_>, Vec<_>) = held.partition(|(_, at)| *at >= since);
        if new.is_empty() { Vec::from_iter(old.into_iter().max()) } else { new }
    }

    /// Returns the step that keeps one of the `awaited` servers from applying the entry, if there is one.
    fn missing_step(
        &self,
        life: &Life<'a>,
        leader: ServerId,
        awaited: &[ServerId],
        since: Duration,
    ) -> Option<Missing<'a>> {
        let missing = |server| self.next_step(life, leader, server, since);
        let is_committed = life.steps.iter().any(|step| step.milestone.implies_commit());
        if is_committed {
            let all = awaited.iter().copied().filter_map(missing);
            return all.min_by_key(|missing| (missing.step.milestone, missing.advances.len()));
        }
        // Any majority will do, so the commit waits for the fastest of the followers that lack the entry.
        let others = self.progress.servers().filter(|it| *it != leader);
        let followers = others.filter(|it| self.awaited.can_progress(*it) && !life.has_majority());
        let lacking = followers.filter_map(missing).filter(|missing| missing.step.milestone <= Milestone::Acknowledged);
        lacking.max_by_key(|missing| missing.advances.len()).or_else(|| missing(leader))
    }

    fn next_step(&self, life: &Life<'a>, leader: ServerId, server: ServerId, since: Duration) -> Option<Missing<'a>> {
        use Milestone::{Acknowledged, Announced, Applied, Committed, InSnapshot, Known, Sent, Stored};
        let has = |milestones: &[Milestone]| milestones.iter().any(|milestone| life.step(*milestone, server).is_some());
        let has_view = self.run.logs.has_view(server);
        let milestone = match () {
            () if has(&[Applied]) => return None,
            () if server == leader && has_view && !has(&[Committed, Known]) => Committed,
            () if server == leader || has(&[Committed, Known, InSnapshot]) => Applied,
            () if has(&[Acknowledged]) && has(&[Announced]) && has_view => Known,
            () if has(&[Acknowledged]) && has(&[Announced]) => Applied,
            () if has(&[Acknowledged]) => Announced,
            () if has(&[Stored]) || has(&[Sent]) && !has_view => Acknowledged,
            () if has(&[Sent]) => Stored,
            () => Sent,
        };
        let step = LifeStep::new(milestone, server, self.run.end);
        let after = life.before(step)?;
        let mut advances = self.progress.advances(milestone, server, after.event.number + 1..self.run.end.number);
        // Each leader starts afresh with a follower, so only the last leader's requests show how fast it catches up.
        let win = self.last_win().filter(|_| milestone <= Acknowledged);
        let since = since.max(after.event.at).max(win.map_or(since, |win| win.at));
        advances.retain(|advance| advance.event.at > since);
        Some(Missing { step, after, since, advances })
    }

    /// Adds an entry's stages, up to its server's last progress toward the missing step.
    fn add_unfinished(&self, tally: &mut Tally<'_, 'a>, life: &Life<'a>, missing: &Missing<'a>) {
        let Missing { step, after, since, advances } = missing;
        tally.add_chain(Some(self.progress), &life.chain(*after));
        tally.add_advances(after.event, *since, advances, step.server);
        tally.add_stage(after.milestone, step.milestone, *since..self.run.end.at);
    }

    /// Says which server is behind, and how fast it advances.
    fn describe_speed(&self, missing: &Missing<'a>) -> Option<String> {
        let mut runs = missing.advances.chunk_by(|one, next| is_rejection(one) == is_rejection(next));
        let alike = runs.rfind(|alike| alike.len() > 1).unwrap_or(&missing.advances);
        let [first, last] = [alike.first()?, alike.last()?];
        let index = match missing.step.milestone {
            _ if is_rejection(last) => "the `prev` index that it rejects",
            Milestone::Applied => "its applied index",
            Milestone::Committed | Milestone::Known => "its commit index",
            Milestone::Announced => "the commit index that it is sent",
            _ => "the index that it acknowledges",
        };
        let took = last.event.at - first.event.at;
        let rate = last.index.abs_diff(first.index) as f64 / took.as_secs_f64();
        let decimals = usize::from(rate < 10.0);
        let rate = if rate.is_finite() { format!(", {rate:.decimals$} a second") } else { String::new() };
        let name = self.run.trace.name(missing.step.server);
        let change = format!("moves from {} to {}", first.index, last.index);
        Some(format!("{name} is behind: {index} {change} in {}s{rate}", seconds(took)))
    }
}

fn is_rejection(advance: &Advance<'_>) -> bool {
    advance.event.arrived().is_some_and(|reply| reply.is_rejection())
}
