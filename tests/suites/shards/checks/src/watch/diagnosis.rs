//! Diagnoses calls that never return, and finds the shard move that best explains a non-linearizable history.

use std::collections::BTreeSet;
use std::time::Duration;

use linear::Operation;
use shard_config::{GroupId, ShardId, shard_of};
use testbed::check::{Code, Finding};

use super::shard_history::{AnsweredStep, Turn};
use super::{Purpose, Rpc, Watcher, remark};
use crate::student::{Reply, StepKind};

/// How far back to look at a stuck caller's requests to determine what it is doing.
const RECENT: Duration = Duration::from_secs(5);

/// A call of a clerk or a controller that has not returned yet.
#[derive(Clone)]
pub(crate) struct OpenCall {
    pub(crate) since: Duration,
    pub(crate) method: &'static str,
    /// The shard that contains the key of a clerk's call, or `None` for a controller's call.
    pub(crate) shard: Option<ShardId>,
}

/// The reason why a call does not return.
pub(crate) enum Diagnosis {
    Found(Box<Finding>),
    /// This group returns no results, so the diagnosis must continue with its Raft servers. The string describes what
    /// the caller tried.
    SilentGroup(GroupId, String),
}

impl Rpc {
    /// Returns the request's name for use in a failure message.
    fn name(&self) -> String {
        match &self.purpose {
            Purpose::Step(step) => step.to_string(),
            _ => self.route.method.to_owned(),
        }
    }
}

impl Watcher {
    /// Explains why `caller` is stuck in `call`. `down` lists the groups whose servers are all down. The test waits
    /// only for calls that need none of these groups.
    pub(crate) fn diagnose(&self, caller: &str, call: &OpenCall, down: &BTreeSet<GroupId>) -> Diagnosis {
        let own = || self.rpcs.values().rev().filter(|rpc| &*rpc.route.caller == caller && rpc.sent_at >= call.since);
        let recent = || own().take_while(|rpc| rpc.sent_at + RECENT >= labsim::elapsed());
        let [stuck, at_fault] = match call.shard {
            Some(_) => [Code::NoProgress, Code::ClerkStuck],
            None => [Code::ChangeStuck; 2],
        };
        let waits = format!("{caller}'s {} did not return", call.method);
        let conclude = |code, text: String, moments: Vec<Duration>| {
            let now = remark(|| format!("{caller} {}", text.split(';').next().unwrap_or_default()));
            let finding = Finding::quoting(code, format!("{waits}: it {text}"));
            Diagnosis::Found(Box::new(finding.evidence(moments.into_iter().chain([call.since, now]))))
        };

        let Some((last, group)) = recent().find_map(|rpc| Some((rpc, rpc.route.group?))) else {
            let (code, text) = match own().next() {
                _ if recent().next().is_some() => (at_fault, "kept calling only the configuration store".to_owned()),
                Some(Rpc { route, reply: None, open: (1.., _), .. }) => {
                    (stuck, format!("last sent {} to {}, which never answered", route.method, route.server))
                }
                _ => (at_fault, "was not sending any requests".to_owned()),
            };
            return conclude(code, text, Vec::new());
        };
        let is_like_last = |rpc: &Rpc| {
            (rpc.route.group, rpc.route.method, &rpc.purpose) == (Some(group), last.route.method, &last.purpose)
        };
        let is_repeated = own().filter(|rpc| is_like_last(rpc)).nth(1).is_some();
        let verb = if is_repeated { "kept sending" } else { "last sent" };
        let asks = format!("{verb} {} to g{group}", last.name());
        let published = || self.configurations.published.values();
        if down.contains(&group) {
            let without = published().rev().take_while(|(config, _)| !config.groups.contains_key(&group));
            let left_at = without.last().map(|(_, at)| *at);
            return conclude(
                Code::CallsRemovedGroup,
                format!("{asks}, which had been shut down"),
                Vec::from_iter(left_at),
            );
        }
        if let (Some(shard), Some((current, at))) = (call.shard, published().last())
            && current.owners[shard] != group
        {
            let (number, owner) = (current.number, current.owners[shard]);
            let text = format!("{asks}, but configuration {number} assigns shard {shard} to g{owner}");
            return conclude(Code::CallsFormerOwner, text, vec![*at]);
        }
        let to_group = || recent().filter(|rpc| rpc.route.group == Some(group));
        let result_of = |rpc: &Rpc| rpc.reply.filter(|reply| *reply != Reply::NotLeader);
        let Some((answered, reply)) = to_group().find_map(|rpc| Some((rpc, result_of(rpc)?))) else {
            let asked = BTreeSet::from_iter(to_group().map(|rpc| &*rpc.route.server));
            let asked = Vec::from_iter(asked).join(", ");
            return Diagnosis::SilentGroup(group, format!("{waits}: it {asks} but got no result from {asked}"));
        };
        let answer = match reply {
            Reply::Done(_) => "Ok".to_owned(),
            Reply::Unknown => "with an unrecognized reply".to_owned(),
            rejection => format!("{rejection:?}"),
        };
        let mut text = format!("{asks}, which answered {answer}");
        if !is_like_last(answered) {
            text += &format!(" to an earlier {}", answered.name());
        }
        match (call.shard, &last.purpose) {
            (Some(shard), _) if reply == Reply::WrongGroup => {
                let (code, fact, moments) = self.explain_rejection(caller, call, shard, group);
                conclude(code, format!("{text}; {fact}"), moments)
            }
            (None, Purpose::Step(step)) => {
                let history = &self.shards[step.shard];
                let late = self.late_step(step.shard, group).filter(|_| reply == Reply::WrongGroup);
                let moments = history.moments_of(late.map_or(step.number, |_| history.installed));
                let moments = moments.chain(late.map(|late| late.at)).collect();
                conclude(late.map_or(stuck, |_| Code::OutdatedStepExecuted), text, moments)
            }
            _ if matches!(reply, Reply::Done(_)) => conclude(at_fault, text, Vec::new()),
            _ => conclude(stuck, text, Vec::new()),
        }
    }

