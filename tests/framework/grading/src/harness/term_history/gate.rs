//! Decides which messages between servers arrive during one term of a history, and tracks that term's progress.
//!
//! Only the chosen leader's requests pass. Earlier leaders hear nothing, so their calls keep waiting.
//!
//! The other servers still time out. A *rival*, which has campaigned in some term, refuses its vote in that term. The
//! gate therefore holds the chosen server's vote request until the rival starts its next term. The rejection moves the
//! chosen server to that term. The rival has just reset its timer, so the chosen server usually times out first.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::{Index, Term};

use crate::student::Contents;

/// What happens to a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Verdict {
    Pass,
    Lose,
    /// The request is held on its link until [`Gate::take_released`] returns its receiver.
    Hold,
}

/// The message filter for one term of a history, and the progress observed in that term.
#[derive(Default)]
pub(super) struct Gate {
    pub(super) leader: usize,
    /// The chosen leader must be elected in a term higher than this.
    pub(super) previous_term: Term,
    /// The servers that may be asked for a vote, and are expected to grant it.
    pub(super) voters: Vec<usize>,
    pub(super) receivers: Vec<usize>,
    /// The servers for which the leader's log is held back.
    pub(super) withheld: Vec<usize>,
    /// The index whose acknowledgments are lost.
    pub(super) unacknowledged: Option<Index>,
    /// For each server, the highest term in which it has sent a request.
    pub(super) claimed: Vec<Term>,

    pub(super) progress: Progress,
    /// The servers for which a request is held.
    pub(super) held: BTreeSet<usize>,
    released: BTreeSet<usize>,
}

/// What the chosen server's messages show about the latest term in which it has campaigned or led.
#[derive(Default)]
pub(super) struct Progress {
    pub(super) term: Term,
    pub(super) is_leading: bool,
    /// The highest index that the server has mentioned.
    pub(super) last_index: Index,
    /// True if the leader has sent a no-op of this term.
    pub(super) has_no_op: bool,
    /// The servers to which the leader has tried to send a snapshot.
    pub(super) need_snapshot: BTreeSet<usize>,
    /// For each follower, the index up to which it has accepted the leader's log.
    stored: BTreeMap<usize, Index>,
    /// For each unanswered RPC, the last index that its request covers.
    covered: BTreeMap<u64, Index>,
}

impl Gate {
    /// Creates a gate that lets the current leader reach all servers.
    pub(super) fn open_for(leader: usize, servers: usize) -> Self {
        let receivers = (0..servers).filter(|server| *server != leader).collect();
        Self { leader, receivers, claimed: vec![0; servers], ..Self::default() }
    }

    /// Replaces the rules with those for the election of `leader`.
    pub(super) fn begin_election(&mut self, leader: usize, voters: Vec<usize>, receivers: Vec<usize>) {
        let claimed = std::mem::take(&mut self.claimed);
        *self = Self { leader, previous_term: self.progress.term, voters, receivers, claimed, ..Self::default() };
    }

    /// Returns true if the chosen server leads, and all receivers have accepted its log up to `index`.
    pub(super) fn is_stored(&self, index: Index) -> bool {
        let has_stored = |server| self.progress.stored.get(server).is_some_and(|stored| *stored >= index);
        self.progress.is_leading && self.receivers.iter().all(has_stored)
    }

    pub(super) fn release_all(&mut self) {
        self.released.append(&mut self.held);
    }

    /// Returns the servers whose held requests should now arrive.
    pub(super) fn take_released(&mut self) -> BTreeSet<usize> {
        std::mem::take(&mut self.released)
    }

    /// Returns the verdict on the request of RPC number `call`. `contents` is `None` if the RPC is not in the paper.
    pub(super) fn judge_request(&mut self, call: u64, from: usize, to: usize, contents: Option<&Contents>) -> Verdict {
        let (term, index) = match contents {
            Some(Contents::RequestVoteArgs(args)) => (args.term, args.last.index),
            Some(Contents::InstallSnapshotArgs(args)) => (args.term, args.last_included.index),
            Some(Contents::AppendEntriesArgs(args)) => {
                (args.term, args.prev.index.saturating_add(args.entries.len() as Index))
            }
            _ => return pass_if(from == self.leader && self.is_asked(to)),
        };
        if term > self.claimed[from] {
            self.claimed[from] = term;
            self.released.extend(self.held.take(&from));
        }
        if from != self.leader || term < self.progress.term {
            return Verdict::Lose;
        }

        // The chosen server is still in an old term. Pass only requests whose replies can move it to a newer term.
        let is_vote_request = matches!(contents, Some(Contents::RequestVoteArgs(_)));
        if term <= self.previous_term {
            return pass_if(self.claimed[to] > term || is_vote_request && self.is_asked(to));
        }

        if term > self.progress.term {
            self.progress = Progress { term, ..Progress::default() };
        }
        self.progress.last_index = self.progress.last_index.max(index);
        if is_vote_request {
            return self.judge_vote_request(to, term);
        }
        self.progress.is_leading = true;
        self.progress.covered.insert(call, index);
        if let Some(Contents::AppendEntriesArgs(args)) = contents {
            self.progress.has_no_op |= args.entries.iter().any(|entry| entry.term == term && entry.command.is_empty());
        }
        if matches!(contents, Some(Contents::InstallSnapshotArgs(_))) {
            self.progress.need_snapshot.insert(to);
        }
        if self.withheld.contains(&to) { self.hold(to) } else { pass_if(self.receivers.contains(&to)) }
    }

    fn judge_vote_request(&mut self, to: usize, term: Term) -> Verdict {
        let is_rival = |server: &usize| self.claimed[*server] >= term;
        let votes = self.voters.iter().filter(|voter| !is_rival(voter)).count();
        let is_outdated = self.receivers.iter().any(|receiver| self.claimed[*receiver] > term);
        if votes >= self.claimed.len() / 2 && !is_outdated {
            // A rival's rejection could end the election before the votes arrive.
            let verdict = pass_if(self.is_asked(to) && !is_rival(&to));
            self.release_all();
            return verdict;
        }
        if self.is_asked(to) && is_rival(&to) { self.hold(to) } else { Verdict::Lose }
    }

    pub(super) fn judge_reply(&mut self, call: u64, from: usize, contents: Option<&Contents>) -> Verdict {
        let is_accepted = match contents {
            Some(Contents::AppendEntriesReply(reply)) => reply.success,
            Some(Contents::InstallSnapshotReply(reply)) => reply.term <= self.progress.term,
            _ => false,
        };
        let Some(index) = self.progress.covered.remove(&call).filter(|_| is_accepted) else { return Verdict::Pass };
        let stored = self.progress.stored.entry(from).or_default();
        *stored = index.max(*stored);
        pass_if(self.unacknowledged.is_none_or(|unacknowledged| index < unacknowledged))
    }

    fn is_asked(&self, server: usize) -> bool {
        self.voters.contains(&server) || self.receivers.contains(&server)
    }

    fn hold(&mut self, server: usize) -> Verdict {
        self.held.insert(server);
        Verdict::Hold
    }
}

fn pass_if(condition: bool) -> Verdict {
    if condition { Verdict::Pass } else { Verdict::Lose }
}
