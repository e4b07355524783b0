//! Collects the steps in the life of a log entry, and links each to the step that it had to wait for.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use grading::check::Rule;
use labsim::shared_sort;
use raft_interface::{EntryId, Index, ServerId, Term};

use super::progress::{Climb, Progress};
use crate::events::{Event, What};
use crate::facts::Verdict;

/// The kinds of steps, in the order in which they happen for one server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Milestone {
    /// A client begins the call that leads to the entry.
    Requested,
    /// The test calls `start`, or the client's request arrives at the leader.
    Submitted,
    Appended,
    Sent,
    InSnapshot,
    Stored,
    Acknowledged,
    Committed,
    /// A request tells a follower that the entry is committed.
    Announced,
    /// A follower's commit index reaches the entry.
    Known,
    Applied,
    Answered,
    /// The client's call returns.
    Returned,
    /// A server replaces the entry, removes it, or restarts without it.
    Lost,
}

#[derive(Clone, Copy)]
pub(crate) struct LifeStep<'a> {
    pub(crate) milestone: Milestone,
    /// The server that the step is about. For a leader's message, this is the follower.
    pub(crate) server: ServerId,
    pub(crate) event: Event<'a>,
    /// True for the acknowledgment that completes a majority.
    completes_majority: bool,
}

pub(crate) struct Life<'a> {
    pub(crate) entry: EntryId,
    /// The steps that the record proves, in order.
    pub(crate) steps: Vec<LifeStep<'a>>,
}

/// Which of a server's incarnations, and which of its leaders, count toward a life.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    /// Each step is the first of its kind in the run.
    First,
    /// Like `First`, but ignores the terms and incarnations outside these two event numbers, which is quicker.
    Between(u64, u64),
    /// Only the steps of a server's last incarnation count, and only its exchanges with the last leader that reached it.
    Latest,
}

impl Milestone {
    /// Returns the words that complete the sentence "The entry is ...".
    pub(super) fn words(self) -> &'static str {
        match self {
            Self::Requested => "requested",
            Self::Submitted => "submitted",
            Self::Appended => "appended",
            Self::Sent => "sent",
            Self::InSnapshot => "received in a snapshot",
            Self::Stored => "stored",
            Self::Acknowledged => "acknowledged",
            Self::Committed => "committed",
            Self::Announced => "announced as committed",
            Self::Known => "known to be committed",
            Self::Applied => "applied",
            Self::Answered => "answered",
            Self::Returned => "returned",
            Self::Lost => "lost",
        }
    }

    /// Returns the rule of Figure 2 that requires this step to follow the step `from`, if there is one.
    pub(super) fn rule(self, from: Self) -> Option<Rule> {
        match self {
            Self::Sent | Self::InSnapshot | Self::Stored | Self::Acknowledged => Some(Rule::Leaders3),
            Self::Committed => Some(Rule::Leaders4),
            Self::Known => Some(Rule::AppendEntries5),
            Self::Applied if from.implies_commit() => Some(Rule::AllServers1),
            _ => None,
        }
    }

    /// Returns true if this step proves that its entry is committed.
    pub(crate) fn implies_commit(self) -> bool {
        (Self::Committed..=Self::Applied).contains(&self)
    }
}

impl<'a> LifeStep<'a> {
    pub(super) fn new(milestone: Milestone, server: ServerId, event: Event<'a>) -> Self {
        Self { milestone, server, event, completes_majority: false }
    }

    /// Returns true if the later steps on all servers depend on this one.
    fn concerns_all(&self) -> bool {
        self.completes_majority || self.milestone <= Milestone::Appended || self.milestone == Milestone::Committed
    }

    fn order(&self) -> (u64, Milestone) {
        (self.event.number, self.milestone)
    }
}

