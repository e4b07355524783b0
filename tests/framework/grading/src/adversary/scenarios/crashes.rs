//! Builds the adversary's fault scenarios in which individual servers or the whole cluster crash.

use super::super::director::{Director, LEADER_LIMIT_MS, NEXT_LIMIT_MS};
use super::super::rng::Rng;
use super::super::scenario::{Scenario, ScenarioContext};
use super::super::triggers::{FaultAction, Moment, Trigger, without_crash};

/// Builds a scenario in which all servers crash, and all or all but one restart. Committed commands must survive on
/// disk.
pub(super) fn all_crash(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    struct Round {
        commands: usize,
        after: u64,
        /// How long all servers stay crashed, in milliseconds.
        down: u64,
        /// If `Some`, one server stays down when the others restart, and this random number selects which one.
        but: Option<usize>,
        next: usize,
        rest: u64,
    }
    let count = rng.count(1, 2);
    let round = |_| Round {
        commands: context.commands(rng, 1, 12),
        after: rng.from(1, 200),
        down: rng.from(1, 20),
        but: rng.chance(0.6).then(|| rng.count(0, context.servers)),
        next: context.commands(rng, 0, 5),
        rest: rng.from(10, 150),
    };
    let rounds: Vec<_> = (0..count).map(round).collect();

    let told = rounds.iter().map(|Round { commands, after, down, but, next, rest }| {
        let but = if but.is_some() { "all but one" } else { "all" };
        format!(
            "{commands} commands, wait {after} ms, crash all for {down} ms, restart {but}, {next} commands, wait \
             {rest} ms"
        )
    });
    Scenario::new(told.collect::<Vec<_>>().join("; then "), move |director, _l1| {
        for round in &rounds {
            let leader = director.leader_after(0, LEADER_LIMIT_MS)?;
            director.give(leader.server, round.commands);
            director.pass(round.after);
            director.lab.crash_all();
            director.pass(round.down);
            let away = round.but.map(|which| director.other(&[], which));
            let back = (0..director.lab.count()).filter(|server| Some(*server) != away);
            back.for_each(|server| director.restart(server));
            let leader = director.leader_after(leader.term, NEXT_LIMIT_MS)?;
            director.give(leader.server, round.next);
            director.pass(round.rest);
            away.into_iter().for_each(|away| director.restart(away));
        }
        Some(())
    })
}

/// Builds a scenario that commits a 100 kB command, a thousand times the usual size, and then crashes and restarts all
/// servers. It exposes a server that cannot read its disk again because it stores lengths in too few bits, or saves
/// only what fits a buffer (rule `Persistent`).
pub(super) fn large_command(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    const BYTES: usize = 100_000;

    let more = context.commands(rng, 0, 3);
    let after = rng.from(20, 100);
    let down = rng.from(1, 20);
    let next = context.commands(rng, 1, 3);
    let rest = rng.from(20, 100);

    let text = format!(
        "a {BYTES}-byte command and {more} more, wait {after} ms, crash all for {down} ms, {next} commands, wait \
         {rest} ms"
    );
    Scenario::new(text, move |director, l1| {
        director.give_large(l1.server, BYTES);
        director.give(l1.server, more);
        director.pass(after);
        director.lab.crash_all();
        director.pass(down);
        director.lab.restart_missing();
        let leader = director.leader_after(l1.term, NEXT_LIMIT_MS)?;
        director.give(leader.server, next);
        director.pass(rest);
        Some(())
    })
}

