//! Builds scripted fault sequences in which a server needs a snapshot, or a snapshot overtakes other messages (§7).

use labsim::time::Duration;

use super::super::director::{DEAF_LIMIT_MS, Director, Leader, NEXT_LIMIT_MS};
use super::super::down::Down;
use super::super::heal::catch_up_test;
use super::super::rng::Rng;
use super::super::scenario::{Scenario, ScenarioContext};
use super::super::triggers::{FaultAction, Moment, Trigger};

/// Builds a scenario in which one server misses entries that the others keep only in a snapshot. Afterwards,
/// servers that have just restarted must bring others up to date.
pub(super) fn snapshot(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let k = context.snapshot_every;
    let count = rng.count(1, 3);
    let at_end = rng.chance(0.6);
    // Whether the absent server, which misses the entries, is the leader or a follower.
    let is_leader = rng.chance(0.5);
    let which = rng.count(0, context.servers);
    // Whether messages to the absent server are held before it is cut off.
    let held_before = rng.chance(0.3);
    // How many commands the absent server accepts while isolated, if it was the leader.
    let alone = rng.count(1, 2 * k);
    let down = if rng.chance(0.4) { context.crash() } else { Down::Isolate };
    // For each round, how many commands the other servers get, and whether their leader is then replaced.
    let rounds: Vec<_> = (0..count).map(|_| (rng.count(k / 2, 2 * k), rng.chance(0.3))).collect();
    // Whether messages to the absent server are held when it rejoins.
    let held_after = rng.chance(0.3);
    // The pauses after the server rejoins, and after the commands that follow.
    let pauses = [rng.from(5, 200), rng.from(5, 200)];
    let after = rng.count(0, k);
    let rest = rng.from(50, 300);
    // Which servers crash at the end, and how many commands they must replicate after that.
    let restarted: Vec<_> = (0..context.servers).filter(|_| at_end && rng.chance(0.6)).collect();
    let restarted_commands = rng.count(1, k);
    // How much longer the server stays away. After a long absence it has raised its term in failed elections, and the
    // leader learns that term from the reply to InstallSnapshot.
    let late = if rng.chance(0.4) { rng.from(600, 1300) } else { 0 };
    let crash = rng.chance(0.5).then(|| {
        let moments = [Moment::SnapshotLeaves, Moment::SnapshotTold, Moment::SnapshotSaved, Moment::Writes];
        Trigger { at: rng.one_of(&moments), deed: FaultAction::Crash(rng.from(1, 300)), p: 0.5, times: 2 }
    });

    let mut text = if held_before { "messages held, ".to_owned() } else { String::new() };
    text +=
        &if is_leader { format!("L1 {down} with {alone} unreplicated entries") } else { format!("a follower {down}") };
    for (commands, changes) in &rounds {
        text += &format!(", {commands} commands{}", if *changes { " and a new leader" } else { "" });
    }
    if late > 0 {
        text += &format!(", wait {late} ms");
    }
    text += &format!(", it rejoins{}, {after} more commands", if held_after { " (messages held)" } else { "" });
    if !restarted.is_empty() {
        text += &format!(", {} restarted, {restarted_commands} more", restarted.len());
    }

    let scenario = Scenario::new(text, move |director, l1| {
        let lab = director.lab;
        let away = if is_leader { l1.server } else { director.other(&[l1.server], which) };
        if held_before {
            lab.hold_to(away, true);
        }
        director.isolate(away);
        if is_leader {
            director.give(away, alone); // A snapshot will replace these entries.
        }
        if down == Down::Crash {
            lab.crash(away);
        }
        let leader = continue_without(director, away, &rounds)?;
        director.write_until_snapshot(away);

        director.pass(late);
        if held_after {
            lab.hold_to(away, true);
        }
        director.bring_back(away);
        director.pass(pauses[0]);
        director.give(leader.server, after);
        director.pass(pauses[1]);
        lab.hold_to(away, false);
        director.pass(rest);

        if !restarted.is_empty() {
            restarted.iter().for_each(|server| lab.crash(*server));
            restarted.iter().for_each(|server| director.restart(*server));
            let leader = director.leader_after(0, NEXT_LIMIT_MS)?;
            director.give(leader.server, restarted_commands);
            director.pass(rest);
        }
        Some(())
    });
    Scenario { triggers: crash.into_iter().collect(), ..scenario }
}

/// Submits commands while the server `away` is cut off, and returns the last leader of the other servers. Each pair in
/// `rounds` is a number of commands to submit, and whether to force a change of leader after them.
fn continue_without(director: &mut Director<'_>, away: usize, rounds: &[(usize, bool)]) -> Option<Leader> {
    let mut leader = director.leader_but(Some(away), 0, NEXT_LIMIT_MS)?;
    for (commands, changes) in rounds {
        director.give_slowly(leader.server, *commands);
        if *changes {
            director.isolate(leader.server);
            let gone = leader;
            // With three servers, there is no majority until the old leader rejoins, and it may then win again.
            director.leader_but(Some(away), gone.term, DEAF_LIMIT_MS);
            director.bring_back(gone.server);
            leader = director.leader_but(Some(away), gone.term, NEXT_LIMIT_MS)?;
        }
    }
    Some(leader)
}

