//! Measures why leaders keep being deposed: what their sending threads do while a follower's election timer runs out.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use grading::check::Rule;
use raft_interface::ServerId;

use super::account::{Measurement, TimeAccount};
use super::critical_path::{Cause, Span};
use super::slow_entries::TestWait;
use super::tally::Tally;
use crate::events::descriptions::millis;
use crate::events::{Event, What};

/// The shortest election timeout in the paper. A follower that starts an election sooner is not waiting for its leader.
pub(crate) const SILENCE_MIN: Duration = Duration::from_millis(150);
/// Correct clusters lose a leader now and then, so fewer silent leaders explain nothing.
const LEADERS_MIN: usize = 3;

/// The first election after a leader's win, if it is still the leader then.
struct Challenge<'a> {
    leader: ServerId,
    candidacy: Event<'a>,
    /// The leader's last request to the candidate, in any term.
    last_request: Option<Event<'a>>,
    silence: Range<Duration>,
}

impl<'a> TestWait<'_, 'a> {
    /// Returns `None` unless most of the wait's leaders were silent toward the server that challenged them, and that
    /// still happened in the second half of the wait.
    pub(super) fn measure_silences(&self) -> Option<Measurement> {
        let mut tally = Tally::new(self.timeline, self.since);
        let mut silent = self.challenges(tally.since);
        silent.retain(|challenge| challenge.silence.end >= challenge.silence.start + SILENCE_MIN);
        let leaders =
            self.run.wins_in(&self.progress.group, self.run.end.number).filter(|win| win.at >= tally.since).count();
        let is_recent = 2 * silent.last()?.silence.end >= tally.since + self.run.end.at;
        if silent.len() < LEADERS_MIN || 2 * silent.len() < leaders || !is_recent {
            return None;
        }
        let loops = self.sites_in_loops();
        for challenge in &silent {
            tally.add_spans(&self.spans_of_sender(challenge, &loops), [challenge.leader, challenge.candidacy.node?]);
        }
        let count = u32::try_from(silent.len()).ok()?;
        let average = millis(tally.total() / count);
        let headline =
            format!("{count} leaders send a follower nothing for {average} on average, until it starts an election");
        let mut measurement = TimeAccount::of(self.run, &tally, headline, "", None);
        let is_their_fault = measurement.mark.is_some() && self.run.finding.rule == Some(Rule::NoProgress);
        measurement.account.rule = is_their_fault.then_some(Rule::Leaders1);
        measurement.excuses_elections = true;
        Some(measurement)
    }

    fn challenges(&self, since: Duration) -> Vec<Challenge<'a>> {
        let mut challenges = Vec::new();
        let mut requests = BTreeMap::<_, Event<'a>>::new();
        let mut unchallenged: Option<Event<'a>> = None;
        for event in self.run.before {
            let Some(server) = event.node.filter(|node| self.progress.is_member(*node)) else { continue };
            unchallenged.take_if(|win| ends_leadership(event, win));
            if event.won_term().is_some() {
                unchallenged = Some(event);
            }
            match event.what {
                What::Send(request) if request.is_of_leader() => _ = requests.insert((server, request.to), event),
                What::Crash => requests.retain(|(from, _), _| *from != server),
                _ => {}
            }
            let candidacy = event.candidacy().filter(|_| self.awaited.can_progress(server));
            let Some(win) = unchallenged.take_if(|win| candidacy > win.won_term()) else { continue };
            let Some(leader) = win.node.filter(|leader| *leader != server && event.at > since) else { continue };
            let last_request = requests.get(&(leader, server)).copied();
            let begin = last_request.map_or(win.at, |request| request.at.max(win.at)).max(since);
            challenges.push(Challenge { leader, candidacy: event, last_request, silence: begin..event.at });
        }
        challenges
    }

    /// Returns the source locations at which one thread sends more than one request as a leader.
    fn sites_in_loops(&self) -> BTreeSet<Option<&'a str>> {
        let mut seen = BTreeSet::new();
        let sends = self.run.before.iter().filter(is!(What::Send(request) if request.is_of_leader()));
        sends.filter(|send| !seen.insert((send.thread, send.site()))).map(|send| send.site()).collect()
    }

    /// Returns what the thread that sent the last request does during the silence. If that thread has ended, or exists
    /// for only one request, the next request depends on its parent instead.
    fn spans_of_sender(&self, challenge: &Challenge<'a>, loops: &BTreeSet<Option<&str>>) -> Vec<Span<'a>> {
        let latest = |thread| self.timeline.last_of(thread, challenge.candidacy.number);
        let sender = challenge.last_request.and_then(|request| {
            let own = latest(request.thread)?;
            let sends_again = loops.contains(&request.site()) && !matches!(own.what, What::ThreadEnd);
            if sends_again { Some(own) } else { latest(self.run.trace.spawn_of(request.thread)?.thread) }
        });
        match sender {
            Some(event) => self.timeline.spans_of_thread(event, challenge.silence.clone()),
            None => vec![(Cause::Other, challenge.silence.clone())],
        }
    }
}

/// Returns true if `event` gives the server that was elected in `win` a reason to stop sending.
fn ends_leadership(event: Event<'_>, win: Event<'_>) -> bool {
    let hears_higher_term = event.arrived().is_some_and(|it| it.is_of_raft() && Some(it.term) > win.won_term());
    event.node == win.node && (hears_higher_term || matches!(event.what, What::Role { .. } | What::Crash | What::Kill))
}
