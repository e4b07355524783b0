//! Lets a leader serve linearizable reads without appending to the log (§8, "read-only operations"). This is optional
//! in lab part 3A and unused in 2A to 2D.
//!
//! A leader may have been deposed without knowing it, and would then answer a read with stale data. The paper takes two
//! precautions. First, the leader must have committed an entry from its own term, because only then does it know which
//! entries are committed. Second, it must confirm that it is still the leader: a majority has to reply, in the same
//! term, to requests sent after the read arrived. The commit index at the start of the read then covers every command
//! that had been acknowledged to a client. The service waits until it has applied that index, and then answers from its
//! own state.
//!
//! The leader confirms its leadership with ordinary requests, mostly heartbeats, which it groups into numbered
//! *rounds*. Each read starts a new round, and a reply counts toward the round in which its request was built. Reads
//! that arrive while a round is in flight are all confirmed by the next set of requests.

use labsim::time::Instant;

use crate::interface::ReadError;
use crate::message::{Index, ServerId, Term};
use crate::peer::Raft;
use crate::state::{Role, State};

/// Tracks whether one follower has confirmed the leader's authority for pending reads. Each read starts a numbered
/// round of heartbeats, and this struct records the latest round sent to the follower and the latest that it replied
/// to.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct ReadRounds {
    /// The latest heartbeat round that the leader has sent to this follower.
    asked: u64,
    /// The latest heartbeat round that this follower has replied to.
    replied: u64,
}

impl ReadRounds {
    /// Returns true if the leader should send this follower a heartbeat now on behalf of a pending read. This is the
    /// case if heartbeat round `round` has not been sent yet and the follower has replied to the last round sent.
    pub(crate) fn is_waiting(self, round: u64) -> bool {
        self.asked < round && self.asked == self.replied
    }

    pub(crate) fn note_request(&mut self, round: u64) {
        self.asked = round;
    }

    pub(crate) fn has_replied(self, round: u64) -> bool {
        self.replied >= round
    }
}

impl Raft {
    /// Confirms with a majority that this server is still the leader, so that it may serve a read. Returns the log
    /// index that the service must apply first, which covers every command that was committed when this was called.
    ///
    /// This takes one round trip to a majority and does not write to disk.
    ///
    /// # Errors
    ///
    /// See [`ReadError`]. The error is [`ReadError::TimedOut`] if the leadership is not confirmed by `deadline`.
    pub fn read_index(&self, deadline: Instant) -> Result<Index, ReadError> {
        let (term, round, index) = self.with_state(State::begin_read)?;
        let mut state = self.lock();
        self.leadership_confirmed.wait_while_until(
            &mut state,
            |state| !state.killed && state.leads(term) && !state.is_confirmed(round),
            deadline,
        );
        match &*state {
            state if state.killed => Err(ReadError::Killed),
            state if !state.leads(term) => Err(ReadError::NotLeader),
            state if !state.is_confirmed(round) => Err(ReadError::TimedOut),
            _ => Ok(index),
        }
    }
}

impl State {
    /// Begins a linearizable read by starting a new numbered round of heartbeats, whose replies confirm that this
    /// server is still the leader. Returns the current term, the round's number, and the commit index that the read
    /// must wait for.
    pub(crate) fn begin_read(&mut self) -> Result<(Term, u64, Index), ReadError> {
        if self.killed {
            return Err(ReadError::Killed);
        }
        if !self.is_leader() {
            return Err(ReadError::NotLeader);
        }
        if self.log.term_at(self.commit_index) != Some(self.current_term) {
            return Err(ReadError::NothingCommitted);
        }
        self.read_round += 1;
        Ok((self.current_term, self.read_round, self.commit_index))
    }

    /// Returns true if this server is the leader and a majority, counting itself, has replied in `round` or later.
    fn is_confirmed(&self, round: u64) -> bool {
        let Role::Leader { progress } = &self.role else { return false };
        self.is_majority(|server| progress.get(&server).map_or(server == self.me, |peer| peer.reads.has_replied(round)))
    }

    /// Records that follower `from` has replied to a request sent in term `asked` and heartbeat round `round`. Returns
    /// true if the follower had not confirmed that round yet.
    ///
    /// A rejection also confirms leadership, since any reply in this term shows that the follower has not accepted a
    /// newer leader.
    pub(crate) fn count_read_reply(&mut self, from: ServerId, asked: Term, round: u64) -> bool {
        let Some(progress) = self.progress_if_current(from, asked) else { return false };
        let is_news = !progress.reads.has_replied(round);
        progress.reads.replied = round.max(progress.reads.replied);
        is_news
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{A, B, leader_in, stored};

    /// Returns the leader of a three-server cluster in term 3, with one committed entry from that term.
    fn leader() -> State {
        let mut leader = leader_in(3, 3, &[1]);
        leader.append_command(Vec::new().into()).expect("it leads");
        for peer in [A, B] {
            stored(&mut leader, peer, 2);
        }
        leader.advance_commit(2);
        leader
    }

    #[test]
    fn a_new_leader_does_not_know_what_is_committed_3a() {
        let mut leader = leader();
        leader.commit_index = 1;
        assert_eq!(leader.begin_read(), Err(ReadError::NothingCommitted), "the last one is of an earlier term");
        leader.commit_index = 2;
        assert_eq!(leader.begin_read(), Ok((3, 1, 2)));
        leader.observe_term(4);
        assert_eq!(leader.begin_read(), Err(ReadError::NotLeader));
        leader.killed = true;
        assert_eq!(leader.begin_read(), Err(ReadError::Killed));
    }

    #[test]
    fn requests_sent_before_a_read_do_not_confirm_it_3a() {
        let mut leader = leader();
        let (_, round, _) = leader.begin_read().expect("it leads");
        assert!(!leader.is_confirmed(round));
        leader.count_read_reply(A, 3, round - 1);
        leader.count_read_reply(A, 2, round); // The request was sent in an earlier term.
        assert!(!leader.is_confirmed(round));
        assert!(leader.count_read_reply(A, 3, round), "that is news");
        assert!(leader.is_confirmed(round), "two of three");
        assert!(!leader.count_read_reply(A, 3, round - 1), "it comes late");
        assert!(leader.is_confirmed(round), "and takes nothing back");
        let (_, next, _) = leader.begin_read().expect("it leads");
        assert!(!leader.is_confirmed(next), "each read has a round of its own");
        leader.observe_term(4);
        leader.count_read_reply(B, 3, next);
        assert!(!leader.is_confirmed(round), "it was deposed");
    }

    #[test]
    fn a_read_triggers_a_heartbeat_and_later_reads_wait_for_the_reply_3a() {
        let mut leader = leader();
        let now = Instant::now();
        let is_due = |leader: &mut State, peer| leader.next_request(peer, now).is_some();
        assert!(is_due(&mut leader, A), "the first heartbeat");
        assert!(!is_due(&mut leader, A));
        leader.begin_read().expect("it leads");
        assert!(is_due(&mut leader, A) && !is_due(&mut leader, A));
        leader.begin_read().expect("it leads");
        leader.begin_read().expect("it leads");
        assert!(!is_due(&mut leader, A), "the first is not answered");
        leader.count_read_reply(A, 3, 1);
        assert!(is_due(&mut leader, A) && !is_due(&mut leader, A), "one round for both");
        leader.count_read_reply(A, 3, 3);
        assert!(!is_due(&mut leader, A));
    }
}
