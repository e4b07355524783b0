//! Stops a run in gdb or lldb, at a moment that its report describes.
//!
//! `lab debug` first records the run and lists its moments: each lock that is taken, and each event. `stops.rs` selects
//! the moments of the story. `launch.rs` builds an unoptimized program, and starts a debugger with the scripts in this
//! folder. To reach a stop, they replay the run up to that moment, at which `moments.rs` calls an empty function.

pub(crate) mod launch;
pub(crate) mod moments;
pub(crate) mod stops;
