//! Builds the adversary's fault scenarios that make logs diverge: a leader has entries that others lack, or a follower
//! lags.

use super::super::director::{DEAF_LIMIT_MS, Director, Leader, NEXT_LIMIT_MS};
use super::super::down::Down;
use super::super::rng::Rng;
use super::super::scenario::{Scenario, ScenarioContext};
use super::super::triggers::{FaultAction, Moment, Trigger};

/// Builds the scenario of Figure 8. An old entry reaches a majority under a new leader that has added no entry of its
/// own, and must not count as committed (§5.4.2).
pub(super) fn figure_8(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    // How many followers L1 can reach.
    let usual = (context.servers / 2).saturating_sub(1);
    let peers = if rng.chance(0.75) { usual } else { rng.count(0, usual) };
    let commands = context.commands(rng, 1, 3);
    let after = rng.from(5, 60);
    // How L1, L2 and L3 are taken down. L2 is always isolated, because a crash might lose its entry.
    let down = [context.down(rng), Down::Isolate, context.down(rng)];
    let next_commands = context.commands(rng, 1, 2);
    let next_after = rng.from(1, 30);
    // L3 either gets one command, with these pauses before and after it, or stays idle for `lull` ms.
    let command_then = rng.chance(0.5).then(|| (rng.from(0, 10), rng.from(1, 30)));
    let lull = rng.from(120, 350);
    let is_bare = rng.chance(0.75);
    let rest = rng.from(30, 200);

    let bare = if is_bare { " a bare majority" } else { "" };
    let then = match command_then {
        Some((before, after)) => format!("a command after {before} ms, isolation on commit, wait {after} ms"),
        None => format!("idle for {lull} ms"),
    };
    let text = format!(
        "L1 keeps {peers} peers, gets {commands} commands, {} after {after} ms; L2 alone gets {next_commands}, {} \
         after {next_after} ms; L1 rejoins, {then}; leader {}; L2 rejoins{bare}; wait {rest} ms",
        down[0], down[1], down[2]
    );
    Scenario::new(text, move |director, l1| {
        // (a) L1 replicates an entry to only a minority.
        director.keep(l1.server, peers);
        director.give(l1.server, commands);
        director.pass(after);
        director.take_down(l1.server, down[0]);

        // (b) L2 accepts a different command at the same index, and replicates it to no other server.
        let l2 = director.leader_after(l1.term, NEXT_LIMIT_MS)?;
        director.isolate(l2.server);
        director.give(l2.server, next_commands);
        director.pass(next_after);
        director.take_down(l2.server, down[1]);

        // (c) The next leader, L3, may replicate L1's old entry. Committing that entry is a bug unless an
        // entry from L3's own term also reaches a majority.
        director.bring_back(l1.server);
        let l3 = director.leader_after(l2.term, NEXT_LIMIT_MS)?;
        // If L3 does get a command, it is isolated as soon as anything commits, so that the new entry is not
        // replicated any further.
        const CUT_MS: u64 = 2000;
        match command_then {
            None => director.pass(lull),
            Some((before, after)) => {
                let at_commit = Trigger { at: Moment::Commits, deed: FaultAction::Isolate(CUT_MS), p: 1.0, times: 1 };
                director.arm(&[at_commit], 0);
                director.pass(before);
                director.give(l3.server, 1);
                director.pass(after);
            }
        }

        // (d) L2 rejoins, and its entry wins because it has a later term. In a bare majority only L2 can be elected,
        // because every other candidate needs L2's vote.
        director.take_down(l3.server, down[2]);
        if is_bare {
            let others = (0..director.lab.count()).filter(|server| ![l2.server, l3.server].contains(server));
            others.skip(director.lab.count() / 2).for_each(|server| director.isolate(server));
        }
        director.bring_back(l2.server);
        let l4 = director.leader_after(l3.term, NEXT_LIMIT_MS)?;
        director.give(l4.server, 1);
        director.pass(rest);
        Some(())
    })
}

/// What the `old_leader` scenario does to the second leader.
#[derive(Clone, Copy)]
enum End {
    Down(Down),
    /// The second leader stays connected to only half of the other servers.
    HalfCut,
    Left,
}

/// Builds a scenario in which a cut-off leader accepts commands, is deposed, and rejoins a cluster that has moved on
/// (§5.3).
pub(super) fn old_leader(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let cut = rng.one_of(&["isolated", "isolated", "mute", "deaf"]);
    let alone = context.commands(rng, 1, 12);
    let next = context.commands(rng, 0, 8);
    let pause = rng.from(2, 150);
    let end = rng.one_of(&[End::Down(Down::Isolate), End::Down(context.crash()), End::HalfCut, End::Left]);
    let more = context.commands(rng, 0, 4);
    let rest = rng.from(100, 700);
    let last = context.commands(rng, 0, 3);
    let last_rest = rng.from(10, 150);

    let fate = match end {
        End::Down(down) => down.to_string(),
        End::HalfCut => "partly cut off".to_owned(),
        End::Left => "left alone".to_owned(),
    };
    let text = format!(
        "L1 is {cut}, gets {alone} commands; L2 gets {next}, {fate} after {pause} ms; {more} more; L1 rejoins; \
         {last} more after {rest} ms; wait {last_rest} ms"
    );
    Scenario::new(text, move |director, l1| {
        match cut {
            "mute" => director.lab.mute(l1.server),
            "deaf" => director.lab.deafen(l1.server),
            _ => director.isolate(l1.server),
        }
        director.give(l1.server, alone);
        // If L1 can still send, its followers keep receiving heartbeats and no new leader is expected.
        let limit_ms = if cut == "deaf" { DEAF_LIMIT_MS } else { NEXT_LIMIT_MS };
        if let Some(l2) = director.leader_but(Some(l1.server), l1.term, limit_ms) {
            director.give(l2.server, next);
            director.pass(pause);
            match end {
                End::Down(down) => director.take_down(l2.server, down),
                End::HalfCut => director.keep(l2.server, director.lab.count() / 2),
                End::Left => {}
            }
            director.give(l2.server, more);
        }
        director.bring_back(l1.server);
        director.pass(rest);
        if let Some(leader) = director.last_leader() {
            director.give(leader.server, last);
        }
        director.pass(last_rest);
        Some(())
    })
}

