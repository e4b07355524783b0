//! Chooses the values that a listing's table shows, and puts them in order.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::Lister;
use super::turns::Examined;
use crate::origins::reads::Read;
use crate::origins::steps::{Spot, Steps};
use crate::origins::used::Used;

impl<'r> Lister<'_, 'r> {
    /// Returns the values that the `listed` turns take from elsewhere: first those that have decided the mark, then those
    /// of the other conditions, and then the rest. Values without an exact source come last.
    pub(super) fn used(&self, listed: &[Examined<'r>]) -> Vec<Read<'r>> {
        let extent = |turn: &Examined<'r>| {
            let order = |hit: usize| turn.steps.hits[hit].order;
            let own = (0..turn.own_work.len()).filter(|hit| turn.own_work[*hit]);
            let first = turn.listed_hits().chain(own).min()?;
            Some((turn.steps.turn(), order(first)..u64::MAX))
        };
        let mut used = Used::new(self.recorded, listed.iter().filter_map(extent).collect());
        for Examined { steps, roots, mark, .. } in listed {
            let mut roots = roots.clone();
            roots.sort_by_key(|root| Reverse((Some(root.hit) == *mark, steps.is_condition(root.hit), *root)));
            roots.into_iter().for_each(|root| used.add(steps, root));
        }
        for is_root in [Steps::is_condition, Steps::is_step] {
            for turn in listed {
                let roots = turn.listed_hits().rev().filter(|hit| is_root(&turn.steps, *hit));
                roots.for_each(|root| used.add(&turn.steps, Spot::of(root)));
            }
        }
        used.values.sort_by_key(|Read { provenance, .. }| (provenance.target.is_none(), provenance.is_inexact));
        used.values
    }
}

/// Returns false for a variable without a source, which may not come from elsewhere, and for a whole struct without one.
pub(super) fn is_worth_a_row(Read { label, text, provenance, .. }: &Read<'_>) -> bool {
    let is_exact = provenance.target.is_some() && !provenance.is_inexact;
    is_exact || (label.contains('.') || provenance.target.is_some()) && !text.contains(" { ")
}

/// Removes the last `values` until `most` are left, beginning with those whose turn an earlier one already leads to.
pub(super) fn with_most_turns<'a, 'r>(mut values: Vec<&'a Read<'r>>, most: usize) -> Vec<&'a Read<'r>> {
    let mut turns = BTreeSet::new();
    let is_repeated = |read: &&Read<'_>| !turns.insert(read.provenance.target.map(|target| target.turn));
    let repeated = Vec::from_iter(values.iter().map(is_repeated));
    for position in (most / 2..values.len()).rev().filter(|position| repeated[*position]) {
        if values.len() > most {
            values.remove(position);
        }
    }
    values.truncate(most);
    values
}
