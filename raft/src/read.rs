//! Lets a leader serve linearizable reads without a log entry (§8, "read-only operations"). Lab part 3A may use them,
//! and 2A to 2D do not.
//!
//! A leader may have been deposed without knowing it, and would then answer a read with stale data. The paper takes
//! two precautions. First, a leader knows which entries are committed only once it has committed an entry of its own
//! term. Second, the leader makes sure that it still leads: a majority has to reply, in its term, to requests that left
//! after the read came. Then the commit index of the read's beginning covers every command of which any client had been
//! told. The service waits until it has applied that index, and answers from its own state.
//!
//! The leader sends its usual requests for this, mostly heartbeats, and counts them in *rounds*. A read opens a round,
//! and each reply belongs to the round in which its request was made. Reads that come during a round share the next.

use labsim::time::Instant;

use crate::interface::ReadError;
use crate::message::{Index, ServerId, Term};
use crate::peer::Raft;
use crate::state::{Role, State};

/// Tracks whether one follower has confirmed the leader's authority for pending reads. Each read starts a numbered
/// round of heartbeats, and this holds the latest round sent to the follower and the latest that it replied to.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct ReadRounds {
    /// The number of the latest round of heartbeats that the leader has sent to this follower. Each read starts a
    /// round, to confirm the leadership.
    asked: u64,
    /// The number of the latest round of heartbeats that this follower has replied to. Each read starts a round, to
    /// confirm the leadership.
    replied: u64,
}

impl ReadRounds {
    /// Returns true if the leader should send this follower a heartbeat now, because a read waits for the leadership to
    /// be confirmed. `round` is the number of the read's round of heartbeats. The follower must have replied to the
    /// previous round first.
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
    /// Takes a round trip to a majority, and no write to a disk.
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
    /// server still leads. Returns the current term, the round's number, and the commit index that the read must wait
    /// for.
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

    /// True if this server leads, and a majority has replied in `round` or in a later round. The leader counts itself.
    fn is_confirmed(&self, round: u64) -> bool {
        let Role::Leader { progress } = &self.role else { return false };
        self.is_majority(|server| progress.get(&server).map_or(server == self.me, |peer| peer.reads.has_replied(round)))
    }

    /// Counts a reply of the follower `from` toward confirming the leadership for reads, and returns true if it is the
    /// first for the heartbeats numbered `round`. `asked` is the request's term. A refusal counts too, since any reply
    /// in this term shows that the follower has accepted no later leader.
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

    /// Returns the leader of term 3 in a cluster of three, which has committed an entry of that term.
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
    fn what_was_sent_before_the_read_confirms_nothing_3a() {
        let mut leader = leader();
        let (_, round, _) = leader.begin_read().expect("it leads");
        assert!(!leader.is_confirmed(round));
        leader.count_read_reply(A, 3, round - 1);
        leader.count_read_reply(A, 2, round); // Asked in another term.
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
    fn a_read_is_sent_at_once_and_the_next_ones_wait_for_its_answer_3a() {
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
