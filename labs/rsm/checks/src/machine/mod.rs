//! The tests for part RSM. They supply the state machine for the student's `Rsm`, so they can observe every call to it.
//!
//! | file | contents |
//! |---|---|
//! | `ledger.rs` | what each machine has applied and each call has returned, and the rules for both |
//! | `counter.rs` | the machine, which reports to the ledger |
//! | `cluster.rs` | the servers of a run, and the calls to `submit` |
//! | `graded.rs`, `steps.rs` | the tests |

pub(crate) mod cluster;
mod counter;
pub(crate) mod graded;
mod ledger;
pub(crate) mod steps;

use grading::suites::Part;

const PART: Part = Part::named("rsm");
