//! Describes the values that each row reads, receives, sets or returns.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use probed::debug_text::Group;
use probed::protocol::{Hit, Part};
use serde_json::{Value, json};

use super::pool::Pool;
use super::rows::{Listed, Rows};
use super::writes::Writes;
use crate::layout::seconds;
use crate::notes::Length;
use crate::origins::reads::{Execution, Read};
use crate::origins::steps::{Spot, Steps};
use crate::probe::Role;
use crate::recorded::Recorded;
use crate::source::{Sources, file_number};

/// The most values of one row. A closure on its line may be called many times.
const VALUES_MAX: usize = 16;
/// The most characters of a value that can be opened, while it is closed.
const CLOSED_CHARS_MAX: usize = 60;

/// A row's values, and the number of those that are left out.
pub(super) type OfRow = (Vec<Value>, usize);

pub(super) struct Values<'v, 'r> {
    sources: &'r Sources,
    rows: &'v Rows<'r>,
    recorded: &'v Recorded<'r>,
    pub(super) writes: Writes,
    pub(super) texts: Pool,
    /// Each value's text, followed by the key and the position of each of its parts.
    pub(super) trees: Pool,
    known_trees: HashMap<&'r str, usize>,
    /// For each file, the positions at which its lines begin.
    line_starts: Vec<Vec<usize>>,
}

impl<'v, 'r> Values<'v, 'r> {
    pub(super) fn new(recorded: &'v Recorded<'r>, rows: &'v Rows<'r>) -> Self {
        let sources = recorded.sources;
        let mut texts = Pool::default();
        let writes = Writes::new(rows, recorded, &mut texts);
        let starts = |text: &str| [0].into_iter().chain(text.match_indices('\n').map(|(end, _)| end + 1)).collect();
        let line_starts = sources.0.iter().map(|file| starts(&file.text)).collect();
        let (trees, known_trees) = Default::default();
        Self { sources, rows, recorded, writes, texts, trees, known_trees, line_starts }
    }

    /// Returns the values of each row of `listed` that has any.
    pub(super) fn of_turn(&mut self, listed: &Listed<'r>) -> BTreeMap<usize, OfRow> {
        let steps = &listed.steps;
        let mut by_row = BTreeMap::<usize, OfRow>::new();
        for spot in (0..steps.hits.len()).flat_map(|hit| steps.spots(hit)) {
            let read = self.recorded.read(steps, spot);
            let value = read.and_then(|read| self.read(listed, spot, read)).or_else(|| self.result(listed, spot));
            let Some((row, value)) = value else { continue };
            let (known, omitted) = by_row.entry(row).or_default();
            match known.contains(&value) {
                true => {}
                false if known.len() < VALUES_MAX => known.push(value),
                false => *omitted += 1,
            }
        }
        by_row
    }

    /// Returns the name and the tree of each parameter that `hit` reports.
    pub(super) fn parameters(&mut self, hit: &'r Hit) -> Vec<usize> {
        let names = self.sources.probe(hit.probe).values().map_or(&[][..], |(_, names)| names);
        let known = names.iter().zip(&hit.values).filter_map(|(named, value)| Some((named, value.text.as_deref()?)));
        known.flat_map(|(named, text)| [self.texts.number_of(&*named.label), self.tree(text)]).collect()
    }

    fn read(&mut self, listed: &Listed<'r>, spot: Spot, read: Read<'r>) -> Option<(usize, Value)> {
        let (sources, steps) = (self.sources, &listed.steps);
        let (row, columns) = self.place(steps, spot)?;
        let rewrite = read.rewriting(sources).zip(read.rewrite.and_then(|write| self.rows.of(write)));
        let Read { label, text, provenance, .. } = read;
        let source = provenance.target.and_then(|target| self.rows.of(target));
        let omitted = provenance.target.filter(|_| source.is_none()).map(|lost| {
            format!("comes from {} at {}, in a turn that this page omits", lost.place(sources), seconds(lost.at))
        });
        let mut value = self.value(steps, spot, (label, text), &omitted.unwrap_or(provenance.predicate));
        value.extend([source.map(|row| listed.link(row)).into(), columns.into()]);
        if let Some((sentence, row)) = rewrite {
            value.extend([self.texts.number_of(sentence).into(), listed.link(row).into()]);
        }
        Some((row, value.into()))
    }

