//! Turns the calls and iterations of a turn into rows, and folds what would only repeat or distract.
//!
//! One idea decides most of that. The *path* of a call or an iteration is the set of its lines, with the results of
//! their conditions. It is shown if its path has something that has not been shown yet.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::tree::{Group, Node};
use crate::notes::{Length, Notes};
use crate::probe::{Kind, Probe, Role};
use crate::protocol::Hit;
use crate::request::Relevance;
use crate::source::{Source, Sources};

/// Lines, each with its file and with the result of a condition on it.
pub(super) type Path = BTreeSet<(u64, usize, Option<bool>)>;

pub(super) struct Row<'s> {
    /// The position of the row's first hit among those of all turns.
    pub(super) order: u64,
    pub(super) at: Duration,
    /// The number of calls around the row.
    pub(super) depth: usize,
    /// The number of blocks around the row in its function.
    pub(super) nesting: usize,
    pub(super) content: Content<'s>,
}

pub(super) enum Content<'s> {
    Code {
        source: &'s Source,
        line: usize,
        notes: Notes,
    },
    /// This many iterations of a loop, or calls of a closure, are folded.
    Repetitions(usize),
    /// This many rows are folded.
    Lines(usize),
    Remark(String),
}

impl<'s> Row<'s> {
    /// Returns the file and the line of the row's code.
    pub(super) fn place(&self) -> Option<(&'s str, usize)> {
        if let Content::Code { source, line, .. } = self.content { Some((&source.path, line)) } else { None }
    }
}

/// What has been shown or folded in the turns so far.
#[derive(Clone, Default)]
pub(super) struct Shown<'s> {
    path: Path,
    pub(super) folded_functions: BTreeSet<&'s str>,
}

/// Builds the rows of one turn.
pub(super) struct Folder<'f, 's> {
    pub(super) sources: &'s Sources,
    pub(super) relevance: Relevance,
    /// The events for which the turn is listed.
    pub(super) events: &'f [u64],
    pub(super) length: Length,
    pub(super) shown: &'f mut Shown<'s>,
    pub(super) in_turn: Path,
    pub(super) rows: Vec<Row<'s>>,
}

/// A call or an iteration that is being shown.
#[derive(Default)]
struct Scope {
    depth: usize,
    /// The number of blocks around a closure's definition, which do not indent it where a helper calls it.
    outer_blocks: usize,
    /// The probe of the function or closure, unless the turn begins inside it.
    callable: Option<u64>,
    /// The position of the latest row for each line.
    rows: BTreeMap<usize, usize>,
    /// The paths of the shown iterations and closures, by their first probe.
    repeated: BTreeMap<u64, Path>,
}

impl Scope {
    fn inner(&self, callable: Option<u64>) -> Self {
        Self { depth: self.depth, outer_blocks: self.outer_blocks, callable, ..Self::default() }
    }
}

