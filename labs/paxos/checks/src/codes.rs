//! Declares the codes that the tests of Paxos report. `docs/rules.md` explains their rules.

use testbed::CodeDefinition as Code;

pub(crate) const ACCEPT_BELOW_PROMISE: Code =
    Code::safety("accept-below-promise", "P1a", "A state can be chosen that the higher ballot knows nothing of.");
pub(crate) const PROMISE_BELOW_PROMISE: Code = Code::failure(
    "promise-below-promise",
    "P1a",
    "The acceptor cannot take the lower ballot without breaking its word.",
);
pub(crate) const PROMISE_HIDES_ACCEPT: Code =
    Code::safety("promise-hides-accept", "TruePromise", "The proposer may overwrite a state that is chosen.");
pub(crate) const PROMISE_INVENTS_ACCEPT: Code =
    Code::safety("promise-invents-accept", "TruePromise", "The proposer may prefer this report to a chosen state.");
pub(crate) const TWO_STATES: Code =
    Code::safety("two-states", "OneState", "A later proposer cannot tell which of the two states is the newer.");
pub(crate) const TOO_FEW_PROMISES: Code =
    Code::safety("too-few-promises", "P2c", "The other acceptors may have chosen a state that this proposal undoes.");
pub(crate) const WRONG_PROPOSAL: Code = Code::safety(
    "wrong-proposal",
    "P2c",
    "The state with the highest ballot may be chosen, and all later proposals have to descend from it (P2b).",
);
pub(crate) const ANSWER_NOT_CHOSEN: Code =
    Code::safety("answer-not-chosen", "Chosen", "The next call may ask another majority, and contradict this answer.");
pub(crate) const DENIED_PUT: Code =
    Code::safety("denied-put", "PutInDoubt", "A caller that believes the refusal makes its change a second time.");
pub(crate) const PUT_CLAIMED_TWICE: Code =
    Code::safety("put-claimed-twice", "PutInDoubt", "Two callers both believe that they have won one version.");
pub(crate) const GROUNDLESS_MAYBE: Code =
    Code::failure("groundless-maybe", "PutInDoubt", "The caller has to find out what the clerk already knew.");
pub(crate) const UNKNOWN_MESSAGE: Code =
    Code::failure("unknown-message", "Replies", "The tests can judge only the given messages.");
pub(crate) const UNEXPECTED_REPLY: Code =
    Code::failure("unexpected-reply", "Replies", "A proposer needs the right reply to make progress.");
pub(crate) const UNEXPECTED_ANSWER: Code =
    Code::failure("unexpected-answer", "Replies", "The caller relies on the answers that the interface describes.");
pub(crate) const NO_CALL_RETURNS: Code =
    Code::failure("no-call-returns", "Termination", "The store is unavailable, although a majority works.");
