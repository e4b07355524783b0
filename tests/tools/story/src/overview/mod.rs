//! Describes aspects of a run that do not depend on which rule it violated.
//!
//! | File | Topic |
//! |---|---|
//! | `needed_faults.rs` | The crashes, restarts, snapshots and lost replies that a failure depends on |
//! | `needed_stalls.rs` | The stalls and pauses that a failure depends on |
//! | `restarts.rs` | The restart between two lines of one server in a story |
//! | `fault_summary.rs` | Summaries of machine and network faults |
//! | `server_table.rs` | The table of server states |
//! | `highlights.rs` | Notable events in a passing run |
//! | `run_divergence.rs` | The point at which two runs diverge |
//! | `diagram_labels.rs` | Labels for the diagram on a run's HTML page |

pub(crate) mod diagram_labels;
pub(crate) mod fault_summary;
pub(crate) mod highlights;
pub(crate) mod needed_faults;
mod needed_stalls;
mod page_links;
pub(crate) mod restarts;
pub(crate) mod run_divergence;
pub(crate) mod server_table;
