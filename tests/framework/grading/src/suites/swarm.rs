//! Lists the swarm tests, which generate and run a script for each seed, and creates tests from scenario files.

use scenario_file::{Action, Event, Moment, Part as ScriptPart, Script};

use super::{LabTest, PART_2A, PART_2B, PART_2C, PART_2D, PART_2E, PART_3A, PART_3B, Part, Service, Setup};
use super::{compiled_tests, test};
use crate::adversary::{generate, script};
use crate::harness::Lab;
use crate::watch::Goal;

/// The name of the swarm test that runs the key-value service during changes of membership.
const SERVICE_2E: &str = "swarm_service_2e";

/// A swarm test plays a script that it generates from the seed. A script may partition the network, cut links, pause
/// servers, stall threads, and lose, hold, delay or duplicate messages. From part 2C on, it may also crash servers. Run
/// `cargo lab scenario TEST --seed N` to print the script of one seed.
macro_rules! swarm {
    ($part:ident, $name:expr, $title:literal) => {
        test($part, $name, Setup { drawn: Some(|seed| setup($part, $name, seed)), ..Setup::reliable(5) }, play)
            .shows($title)
            .must_see(&[Goal::LeaderDeposed])
    };
}

/// The swarm tests. Each lab part has one, and part 2E has a second one with the key-value service.
pub(super) const TESTS: &[LabTest] = &[
    swarm!(PART_2A, "swarm_2a", "elections under random faults"),
    swarm!(PART_2B, "swarm_2b", "log replication under random faults, with very small batches"),
    swarm!(PART_2C, "swarm_2c", "persistence under random faults, including crashes"),
    swarm!(PART_2D, "swarm_2d", "frequent snapshots (up to one per entry) under random faults"),
    swarm!(PART_2E, "swarm_2e", "membership changes under random faults"),
    swarm!(PART_2E, SERVICE_2E, "the key-value service during membership changes"),
    swarm!(PART_3A, "swarm_3a", "clients under random faults, with a low session limit"),
    swarm!(PART_3B, "swarm_3b", "clients and snapshots under random faults"),
];

fn script_of(part: Part, name: &str, seed: u64) -> Option<Script> {
    Some(generate(ScriptPart::named(part.name)?, name == SERVICE_2E, seed))
}

fn setup(part: Part, name: &str, seed: u64) -> Setup {
    script::setup_of(&script_of(part, name, seed).expect("each swarm test has a part"))
}

/// Plays the script for which [`LabTest::lab`] has started the cluster.
fn play(lab: &Lab) {
    script::play(lab, &labsim::environment::get().expect("`LabTest::lab` has started this cluster for a script"));
}

impl LabTest {
    /// Returns the script that this test plays under `seed`, if it is a swarm test.
    #[doc(hidden)]
    pub fn generated_script(&self, seed: u64) -> Option<Script> {
        TESTS.iter().any(|swarm| swarm.name == self.name).then(|| script_of(self.part, self.name, seed))?
    }

