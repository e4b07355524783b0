//! The table of client calls that are waiting for their commands to be applied.
//!
//! A call waits for a *position* in the log: the index and term returned by `Raft::start`. The index alone is not
//! enough, because another leader may commit a different command at the same index.
//!
//! | If the service thread receives | then the command submitted at (index, term) |
//! |---|---|
//! | an entry with that index and that term | was executed, and its call gets the answer |
//! | an entry with that index and a different term | is lost |
//! | an entry with an earlier index and a later term | is lost, because the terms in a log never decrease |
//! | a snapshot that includes that index | may or may not have been executed |
//!
//! `Raft::start` is called without holding the replica's lock, so a command may be applied before its call starts
//! waiting. To cover that case, unclaimed answers are kept as long as any call is between `begin` and `wait`.

use std::collections::BTreeMap;

use labsim::time::Instant;
use raft::{EntryId, Index, StartError};

use crate::replica::SubmitError;

/// A callback that receives the result of one call. `A` is the state machine's answer type.
pub type Callback<A> = Box<dyn FnOnce(Result<A, SubmitError>) + Send>;

/// The position of a submitted command in the log: the index and term that it will have if it is ever committed.
/// Positions are ordered by index first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct LogPosition {
    /// The index of the command's entry.
    pub index: Index,
    /// The term of the command's entry.
    pub term: u64,
}

impl From<EntryId> for LogPosition {
    fn from(entry: EntryId) -> Self {
        Self { index: entry.index, term: entry.term }
    }
}

/// A token for a client call whose command is being passed to `Raft::start` and has no log position yet.
/// [`PendingCalls::begin`] issues the token, and [`PendingCalls::wait`] consumes it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Submission {
    /// The last applied log index just before the command was passed to Raft. The command gets a higher index, so no
    /// answer up to this index can belong to it.
    applied_before: Index,
}

struct WaitingCall<A> {
    deadline: Instant,
    callback: Callback<A>,
}

pub(crate) struct PendingCalls<A> {
    waiting: BTreeMap<LogPosition, WaitingCall<A>>,
    /// The calls that have a result but whose callbacks have not run yet.
    finished: Vec<(Callback<A>, Result<A, SubmitError>)>,
    /// The last applied index, and the term of the last applied command.
    applied: LogPosition,
    /// The last index included in the most recently installed snapshot.
    snapshot_index: Index,
    /// The client calls that are currently inside `Raft::start`, oldest first. Their log positions are not known yet.
    submissions: Vec<Submission>,
    /// The answers to applied commands that no client call was waiting for. They are kept because a command can be
    /// applied before `Raft::start` returns its position.
    unclaimed: BTreeMap<LogPosition, A>,
}

impl<A> PendingCalls<A> {
    pub(crate) fn new() -> Self {
        Self {
            waiting: BTreeMap::new(),
            finished: Vec::new(),
            applied: LogPosition::default(),
            snapshot_index: 0,
            submissions: Vec::new(),
            unclaimed: BTreeMap::new(),
        }
    }

    /// Registers a client call that is about to pass its command to `Raft::start`, so that its answer is kept if the
    /// command is applied very quickly. Pass the returned token to `wait`.
    pub(crate) fn begin(&mut self) -> Submission {
        let submission = Submission { applied_before: self.applied.index };
        self.submissions.push(submission);
        submission
    }

