//! The tests for part VKV. Students design their own messages, so the tests only check the clerks' results
//! and count requests.
//!
//! | File | Contents |
//! |---|---|
//! | `traffic.rs` | request counting and fault injection for client messages |
//! | `cluster.rs` | the servers and the linearizability check |
//! | `client.rs` | a student's clerk whose calls are recorded |
//! | `workload.rs` | clients that race to update keys, for the scripted tests and the adversary |
//! | `graded.rs`, `steps.rs` | the tests |

pub(crate) mod client;
pub(crate) mod cluster;
pub(crate) mod graded;
pub(crate) mod steps;
mod traffic;
mod workload;

use grading::suites::Part;

const PART: Part = Part::named("vkv");
