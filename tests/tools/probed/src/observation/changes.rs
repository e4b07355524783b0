//! Notes assignments, and the calls that may change a place. Each is observed before and after it runs.

use std::collections::VecDeque;
use std::sync::Arc;

use labsim::line_probes::Values;

use super::{Observer, Visit};
use crate::debug_text::difference;
use crate::ledger::{Candidate, Site, Write};
use crate::protocol::{Change, Former, Meaning, Part, Place, Point, Value, Writer};
use crate::type_names::Type;
use crate::value_text::{CHARS_MAX, Text};

/// The most changes that may have begun without having ended. An early return skips the probe that ends one.
const UNFINISHED_MAX: usize = 256;
/// How many of the latest mutable references are remembered with the fields that they point to.
const REBORROWS_MAX: usize = 16;

/// The places of a probe before the code that may change them.
pub(super) struct Unfinished {
    point: Point,
    places: Vec<(Site, Option<Candidate>)>,
}

impl Observer {
    /// Notes the values of a probe before the code that may change them.
    pub(crate) fn begin_change(&mut self, visit: Visit, meaning: &'static Meaning, values: Values<'_>) {
        let (places, change) = match meaning {
            Meaning::Assigns(places) => (places, None),
            Meaning::MayChange(places, change) => (places, Some(*change)),
            _ => return,
        };
        let has_end = !matches!(change, Some(Change::Loan { .. } | Change::Reborrow));
        let sites = self.sites(visit, places, values, |_, kind| has_end && !is_traced_inside(change, kind));
        let candidates = self.candidates(visit, places, &sites);
        let Some(target) = sites.last().filter(|site| !is_traced_inside(change, &site.kind)) else { return };
        if matches!(change, Some(Change::Method | Change::Loan { moves: true })) {
            self.ledger.displace_contents(target, visit.point.order);
        }
        if has_end {
            let places = sites.into_iter().zip(candidates).collect();
            return push_bounded(&mut self.unfinished, Unfinished { point: visit.point, places }, UNFINISHED_MAX);
        }

        // Whatever changes through the reference, the collection's text no longer proves who has written it last.
        for (position, (site, former)) in sites.iter().zip(&candidates).enumerate() {
            let is_target = position + 1 == sites.len();
            if !is_target && !contains(site, target) || is_target && change != Some(Change::Reborrow) {
                let write = Write { is_final: true, ..visit.write(position, site) };
                self.ledger.add(match change {
                    Some(Change::Loan { moves: true }) if is_target => Write { reshaped: None, ..write },
                    _ => of_elements(write, former.as_ref(), visit.point.order),
                });
            }
        }
        push_bounded(&mut self.reborrows, (visit.point, target.clone()), REBORROWS_MAX);
    }

    pub(super) fn assign(&mut self, visit: Visit, places: &'static [Place], values: Values<'_>) -> Vec<(Site, Value)> {
        let is_variable = matches!(places, [place] if place.fields.is_empty() && !place.is_indirect);
        if is_variable && !visit.has_variables && !visit.is_kept {
            return Vec::new();
        }
        let sites = self.sites(visit, places, values, |_, _| true);
        let before = self.take_unfinished(visit, &sites);
        let Some(target) = places.iter().rposition(|place| place.part == Part::Whole).filter(|it| *it < sites.len())
        else {
            return Vec::new();
        };

        let is_shown = visit.is_kept || self.field_log.is_active();
        let mut formers = Vec::new();
        let mut writes = Vec::new();
        for (position, site) in sites.iter().enumerate() {
            let former = before.as_ref().and_then(|before| before.places.get(position));
            let mut write = visit.write(position, site);
            formers.push(former.map_or(Former::Unknown, |(earlier, _)| former_of(earlier, site, is_shown)));
            if let Some((earlier, Some(candidate))) = former
                && formers[position] == Former::Same
                && let Writer::Known { since, .. } = candidate.check(earlier)
            {
                write.since = since;
            }
            if position < target {
                write = of_elements(write, former.and_then(|(_, candidate)| candidate.as_ref()), visit.point.order);
            }
            self.field_log.add(&write, &formers[position], false);
            writes.push(write);
        }

        let parts = Vec::from_iter(writes.drain(target + 1..).map(Arc::new));
        if !parts.is_empty() {
            self.ledger.add_literal(visit.life, &sites[target].kind, visit.point.order, true);
        }
        self.ledger.displace_contents(&sites[target], visit.point.order);
        writes[target].parts = parts;
        self.add_with_collections(writes);
        with_values(sites, formers, true)
    }

