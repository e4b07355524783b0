//! Runs the tests that a command such as `cargo test 2A` would otherwise miss (see `../bridge/src/lib.rs`). Each
//! student crate also declares this file as a test target.

fn main() -> std::process::ExitCode {
    labs_bridge::forward(env!("CARGO_PKG_NAME"))
}
