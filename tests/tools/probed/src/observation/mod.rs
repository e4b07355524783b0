//! Turns the values of a probe into reads and writes of the ledger, and into the values of a hit.
//!
//! `sites.rs` reads the values, and `changes.rs` handles assignments and the calls that may change a place.

mod changes;
mod sites;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use labsim::line_probes::Values;

use self::changes::Unfinished;
use crate::debug_text::contrasted;
use crate::field_writes::FieldLog;
use crate::last_reads::LastReads;
use crate::ledger::{Candidate, Ledger, Life, Site, Write};
use crate::protocol::{Meaning, MissedChange, Part, Place, Plan, Point, Value, Writer};
use crate::type_names::Types;
use crate::value_text::{CHARS_MAX, Formatter};

/// A probe that is reached.
#[derive(Clone, Copy)]
pub(crate) struct Visit {
    pub(crate) point: Point,
    pub(crate) life: Life,
    /// True if the hit is kept.
    pub(crate) is_kept: bool,
    /// True if any turn of the thread is kept. The variables of other threads do not matter.
    pub(crate) has_variables: bool,
}

pub(crate) struct Observer {
    types: Types,
    pub(crate) formatter: Formatter,
    ledger: Ledger,
    pub(crate) field_log: FieldLog,
    pub(crate) last_reads: LastReads,
    /// For each thread whose variables matter, its unfinished calls.
    calls: BTreeMap<(u32, u32), Vec<Call>>,
    unfinished: VecDeque<Unfinished>,
    reborrows: VecDeque<(Point, Site)>,
}

struct Call {
    probe: u64,
    variables: Vec<Range<usize>>,
}

impl Visit {
    fn thread(&self) -> (u32, u32) {
        (self.point.turn.copy, self.point.turn.thread)
    }

    fn write(&self, position: usize, site: &Site) -> Write {
        Write::new(Point { position, ..self.point }, site.clone(), self.is_kept)
    }
}

impl Observer {
    pub(crate) fn new(plan: &'static Plan) -> Self {
        Self {
            types: Types::new(&plan.types),
            formatter: Formatter::new(plan.detail),
            ledger: Ledger::default(),
            field_log: FieldLog::new(&plan.search),
            last_reads: LastReads::default(),
            calls: BTreeMap::new(),
            unfinished: VecDeque::new(),
            reborrows: VecDeque::new(),
        }
    }

    pub(crate) fn enter(&mut self, visit: Visit) {
        if visit.has_variables {
            self.calls
                .entry(visit.thread())
                .or_default()
                .push(Call { probe: visit.point.probe, variables: Vec::new() });
        }
    }

    /// Ends a call. Calls that a caught panic has left end with it.
    pub(crate) fn leave(&mut self, visit: Visit) {
        while let Some(call) = self.calls.get_mut(&visit.thread()).and_then(Vec::pop) {
            call.variables.into_iter().for_each(|bytes| self.ledger.release(bytes));
            if call.probe == visit.point.probe {
                break;
            }
        }
        // A thread that has left the student's code waits for none of its values.
        if visit.is_kept && visit.point.turn.copy == 0 && self.calls.get(&visit.thread()).is_none_or(Vec::is_empty) {
            self.last_reads.forget(visit.point.turn.thread);
        }
    }

    pub(crate) fn missed_changes(&self) -> Vec<MissedChange> {
        self.last_reads.missed_changes(&self.ledger)
    }

    /// Notes what a probe reports. Returns its values if the hit is kept.
    pub(crate) fn observe(&mut self, visit: Visit, meaning: &'static Meaning, values: Values<'_>) -> Vec<Value> {
        let observed = match meaning {
            Meaning::Reads(places) if visit.is_kept => self.read(visit, places, values),
            Meaning::Other if visit.is_kept => return temporaries(&self.sites(visit, &[], values, |_, _| true)),
            Meaning::Binds if visit.has_variables || visit.is_kept => self.bind(visit, values),
            Meaning::Assigns(places) => self.assign(visit, places, values),
            Meaning::MayChange(places, change) => self.end_change(visit, places, *change, values),
            Meaning::Builds(fields) => self.build(visit, fields, values),
            _ => Vec::new(),
        };
        let kept = observed.into_iter().filter(|_| visit.is_kept);
        kept.map(|(site, value)| Value {
            text: site.text.shown(),
            field: site.field_name(),
            is_shared: site.kind.is_shared,
            ..value
        })
        .collect()
    }

