//! Registers each step of a script as a decision that shrinking can omit, and lists the steps that remain in a shrunk
//! run.
//!
//! A decision is identified by the step's position in the script, so omitting one step does not change the IDs of the
//! others.

use super::super::script_state::Position;
use labsim::decision::{self, Kept, Kind, Name};
use scenario_file::{Action, Repeat, Script, Step};

/// The owner ID of the decisions in a script's first step. It is above the IDs that tests, clients and groups use.
const OWNERS: u64 = 0x5c_0000_0000;
/// The number of decision IDs reserved for each action. A `give` action uses one per command.
const PER_ACTION: u64 = 1 << 10;

/// Returns the decision ID of an action. `command` selects one command of a `give` action. Returns `None` for an action
/// that shrinking never omits.
fn of_action(at: Position, action: &Action, command: u64) -> Option<Name> {
    let kind = match action {
        Action::Name(..) | Action::ExpectLeader | Action::Heal => return None,
        Action::Give { .. } | Action::Read(_) | Action::Write(_) | Action::Members(..) => Kind::Operation,
        // Repairs and network settings are classified as pauses, so that reports do not count them as faults.
        Action::Restart(_) | Action::Connect(_) | Action::Release | Action::Network(_) => Kind::Pause,
        _ => Kind::Fault,
    };
    Some(Name(
        kind,
        OWNERS * (1 + u64::from(at.is_added)) + at.step as u64,
        (at.action as u64 + 1) * PER_ACTION + command,
    ))
}

/// Returns the owner ID for the individual thread stalls that the action at `at` causes.
pub(super) fn owner_of_stalls(at: Position) -> u64 {
    OWNERS * (3 + u64::from(at.is_added)) + at.step as u64 * PER_ACTION + at.action as u64
}

fn of_wait(step: usize) -> Name {
    Name(Kind::Pause, OWNERS + step as u64, 0)
}

/// Returns the decision ID of the block of steps that begins at position `first`.
fn of_block(first: usize) -> Name {
    Name(Kind::Scenario, OWNERS + first as u64, 0)
}

/// Iterates over the blocks of a script, each with the position of its first step. A block ends with a `heal`.
pub(super) fn blocks(script: &Script) -> impl Iterator<Item = (usize, &[Step])> {
    let blocks =
        script.steps.split_inclusive(|step| matches!(step, Step::Do(actions) if actions.contains(&Action::Heal)));
    blocks.scan(0, |next, block| Some((std::mem::replace(next, *next + block.len()), block)))
}

pub(super) fn keeps_block(number: usize, first: usize) -> bool {
    decision::keeps(of_block(first), || format!("the scenario plays its block {number}"))
}

pub(super) fn keeps_wait(position: usize, step: &Step) -> bool {
    decision::keeps(of_wait(position), || format!("scenario: {step}"))
}

/// Returns whether this run takes the action. `text` describes it with the servers that it affects.
pub(super) fn keeps_action(at: Position, action: &Action, command: u64, text: impl Fn() -> String) -> bool {
    of_action(at, action, command).is_none_or(|name| decision::keeps(name, text))
}

/// Returns the script without the blocks, waits and actions that a shrunk run leaves out.
///
/// A script cannot express the delays and preemptions that shrinking has also removed. The result may therefore pass
/// with the same seed, so the caller must run it to check.
pub fn kept_steps(script: &Script, kept: &Kept) -> Script {
    let kept_actions = |step: usize, actions: &[Action]| -> Vec<Action> {
        let keep = |(action, own): (usize, &Action)| {
            let has = |command| {
                of_action(Position { step, action, is_added: script.test.is_some() }, own, command)
                    .is_none_or(|name| kept.has(name))
            };
            let Action::Give { to, count, bytes } = own else { return has(0).then(|| own.clone()) };
            let count = (0..*count).filter(|command| has(*command)).count() as u64;
            (count > 0).then(|| Action::Give { to: to.clone(), count, bytes: *bytes })
        };
        actions.iter().enumerate().filter_map(keep).collect()
    };
    let kept_step = |(position, step): (usize, &Step)| {
        let (actions, waits) = (kept_actions(position, step.actions()), kept.has(of_wait(position)));
        match step {
            Step::WaitForLeader { .. } => Some(step.clone()),
            Step::Wait(_) => waits.then(|| step.clone()),
            Step::On(Repeat::Until, moment, _) if waits => Some(Step::On(Repeat::Until, moment.clone(), actions)),
            _ if actions.is_empty() => None,
            Step::On(Repeat::Until, moment, _) => Some(Step::On(Repeat::Once, moment.clone(), actions)),
            Step::On(repeat, moment, _) => Some(Step::On(*repeat, moment.clone(), actions)),
            Step::Do(_) => Some(Step::Do(actions)),
        }
    };
    let played = blocks(script).filter(|(first, _)| script.test.is_some() || kept.has(of_block(*first)));
    let mut shrunk = script.clone();
    shrunk.steps = played.flat_map(|(first, block)| (first..).zip(block)).filter_map(kept_step).collect();
    shrunk.named_part = script.test.is_none().then(|| script.part());
    shrunk.lines.clear();
    shrunk
}
