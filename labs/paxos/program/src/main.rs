//! Runs the Paxos store and the Raft service of this workspace under the same faults, and prints what each costs.
//!
//! `protocol.rs` hides the differences between the two stores, `trial.rs` simulates one run, and `table.rs` sums the runs
//! up. All times are virtual, so the table depends on the seeds and on the code, and not on the machine.
//!
//! Boundary: measures, and judges no answer. Uses only what the tests use of a student's crates.

mod protocol;
mod table;
mod trial;

use std::io::{ErrorKind, Write};
use std::process::ExitCode;

use clap::Parser;

use self::protocol::Protocol;
use self::table::{Column, SECTIONS};

// A student's HashMap and `rand::rng()` obey the seed too.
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

/// Runs all scenarios under all seeds. Paxos takes for its leader the server that has led in the same run of `raft`.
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
