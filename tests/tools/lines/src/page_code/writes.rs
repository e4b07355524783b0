//! Collects the writes of each field in the page's turns. They are those that `--field` lists.

use std::collections::{BTreeMap, BTreeSet};

use probed::protocol::{FieldName, Former};
use serde_json::{Value, json};

use super::pool::Pool;
use super::rows::Rows;
use crate::field::description;
use crate::notes::Length;
use crate::origins::steps::{Spot, Steps};
use crate::probe::Role;
use crate::recorded::Recorded;
use crate::source::Sources;

/// For each field, pairs of a row and the position of a text that describes its write.
pub(super) struct Writes(Vec<(FieldName, Vec<usize>)>);

impl Writes {
    pub(super) fn new<'r>(rows: &Rows<'r>, recorded: &Recorded<'r>, texts: &mut Pool) -> Self {
        let mut all = Vec::new();
        for steps in rows.turns.iter().map(|listed| &listed.steps).filter(|steps| steps.turn().copy == 0) {
            for spot in (0..steps.hits.len()).flat_map(|hit| steps.spots(hit)) {
                let value = &steps.hits[spot.hit].values[spot.value];
                all.extend(value.field.filter(|_| value.is_written).map(|field| (field, steps, spot, value)));
            }
        }
        all.sort_by_key(|(_, steps, spot, _)| steps.hits[spot.hit].order);

        // A type that only struct literals write is a message, and each of its values has one source and no history.
        let is_literal = |steps: &Steps<'_>, spot: Spot| steps.role(spot.hit) == Some(Role::Literal);
        let assigned = all.iter().filter(|(_, steps, spot, _)| !is_literal(steps, *spot));
        let states = BTreeSet::from_iter(assigned.map(|(field, ..)| field.owner));
        let mut fields = BTreeMap::<_, Vec<_>>::new();
        for (field, steps, spot, value) in all.into_iter().filter(|(field, ..)| states.contains(&field.owner)) {
            let writes = fields.entry(field).or_default();
            let Some(row) = rows.of_spot(steps, spot).filter(|_| value.former != Former::Same) else { continue };
            let is_doubtful = matches!(steps.role(spot.hit), Some(Role::Changed(_))) && value.former == Former::Unknown;
            let element = if is_literal(steps, spot) { None } else { recorded.element_of(steps, spot) };
            let element = element.map(|element| element.replace('`', ""));
            writes.extend([row, texts.number_of(description(value, is_doubtful, element, Length::Brief))]);
        }
        Self(Vec::from_iter(fields))
    }

    /// Returns the position of the field that is, or whose element is, the value at `spot`.
    pub(super) fn position_of(&self, steps: &Steps<'_>, mut spot: Spot) -> Option<usize> {
        loop {
            if let Some(field) = steps.hits[spot.hit].values[spot.value].field {
                return self.0.binary_search_by_key(&field, |(field, _)| *field).ok();
            }
            spot.value =
                spot.value.checked_sub(1).filter(|_| steps.named(spot).is_some_and(|it| it.place.is_in_element))?;
        }
    }

    pub(super) fn pack(self, sources: &Sources) -> Vec<Value> {
        let types = Vec::from_iter(sources.0.iter().flat_map(|file| &file.types));
        let name = |FieldName { owner, name }| format!("{}.{}", types[owner].name, types[owner].mentions[name]);
        self.0.into_iter().map(|(field, writes)| json!({"name": name(field), "writes": writes})).collect()
    }
}
