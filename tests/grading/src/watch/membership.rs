//! The steps of a change of members (§6): Membership.2, Membership.4, Membership.5.
//!
//! A leader appends each configuration in its turn, and steps down when one without it is committed. A server that is
//! no member yet begins no election.
//!
//! Boundary: when servers act. The watchers of votes and commits count the majorities, with `members.rs`.

use std::collections::BTreeMap;
use std::time::Duration;

use raft::{EntryId, RoleName, ServerId, View};
use raft_config::Configuration;

use super::members::InForce;
use super::{Known, ViewDiff, Watcher, Wire, at};
use crate::check::{Broken, Kind};

/// A leader that is removed may stay this long, to tell the others of the commit.
const FAREWELL: Duration = Duration::from_millis(250);

#[derive(Debug, Default)]
pub(super) struct Membership {
    /// The last configuration of each leader that was judged.
    judged: BTreeMap<ServerId, EntryId>,
    /// The leaders that know their removal to be committed, and since when.
    removed: BTreeMap<ServerId, Duration>,
}

impl Watcher for Membership {
    fn crashes(&mut self, server: ServerId) {
        self.removed.remove(&server);
    }

    fn check_due(&mut self, known: &Known, moment: Duration) -> Result<(), Broken> {
        let is_late =
            |(_, since): &(_, &Duration)| known.slack.is_some_and(|slack| moment > **since + FAREWELL + slack);
        let Some((me, since)) = self.removed.iter().find(is_late) else { return Ok(()) };
        let (now, own, then) = (at(moment), &known.in_force(*me).configuration, at(*since));
        let message = format!("{me} still leads at {now}; it is not in {own}, which it committed at {then}");
        Err(Broken::new(Kind::Liveness, "Membership.5", message).since([*since]).by_omission())
    }

    fn observe(&mut self, known: &Known, diff: &ViewDiff, view: &View, moment: Duration) -> Result<(), Broken> {
        let (me, own) = (view.server, known.in_force(view.server));
        if view.role == RoleName::Leader && !own.configuration.is_member(me.0) && own.index <= view.commit_index {
            self.removed.entry(me).or_insert(moment);
        } else {
            self.removed.remove(&me);
        }
        if view.role == RoleName::Candidate && diff.before.is_none_or(|before| before.term < view.term) {
            may_campaign(known, view, moment)?;
        }
        self.judge_steps(known, me, moment)?;
        self.check_due(known, moment)
    }

    /// A configuration that no test has asked for is known only when it is sent.
    fn hear(&mut self, known: &Known, wire: &Wire<'_>) -> Result<(), Broken> {
        self.judge_steps(known, wire.from, wire.at)
    }
}

impl Membership {
    /// Judges the configurations that a leader has appended since this was last called.
    fn judge_steps(&mut self, known: &Known, me: ServerId, moment: Duration) -> Result<(), Broken> {
        let server = known.server(me);
        let Some(view) = server.last_view.filter(|view| known.has_changes() && view.role == RoleName::Leader) else {
            return Ok(());
        };
        let id = |step: &InForce| EntryId {
            term: server.log.at(step.index).map_or(0, |entry| entry.term),
            index: step.index,
        };
        let judged = self.judged.insert(me, id(known.in_force(me))).unwrap_or_default();
        let steps = known.configurations(me).take_while(|step| id(step).term == view.term && id(step) > judged);
        for (step, before) in steps.zip(known.configurations(me).skip(1)) {
            if let Some((rule, why)) =
                wrong_step(known, me, &before, &step.configuration, before.index <= view.commit_index)
            {
                let message = format!("{me} appends {} at {}; {why}", step.configuration, at(moment));
                return Err(Broken::new(Kind::Safety, rule, message).since([moment]));
            }
        }
        Ok(())
    }
}

/// The rule that forbids `step` after `before`, and why.
fn wrong_step(
    known: &Known,
    me: ServerId,
    before: &InForce,
    step: &Configuration,
    is_committed: bool,
) -> Option<(&'static str, String)> {
    let InForce { index, configuration: last } = before;
    match step {
        _ if *step == **last => None, // A new leader may repeat one, to have an entry of its term.
        Configuration::CatchingUp { old, .. } if last.voters().eq([old]) => None,
        _ if last.next().as_ref() != Some(step) => {
            Some(("Membership.4", format!("that is no step after {last}, the latest in its log")))
        }
        _ if !is_committed => Some(("Membership.4", format!("{last} at index {index} is not committed"))),
        Configuration::Joint { old, new } => {
            let term = known.server(me).log.term_at(*index);
            let lacks = |added: &ServerId| {
                let log = &known.server(*added).log;
                term.map_or(log.last().index < *index, |term| !log.contains(EntryId { term, index: *index }))
            };
            let behind = new.keys().filter(|id| !old.contains_key(id)).map(|id| ServerId(*id)).find(lacks)?;
            Some((
                "Membership.2",
                format!("{behind} has not caught up: it lacks entry {index}, which began the change"),
            ))
        }
        _ => None,
    }
}

/// A candidate is a member, or was one: §6 expects removed servers to begin elections.
fn may_campaign(known: &Known, view: &View, moment: Duration) -> Result<(), Broken> {
    let View { server: me, term, .. } = *view;
    if known.configurations(me).any(|step| step.configuration.is_member(me.0)) {
        return Ok(());
    }
    let (_, why) = known.other_configuration(me);
    let message = format!("{me} becomes a candidate in term {term} at {}, and is no member; {why}", at(moment));
    Err(Broken::new(Kind::Safety, "Membership.2", message).since([moment]))
}

#[cfg(test)]
mod tests {
    use raft::{Entry, Index, Shown};

    use super::*;
    use crate::watch::testing::{Cluster, S0, S1, ViewExt, append, id, view};
    use crate::watch::{Said, servers_of};

    /// S0 leads, and removes S2. Its log has these steps of the change, which only a message has shown.
    fn judged(steps: &[usize], commit_index: Index) -> Option<&'static str> {
        let offered = Configuration::CatchingUp { old: servers_of(0..3), new: servers_of(0..2) };
        let all: Vec<_> = std::iter::successors(Some(offered), Configuration::next).collect();
        let mut sent = append(1, S0, id(0, 0), &[]);
        sent.entries.extend(steps.iter().map(|step| Entry { term: 1, command: all[*step].to_command().into() }));
        let mut cluster = Cluster::new(3);
        cluster.ask(S0, S1, Said::AppendEntries(&sent));
        let changed = sent.entries.iter().map(Shown::of).collect();
        let shown = View { changed, ..view(S0, 1, &vec![1; steps.len()]).leads().commits(commit_index) };
        cluster.show(&mut Membership::default(), &shown).err()?.rule
    }

    #[test]
    fn each_step_comes_when_the_one_before_is_committed_2e() {
        assert_eq!([judged(&[0, 1, 2], 2), judged(&[0, 0, 1, 1], 2)], [None; 2]);
        for (steps, commit_index) in [(&[0, 1, 2][..], 1), (&[0, 1], 0), (&[0, 2], 1), (&[2], 0), (&[0, 1, 0], 2)] {
            assert_eq!(judged(steps, commit_index), Some("Membership.4"), "{steps:?}");
        }
    }
}
