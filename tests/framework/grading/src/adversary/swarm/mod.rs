//! Generates a random script for a lab part, in search of the mistakes for which nobody has written a scenario.
//!
//! This is swarm testing (Groce and others, 2012). A seed first draws which *features* are on: a few kinds of faults,
//! of moments and of client calls, and the limits that the programs are given. With few features on, each feature occurs
//! often, and none hides the effect of another. The script then has several *blocks*. Each block combines moments with
//! actions, a few steps deep, and ends with the repair of all faults.
//!
//! A few further blocks come from `aimed_blocks.rs`. They aim at situations that take too many steps to come by
//! chance: a stalled thread whose server changes, a single failed link, and a fault in the middle of a longer exchange.
//!
//! A script uses only the features of its own part and of the parts that this part requires. Clocks never drift here,
//! because a Raft may read under a lease.

mod aimed_blocks;
mod generator;

use scenario_file::{Part, Script, Setting};

use self::generator::Generator;
use super::rng::Rng;

/// Generates the script that the swarm test of `part` plays under `seed`. `has_service` adds the key-value service to
/// part 2E; the parts of lab 3 always have it.
pub(crate) fn generate(part: Part, has_service: bool, seed: u64) -> Script {
    let mut script = Script::default();
    (script.named_part, script.seed) = (Some(part), Some(seed));
    let has_service = has_service || part >= Part::Service;
    let mut generator =
        Generator::new(script, has_service, Rng::of_swarm(seed, 2 * part as u64 + u64::from(has_service)));
    generator.draw_settings();
    // A snapshot in pieces of one byte takes a round trip for each byte, and a long log takes long to save.
    let is_costly = generator.script.get(Setting::PieceBytes) == Some(1) || generator.has_long_tails;
    let blocks = if is_costly {
        4
    } else if has_service {
        13
    } else {
        9
    };
    (1..=blocks).for_each(|block| generator.block(block == blocks));
    let general_steps = generator.script.steps.len();
    generator.aimed_blocks(if is_costly { 2 } else { 4 });
    // A service's snapshots are its rarest work.
    let section_blocks = if part == Part::ServiceSnapshots { 2 } else { usize::from(generator.rng.chance(0.25)) };
    (0..section_blocks).for_each(|_| generator.section_block());
    if part == Part::Service {
        generator.replay_block();
    }
    // With a service, half of the runs are out of time before their last blocks.
    if has_service {
        generator.script.steps.rotate_left(general_steps);
    }
    generator.script
}
