//! Elects a leader, as in §5.2 and §5.4.1 of the paper.

use labsim::time::Instant;

use crate::message::{RequestVoteArgs, RequestVoteReply, ServerId, Term};
use crate::progress::Progress;
use crate::state::{Role, State};

impl State {
    /// Becomes a candidate in a new term, and asks every peer for its vote.
    pub(crate) fn start_election(&mut self) {
        let term = self.term() + 1;
        self.storage.set_term_and_vote(term, Some(self.me));
        // A candidate that forgot its own vote in a crash could vote again in the same term.
        self.storage.sync();
        self.role = Role::candidate();

        let args = RequestVoteArgs { term, candidate: self.me, last: self.log().last() };
        for peer in self.network.peers() {
            self.network.request_vote(peer, args.clone());
        }
        self.count_vote(self.me);
    }

    /// Handles a candidate's RequestVote RPC.
    pub(crate) fn answer_request_vote(&mut self, args: &RequestVoteArgs) -> RequestVoteReply {
        self.adopt_term(args.term);
        let is_current = args.term == self.term();
        let is_free = self.storage.voted_for().is_none_or(|vote| vote == args.candidate);
        let is_up_to_date = args.last >= self.log().last();
        let granted = is_current && is_free && is_up_to_date;
        if granted {
            self.storage.set_term_and_vote(args.term, Some(args.candidate));
            // Restarting the timer gives the candidate time to win.
            self.role = Role::follower();
        }
        RequestVoteReply { term: self.term(), granted }
    }

    /// Handles the reply to a RequestVote that was sent in the term `election`.
    pub(crate) fn handle_vote_reply(&mut self, peer: ServerId, election: Term, reply: &RequestVoteReply) {
        self.adopt_term(reply.term);
        if reply.granted && election == self.term() {
            self.count_vote(peer);
        }
    }

    fn count_vote(&mut self, voter: ServerId) {
        let Role::Candidate { votes, .. } = &mut self.role else { return };
        votes.insert(voter);
        if votes.len() >= self.network.majority() {
            self.become_leader();
        }
    }

    fn become_leader(&mut self) {
        let progress = Progress::new(self.log().last().index, Instant::now());
        let followers = self.network.peers().map(|peer| (peer, progress.clone())).collect();
        self.role = Role::Leader { followers };
    }
}
