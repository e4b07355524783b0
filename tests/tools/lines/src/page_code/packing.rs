//! Converts the recorded turns to the data that the page's `scripts/code.js` describes and reads.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::time::Duration;

use plumbing::listing_request::{Moment, Turn};
use serde_json::{Value, json};

use super::Omission;
use crate::layout::seconds;
use crate::listing::outline::{Outline, all_rows, heading_of};
use crate::listing::rows::{Content, Row};
use crate::notes::Length;
use crate::origins::reads::{Execution, Explainer, Read};
use crate::origins::steps::{Spot, Steps};
use crate::recorded::Recorded;
use crate::source::Sources;

/// The most values of one row. A closure on its line may be called many times.
const READS_MAX: usize = 12;
/// The most characters of a value.
const VALUE_CHARS_MAX: usize = 80;

/// The numbers of each turn's events.
type Events = BTreeMap<Turn, Vec<u64>>;

/// A turn with its rows, each with true if it is shown at first.
struct Listed<'r> {
    steps: Steps<'r>,
    rows: Vec<(Row, bool)>,
    /// The number of its first row. Rows are numbered across all turns.
    first_row: usize,
}

struct Packer {
    /// The number of the row of each hit.
    rows: BTreeMap<Execution, usize>,
    /// For each file, the positions at which its lines end.
    line_ends: Vec<Vec<usize>>,
    texts: Pool,
    /// A thread that polls executes the same rows again and again.
    shapes: Pool,
}

/// Items that are stored once each, and referred to by their positions.
#[derive(Default)]
struct Pool {
    items: Vec<Value>,
    numbers: HashMap<Value, usize>,
}

pub(super) fn pack(
    recorded: &Recorded<'_>,
    outline: Option<&Outline>,
    (moments, handovers): (&[Moment], &[(u64, Moment)]),
    omission: Option<&Omission>,
) -> Value {
    let turns = listed_turns(recorded, outline);
    let mut packer = Packer::new(recorded, &turns);
    let mut events = Events::new();
    for moment in moments {
        events.entry(moment.turn).or_default().push(moment.event);
    }

    let mut explainer = Explainer::new(recorded);
    let packed = Vec::from_iter(turns.iter().map(|listed| {
        let Listed { steps, .. } = listed;
        let turn = steps.turn();
        let decisive = outline.filter(|outline| outline.start.turn == turn);
        let own_events = events.get(&turn).into_iter().flatten();
        json!({
            "heading": decisive.map_or_else(|| heading_of(recorded, steps, &listed.rows), |outline| outline.heading.clone()),
            "node": turn.node,
            "first": [steps.hits[0].order, steps.hits[0].at.as_micros() as u64, steps.hits[0].event],
            "is_copy": turn.copy != 0,
            "events": Vec::from_iter(own_events.flat_map(|event| [*event, packer.row_at(listed, *event) as u64])),
            "rows": packer.pack_rows(listed, explainer.reads(steps)),
        })
    }));

    let origins = outline.iter().flat_map(|outline| &outline.origins);
    let origins = origins.filter_map(|(sentence, origin)| Some(json!([sentence, packer.row_of(*origin)?])));
    let files = recorded.sources.0.iter().map(|file| json!([recorded.sources.short_name(file), file.path, file.text]));
    json!({
        "files": Vec::from_iter(files),
        "turns": packed,
        "start": outline.and_then(|outline| packer.row_of(outline.start)),
        "is_marked": outline.is_some_and(|outline| outline.is_marked),
        "spawned": packer.spawned_events(recorded, &turns, &events),
        "handled": packer.handlers(&turns, handovers),
        "origins": Vec::from_iter(origins),
        "omission": pack_omission(&turns, omission),
        "texts": packer.texts.items,
        "shapes": packer.shapes.items,
    })
}

/// Returns the turns that have any rows, in the order in which they begin.
fn listed_turns<'r>(recorded: &Recorded<'r>, outline: Option<&Outline>) -> Vec<Listed<'r>> {
    let mut traces = Vec::from_iter(&recorded.recording.traces);
    traces.sort_by_key(|trace| trace.hits.first[0].order);
    let mut turns = Vec::new();
    let mut first_row = 0;
    for trace in traces {
        let steps = Steps::new(recorded.sources, trace);
        let decisive = outline.filter(|outline| outline.start.turn == trace.turn);
        let rows = all_rows(&steps, decisive.map(|outline| &outline.rows[..]));
        let count = rows.len();
        if count > 0 {
            turns.push(Listed { steps, rows, first_row });
        }
        first_row += count;
    }
    turns
}

