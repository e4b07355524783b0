//! Decides whether a random event (a fault, a preemption) happens, or is left out to shrink a failing run. An ordinary
//! run keeps all of these events and does not track them.

use std::sync::Arc;
use std::time::Duration;

use super::core::Core;
use super::random_streams::Draws;
use super::recording::event_causes::Causes;
use crate::base::decision::{Decision, Kept, Kind, Name, Taken};
use crate::base::event::Class;
use crate::base::random_stream::scramble;
use crate::world::Decisions;

impl Core {
    /// Limits the run to the decisions that `decisions` keeps. Returns false if the run is already limited.
    pub(crate) fn restrict_to(&self, decisions: &Arc<Decisions>) -> bool {
        let salt = decisions.kept.variant >> Kept::SCHEDULE_SHIFT;
        if salt != 0 {
            // Each thread derives its stream from its parent's, so this changes all later threads too.
            self.running.set_draws(Draws::new(self.running.draws().key ^ scramble(salt)));
        }
        self.world.decisions.set(Arc::clone(decisions)).is_ok()
    }

    /// Returns true if the fault or preemption `name` should happen, or false if shrinking has removed it.
    #[inline]
    pub(crate) fn decide(&self, name: Name, text: impl Fn() -> String) -> bool {
        self.world.decisions.get().is_none_or(|decisions| self.look_up(decisions, name, &text))
    }

    /// Like [`decide`](Self::decide), for an event on the running thread, such as a preemption. The event is identified
    /// by the thread's latest preemption point, and `after` distinguishes a second event just after that point. `text`
    /// returns a description, which is appended to the thread's name.
    #[inline]
    pub(super) fn decide_for_thread(&self, kind: Kind, after: bool, text: impl Fn() -> String) -> bool {
        let draws = self.running.draws();
        self.decide(Name(kind, draws.key, 2 * draws.points + u64::from(after)), || {
            format!("{} {}", self.name_with_node(&self.current_name(), self.incarnation()), text())
        })
    }

    #[cold]
    fn look_up(&self, decisions: &Decisions, name: Name, text: &dyn Fn() -> String) -> bool {
        let is_kept = decisions.kept.has(name);
        if !is_kept || self.ending.is_over() {
            return is_kept;
        }
        let is_named = self.config.record && decisions.kept.names.contains(&name);
        let is_traced = self.config.record && self.config.trace;
        let decision = (is_named || is_traced).then(|| {
            let text = text().replace(char::is_control, " ").trim().to_owned();
            Decision { name, at: Duration::from_micros(self.now() / 1000), text }
        });
        if let Some(decision) = decision.as_ref().filter(|_| is_traced) {
            self.trace_decision(decision.clone(), is_named);
        }
        let decision = decision.filter(|_| is_named).inspect(|decision| {
            let fields = vec![("name", name.to_string().into()), ("text", decision.text.clone().into())];
            self.emit(Class::Milestone, "decision", Causes::Aside, fields);
        });
        let Taken { counts, names, story, .. } = &mut *decisions.taken.lock();
        let count = counts.entry(name.kind()).or_default();
        *count += 1;
        if *count <= Taken::LISTED_MAX {
            names.push(name);
            story.extend(decision);
        }
        true
    }
}
