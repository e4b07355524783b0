//! Traces an incorrect vote or election result back through a Raft group's messages. This works even if the servers do
//! not publish views of their state.

use std::collections::BTreeSet;

use grading::check::Code;
use raft_interface::ServerId;

use super::entries::end_of;
use super::{Hop, Walk, unknown};
use crate::events::RaftEvent::Deliver;
use crate::events::{Body, Message};
use crate::failed_run::Event;

impl<'a> Walk<'a> {
    /// Stops at the section that handled the last message before a server acted as a leader without enough votes.
    pub(super) fn behind_leadership(&mut self, server: ServerId) -> Option<Hop<'a>> {
        let term = self.finding.term?;
        let suspects =
            [Some(server), self.node_of(self.finding.peer).filter(|_| self.finding.code == Code::TwoLeaders)];
        let stop = suspects.into_iter().flatten().find_map(|server| {
            let won = self.latest(server).find(|event| event.won_term() == Some(term)).unwrap_or(self.end);
            let mut earlier = self.latest(server).filter(|event| event.number < won.number);
            let Some(candidacy) = earlier.clone().find(|event| event.candidacy() == Some(term)) else {
                let arrival = earlier.rfind(is!(Deliver(message) if message.term == term))?;
                self.describe(arrival);
                let label = format!("the server learns of term {term} here, and then leads it without an election");
                return self.blame(self.section_handling(arrival)?, label);
            };
            let replies = earlier.take_while(|event| event.number > candidacy.number);
            let replies = replies.filter(is!(Deliver(Message { body: Body::VoteReply { .. }, .. })));
            let votes = replies.clone().filter_map(|reply| reply.arrived()).filter(|reply| !reply.is_rejection());
            let voters = BTreeSet::from_iter(votes.filter(|vote| vote.term == term).map(|vote| vote.from));
            if 2 * (voters.len() + 1) > self.group_of(candidacy)?.servers as usize {
                return None;
            }
            let section = replies.filter_map(|reply| self.section_handling(reply)).find(|it| it.number < won.number)?;
            self.blame(section, "the candidate handles a reply here, and then acts as the leader")
        });
        stop.or_else(|| unknown("check the code that makes a server the leader, or publish a `View`"))
    }

    /// Returns a request that may have shortened the log on which a wrong `vote` is based, if neither a view nor a probe
    /// shows that log. Such a request ends before one that the voter had already accepted in the same term.
    pub(super) fn outdated_request_before(&self, vote: Event<'a>) -> Option<Event<'a>> {
        let is_log_known = self.trace.on_node_before(vote).any(|event| matches!(event.raw.kind, "boot" | "probe"));
        if self.finding.code != Code::VoteForShorterLog || is_log_known {
            return None;
        }
        let mut accepted = self.accepted_before(vote);
        let last = accepted.next()?;
        let mut in_term = accepted.take_while(|earlier| earlier.raw.field("term") == last.raw.field("term"));
        in_term.any(|earlier| end_of(earlier) > end_of(last)).then_some(last)
    }
}
