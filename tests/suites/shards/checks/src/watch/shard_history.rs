//! Tracks one shard as it moves between groups, and checks each request for it against the ShardOwner, ShardMove and
//! Fencing rules.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use shard_config::{ConfigNumber, FIRST_GROUP, GroupId, ShardId};
use testbed::check::{Code, Finding};

use super::{Route, narrate, remark};
use crate::student::{Reply, Step, StepKind};

pub(super) struct ShardHistory {
    shard: ShardId,
    /// The group that holds the shard: the one that executed, or may have executed, the highest-numbered Install.
    pub(super) holder: GroupId,
    /// The number of that Install, or 0 while the shard is at the first group.
    pub(super) installed: ConfigNumber,
    /// The configuration number and data digest of each Freeze reply from the shard's holder. The digest is `None` if
    /// the watcher cannot decode the reply.
    frozen_data: BTreeSet<(ConfigNumber, Option<u64>)>,
    groups: BTreeMap<GroupId, AtGroup>,
    /// The phases that were answered with `Ok`, in the order of the replies.
    pub(super) answered: Vec<AnsweredStep>,
}

/// What the watcher knows about the shard's state in one group.
#[derive(Default)]
struct AtGroup {
    /// The highest configuration number of any Install that has arrived. The group may serve the shard as soon as the
    /// Install arrives.
    received: Option<ConfigNumber>,
    /// The first Freeze that the group has answered since that Install.
    frozen: Option<AnsweredStep>,
    /// How many times each phase's request has arrived at the group's servers.
    arrivals: BTreeMap<Step, u32>,
}

#[derive(Clone, Copy)]
pub(super) struct AnsweredStep {
    pub(super) step: Step,
    pub(super) group: GroupId,
    pub(super) turn: Turn,
    pub(super) at: Duration,
    tick: u64,
}

/// How an answered phase relates to the phases that the same group answered earlier.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Turn {
    First,
    Repeated,
    /// The group had already answered a later phase when this one arrived.
    Outdated,
}

impl ShardHistory {
    pub(super) fn new(shard: ShardId) -> Self {
        let groups = [(FIRST_GROUP, AtGroup { received: Some(0), ..AtGroup::default() })].into();
        Self { shard, holder: FIRST_GROUP, installed: 0, frozen_data: BTreeSet::new(), groups, answered: Vec::new() }
    }

    /// Returns the Freeze that currently prevents `group` from serving the shard, if any.
    pub(super) fn frozen_at(&self, group: GroupId) -> Option<AnsweredStep> {
        self.groups.get(&group)?.frozen
    }

    /// Returns each Freeze whose group has received neither the matching Delete nor any later phase.
    pub(super) fn freezes_without_delete(&self) -> impl Iterator<Item = AnsweredStep> {
        self.groups.values().filter_map(|known| {
            let delete = Step { kind: StepKind::Delete, ..known.frozen?.step };
            known.frozen.filter(|_| known.arrivals.range(delete..).next().is_none())
        })
    }

    /// Returns the first answer to each phase, skipping repeated and outdated requests.
    pub(super) fn first_answers(&self) -> impl DoubleEndedIterator<Item = &AnsweredStep> + Clone {
        self.answered.iter().filter(|answered| answered.turn == Turn::First)
    }

    pub(super) fn was_last_step_new(&self) -> bool {
        self.answered.last().is_some_and(|answered| answered.turn == Turn::First)
    }

    /// Returns the times of the move's phases for this configuration number.
    pub(super) fn moments_of(&self, number: ConfigNumber) -> impl Iterator<Item = Duration> {
        self.first_answers().filter(move |answered| answered.step.number == number).map(|answered| answered.at)
    }

    /// Checks that an Install carries the data from the holder's Freeze reply. Once the shard is installed, the data in
    /// a repeated Install does not matter.
    pub(super) fn check_install(&self, caller: &str, step: Step, data: u64) -> Option<Finding> {
        let is_frozen = |data| self.frozen_data.contains(&(step.number, data));
        if step.number <= self.installed || is_frozen(Some(data)) || is_frozen(None) {
            return None;
        }
        let (holder, has_frozen) = (self.holder, self.frozen_data.iter().any(|(number, _)| *number == step.number));
        let flaw = match has_frozen {
            true => format!("with data that differs from g{holder}'s Freeze reply"),
            false => format!("before the shard's owner, g{holder}, had confirmed the Freeze"),
        };
        let text = format!("{caller} sent {step} {flaw}");
        let moments = self.moments_of(self.installed).chain(self.moments_of(step.number));
        Some(found(Code::InstalledDataDiffers, text, moments))
    }

    pub(super) fn check_delete(&self, caller: &str, group: GroupId, step: Step) -> Option<Finding> {
        (group == self.holder && step.number > self.installed).then(|| {
            let text = format!("{caller} sent {step} to g{group} before any other group had confirmed the Install");
            found(Code::DeletedBeforeInstalled, text, self.moments_of(step.number))
        })
    }