/// Builds a scenario that exposes followers that acknowledge entries before saving them. A bare majority commits
/// entries, and servers crash right after acknowledging. If they restart without the entries, a majority lacks
/// committed entries (rule `Persistent`).
pub(super) fn lost_ack(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let commands = context.commands(rng, 1, 3);
    let after = rng.from(5, 40);
    let next = context.commands(rng, 1, 3);
    let next_after = rng.from(30, 150);
    let rest = rng.from(50, 300);
    let acknowledged = Trigger { at: Moment::AckLeft, deed: FaultAction::Crash(rng.from(1, 40)), p: 0.7, times: 4 };

    let text = format!(
        "L1 keeps a bare majority, gets {commands} commands, is isolated after {after} ms; L2 gets {next}; L1 \
         rejoins after {next_after} ms; wait {rest} ms"
    );
    let scenario = Scenario::new(text, move |director, l1| {
        director.keep(l1.server, director.lab.count() / 2);
        director.give(l1.server, commands);
        director.pass(after);
        director.isolate(l1.server);
        // Disable the trigger, so that no more servers crash during the rest of the scenario.
        director.arm(&[], 0);
        let l2 = director.leader_after(l1.term, NEXT_LIMIT_MS)?;
        director.give(l2.server, next);
        director.pass(next_after);
        director.bring_back(l1.server);
        director.pass(rest);
        Some(())
    });
    Scenario { triggers: vec![acknowledged], ..scenario }
}

#[derive(Debug)]
struct Move {
    /// The pause before this fault or repair, in milliseconds.
    after: u64,
    /// True if the fault hits the current leader. Otherwise it hits a random server, selected by the field `which`.
    leader: bool,
    /// A random number that chooses the target of this fault. It selects one server, or, for a partition, bit `i` says
    /// on which side server `i` is.
    which: usize,
    action: Action,
}

#[derive(Debug)]
enum Action {
    Do(FaultAction),
    /// Partitions the cluster into two groups, according to the bits of `Move::which`.
    Split,
    /// Reconnects all servers, and restarts the crashed ones.
    Heal,
}

/// Builds a scenario with frequent random faults of any kind, on any server.
pub(super) fn churn(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let moves = moves(rng, context);
    let total: u64 = moves.iter().map(|one| one.after).sum();
    Scenario::new(format!("{} random actions in {total} ms", moves.len()), move |director, _l1| {
        moves.iter().for_each(|one| one.play(director));
        Some(())
    })
}

fn moves(rng: &mut Rng, context: &ScenarioContext) -> Vec<Move> {
    let total = rng.from(700, 1800);
    let mut moves = Vec::new();
    let mut passed = 0;
    while passed < total {
        let after = rng.from(30, 250);
        passed += after;
        let actions = [
            FaultAction::Crash(rng.from(1, 600)),
            FaultAction::Hold(rng.from(50, 600)),
            FaultAction::Isolate(rng.from(50, 700)),
        ];
        let action = match rng.count(0, 4) {
            3 => Action::Split,
            4 => Action::Heal,
            action if context.allowed.crashes => Action::Do(actions[action]),
            action => Action::Do(without_crash(actions[action])),
        };
        moves.push(Move { after, leader: rng.chance(0.5), which: rng.count(0, 1 << 16), action });
    }
    moves
}

impl Move {
    fn play(&self, director: &mut Director<'_>) {
        director.pass(self.after);
        let lab = director.lab;
        match self.action {
            Action::Do(action) => {
                let leader = director.last_leader().filter(|_| self.leader).map(|leader| leader.server);
                director.inject(leader.unwrap_or_else(|| director.other(&[], self.which)), action);
            }
            Action::Split => {
                let side: Vec<usize> = (0..lab.count()).filter(|server| (self.which >> server) & 1 == 1).collect();
                lab.split(&side);
            }
            Action::Heal => (0..lab.count()).for_each(|server| director.bring_back(server)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adversary::allowed::Allowed;

    #[test]
    fn servers_crash_only_where_they_may() {
        let crashes = |crashes: bool| {
            let allowed = Allowed { commands: true, crashes, snapshots: false };
            let context = ScenarioContext { allowed, servers: 5, snapshot_every: 10 };
            (0..50).any(|seed| format!("{:?}", moves(&mut Rng::of_run(seed), &context)).contains("Crash"))
        };
        assert_eq!([false, true].map(crashes), [false, true]);
    }
}
