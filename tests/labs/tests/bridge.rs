//! Runs the lab tests that cargo would miss, as with `cargo test 2A`; see `../bridge/src/lib.rs`. The manifests of
//! students' crates also use this file as a test program.
//!
//! Cargo runs test programs in the order of their names and stops at the first that fails, so this name is an early one.

fn main() -> std::process::ExitCode {
    labs_bridge::forward(env!("CARGO_PKG_NAME"))
}
