//! Decides whether a call or an iteration has anything new to show.
//!
//! Its *path* is the set of its lines, with the results of their conditions. It is shown if its path has something that
//! has not been shown yet.

use std::collections::BTreeSet;

use super::rows::Folder;
use super::tree::{Group, Node};
use crate::probe::Kind;
use crate::protocol::Hit;
use crate::request::Relevance;
use crate::source::file_number;

/// Lines, each with its file and with the result of a condition on it.
pub(super) type Path = BTreeSet<(usize, usize, Option<bool>)>;

impl Folder<'_, '_> {
    /// Returns true if a helper is shown below its call.
    pub(super) fn is_worth_showing(&self, call: &Group<'_>) -> bool {
        if self.shows_all() || call.last_event.is_none() {
            return true;
        }
        let mut path = Path::new();
        if self.is_eligible(call) {
            self.collect_path(&call.nodes, &mut path);
        }
        // The values of a change matter in each important turn, even if another turn has shown the same lines.
        let is_own_change = self.relevance == Relevance::Marked || self.relevance == Relevance::Cited && call.assigns;
        let known = if is_own_change { &self.in_turn } else { &self.shown.path };
        has_line_outside(&path, known)
    }

    /// Returns false for a helper that only computes a value, and for a call into a lower layer, as from a service into
    /// Raft. The marked turn shows even those, except for accessors.
    fn is_eligible(&self, call: &Group<'_>) -> bool {
        let is_closure = matches!(self.sources.probe(call.first.probe).kind, Kind::Closure { .. });
        let has_effect = is_closure || call.has_effect;
        if self.relevance == Relevance::Marked { has_effect || call.computes } else { has_effect && !call.leaves_crate }
    }

    /// Returns what `hit` adds to a path. A value alone adds nothing, and a line counts once however many steps it has.
    pub(super) fn mark_of(&self, hit: &Hit) -> Option<(usize, usize, Option<bool>)> {
        let probe = self.sources.probe(hit.probe);
        let is_one_line = matches!(
            self.sources.file_of(hit.probe).probes[probe.callable].kind,
            Kind::Closure { is_one_line: true, .. }
        );
        let counts = !is_one_line && !matches!(probe.kind, Kind::Values { .. });
        counts.then_some((file_number(hit.probe), probe.line, hit.holds))
    }

    pub(super) fn collect_path(&self, nodes: &[Node<'_>], path: &mut Path) {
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

/// Returns true if `path` has a line that is not in `known`, whatever the results of its conditions.
fn has_line_outside(path: &Path, known: &Path) -> bool {
    path.iter().any(|(file, line, _)| known.range((*file, *line, None)..=(*file, *line, Some(true))).next().is_none())
}
