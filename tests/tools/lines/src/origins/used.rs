//! Collects the values that the lines of a listing take from elsewhere.

use std::collections::BTreeSet;
use std::ops::Range;

use plumbing::listing_request::Turn;

use super::reads::{Execution, Read};
use super::steps::{Spot, Steps};
use crate::recorded::Recorded;

/// The values from outside the listed work, in the order in which they are added.
pub(crate) struct Used<'u, 'r> {
    recorded: &'u Recorded<'r>,
    /// The orders of the hits that are listed, for each turn.
    listed: Vec<(Turn, Range<u64>)>,
    visited: BTreeSet<(Turn, Spot)>,
    pub(crate) values: Vec<Read<'r>>,
}

impl<'u, 'r> Used<'u, 'r> {
    pub(crate) fn new(recorded: &'u Recorded<'r>, listed: Vec<(Turn, Range<u64>)>) -> Self {
        Self { recorded, listed, visited: BTreeSet::new(), values: Vec::new() }
    }

    /// Adds the values that `root` depends on, the nearest first.
    pub(crate) fn add(&mut self, steps: &Steps<'r>, root: Spot) {
        steps.walk(&[root], |spot| {
            if !self.visited.insert((steps.turn(), spot)) {
                return false;
            }
            let Some(read) = self.recorded.read(steps, spot) else { return true };
            let target = read.provenance.target;
            if target.is_some_and(|target| self.is_listed(target)) {
                return true;
            }
            // The listed lines may have written the same value again, and what they computed it from then matters too.
            let is_rewritten = read.rewrite.is_some_and(|last| self.is_listed(last));
            // The caller of an accessor reads the parts that it needs.
            let is_lent = read.text.contains(" { ") && steps.is_returned(spot.hit);
            if !is_lent && !self.values.iter().any(|known| says_the_same(known, &read)) {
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
    let is_renamed = other.provenance.has_traveled && !(known.label.contains('.') && other.label.contains('.'));
    match known.provenance.target {
        _ if is_part => true,
        // Several elements often have the same value from the same line.
        Some(own) if known.label == other.label && known.text == other.text => {
            other.provenance.target.is_some_and(|target| (target.file, target.line) == (own.file, own.line))
        }
        target if target != other.provenance.target => false,
        Some(_) if other.provenance.is_inexact => true,
        // One literal sets many fields.
        Some(_) => known.text == other.text && (is_renamed || last_name(known) == last_name(other)),
        None => known.label == other.label,
    }
}

fn last_name<'r>(read: &Read<'r>) -> &'r str {
    read.label.rsplit('.').next().unwrap_or_default()
}