/// Builds a scenario in which a follower must catch up while no new command comes. The leader's whole log is in its
/// snapshot, so heartbeats and the messages that follow them must bring the follower up to date.
pub(super) fn idle(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let which = rng.count(0, context.servers);
    let missed = rng.count(1, context.snapshot_every);
    // After the longer pause, the follower has timed out and rejoins with a higher term.
    let quiet = if rng.chance(0.5) { rng.from(120, 250) } else { rng.from(500, 900) };

    let text = format!(
        "a follower is isolated; {missed} commands, then more until a snapshot; it rejoins an idle cluster after \
         {quiet} ms"
    );
    Scenario::new(text, move |director, l1| {
        let follower = director.other(&[l1.server], which);
        director.isolate(follower);
        director.give_up_to_snapshot(l1.server, missed);
        director.pass(quiet);
        catch_up_test(director);
        Some(())
    })
}

/// Builds a scenario in which the entries of a delayed AppendEntries overlap the end of the follower's snapshot. While
/// the request is delayed, its entries are committed and the follower receives a snapshot that covers some of them. The
/// follower must append the rest (AppendEntries.4). Requests are duplicated, so a copy of the snapshot may also arrive
/// after the follower has advanced past it.
pub(super) fn overlap(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    // Unacknowledged entries are resent with the next heartbeat, together with all later entries.
    const HEARTBEAT_MS: u64 = 110;
    const LATE: f64 = 0.5;

    let k = context.snapshot_every;
    let which = rng.count(0, context.servers);
    let commands = rng.count(k + 1, 2 * k + 2);
    // The delay of the request that carries these commands, and the maximum extra delay of later requests.
    let slow = rng.from(110, 150);
    let late = rng.from(50, 300);
    let after = rng.from(10, 50);
    let next = rng.count(1, k);
    let rest = rng.from(100, 250);

    let text = format!(
        "replies to L1 are held; {commands} commands take {slow} ms to reach a follower; the others reply; requests \
         to that follower are duplicated, up to {late} ms late; it replies after {after} ms; {next} commands, wait \
         {rest} ms"
    );
    Scenario::new(text, move |director, l1| {
        let lab = director.lab;
        let ms = Duration::from_millis;
        let follower = director.other(&[l1.server], which);
        let peers = (0..lab.count()).filter(|peer| *peer != l1.server);
        peers.clone().for_each(|peer| lab.hold_from(peer, true));
        let is_slow = lab.keeps_fault(|| {
            format!(
                "the link from {} to {follower} is {slow} ms slower",
                lab.name_of(l1.server),
                follower = lab.name_of(follower)
            )
        });
        let least = if is_slow { slow } else { 0 };
        lab.change_link(l1.server, follower, |link| {
            (link.duplicate, link.delay) = (1.0, ms(least)..ms(least + 20));
        });
        director.give(l1.server, commands);
        director.pass(HEARTBEAT_MS);

        lab.change_link(l1.server, follower, |link| {
            (link.delay, link.reorder, link.reorder_delay) = (ms(0)..ms(1), LATE, ms(0)..ms(late));
        });
        peers.filter(|peer| *peer != follower).for_each(|peer| lab.hold_from(peer, false));
        director.pass(slow + after);
        lab.hold_from(follower, false);
        director.give(l1.server, next);
        director.pass(rest);
        Some(())
    })
}

/// Builds an adversary scenario in which a stale reply to InstallSnapshot must be ignored (StaleReply). A follower
/// rejects the snapshot because its own term is higher, and its reply is delayed until the sender leads again. The
/// leader's term is then at least as high, so the reply looks like a success although nothing was installed.
pub(super) fn refused_snapshot(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    const TRIES: u32 = 3;
    const LEARN_MS: u64 = 150;

    let k = context.snapshot_every;
    let which = rng.count(0, context.servers);
    let missed = rng.count(k, 2 * k);
    // How much longer the follower stays isolated, raising its term in elections that it cannot win.
    let away = rng.from(500, 900);
    let rest = rng.from(20, 100);

    let text = format!(
        "an isolated follower misses {missed} commands, rejoins after {away} ms, replies held; L1 deposed, follower \
         isolated; L1 reelected, replies released; wait {rest} ms"
    );
    Scenario::new(text, move |director, l1| {
        let lab = director.lab;
        let follower = director.other(&[l1.server], which);
        director.isolate(follower);
        director.give_slowly(l1.server, missed);
        director.pass(away);
        if lab.keeps_fault(|| {
            format!(
                "the messages from {follower} to {} are held back",
                lab.name_of(l1.server),
                follower = lab.name_of(follower)
            )
        }) {
            lab.change_link(follower, l1.server, |link| link.held = true);
        }
        director.bring_back(follower);
        // The other servers learn the follower's term when it asks for their votes, and L1 learns it from them.
        director.wait(NEXT_LIMIT_MS, |_| lab.status(l1.server).is_none_or(|(_, leads)| !leads).then_some(()))?;
        director.isolate(follower);

        // Try to get L1 reelected by temporarily isolating each other winner.
        let mut present = director.leader_after(l1.term, NEXT_LIMIT_MS)?;
        for _ in 0..TRIES {
            if present.server == l1.server {
                break;
            }
            director.pass(LEARN_MS);
            let gone = present;
            director.isolate(gone.server);
            // With three servers, no majority remains while this leader is isolated, so wait only for a fixed time.
            director.pass(DEAF_LIMIT_MS);
            director.bring_back(gone.server);
            present = director.leader_after(gone.term, NEXT_LIMIT_MS)?;
        }
        lab.change_link(follower, l1.server, |link| link.held = false);
        director.pass(rest);
        Some(())
    })
}