    /// Explains why a shard's owner rejects a clerk's requests.
    fn explain_rejection(
        &self,
        caller: &str,
        call: &OpenCall,
        shard: ShardId,
        owner: GroupId,
    ) -> (Code, String, Vec<Duration>) {
        let history = &self.shards[shard];
        if let Some(frozen) = history.frozen_at(owner) {
            let fact = format!("g{owner} had answered Ok to {}, and has received no newer Install", frozen.step);
            return (Code::ChangeNotRecovered, fact, history.moments_of(frozen.step.number).collect());
        }
        let installed =
            history.first_answers().rfind(|done| (done.group, done.step.kind) == (owner, StepKind::Install));
        let moments = installed.map(|installed| installed.at).into_iter();
        match self.late_step(shard, owner) {
            Some(late) => {
                let fact = format!("g{owner} had answered Ok to the outdated {}", late.step);
                (Code::OutdatedStepExecuted, fact, moments.chain([late.at]).collect())
            }
            None => {
                let installed_at = installed.map_or(Duration::ZERO, |installed| installed.at);
                let mut for_shard = self.rpcs.values().filter(|rpc| {
                    let is_for_shard = matches!(rpc.purpose, Purpose::Read(own) | Purpose::Write(own) if own == shard);
                    is_for_shard && rpc.route.group == Some(owner) && rpc.sent_at >= call.since
                });
                let mut fact = format!("g{owner} owns shard {shard}");
                let rejected =
                    for_shard.find(|rpc| &*rpc.route.caller == caller && rpc.reply == Some(Reply::WrongGroup));
                // `find` consumed the RPCs up to the first rejection, so this searches only the later ones.
                if for_shard.any(|rpc| rpc.was_done && &*rpc.route.caller != caller) {
                    fact += " and has served it to other clerks meanwhile";
                }
                if rejected.is_some_and(|first| first.sent_at < installed_at) {
                    fact += ", and it first refused a request that was sent before it answered the Install";
                }
                (Code::OwnShardRefused, fact, moments.collect())
            }
        }
    }

