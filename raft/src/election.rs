//! Leader election (§5.2), with the restriction that a candidate's log must be up to date (§5.4.1).
//!
//! A follower that does not hear from a leader for an election timeout becomes a candidate: it increments its term,
//! votes for itself and requests votes from all other servers. A candidate that wins a majority becomes the leader.
//! Each term has at most one leader, because a server votes only once per term and any two majorities overlap.
//!
//! Start reading at [`Raft::run_elections`]: the timer expires, the server becomes a candidate, the other servers
//! handle its vote requests, and the candidate counts their replies.
//!
//! See `replication.rs` for what a leader does once it is elected.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use labsim::note;
use labsim::time::Instant;

use crate::message::{RequestVoteArgs, RequestVoteReply, ServerId};
use crate::peer::Raft;
use crate::state::{Role, State};

impl Raft {
    /// Starts an election each time the election timer expires. Returns when this server is killed.
    pub(crate) fn run_elections(self: &Arc<Self>) {
        while self.wait_for_election_deadline() {
            if self.extensions.pre_vote {
                self.campaign_after_pre_vote(); // Extension
            } else {
                self.campaign(State::is_election_due);
            }
        }
    }

    /// Waits until the election deadline has passed. Returns false if this server was killed instead.
    fn wait_for_election_deadline(&self) -> bool {
        let mut state = self.lock();
        loop {
            if state.killed {
                return false;
            }
            match state.election_deadline {
                // A leader has no election timer until it is deposed.
                None => self.role_changed.wait(&mut state),
                Some(deadline) if Instant::now() >= deadline => return true,
                // The deadline may move during this wait. If the new deadline is later, the loop waits again. If it
                // is earlier, the election begins a little late, but still within the longest timeout.
                Some(deadline) => {
                    self.role_changed.wait_until(&mut state, deadline);
                }
            }
        }
    }

    /// Becomes a candidate in a new term, and asks every peer for its vote. Does nothing unless `is_still_due`
    /// confirms, under the lock, that an election is still needed.
    ///
    /// The check is necessary because the caller released the lock after deciding to start an election, and this server
    /// may have heard from a leader since then.
    pub(crate) fn campaign(self: &Arc<Self>, is_still_due: impl FnOnce(&State) -> bool) {
        // Persist the new term and this server's own vote before sending any requests.
        let decided = self.persist(|state| {
            if !is_still_due(state) {
                return None;
            }
            if !state.may_campaign() {
                state.reset_election_deadline();
                return None; // §6
            }
            state.begin_election();
            Some((state.request_vote_args(), self.peer_ends(state)))
        });
        let Some((args, peers)) = decided else { return };
        self.with_state(|state| state.count_own_vote(&args));

        // Candidates.1 (last step): send RequestVote RPCs to all other servers.
        for (peer, end) in peers {
            let raft = Arc::clone(self);
            end.call_then(format_args!("ask {peer} for a vote"), "RequestVote", args.clone(), move |args, reply| {
                // Lost requests are not retried. If this election fails, the next one sends new requests.
                if let Ok(reply) = reply {
                    raft.with_state(|state| state.handle_vote_reply(peer, args, &reply));
                }
            });
        }
    }

    /// Handles a RequestVote RPC, and returns the reply once this server's term and vote are on disk.
    pub(crate) fn answer_request_vote(&self, args: &RequestVoteArgs) -> RequestVoteReply {
        self.persist(|state| state.handle_request_vote(args)) // Followers.1
    }
}

