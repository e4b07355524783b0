//! Checks the stages of a membership change (§6) against the rules Membership.2, Membership.4, Membership.5 and
//! Membership.7.
//!
//! A leader must append the configurations in the correct order, and must step down once a configuration that excludes
//! it is committed. A server that is not yet a member must not start an election.
//!
//! Majorities are checked by the vote and commit watchers, using `configuration_tracker.rs`.

use std::time::Duration;

use raft_config::Configuration;
use raft_interface::{EntryId, Index, RoleName, ServerId, View};

use super::configuration_tracker::ActiveConfiguration;
use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, ViewDiff, at};
use testbed::check::{Code, Finding};

/// How long a leader may keep leading after its own removal from the cluster is committed. It may need this time to
/// tell the other servers of that commit.
const FAREWELL: Duration = Duration::from_millis(250);

#[derive(Debug, Default)]
pub(super) struct Membership {
    /// For each leader, the id of the last configuration entry that was checked.
    judged: ServerMap<EntryId>,
    /// For each leader that knows that its own removal is committed, the time at which it found out.
    removed: ServerMap<Duration>,
}

impl Watcher for Membership {
    fn crashes(&mut self, server: ServerId) {
        self.removed.remove(server);
    }

    #[inline]
    fn check_due(&mut self, model: &ClusterModel, moment: Duration) -> CheckResult {
        let is_late =
            |(_, since): &(_, &Duration)| model.slack.is_some_and(|slack| moment > **since + FAREWELL + slack);
        let Some((me, &since)) = self.removed.iter().find(is_late) else { return Ok(()) };
        self.removed.remove(me);
        Err(Box::new(removed_leader_stays(model, me, since, moment)))
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let (me, own) = (view.server, model.in_force(view.server));
        if view.role == RoleName::Leader && !own.configuration.is_member(me.0) && own.index <= view.commit_index {
            self.removed.or_insert_with(me, || moment);
        } else {
            self.removed.remove(me);
        }
        if diff.before.is_none() || view.base != diff.base_before {
            judge_snapshot(model, view, moment)?;
        }
        if view.role == RoleName::Candidate && diff.before.is_none_or(|before| before.term < view.term) {
            may_campaign(model, view, moment)?;
        }
        self.judge_steps(model, me, moment)?;
        self.check_due(model, moment)
    }

    /// Checks the configuration entries that a message's sender has newly appended as the leader. This is done at
    /// messages too, because a configuration that the test has not requested becomes known only when an AppendEntries
    /// carries it.
    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if model.has_changes() { self.judge_steps(model, event.from, event.at) } else { Ok(()) }
    }
}

impl Membership {
    /// Checks the configuration entries that a leader has appended since the last call of this function.
    fn judge_steps(&mut self, model: &ClusterModel, me: ServerId, moment: Duration) -> CheckResult {
        let server = model.server(me);
        let Some(view) = server.last_view.filter(|view| model.has_changes() && view.role == RoleName::Leader) else {
            return Ok(());
        };
        let id = |step: &ActiveConfiguration| EntryId {
            term: server.log.at(step.index).map_or(0, |entry| entry.term),
            index: step.index,
        };
        let judged = self.judged.insert(me, id(model.in_force(me))).unwrap_or_default();
        let steps = model.configurations(me).take_while(|step| id(step).term == view.term && id(step) > judged);
        for (step, before) in steps.zip(model.configurations(me).skip(1)) {
            let finding =
                |code| Finding::of(code, me, moment).term(view.term).subject(&step.configuration).evidence([moment]);
            let is_committed = before.index <= server.highest_commit;
            if let Some(why) = out_of_turn(&before, &step.configuration, is_committed) {
                return Err(Box::new(finding(Code::ChangeOutOfTurn).index(step.index).detail(format!("; {why}"))));
            }
            if let Some(behind) = newcomer_behind(model, me, &before, &step.configuration) {
                return Err(Box::new(finding(Code::NewcomerBehind).peer(behind).index(before.index)));
            }
        }
        Ok(())
    }
}

/// Returns why a leader must not append the configuration `step` after `before`, the latest one in its log, or `None`
/// if it may. A membership change goes through its stages in order, each after the previous one is committed.
/// `is_committed` says whether `before` is.
fn out_of_turn(before: &ActiveConfiguration, step: &Configuration, is_committed: bool) -> Option<String> {
    let ActiveConfiguration { index, configuration: last } = before;
    match step {
        // A new leader may repeat the latest configuration, to get an entry of its own term.
        _ if *step == **last => None,
        Configuration::CatchingUp { old, .. } if last.voters().eq([old]) => None,
        _ if last.next().as_ref() != Some(step) => {
            Some(format!("that cannot follow {last}, the latest configuration in its log"))
        }
        _ if !is_committed => Some(format!("{last} at index {index} was not committed yet")),
        _ => None,
    }
}

