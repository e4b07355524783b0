//! Checks the replies of one acceptor for one key against P1a and TruePromise, across all of the acceptor's crashes.
//!
//! A *grant* is a positive reply: either a promise or an acceptance. Handlers run concurrently, so replies may be sent
//! in a different order than the requests were processed. A grant therefore constrains only the requests that arrive
//! after it was sent. A duplicated request is checked as of its first arrival, so an acceptor may repeat a grant.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

use labsim::time::Duration;
use paxos_interface::{Ballot, Proposal, State};
use testbed::Finding;

use crate::codes::{ACCEPT_BELOW_PROMISE, PROMISE_BELOW_PROMISE, PROMISE_HIDES_ACCEPT, PROMISE_INVENTS_ACCEPT};
use crate::events::{Request, report_text, reported};

/// A promise or an acceptance that the acceptor has sent.
#[derive(Clone, Copy)]
struct Grant {
    ballot: Ballot,
    verb: &'static str,
    at: Duration,
}

/// The requests that one acceptor has received for one key, and the ones that it has granted.
#[derive(Default)]
pub(crate) struct AcceptorRules {
    highest: Option<Grant>,
    /// For each `Prepare` received, the grant with the highest ballot that was sent before the request arrived.
    prepares: BTreeMap<Ballot, Option<Grant>>,
    /// Like `prepares`, but for `Accept` requests. Each entry also holds the proposed state.
    accepts: BTreeMap<Ballot, (Option<Grant>, State)>,
    /// For each promised ballot, the proposal that the first promise reported and the time of that promise.
    promised: BTreeMap<Ballot, (Proposal, Duration)>,
    accepted: BTreeMap<Ballot, Duration>,
}

impl AcceptorRules {
    pub(crate) fn note_arrival(&mut self, request: &Request) {
        match &request.proposed {
            Some(state) => _ = self.accepts.entry(request.ballot).or_insert((self.highest, state.clone())),
            None => _ = self.prepares.entry(request.ballot).or_insert(self.highest),
        }
    }

    pub(crate) fn has_accepted(&self, ballot: Ballot) -> bool {
        self.accepted.contains_key(&ballot)
    }

    /// Checks a promise that the acceptor `name` sends at time `at`.
    pub(crate) fn check_promise(
        &mut self,
        name: &str,
        request: &Request,
        report: &Proposal,
        at: Duration,
    ) -> Option<Finding> {
        let ballot = request.ballot;
        self.raise(Grant { ballot, verb: "promised", at });
        self.promised.entry(ballot).or_insert((report.clone(), at));

        // P1a: the acceptor must not promise a ballot below one that it had already granted.
        let promises = || format!("{name} promised {}", request.ballot_text());
        if let Some(earlier) = self.prepares[&ballot].filter(|earlier| earlier.ballot > ballot) {
            let message = format!("{}, although it had already {} ballot {}", promises(), earlier.verb, earlier.ballot);
            return Some(PROMISE_BELOW_PROMISE.finding(message).evidence([earlier.at, at]));
        }

        // The reported proposal must be one that the acceptor received and was allowed to accept.
        let reports = || format!("{} and reported {}", promises(), report_text(report));
        let last_accepted = self.accepted.range(..ballot).next_back();
        match self.accepts.get(&report.ballot).filter(|(_, state)| *state == report.state) {
            _ if *report == reported(None) => {}
            None => {
                let finding =
                    PROMISE_INVENTS_ACCEPT.finding(format!("{}, but it never received such an Accept", reports()));
                return Some(finding.evidence(last_accepted.map(|(_, at)| *at).into_iter().chain([at])));
            }
            Some((Some(earlier), _)) if earlier.ballot > report.ballot => {
                let message =
                    format!("{}, which arrived after it had {} ballot {}", reports(), earlier.verb, earlier.ballot);
                return Some(ACCEPT_BELOW_PROMISE.finding(message).evidence([earlier.at, at]));
            }
            Some(_) => {}
        }

        // TruePromise: the acceptor must not report an older proposal than the latest one it accepted below
        // this ballot.
        let (hidden, accepted_at) = last_accepted.filter(|(last, _)| **last > report.ballot)?;
        let message = format!("{}, although it had accepted ballot {hidden}", reports());
        Some(PROMISE_HIDES_ACCEPT.finding(message).evidence([*accepted_at, at]))
    }

