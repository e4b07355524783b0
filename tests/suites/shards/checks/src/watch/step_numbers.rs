//! Checks the configuration number in each Freeze, Install and Delete (the Fencing and OneConfiguration rules). All
//! other checks on a shard move rely on that number.

use shard_config::{GroupId, ShardConfig};
use testbed::check::{Code, Finding};

use super::Watcher;
use super::shard_history::found;
use crate::student::{Step, StepKind};

impl Watcher {
    pub(super) fn check_number(&self, caller: &str, group: GroupId, step: Step) -> Option<Finding> {
        self.check_taken_number(caller, group, step).or_else(|| self.check_number_of_change(caller, group, step))
    }

    /// Checks that `change_to` moves no shard for a configuration whose number was current before the call.
    fn check_taken_number(&self, caller: &str, group: GroupId, step: Step) -> Option<Finding> {
        let call = self.calls.get(caller).filter(|call| call.number == Some(step.number))?;
        let (current, published_at) = self.configurations.published.get(&step.number)?;
        // A controller may repeat the phases of the change that really has this number.
        if step.number > call.current_before || self.is_part_of(current, group, step) {
            return None;
        }
        let (number, before) = (step.number, call.current_before);
        let text = format!("{caller} sent {step} for a new configuration, but the number {number} was already taken");
        let moments = self.configurations.moments_of(number).chain([*published_at]);
        let mut finding = found(Code::ChangeWithTakenNumber, text, moments);
        finding.notes.push(format!(
            "configuration {before} was current before the call, so `change_to` may move shards only for a \
             configuration numbered {}",
            before + 1
        ));
        Some(finding)
    }

    /// Checks that a phase carries the number of the configuration that requires the move.
    fn check_number_of_change(&self, caller: &str, group: GroupId, step: Step) -> Option<Finding> {
        let proposed = &self.configurations.proposed;
        let (latest, _) = proposed.last_key_value()?;
        let fits = |number| {
            proposed.get(&number).is_some_and(|all| all.iter().any(|(next, _)| self.is_part_of(next, group, step)))
        };
        // The first configuration does not move any shards.
        let is_unknown = step.number <= 1 || !proposed.contains_key(&step.number);
        let wanted = if is_unknown {
            let given = self.calls.get(caller).and_then(|call| call.number);
            given.unwrap_or((self.current_number() + 1).min(*latest))
        } else if step.kind == StepKind::Freeze && !fits(step.number) && fits(step.number + 1) {
            step.number + 1
        } else {
            return None;
        };
        let text = format!("{caller} sent {step}, but the number should be {wanted}");
        let mut finding = found(Code::WrongStepNumber, text, self.configurations.moments_of(wanted));
        finding.notes.push(
            "Freeze, Install and Delete must all carry `next.number`, the number of the new configuration; the tests \
             require this even if your groups work with another convention"
                .to_owned(),
        );
        Some(finding)
    }

    /// Returns true if the change to `next` requires sending this kind of phase for this shard to `group`.
    fn is_part_of(&self, next: &ShardConfig, group: GroupId, step: Step) -> bool {
        let Some((before, _)) = self.configurations.published.get(&next.number.saturating_sub(1)) else { return false };
        let (from, to) = (before.owners[step.shard], next.owners[step.shard]);
        from != to && group == if step.kind == StepKind::Install { to } else { from }
    }
}
