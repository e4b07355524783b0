//! Decides whether a call or an iteration has anything new to show.
//!
//! Its *path* is the set of its lines, with the results of their conditions. It is shown if its path has something that
//! has not been shown yet.

use std::collections::BTreeSet;
use std::ops::Range;

use probed::protocol::Hit;

use super::tree::{Group, Node};
use crate::probe::{Kind, Role};
use crate::source::{Sources, file_number};

/// Lines, each with its file and with the result of a condition on it.
pub(super) type Path = BTreeSet<(usize, usize, Option<bool>)>;

/// Which helpers are shown below their calls, from most to fewest.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Helpers {
    /// All of them, and every iteration too.
    All,
    /// All but the accessors.
    Computing,
    /// Those that change the state, or that the decisive line depends on.
    Changing,
    /// Those that the decisive line depends on, unless they only serve another one that has no effect.
    Deciding,
}

/// What a turn is listed for.
#[derive(Default)]
pub(super) struct Focus {
    /// The events for which it is chosen.
    pub(super) events: Vec<u64>,
    /// The events of the turn's share of the reaction for which it is chosen.
    pub(super) share: Range<u64>,
    /// The orders of the hits that must not be folded.
    pub(super) essential: BTreeSet<u64>,
    /// The orders of the hits that those depend on.
    pub(super) deciding: BTreeSet<u64>,
}

pub(super) struct Folding<'f> {
    pub(super) sources: &'f Sources,
    pub(super) focus: &'f Focus,
    pub(super) helpers: Helpers,
    pub(super) shown: Path,
}

impl Folding<'_> {
    pub(super) fn shows_all(&self) -> bool {
        self.helpers == Helpers::All
    }

    /// Returns true if `call` must be shown itself, and not only through its callees.
    pub(super) fn needs_own_lines(&self, call: &Group<'_>) -> bool {
        let own = call.nodes.iter().filter_map(|node| if let Node::Hit(hit) = node { Some(*hit) } else { None });
        self.shows_all() || own.chain([call.first]).any(|hit| self.focus.essential.contains(&hit.order))
    }

    pub(super) fn note_shown(&mut self, hit: &Hit) {
        self.shown.extend(self.mark_of(hit));
    }

    /// Returns true if `group` has a hit or an event for which the turn is listed.
    pub(super) fn is_chosen(&self, group: &Group<'_>) -> bool {
        let has_event = |event: &u64| group.first.event < *event && group.last_event.is_none_or(|last| *event <= last);
        !self.shows_all() && (has_any(group, &self.focus.essential) || self.focus.events.iter().any(has_event))
    }

    /// Returns true if `group` is finished and has events of its own, but nothing for which the turn is listed.
    pub(super) fn is_other_work(&self, group: &Group<'_>) -> bool {
        let has_events = group.last_event.is_some_and(|last| last != group.first.event);
        let Range { start, end } = self.focus.share;
        let is_in_share = group.first.event < end && group.last_event.is_some_and(|last| start <= last);
        has_events && !is_in_share && !self.is_chosen(group) && !has_any(group, &self.focus.deciding)
    }

    /// Returns true if the turn ends in `iteration`, which changes nothing.
    pub(super) fn only_returns_to_wait(&self, iteration: &Group<'_>) -> bool {
        let is_important = self.shows_all() || self.is_chosen(iteration) || has_any(iteration, &self.focus.deciding);
        iteration.last_event.is_none() && !iteration.assigns && !is_important
    }

    /// Returns true if `group` must be shown, although the repetitions before it have taken the path `earlier`.
    pub(super) fn is_new_repetition(&self, group: &Group<'_>, earlier: &mut Path) -> bool {
        // Equal lines can still differ in whether they send something.
        let has_events = group.last_event != Some(group.first.event);
        let mut path = Path::from([(file_number(group.first.probe), 0, Some(has_events))]);
        self.collect_path(&group.nodes, &mut path);
        let is_new =
            self.shows_all() || !path.is_subset(earlier) || group.last_event.is_none() || self.is_chosen(group);
        earlier.extend(path);
        is_new
    }

    /// Returns true if a helper is shown below its call.
    pub(super) fn is_worth_showing(&self, call: &Group<'_>) -> bool {
        if self.shows_all() || call.last_event.is_none() || has_any(call, &self.focus.essential) {
            return true;
        }
        let mut path = Path::new();
        if self.is_eligible(call) {
            self.collect_path(&call.nodes, &mut path);
        }
        let is_new = |(file, line, _): &(usize, usize, _)| {
            self.shown.range((*file, *line, None)..=(*file, *line, Some(true))).next().is_none()
        };
        path.iter().any(is_new)
    }

    fn is_eligible(&self, call: &Group<'_>) -> bool {
        let is_closure = matches!(self.sources.probe(call.first.probe).kind, Kind::Closure { .. });
        let decides = has_any(call, &self.focus.deciding) && (call.computes || call.has_effect);
        // A function that neither tests, returns nor changes anything may lack a statement.
        let is_result = |hit: &Hit| matches!(self.sources.probe(hit.probe).values(), Some((Role::Result, _)));
        let is_plain = |node: &Node<'_>| matches!(node, Node::Hit(hit) if hit.holds.is_none() && !is_result(hit));
        let is_useless = !call.assigns && call.last_event == Some(call.first.event) && call.nodes.iter().all(is_plain);
        match self.helpers {
            // A service's call into Raft matters only if the failure is about Raft.
            _ if call.leaves_crate => decides,
            _ if call.ignores_inputs || is_useless && call.has_effect => true,
            Helpers::All | Helpers::Computing => is_closure || call.has_effect || call.computes,
            Helpers::Changing => is_closure || decides || call.assigns,
            Helpers::Deciding => is_closure || decides && !call.is_detail,
        }
    }

    /// Returns what `hit` adds to a path. A value alone adds nothing, and a line counts once however many steps it has.
    fn mark_of(&self, hit: &Hit) -> Option<(usize, usize, Option<bool>)> {
        let probe = self.sources.probe(hit.probe);
        let callable = &self.sources.file_of(hit.probe).probes[probe.callable];
        let is_one_line = matches!(callable.kind, Kind::Closure { is_one_line: true, .. });
        let counts = !is_one_line && !matches!(probe.kind, Kind::Values { .. });
        counts.then_some((file_number(hit.probe), probe.line, hit.holds))
    }

    fn collect_path(&self, nodes: &[Node<'_>], path: &mut Path) {
        for node in nodes {
            match node {
                Node::Hit(hit) => path.extend(self.mark_of(hit)),
                Node::Call(call) if self.is_eligible(call) => self.collect_path(&call.nodes, path),
                Node::Iteration(iteration) => self.collect_path(&iteration.nodes, path),
                Node::Call(_) | Node::Return | Node::Gap(_) => {}
            }
        }
    }
}

fn has_any(group: &Group<'_>, orders: &BTreeSet<u64>) -> bool {
    orders.range(group.first.order..group.end).next().is_some()
}