/// Says from where on the page has every hit, unless it has them all.
fn pack_omission(turns: &[Listed<'_>], omission: Option<&Omission>) -> Option<Value> {
    let own = Vec::from_iter(turns.iter().map(|listed| listed.steps.trace).filter(|trace| trace.turn.copy == 0));
    // The middle of a very long turn is not recorded.
    let gaps = own.iter().filter(|trace| trace.hits.omitted > 0).filter_map(|trace| trace.hits.last.front());
    // The limit usually falls inside a turn, and the turns that have interrupted that one may be missing.
    let first_of_last = omission.and_then(|omission| {
        let first = omission.latest.iter().find_map(|turn| own.iter().find(|trace| trace.turn == *turn))?;
        first.hits.iter().next_back()
    });
    let whole = gaps.chain(first_of_last).max_by_key(|hit| hit.order)?;
    let sentence = match omission {
        Some(Omission { hits_max, .. }) => format!(
            "A page holds the last {hits_max} probe hits of a run. Before {} s, this page has only the turns that the \
             report cites, and the writers of their values.",
            seconds(whole.at)
        ),
        None => "The middle of a turn in this run is too long to record.".to_owned(),
    };
    Some(json!({"order": whole.order, "at": whole.at.as_micros() as u64, "sentence": sentence}))
}

impl Packer {
    fn new(recorded: &Recorded<'_>, turns: &[Listed<'_>]) -> Self {
        let mut rows = BTreeMap::new();
        for listed in turns {
            let turn = listed.steps.turn();
            for (number, (row, _)) in (listed.first_row..).zip(&listed.rows) {
                let Some((file, line)) = row.place() else { continue };
                rows.extend(
                    row.orders.iter().map(|&order| (Execution { turn, file, line, order, at: Duration::ZERO }, number)),
                );
            }
        }
        let line_ends = recorded.sources.0.iter().map(|file| file.text.match_indices('\n').map(|it| it.0).collect());
        Self { rows, line_ends: line_ends.collect(), texts: Pool::default(), shapes: Pool::default() }
    }

    /// Returns the row of `execution`. Some hits, as in a closure of one line, belong to the latest row of their line.
    fn row_of(&self, execution: Execution) -> Option<usize> {
        self.rows
            .range(Execution { order: 0, at: Duration::ZERO, ..execution }..=execution)
            .next_back()
            .map(|(_, row)| *row)
    }

    /// Returns the row that is running at `event`.
    fn row_at(&self, listed: &Listed<'_>, event: u64) -> usize {
        let statement = listed.steps.statement_before(event);
        let row = statement.and_then(|(hit, _)| self.row_of(Execution::of(&listed.steps, Spot::of(hit))));
        row.unwrap_or(listed.first_row)
    }

    /// Pairs the arrival of each request that its handler passes on with the first row that runs for it in another thread.
    fn handlers(&self, turns: &[Listed<'_>], handovers: &[(u64, Moment)]) -> Vec<u64> {
        let listed = BTreeMap::from_iter(turns.iter().map(|listed| (listed.steps.turn(), listed)));
        let row = |take: &Moment| listed.get(&take.turn).map(|listed| self.row_at(listed, take.event) as u64);
        handovers.iter().filter_map(|(arrival, take)| Some([*arrival, row(take)?])).flatten().collect()
    }

    /// Pairs the `events` of turns without rows with the row that has spawned their thread, as `call_then` does.
    fn spawned_events(&self, recorded: &Recorded<'_>, turns: &[Listed<'_>], events: &Events) -> Vec<u64> {
        let listed = BTreeMap::from_iter(turns.iter().map(|listed| (listed.steps.turn(), listed)));
        let spawning_row = |turn: Turn| {
            let spawn = recorded.spawn(turn)?.moment;
            let spawner = listed.get(&spawn.turn)?;
            // The test may spawn a thread after the student's function has returned.
            let last = spawner.steps.statement_before(spawn.event)?.1 - 1;
            let is_outside = spawner.steps.hits[last].is_return && spawner.steps.calling_statement(last).is_none();
            (!is_outside).then(|| self.row_at(spawner, spawn.event) as u64)
        };
        let mut pairs = Vec::new();
        for (turn, events) in events.iter().filter(|(turn, _)| !listed.contains_key(turn)) {
            let Some(row) = spawning_row(*turn) else { continue };
            pairs.extend(events.iter().flat_map(|event| [*event, row]));
        }
        pairs
    }

    /// Returns the row that names the value at `spot`. Its probe is on the first line of the statement.
    fn row_naming(&self, steps: &Steps<'_>, spot: Spot) -> Option<usize> {
        let probe = Execution::of(steps, spot);
        let first = self.row_of(probe)?;
        let code = steps.code(spot);
        let line = self.line_ends[probe.file].partition_point(|end| *end < code.start) + 1;
        Some(self.row_of(Execution { line, ..probe }).map_or(first, |row| row.max(first)))
    }

    fn pack_rows(&mut self, listed: &Listed<'_>, reads: Vec<(Spot, Read<'_>)>) -> Vec<usize> {
        let mut by_row = BTreeMap::<usize, Vec<Read<'_>>>::new();
        for (spot, read) in reads {
            let Some(row) = self.row_naming(&listed.steps, spot) else { continue };
            let known = by_row.entry(row).or_default();
            if known.len() < READS_MAX && !known.iter().any(|it| it.label == read.label && it.text == read.text) {
                known.push(read);
            }
        }
        let hits = &listed.steps.hits;
        let mut rows = Vec::new();
        for (number, (row, is_shown)) in (listed.first_row..).zip(&listed.rows) {
            let reads = by_row.remove(&number).unwrap_or_default();
            let (code, notes) = match &row.content {
                Content::Code { file, line, notes, .. } => {
                    (listed.steps.sources.0[*file].line(*line), notes.without_inputs().text(Length::Brief))
                }
                Content::Remark(_) | Content::Panic(_) => (None, row.content.remark().unwrap_or_default()),
                Content::Repetitions(_) | Content::OtherIterations(_) => (None, String::new()),
            };
            let (file, line) = row.place().unwrap_or_default();
            let order = row.orders[0];
            let event = listed.steps.position_of(order).map_or(0, |hit| hits[hit].event);
            let reads = Vec::from_iter(
                reads.into_iter().map(|read| self.pack_read(listed.steps.sources, read, listed.first_row..number)),
            );
            let shape = json!([
                file,
                line,
                row.depth,
                row.nesting,
                u8::from(*is_shown),
                order - hits[0].order,
                (row.at - hits[0].at).as_micros() as u64,
                event.saturating_sub(hits[0].event),
                self.texts.number_of(code.unwrap_or_default()),
                self.texts.number_of(notes),
                reads,
            ]);
            rows.push(self.shapes.number_of(shape));
        }
        rows
    }

    /// The `earlier` rows of the same turn are counted backward from the reader, so that equal turns have equal rows.
    fn pack_read(&mut self, sources: &Sources, read: Read<'_>, earlier: Range<usize>) -> Value {
        let link = |row: usize| if earlier.contains(&row) { row as i64 - earlier.end as i64 } else { row as i64 };
        let rewrite = read.rewriting(sources).zip(read.rewrite);
        let Read { label, text, provenance, .. } = read;
        let text = Length::Brief.value(text, VALUE_CHARS_MAX);
        let target = provenance.target.and_then(|target| self.row_of(target));
        let omitted = provenance.target.filter(|_| target.is_none()).map(|lost| {
            format!("comes from {} at {}, in a turn that this page omits", lost.place(sources), seconds(lost.at))
        });
        let predicate = omitted.unwrap_or(provenance.predicate);
        let mut packed = Vec::from([label, &text, &predicate].map(|text| Value::from(self.texts.number_of(text))));
        packed.push(target.map(link).into());
        if let Some((sentence, row)) = rewrite.and_then(|(sentence, write)| Some((sentence, self.row_of(write)?))) {
            packed.extend([self.texts.number_of(sentence).into(), link(row).into()]);
        }
        packed.into()
    }
}

impl Pool {
    /// Returns the position of `item`, and adds it if it is new.
    fn number_of(&mut self, item: impl Into<Value>) -> usize {
        *self.numbers.entry(item.into()).or_insert_with_key(|item| {
            self.items.push(item.clone());
            self.items.len() - 1
        })
    }
}
