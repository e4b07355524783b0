//! Checks the configuration number in each Freeze, Install and Delete (the Fencing and OneConfiguration rules). All
//! other checks on a shard move rely on that number.

use shard_config::{GroupId, ShardConfig};
use testbed::check::{Code, Finding};

use super::shard_history::found;
use super::{Purpose, Rpc, Watcher, remark};
use crate::student::{Step, StepKind};

impl Watcher {
    pub(super) fn check_number(&self, caller: &str, group: GroupId, step: Step) -> Option<Finding> {
        self.check_taken_number(caller, group, step).or_else(|| self.check_number_of_change(caller, group, step))
    }

    /// Checks that `change_to` moves no shards for a configuration whose number was already published before the call.
    fn check_taken_number(&self, caller: &str, group: GroupId, step: Step) -> Option<Finding> {
        let call = self.calls.get(caller).filter(|call| call.number == Some(step.number))?;
        let (current, published_at) = self.configurations.published.get(&step.number)?;
        // A controller may repeat the phases of the configuration that was published under this number.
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
        let given = self.calls.get(caller).and_then(|call| call.number);
        let wanted = if is_unknown {
            given.unwrap_or((self.current_number() + 1).min(*latest))
        } else if step.kind == StepKind::Freeze && !fits(step.number) && fits(step.number + 1) {
            step.number + 1
        } else {
            return None;
        };
        // State the correct number only if the caller's own `change_to` argument confirms it.
        if given != Some(wanted) {
            let text =
                format!("{caller} sent {step} to g{group}, but no configuration with that number requires that phase");
            let called_at = self.calls.get(caller).map(|call| call.begun_at);
            let finding =
                found(Code::WrongStepNumber, text, self.configurations.moments_of(step.number).chain(called_at));
            return Some(finding.guess_if(given != Some(step.number), "the phase does not carry `next.number`"));
        }
        let text = format!("{caller} sent {step}, but the number should be {wanted}");
        let mut finding = found(Code::WrongStepNumber, text, self.configurations.moments_of(wanted));
        finding.notes.push(
            "Freeze, Install and Delete must all carry `next.number`, the number of the new configuration; the tests \
             require this even if your groups work with another convention"
                .to_owned(),
        );
        Some(finding)
    }

    /// Builds the finding for a phase that `group` has rejected as outdated on its first arrival. The fault may be the
    /// group's or the controller's, so the finding names the controller and says what is known about the phase.
    pub(super) fn explain_refusal(&self, refused: &Rpc, group: GroupId, step: Step) -> Finding {
        // The refused request may be the test's replay, which can overtake the original. Find the controller's request.
        let is_original = |rpc: &&Rpc| {
            rpc.called_at.is_some() && rpc.purpose == Purpose::Step(step) && rpc.route.group == Some(group)
        };
        let sent = [refused].into_iter().chain(self.rpcs.values()).find(is_original).unwrap_or(refused);
        let (caller, server) = (&sent.route.caller, &refused.route.server);
        let Step { shard, number, .. } = step;
        let history = &self.shards[shard];
        let current = self.current_number();
        let published = self.configurations.published.get(&number);
        let has_rivals = self.configurations.proposed.get(&number).is_some_and(|rivals| rivals.len() > 1);

        let (fact, guess) = match published {
            Some((config, _)) if !self.is_part_of(config, group, step) => (
                format!("but the published configuration {number} does not require that phase"),
                has_rivals.then_some("the controller moves shards for a configuration whose number is already taken"),
            ),
            _ if number < current => (format!("but configuration {current} is already current"), None),
            _ if step.kind == StepKind::Freeze && group != history.holder => (
                format!("but the shard is at g{}", history.holder),
                Some("the controller computes its moves from the wrong configuration"),
            ),
            _ => (format!("and {server} rejected it as outdated, although g{group} had received no later phase"), None),
        };
        let rejected_at = remark(|| format!("{server} answers Outdated to {step} from {caller}"));
        let mut moments = Vec::from_iter(history.moments_of(history.installed).chain(history.moments_of(number)));
        moments.extend(published.map(|(_, at)| *at));
        moments.extend(sent.called_at.into_iter().chain([sent.sent_at, rejected_at]));
        let mut finding = Finding::quoting(Code::NewStepRefused, format!("{caller} sent {step} to g{group}, {fact}"));
        finding.guess = guess.map(str::to_owned);
        finding.evidence(moments)
    }

    /// Returns true if the change to `next` requires sending this kind of phase for this shard to `group`.
    fn is_part_of(&self, next: &ShardConfig, group: GroupId, step: Step) -> bool {
        let Some((before, _)) = self.configurations.published.get(&next.number.saturating_sub(1)) else { return false };
        let (from, to) = (before.owners[step.shard], next.owners[step.shard]);
        from != to && group == if step.kind == StepKind::Install { to } else { from }
    }
}
