//! Explains failures in which Raft delivered commands to a service out of order, or two servers applied different
//! commands at the same index.

use super::failed_run::{Event, entry_fact};
use super::{FailedRun, STEPS_MAX, Story};
use crate::events::RaftEvent::{Applied, Apply, Boot, Commit, Crash, Installed, Restart};

/// Explains a wrongly applied command. It shows two different commands at one index, or else what the service received
/// last.
pub(super) fn received(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let command =
        |event: Event<'_>| if let Apply { index, digest, .. } = event.what { Some((index, digest)) } else { None };
    let both = failed.last(server, is!(Apply { .. })).and_then(|last| {
        let (index, digest) = command(last)?;
        let differs = |other: &Event<'_>| command(other).is_some_and(|other| other.0 == index && other.1 != digest);
        Some([failed.before.iter().find(differs)?, last])
    });
    let Some(both) = both else {
        let own = failed.events_of(server).rev().filter(is!(Apply { .. } | Installed { .. } | Crash | Restart));
        return Some(failed.story(own.take(STEPS_MAX - 1).map(|event| failed.described(event))));
    };
    let fact = |event: Event<'_>| {
        let (server, Apply { index, command, .. }) = (event.node?, &event.what) else { return None };
        Some(entry_fact(event, server, *index, format!("{server} executes {command}")))
    };
    let arrivals = both.map(|apply| {
        let (index, _) = command(apply)?;
        failed.last_before(apply.node?, apply, |event| event.arrived().is_some_and(|it| it.indexes().contains(&index)))
    });
    Some(Story {
        facts: both.into_iter().filter_map(fact).collect(),
        ..failed.story(arrivals.into_iter().flatten().chain(both).map(|event| failed.described(event)))
    })
}

/// Explains a mismatch of applied and committed entries. It shows the entry, and the server's last commit and apply
/// events since it started.
pub(super) fn not_as_committed(failed: &FailedRun<'_>) -> Option<Story> {
    let server = failed.server()?;
    let index = failed.finding.index.unwrap_or(failed.now(server)?.applied);
    let started = failed.last(server, is!(Boot(_)))?.number;
    let steps = [
        failed.described_last(server, is!(Commit { .. })),
        failed.described_last(server, is!(Applied { .. })),
        failed.described_last(server, is!(Apply { .. })),
        failed.stored(server, index, failed.end),
    ];
    Some(failed.story(steps.map(|step| step.filter(|step| step.event > started))))
}

#[cfg(test)]
mod tests {
    use crate::Story;
    use crate::events::testing::Written;
    use grading::check::{Kind, Violation};

    fn story(applied: &[(u32, u64, &'static str)]) -> Story {
        let mut written = Written::default();
        (0..3).for_each(|server| _ = written.boots(server, 1, 0));
        for (server, index, command) in applied {
            let digest = ("digest", (command.len() as u64).into());
            written.add(*server, "apply", 0, &[("index", (*index).into()), ("command", (*command).into()), digest]);
        }
        written.add(1, "violation", 0, &[]);
        Story::of(&written.record(), 3, Some(&Violation::new(Kind::Safety, "ApplyOrder", "S1 applied index 4")))
    }

    #[test]
    fn two_commands_at_one_index_contradict_each_other_2b() {
        let both = story(&[(0, 1, "x"), (1, 1, "longer")]);
        assert_eq!(
            both.facts.iter().map(|fact| &*fact.text).collect::<Vec<_>>(),
            ["S0 executes x", "S1 executes longer"]
        );
        let alone = story(&[(0, 1, "x"), (1, 1, "x"), (1, 2, "y")]);
        assert_eq!(alone.facts, []);
        assert_eq!(
            alone.steps.iter().map(|step| &*step.text).collect::<Vec<_>>(),
            ["S1's service executes entry 1: x", "S1's service executes entry 2: y", "S1 applied index 4"]
        );
    }
}