    /// Registers a client call as waiting for its command to be applied. `started` is the result of `Raft::start`, and
    /// `submission` is the token from `begin`. Finishes the call immediately if its result is already known.
    pub(crate) fn wait(
        &mut self,
        submission: Submission,
        started: Result<LogPosition, StartError>,
        deadline: Instant,
        callback: Callback<A>,
    ) {
        match started {
            Err(_) => self.finished.push((callback, Err(SubmitError::NotTaken))),
            Ok(position) if position.index > self.applied.index => {
                self.waiting.insert(position, WaitingCall { deadline, callback });
            }
            Ok(position) => {
                // The service thread has already applied this index.
                let result = match self.unclaimed.remove(&position) {
                    Some(answer) => Ok(answer),
                    None if position.index <= self.snapshot_index => Err(SubmitError::Unknown),
                    None => Err(SubmitError::Lost),
                };
                self.finished.push((callback, result));
            }
        }

        // Discard any answers that none of the remaining submissions could claim.
        self.submissions.remove(self.submissions.binary_search(&submission).expect("`begin` has added it"));
        match self.submissions.first() {
            Some(oldest) => self.unclaimed.retain(|position, _| position.index > oldest.applied_before),
            None => self.unclaimed.clear(),
        }
    }

    /// Makes a client's retry wait for the log entry at `position`, which was appended by an earlier attempt at the
    /// same write. If the earlier attempt is still waiting, it fails with `Unknown`.
    pub(crate) fn take_over(&mut self, position: LogPosition, deadline: Instant, callback: Callback<A>) {
        if position.index <= self.applied.index {
            self.finished.push((callback, Err(SubmitError::Unknown)));
        } else if let Some(earlier) = self.waiting.insert(position, WaitingCall { deadline, callback }) {
            self.finished.push((earlier.callback, Err(SubmitError::Unknown)));
        }
    }

    /// Delivers `answer` to the call that submitted the command at `position`, if that call is on this server.
    pub(crate) fn answer(&mut self, position: LogPosition, answer: A) {
        if let Some(call) = self.waiting.remove(&position) {
            self.finished.push((call.callback, Ok(answer)));
        } else if !self.submissions.is_empty() {
            self.unclaimed.insert(position, answer);
        }
    }

    /// Records that the log has been applied up to `applied`. Fails any waiting call whose command can no longer be
    /// committed, because another entry took its index or an entry from a later term precedes it.
    pub(crate) fn advance_to(&mut self, applied: LogPosition) {
        let is_lost = |position: &LogPosition| position.index <= applied.index || position.term < applied.term;
        // Unless the term has changed, checking the first waiting call is enough.
        if applied.term > self.applied.term || self.waiting.keys().next().is_some_and(is_lost) {
            self.fail_if(SubmitError::Lost, |position, _| is_lost(position));
        }
        self.applied = applied;
    }

    /// Records that a snapshot up to `index` was installed. Calls waiting at or before `index` fail with `Unknown`,
    /// because a snapshot does not show which commands it includes.
    pub(crate) fn skip_to(&mut self, index: Index) {
        (self.applied.index, self.snapshot_index) = (index, index);
        self.fail_if(SubmitError::Unknown, |position, _| position.index <= index);
    }

    /// Fails the calls whose deadlines have passed, with `SubmitError::Unknown`.
    pub(crate) fn expire(&mut self, now: Instant) {
        self.fail_if(SubmitError::Unknown, |_, call| call.deadline <= now);
    }

    /// Fails all waiting calls with `SubmitError::Unknown`.
    pub(crate) fn expire_all(&mut self) {
        self.fail_if(SubmitError::Unknown, |_, _| true);
    }

    /// Returns the earliest deadline of any waiting call.
    pub(crate) fn first_deadline(&self) -> Option<Instant> {
        self.waiting.values().map(|call| call.deadline).min()
    }

    /// Removes the finished calls, and returns their callbacks with their results.
    pub(crate) fn take_finished(&mut self) -> Vec<(Callback<A>, Result<A, SubmitError>)> {
        std::mem::take(&mut self.finished)
    }

