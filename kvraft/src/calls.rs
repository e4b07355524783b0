//! The calls that wait for their commands to come out of the log.
//!
//! Raft is asked with the lock open: it may take its time. So a command may come out of
//! the log before its call has begun to wait. While a call is at that, answers that
//! nobody waits for are kept.
//!
//! | what comes out of the log | says of a command that waits at (index, term) |
//! |---|---|
//! | that index, that term | it was executed: here is the answer |
//! | that index, another term | lost |
//! | an earlier index, a later term | lost: terms never fall along a log |
//! | a snapshot beyond it | nobody knows: maybe executed |
//!
//! Boundary: a table. It calls nothing: results are taken out, to be delivered with the lock open.

use std::collections::BTreeMap;

use labsim::time::Instant;
use raft::Index;

use crate::replica::SubmitError;

type Fate<A> = Result<A, SubmitError>;
type Then<A> = Box<dyn FnOnce(Fate<A>) + Send>;

/// Where a command will be if it is ever committed. In the log's order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct Place {
    pub(crate) index: Index,
    pub(crate) term: u64,
}

pub(crate) struct Calls<A> {
    /// The last that came out of the log.
    last: Place,
    /// The last snapshot that was taken over goes up to there.
    skipped_to: Index,
    /// Calls that wait for their commands, and until when.
    waiting: BTreeMap<Place, (Instant, Then<A>)>,
    /// Calls that are about to wait: for each, what was applied when it came.
    submitting: Vec<Index>,
    /// Answers that a call which is about to wait may want.
    early: BTreeMap<Place, A>,
    settled: Vec<(Then<A>, Fate<A>)>,
}

impl<A> Calls<A> {
    pub(crate) fn new() -> Self {
        let (waiting, early) = (BTreeMap::new(), BTreeMap::new());
        Self { last: Place::default(), skipped_to: 0, waiting, submitting: Vec::new(), early, settled: Vec::new() }
    }

    /// A call is about to ask Raft. It hands what this returns to [`wait`](Self::wait).
    pub(crate) fn begin(&mut self) -> Index {
        self.submitting.push(self.last.index);
        self.last.index
    }

    /// The call has asked Raft, which has taken its command for that place, or not at all.
    pub(crate) fn wait(&mut self, call: Index, place: Option<Place>, deadline: Instant, then: Then<A>) {
        match place {
            None => self.settled.push((then, Err(SubmitError::NotTaken))),
            Some(place) if place.index > self.last.index => _ = self.waiting.insert(place, (deadline, then)),
            Some(place) => {
                let error = if place.index <= self.skipped_to { SubmitError::Unknown } else { SubmitError::Lost };
                self.settled.push((then, self.early.remove(&place).ok_or(error)));
            }
        }
        self.submitting.remove(self.submitting.binary_search(&call).expect("it has begun"));
        let applied_before = self.submitting.first().copied().unwrap_or(Index::MAX);
        self.early.retain(|place, _| place.index > applied_before);
    }

    /// A command has come out of the log; without an answer if it was none of the machine's.
    pub(crate) fn executed(&mut self, place: Place, answer: Option<A>) {
        if let Some(answer) = answer {
            match self.waiting.remove(&place) {
                Some((_, then)) => self.settled.push((then, Ok(answer))),
                None if !self.submitting.is_empty() => _ = self.early.insert(place, answer),
                None => {}
            }
        }
        let is_lost = |waits: &Place| waits.index <= place.index || waits.term < place.term;
        if place.term > self.last.term || self.waiting.keys().next().is_some_and(is_lost) {
            self.fail(SubmitError::Lost, |waits, _| is_lost(waits));
        }
        self.last = place;
    }

    /// A snapshot up to `index` was taken over.
    pub(crate) fn skipped_to(&mut self, index: Index) {
        (self.last.index, self.skipped_to) = (index, index);
        self.fail(SubmitError::Unknown, |waits, _| waits.index <= index);
    }