    /// Checks a positive reply to an `Accept`, which the acceptor `name` sends at time `at`.
    pub(crate) fn check_acceptance(&mut self, name: &str, request: &Request, at: Duration) -> Option<Finding> {
        let ballot = request.ballot;
        self.raise(Grant { ballot, verb: "accepted", at });
        self.accepted.entry(ballot).or_insert(at);
        let accepts = || format!("{name} accepted {}", request.ballot_text());
        if let Some(earlier) = self.accepts[&ballot].0.filter(|earlier| earlier.ballot > ballot) {
            let message = format!("{}, although it had already {} ballot {}", accepts(), earlier.verb, earlier.ballot);
            return Some(ACCEPT_BELOW_PROMISE.finding(message).evidence([earlier.at, at]));
        }

        // If a promise for a higher ballot reported an older proposal than this one, then either that promise or this
        // acceptance is wrong, regardless of which handler ran first.
        let mut higher_promises = self.promised.range((Excluded(ballot), Unbounded));
        let (higher, (report, promised_at)) = higher_promises.find(|(_, (report, _))| report.ballot < ballot)?;
        let message =
            format!("{}, although its promise for ballot {higher} reported {}", accepts(), report_text(report));
        Some(PROMISE_HIDES_ACCEPT.finding(message).evidence([*promised_at, at]))
    }

    fn raise(&mut self, grant: Grant) {
        if self.highest.is_none_or(|highest| highest.ballot < grant.ballot) {
            self.highest = Some(grant);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The arrival of a request, or a positive reply to it. The first field is the request's round. The second field of
    /// `Promises` is the round of the reported proposal.
    enum Event {
        Prepare(u64),
        Accept(u64),
        Promises(u64, u64),
        Accepts(u64),
    }
    use Event::*;

    fn first_code(events: &[Event]) -> Option<&'static str> {
        let request = |round, proposed| Request { key: String::new(), ballot: Ballot::new(round, 0), proposed };
        let mut rules = AcceptorRules::default();
        let finding = events.iter().find_map(|event| {
            match *event {
                Prepare(round) => rules.note_arrival(&request(round, None)),
                Accept(round) => rules.note_arrival(&request(round, Some(None))),
                Promises(round, last) => {
                    let report = Proposal::new(Ballot::new(last, 0), None);
                    return rules.check_promise("S0", &request(round, None), &report, Duration::ZERO);
                }
                Accepts(round) => return rules.check_acceptance("S0", &request(round, Some(None)), Duration::ZERO),
            }
            None
        });
        finding.map(|finding| finding.definition().name())
    }

    #[test]
    fn replies_may_overtake_each_other_and_may_be_repeated() {
        assert_eq!(first_code(&[Accept(1), Prepare(2), Promises(2, 1), Accepts(1)]), None);
        assert_eq!(first_code(&[Prepare(1), Accept(2), Accepts(2), Promises(1, 0)]), None);
        assert_eq!(first_code(&[Accept(1), Accepts(1), Prepare(2), Promises(2, 1), Accept(1), Accepts(1)]), None);
    }

    #[test]
    fn replies_inconsistent_with_every_handler_order_are_reported() {
        for (events, code) in [
            ([Prepare(2), Promises(2, 0), Prepare(1), Promises(1, 0)], "promise-below-promise"),
            ([Accept(2), Accepts(2), Accept(1), Accepts(1)], "accept-below-promise"),
            ([Accept(1), Prepare(2), Accepts(1), Promises(2, 0)], "promise-hides-accept"),
            ([Accept(1), Prepare(2), Promises(2, 0), Accepts(1)], "promise-hides-accept"),
            ([Accept(1), Accepts(1), Prepare(3), Promises(3, 2)], "promise-invents-accept"),
        ] {
            assert_eq!(first_code(&events), Some(code));
        }
    }
}
