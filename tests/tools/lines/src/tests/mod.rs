//! Tests the probes, the listener and the listings together, on small programs that `rustc` compiles directly.

mod folding;
mod generated;
mod origins;
mod page;
mod program;
mod truth;
