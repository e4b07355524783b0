//! The tests of part VKV. Students design the messages, so the tests see only the clerks' results and count requests.
//!
//! | file | contents |
//! |---|---|
//! | `traffic.rs` | the requests of each call, and the faults that hit clients' messages |
//! | `cluster.rs` | the servers of a run, and the check of the clients' history |
//! | `client.rs` | a student's clerk whose calls are recorded |
//! | `workload.rs` | clients that race to update keys, in the scripted tests and for the adversary |
//! | `graded.rs`, `steps.rs` | the tests |

mod client;
mod cluster;
pub(crate) mod graded;
pub(crate) mod steps;
mod traffic;
mod workload;

use grading::suites::Part;

const PART: Part = Part::named("vkv");
