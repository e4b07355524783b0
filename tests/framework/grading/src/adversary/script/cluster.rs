//! Starts the cluster described by a script's settings, and applies the script's limits to the programs under test.

use raft_config::{Extensions, Limits};
use scenario_file::{Part, Script, Setting};

use crate::harness::{Lab, ProgramSettings, RunArtifacts, Service, Setup};

/// The smallest `max_raft_state` for which the handout's limits on log size and snapshot count apply.
const USUAL_MAX_RAFT_STATE: u64 = 1000;

pub(crate) fn setup_of(script: &Script) -> Setup {
    let service = if script.has_service() {
        Service::KeyValue { max_raft_state: script.get(Setting::MaxRaftState).map(|bytes| bytes as usize) }
    } else {
        Service::Recorder { snapshot_every: script.get(Setting::SnapshotEvery) }
    };
    // Steps name servers by their numbers, so shrinking keeps all servers.
    let (servers, volatile) = (script.servers(), script.part() < Part::Persistence);
    Setup { service, volatile, ..Setup::reliable(servers).flexible(servers) }
}

/// Passes the script's limits to the programs under test, and starts the servers of `setup`.
pub(crate) fn launch(script: &Script, setup: &Setup, artifacts: RunArtifacts) -> Lab {
    let get = |setting| script.get(setting).map(|value| value as usize);
    let mut limits = Limits::default();
    for (setting, limit) in [
        (Setting::Window, &mut limits.window),
        (Setting::BatchBytes, &mut limits.batch_bytes),
        (Setting::PieceBytes, &mut limits.piece_bytes),
        (Setting::LogPercent, &mut limits.log_percent),
        (Setting::SnapshotsSkipped, &mut limits.snapshots_skipped),
        (Setting::CommandBytes, &mut limits.command_bytes),
        (Setting::UncommittedBytes, &mut limits.uncommitted_bytes),
    ] {
        *limit = get(setting).unwrap_or(*limit);
    }
    labsim::environment::set(limits);
    if get(Setting::PreVote).is_some() {
        labsim::environment::set(Extensions::real_cluster());
    }
    labsim::environment::set(ProgramSettings {
        batch_entries: get(Setting::BatchEntries).unwrap_or(1000),
        reads_by_index: get(Setting::ReadIndex).is_some(),
        sessions_max: get(Setting::Sessions),
        limits_log_size: limits.log_percent + limits.snapshots_skipped == 0
            && script.get(Setting::MaxRaftState).is_none_or(|bytes| bytes >= USUAL_MAX_RAFT_STATE),
        staggers_snapshots: get(Setting::StaggeredSnapshots).is_some(),
    });
    Lab::with_first_members(get(Setting::Members).unwrap_or(setup.servers).min(setup.servers), setup, artifacts)
}
