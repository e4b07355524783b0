//! Determines what is wrong according to a finding, such as a reply or a commit. The walk starts from there.
//!
//! A lab's own checks can name it directly. For Raft's checks, it is derived from the finding's code and fields. In all
//! other cases, the walk starts from the message that was being sent when the check failed.

use std::time::Duration;

use grading::check::{Blame, Class, Code, Kind, WrongFact};
use raft_interface::Index;

use super::{Hop, Walk, back};
use crate::events::Event;
use crate::events::What::{self, Apply, Boot, Installed, Restart};
use crate::events::descriptions::seconds;
use crate::{Mark, MarkKind};

impl<'a> Walk<'a> {
    pub(super) fn start(&mut self) -> Option<Hop<'a>> {
        let run = self.run;
        let finding = run.finding;
        if let Some(mismatch) = self.view_mismatch() {
            return back(Self::behind_view, mismatch);
        }
        if let Some(blame) = &finding.blame {
            return self.known_mark(blame);
        }
        if let Some(fact) = &finding.wrong_fact {
            return self.named(**fact);
        }
        // This finding means that a call returned while only a minority was reachable, so the last reply is wrong.
        if finding.code == Code::MinorityAnswers {
            let result = run.before.iter().rfind(is!(What::Result { .. }))?;
            let What::Result { invoke, .. } = result.what else { return None };
            return back(Self::behind_answer, run.call(self.trace.event(invoke)?)?);
        }
        if let Some(send) = self.misplaced_entry() {
            return back(Self::behind_request, send);
        }
        let wrong = (finding.class() == Class::Safety).then(|| self.wrong_in_raft().or_else(|| self.noticed_message()));
        wrong.flatten().or(Some(Hop::AsReported))
    }

    /// Ends the walk at the location that the check itself has blamed, or with its hint if it names no location.
    fn known_mark(&mut self, blame: &Blame) -> Option<Hop<'a>> {
        match (blame.at, &blame.place) {
            (Some(at), _) => self.narrations(at).find_map(|event| self.mark(event, &blame.label)),
            (None, Some(place)) => Some(Hop::Stop(Mark::named(MarkKind::Blamed, place, &blame.label))),
            (None, None) => {
                self.guess(self.run.finding.guess.as_ref().unwrap_or(&blame.label));
                Some(Hop::Stop(Mark::unknown(None)))
            }
        }
    }

    fn named(&self, fact: WrongFact) -> Option<Hop<'a>> {
        match fact {
            WrongFact::Reply(at) => match self.run.calls_at(at).first() {
                Some(call) => back(Self::behind_answer, *call),
                None => back(Self::behind_reply, self.narrated_reply(at)?),
            },
            WrongFact::Result(at) => {
                let result = self.run.calls_at(at).first().and_then(|call| call.result).map(|(result, _)| result);
                back(Self::behind_result, result.or_else(|| self.narrations(at).next())?)
            }
            WrongFact::File(at) => back(Self::behind_file, self.narrations(at).next()?),
            _ => None,
        }
    }

    /// Returns a request that has a command at the wrong index. A follower cannot detect this, so it is noticed later
    /// as a wrong entry or a lack of progress.
    fn misplaced_entry(&mut self) -> Option<Event<'a>> {
        let finding = self.run.finding;
        let wrong_index = finding.index.filter(|_| finding.class() == Class::Safety);
        let stalled = (finding.code == Code::NoProgress).then_some(finding.index.unwrap_or(Index::MAX));
        let (send, index) = self.run.misplaced_entry(wrong_index.or(stalled)?)?;
        let request = send.sent()?;
        let [from, to] = [self.trace.actor(send), self.trace.name(request.to)];
        let deed = format!("{from} sent entry {index} to {to} as entry {}", request.indexes().start);
        self.story.beside.push(format!("at {}s, {deed}; `entries` must begin right after `prev`", seconds(send.at)));
        Some(send)
    }

    fn wrong_in_raft(&self) -> Option<Hop<'a>> {
        use Code::*;
        let run = self.run;
        let server = run.server().filter(|_| run.finding.node.is_some())?;
        let delivery = run.last(server, is!(Apply { .. } | Installed { .. }));
        let boot = run.last(server, is!(Boot(_)));
        let to_probe = |is_vote| back(Self::behind_disk, run.failed_probe(server, is_vote)?);
        match run.finding.code {
            CommandsAppliedDiffer => {
                let first =
                    run.events_of(run.peer()?).find(is!(Apply { index, .. } if Some(index) == run.finding.index))?;
                back(Self::behind_commands, [first, delivery?])
            }
            EntryOfLaterTerm => back(Self::behind_impossible_entry, run.noticed().filter(is!(What::Send(_)))?),
            CommitUnjustified => back(Self::behind_commit, (run.noticed()?, run.finding.index?)),
            TwoLeaders | TooFewVotes | StaleVotesCounted if boot.is_none() => back(Self::behind_leadership, server),
            ApplyOutOfOrder | SnapshotBehindService => back(Self::behind_delivery, delivery?),
            SnapshotDiffers => back(Self::behind_snapshot, delivery?),
            RestartVotesAgain | SecondVote if boot.is_none() => to_probe(true),
            RestartVotesForShorterLog | VoteForShorterLog if boot.is_none() => to_probe(false),
            // Any critical section may be the first to publish what a server has read from its disk.
            _ if boot?.at == run.end.at => back(Self::behind_restart, run.last(server, is!(Restart))?),
            _ if run.finding.kind == Kind::PromisedBeforePersisted => {
                back(Self::behind_view, self.unsaved_change(server)?)
            }
            _ => None,
        }
    }

    fn noticed_message(&self) -> Option<Hop<'a>> {
        let send = self.run.noticed()?;
        back(if send.sent()?.is_request { Self::behind_request } else { Self::behind_reply }, send)
    }

    fn narrations(&self, at: Duration) -> impl Iterator<Item = Event<'a>> + use<'a> {
        self.trace.events.iter().filter(move |event| event.at == at && event.narration().is_some())
    }

    /// Returns the `send` events of the replies whose narrations the finding cites.
    pub(super) fn cited_replies(&self) -> Vec<Event<'a>> {
        self.run.finding.moments.iter().filter_map(|at| self.narrated_reply(*at)).collect()
    }

    /// Returns the `send` event of the reply whose sending or delivery a watcher narrated at the time `at`.
    fn narrated_reply(&self, at: Duration) -> Option<Event<'a>> {
        let mut own = self.trace.in_thread_before(self.narrations(at).next()?).take_while(|event| event.at == at);
        let message = own.find(|event| event.message().is_some())?;
        let send = if message.sent().is_some() { message } else { self.trace.cause(message)? };
        (!send.sent()?.is_request).then_some(send)
    }
}
