//! Defines the finding codes that this lab's tests report. `docs/rules.md` explains the corresponding rules.

use testbed::CodeDefinition as Code;

pub(crate) const REPLICAS_DIVERGE: Code = Code::safety(
    "replicas-diverge",
    "SameCommands",
    "The servers' machines now differ, so a client's result depends on which server is the leader.",
);
pub(crate) const COMMAND_APPLIED_TWICE: Code = Code::safety(
    "command-applied-twice",
    "SameCommands",
    "A command such as an increment changes the state each time that it is applied.",
);
pub(crate) const REPLICA_BEHIND: Code = Code::failure(
    "replica-behind",
    "SameCommands",
    "Any server may become the leader, so every machine must receive every committed command.",
);
pub(crate) const WRONG_RESULT: Code = Code::safety(
    "wrong-result",
    "OwnResult",
    "The caller believes that its command took effect, although the command may have been lost.",
);
pub(crate) const RESULT_LOST: Code =
    Code::failure("result-lost", "OwnResult", "The caller cannot tell whether its command took effect.");
pub(crate) const SUBMIT_NEVER_RETURNS: Code = Code::failure(
    "submit-never-returns",
    "SubmitReturns",
    "A client without its own timeout is stuck here and never tries another server.",
);
pub(crate) const NO_SUBMIT_SUCCEEDS: Code = Code::failure(
    "no-submit-succeeds",
    "SubmitReturns",
    "The service is unavailable even though a majority of the servers can communicate.",
);
pub(crate) const WRONG_STATE_RESTORED: Code = Code::safety(
    "wrong-state-restored",
    "TrueSnapshot",
    "A server that restores this snapshot may miss commands or apply them twice.",
);
pub(crate) const STORE_NOT_LINEARIZABLE: Code =
    Code::safety("store-not-linearizable", "OneStore", "A client received an incorrect result.");
pub(crate) const APPLIED_PUT_DENIED: Code = Code::safety(
    "applied-put-denied",
    "FirstAttempt",
    "A caller that is told its put failed may apply the same change twice.",
);
pub(crate) const MAYBE_WITHOUT_RETRY: Code = Code::failure(
    "maybe-without-retry",
    "FirstAttempt",
    "`Maybe` leaves the caller to find out the outcome, so it is only for puts whose outcome the clerk cannot learn.",
);
pub(crate) const CLERK_NEVER_RETURNS: Code = Code::failure(
    "clerk-never-returns",
    "ClerkReturns",
    "The client is blocked even though it can reach a majority of the servers.",
);
pub(crate) const CLERK_TOO_SLOW: Code =
    Code::failure("clerk-too-slow", "ClerkReturns", "A call should take only as long as a majority needs to reply.");