impl<'a> Life<'a> {
    pub(crate) fn step(&self, milestone: Milestone, server: ServerId) -> Option<LifeStep<'a>> {
        self.steps.iter().find(|step| step.milestone == milestone && step.server == server).copied()
    }

    pub(super) fn has_majority(&self) -> bool {
        self.steps.iter().any(|step| step.completes_majority)
    }

    /// Returns the latest of the earlier steps that `step` depends on.
    pub(crate) fn before(&self, step: LifeStep<'a>) -> Option<LifeStep<'a>> {
        let is_needed = |earlier: &&LifeStep<'a>| {
            let is_on_path =
                earlier.milestone < step.milestone && (earlier.concerns_all() || earlier.server == step.server);
            // A later leader can send only an entry that it has stored.
            let is_copy_of_sender = (earlier.milestone, step.milestone) == (Milestone::Stored, Milestone::Sent)
                && Some(earlier.server) == step.event.node;
            earlier.order() < step.order() && (is_on_path || is_copy_of_sender)
        };
        let mut needed = self.steps.iter().filter(is_needed);
        // Once the entry is committed, acknowledgments no longer matter. Until then, only the majority's does.
        let is_committed = needed.clone().any(|earlier| earlier.milestone.implies_commit());
        let matters =
            |it: &&LifeStep<'a>| it.milestone != Milestone::Acknowledged || it.completes_majority && !is_committed;
        needed.rfind(matters).copied().filter(|_| step.milestone != Milestone::Lost)
    }

    /// Returns `last` and the steps that it depends on, in order. Their stages add up to the time until `last`.
    pub(crate) fn chain(&self, last: LifeStep<'a>) -> Vec<LifeStep<'a>> {
        let mut chain = Vec::from_iter(successors(Some(last), |step| self.before(*step)));
        chain.reverse();
        chain
    }

    /// Returns the step that ends the life: the client's result, or else the last time that a server applies the entry.
    pub(crate) fn end(&self) -> Option<LifeStep<'a>> {
        let last = |milestone| self.steps.iter().rfind(|step| step.milestone == milestone).copied();
        last(Milestone::Returned).or_else(|| last(Milestone::Applied))
    }
}

impl<'a> Progress<'a> {
    /// Returns the life of each entry that has had this index, by term.
    pub(crate) fn lives(&self, index: Index, scope: Scope) -> Vec<Life<'a>> {
        let named = self.named_steps.range((index, 0)..=(index, Term::MAX));
        let mut steps = BTreeMap::from_iter(named.map(|((_, term), steps)| (*term, steps.clone())));