    fn result(&mut self, listed: &Listed<'r>, spot: Spot) -> Option<(usize, Value)> {
        let steps = &listed.steps;
        let named = steps.named(spot).filter(|named| named.place.part == Part::Whole)?;
        let (label, predicate) = match steps.role(spot.hit)? {
            Role::Locals | Role::Variable | Role::State | Role::Literal => (&*named.label, "is set by this line"),
            Role::Changed(_) => (&*named.label, "is the value after this line"),
            Role::Result => ("the result", "is returned by this line"),
            Role::Parameters | Role::Inputs | Role::Index => return None,
        };
        let row = self.rows.of_spot(steps, spot)?;
        let mut value = self.value(steps, spot, (label, steps.text(spot)?), predicate);
        // The rows of a block or a call on the line come before its result.
        let begun = listed.rows.partition_point(|row| row.orders[0] <= steps.hits[spot.hit].order);
        value.push((listed.first_row + begun).saturating_sub(row + 1).into());
        Some((row, value.into()))
    }

    fn value(&mut self, steps: &Steps<'r>, spot: Spot, (label, text): (&str, &'r str), predicate: &str) -> Vec<Value> {
        let field = self.writes.position_of(steps, spot);
        vec![
            json!(self.texts.number_of(label)),
            json!(self.tree(text)),
            json!(self.texts.number_of(predicate)),
            json!(field),
        ]
    }

    /// Returns the row that names the value at `spot`, and the columns at which each mention on its line begins and ends.
    /// The probe is on the first line of the statement.
    fn place(&self, steps: &Steps<'_>, spot: Spot) -> Option<(usize, Vec<usize>)> {
        let probe = Execution::of(steps, spot);
        let first = self.rows.of(probe)?;
        if steps.role(spot.hit) != Some(Role::Inputs) {
            return Some((first, Vec::new()));
        }
        let starts = &self.line_starts[probe.file];
        let line_of = |position: usize| starts.partition_point(|start| *start <= position);
        let named = line_of(steps.code(spot).start);
        let own = self.rows.of(Execution { line: named, ..probe }).filter(|row| *row >= first);
        let (row, line) = own.map_or((first, probe.line), |row| (row, named));

        let text = &self.sources.0[file_number(steps.hits[spot.hit].probe)].text;
        let is_on_line = |code: &&Range<usize>| line_of(code.start) == line && line_of(code.end) == line;
        let ends = steps.named(spot)?.codes.iter().filter(is_on_line).flat_map(|code| [code.start, code.end]);
        Some((row, ends.map(|end| text[starts[line - 1]..end].encode_utf16().count()).collect()))
    }

    fn tree(&mut self, text: &'r str) -> usize {
        if let Some(known) = self.known_trees.get(text) {
            return *known;
        }
        let tree = self.add_tree(&Length::Brief.plain(text));
        self.known_trees.insert(text, tree);
        tree
    }

    fn add_tree(&mut self, text: &str) -> usize {
        let parts = Group::of(text).map(|group| Vec::from_iter(group.parts())).unwrap_or_default();
        // Opening a value such as `Some(1)` would show nothing new.
        if parts.len() < 2 && parts.iter().all(|(key, part)| key.is_empty() && Group::of(part).is_none()) {
            return self.trees.number_of([self.texts.number_of(text)]);
        }
        let mut tree = vec![self.texts.number_of(Length::Brief.value(text, CLOSED_CHARS_MAX))];
        for (key, part) in parts {
            tree.extend([self.texts.number_of(key), self.add_tree(part)]);
        }
        self.trees.number_of(tree)
    }
}
