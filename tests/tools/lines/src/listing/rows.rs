//! Turns the calls and iterations of a turn into rows. `folding.rs` decides which of them are shown.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use probed::protocol::Hit;

use super::folding::{Folding, Path};
use super::tree::{Group, Node};
use crate::layout::counted;
use crate::notes::{Length, Notes, call_of};
use crate::probe::{Kind, Probe, Role};
use crate::source::{Sources, file_number, in_same_file};

pub(super) const GAP: &str = "the middle of this turn is too long to record";

#[derive(Clone)]
pub(crate) struct Row {
    /// The orders of the row's hits. There is at least one.
    pub(crate) orders: Vec<u64>,
    pub(crate) at: Duration,
    /// The number of calls around the row.
    pub(crate) depth: usize,
    /// The number of blocks around the row in its function.
    pub(crate) nesting: usize,
    pub(crate) content: Content,
}

#[derive(Clone)]
pub(crate) enum Content {
    /// A line of a file. It `is_routine` as its statement is.
    Code {
        file: usize,
        line: usize,
        notes: Notes,
        is_routine: bool,
    },
    /// This many iterations of a loop, or calls of a closure, are folded.
    Repetitions(usize),
    /// The thread panics at this place, which has no probes.
    Panic(String),
    Remark(String),
}

impl Content {
    /// Returns the sentence of a row that has no code.
    pub(crate) fn remark(&self) -> Option<String> {
        Some(match self {
            Self::Code { .. } => return None,
            Self::Repetitions(count) => format!("{} of these lines", counted(*count, "more repetition")),
            Self::Panic(place) => format!("it panics at {place}, in code that is not traced here"),
            Self::Remark(remark) => remark.clone(),
        })
    }
}

impl Row {
    /// Returns the position of the file and the line of the row's code.
    pub(crate) fn place(&self) -> Option<(usize, usize)> {
        if let Content::Code { file, line, .. } = self.content { Some((file, line)) } else { None }
    }
}