/// Returns a server that the leader `me` makes a voter before it has caught up, if there is one. That is a server which
/// the joint configuration `step` adds, and whose log lacks the entry of the preceding configuration, `before`.
fn newcomer_behind(
    model: &ClusterModel,
    me: ServerId,
    before: &ActiveConfiguration,
    step: &Configuration,
) -> Option<ServerId> {
    let (Configuration::Joint { old, new }, index) = (step, before.index) else { return None };
    let term = model.server(me).log.term_at(index);
    let lacks = |added: &ServerId| {
        let log = &model.server(*added).log;
        *step != *before.configuration
            && term.map_or(log.last().index < index, |term| !log.contains(EntryId { term, index }))
    };
    new.keys().filter(|id| !old.contains_key(id)).map(|id| ServerId(*id)).find(lacks)
}

/// Checks that a snapshot that a server has just loaded or installed holds the configuration as of its last entry.
fn judge_snapshot(model: &ClusterModel, view: &View, moment: Duration) -> CheckResult {
    let (me, base) = (view.server, view.base.index);
    let is_judged = |(index, _): &&(Index, Configuration)| *index == base && base <= model.highest_commit();
    let Some((_, read)) = model.server(me).base_configuration.as_ref().filter(is_judged) else { return Ok(()) };
    let due = model.configurations(me).find(|step| step.index <= base).expect("there is a first configuration");
    if !model.has_changes() || *read == *due.configuration {
        return Ok(());
    }
    let finding = Finding::of(Code::SnapshotHasOtherConfiguration, me, moment).term(view.term).index(base);
    let due = &due.configuration;
    Err(Box::new(
        finding
            .detail(format!(
                ": {me} read {read} from the snapshot at {}, but the log had {due} at that index",
                at(moment)
            ))
            .evidence([moment]),
    ))
}

#[cold]
fn removed_leader_stays(model: &ClusterModel, me: ServerId, since: Duration, moment: Duration) -> Finding {
    let finding = Finding::of(Code::RemovedLeaderStays, me, moment).subject(&model.in_force(me).configuration);
    finding.since(since).place(model.server(me).sections.commit).evidence([since]).by_omission()
}

/// Checks that a candidate is or was a member of the cluster. Former members pass, since §6 expects removed servers to
/// start elections.
fn may_campaign(model: &ClusterModel, view: &View, moment: Duration) -> CheckResult {
    let View { server: me, term, .. } = *view;
    if model.configurations(me).any(|step| step.configuration.is_member(me.0)) {
        return Ok(());
    }
    let (_, why) = model.other_configuration(me);
    Err(Box::new(
        Finding::of(Code::NonMemberCampaigns, me, moment).term(term).detail(format!("; {why}")).evidence([moment]),
    ))
}

#[cfg(test)]
mod tests {
    use raft_interface::{Entry, Index, Shown};

    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, S1, ViewExt, append, id, view};
    use crate::watch::{RaftMessage, servers_of};

    /// Runs the membership check on a leader S0 that is removing S2, and returns the id of the broken rule, if any.
    /// `steps` lists the configuration entries in its log by stage (0 is catching up, 1 is joint, 2 is final), and
    /// `commit_index` is its commit index.
    fn judged(steps: &[usize], commit_index: Index) -> Option<&'static str> {
        let offered = Configuration::CatchingUp { old: servers_of(0..3), new: servers_of(0..2) };
        let all: Vec<_> = std::iter::successors(Some(offered), Configuration::next).collect();
        let mut sent = append(1, S0, id(0, 0), &[]);
        sent.entries.extend(steps.iter().map(|step| Entry { term: 1, command: all[*step].to_command().into() }));
        let mut cluster = Cluster::new(3);
        cluster.ask(S0, S1, RaftMessage::AppendEntries(&sent));
        let changed = sent.entries.iter().map(Shown::of).collect();
        let shown = View { changed, ..view(S0, 1, &vec![1; steps.len()]).leads().commits(commit_index) };
        cluster.show(&mut Membership::default(), &shown).err()?.rule.map(testbed::check::Rule::id)
    }

    #[test]
    fn each_step_comes_when_the_one_before_is_committed_2e() {
        assert_eq!([judged(&[0, 1, 2], 2), judged(&[0, 0, 1, 1], 2)], [None; 2]);
        for (steps, commit_index) in [(&[0, 1, 2][..], 1), (&[0, 1], 0), (&[0, 2], 1), (&[2], 0), (&[0, 1, 0], 2)] {
            assert_eq!(judged(steps, commit_index), Some("Membership.4"), "{steps:?}");
        }
    }
}
