//! Turns the calls and iterations of a turn into rows, and folds what would only repeat or distract.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::paths::Path;
use super::tree::{Group, Node};
use crate::notes::{Length, Notes};
use crate::probe::{Kind, Probe, Role};
use crate::protocol::Hit;
use crate::request::Relevance;
use crate::source::{Source, Sources, file_number, in_same_file};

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
    /// This many iterations are folded, because the turn is listed for another one.
    OtherIterations(usize),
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
    pub(super) path: Path,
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
    /// The line of the latest statement or arm.
    latest_step: usize,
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
        self.add_all(nodes, &mut Scope::default());
        self.rows
    }

    /// Returns true if `group` is finished and has events of its own, but none for which the turn is listed.
    fn is_other_work(&self, group: &Group<'_>) -> bool {
        group.last_event.is_some_and(|last| last != group.first.event) && !self.has_event(group)
    }

    fn fold_call(&mut self, call: &Group<'_>) {
        if let Kind::Function { name, .. } = &self.sources.probe(call.first.probe).kind
            && name != "fmt"
        {
            self.shown.folded_functions.insert(name);
        }
    }

    fn fold_iteration(&mut self, iteration: &Group<'_>, scope: &mut Scope) {
        scope.repeated.entry(iteration.first.probe).or_default();
        if let Some(Row { content: Content::OtherIterations(count), .. }) = self.rows.last_mut() {
            return *count += 1;
        }
        let nesting = self.sources.probe(iteration.first.probe).nesting.saturating_sub(scope.outer_blocks);
        self.push(iteration.first, scope.depth, nesting, Content::OtherIterations(1));
    }

    pub(super) fn shows_all(&self) -> bool {
        self.length == Length::Whole
    }

    fn add_all(&mut self, nodes: &[Node<'_>], scope: &mut Scope) {
        // Without waiting, a test may call a server many times, and a loop may take many messages.
        let is_chosen = |node: &Node<'_>| matches!(node, Node::Call(it) | Node::Iteration(it) if self.has_event(it));
        let chosen = nodes.iter().find(|node| !self.shows_all() && is_chosen(node));
        for node in nodes {
            match node {
                Node::Call(call) if chosen.is_some() && scope.callable.is_none() && self.is_other_work(call) => {
                    self.fold_call(call);
                }
                Node::Iteration(other)
                    if matches!(chosen, Some(Node::Iteration(it)) if it.first.probe == other.first.probe)
                        && self.relevance != Relevance::Marked
                        && self.is_other_work(other) =>
                {
                    self.fold_iteration(other, scope);
                }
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
        scope.callable.get_or_insert(in_same_file(hit.probe, probe.callable));
        if matches!(probe.kind, Kind::Step { .. }) {
            scope.latest_step = probe.line;
        }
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
                    if matches!(kind, Kind::Values { role: Role::Locals | Role::State, .. })
                        && scope.latest_step > probe.line
                    {
                        notes.defer();
                    }
                    notes.add(kind, hit, self.length);
                }
                // A step may begin on the line of an earlier one, and still continue on others.
                let lines = if let Kind::Step { lines, .. } = kind { &lines[1..] } else { &[] };
                lines.iter().for_each(|line| self.add_line(hit, *line, probe.nesting + 1, scope));
            }
        }
    }

    fn add_line(&mut self, hit: &Hit, line: usize, nesting: usize, scope: &mut Scope) {
        if let Entry::Vacant(row) = scope.rows.entry(line) {
            row.insert(self.rows.len());
            let content = Content::Code { source: self.sources.file_of(hit.probe), line, notes: Notes::default() };
            self.push(hit, scope.depth, nesting.saturating_sub(scope.outer_blocks), content);
        }
    }

    fn push(&mut self, hit: &Hit, depth: usize, nesting: usize, content: Content<'s>) {
        self.rows.push(Row { order: hit.order, at: hit.at, depth, nesting, content });
    }

    fn add_iteration(&mut self, iteration: &Group<'_>, scope: &mut Scope) {
        let Probe { line, nesting, .. } = *self.sources.probe(iteration.first.probe);
        let is_first = scope.latest_step == line && !scope.repeated.contains_key(&iteration.first.probe);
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
        let loop_begins_here = scope.latest_step == self.sources.probe(iteration.first.probe).line;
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
        let mut path = Path::from([(file_number(group.first.probe), 0, None)]);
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
            Kind::Closure { caller, is_one_line } if scope.callable == Some(in_same_file(call.first.probe, caller)) => {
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
}
