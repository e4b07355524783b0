//! Finds where the values of a turn come from. The terminal and the run page show the same answers.
//!
//! | File | Purpose |
//! |---|---|
//! | `steps.rs` | Arranges a turn's hits into calls and statements |
//! | `links.rs` | Finds what one value depends on directly, and follows those links through a turn |
//! | `senders.rs` | Follows a value through messages, channels and spawns, to the line that has built it |
//! | `reads.rs` | Says where a value that a line reads comes from |
//! | `used.rs` | Collects the values that some lines take from elsewhere |

pub(crate) mod links;
pub(crate) mod reads;
mod senders;
pub(crate) mod steps;
pub(crate) mod used;
