//! Generates random faults around the time of a known violation, to make that violation cause harm.
//!
//! Raft is safe because any two majorities share a server, which remembers its vote and its entries. A violation
//! usually means that a server has forgotten one of these, or that a leader has wrongly counted a server toward a
//! majority. The faults force the cluster to rely on that server. Shortly before the violation, a partition creates a
//! bare majority that includes the server. Just after the violation, the server may crash, and a second partition
//! creates another majority that shares only one server with the first. The new majority then elects a leader, and the
//! test submits commands to it.

use labsim::shared_sort;
use labsim::time::Duration;
use scenario_file::{Action, Event, Link, Moment, Part, Repeat, Script, Step, Target};

use super::rng::Rng;
use crate::check::Finding;
use crate::harness::{Service, Setup, for_election_timeout};

/// How long the second partition lasts, in milliseconds. It leaves time for two elections.
const PARTITION_MS: u64 = 1120;
/// The interval at which the second partition is reapplied, in milliseconds. The test keeps running, and may repair the
/// links at any time.
const RENEW_MS: u64 = 70;
/// How often the servers are offered a command during the second partition, in milliseconds.
const COMMAND_MS: u64 = 280;

/// Returns fault steps to add to the run in which `violation` occurred. `setup` and `part` describe that run, and
/// `attempt` seeds the random choices. `election_timeout` is the longest timeout that the tested program declares. It
/// is a parameter because the grader calls this function in a process that links the skeleton instead.
///
/// Returns `None` if the violation is not about a server of the test's main group.
pub fn aimed_faults(
    violation: &Finding,
    setup: &Setup,
    part: Part,
    election_timeout: Duration,
    attempt: u64,
) -> Option<Script> {
    let server = |number: Option<u32>| number.map(|number| number as usize).filter(|number| *number < setup.servers);
    let culprit = server(violation.node).filter(|_| violation.group.is_none())?;
    let (mut rng, mut script) = (Rng::of_run(attempt), Script::default());
    let mut add = |after: Duration, actions: Vec<Action>| {
        let moment = Moment { subject: Target::All, event: Event::Any, after, times: 1 };
        script.steps.push(Step::On(Repeat::Once, moment, actions));
    };
    let partition = |side: &[usize]| Action::Partition(side.iter().copied().map(Target::Server).collect());

    // The first majority contains the culprit, and usually also the other server that the violation names.
    let mut servers = Vec::from_iter(0..setup.servers);
    rng.shuffle(&mut servers);
    let peer = server(violation.peer).filter(|_| rng.chance(0.7));
    shared_sort::by_key(&mut servers, |server| (*server != culprit, Some(*server) != peer));
    // During a membership change, a set of any size may be a majority of the current members.
    let (majority, is_any_size) = (setup.servers / 2 + 1, rng.chance(if part == Part::Membership { 0.8 } else { 0.1 }));
    let (first, others) = servers.split_at(if is_any_size { rng.count(1, majority) } else { majority });
    let at = Duration::from_micros(violation.at.as_micros() as u64);
    let before = at.saturating_sub(some_time(&mut rng, &[2, 10, 40, 150, 500, 1500]));
    match rng.count(0, 4) {
        0 | 1 => add(before, vec![partition(first)]),
        // Cut only outgoing links: the culprit still receives replies, but the others do not learn what it does.
        2 => add(
            before,
            vec![Action::Cut(Link {
                from: Target::Server(culprit),
                to: Target::All,
                is_two_way: false,
                duration: None,
            })],
        ),
        _ => {}
    }

    let shared = if rng.chance(0.5) { culprit } else { rng.one_of(first) };
    let mut second = [others, &[shared]].concat();
    // With an even number of servers, two majorities must share two servers, so add another one.
    let spare = first.iter().filter(|server| **server != shared);
    second.extend(spare.take(if is_any_size { 0 } else { majority.saturating_sub(second.len()) }));
    let second = partition(if is_any_size && rng.chance(0.5) { first } else { &second });
    let after = at + some_time(&mut rng, &[0, 0, 2, 10, 40, 150]);
    let mut faults = vec![second.clone()];
    if !setup.volatile && rng.chance(0.6) {
        let victim = if rng.chance(0.7) { Target::Server(culprit) } else { Target::All };
        faults.push(Action::Crash(victim, Some(Duration::from_millis(1))));
    }
    add(after, faults);
    for ms in (1..=PARTITION_MS / RENEW_MS).map(|nth| nth * RENEW_MS) {
        let calls = match setup.service {
            Service::Recorder { .. } => Action::Give { to: Target::All, count: 1, bytes: None },
            Service::KeyValue { .. } => Action::Read(Some(Target::Server(shared))),
        };
        let calls = (part != Part::Elections && ms.is_multiple_of(COMMAND_MS)).then_some(calls);
        let actions = [second.clone()].into_iter().chain(calls);
        add(after + Duration::from_millis(for_election_timeout(election_timeout, ms)), actions.collect());
    }
    Some(script)
}

/// Picks a random limit from `limits_ms`, and returns a random nonzero duration up to that limit.
fn some_time(rng: &mut Rng, limits_ms: &[u64]) -> Duration {
    let limit_ms = rng.one_of(limits_ms);
    Duration::from_micros(1 + rng.from(0, 1000 * limit_ms))
}

#[cfg(test)]
mod tests {
    use raft_interface::ServerId;

    use super::*;
    use crate::check::Code;

    #[test]
    fn the_faults_last_by_the_given_timeout_and_not_by_that_of_the_linked_program() {
        let violation = Finding::of(Code::SecondVote, ServerId(1), Duration::from_secs(1));
        let last_fault = |timeout_ms| {
            let timeout = Duration::from_millis(timeout_ms);
            let script = aimed_faults(&violation, &Setup::reliable(3), Part::Elections, timeout, 0).unwrap();
            let Some(Step::On(_, moment, _)) = script.steps.last() else { panic!("{script}") };
            moment.after
        };
        assert_eq!(last_fault(1000) - last_fault(500), Duration::from_millis(PARTITION_MS));
    }
}
