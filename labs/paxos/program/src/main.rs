//! Runs this workspace's Paxos store and Raft service under the same faults, and prints a performance comparison.
//!
//! `protocol.rs` hides the differences between the two stores, `trial.rs` simulates one run, and `table.rs` summarizes
//! the results. All times are virtual, so the results depend only on the seeds and the code, not on the machine.
//!
//! Boundary: measures performance without checking correctness. Uses the student's crates only through the
//! same API as the tests.

mod protocol;
mod table;
mod trial;

use std::io::{ErrorKind, Write};
use std::process::ExitCode;

use clap::Parser;

use self::protocol::Protocol;
use self::table::{Column, SECTIONS};

// Make any `HashMap` or `rand::rng()` in the student's code deterministic for a given seed.
labsim::interpose!();

/// Compare this workspace's Paxos store with its Raft service
#[derive(Parser)]
struct Options {
    /// Run each scenario with N seeds, starting at 0
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    seeds: u64,
}

fn main() -> ExitCode {
    let Err(error) = run(Options::parse().seeds) else { return ExitCode::SUCCESS };
    eprintln!("error: {error}");
    ExitCode::FAILURE
}

fn run(seeds: u64) -> Result<(), String> {
    let raft = measure(Protocol::Raft, seeds, None);
    let paxos = measure(Protocol::Paxos, seeds, raft.as_ref().ok())?;
    match std::io::stdout().write_all(table::render(seeds, &paxos, raft.as_ref().ok()).as_bytes()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => return Err(format!("cannot print the table: {error}")),
        _ => {}
    }
    match raft {
        Err(error) if error.contains("not implemented yet") => {
            eprintln!(
                "note: the Raft column is empty until you complete parts 2A to 3A; see labs/paxos/docs/results.md for \
                 reference results"
            );
            Ok(())
        }
        other => other.map(drop),
    }
}

/// Runs every scenario with every seed. Paxos has no leader, so its runs treat the leader from the corresponding `raft`
/// run as the leader.
fn measure(protocol: Protocol, seeds: u64, raft: Option<&Column>) -> Result<Column, String> {
    let mut column = Column::new();
    for (index, section) in SECTIONS.iter().enumerate() {
        let run = |seed: u64| {
            let leader = raft.map_or(0, |raft| raft[index][seed as usize].leader);
            trial::run(protocol, section.scenario, seed, leader).map_err(|error| {
                let advice = format!("run `cargo lab run {}` to test that implementation", protocol.part());
                format!("{protocol:?} failed with seed {seed} in \"{}\": {error}\n{advice}", section.title)
            })
        };
        column.push((0..seeds).map(run).collect::<Result<_, _>>()?);
    }
    Ok(column)
}
