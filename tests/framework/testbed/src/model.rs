//! Checks whether a history is linearizable with respect to a model of the service.
//!
//! The search processes call and return events in chronological order. It tracks every state that the model could be
//! in, together with the pending calls that have already taken effect in that state. A call is applied only when a
//! return event requires it (Lowe, "Testing for linearizability", section 4). The cost therefore depends on how many
//! calls overlap, and grows linearly with the length of the history.

use std::collections::BTreeSet;

use crate::Operation;

/// The maximum number of states that the search may explore for one return event.
const STATES_MAX: usize = 200_000;

/// The state of a service that handles one call at a time.
pub trait Model: Clone + Ord {
    /// A client's request.
    type Call;
    /// What a call returns.
    type Reply;

    /// Returns the state after `call`, or `None` if the service cannot give this reply in the present state. `reply` is
    /// `None` for a call that never returned. The check also tries the history without such a call.
    fn apply(&self, call: &Self::Call, reply: Option<&Self::Reply>) -> Option<Self>;
}

/// The result of the search. Calls are identified by their index in the history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Verdict {
    Linearizable,
    /// The history is no longer linearizable once this call returns.
    Impossible(usize),
    /// Too many calls overlap with this call.
    Undecided(usize),
}

/// A state of the model, and the pending calls that have already taken effect in it.
type Candidate<M> = (M, BTreeSet<usize>);

pub(crate) fn check<M: Model>(initial: M, history: &[Operation<M::Call, M::Reply>]) -> Verdict {
    check_within(STATES_MAX, initial, history)
}

fn check_within<M: Model>(states_max: usize, initial: M, history: &[Operation<M::Call, M::Reply>]) -> Verdict {
    let mut events = Vec::new();
    for (index, operation) in history.iter().enumerate() {
        events.push((operation.tick, index));
        if let Some(returned) = &operation.returned {
            events.push((returned.tick, index));
        }
    }
    events.sort_unstable();

    let mut open = BTreeSet::new();
    let mut candidates = BTreeSet::from([(initial, BTreeSet::new())]);
    for (_, index) in events {
        if open.insert(index) {
            continue;
        }
        let Some(remaining) = after_return(candidates, index, &open, history, states_max) else {
            return Verdict::Undecided(index);
        };
        if remaining.is_empty() {
            return Verdict::Impossible(index);
        }
        candidates = remaining;
        open.remove(&index);
    }
    Verdict::Linearizable
}

/// Applies pending calls in every order until `returning` has taken effect. Returns `None` if `states_max` is exceeded.
fn after_return<M: Model>(
    mut seen: BTreeSet<Candidate<M>>,
    returning: usize,
    open: &BTreeSet<usize>,
    history: &[Operation<M::Call, M::Reply>],
    states_max: usize,
) -> Option<BTreeSet<Candidate<M>>> {
    let mut due = Vec::from_iter(seen.iter().cloned());
    let mut remaining = BTreeSet::new();
    while let Some((state, mut applied)) = due.pop() {
        if applied.remove(&returning) {
            remaining.insert((state, applied));
            continue;
        }
        for index in open.difference(&applied) {
            let Some(next) = state.apply(&history[*index].call, history[*index].reply()) else { continue };
            let candidate = (next, applied.iter().chain([index]).copied().collect());
            if seen.insert(candidate.clone()) {
                due.push(candidate);
            }
        }
        if seen.len() > states_max {
            return None;
        }
    }
    Some(remaining)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::History;

    /// A register whose only operation writes a value and returns the previous value.
    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
    struct Register(u8);

    impl Model for Register {
        type Call = u8;
        type Reply = u8;

        fn apply(&self, call: &u8, reply: Option<&u8>) -> Option<Self> {
            reply.is_none_or(|before| *before == self.0).then_some(Self(*call))
        }
    }

    /// Builds a history from `(client, value)` pairs. Each client's pairs alternate between a call and its reply.
    fn history_of(actions: impl IntoIterator<Item = (u64, u8)>) -> History<u8, u8> {
        let mut history = History::default();
        let mut open = std::collections::BTreeMap::new();
        for (client, value) in actions {
            match open.remove(&client) {
                Some(index) => history.end(index, value),
                None => _ = open.insert(client, history.begin(client, value)),
            }
        }
        history
    }

    fn has_order(state: &Register, left: &[&Operation<u8, u8>]) -> bool {
        let may_be_first = |call: &Operation<u8, u8>| {
            left.iter().all(|other| other.returned.as_ref().is_none_or(|returned| returned.tick > call.tick))
        };
        let works_first = |at: usize| {
            let rest = [&left[..at], &left[at + 1..]].concat();
            let next = state.apply(&left[at].call, left[at].reply());
            may_be_first(left[at]) && next.is_some_and(|next| has_order(&next, &rest))
        };
        left.iter().all(|call| call.returned.is_none()) || (0..left.len()).any(works_first)
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 2000, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn the_search_agrees_with_trying_all_orders(actions in prop::collection::vec((0..3_u64, 0..2_u8), 0..12)) {
            let history = history_of(actions);
            let is_linearizable = check(Register(0), &history) == Verdict::Linearizable;
            prop_assert_eq!(is_linearizable, has_order(&Register(0), &Vec::from_iter(history.iter())));
        }
    }

    #[test]
    fn the_first_impossible_reply_of_a_long_history_is_named() {
        let good = (0..20_000).flat_map(|_| [(0, 0), (1, 0), (0, 0), (1, 0)]);
        let history = history_of(good.chain([(0, 1), (0, 7), (0, 1), (0, 9)]));
        assert_eq!(check(Register(0), &history), Verdict::Impossible(40_000));
    }

    #[test]
    fn too_many_overlapping_calls_are_rejected() {
        let history = history_of((0..30).map(|client| (client, 1)).chain([(0, 9)]));
        assert_eq!(check_within(2000, Register(0), &history), Verdict::Undecided(0));
    }

    #[test]
    #[ignore = "searches until the default limit"]
    fn the_default_limit_ends_a_search() {
        let history = history_of((0..30).map(|client| (client, 1)).chain([(0, 9)]));
        assert_eq!(check(Register(0), &history), Verdict::Undecided(0));
    }
}
