//! Checks that clerk calls and shard moves use the provided message types.
//!
//! The other checks and the fault injection recognize only those types. Without this check, a program could avoid the
//! faults and still pass, either by wrapping the messages in its own types or by not serving shards from the groups at
//! all.

use testbed::check::{Code, Finding};

use super::shard_history::{ShardHistory, found};
use super::{OpenCall, Purpose, Watcher};
use crate::student::{Reply, StepKind};

const GUESS: &str = "the provided request and reply types are wrapped, or several requests share one RPC method";

impl Watcher {
    /// Checks, when a clerk's call returns, that a group actually answered it.
    pub(crate) fn clerk_returns(&mut self, caller: &str, call: &OpenCall) {
        let (shard, is_get) = (call.shard.unwrap_or_default(), call.method == "get");
        let purpose = if is_get { Purpose::Read(shard) } else { Purpose::Write(shard) };
        let mut during = self.rpcs.values().rev().take_while(|rpc| rpc.sent_at >= call.since);
        if !during.any(|rpc| rpc.was_done && rpc.purpose == purpose && &*rpc.route.caller == caller) {
            let [args, reply] = if is_get { ["GetArgs", "GetReply"] } else { ["WriteArgs", "WriteReply"] };
            let text = format!(
                "{caller}'s {} returned, but no group had answered its `{args}` with an Ok `{reply}`",
                call.method
            );
            let finding = found(Code::GivenMessageMissing, text, [call.since]);
            self.findings.push(finding.guess_if(self.has_unknown_message(), GUESS));
        }
    }

    /// Checks at the end of a test that groups have answered all three phases, if any shard has moved, and that no move
    /// was abandoned.
    pub(crate) fn test_ends(&mut self) {
        let has_moved = self.shards.iter().any(|history| history.installed > 0);
        let missing = self.missing_step("shards changed owners");
        self.findings.extend(missing.filter(|_| has_moved).or_else(|| self.abandoned_move()));
    }

    /// Adds a finding about a move. If a controller has sent requests of unknown types, a phase that seems to be
    /// missing may be among them, so the finding may be replaced with one about message types.
    pub(super) fn add(&mut self, finding: Option<Finding>) {
        let Some(finding) = finding else { return };
        let lacks_a_step = matches!(
            finding.code,
            Code::InstalledDataDiffers | Code::DeletedBeforeInstalled | Code::PublishedEarly | Code::ForeignShardServed
        );
        let is_unread = |rpc: &super::Rpc| rpc.purpose == Purpose::Other && rpc.route.caller.starts_with("controller");
        let premise = "a controller sent a request that the test cannot read";
        let missing = (lacks_a_step && self.rpcs.values().any(is_unread)).then(|| self.missing_step(premise));
        self.findings.push(missing.flatten().unwrap_or(finding));
    }

    /// Returns a finding about the first phase that no group has answered. `premise` says why that is suspicious.
    fn missing_step(&self, premise: &str) -> Option<Finding> {
        let answers = || self.shards.iter().flat_map(ShardHistory::first_answers);
        let kinds = [StepKind::Freeze, StepKind::Install, StepKind::Delete];
        let kind = kinds.into_iter().find(|kind| answers().all(|answered| answered.step.kind != *kind))?;
        let reply = if kind == StepKind::Freeze { "FreezeReply" } else { "StepReply" };
        let text = format!("{premise}, but no group answered a `{kind:?}Args` with an Ok `{reply}`");
        Some(
            found(Code::GivenMessageMissing, text, self.moments_of_change(2))
                .guess_if(self.has_unknown_message(), GUESS),
        )
    }

    /// Returns true if a group has received a request, or sent a reply, of a type that the watcher cannot read.
    fn has_unknown_message(&self) -> bool {
        let mut at_groups = self.rpcs.values().filter(|rpc| rpc.route.group.is_some());
        at_groups.any(|rpc| rpc.purpose == Purpose::Other || rpc.reply == Some(Reply::Unknown))
    }
}
