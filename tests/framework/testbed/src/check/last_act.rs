//! Lets a test say what a server last did about an expectation that it has missed.

use serde::{Deserialize, Serialize};

/// What the server of a finding last did on the matter that the test has checked. A report marks the code that did it.
///
/// A number is that of an RPC, as `lab why --call` takes it.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum LastAct {
    SentRequest(u64),
    HandledRequest(u64),
    HandledReply(u64),
    /// The server has sent no such request, so its last change of role or term is what counts.
    ChangedRole,
    ServedStart,
    ServedKill,
    ServedSnapshot,
    Restarted,
}