    /// Returns the test that plays a scenario file: `named`, if the file names a test, or else a new test called
    /// `scenario`. Pass the script to that test's [`play`](Self::play).
    ///
    /// # Errors
    ///
    /// If the file has a step that does not fit the test.
    #[doc(hidden)]
    pub fn of_script(script: &Script, named: Option<&'static Self>) -> Result<&'static Self, String> {
        let Some((name, test)) = script.test.as_ref().zip(named) else {
            let own = compiled_tests().map(|test| test.part).find(|part| part.name == script.part().name());
            let test = test(own.expect("each part has tests"), "scenario", script::setup_of(script), play);
            return Ok(Box::leak(Box::new(test.shows("the statements in a scenario file"))));
        };
        let (setup, part) = (test.setup.under(script.seed.unwrap_or(0)), ScriptPart::named(test.part.name));
        let has_service = matches!(setup.service, Service::KeyValue { .. });
        for (step, line) in script.steps.iter().zip(&script.lines) {
            let misfit = |action: &Action| match action {
                Action::Crash(..) if setup.volatile => {
                    Some("does not require persistence, so servers cannot crash; use `isolate`")
                }
                Action::Stall(..) if has_service => {
                    Some("runs the key-value service, which cannot be stalled; use `pause`")
                }
                Action::Give { .. } if has_service => Some("gets its commands from clients; use `write` or `read`"),
                Action::Read(_) | Action::Write(_) if !has_service => Some("has no key-value service; use `give`"),
                Action::Members(..) if part != Some(ScriptPart::Membership) => {
                    Some("does not support membership changes; use a 2e test")
                }
                _ => None,
            };
            let is_hidden =
                |moment: &&Moment| matches!(moment.event, Event::Change(change) if change.needs_own_service());
            let hidden = step.moment().filter(is_hidden).filter(|_| has_service);
            let hidden =
                hidden.map(|_| "cannot observe this event inside the key-value service; use `commits` or `writes`");
            if let Some(misfit) = hidden.or_else(|| step.actions().iter().find_map(misfit)) {
                return Err(format!("line {line}: the test {name} {misfit}"));
            }
            if let Some(server) =
                step.highest_server().filter(|server| *server >= setup.servers && script.seed.is_some())
            {
                return Err(format!(
                    "line {line}: there is no S{server}: with this seed, {name} has {} servers",
                    setup.servers
                ));
            }
        }
        Ok(test)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn scripts(test: &LabTest) -> impl Iterator<Item = Script> {
        (0..200).map(|seed| test.generated_script(seed).expect("it is a swarm test"))
    }

    /// Parsing also checks that each script uses only the steps and settings that its part allows.
    #[test]
    fn a_generated_script_is_a_scenario_file_of_its_own_part() {
        assert_are_scenario_files(10);
    }

    #[test]
    #[ignore = "takes several seconds"]
    fn every_generated_script_is_a_scenario_file_of_its_own_part() {
        assert_are_scenario_files(usize::MAX);
    }

    fn assert_are_scenario_files(seeds: usize) {
        for test in TESTS {
            for script in scripts(test).take(seeds) {
                let mut read: Script = script.to_string().parse().unwrap_or_else(|error| panic!("{error}\n{script}"));
                read.lines.clear();
                assert_eq!(read, script);
                assert_eq!(script.part().name(), test.part.name);
                assert_eq!(script.has_service(), test.name == SERVICE_2E || test.part.name.starts_with('3'));
                assert!(!script.actions().any(|action| matches!(action, Action::Drift(..))));
            }
        }
    }

    #[test]
    fn the_seeds_reach_each_limit_moment_and_action() {
        let lines: BTreeSet<String> = TESTS
            .iter()
            .flat_map(scripts)
            .flat_map(|script| Vec::from_iter(script.to_string().lines().map(String::from)))
            .collect();
        let smallest = "servers 2, servers 4, members 1, batch-entries 1, batch-bytes 1, window 1, snapshot-every 1, \
                        piece-bytes 1, sessions 1, max-raft-state 1, uncommitted-bytes 1, command-bytes 32";
        smallest.split(", ").for_each(|line| assert!(lines.contains(line), "{line}"));
        let moments = "sends, receives, replies to, syncs, becomes leader, commits, changes its configuration";
        for moment in moments.split(", ") {
            for action in ["crash", "pause", "isolate", "hold", "stall", "depose"] {
                let has_both = |line: &String| line.contains(moment) && line.contains(&format!(": {action}"));
                assert!(lines.iter().any(has_both), "{moment}: {action}");
            }
        }
        let texts = "release, : duplicate, : drop, 12 commands, 150 commands, 300000 bytes, read at, sync 10ms, \
                     stall some threads, its applied index changes, cut between, syncs twice, InstallSnapshot twice";
        for text in texts.split(", ") {
            assert!(lines.iter().any(|line| line.contains(text)), "{text}");
        }
    }
}
