//! Plays a [`Script`], which a person has written as a scenario file or `swarm` has generated.
//!
//! A step that waits for a moment is a trigger. When the moment comes, the thread that caused it injects the step's
//! faults at once. Actions that take time, such as a restart or a client's call, are left to the player's thread, which
//! takes them within a millisecond.
//!
//! | file | job |
//! |---|---|
//! | `cluster.rs` | starts the cluster that the script's settings describe |
//! | `player.rs` | goes through the steps, waits, and takes the actions that take time |
//! | `moments.rs` | recognises the moments that steps wait for |
//! | `triggered_steps.rs` | takes the actions of a step whose moment has come, or leaves them to the player |
//! | `faults.rs` | injects the faults that take no time |
//! | `client_delays.rs` | delays the requests of clients, and slows down retries that keep failing |
//! | `reachability.rs` | says which servers reach each other |
//! | `stalemate.rs` | warns of a majority that elects nobody while a fault lasts |
//! | `decisions.rs` | lets shrinking leave out steps, and lists the steps that remain |
//! | `call_numbers.rs` | records the number by which a step can name each message |

mod call_numbers;
mod client_delays;
mod cluster;
mod decisions;
mod faults;
mod moments;
mod player;
mod reachability;
mod stalemate;
mod triggered_steps;

use std::sync::Arc;

use scenario_file::{Part, Script, Setting};

pub(crate) use self::call_numbers::record_call_numbers;
pub(crate) use self::cluster::{launch, setup_of};
pub use self::decisions::kept_steps;
use self::player::Player;
use super::allowed::Allowed;
use super::clients::Calls;
use super::director::Director;
use super::heal::{begin_recovery, heal_test};
use super::injector::Injector;
use crate::harness::Lab;

/// Plays the script on the cluster that [`launch`] has started for it, and then checks that the cluster recovers.
pub(crate) fn play(lab: &Lab, script: &Arc<Script>) {
    let injector = Injector::of_script(lab, script, false);
    let player = Player::new(Director::with(lab, Arc::clone(&injector)));
    let clients = script.get(Setting::Clients).unwrap_or(0) as usize;
    let callers = script.has_service().then(|| Calls { clients, doubled: 0.0, late: (0.0, 0) }.begin(lab));
    let mut director = player.play_steps(script).into_director();

    begin_recovery(lab);
    match callers {
        Some(callers) => callers.heal_test(&mut director),
        None => {
            let allowed = Allowed { commands: script.part() > Part::Elections, crashes: false, snapshots: false };
            heal_test(&mut director, allowed);
        }
    }
    injector.report_missed_moments(lab);
}

/// Runs the body of a test with the script's steps added. The run is unchanged until the first step meets its moment.
pub(crate) fn add_to_test(lab: &Lab, script: &Arc<Script>, body: fn(&Lab)) {
    let injector = Injector::of_script(lab, script, true);
    (0..script.steps.len()).for_each(|step| injector.arm_step(step));
    body(lab);
    injector.report_missed_moments(lab);
}