    pub(super) fn end_change(
        &mut self,
        visit: Visit,
        places: &'static [Place],
        change: Change,
        values: Values<'_>,
    ) -> Vec<(Site, Value)> {
        if !self.unfinished.iter().rev().any(|it| is_same_change(it.point, visit.point)) {
            return Vec::new();
        }
        let sites = self.sites(visit, places, values, |_, _| true);
        let Some(before) = self.take_unfinished(visit, &sites).filter(|_| sites.len() == places.len()) else {
            return Vec::new();
        };
        let target = sites.len() - 1;
        let is_shown = visit.is_kept || self.field_log.is_active();
        let formers = Vec::from_iter(
            before.places.iter().zip(&sites).map(|((earlier, _), site)| former_of(earlier, site, is_shown)),
        );
        let may_differ = match (formers.get(target), &sites[target].text) {
            (Some(Former::Same) | None, _) => false,
            (_, Text::Absent) => change != Change::Argument,
            _ => true,
        };

        // The code may have reached other probes, which know the write more exactly.
        let is_written = may_differ && !self.ledger.is_written_after(&sites[target], before.point.order);
        if is_written {
            let mut writes = Vec::new();
            for (position, (site, (_, candidate))) in sites.iter().zip(&before.places).enumerate() {
                let mut write = visit.write(position, site);
                let is_doubtful = formers[target] == Former::Unknown;
                if position < target || change == Change::Elements {
                    write = of_elements(write, candidate.as_ref(), before.point.order);
                } else if is_doubtful {
                    write.reshaped = None;
                }
                self.field_log.add(&write, &formers[position], is_doubtful);
                writes.push(write);
            }
            if matches!(change, Change::Replacement | Change::Argument) {
                self.ledger.displace_contents(&sites[target], visit.point.order);
            }
            self.add_with_collections(writes);
        }
        with_values(sites, formers, is_written)
    }

    /// Adds the last of the `writes`, and those of its collections. An array would cover the writes of its other elements.
    fn add_with_collections(&mut self, mut writes: Vec<Write>) {
        let Some(target) = writes.pop() else { return };
        writes.retain(|collection| !contains(&collection.site, &target.site));
        writes.into_iter().chain([target]).for_each(|write| self.ledger.add(write));
    }

    /// Returns the earlier state of the probe's places, if they are still at the same addresses.
    fn take_unfinished(&mut self, visit: Visit, sites: &[Site]) -> Option<Unfinished> {
        let position = self.unfinished.iter().rposition(|it| is_same_change(it.point, visit.point))?;
        let mut before = self.unfinished.remove(position)?;
        let same = before.places.iter().zip(sites).take_while(|((earlier, _), site)| earlier.bytes == site.bytes);
        before.places.truncate(same.count());
        Some(before)
    }
}

fn with_values(sites: Vec<Site>, formers: Vec<Former>, is_written: bool) -> Vec<(Site, Value)> {
    let values = formers.into_iter().map(|former| Value { former, is_written, ..Value::default() });
    sites.into_iter().zip(values).collect()
}

/// Returns true if the change is a call of a student's own method, which has probes of its own.
fn is_traced_inside(change: Option<Change>, kind: &Type) -> bool {
    let is_method = matches!(change, Some(Change::Method | Change::Elements | Change::Loan { .. }));
    is_method && kind.definition.is_some() || change.is_some() && kind.is_handle && kind.is_pointer
}

/// Turns `write` into one that changes only elements, which stay where the `former` write has left them. The change has
/// begun with the hit `begun`.
fn of_elements(write: Write, former: Option<&Candidate>, begun: u64) -> Write {
    let floor = former.map_or(begun, |former| former.write.floor);
    Write { floor, reshaped: former.and_then(|former| former.write.reshaped), ..write }
}

/// Compares the value of `site` with its `earlier` one. A difference is described only if it `is_shown`.
fn former_of(earlier: &Site, site: &Site, is_shown: bool) -> Former {
    match (earlier.text.equals(&site.text), earlier.text.whole().zip(site.text.whole())) {
        (None, _) => Former::Unknown,
        (Some(true), _) => Former::Same,
        (Some(false), _) if !is_shown => Former::Other(Default::default()),
        (Some(false), Some((before, after))) => Former::Other(difference([before, after], CHARS_MAX)),
        (Some(false), None) => Former::Other([earlier, site].map(|it| it.text.shown().unwrap_or_default())),
    }
}

fn contains(outer: &Site, inner: &Site) -> bool {
    outer.bytes.contains(&inner.bytes.start)
}

fn is_same_change(one: Point, other: Point) -> bool {
    (one.probe, one.turn.copy, one.turn.thread) == (other.probe, other.turn.copy, other.turn.thread)
}

fn push_bounded<T>(queue: &mut VecDeque<T>, item: T, most: usize) {
    if queue.len() == most {
        queue.pop_front();
    }
    queue.push_back(item);
}
