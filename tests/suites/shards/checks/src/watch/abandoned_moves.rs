//! Warns if a recovered change permanently leaves a frozen shard at the shard's former group.
//!
//! A controller may publish a configuration first and delete the moved shards later, possibly in the background. A
//! Delete is therefore reported as missing only if it had not arrived when `recover` returned and still has not arrived
//! at the end of the test.

use std::time::Duration;

use testbed::CodeDefinition;
use testbed::check::Finding;

use super::Watcher;
use super::shard_history::{AnsweredStep, ShardHistory};

pub(crate) const FROZEN_SHARD_LEFT: CodeDefinition = CodeDefinition::warning(
    "frozen-shard-left",
    "CompleteChange",
    "Clients never see the frozen copy, but it takes up space unless the shard moves back to this group.",
);

/// A move that had a Freeze but no Delete when `recover` returned, even though its configuration was already published.
pub(super) struct AbandonedMove {
    freeze: AnsweredStep,
    controller: String,
    recovered_at: Duration,
}

impl Watcher {
    /// Records the moves that still lack a Delete when `controller` returns from `recover`.
    pub(crate) fn recovery_ends(&mut self, controller: &str, recovered_at: Duration) {
        let current = self.current_number();
        let freezes = self.shards.iter().flat_map(ShardHistory::freezes_without_delete);
        let abandon = |freeze| AbandonedMove { freeze, controller: controller.to_owned(), recovered_at };
        self.abandoned.extend(freezes.filter(|freeze| freeze.step.number <= current).map(abandon));
    }

    /// Returns a warning about the first recorded move that still lacks a Delete.
    pub(super) fn abandoned_move(&self) -> Option<Finding> {
        let is_left = |abandoned: &&AbandonedMove| {
            let AnsweredStep { step, group, .. } = abandoned.freeze;
            self.shards[step.shard].freezes_without_delete().any(|left| (left.step, left.group) == (step, group))
        };
        let AbandonedMove { freeze, controller, recovered_at } = self.abandoned.iter().find(is_left)?;
        let AnsweredStep { step, group, .. } = *freeze;
        let text = format!(
            "g{group} froze shard {} for configuration {} but never received a Delete, although the change was \
             published and {controller}'s recover returned",
            step.shard, step.number
        );
        let moments = self.shards[step.shard].moments_of(step.number).chain([*recovered_at]);
        Some(FROZEN_SHARD_LEFT.finding(text).evidence(moments).by_omission())
    }
}
