//! Finds where the values of a turn come from. The terminal and the run page show the same answers.
//!
//! | File | Purpose |
//! |---|---|
//! | `steps.rs` | Arranges a turn's hits into calls and statements |
//! | `calls.rs` | Finds the calls in the source that may follow a hit |
//! | `links.rs` | Finds what one value depends on directly, and follows those links through a turn |
//! | `site.rs` | Finds the execution of an expression |
//! | `trail.rs` | Follows a value through calls, messages, channels and spawns, to the line that has computed it |
//! | `reads.rs` | Says where a value that a line reads comes from |
//! | `elements.rs` | Says which element of a collection a write is about |
//! | `used.rs` | Collects the values that some lines take from elsewhere |

mod calls;
pub(crate) mod elements;
mod links;
pub(crate) mod reads;
mod site;
pub(crate) mod steps;
mod trail;
pub(crate) mod used;
