//! Reads the values of a probe, and finds the fields that lead to them.

use std::cell::RefCell;
use std::collections::VecDeque;

use labsim::line_probes::Values;

use super::{Observer, Visit};
use crate::ledger::{Field, Site};
use crate::protocol::{Place, Point};
use crate::type_names::Type;

impl Observer {
    /// Reads a probe's values. Those beyond `places` count as variables. `is_formatted` gets each one's position and type.
    pub(super) fn sites(
        &mut self,
        visit: Visit,
        places: &'static [Place],
        values: Values<'_>,
        is_formatted: impl Fn(usize, &Type) -> bool,
    ) -> Vec<Site> {
        let reading = RefCell::new((Vec::new(), &mut self.types, &mut self.formatter));
        values.read(&|seen| {
            let (sites, types, formatter) = &mut *reading.borrow_mut();
            let kind = types.get(seen.type_name);
            let value = seen.value.filter(|_| is_formatted(sites.len(), &kind));
            let text = formatter.text(value, &kind, visit.is_kept);
            let bytes = seen.address..seen.address + seen.size;
            sites.push(Site { life: visit.life, bytes, kind, text, fields: Vec::new(), is_local: true });
        });
        let mut sites = reading.into_inner().0;

        let mut owners = values.owners.iter();
        for (site, place) in sites.iter_mut().zip(places) {
            let fields = place.fields.iter().map(|field| (self.types.get(owners.next().unwrap_or(&"")), &**field));
            site.fields = fields.collect();
            let last_pointer = site.fields.iter().rposition(|(owner, _)| owner.is_pointer);
            site.fields.drain(..last_pointer.unwrap_or(0));
            site.is_local = !place.is_indirect && last_pointer.is_none();
            if place.is_indirect && site.fields.is_empty() {
                site.fields = fields_of_reborrow(&self.reborrows, visit, site);
            }
        }
        sites
    }
}

/// Returns the fields that lead to `site`, if a reference to it was taken in the same turn.
fn fields_of_reborrow(reborrows: &VecDeque<(Point, Site)>, visit: Visit, site: &Site) -> Vec<Field> {
    let is_same = |other: &Site| other.bytes == site.bytes && other.kind.path == site.kind.path;
    let reborrow = reborrows.iter().rfind(|(point, other)| point.turn == visit.point.turn && is_same(other));
    reborrow.map(|(_, other)| other.fields.clone()).unwrap_or_default()
}