impl<'s> Folder<'_, 's> {
    pub(super) fn fold(mut self, nodes: &[Node<'_>]) -> Vec<Row<'s>> {
        // Without waiting, a test may call a server many times. Only the chosen calls matter then.
        let is_chosen = |node: &Node<'_>| matches!(node, Node::Call(call) if self.has_event(call));
        let has_chosen_call = !self.shows_all() && nodes.iter().any(is_chosen);
        let mut scope = Scope::default();
        for node in nodes {
            match node {
                Node::Call(call) if has_chosen_call && scope.callable.is_none() && self.is_other_request(call) => {
                    self.fold_call(call);
                }
                _ => self.add_all(std::slice::from_ref(node), &mut scope),
            }
        }
        self.rows
    }

    /// Returns true if `call` has events of its own, but none for which the turn is listed.
    fn is_other_request(&self, call: &Group<'_>) -> bool {
        call.last_event != Some(call.first.event) && !self.has_event(call)
    }

    fn fold_call(&mut self, call: &Group<'_>) {
        if let Kind::Function { name, .. } = &self.sources.probe(call.first.probe).kind {
            self.shown.folded_functions.insert(name);
        }
    }

    fn shows_all(&self) -> bool {
        self.length == Length::Whole
    }

    fn add_all(&mut self, nodes: &[Node<'_>], scope: &mut Scope) {
        for node in nodes {
            match node {
                Node::Hit(hit) => self.add_hit(hit, scope),
                Node::Call(call) => self.add_call(call, scope),
                Node::Iteration(iteration) => self.add_iteration(iteration, scope),
                Node::Return => *scope = Scope::default(),
                Node::Gap(next) => {
                    *scope = Scope::default();
                    self.push(next, 0, 0, Content::Remark("the middle of this turn is too long to record".to_owned()));
                }
            }
        }
    }

    fn add_hit(&mut self, hit: &Hit, scope: &mut Scope) {
        let probe = self.sources.probe(hit.probe);
        self.shown.path.extend(self.mark_of(hit));
        self.in_turn.extend(self.mark_of(hit));
        scope.callable.get_or_insert(hit.probe >> 32 << 32 | probe.callable as u64);
        match &probe.kind {
            Kind::Values { role: Role::Parameters, .. } if !self.shows_all() => {}
            Kind::Step { lines, .. } if !scope.rows.contains_key(&probe.line) => {
                for (position, line) in lines.iter().enumerate() {
                    self.add_line(hit, *line, probe.nesting + position.min(1), scope);
                }
            }
            kind => {
                if !scope.rows.contains_key(&probe.line) {
                    self.add_line(hit, probe.line, probe.nesting, scope);
                }
                if let Content::Code { notes, .. } = &mut self.rows[scope.rows[&probe.line]].content {
                    notes.add(kind, hit, self.length);
                }
                // A step may begin on the line of an earlier one, and still continue on others.
                let lines = if let Kind::Step { lines, .. } = kind { &lines[1..] } else { &[] };
                lines.iter().for_each(|line| self.add_line(hit, *line, probe.nesting + 1, scope));
            }
        }
    }

    fn add_line(&mut self, hit: &Hit, line: usize, nesting: usize, scope: &mut Scope) {
        if !scope.rows.contains_key(&line) {
            scope.rows.insert(line, self.rows.len());
            let content = Content::Code { source: self.sources.file_of(hit.probe), line, notes: Notes::default() };
            self.push(hit, scope.depth, nesting.saturating_sub(scope.outer_blocks), content);
        }
    }

    fn push(&mut self, hit: &Hit, depth: usize, nesting: usize, content: Content<'s>) {
        self.rows.push(Row { order: hit.order, at: hit.at, depth, nesting, content });
    }

    fn add_iteration(&mut self, iteration: &Group<'_>, scope: &mut Scope) {
        let Probe { line, nesting, .. } = *self.sources.probe(iteration.first.probe);
        let is_first = !scope.repeated.contains_key(&iteration.first.probe);
        if self.only_returns_to_wait(iteration, scope) {
            let remark = Content::Remark("the loop continues until the thread waits".to_owned());
            let Row { order, at, .. } = self.rows[self.rows.len() - 1];
            let nesting = nesting.saturating_sub(scope.outer_blocks);
            self.rows.push(Row { order, at, depth: scope.depth, nesting, content: remark });
        } else if self.is_new_repetition(iteration, nesting, scope) {
            let mut inner = scope.inner(scope.callable);
            // The first iteration shares the row of the loop's statement.
            inner.rows.extend(scope.rows.get(&line).filter(|_| is_first).map(|row| (line, *row)));
            self.add_line(iteration.first, line, nesting, &mut inner);
            self.add_all(&iteration.nodes, &mut inner);
        }
    }

    /// Returns true if the turn has done its work in a loop's previous iteration, and this one changes nothing.
    fn only_returns_to_wait(&self, iteration: &Group<'_>, scope: &Scope) -> bool {
        let loop_begins_here = scope.rows.contains_key(&self.sources.probe(iteration.first.probe).line);
        let is_important = self.shows_all() || self.relevance == Relevance::Marked || self.has_event(iteration);
        iteration.last_event.is_none()
            && !iteration.assigns
            && !loop_begins_here
            && !is_important
            && !self.rows.is_empty()
    }

    /// Returns true if `group` contains an event for which the turn is listed.
    fn has_event(&self, group: &Group<'_>) -> bool {
        self.events.iter().any(|event| group.first.event < *event && group.last_event.is_none_or(|last| *event <= last))
    }

    /// Returns true if an iteration or a closure's call must be shown, and otherwise counts it as folded.
    fn is_new_repetition(&mut self, group: &Group<'_>, nesting: usize, scope: &mut Scope) -> bool {
        let mut path = Path::from([(group.first.probe >> 32, 0, None)]);
        self.collect_path(&group.nodes, &mut path);
        let nesting = nesting.saturating_sub(scope.outer_blocks);
        let earlier = scope.repeated.entry(group.first.probe).or_default();
        if self.shows_all() || !path.is_subset(earlier) || group.last_event.is_none() || self.has_event(group) {
            earlier.extend(path);
            return true;
        }
        match self.rows.last_mut() {
            Some(Row { content: Content::Repetitions(count), depth, nesting: own, .. })
                if (*depth, *own) == (scope.depth, nesting) =>
            {
                *count += 1;
            }
            _ => self.push(group.first, scope.depth, nesting, Content::Repetitions(1)),
        }
        false
    }

    fn add_call(&mut self, call: &Group<'_>, scope: &mut Scope) {
        let probe = self.sources.probe(call.first.probe);
        let is_at_top = scope.callable.is_none();
        let outer_blocks = probe.nesting + usize::from(matches!(probe.kind, Kind::Closure { is_one_line: false, .. }));
        let mut inner = scope.inner(Some(call.first.probe));
        match probe.kind {
            // A closure that its own function calls, as through an iterator, is a part of that function.
            Kind::Closure { caller, is_one_line }
                if scope.callable == Some(call.first.probe >> 32 << 32 | caller as u64) =>
            {
                if is_one_line && scope.rows.contains_key(&probe.line) {
                    let has_row = |node: &&Node<'_>| !matches!(node, Node::Hit(hit) if self.is_of_step(hit));
                    for node in Vec::from_iter(call.nodes.iter().filter(has_row)) {
                        self.add_all(std::slice::from_ref(node), scope);
                    }
                } else if self.is_new_repetition(call, probe.nesting + 1, scope) {
                    self.add_all(&call.nodes, &mut inner);
                }
            }
            // A thread or a handler often begins with a closure that only calls a method.
            Kind::Closure { is_one_line: true, .. } if is_at_top && !self.shows_all() && call.calls().count() == 1 => {
                call.calls().for_each(|callee| self.add_call(callee, scope));
            }
            _ if is_at_top => {
                if self.is_new_repetition(call, 0, scope) {
                    self.add_all(&call.nodes, &mut Scope { outer_blocks, ..inner });
                }
            }
            _ if self.is_worth_showing(call) => {
                self.add_all(&call.nodes, &mut Scope { depth: scope.depth + 1, outer_blocks, ..inner });
            }
            _ => self.fold_call(call),
        }
    }

    /// Returns true if `hit` only says that a statement begins, and what it reads.
    fn is_of_step(&self, hit: &Hit) -> bool {
        let kind = &self.sources.probe(hit.probe).kind;
        matches!(kind, Kind::Step { remark: None, .. } | Kind::Values { role: Role::Inputs, .. })
    }

    fn is_worth_showing(&self, call: &Group<'_>) -> bool {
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
    fn mark_of(&self, hit: &Hit) -> Option<(u64, usize, Option<bool>)> {
        let probe = self.sources.probe(hit.probe);
        let is_one_line = matches!(
            self.sources.file_of(hit.probe).probes[probe.callable].kind,
            Kind::Closure { is_one_line: true, .. }
        );
        let counts = !is_one_line && !matches!(probe.kind, Kind::Values { .. });
        counts.then_some((hit.probe >> 32, probe.line, hit.holds))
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

/// Returns true if `path` has a line that is not in `known`, whatever the results of its conditions.
fn has_line_outside(path: &Path, known: &Path) -> bool {
    path.iter().any(|(file, line, _)| known.range((*file, *line, None)..=(*file, *line, Some(true))).next().is_none())
}
