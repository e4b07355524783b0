//! Tests the probes, the listener and the listings together, on small programs that `rustc` compiles directly.

mod absences;
mod folding;
mod generated;
mod generated_trails;
mod origins;
mod page;
mod program;
mod replays;
mod truth;