    fn fail_if(&mut self, error: SubmitError, fails: impl Fn(&LogPosition, &WaitingCall<A>) -> bool) {
        for (position, call) in std::mem::take(&mut self.waiting) {
            if fails(&position, &call) {
                self.finished.push((call.callback, Err(error)));
            } else {
                self.waiting.insert(position, call);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::SubmitError::{Lost, Unknown};
    use super::*;

    const fn at(index: Index, term: u64) -> LogPosition {
        LogPosition { index, term }
    }

    fn wait(calls: &mut PendingCalls<u64>, submission: Submission, position: LogPosition) {
        calls.wait(submission, Ok(position), Instant::now(), Box::new(drop));
    }

    fn waiting_at(positions: &[LogPosition]) -> PendingCalls<u64> {
        let mut calls = PendingCalls::new();
        for position in positions {
            let submission = calls.begin();
            wait(&mut calls, submission, *position);
        }
        calls
    }

    fn apply(calls: &mut PendingCalls<u64>, position: LogPosition, answer: u64) {
        calls.answer(position, answer);
        calls.advance_to(position);
    }

    fn results(calls: &mut PendingCalls<u64>) -> Vec<Result<u64, SubmitError>> {
        calls.take_finished().into_iter().map(|(_, result)| result).collect()
    }

    #[test]
    fn a_call_is_answered_for_its_own_command_only_3a() {
        let rows = [
            // Columns: the waiting calls, the committed entry, and the results of the calls that finish.
            (vec![at(1, 1)], at(1, 1), vec![Ok(5)]),
            (vec![at(1, 1)], at(1, 2), vec![Err(Lost)]),
            (vec![at(2, 1)], at(1, 1), vec![]),
            (vec![at(2, 1)], at(1, 2), vec![Err(Lost)]),
            (vec![at(2, 2)], at(1, 1), vec![]),
            (vec![at(1, 2)], at(1, 1), vec![Err(Lost)]),
            (vec![at(1, 1), at(1, 2), at(2, 2)], at(1, 2), vec![Ok(5), Err(Lost)]),
        ];
        for (waiting, committed, expected) in rows {
            let mut calls = waiting_at(&waiting);
            apply(&mut calls, committed, 5);
            assert_eq!(results(&mut calls), expected);
        }
    }

    /// A call gets its answer even if its command is applied before the call starts to wait.
    #[test]
    fn an_answer_may_come_early_3a() {
        let mut calls = PendingCalls::new();
        let first = calls.begin();
        (1..=2).for_each(|index| apply(&mut calls, at(index, 1), index));
        let (second, third) = (calls.begin(), calls.begin());
        (3..=4).for_each(|index| apply(&mut calls, at(index, 1), index));
        wait(&mut calls, third, at(4, 2));
        wait(&mut calls, first, at(1, 1));
        assert_eq!(calls.unclaimed.len(), 2, "only answers 3 and 4 may belong to the second call");
        wait(&mut calls, second, at(3, 1));
        apply(&mut calls, at(5, 1), 5);
        assert!(calls.unclaimed.is_empty(), "no call is left that could claim an answer");
        let fourth = calls.begin();
        calls.skip_to(6);
        wait(&mut calls, fourth, at(6, 1));
        assert_eq!(results(&mut calls), [Err(Lost), Ok(1), Ok(3), Err(Unknown)]);
    }

    #[test]
    fn a_retry_replaces_the_earlier_attempt_3a() {
        let mut calls = waiting_at(&[at(1, 1)]);
        calls.take_over(at(1, 1), Instant::now(), Box::new(drop));
        assert_eq!(results(&mut calls), [Err(Unknown)]);
        apply(&mut calls, at(1, 1), 7);
        calls.take_over(at(1, 1), Instant::now(), Box::new(drop));
        assert_eq!(results(&mut calls), [Ok(7), Err(Unknown)], "the second retry comes too late for the answer");
    }

    #[test]
    fn a_call_covered_by_a_snapshot_has_an_unknown_outcome_3b() {
        let mut calls = waiting_at(&[at(2, 1), at(3, 1), at(4, 1)]);
        calls.skip_to(3);
        apply(&mut calls, at(4, 1), 8);
        assert_eq!(results(&mut calls), [Err(Unknown), Err(Unknown), Ok(8)]);
    }
}
