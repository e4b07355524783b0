//! Defines the finding codes that the Paxos tests report. `docs/rules.md` explains the corresponding rules.

use testbed::CodeDefinition as Code;

pub(crate) const ACCEPT_BELOW_PROMISE: Code = Code::safety(
    "accept-below-promise",
    "P1a",
    "A state could be chosen without the proposer of the higher ballot learning about it.",
);
pub(crate) const PROMISE_BELOW_PROMISE: Code = Code::failure(
    "promise-below-promise",
    "P1a",
    "The acceptor cannot accept the lower ballot without breaking its earlier promise.",
);
pub(crate) const PROMISE_HIDES_ACCEPT: Code = Code::safety(
    "promise-hides-accept",
    "TruePromise",
    "The proposer may overwrite a state that has already been chosen.",
);
pub(crate) const PROMISE_INVENTS_ACCEPT: Code = Code::safety(
    "promise-invents-accept",
    "TruePromise",
    "The proposer may build on the falsely reported state instead of the chosen one.",
);
pub(crate) const TWO_STATES: Code =
    Code::safety("two-states", "OneState", "A later proposer cannot tell which of the two states is newer.");
pub(crate) const TOO_FEW_PROMISES: Code =
    Code::safety("too-few-promises", "P2c", "The other acceptors may have chosen a state that this proposal undoes.");
pub(crate) const WRONG_PROPOSAL: Code = Code::safety(
    "wrong-proposal",
    "P2c",
    "The state with the highest ballot may already be chosen, so all later proposals must build on it (P2b).",
);
pub(crate) const ANSWER_NOT_CHOSEN: Code = Code::safety(
    "answer-not-chosen",
    "Chosen",
    "The next call may reach a different majority and contradict this result.",
);
pub(crate) const DENIED_PUT: Code =
    Code::safety("denied-put", "PutInDoubt", "A caller that is told its put failed may apply the same change twice.");
pub(crate) const PUT_CLAIMED_TWICE: Code = Code::safety(
    "put-claimed-twice",
    "PutInDoubt",
    "Two callers each believe that their put succeeded at the same version.",
);
pub(crate) const GROUNDLESS_MAYBE: Code = Code::failure(
    "groundless-maybe",
    "PutInDoubt",
    "`Maybe` leaves the caller to find out the outcome, so it is only for puts whose outcome the clerk cannot learn.",
);
pub(crate) const UNKNOWN_MESSAGE: Code =
    Code::failure("unknown-message", "Replies", "The tests can check only the provided message types.");
pub(crate) const UNEXPECTED_REPLY: Code =
    Code::failure("unexpected-reply", "Replies", "A proposer needs the right reply to make progress.");
pub(crate) const UNEXPECTED_ANSWER: Code =
    Code::failure("unexpected-answer", "Replies", "Callers rely on the results that the interface specifies.");
pub(crate) const NO_CALL_RETURNS: Code = Code::failure(
    "no-call-returns",
    "Termination",
    "The store is unavailable even though a majority of the acceptors are reachable.",
);
