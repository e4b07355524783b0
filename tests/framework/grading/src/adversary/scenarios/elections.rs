//! Builds the adversary's fault scenarios for elections: split votes, late votes, and servers that only receive or only
//! send.

use labsim::time::Duration;

use super::super::director::NEXT_LIMIT_MS;
use super::super::rng::Rng;
use super::super::scenario::{Scenario, ScenarioContext};
use super::super::triggers::{FaultAction, Moment, Trigger};

/// Builds a scenario in which messages are slow and several candidates split the votes, so another election follows.
pub(super) fn contest(rng: &mut Rng, _context: &ScenarioContext) -> Scenario {
    let slow = rng.from(0, 150);
    let leader_only = rng.chance(0.5);
    let apart = rng.from(350, 900);
    let rest = rng.from(500, 1200);

    let isolated = if leader_only { "L1" } else { "all servers" };
    let text = format!("messages up to {slow} ms slower, {isolated} isolated for {apart} ms, wait {rest} ms");
    Scenario::new(text, move |director, l1| {
        let lab = director.lab;
        for from in 0..lab.count() {
            for to in (0..lab.count()).filter(|to| *to != from) {
                lab.change_link(from, to, |link| link.delay.end += Duration::from_millis(slow));
            }
        }
        let gone = if leader_only { l1.server..l1.server + 1 } else { 0..lab.count() };
        gone.clone().for_each(|server| director.isolate(server));
        director.pass(apart);
        gone.for_each(|server| director.bring_back(server));
        director.pass(rest);
        Some(())
    })
}

/// Builds a scenario in which candidates compete and voters crash as they vote. A voter that forgets its vote then
/// votes twice in one term (§5.2).
pub(super) fn double_vote(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let contest = contest(rng, context);
    let voter = Trigger { at: Moment::VoteLeft, deed: FaultAction::Crash(rng.from(1, 40)), p: 0.6, times: 4 };
    let candidate = Trigger { at: Moment::AsksForVotes, deed: FaultAction::Crash(rng.from(1, 400)), p: 0.3, times: 3 };
    Scenario { triggers: vec![voter, candidate], ..contest }
}

/// Builds a scenario in which a candidate's RequestVotes arrive after another server has won their term.
pub(super) fn late_request(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    const ASKS_IN_MS: u64 = 550;

    let which = rng.count(0, context.servers);
    // With three servers, isolating the leader too would leave no majority to elect a new one.
    let isolate_leader = rng.chance(0.6) && context.servers > 3;
    let late = rng.from(5, 220);
    let rest = rng.from(20, 400);

    let leader = if isolate_leader { ", L1 isolated" } else { "" };
    let text = format!(
        "a follower receives nothing{leader}; its messages are held until {late} ms after an election; wait {rest} ms"
    );
    Scenario::new(text, move |director, l1| {
        let lab = director.lab;
        let candidate = director.other(&[l1.server], which);
        lab.deafen(candidate);
        lab.hold_from(candidate, true);
        if isolate_leader {
            director.isolate(l1.server);
            director.leader_but(Some(candidate), l1.term, NEXT_LIMIT_MS)?;
        } else {
            director.leader_but(Some(candidate), 0, NEXT_LIMIT_MS)?;
            director.pass(ASKS_IN_MS); // Long enough for the follower to time out and request votes.
        }
        director.pass(late);
        lab.hold_from(candidate, false);
        director.pass(rest);
        Some(())
    })
}

/// Builds a scenario in which granted votes are held back until their candidate starts another election.
pub(super) fn late_vote(rng: &mut Rng, _context: &ScenarioContext) -> Scenario {
    const REST_MS: u64 = 100;

    let voter = Trigger { at: Moment::VoteLeaves, deed: FaultAction::Hold(rng.from(300, 900)), p: 0.7, times: 4 };
    let candidate = Trigger { at: Moment::AsksForVotes, deed: FaultAction::ReleaseAll, p: 0.5, times: 6 };
    let apart = rng.from(700, 1600);
    let scenario = Scenario::new(format!("L1 is isolated for {apart} ms"), move |director, l1| {
        director.isolate(l1.server);
        director.pass(apart);
        director.bring_back(l1.server);
        director.lab.release_all();
        director.pass(REST_MS);
        Some(())
    });
    Scenario { triggers: vec![voter, candidate], ..scenario }
}

/// Builds a scenario in which a candidate learns of a higher term just as it asks for votes. One server is kept from
/// receiving, so it keeps raising its term. Its outgoing messages are held back, and released when a candidate sends
/// its RequestVotes.
pub(super) fn bump(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let which = rng.count(0, context.servers);
    let held = rng.from(600, 1400);
    let rest = rng.from(350, 700);

    let text = format!(
        "a follower receives nothing and its messages are held; after {held} ms, L1 is partitioned with it for \
         {rest} ms"
    );
    let scenario = Scenario::new(text, move |director, l1| {
        let climber = director.other(&[l1.server], which);
        director.lab.deafen(climber);
        director.lab.hold_from(climber, true);
        director.pass(held);
        // Arm the trigger only now, or the held server's own vote requests would have released its messages.
        director.arm_drawn();
        let leader = director.last_leader().unwrap_or(l1).server;
        director.leave_with(leader, climber);
        director.pass(rest);
        Some(())
    });
    let candidate = Trigger { at: Moment::AsksForVotes, deed: FaultAction::ReleaseAll, p: 0.6, times: 6 };
    Scenario { triggers: vec![candidate], ..scenario }
}

/// Builds a scenario in which one server either cannot receive or cannot send messages.
pub(super) fn one_way(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let is_leader = rng.chance(0.7);
    let which = rng.count(0, context.servers);
    let is_deaf = rng.chance(0.5);
    let ms = rng.from(400, 1200);
    let commands = context.commands(rng, 1, 5);
    let rest = rng.from(500, 1300);

    let server = if is_leader { "L1" } else { "a server" };
    let how = if is_deaf { "receive" } else { "send" };
    Scenario::new(
        format!("{server} cannot {how} for {ms} ms, {commands} commands, wait {rest} ms"),
        move |director, l1| {
            let server = if is_leader { l1.server } else { director.other(&[], which) };
            if is_deaf {
                director.lab.deafen(server);
            } else {
                director.lab.mute(server);
            }
            director.give(l1.server, commands);
            director.pass(ms);
            director.bring_back(server);
            director.pass(rest);
            Some(())
        },
    )
}

/// Builds a scenario in which three leaders in a row are crashed or isolated soon after their election.
pub(super) fn flap(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    // Each round is (commands to submit, pause before the fault, fault, pause after the next election).
    let rounds = [(); 3].map(|()| (context.commands(rng, 0, 3), rng.from(0, 20), context.down(rng), rng.from(0, 120)));

    let text = (1..).zip(&rounds).map(|(number, (commands, after, down, rest))| {
        format!("L{number} gets {commands} commands, {down} after {after} ms, wait {rest} ms")
    });
    Scenario::new(text.collect::<Vec<_>>().join("; "), move |director, _l1| {
        for (commands, after, down, rest) in rounds {
            let leader = director.leader_after(0, NEXT_LIMIT_MS)?;
            director.give(leader.server, commands);
            director.pass(after);
            director.take_down(leader.server, down);
            director.leader_after(leader.term, NEXT_LIMIT_MS)?;
            director.pass(rest);
            director.bring_back(leader.server);
        }
        Some(())
    })
}