        // These steps name only an index. They belong to the entry that the acting server has there. If that is unknown,
        // as after a snapshot, they belong to the committed entry.
        let covering = self.covering_steps(index, scope);
        let commits = covering.iter().filter(|step| step.milestone.implies_commit());
        let only = steps.keys().next().copied().filter(|_| steps.len() == 1 && self.model.trace.is_complete());
        let committed = commits.filter_map(|step| self.term_in(*step, index)).next().or(only);
        for step in covering {
            if let Some(own) = self.term_in(step, index).or(committed).and_then(|term| steps.get_mut(&term)) {
                own.push(step);
            }
        }
        for server in self.servers() {
            let changes = self.model.logs.of(server).at(server, index);
            let settled = Vec::from_iter(changes.iter().filter(|change| change.is_ever_settled()));
            for pair in settled.windows(2).filter(|pair| pair[0].term != pair[1].term) {
                let lost = self.model.trace.event(pair[1].settled).map(|it| LifeStep::new(Milestone::Lost, server, it));
                pair[0].term.and_then(|term| steps.get_mut(&term)).into_iter().for_each(|own| own.extend(lost));
            }
        }
        steps.into_iter().map(|(term, steps)| self.life(EntryId { index, term }, steps, scope)).collect()
    }

    /// Returns the steps in which an index, such as a commit index, reaches `index`, in order.
    fn covering_steps(&self, index: Index, scope: Scope) -> Vec<LifeStep<'a>> {
        let mut steps = Vec::new();
        for (&(milestone, server), climbs) in &self.climbs {
            let climbs = match scope {
                Scope::First => climbs,
                Scope::Between(start, end) => Climb::during(climbs, &(start..end)),
                Scope::Latest => &climbs[climbs.len().saturating_sub(1)..],
            };
            for climb in climbs {
                let reaching = climb.advances.get(climb.advances.partition_point(|advance| advance.index < index));
                // A server that skips an entry has not applied it, but nobody is waiting for it either.
                let reaching =
                    reaching.filter(|it| scope == Scope::Latest || it.index == index || !is_single(it.event));
                steps.extend(reaching.map(|advance| LifeStep::new(milestone, server, advance.event)));
            }
        }
        shared_sort::by_key(&mut steps, LifeStep::order);
        steps
    }

    /// Returns the term of the entry that the server which acts in `step` has at `index`, if the record shows it.
    fn term_in(&self, step: LifeStep<'a>, index: Index) -> Option<Term> {
        // An acknowledgment is about the entry that the leader had when it sent the request.
        let request = step.event.arrived().and_then(|message| self.model.trace.sending_of(message));
        let event = if step.milestone == Milestone::Acknowledged { request? } else { step.event };
        self.model.logs.holding(event.node?, index, event)?.term
    }

    /// Returns the steps of the client whose request arrives in `submitted`.
    fn steps_of_client(&self, submitted: LifeStep<'a>) -> Vec<LifeStep<'a>> {
        let trace = self.model.trace;
        let call = submitted.event.call().and_then(|rpc| self.model.calls.making(rpc));
        let ended = call.filter(|call| call.answered(trace).is_some_and(|it| it.number == submitted.event.number));
        let events = [
            (Milestone::Requested, call.map(|call| call.invoke)),
            (Milestone::Answered, trace.reply_to(submitted.event)),
            (Milestone::Returned, ended.and_then(|call| Some(call.result?.0))),
        ];
        events.into_iter().filter_map(|(it, event)| Some(LifeStep::new(it, submitted.server, event?))).collect()
    }

    /// Orders the steps of `entry`, keeps the first of each kind, and adds those of its client.
    fn life(&self, entry: EntryId, mut steps: Vec<LifeStep<'a>>, scope: Scope) -> Life<'a> {
        let submitted = steps.iter().find(|step| step.milestone == Milestone::Submitted).copied();
        // A test that waits for the servers does not wait for a client's reply.
        steps.extend(submitted.filter(|_| scope != Scope::Latest).into_iter().flat_map(|it| self.steps_of_client(it)));
        shared_sort::by_key(&mut steps, LifeStep::order);

        let win = self.model.wins_in(&self.group, u64::MAX).find(|win| win.won_term() == Some(entry.term));
        let creator = win.and_then(|win| win.node).or(submitted.map(|step| step.server));
        let mut seen = BTreeSet::new();
        steps.retain(|step| {
            use Milestone::{Acknowledged, Announced, Applied, Committed, InSnapshot, Sent, Stored};
            let has = |milestones: &[Milestone]| milestones.iter().any(|it| seen.contains(&(*it, step.server)));
            // A later leader may tell a server what it has long known.
            let is_news = match step.milestone {
                InSnapshot => !has(&[Stored, Acknowledged]),
                _ if scope == Scope::Latest => true,
                Sent | Acknowledged => Some(step.server) != creator,
                Announced => !has(&[Committed, Applied]),
                _ => true,
            };
            is_news && seen.insert((step.milestone, step.server))
        });

        let mut is_committed = false;
        let mut holders = Some(BTreeSet::new());
        for step in &mut steps {
            match step.milestone {
                Milestone::Stored if Some(step.server) == creator => step.milestone = Milestone::Appended,
                Milestone::Committed if is_committed => step.milestone = Milestone::Known,
                Milestone::Acknowledged => {
                    let Some(servers) = &mut holders else { continue };
                    servers.extend(step.event.node.into_iter().chain([step.server]));
                    step.completes_majority = self.model.is_majority(step.event, servers) == Verdict::Right;
                    holders.take_if(|_| step.completes_majority);
                }
                _ => {}
            }
            is_committed |= step.milestone.implies_commit();
        }
        Life { entry, steps }
    }
}

/// Returns true if a service receives exactly one entry in `event`.
fn is_single(event: Event<'_>) -> bool {
    matches!(event.what, What::Apply { .. } | What::Flow(_)) && !event.is_snapshot_message()
}