/// Builds a scenario in which a follower that is far behind reconnects just as the leader is lost.
pub(super) fn lag(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    // Each burst is a number of commands that the follower misses, and the pause after them.
    let count = rng.count(1, 4);
    let bursts: Vec<_> = (0..count).map(|_| (context.commands(rng, 1, 12), rng.from(0, 600))).collect();
    let which = rng.count(0, context.servers);
    let down = context.down(rng);
    let rest = rng.from(400, 900);

    let burst = |(commands, pause): &(usize, u64)| format!(" {commands} commands, wait {pause} ms;");
    let told: String = bursts.iter().map(burst).collect();
    Scenario::new(
        format!("a follower is isolated;{told} it rejoins, leader {down}; wait {rest} ms"),
        move |director, l1| {
            let follower = director.other(&[l1.server], which);
            director.isolate(follower);
            for (commands, pause) in &bursts {
                let leader = director.leader_after(0, NEXT_LIMIT_MS)?;
                director.give(leader.server, *commands);
                director.pass(*pause);
            }
            let leader = director.leader_after(0, NEXT_LIMIT_MS)?;
            director.take_down(leader.server, down);
            director.bring_back(follower);
            director.pass(rest);
            Some(())
        },
    )
}

/// Builds a scenario in which a follower's delayed AppendEntries replies reach their leader only after it has been
/// re-elected in a later term. The entries that they acknowledge have been replaced by then, so the leader must ignore
/// them (rule `StaleReply`).
pub(super) fn stale_reply(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    // While a reply is held, L1 may not send new entries until its next heartbeat.
    const HEARTBEAT_MS: u64 = 110;
    const COMMIT_MS: u64 = 150;

    let which = rng.count(0, context.servers);
    let is_held = rng.chance(0.5);
    let commands = context.commands(rng, 1, 6);
    let after = rng.from(3, 60);
    let next = context.commands(rng, 0, 3);
    let next_after = rng.from(10, 150);
    let one_fresh = rng.chance(0.7);
    let more = context.commands(rng, 2, 6);
    let more_after = rng.from(5, 40);
    let rest = rng.from(20, 150);

    let hold = if is_held { " (replies held)" } else { "" };
    let keeps = if one_fresh { "one new peer" } else { "its peers" };
    let text = format!(
        "L1 keeps one follower{hold}, gets {commands} commands; both isolated after {after} ms; L2 gets {next}, wait \
         {next_after} ms; L1 reelected, keeps {keeps}, gets {more}; replies released after {more_after} ms; wait \
         {rest} ms"
    );
    Scenario::new(text, move |director, l1| {
        let lab = director.lab;
        let follower = director.other(&[l1.server], which);
        if is_held {
            lab.hold_from(follower, true);
        }
        director.leave_with(l1.server, follower);
        director.give(l1.server, commands);
        director.pass(if is_held { HEARTBEAT_MS + after } else { after });
        director.isolate(l1.server);
        director.isolate(follower);

        let l2 = director.leader_after(l1.term, NEXT_LIMIT_MS)?;
        director.give(l2.server, next);
        director.pass(next_after);

        let (gone, again) = lead_again(director, l1, l2)?;
        // Pick another follower for L1 to reach. A three-server cluster has none, so the bug cannot appear there.
        let known = [l1.server, follower, gone];
        let fresh = if lab.count() > known.len() { director.other(&known, which) } else { gone };
        if one_fresh {
            director.leave_with(l1.server, fresh);
        }
        director.give(l1.server, more);
        director.pass(more_after);
        lab.hold_from(follower, false);
        director.pass(rest);

        // If L1 trusted the stale replies, it has committed entries that only two servers store. Isolate those two,
        // so that the remaining majority elects a leader without these entries.
        if one_fresh && lab.count() > known.len() {
            let gone = [l1.server, fresh];
            gone.iter().for_each(|server| director.isolate(*server));
            let others = (0..lab.count()).filter(|server| !gone.contains(server));
            others.for_each(|server| director.bring_back(server));
            let leader = director.leader_after(again.term, NEXT_LIMIT_MS)?;
            director.give(leader.server, more);
            director.pass(COMMIT_MS);
        }
        Some(())
    })
}

/// Makes the former leader `l1` win an election again, by isolating the current leader `l2` and then each other winner
/// in turn. `l1` gets time to catch up on the log in between, or it would get no votes. Returns the server that was
/// isolated last, and `l1` with its new term.
fn lead_again(director: &mut Director<'_>, l1: Leader, l2: Leader) -> Option<(usize, Leader)> {
    const TRIES: u32 = 5;
    const LEARN_MS: u64 = 150;

    let mut gone = l2;
    director.isolate(gone.server);
    director.bring_back(l1.server);
    for _ in 0..TRIES {
        let present = director.leader_after(gone.term, NEXT_LIMIT_MS)?;
        if present.server == l1.server {
            return Some((gone.server, present));
        }
        director.pass(LEARN_MS);
        director.isolate(present.server);
        director.bring_back(gone.server);
        gone = present;
    }
    None
}
