//! The `lab` command of a sample course, whose tests are in this folder. The tests in `mod.rs` run it.

mod mistakes;
mod tickets;
mod two_groups;

use tests::suites::Registry;

fn main() -> std::process::ExitCode {
    let tests = vec![&tickets::TEST, &mistakes::UNSYNCED_TICKETS, &two_groups::TEST, &mistakes::LOST_DISK];
    tests::cli::main_with(&Registry { parts: &[tickets::TEST.part, two_groups::TEST.part], tests })
}