/// Builds the rows of one turn.
pub(super) struct Folder<'f, 's> {
    sources: &'s Sources,
    folding: Folding<'f>,
    length: Length,
    rows: Vec<Row>,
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

impl<'f, 's> Folder<'f, 's> {
    pub(super) fn fold(sources: &'s Sources, folding: Folding<'f>, length: Length, nodes: &[Node<'_>]) -> Vec<Row> {
        let mut folder = Self { sources, folding, length, rows: Vec::new() };
        folder.add_all(nodes, &mut Scope::default());
        folder.rows
    }

    fn add_all(&mut self, nodes: &[Node<'_>], scope: &mut Scope) {
        // Without waiting, a loop may take many messages.
        let chosen = nodes.iter().find_map(|node| match node {
            Node::Call(group) | Node::Iteration(group) => self.folding.is_chosen(group).then_some(group.first.probe),
            _ => None,
        });
        for node in nodes {
            match node {
                Node::Call(call)
                    if chosen.is_some() && scope.callable.is_none() && self.folding.is_other_work(call) => {}
                Node::Iteration(other) if chosen == Some(other.first.probe) && self.folding.is_other_work(other) => {
                    scope.repeated.entry(other.first.probe).or_default();
                }
                Node::Hit(hit) => self.add_hit(hit, scope),
                Node::Call(call) => self.add_call(call, scope),
                Node::Iteration(iteration) => self.add_iteration(iteration, scope),
                Node::Return => *scope = Scope::default(),
                Node::Gap(next) => {
                    *scope = Scope::default();
                    self.push(next, 0, 0, Content::Remark(GAP.to_owned()));
                }
            }
        }
    }

    fn add_hit(&mut self, hit: &Hit, scope: &mut Scope) {
        let probe = self.sources.probe(hit.probe);
        self.folding.note_shown(hit);
        scope.callable.get_or_insert(in_same_file(hit.probe, probe.callable));
        match &probe.kind {
            Kind::Values { role: Role::Parameters, .. } => {}
            Kind::Step { lines, is_routine, .. } => {
                scope.latest_step = probe.line;
                if scope.rows.contains_key(&probe.line) {
                    self.add_notes(hit, probe.line, scope);
                }
                for (position, line) in lines.iter().enumerate() {
                    self.add_line(hit, *line, (probe.nesting + position.min(1), *is_routine), scope);
                }
            }
            Kind::Values { role, values } => {
                let of_fields = values.iter().filter(|_| matches!(role, Role::Literal)).filter_map(|it| it.line);
                for line in BTreeSet::from_iter(of_fields.chain([probe.line])) {
                    self.add_notes(hit, line, scope);
                }
                // An assigned literal has no notes for its fields, but they may be the origin of a value.
                let fields = values.iter().filter_map(|it| scope.rows.get(&it.line?));
                fields.for_each(|row| self.rows[*row].orders.push(hit.order));
            }
            _ => self.add_notes(hit, probe.line, scope),
        }
    }

    fn add_notes(&mut self, hit: &Hit, line: usize, scope: &mut Scope) {
        let Probe { kind, nesting, .. } = self.sources.probe(hit.probe);
        self.add_line(hit, line, (*nesting, false), scope);
        let Row { orders, content, .. } = &mut self.rows[scope.rows[&line]];
        orders.push(hit.order);
        if let Content::Code { notes, .. } = content {
            if matches!(kind, Kind::Values { role: Role::Locals | Role::Variable | Role::State, .. })
                && scope.latest_step > line
            {
                notes.defer();
            }
            notes.add(kind, hit, Some(line), self.length);
        }
    }

    fn add_line(&mut self, hit: &Hit, line: usize, (nesting, is_routine): (usize, bool), scope: &mut Scope) {
        if let Entry::Vacant(row) = scope.rows.entry(line) {
            row.insert(self.rows.len());
            let content = Content::Code { file: file_number(hit.probe), line, notes: Notes::default(), is_routine };
            self.push(hit, scope.depth, nesting.saturating_sub(scope.outer_blocks), content);
        }
    }

    fn push(&mut self, hit: &Hit, depth: usize, nesting: usize, content: Content) {
        self.rows.push(Row { orders: vec![hit.order], at: hit.at, depth, nesting, content });
    }

    fn add_iteration(&mut self, iteration: &Group<'_>, scope: &mut Scope) {
        let Probe { line, nesting, .. } = *self.sources.probe(iteration.first.probe);
        let loop_begins_here = scope.latest_step == line;
        let is_first = loop_begins_here && !scope.repeated.contains_key(&iteration.first.probe);
        let is_last = !loop_begins_here && !self.rows.is_empty() && self.folding.only_returns_to_wait(iteration);
        if !is_last && self.is_new_repetition(iteration, nesting, scope) {
            let mut inner = scope.inner(scope.callable);
            // The first iteration shares the row of the loop's statement.
            inner.rows.extend(scope.rows.get(&line).filter(|_| is_first).map(|row| (line, *row)));
            let source = self.sources.file_of(iteration.first.probe).line(line);
            self.add_line(
                iteration.first,
                line,
                (nesting, source.is_some_and(|code| code.ends_with("loop {"))),
                &mut inner,
            );
            self.rows[inner.rows[&line]].orders.push(iteration.first.order);
            self.add_all(&iteration.nodes, &mut inner);
        }
    }

    /// Returns true if an iteration or a closure's call must be shown, and otherwise counts it as folded.
    fn is_new_repetition(&mut self, group: &Group<'_>, nesting: usize, scope: &mut Scope) -> bool {
        if self.folding.is_new_repetition(group, scope.repeated.entry(group.first.probe).or_default()) {
            return true;
        }
        let nesting = nesting.saturating_sub(scope.outer_blocks);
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
                if let Some(row) = scope.rows.get(&probe.line).filter(|_| is_one_line) {
                    // The line that only defined the closure now runs it too.
                    if let Content::Code { is_routine, .. } = &mut self.rows[*row].content {
                        *is_routine = false;
                    }
                    let has_row = |node: &&Node<'_>| !matches!(node, Node::Hit(hit) if self.is_of_step(hit));
                    for node in Vec::from_iter(call.nodes.iter().filter(has_row)) {
                        self.add_all(std::slice::from_ref(node), scope);
                    }
                } else if self.is_new_repetition(call, probe.nesting + 1, scope) {
                    self.add_all(&call.nodes, &mut inner);
                }
            }
            // A thread or a handler often begins with a closure that only calls a method.
            Kind::Closure { is_one_line: true, .. }
                if is_at_top && !self.folding.needs_own_lines(call) && call.calls().count() == 1 =>
            {
                call.calls().for_each(|callee| self.add_call(callee, scope));
            }
            _ if is_at_top => {
                if self.is_new_repetition(call, 0, scope) {
                    self.add_all(&call.nodes, &mut Scope { outer_blocks, ..inner });
                }
            }
            _ if self.folding.is_worth_showing(call) => {
                self.name_callee(call, scope);
                self.add_all(&call.nodes, &mut Scope { depth: scope.depth + 1, outer_blocks, ..inner });
            }
            _ => {}
        }
    }

    /// Says which function the next rows belong to, and with which arguments. The calling line has room for one call.
    fn name_callee(&mut self, call: &Group<'_>, scope: &Scope) {
        let Kind::Function { name, .. } = &self.sources.probe(call.first.probe).kind else { return };
        let parameters = call.nodes.first().and_then(|node| {
            let Node::Hit(hit) = node else { return None };
            let (_, values) = self.sources.probe(hit.probe).values().filter(|(role, _)| *role == Role::Parameters)?;
            Some(call_of(name, values, hit, self.length))
        });
        let text = parameters.unwrap_or_else(|| format!("{name}()"));
        // A statement has all of its rows before those of its first callee.
        let own_rows = self.rows.iter_mut().rev().take_while(|row| row.depth == scope.depth);
        for Row { content, .. } in own_rows {
            let Content::Code { file, line, notes, .. } = content else { break };
            if self.sources.0[*file].line(*line).is_some_and(|code| code.contains(&format!("{name}("))) {
                if !text.contains(" = ") || notes.add_callee(text.clone()) {
                    return;
                }
                break;
            }
            if *line <= scope.latest_step {
                break;
            }
        }
        self.push(
            call.first,
            scope.depth,
            self.sources.probe(call.first.probe).nesting,
            Content::Remark(format!("calls {text}")),
        );
    }

    /// Returns true if `hit` only says that a statement begins, and what it reads.
    fn is_of_step(&self, hit: &Hit) -> bool {
        let kind = &self.sources.probe(hit.probe).kind;
        matches!(kind, Kind::Step { remark: None, .. } | Kind::Values { role: Role::Inputs, .. })
    }
}
