//! Collects the values that the lines of a listing take from elsewhere.

use std::ops::Range;

use plumbing::listing_request::Turn;

use super::links::Links;
use super::reads::{Execution, Explainer, Read};
use super::steps::Spot;
use crate::recorded::Recorded;

/// The values from outside the listed work, in the order in which they are added.
pub(crate) struct Used<'u, 'r> {
    explainer: Explainer<'u, 'r>,
    /// The orders of the hits that are listed, for each turn.
    listed: Vec<(Turn, Range<u64>)>,
    pub(crate) values: Vec<Read<'r>>,
}

impl<'u, 'r> Used<'u, 'r> {
    pub(crate) fn new(recorded: &'u Recorded<'r>, listed: Vec<(Turn, Range<u64>)>) -> Self {
        Self { explainer: Explainer::new(recorded), listed, values: Vec::new() }
    }

    /// Adds the values that `roots` depend on, the latest read first.
    pub(crate) fn add(&mut self, links: Links<'_, 'r>, roots: &[Spot]) {
        links.walk(roots, |spot| {
            let Some(read) = self.explainer.read(links.steps, spot) else { return true };
            let target = read.provenance.target;
            if target.is_some_and(|target| self.is_listed(target)) {
                return true;
            }
            // The listed lines may have written the same value again, and what they computed it from then matters too.
            let is_rewritten = read.rewrite.is_some_and(|last| self.is_listed(last));
            // Without a source, only a field is known to come from elsewhere. The parts of a struct have their own rows.
            let is_field = links.steps.named(spot).is_some_and(|named| !named.place.fields.is_empty());
            let is_exact = target.is_some() && !read.provenance.is_inexact;
            let is_worth_a_row = is_exact || (is_field || target.is_some()) && !read.text.contains(" { ");
            if is_worth_a_row && !self.values.iter().any(|known| says_the_same(known, &read)) {
                self.values.push(read);
            }
            is_rewritten
        });
    }

    fn is_listed(&self, execution: Execution) -> bool {
        self.listed.iter().any(|(turn, orders)| *turn == execution.turn && orders.contains(&execution.order))
    }
}

/// Returns true if `other` is the `known` value, or would add nothing to its source. A value that is passed on has
/// several names.
fn says_the_same(known: &Read<'_>, other: &Read<'_>) -> bool {
    let is_part = known.label.strip_prefix(other.label).is_some_and(|rest| rest.starts_with(['.', '[']));
    match known.provenance.target {
        _ if is_part => true,
        target if target != other.provenance.target => false,
        Some(_) => known.text == other.text || other.provenance.is_inexact,
        None => known.label == other.label,
    }
}