    fn read(&mut self, visit: Visit, places: &'static [Place], values: Values<'_>) -> Vec<(Site, Value)> {
        let sites = self.sites(visit, places, values, |position, _| places[position].part != Part::Collection);
        let candidates = self.candidates(visit, places, &sites);
        for (position, site) in sites.iter().enumerate() {
            self.last_reads.add(Point { position, ..visit.point }, site);
        }
        let writer_of = |position: usize, site: &Site| {
            let own = candidates[position].as_ref().map(|candidate| candidate.check(site));
            // The object may have been moved into the variable after its field was written.
            let by_name = matches!(own, Some(Writer::Variable(_))).then(|| self.ledger.by_name(site)).flatten();
            let own = by_name.map(|it| it.check(site)).filter(|it| matches!(it, Writer::Known { .. })).or(own);
            let collection = || {
                let collection = &candidates[position.checked_sub(1).filter(|_| places[position].is_in_element)?];
                collection.as_ref()?.write.reshaped.map(Writer::Collection)
            };
            let whole = || self.ledger.last_whole_write(site).filter(|it| self.ledger.is_written_after(site, it.order));
            let known = own.filter(|own| *own != Writer::Unknown).or_else(collection);
            known
                .or_else(|| whole().filter(|_| !places[position].is_in_element).map(Writer::Changed))
                .unwrap_or_default()
        };
        let values = Vec::from_iter(sites.iter().enumerate().map(|(position, site)| writer_of(position, site)));
        sites.into_iter().zip(values).map(|(site, writer)| (site, Value { writer, ..Value::default() })).collect()
    }

    fn bind(&mut self, visit: Visit, values: Values<'_>) -> Vec<(Site, Value)> {
        let sites = self.sites(visit, &[], values, |_, _| visit.is_kept);
        for (position, site) in sites.iter().enumerate().filter(|_| visit.has_variables) {
            if site.kind.is_container {
                self.ledger.displace_contents(site, visit.point.order);
            }
            self.ledger.add(visit.write(position, site));
            let call = self.calls.get_mut(&visit.thread()).and_then(|calls| calls.last_mut());
            if let Some(call) = call.filter(|call| !call.variables.contains(&site.bytes)) {
                call.variables.push(site.bytes.clone());
            }
        }
        sites.into_iter().map(|site| (site, Value::default())).collect()
    }

    fn build(&mut self, visit: Visit, fields: &'static [String], values: Values<'_>) -> Vec<(Site, Value)> {
        let owner = self.types.get(values.owners.first().unwrap_or(&""));
        self.ledger.add_literal(visit.life, &owner, visit.point.order, false);
        let is_named = self.ledger.is_found_by_name(visit.life, &owner);
        let wanted = self.field_log.position_in(fields);
        if !visit.is_kept && !is_named && wanted.is_none() {
            return Vec::new();
        }
        let mut sites =
            self.sites(visit, &[], values, |position, _| visit.is_kept || is_named || wanted == Some(position));
        for (position, (site, field)) in sites.iter_mut().zip(fields).enumerate() {
            site.fields.push((Arc::clone(&owner), field));
            site.is_local = false;
            let write = Arc::new(visit.write(position, site));
            self.ledger.add_by_name(&write);
            self.field_log.add_literal(&write);
        }
        sites.into_iter().map(|site| (site, Value { is_written: true, ..Value::default() })).collect()
    }

    fn candidates(&self, visit: Visit, places: &[Place], sites: &[Site]) -> Vec<Option<Candidate>> {
        let mut candidates: Vec<Option<Candidate>> = Vec::new();
        let mut floor = 0;
        for (place, site) in places.iter().zip(sites) {
            let collection = candidates.last().and_then(Option::as_ref);
            floor = if place.is_in_element { floor.max(collection.map_or(u64::MAX, |it| it.write.floor)) } else { 0 };
            candidates.push(self.ledger.candidate(site, visit.point.turn.thread, floor));
        }
        candidates
    }
}

/// Returns the values of a probe that reports no places. Two of them are the operands of a comparison.
fn temporaries(sites: &[Site]) -> Vec<Value> {
    let texts = match Vec::from_iter(sites.iter().map(|site| site.text.whole()))[..] {
        [Some(left), Some(right)] => contrasted([left, right], CHARS_MAX).map(Some).to_vec(),
        _ => sites.iter().map(|site| site.text.shown()).collect(),
    };
    texts.into_iter().map(|text| Value { text, ..Value::default() }).collect()
}
