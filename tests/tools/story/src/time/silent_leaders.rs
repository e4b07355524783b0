//! Measures why leaders keep being deposed: what their sending threads do while a follower's election timer runs out.

use std::collections::BTreeMap;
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
const SILENCE_MIN: Duration = Duration::from_millis(150);
/// Correct clusters lose a leader now and then, so fewer silent leaders explain nothing.
const LEADERS_MIN: u32 = 3;

/// The first election after a leader's win.
struct Challenge<'a> {
    leader: ServerId,
    candidacy: Event<'a>,
    /// The leader's last request to the candidate, in any term.
    last_request: Option<Event<'a>>,
    silence: Range<Duration>,
}

impl<'a> TestWait<'_, 'a> {
    /// Returns `None` unless most of the wait's leaders were silent toward the server that challenged them.
    pub(super) fn measure_silences(&self) -> Option<Measurement> {
        let mut tally = Tally::new(self.timeline, self.since);
        let challenges = self.challenges(tally.since);
        let mut count = 0;
        for challenge in challenges.iter().filter(|it| it.silence.end >= it.silence.start + SILENCE_MIN) {
            tally.add_spans(self.spans_of_sender(challenge), [challenge.leader, challenge.candidacy.node?]);
            count += 1;
        }
        if count < LEADERS_MIN || 2 * (count as usize) < challenges.len() {
            return None;
        }
        let average = millis(tally.total() / count);
        let headline =
            format!("{count} leaders send a follower nothing for {average} on average, until it starts an election");
        let mut measurement = TimeAccount::of(self.run, &tally, headline, "", None);
        measurement.account.rule = (self.run.finding.rule == Some(Rule::NoProgress)).then_some(Rule::Leaders1);
        measurement.excuses_elections = true;
        Some(measurement)
    }

    fn challenges(&self, since: Duration) -> Vec<Challenge<'a>> {
        let mut challenges = Vec::new();
        let mut requests = BTreeMap::<_, Event<'a>>::new();
        let mut unchallenged = None;
        for event in self.run.before {
            let Some(server) = event.node.filter(|node| self.progress.is_member(*node)) else { continue };
            if event.won_term().is_some() {
                unchallenged = Some(event);
            }
            match event.what {
                What::Send(request) if request.is_of_leader() => _ = requests.insert((server, request.to), event),
                What::Crash => requests.retain(|(from, _), _| *from != server),
                _ => {}
            }
            let Some(win) = unchallenged.take_if(|win| event.candidacy() > win.won_term()) else { continue };
            let Some(leader) = win.node.filter(|leader| *leader != server && event.at > since) else { continue };
            let last_request = requests.get(&(leader, server)).copied();
            let begin = last_request.map_or(win.at, |request| request.at.max(win.at)).max(since);
            challenges.push(Challenge { leader, candidacy: event, last_request, silence: begin..event.at });
        }
        challenges
    }

    /// Returns what the thread that sent the last request does during the silence. If it has ended, its parent counts.
    fn spans_of_sender(&self, challenge: &Challenge<'a>) -> Vec<Span<'a>> {
        let latest = |thread| self.timeline.last_of(thread, challenge.candidacy.number);
        let sender = challenge.last_request.and_then(|request| match latest(request.thread)?.what {
            What::ThreadEnd => latest(self.timeline.spawn_of(request.thread)?.thread),
            _ => latest(request.thread),
        });
        match sender {
            Some(event) => self.timeline.spans_of_thread(event, challenge.silence.clone()),
            None => vec![(Cause::Other, challenge.silence.clone())],
        }
    }
}