impl State {
    /// Returns true if the election timer has expired, which means that a full timeout has passed without this server
    /// hearing from a leader, granting a vote or winning an election.
    pub(crate) fn is_election_due(&self) -> bool {
        // Followers.2, Candidates.4.
        !self.killed && self.election_deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Begins an election with this server as its candidate.
    pub(crate) fn begin_election(&mut self) {
        assert!(!self.is_leader(), "{} started an election while leading term {}", self.me, self.current_term);
        // Candidates.1: increment the term, vote for self and reset the election timer. If the timer expires again,
        // another election begins (Candidates.4).
        self.current_term += 1;
        self.voted_for = Some(self.me);
        self.unsaved.hard_state = true;
        self.role = Role::Candidate { votes: BTreeSet::new() };
        self.reset_election_deadline();
        note!("election", "{} becomes a candidate in term {}", self.me, self.current_term);
    }

    /// Counts the candidate's vote for itself, once that vote is on disk. In a cluster of one, this wins the election.
    pub(crate) fn count_own_vote(&mut self, asked: &RequestVoteArgs) {
        self.handle_vote_reply(self.me, asked, &RequestVoteReply { term: asked.term, granted: true });
    }

    pub(crate) fn request_vote_args(&self) -> RequestVoteArgs {
        RequestVoteArgs { term: self.current_term, candidate: self.me, last: self.log.last() }
    }

    /// Decides whether to grant a candidate's request for a vote (Figure 2, RequestVote RPC, receiver implementation).
    pub(crate) fn handle_request_vote(&mut self, args: &RequestVoteArgs) -> RequestVoteReply {
        if self.ignores(args.candidate) {
            return RequestVoteReply { term: self.current_term, granted: false }; // §6, Membership.6
        }
        self.observe_term(args.term); // AllServers.2

        // RequestVote.1: reject a candidate from an earlier term. The reply tells it the current term.
        let is_current = args.term == self.current_term;
        // RequestVote.2: vote for at most one candidate per term, and only if its log is at least as up-to-date as this
        // server's. This guarantees that the winner's log contains every committed entry (§5.4.1).
        let is_free = self.voted_for.is_none_or(|candidate| candidate == args.candidate);
        let is_up_to_date = args.last >= self.log.last();

        let granted = is_current && is_free && is_up_to_date;
        if granted {
            // Only a follower gets here: candidates and leaders have voted for themselves.
            self.unsaved.hard_state |= self.voted_for.is_none();
            note!("election", "{} votes for {} in term {}", self.me, args.candidate, self.current_term);
            self.voted_for = Some(args.candidate);
            self.reset_election_deadline(); // Followers.2: a vote was granted.
        }
        RequestVoteReply { term: self.current_term, granted }
    }

    /// Handles a RequestVote reply. Counts the vote if the election is still in progress, and makes this server the
    /// leader once it has a majority.
    ///
    /// The lock was released while the request `asked` was in flight. The reply counts only if this server is still a
    /// candidate in the term of that request (StaleReply).
    pub(crate) fn handle_vote_reply(&mut self, from: ServerId, asked: &RequestVoteArgs, reply: &RequestVoteReply) {
        self.observe_term(reply.term); // AllServers.2
        if asked.term != self.current_term || !reply.granted {
            return; // The election is over, or the vote was denied.
        }
        let Role::Candidate { votes } = &mut self.role else {
            return; // This server has already won or lost the election.
        };
        votes.insert(from); // `votes` is a set, so a duplicate reply counts only once.
        let votes = votes.clone();
        if self.is_majority(|server| votes.contains(&server)) {
            self.become_leader(); // Candidates.2
        }
    }

    /// Makes this server the leader. The replicator then sends the first heartbeats immediately (`replication.rs`).
    fn become_leader(&mut self) {
        note!("election", "{} leads term {}", self.me, self.current_term);
        self.role = Role::Leader { progress: BTreeMap::new() };
        self.election_deadline = None;
        self.sync_progress();
        self.advance_membership(); // §6
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labsim::time::Duration;

    use crate::message::{EntryId, Term};
    use crate::peer::ELECTION_TIMEOUT;
    use crate::testing::entries_of;
    use crate::testing::{A, B, ME, server, server_of};

    fn ask(term: Term, candidate: ServerId) -> RequestVoteArgs {
        RequestVoteArgs { term, candidate, last: EntryId::default() }
    }

    fn grant(term: Term) -> RequestVoteReply {
        RequestVoteReply { term, granted: true }
    }

    /// A server grants at most one vote per term, and none to a candidate of an older term (RequestVote.1 and .2).
    #[test]
    fn the_vote_rule_2a() {
        // Columns: initial term and vote, request's term and candidate -> granted, resulting term and vote.
        let rows = [
            (3, None, 3, A, true, 3, Some(A)),
            (3, Some(A), 3, A, true, 3, Some(A)), // A repeated request is granted again.
            (3, Some(B), 3, A, false, 3, Some(B)), // Only one vote per term.
            (3, Some(B), 4, A, true, 4, Some(A)), // A new term allows a new vote.
            (3, None, 2, A, false, 3, None),      // The request's term is stale.
            (3, Some(A), 2, A, false, 3, Some(A)),
            (0, None, 1, A, true, 1, Some(A)),
        ];
        for (term, vote, asked, by, granted, term_after, vote_after) in rows {
            let mut state = server(term, vote);
            let reply = state.handle_request_vote(&ask(asked, by));
            let case = format!("term {term}, vote {vote:?}, asked in {asked} by {by}");
            assert_eq!(reply, RequestVoteReply { term: term_after, granted }, "{case}");
            assert_eq!((state.current_term, state.voted_for), (term_after, vote_after), "{case}");
            let changed = (term, vote) != (term_after, vote_after);
            assert_eq!(state.unsaved.hard_state, changed, "{case}: what changed must be saved, and nothing else");
            state.check_invariants();
        }
    }

    /// A server votes only for a candidate whose log is at least as up to date as its own (RequestVote.2, §5.4.1).
    #[test]
    fn a_vote_requires_an_up_to_date_log_2b() {
        let rows = [(3, 5, true), (3, 6, true), (4, 1, true), (3, 4, false), (2, 9, false), (0, 0, false)];
        for (last_term, last_index, granted) in rows {
            let mut state = server(4, None);
            state.log.merge(0, &entries_of(&[1, 1, 3, 3, 3]));
            let last = EntryId { term: last_term, index: last_index };
            let reply = state.handle_request_vote(&RequestVoteArgs { last, ..ask(5, A) });
            assert_eq!(reply, RequestVoteReply { term: 5, granted }, "for {last:?}");
            assert_eq!(state.voted_for, granted.then_some(A), "for {last:?}");
        }
    }

    /// Denying a vote does not restart the election timer. Only granting one does (Followers.2).
    #[test]
    fn denying_a_vote_does_not_restart_the_timer_2a() {
        let mut state = server(3, Some(B));
        let before = state.election_deadline;
        state.handle_request_vote(&ask(3, A));
        state.handle_request_vote(&ask(2, A));
        assert_eq!(state.election_deadline, before);
    }

    #[test]
    fn a_candidate_has_a_new_term_and_its_own_vote_2a() {
        let mut state = server(4, Some(B));
        state.begin_election();
        assert_eq!((state.current_term, state.voted_for), (5, Some(ME)));
        std::assert_matches!(&state.role, Role::Candidate { votes } if votes.is_empty(), "it is not saved yet");
        assert!(state.unsaved.hard_state);
        state.check_invariants();
    }

    #[test]
    fn winning_requires_more_than_half_of_the_votes_2a() {
        for (servers, needed) in [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (7, 4)] {
            let mut state = server_of(servers);
            state.begin_election();
            let asked = state.request_vote_args();
            state.count_own_vote(&asked);
            for voter in 1..servers {
                assert_eq!(state.is_leader(), voter >= needed, "{servers} servers, {voter} votes");
                state.handle_vote_reply(ServerId(voter), &asked, &grant(1));
                state.check_invariants();
            }
            assert!(state.is_leader(), "{servers} servers, all votes");
        }
    }

    #[test]
    fn a_duplicate_vote_counts_once_2a() {
        let mut state = server_of(5);
        state.begin_election();
        let asked = state.request_vote_args();
        state.count_own_vote(&asked);
        for _ in 0..5 {
            state.handle_vote_reply(A, &asked, &grant(1));
        }
        assert!(!state.is_leader());
    }

    #[test]
    fn a_denied_vote_does_not_count_2a() {
        let mut state = server_of(3);
        state.begin_election();
        let asked = state.request_vote_args();
        state.count_own_vote(&asked);
        for refuses in [A, B] {
            state.handle_vote_reply(refuses, &asked, &RequestVoteReply { term: 1, granted: false });
        }
        assert!(!state.is_leader());
    }

    /// Election timeouts are random within their range, so that servers do not start elections simultaneously (§5.2).
    #[test]
    fn timeouts_are_in_their_range_and_differ_2a() {
        let mut state = server_of(3);
        let mut drawn = BTreeSet::new();
        for _ in 0..100 {
            let before = Instant::now();
            state.reset_election_deadline();
            let timeout = state.election_deadline.expect("it waits") - before;
            assert!(timeout >= ELECTION_TIMEOUT.start && timeout < ELECTION_TIMEOUT.end + Duration::from_millis(100));
            drawn.insert(timeout.as_millis());
        }
        assert!(drawn.len() > 10, "{drawn:?}");
    }

    /// A vote from an earlier election does not count in the current one (StaleReply).
    #[test]
    fn a_vote_from_an_earlier_election_does_not_count_2a() {
        let mut state = server_of(3);
        state.begin_election();
        let first = state.request_vote_args();
        state.begin_election();
        state.count_own_vote(&state.request_vote_args());
        state.handle_vote_reply(A, &first, &grant(1));
        assert!(!state.is_leader());

        let second = state.request_vote_args();
        state.count_own_vote(&second);
        state.handle_vote_reply(A, &second, &grant(2));
        assert!(state.is_leader());
    }

    /// A leader becomes a follower when a message carries a higher term (AllServers.2).
    #[test]
    fn a_higher_term_deposes_the_leader_2a() {
        let mut state = server_of(3);
        state.begin_election();
        let asked = state.request_vote_args();
        state.count_own_vote(&asked);
        state.handle_vote_reply(A, &asked, &grant(1));
        assert!(state.is_leader());

        state.unsaved.hard_state = false;
        state.handle_vote_reply(B, &asked, &RequestVoteReply { term: 9, granted: false });
        std::assert_matches!(state.role, Role::Follower);
        assert_eq!((state.current_term, state.voted_for), (9, None));
        assert!(state.unsaved.hard_state);
        state.check_invariants();
    }
}