    /// Gives up the calls with such a deadline. Returns the first deadline of the others.
    pub(crate) fn give_up(&mut self, is_over: impl Fn(Instant) -> bool) -> Option<Instant> {
        self.fail(SubmitError::Unknown, |_, deadline| is_over(deadline));
        self.waiting.values().map(|(deadline, _)| *deadline).min()
    }

    fn fail(&mut self, error: SubmitError, is_meant: impl Fn(&Place, Instant) -> bool) {
        for (place, (deadline, then)) in std::mem::take(&mut self.waiting) {
            if is_meant(&place, deadline) {
                self.settled.push((then, Err(error)));
            } else {
                self.waiting.insert(place, (deadline, then));
            }
        }
    }

    /// The calls whose results are known.
    pub(crate) fn take_settled(&mut self) -> Vec<(Then<A>, Fate<A>)> {
        std::mem::take(&mut self.settled)
    }
}

#[cfg(test)]
mod tests {
    use super::SubmitError::{Lost, Unknown};
    use super::*;

    const fn place(index: Index, term: u64) -> Place {
        Place { index, term }
    }

    fn wait(calls: &mut Calls<u64>, call: Index, place: Place) {
        calls.wait(call, Some(place), Instant::now(), Box::new(drop));
    }

    fn waiting_at(places: &[Place]) -> Calls<u64> {
        let mut calls = Calls::new();
        for place in places {
            let call = calls.begin();
            wait(&mut calls, call, *place);
        }
        calls
    }

    fn fates(calls: &mut Calls<u64>) -> Vec<Fate<u64>> {
        calls.take_settled().into_iter().map(|(_, fate)| fate).collect()
    }

    #[test]
    fn a_call_is_answered_for_its_own_command_only_3a() {
        let rows = [
            // What waits, what is committed, what is known then.
            (vec![place(1, 1)], place(1, 1), vec![Ok(5)]),
            (vec![place(1, 1)], place(1, 2), vec![Err(Lost)]),
            (vec![place(2, 1)], place(1, 1), vec![]),
            (vec![place(2, 1)], place(1, 2), vec![Err(Lost)]),
            (vec![place(2, 2)], place(1, 1), vec![]),
            (vec![place(1, 2)], place(1, 1), vec![Err(Lost)]),
            (vec![place(1, 1), place(1, 2), place(2, 2)], place(1, 2), vec![Ok(5), Err(Lost)]),
        ];
        for (waits, committed, known) in rows {
            let mut calls = waiting_at(&waits);
            calls.executed(committed, Some(5));
            assert_eq!(fates(&mut calls), known);
        }
    }

    /// Raft has taken a command, and it comes out of the log before its call waits.
    #[test]
    fn an_answer_may_come_early_3a() {
        let mut calls = Calls::new();
        let first = calls.begin();
        (1..=2).for_each(|index| calls.executed(place(index, 1), Some(index)));
        let (second, third) = (calls.begin(), calls.begin());
        (3..=4).for_each(|index| calls.executed(place(index, 1), Some(index)));
        wait(&mut calls, third, place(4, 2));
        wait(&mut calls, first, place(1, 1));
        assert_eq!(calls.early.len(), 2, "the second came later than the others");
        wait(&mut calls, second, place(3, 1));
        calls.executed(place(5, 1), Some(5));
        assert!(calls.early.is_empty(), "nobody is left who may want one");
        let fourth = calls.begin();
        calls.skipped_to(6);
        wait(&mut calls, fourth, place(6, 1));
        assert_eq!(fates(&mut calls), [Err(Lost), Ok(1), Ok(3), Err(Unknown)]);
    }

    #[test]
    fn a_snapshot_leaves_a_call_in_doubt_3b() {
        let mut calls = waiting_at(&[place(2, 1), place(3, 1), place(4, 1)]);
        calls.skipped_to(3);
        calls.executed(place(4, 1), Some(8));
        assert_eq!(fates(&mut calls), [Err(Unknown), Err(Unknown), Ok(8)]);
    }
}
