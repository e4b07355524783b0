//! Generates a random script for a lab part, to find bugs that no hand-written scenario covers.
//!
//! This technique is called swarm testing (Groce et al., 2012). The seed first determines which *features* are enabled:
//! a few kinds of faults, trigger events and client calls, plus the limits given to the programs. With only a few
//! features enabled, each one occurs often and none masks the effect of another. The script consists of several
//! *blocks*. Each block combines events and actions in a short sequence of steps, and ends by repairing all faults.
//!
//! `aimed_blocks.rs` adds a few blocks that target situations that take too many steps to arise by chance: a server's
//! state changing while one of its threads is stalled, a single link failing, and a fault interrupting a long exchange.
//!
//! A script uses only the features of its lab part and that part's prerequisites. Clocks never drift in these scripts,
//! because an implementation may use leases to serve reads.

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
    // Use fewer blocks if they are slow: one-byte chunks need a round trip per byte, and long logs are slow to save.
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
    // Part 3B always gets these blocks, because the service's snapshot code runs so rarely.
    let section_blocks = if part == Part::ServiceSnapshots { 2 } else { usize::from(generator.rng.chance(0.25)) };
    (0..section_blocks).for_each(|_| generator.section_block());
    if part == Part::Service {
        generator.replay_block();
    }
    // With a service, half of the runs hit the time limit before their last blocks, so put the targeted blocks first.
    if has_service {
        generator.script.steps.rotate_left(general_steps);
    }
    generator.script
}
