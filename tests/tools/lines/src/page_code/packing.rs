//! Assembles the data that the page's `scripts/code.js` describes and reads.

use std::collections::BTreeMap;
use std::time::Duration;

use plumbing::listing_request::{Moment, Page, Turn};
use probed::protocol::{Ends, Hit, Recording};
use serde_json::{Value, json};

use super::files;
use super::pool::Pool;
use super::rows::{Listed, Rows};
use super::stacks::Stacks;
use super::values::Values;
use crate::layout::seconds;
use crate::listing::outline::{Outline, heading_of};
use crate::listing::rows::Content;
use crate::notes::Length;
use crate::recorded::Recorded;

/// The numbers of each turn's events.
type Events = BTreeMap<Turn, Vec<u64>>;

struct Packer<'p, 'r> {
    recorded: &'p Recorded<'r>,
    rows: &'p Rows<'r>,
    /// The turns that have any rows.
    turns: BTreeMap<Turn, &'p Listed<'r>>,
    events: Events,
    /// The position of each share of a reaction, by its thread and its first event.
    shares: BTreeMap<(u32, u64), usize>,
    stacks: Stacks<'r>,
    values: Values<'p, 'r>,
    /// The different rows and calls.
    shapes: Pool,
}

/// `whole` is the replay that has counted all hits, and found the part of the run that the page holds.
pub(super) fn pack(recorded: &Recorded<'_>, outline: Option<&Outline>, page: &Page, whole: &Recording) -> Value {
    let rows = &Rows::new(recorded, outline);
    let first_whole = first_whole_hit(&rows.turns, &whole.latest);
    let listed = Vec::from_iter(rows.turns.iter().filter(|listed| !listed.rows.is_empty()));
    let mut events = Events::new();
    for moment in &page.moments {
        events.entry(moment.turn).or_default().push(moment.event);
    }
    let mut packer = Packer {
        recorded,
        rows,
        turns: listed.iter().map(|listed| (listed.steps.turn(), *listed)).collect(),
        events,
        shares: page.shares.iter().map(|(first, _)| (first.turn.thread, first.event)).zip(0..).collect(),
        stacks: Stacks::new(rows, first_whole.map_or(0, |hit| hit.order)),
        values: Values::new(recorded, rows),
        shapes: Pool::default(),
    };
    let origins = outline.iter().flat_map(|outline| &outline.origins);
    let origins = origins.filter_map(|(sentence, origin)| Some((sentence, rows.of(*origin)?)));
    let mut code = json!({
        "start": outline.and_then(|outline| rows.of(outline.start)),
        "is_marked": outline.is_some_and(|outline| outline.is_marked),
        "inputs": Vec::from_iter(page.shares.iter().map(|(_, input)| input)),
        "spawned": packer.spawned_events(),
        "handled": packer.handlers(&page.handovers),
        "origins": Vec::from_iter(origins),
        "omission": omission(first_whole.map(|hit| hit.at), whole.after_latest),
    });
    // `json!` would copy these large parts.
    code["turns"] = listed.iter().map(|listed| packer.turn(listed)).collect();
    code["files"] = files::pack(recorded.sources, &whole.reached).into();
    code["fields"] = packer.values.writes.pack(recorded.sources).into();
    code["texts"] = packer.values.texts.items.into();
    code["trees"] = packer.values.trees.items.into();
    code["shapes"] = packer.shapes.items.into();
    code
}

/// Returns the hit from which on the page has every hit, unless it has them from the start of the run.
fn first_whole_hit<'r>(turns: &[Listed<'r>], latest: &Ends<Turn>) -> Option<&'r Hit> {
    let own = Vec::from_iter(turns.iter().map(|listed| listed.steps.trace).filter(|trace| trace.turn.copy == 0));
    // The middle of a very long turn is not recorded.
    let gaps = own.iter().filter(|trace| trace.hits.omitted > 0).filter_map(|trace| trace.hits.last.front());
    // The limit usually falls inside a turn, and the turns that have interrupted that one may be missing.
    let first = latest.iter().find_map(|turn| own.iter().find(|trace| trace.turn == *turn));
    let end_of_first = first.filter(|_| latest.omitted > 0).and_then(|trace| trace.hits.iter().next_back());
    gaps.chain(end_of_first).max_by_key(|hit| hit.order)
}

/// Describes the part of the run that has all of its code, unless that is the whole run.
fn omission(from: Option<Duration>, to: Option<Duration>) -> Option<Value> {
    let before = from.map(|from| {
        format!(
            "Before {} s, it has only the code that the report cites, and the writers of its values.",
            seconds(from)
        )
    });
    let after = to.map(|to| format!("From {} s on, it has no code.", seconds(to)));
    let sentence =
        Vec::from_iter(["This page holds a part of a long run.".to_owned()].into_iter().chain(before).chain(after))
            .join(" ");
    let micros = |time: Option<Duration>| time.map(|time| time.as_micros() as u64);
    from.or(to).map(|_| json!({"from": micros(from), "to": micros(to), "sentence": sentence}))
}