    /// Checks that a group that answers a clerk was allowed to serve the shard at some point since tick `begun`.
    pub(super) fn check_service(&self, route: &Route, group: GroupId, begun: u64) -> Option<Finding> {
        let Route { caller, server, method, .. } = route;
        let answers = || format!("{server} served {caller}'s {method} for shard {}", self.shard);
        if self.groups.get(&group).is_none_or(|known| known.received.is_none()) {
            let text = format!("{}, which was never installed at g{group}", answers());
            return Some(found(Code::ForeignShardServed, text, self.moments_of(self.installed)));
        }
        let frozen = self.frozen_at(group).filter(|frozen| frozen.tick < begun)?;
        let is_late_install = |late: &&AnsweredStep| {
            (late.group, late.step.kind, late.turn) == (group, StepKind::Install, Turn::Outdated)
                && late.tick > frozen.tick
        };
        let late = self.answered.iter().rfind(is_late_install);
        let text = format!("{}, although the request was sent after g{group} answered {}", answers(), frozen.step);
        let code = if late.is_some() { Code::OutdatedStepExecuted } else { Code::FrozenShardServed };
        Some(found(code, text, self.moments_of(frozen.step.number).chain(late.map(|late| late.at))))
    }

    pub(super) fn step_arrives(&mut self, group: GroupId, step: Step) {
        let known = self.groups.entry(group).or_default();
        *known.arrivals.entry(step).or_default() += 1;
        if step.kind == StepKind::Install {
            known.received = known.received.max(Some(step.number));
            known.frozen = known.frozen.filter(|frozen| frozen.step.number > step.number);
        }
    }

    /// Records a group's `Ok` reply, sent at `tick`, to a phase that arrived at tick `arrived`. Returns a warning if
    /// the phase was already outdated on arrival.
    pub(super) fn step_is_done(
        &mut self,
        route: &Route,
        group: GroupId,
        step: Step,
        data: u64,
        (arrived, tick): (u64, u64),
    ) -> Option<Finding> {
        let at_group = || self.first_answers().filter(|earlier| earlier.group == group);
        let outdates = |later: Step| {
            later.number > step.number
                || later.number == step.number && (step.kind, later.kind) == (StepKind::Freeze, StepKind::Delete)
        };
        let later = at_group().rfind(|later| later.tick < arrived && outdates(later.step)).copied();
        let turn = match later {
            Some(_) => Turn::Outdated,
            None if at_group().any(|earlier| earlier.step >= step) => Turn::Repeated,
            None => Turn::First,
        };
        let answered = AnsweredStep { step, group, turn, at: narrated_step(route, group, step, turn), tick };
        self.answered.push(answered);
        let known = self.groups.entry(group).or_default();
        match step.kind {
            StepKind::Freeze => {
                if known.received < Some(step.number) {
                    known.frozen.get_or_insert(answered);
                }
                self.frozen_data.extend((group == self.holder).then_some((step.number, Some(data))));
            }
            StepKind::Install => self.may_be_installed(group, step.number),
            StepKind::Delete => {}
        }
        later.map(|later| {
            let text =
                format!("{} answered Ok to {step} after g{group} had already answered {}", route.server, later.step);
            Finding::quoting(Code::OutdatedStepAccepted, text).evidence([later.at, answered.at])
        })
    }

    /// Returns true if `reply` is `Outdated`, although neither another copy of `step` nor a later phase for this shard
    /// has reached `group`.
    pub(super) fn is_refused_on_first_arrival(&self, group: GroupId, step: Step, reply: Reply<'_>) -> bool {
        let arrivals = self.groups.get(&group).into_iter().flat_map(|known| known.arrivals.range(step..));
        reply == Reply::Outdated && arrivals.map(|(_, count)| count).sum::<u32>() == 1
    }

    /// Records a reply other than `Ok` to a phase.
    pub(super) fn step_is_rejected(&mut self, route: &Route, group: GroupId, step: Step, reply: Reply<'_>) {
        if reply == Reply::Outdated {
            let text = || format!("{} rejects {step} from {} as outdated", route.server, route.caller);
            record_step(group, step, "refused", text);
        }
        match (step.kind, reply) {
            // The Install may still have been executed: its `Ok` may have been lost in a leader crash, and a student's
            // group may report "already done" in its own way.
            (StepKind::Install, Reply::Outdated | Reply::Unknown) => self.may_be_installed(group, step.number),
            (StepKind::Freeze, Reply::Unknown) => _ = self.frozen_data.insert((step.number, None)),
            _ => {}
        }
    }

    fn may_be_installed(&mut self, group: GroupId, number: ConfigNumber) {
        if number > self.installed {
            (self.holder, self.installed) = (group, number);
        }
    }
}

/// Creates a finding whose story shows the events at `moments`, followed by the finding's own text.
pub(super) fn found(code: Code, text: String, moments: impl IntoIterator<Item = Duration>) -> Finding {
    let now = remark(|| text.clone());
    Finding::quoting(code, text).evidence(moments.into_iter().chain([now]))
}

fn narrated_step(route: &Route, group: GroupId, step: Step, turn: Turn) -> Duration {
    let text = || match turn {
        Turn::First => format!("{} answers Ok to {step} from {}", route.server, route.caller),
        Turn::Repeated => format!("{} answers Ok to a repeated {step} from {}", route.server, route.caller),
        Turn::Outdated => format!("{} answers Ok to the outdated {step} from {}", route.server, route.caller),
    };
    let turn = match turn {
        Turn::First => "first",
        Turn::Repeated => "repeated",
        Turn::Outdated => "outdated",
    };
    record_step(group, step, turn, text)
}

fn record_step(group: GroupId, step: Step, turn: &'static str, text: impl FnOnce() -> String) -> Duration {
    narrate("shard", text, || {
        vec![
            ("shard", step.shard.into()),
            ("configuration", step.number.into()),
            ("step", format!("{:?}", step.kind).into()),
            ("group", format!("g{group}").into()),
            ("turn", turn.into()),
        ]
    })
}