    /// Returns an outdated Freeze or Delete to which `group` has answered `Ok` since the shard last arrived there.
    fn late_step(&self, shard: ShardId, group: GroupId) -> Option<&AnsweredStep> {
        let is_arrival = |done: &AnsweredStep| (done.turn, done.step.kind) == (Turn::First, StepKind::Install);
        let at_group = self.shards[shard].answered.iter().rev().filter(|done| done.group == group);
        let since_arrival = at_group.take_while(|done| !is_arrival(done));
        since_arrival.filter(|done| done.turn == Turn::Outdated && done.step.kind != StepKind::Install).last()
    }

    /// Extends a linearizability finding with the shard move that best explains it. `calls` contains the call with the
    /// impossible result, followed by the call that it contradicts, if there is a single such call.
    pub(crate) fn add_move(&self, mut finding: Finding, calls: &[Operation]) -> Finding {
        let (Some(wrong), Some(earlier)) = (calls.first(), calls.last()) else { return finding };
        let Some(shard) = wrong.call.key().map(|key| shard_of(key)) else { return finding };
        let [begin, earlier_end, end] =
            [earlier.called_at, earlier.returned_at, wrong.returned_at].map(Duration::from_nanos);
        let steps = self.shards[shard].answered.iter().filter(|done| done.at <= end);
        let mut freezes = steps.clone().filter(|done| (done.turn, done.step.kind) == (Turn::First, StepKind::Freeze));
        let overlapping = freezes.clone().find(|freeze| (begin..=earlier_end).contains(&freeze.at) && calls.len() > 1);
        let mut again = steps.clone().filter(|done| done.turn != Turn::First && done.step.kind == StepKind::Install);
        let again = again.rfind(|install| install.at >= begin).filter(|_| finding.code != Code::ExecutedTwice);

        let during_earlier = self.rpcs.values().filter(|rpc| (begin..=earlier_end).contains(&rpc.sent_at));
        let requests = during_earlier
            .filter(|rpc| matches!(rpc.purpose, Purpose::Read(own) | Purpose::Write(own) if own == shard));
        let sent_to = |group| requests.clone().filter(move |rpc| rpc.route.group == Some(group));

        let (number, guess) = match (again, overlapping) {
            (Some(again), _) => {
                finding.moments.push(again.at);
                // Do not blame the repeated Install if the call returned before the Freeze, because the Install's data
                // then already includes the call's effect.
                let precedes_freeze =
                    freezes.any(|freeze| freeze.step.number == again.step.number && earlier_end < freeze.at);
                (Some(again.step.number), (!precedes_freeze).then_some("a repeated Install overwrites the shard"))
            }
            (None, Some(freeze)) if finding.code == Code::ExecutedTwice => {
                // Retries of a write are recognized by `begun`, which all of its attempts share.
                let is_retried_elsewhere = |first: &Rpc| {
                    requests.clone().any(|retry| retry.begun == first.begun && retry.route.group != first.route.group)
                };
                let has_reached_both = sent_to(freeze.group).any(is_retried_elsewhere);
                let guess = "the shard's new owner does not recognize the retry of a write";
                (Some(freeze.step.number), has_reached_both.then_some(guess))
            }
            (None, Some(freeze)) => {
                let is_served_by_old_owner = sent_to(freeze.group).any(|rpc| rpc.was_done);
                let guess = "the group serves the shard after the Freeze has read its data";
                (Some(freeze.step.number), is_served_by_old_owner.then_some(guess))
            }
            (None, None) => (freezes.rfind(|freeze| freeze.at >= begin).map(|freeze| freeze.step.number), None),
        };
        let of_move = steps.filter(|done| done.turn == Turn::First && Some(done.step.number) == number);
        finding.moments.extend(of_move.take(2).map(|done| done.at));
        finding.notes.extend(number.map(|_| format!("the key is in shard {shard}")));
        finding.guess = guess.map(str::to_owned).or(finding.guess);
        finding
    }
}
