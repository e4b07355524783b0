//! Determines the incorrect fact, such as a reply or a commit, from which a finding is traced back to its origin.
//!
//! A lab's own checks can specify this fact directly. For Raft's checks, it is derived from the finding's code and
//! fields. In all other cases, the walk starts from the message that was being sent when the check failed.

use std::time::Duration;

use grading::check::{Blame, Class, Code, Kind, WrongFact};

use super::{Fact, Hop, Walk, back, unknown};
use crate::events::ClientCall;
use crate::events::RaftEvent::{Apply, Boot, End, Flow, Installed, Invoke, Other, Restart, Warning};
use crate::failed_run::Event;
use crate::{Origin, blocked_calls, blocked_locks, mistyped_calls};

impl<'a> Walk<'a> {
    pub(super) fn start(&mut self) -> Option<Hop<'a>> {
        let finding = self.finding;
        if let Some(rejection) = blocked_calls::unknown_method(self.trace, finding).filter(|_| finding.thread.is_none())
        {
            return self.blame(rejection, "the server has no method with this name");
        }
        if let Some(mismatch) = self.view_mismatch() {
            return back(Fact::View(mismatch));
        }
        if let Some(blame) = &finding.blame {
            return self.known_origin(blame);
        }
        let is_safety = finding.class() == Class::Safety;
        if !is_safety && let Some(stop) = self.failed_thread() {
            return Some(stop);
        }
        if let Some(fact) = &finding.wrong_fact {
            return back(self.named_fact(**fact)?);
        }
        // This check counts the calls that return while only a minority can be reached.
        if finding.code == Code::MinorityAnswers {
            let result = self.trace.before(self.end).find(|event| event.raw.kind == "result")?;
            return back(Fact::Answer(self.trace.linked(result, "invoke")?));
        }
        if let Some(send) = self.misplaced_entry() {
            return back(Fact::Request(send));
        }
        let fact = is_safety.then(|| self.fact_of_raft().or_else(|| self.noticed_message()));
        Some(fact.flatten().map_or(Hop::AsReported, Hop::Back))
    }

    /// Stops where the check itself has located the bug.
    fn known_origin(&self, blame: &Blame) -> Option<Hop<'a>> {
        match (blame.at, &blame.place) {
            (Some(at), _) => self.narrations(at).find_map(|event| self.blame(event, &blame.label)),
            (None, None) => unknown(&blame.label),
            (None, place) => Some(Hop::Stop(Origin { place: place.clone(), label: blame.label.clone(), event: None })),
        }
    }

    /// Stops at a thread that panics or blocks others. No value has to be followed for that.
    fn failed_thread(&self) -> Option<Hop<'a>> {
        if let Some(send) = mistyped_calls::request(self.trace) {
            let label = "the types of this call do not match those of the method's handler";
            return self.blame_line(send, send.raw.text_of("site")?, label);
        }
        if self.finding.code == Code::Panic && !self.finding.place.as_deref().is_some_and(|place| self.is_own(place)) {
            let fail = self.trace.events.iter().rfind(is!(End))?;
            return fail.texts("stack").iter().rev().find_map(|line| self.blame_line(fail, line, "this call panics"));
        }
        blocked_locks::origin(self.trace, self.finding).map(Hop::Stop)
    }

    fn named_fact(&self, fact: WrongFact) -> Option<Fact<'a>> {
        match fact {
            WrongFact::Reply(at) => match ClientCall::cited(self.trace, at) {
                Some(call) => Some(Fact::Answer(call.invoke)),
                None => self.narrated_reply(at).map(Fact::Reply),
            },
            WrongFact::Result(at) => {
                let result = ClientCall::cited(self.trace, at).and_then(|call| call.result);
                result.or_else(|| self.narrations(at).next()).map(Fact::Result)
            }
            WrongFact::StuckCall(at) => {
                let invoke = self.trace.events.iter().filter(|event| event.at == at).rfind(is!(Invoke { .. }));
                invoke.map(Fact::StuckCall)
            }
            WrongFact::File(at) => self.narrations(at).next().map(Fact::File),
            _ => None,
        }
    }

    fn fact_of_raft(&self) -> Option<Fact<'a>> {
        use Code::*;
        let server = self.node_of(self.finding.node)?;
        let delivery = self.latest(server).find(is!(Apply { .. } | Installed { .. }));
        let boot = self.latest(server).find(is!(Boot(_)));
        match self.finding.code {
            CommandsAppliedDiffer => {
                let peer = self.latest(self.node_of(self.finding.peer)?);
                let first = peer.rev().find(is!(Apply { index, .. } if Some(index) == self.finding.index))?;
                Some(Fact::Commands([first, delivery?]))
            }
            CommitUnjustified => Some(Fact::Commit(self.noticed()?, self.finding.index?)),
            TwoLeaders | TooFewVotes | StaleVotesCounted if boot.is_none() => Some(Fact::Leadership(server)),
            ApplyOutOfOrder | SnapshotBehindService => delivery.map(Fact::Delivery),
            SnapshotDiffers => delivery.map(Fact::Snapshot),
            RestartVotesAgain | SecondVote if boot.is_none() => self.failed_probe(server, "vote").map(Fact::Disk),
            RestartVotesForShorterLog | VoteForShorterLog if boot.is_none() => {
                self.failed_probe(server, "entry").map(Fact::Disk)
            }
            // Any critical section may be the first to publish what a server has read from its disk.
            _ if boot?.at == self.end.at => self.latest(server).find(is!(Restart)).map(Fact::Restart),
            _ if self.finding.kind == Kind::PromisedBeforePersisted => self.unsaved_change(server).map(Fact::View),
            _ => None,
        }
    }

    /// Returns the event that the check was looking at when it ended the run.
    fn noticed(&self) -> Option<Event<'a>> {
        let mut own = self.trace.in_thread_before(self.end).take_while(|event| event.at == self.end.at);
        own.find(|event| !matches!(event.what, Flow(_) | Other | Warning)).filter(|_| !self.finding.is_omission)
    }

    fn noticed_message(&self) -> Option<Fact<'a>> {
        let send = self.noticed()?;
        Some(if send.sent()?.is_request { Fact::Request(send) } else { Fact::Reply(send) })
    }

    fn narrations(&self, at: Duration) -> impl Iterator<Item = Event<'a>> + use<'a> {
        self.trace.events.iter().filter(move |event| event.at == at && event.raw.field("narration").is_some())
    }

    /// Returns the reply that a watcher narrated at this time, as it left or arrived.
    pub(super) fn narrated_reply(&self, at: Duration) -> Option<Event<'a>> {
        let mut own = self.trace.in_thread_before(self.narrations(at).next()?).take_while(|event| event.at == at);
        let send = own.find_map(|event| match event.arrived() {
            Some(_) => self.trace.cause(event),
            None => event.sent().map(|_| event),
        })?;
        (!send.sent()?.is_request).then_some(send)
    }
}
