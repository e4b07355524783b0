//! Sorts slices with a single compiled copy of the sorting algorithm.
//!
//! The standard sort methods are instantiated again for each call site. That is slow to compile in an optimized crate,
//! and lengthens a student's first build. Use this module wherever sorting speed does not matter.

use std::cmp::Ordering;

/// Sorts `items` like [`slice::sort_by_key`]. Items with equal keys keep their order.
pub fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    for (a, b) in swaps(items.len(), &|a, b| key(&items[a]).cmp(&key(&items[b]))) {
        items.swap(a, b);
    }
}

/// Collects `items` into a `BTreeMap` or a `BTreeSet` by inserting them one at a time.
///
/// For these types, [`Iterator::collect`] sorts the items first, which compiles another copy of the algorithm.
pub fn collect<T, C: Default + Extend<T>>(items: impl IntoIterator<Item = T>) -> C {
    let mut collection = C::default();
    collection.extend(items);
    collection
}

/// Returns the swaps that sort `count` items. `compare` takes the original positions of two items.
#[inline(never)]
fn swaps(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources = Vec::from_iter(0..count);
    sources.sort_by(|a, b| compare(*a, *b));

    // Follow each cycle of the permutation once. Mark a position as done by making it point to itself.
    let mut swaps = Vec::new();
    for start in 0..count {
        let mut position = start;
        while sources[position] != start {
            swaps.push((position, sources[position]));
            position = std::mem::replace(&mut sources[position], position);
        }
        sources[position] = position;
    }
    swaps
}

#[cfg(test)]
mod tests {
    #[test]
    fn agrees_with_the_standard_stable_sort() {
        for count in 0..100_u64 {
            let key = |item: &u64| (item * item + count * item) % 17;
            let mut expected = Vec::from_iter(0..count);
            let mut actual = expected.clone();
            expected.sort_by_key(key);
            super::by_key(&mut actual, key);
            assert_eq!(actual, expected);
        }
    }
}
