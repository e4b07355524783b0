//! Traces an incorrect vote or election result back through a Raft group's messages. This works even if the servers do
//! not publish views of their state.

use grading::check::Code;
use raft_interface::{ServerId, Term};

use super::{Hop, Walk, Weight};
use crate::events::Event;
use crate::events::What::{Boot, Deliver, Probe};
use crate::facts::Verdict;

impl<'a> Walk<'a> {
    /// Ends the walk at the critical section that handled the last reply before a server led without enough votes.
    pub(super) fn behind_leadership(&mut self, server: ServerId) -> Option<Hop<'a>> {
        let term = self.run.finding.term?;
        let rival = self.run.peer().filter(|_| self.run.finding.code == Code::TwoLeaders);
        let stop = [server].into_iter().chain(rival).find_map(|leader| self.behind_win(leader, term));
        stop.or_else(|| self.suspect("the code that grants or counts votes; a `View` would locate it"))
    }

    /// Ends the walk if `leader` is known to have lacked a majority of votes in `term`, and otherwise returns `None`.
    fn behind_win(&mut self, leader: ServerId, term: Term) -> Option<Hop<'a>> {
        let election = self.run.election(leader, term);
        let won = election.won.unwrap_or(self.run.end);
        if election.candidacy.is_none() {
            return self.behind_unelected_request(won, leader, term);
        }
        if election.verdict != Verdict::Wrong(()) {
            return None; // This leader may have had its majority.
        }
        let (reply, section) = self.last_handled(&election.replies, won)?;
        self.show(Weight::Path, reply);
        self.mark(section, "the candidate handles a reply here, and then acts as the leader")
    }

    /// Examines `send`, a request that `leader` sent as the leader of a term in which it was never a candidate. Either
    /// the server kept its role when it learned of the term, or the sending thread read the term after checking the
    /// role.
    fn behind_unelected_request(&mut self, send: Event<'a>, leader: ServerId, term: Term) -> Option<Hop<'a>> {
        let run = self.run;
        let arrival = run.events_of(leader).find(is!(Deliver(message) if message.term == term))?;
        let spans_the_change = |last: &Event<'a>| {
            let change = run.section_handling(arrival).unwrap_or(arrival);
            run.section_leading_to(last).is_some_and(|first| (first.number..last.number).contains(&change.number))
        };
        let Some(last) = run.section_before(send).filter(spans_the_change) else {
            let label =
                format!("the server learns of term {term} here, and later sends a leader's request in that term");
            return self.mark_handler(arrival, &label);
        };
        self.show(Weight::Path, arrival);
        let moment = "between the sender's previous critical section and this one";
        self.mark(last, format!("the server learns of term {term} {moment}"))
    }

    /// Returns the last of `replies` that was handled before `until`, with the critical section that handled it.
    pub(super) fn last_handled(&self, replies: &[Event<'a>], until: Event<'a>) -> Option<(Event<'a>, Event<'a>)> {
        let handled = replies.iter().rev().filter_map(|reply| Some((*reply, self.run.section_handling(reply)?)));
        handled.into_iter().find(|(_, section)| section.number < until.number)
    }

    /// Returns an outdated AppendEntries that may have truncated the voter's log before an incorrect `vote`: one that
    /// ends before an earlier request of the same term. Returns `None` if a view or a probe shows the voter's log.
    pub(super) fn outdated_request_before(&self, vote: Event<'a>) -> Option<Event<'a>> {
        let is_log_known = self.trace.on_node_before(vote).any(is!(Boot(_) | Probe { .. }));
        if self.run.finding.code != Code::VoteForShorterLog || is_log_known {
            return None;
        }
        let accepted = self.run.accepted_before(vote);
        let ((arrival, last), earlier) = accepted.split_first()?;
        let mut in_term = earlier.iter().take_while(|(_, earlier)| earlier.term == last.term);
        in_term.any(|(_, earlier)| earlier.end().index > last.end().index).then_some(arrival)
    }
}
