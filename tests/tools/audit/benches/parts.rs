//! Benchmarks the CPU time and the number of simulator operations that each part's tests need per seed.
//!
//! `cargo bench -p course --bench parts` measures `cargo lab`, which is the build that students run. Arguments after
//! `--` select parts. Two environment variables select other binaries:
//!
//! | Variable | Binary |
//! |---|---|
//! | `LAB_PEER` | A second `lab` to compare against, such as one from an earlier release |
//! | `LAB_PROGRAM` | The `lab` to measure instead of `cargo lab` |
//!
//! The two binaries run alternately, so that temporary load on the machine affects both equally. Each reported time is
//! the median over all rounds. The CPU time is the sum of the times that the individual runs report, so it excludes
//! process startup.

use std::env;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde::Deserialize;

/// The lab parts to benchmark, each with the number of seeds that one measurement runs. That number is chosen to take
/// about a second, but is at least one.
const PARTS: [(&str, u64); 9] =
    [("2a", 40), ("2b", 15), ("2c", 2), ("2d", 6), ("3a", 1), ("3b", 1), ("4a", 1), ("4b", 3), ("4c", 1)];
const ROUNDS: usize = 5;

/// The CPU time and operation count of one run, from a line of `lab run --json`. The summary line has no `steps`.
#[derive(Deserialize)]
struct RunLine {
    cpu_us: u64,
    steps: Option<u64>,
}

/// The mean cost of running all tests of a lab part with one seed.
#[derive(Clone, Copy)]
struct Cost {
    cpu_ms: f64,
    steps: u64,
}

fn main() {
    let wanted: Vec<String> = env::args().skip(1).filter(|arg| !arg.starts_with("--")).collect();
    let [own, peer] = ["LAB_PROGRAM", "LAB_PEER"].map(program_named_by);
    print!("a seed of {:>10} {:>10}", "CPU ms", "steps");
    if peer.is_some() {
        print!(" {:>12} {:>12} {:>10}", "peer's ms", "peer's steps", "CPU ratio");
    }
    println!();
    for (part, seeds) in PARTS.into_iter().filter(|(part, _)| wanted.is_empty() || wanted.iter().any(|it| it == part)) {
        let (mut costs, mut peer_costs) = (Vec::new(), Vec::new());
        for _ in 0..ROUNDS {
            costs.push(measure(own.as_deref().map_or_else(cargo_lab, command_of), part, seeds));
            peer_costs.extend(peer.as_ref().map(|peer| measure(command_of(peer), part, seeds)));
        }
        let cpu_ms = |costs: &[Cost]| median(costs.iter().map(|cost| cost.cpu_ms));
        print!("{:9} {:10.1} {:10}", part.to_uppercase(), cpu_ms(&costs), costs[0].steps);
        if let Some(Cost { steps, .. }) = peer_costs.first() {
            let ratio = median(costs.iter().zip(&peer_costs).map(|(own, peer)| own.cpu_ms / peer.cpu_ms));
            print!(" {:12.1} {steps:12} {ratio:10.2}", cpu_ms(&peer_costs));
        }
        println!();
    }
}

/// Returns the program path in this environment variable, if set. A relative path starts at the workspace root.
fn program_named_by(variable: &str) -> Option<PathBuf> {
    env::var_os(variable).map(|path| workspace().join(path))
}

fn workspace() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

fn cargo_lab() -> Command {
    let mut command = Command::new(env!("CARGO"));
    command.args(["--quiet", "lab"]).current_dir(workspace());
    command
}

/// Returns a command that runs the `lab` binary `program` in the temporary folder. The binary refuses to run inside a
/// workspace that it was not built from.
fn command_of(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(env::temp_dir());
    command
}

fn measure(mut lab: Command, part: &str, seeds: u64) -> Cost {
    lab.args(["run", part, "--jobs", "1", "--json", "--seeds", &seeds.to_string()]).stdin(Stdio::null());
    let output = lab.output().unwrap_or_else(|error| panic!("{lab:?} cannot be started: {error}"));
    assert!(output.status.success(), "{lab:?} has failed: {}", String::from_utf8_lossy(&output.stderr));
    let (mut cpu_us, mut steps) = (0, 0);
    for line in serde_json::Deserializer::from_slice(&output.stdout).into_iter::<RunLine>() {
        let line = line.expect("`lab run --json` prints JSON");
        if let Some(of_run) = line.steps {
            cpu_us += line.cpu_us;
            steps += of_run;
        }
    }
    Cost { cpu_ms: cpu_us as f64 / 1000.0 / seeds as f64, steps: steps / seeds }
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
