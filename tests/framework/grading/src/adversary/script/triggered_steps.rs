//! Performs the actions of steps that have been triggered, or queues them for the thread that runs the script.

use std::sync::Arc;

use labsim::thread;
use scenario_file::Action;

use super::super::injector::Injector;
use super::super::script_state::{Context, Position};
use super::faults::takes_time;
use super::player::Player;
use crate::harness::Lab;

impl Injector {
    /// Performs the actions of the triggered steps. Once an action takes time, it and the step's remaining actions are
    /// queued for the player's thread. Dropping, delaying or duplicating the triggering message is never queued.
    pub(super) fn trigger(&self, lab: &Lab, steps: &[usize], context: Context) {
        let (script, lacks_player) =
            self.with_script(|state| (Arc::clone(&state.script), std::mem::take(&mut state.lacks_player)));
        let mut stops = Vec::new();
        for &step in steps {
            let mut is_left = false;
            for (action, own) in script.steps[step].actions().iter().enumerate() {
                // Releasing messages takes a lock, so defer it if the event occurred inside a critical section.
                is_left |= takes_time(own) || context.is_in_lock && *own == Action::Release;
                let at = Position { step, action, is_added: script.test.is_some() };
                if is_left && !matches!(own, Action::Drop | Action::Delay(_) | Action::Duplicate(_)) {
                    self.with_script(|state| state.pending.push_back((at, context)));
                } else {
                    stops.extend(self.inject_action(lab, at, own, context));
                }
            }
        }
        self.wake_up.announce();
        if lacks_player {
            lab.allow_other_restarts();
            let (lab, injector) = (lab.clone(), self.shared());
            thread::spawn_off_node("scenario", move || Player::beside_test(&lab, injector));
        }
        self.stop_servers(lab, stops, context);
    }
}