impl<'r> Packer<'_, 'r> {
    fn turn(&mut self, listed: &Listed<'r>) -> Value {
        let (turn, first) = (listed.steps.turn(), listed.steps.hits[0]);
        let events = self.events.get(&turn).into_iter().flatten();
        let events = Vec::from_iter(events.flat_map(|event| [*event, self.rows.at(listed, *event) as u64]));
        let mut calls = Vec::new();
        let rows = self.rows_of(listed, &mut calls);
        json!([
            turn.node,
            turn.copy,
            turn.thread,
            [first.order, first.at.as_micros() as u64, first.event],
            self.stretches(listed),
            events,
            rows,
            Vec::from_iter(calls.into_iter().map(|call| self.call(listed, call))),
        ])
    }

    /// Divides the rows of a turn by their shares of reactions. Each stretch has its length, its share and its heading.
    fn stretches(&self, listed: &Listed<'_>) -> Vec<Value> {
        let Turn { copy, thread, .. } = listed.steps.turn();
        // If the test calls a function, that call's share begins only with its first event.
        let first = self.events.get(&listed.steps.turn()).filter(|_| listed.steps.enters(0)).map_or(0, |all| all[0]);
        let share_at = |order| {
            let begun = self.shares.range((thread, 0)..=(thread, event_at(listed, order).max(first)));
            begun.map(|(_, share)| *share).next_back().filter(|_| copy == 0)
        };
        let stretches = listed.rows.chunk_by(|one, next| share_at(one.orders[0]) == share_at(next.orders[0]));
        Vec::from_iter(stretches.map(|rows| {
            let order = rows[0].orders[0];
            json!([
                rows.len(),
                share_at(order),
                heading_of(self.recorded, &listed.steps, rows, event_at(listed, order))
            ])
        }))
    }

    /// Returns the shapes of the rows of `listed`, and adds the calls that they run in to `calls`.
    fn rows_of(&mut self, listed: &Listed<'r>, calls: &mut Vec<usize>) -> Vec<usize> {
        let first = listed.steps.hits[0];
        let mut values = self.values.of_turn(listed);
        let mut positions = BTreeMap::new();
        let mut shapes = Vec::new();
        for (number, row) in listed.numbers().zip(&listed.rows) {
            let Content::Code { file, line, notes, .. } = &row.content else { continue };
            let call = *positions.entry(self.stacks.of_rows[number]).or_insert_with_key(|call| {
                calls.push(*call);
                calls.len() - 1
            });
            let (values, omitted) = values.remove(&number).unwrap_or_default();
            let numbers = [
                *file as u64,
                *line as u64,
                row.orders[0] - first.order,
                (row.at - first.at).as_micros() as u64,
                event_at(listed, row.orders[0]).saturating_sub(first.event),
                call as u64,
                self.values.texts.number_of(notes.text(Length::Brief)) as u64,
                omitted as u64,
            ];
            let values = values.into_iter().map(|value| self.shapes.number_of(value) as u64);
            let shape = Vec::from_iter(numbers.into_iter().chain(values));
            shapes.push(self.shapes.number_of(shape));
        }
        shapes
    }

    fn call(&mut self, listed: &Listed<'_>, call: usize) -> usize {
        let call = &self.stacks.calls[call];
        let parameters = call.parameters.map(|hit| self.values.parameters(hit)).unwrap_or_default();
        let name = self.values.texts.number_of(&*call.name);
        self.shapes.number_of(json!([name, call.caller.map(|row| listed.link(row)), parameters]))
    }

    /// Pairs the arrival of each request that its handler passes on with the first row that runs for it in another thread.
    fn handlers(&self, handovers: &[(u64, Moment)]) -> Vec<u64> {
        let row = |take: &Moment| self.turns.get(&take.turn).map(|listed| self.rows.at(listed, take.event) as u64);
        handovers.iter().filter_map(|(arrival, take)| Some([*arrival, row(take)?])).flatten().collect()
    }

    /// Pairs the events of turns without rows with the row that has spawned their thread, as `call_then` does.
    fn spawned_events(&self) -> Vec<u64> {
        let spawning_row = |turn: Turn| {
            let spawn = self.recorded.spawn(turn)?.moment;
            let spawner = self.turns.get(&spawn.turn)?;
            // The test may spawn a thread after the student's function has returned.
            let last = spawner.steps.statement_before(spawn.event)?.1 - 1;
            let is_outside = spawner.steps.hits[last].is_return && spawner.steps.calling_statement(last).is_none();
            (!is_outside).then(|| self.rows.at(spawner, spawn.event) as u64)
        };
        let mut pairs = Vec::new();
        for (turn, events) in self.events.iter().filter(|(turn, _)| !self.turns.contains_key(turn)) {
            let Some(row) = spawning_row(*turn) else { continue };
            pairs.extend(events.iter().flat_map(|event| [*event, row]));
        }
        pairs
    }
}

/// Returns the thread's latest event at the hit with this `order`.
fn event_at(listed: &Listed<'_>, order: u64) -> u64 {
    listed.steps.position_of(order).map_or(0, |hit| listed.steps.hits[hit].event)
}
