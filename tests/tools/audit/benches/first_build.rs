//! Benchmarks how long a student waits for the first result in a new workspace: the first build and one test.
//!
//! `cargo bench -p course --bench first_build` creates a starter and runs `cargo lab run initial_election_2a` in it
//! with an empty target folder. Dependencies are downloaded before timing starts. To compare with another clone, such
//! as an earlier release, set `LAB_PEER_WORKSPACE` to its path. The two starters are then measured alternately. Each
//! reported time is a median.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;
use std::{env, fs};

const ROUNDS: usize = 3;

fn main() {
    let own = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let peer = env::var_os("LAB_PEER_WORKSPACE").map(|peer| own.join(peer));
    let rounds = env::var("LAB_ROUNDS").map_or(ROUNDS, |rounds| rounds.parse().expect("LAB_ROUNDS is a number"));
    let (mut own_times, mut peer_times) = (Vec::new(), Vec::new());
    for _ in 0..rounds {
        own_times.push(measure(&own));
        peer_times.extend(peer.as_deref().map(measure));
    }
    let [wall, cpu] = medians(&own_times);
    println!("from a new starter to the first result: {wall:.0} s, and {cpu:.0} s of CPU time");
    if peer.is_some() {
        let [peer_wall, peer_cpu] = medians(&peer_times);
        let (wall_ratio, cpu_ratio) = (wall / peer_wall, cpu / peer_cpu);
        println!(
            "the peer: {peer_wall:.0} s, and {peer_cpu:.0} s of CPU time; ratios {wall_ratio:.2} and {cpu_ratio:.2}"
        );
    }
}

/// Measures the first build and test in a new student workspace, made from `workspace`. Returns wall and CPU seconds.
fn measure(workspace: &Path) -> [f64; 2] {
    let starter = env::temp_dir().join(format!("raftlab-first-build-{}", std::process::id()));
    let made = cargo(workspace).args(["lab", "starter"]).arg(&starter).output().expect("cargo starts");
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    assert!(cargo(&starter).arg("fetch").status().expect("cargo starts").success());

    let (begun, cpu_before) = (Instant::now(), cpu_seconds_of_children());
    let run =
        cargo(&starter).args(["lab", "run", "initial_election_2a", "--seeds", "1"]).output().expect("cargo starts");
    let times = [begun.elapsed().as_secs_f64(), cpu_seconds_of_children() - cpu_before];
    let has_result = String::from_utf8_lossy(&run.stdout).contains("not implemented yet");
    assert!(has_result, "{}", String::from_utf8_lossy(&run.stderr));
    fs::remove_dir_all(starter).expect("the starter can be removed");
    times
}

fn cargo(folder: &Path) -> Command {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.arg("--quiet").current_dir(folder).env_remove("CARGO_TARGET_DIR");
    cargo
}

/// Returns the CPU seconds of ended child processes (`cutime` and `cstime` in proc(5)), or NaN without `/proc`.
fn cpu_seconds_of_children() -> f64 {
    const TICKS_PER_SECOND: f64 = 100.0;
    let Ok(stat) = fs::read_to_string("/proc/self/stat") else { return f64::NAN };
    // `cutime` and `cstime` are fields 16 and 17. The first field after the program's name is field 3.
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    fields.skip(13).take(2).map(|ticks| ticks.parse().unwrap_or(f64::NAN)).sum::<f64>() / TICKS_PER_SECOND
}

fn medians(rounds: &[[f64; 2]]) -> [f64; 2] {
    [0, 1].map(|column| {
        let mut values: Vec<f64> = rounds.iter().map(|round| round[column]).collect();
        values.sort_by(f64::total_cmp);
        values[values.len() / 2]
    })
}
