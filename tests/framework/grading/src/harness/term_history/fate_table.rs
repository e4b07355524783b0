//! A few histories for each fate of a call. The test in `fate_search.rs` generates this file.

/// Each term's leader, number of calls and receivers.
pub(super) type Terms = &'static [(usize, usize, &'static [usize])];

/// The fates that a call can meet on three servers.
pub(super) const ON_THREE: [&[Terms]; 15] = [
    // The call's entry is committed.
    &[
        &[(0, 1, &[1]), (1, 1, &[0, 2])],
        &[(0, 2, &[1]), (1, 1, &[0, 2])],
        &[(0, 1, &[1, 2]), (2, 1, &[0, 1])],
    ],
    // The call's entry is committed; its server leads again.
    &[
        &[(0, 1, &[]), (0, 1, &[1, 2])],
        &[(0, 2, &[]), (0, 1, &[1, 2])],
        &[(0, 2, &[1]), (0, 1, &[1, 2])],
    ],
    // Its index stays empty.
    &[
        &[(0, 2, &[]), (1, 1, &[0, 2])],
    ],
    // Its index stays empty; its server leads again.
    &[
        &[(0, 2, &[]), (0, 0, &[]), (1, 1, &[0, 2])],
        &[(0, 2, &[]), (0, 1, &[]), (1, 1, &[0, 2])],
    ],
    // Its index stays empty; its entry is overwritten first.
    &[
        &[(0, 1, &[]), (0, 2, &[]), (1, 1, &[0]), (1, 1, &[0, 2])],
        &[(0, 2, &[]), (0, 1, &[]), (1, 1, &[0]), (1, 1, &[0, 2])],
        &[(0, 2, &[]), (0, 2, &[]), (1, 1, &[0]), (1, 1, &[0, 2])],
    ],
    // Its index stays empty; its entry is overwritten first; its server leads again.
    &[
        &[(0, 1, &[]), (0, 2, &[]), (1, 1, &[0]), (0, 1, &[1, 2])],
        &[(0, 2, &[]), (0, 1, &[]), (1, 1, &[0]), (0, 1, &[1, 2])],
        &[(0, 2, &[]), (0, 2, &[]), (1, 1, &[0]), (0, 1, &[1, 2])],
    ],
    // A later entry of its server wins; its entry is overwritten first; its server leads again.
    &[
        &[(0, 2, &[]), (1, 1, &[0]), (0, 1, &[1, 2])],
        &[(0, 2, &[]), (1, 1, &[0, 2]), (0, 1, &[1, 2])],
    ],
    // An earlier entry of another server wins.
    &[
        &[(0, 1, &[]), (1, 1, &[]), (0, 1, &[1, 2])],
        &[(0, 1, &[]), (1, 2, &[]), (0, 1, &[1, 2])],
        &[(0, 2, &[]), (1, 1, &[]), (0, 1, &[1, 2])],
    ],
    // An earlier entry of another server wins; its server leads again.
    &[
        &[(0, 1, &[]), (1, 1, &[]), (1, 0, &[]), (0, 1, &[1, 2])],
        &[(0, 1, &[]), (1, 1, &[]), (1, 1, &[]), (0, 1, &[1, 2])],
        &[(0, 2, &[]), (1, 1, &[]), (1, 1, &[]), (0, 1, &[1, 2])],
    ],
    // An earlier entry of another server wins; its entry is overwritten first.
    &[
        &[(0, 1, &[]), (1, 1, &[]), (0, 0, &[1]), (0, 1, &[1, 2])],
        &[(0, 1, &[]), (1, 1, &[]), (0, 1, &[1]), (0, 1, &[1, 2])],
        &[(0, 1, &[]), (1, 2, &[]), (0, 2, &[1]), (0, 1, &[1, 2])],
    ],
    // An earlier entry of another server wins; its entry is overwritten first; its server leads again.
    &[
        &[(0, 1, &[]), (1, 1, &[]), (0, 0, &[1]), (1, 1, &[0, 2])],
        &[(0, 1, &[]), (1, 1, &[]), (0, 1, &[1]), (1, 1, &[0, 2])],
        &[(0, 1, &[]), (1, 1, &[]), (0, 2, &[1, 2]), (1, 1, &[0, 2])],
    ],
    // A later entry of another server wins.
    &[
        &[(0, 1, &[]), (1, 1, &[0, 2])],
        &[(0, 2, &[]), (1, 1, &[0, 2])],
    ],
    // A later entry of another server wins; its server leads again.
    &[
        &[(0, 1, &[]), (0, 0, &[]), (1, 1, &[0, 2])],
        &[(0, 1, &[]), (0, 1, &[]), (1, 1, &[0, 2])],
        &[(0, 1, &[]), (0, 2, &[]), (1, 1, &[0, 2])],
    ],
    // A later entry of another server wins; its entry is overwritten first.
    &[
        &[(0, 1, &[]), (1, 1, &[0]), (1, 1, &[0, 2])],
        &[(0, 1, &[]), (1, 2, &[0]), (1, 1, &[0, 2])],
        &[(0, 1, &[]), (1, 2, &[0, 2]), (2, 1, &[0, 1])],
    ],
    // A later entry of another server wins; its entry is overwritten first; its server leads again.
    &[
        &[(0, 1, &[]), (1, 1, &[0]), (0, 1, &[1, 2])],
        &[(0, 1, &[]), (1, 2, &[0]), (0, 1, &[1, 2])],
        &[(0, 1, &[]), (1, 2, &[0, 2]), (0, 1, &[1, 2])],
    ],
];

/// The same fates, on five servers.
pub(super) const ON_FIVE: [&[Terms]; 15] = [
    // The call's entry is committed.
    &[
        &[(0, 1, &[1]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[1]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[1, 2, 3]), (2, 1, &[0, 1, 3, 4])],
    ],
    // The call's entry is committed; its server leads again.
    &[
        &[(0, 1, &[]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 2, &[]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 2, &[1, 2]), (0, 1, &[1, 2, 3, 4])],
    ],
    // Its index stays empty.
    &[
        &[(0, 2, &[]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[1]), (2, 1, &[0, 1, 3, 4])],
    ],
    // Its index stays empty; its server leads again.
    &[
        &[(0, 2, &[]), (0, 0, &[]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[]), (0, 1, &[]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[1]), (0, 1, &[]), (2, 1, &[0, 1, 3, 4])],
    ],
    // Its index stays empty; its entry is overwritten first.
    &[
        &[(0, 2, &[]), (1, 1, &[0]), (2, 1, &[0, 1, 3, 4])],
        &[(0, 2, &[]), (1, 2, &[0]), (2, 1, &[0, 1, 3, 4])],
    ],
    // Its index stays empty; its entry is overwritten first; its server leads again.
    &[
        &[(0, 2, &[]), (0, 0, &[]), (1, 1, &[0]), (2, 1, &[0, 1, 3, 4])],
        &[(0, 2, &[]), (1, 1, &[0]), (0, 0, &[]), (2, 1, &[0, 1, 3, 4])],
        &[(0, 2, &[1]), (0, 1, &[1]), (2, 1, &[0, 3]), (0, 1, &[1, 2, 3, 4])],
    ],
    // A later entry of its server wins; its entry is overwritten first; its server leads again.
    &[
        &[(0, 2, &[]), (1, 1, &[0]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 2, &[]), (1, 1, &[0, 2]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 2, &[1]), (2, 1, &[0, 3]), (0, 1, &[1, 2, 3, 4])],
    ],
    // An earlier entry of another server wins.
    &[
        &[(0, 1, &[]), (1, 1, &[]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 1, &[]), (1, 2, &[]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 2, &[1]), (2, 1, &[]), (1, 1, &[0, 2, 3, 4])],
    ],
    // An earlier entry of another server wins; its server leads again.
    &[
        &[(0, 1, &[]), (1, 1, &[]), (1, 0, &[]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 1, &[]), (1, 1, &[]), (1, 1, &[]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 1, &[1]), (2, 1, &[1]), (2, 2, &[]), (0, 1, &[1, 2, 3, 4])],
    ],
    // An earlier entry of another server wins; its entry is overwritten first.
    &[
        &[(0, 1, &[]), (1, 1, &[]), (0, 0, &[1]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 1, &[]), (1, 1, &[]), (0, 1, &[1]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 2, &[1]), (2, 2, &[]), (1, 0, &[0, 2, 3]), (3, 1, &[0, 1, 2, 4])],
    ],
    // An earlier entry of another server wins; its entry is overwritten first; its server leads again.
    &[
        &[(0, 1, &[]), (1, 1, &[]), (0, 0, &[1]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 1, &[]), (1, 1, &[]), (0, 1, &[1]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 1, &[1]), (2, 1, &[3]), (1, 0, &[0, 2, 3, 4]), (2, 1, &[0, 1, 3, 4])],
    ],
    // A later entry of another server wins.
    &[
        &[(0, 1, &[]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 1, &[1]), (2, 1, &[0, 1, 3, 4])],
    ],
    // A later entry of another server wins; its server leads again.
    &[
        &[(0, 1, &[]), (0, 0, &[]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 1, &[]), (0, 1, &[]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 1, &[]), (0, 2, &[1]), (2, 1, &[0, 1, 3, 4])],
    ],
    // A later entry of another server wins; its entry is overwritten first.
    &[
        &[(0, 1, &[]), (1, 1, &[0]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 1, &[]), (1, 1, &[0]), (2, 1, &[0, 1, 3, 4])],
        &[(0, 1, &[]), (1, 2, &[0, 2, 3, 4]), (2, 1, &[0, 1, 3, 4])],
    ],
    // A later entry of another server wins; its entry is overwritten first; its server leads again.
    &[
        &[(0, 1, &[]), (1, 1, &[0]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 1, &[]), (1, 2, &[0]), (0, 1, &[1, 2, 3, 4])],
        &[(0, 1, &[1]), (2, 1, &[0, 3, 4]), (0, 1, &[1, 2, 3, 4])],
    ],
];

/// The fates that need five servers.
pub(super) const ONLY_ON_FIVE: [&[Terms]; 3] = [
    // The call's entry is committed; its entry is overwritten first.
    &[
        &[(0, 1, &[1]), (2, 1, &[0]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 1, &[1]), (2, 2, &[0]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[1]), (2, 1, &[0]), (1, 1, &[0, 2, 3, 4])],
    ],
    // The call's entry is committed; its entry is overwritten first; its server leads again.
    &[
        &[(0, 1, &[]), (0, 0, &[1]), (2, 1, &[0]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 1, &[1]), (0, 0, &[]), (2, 1, &[0]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[1]), (2, 2, &[0]), (1, 0, &[0]), (0, 1, &[1, 2, 3, 4])],
    ],
    // An earlier entry of its server wins.
    &[
        &[(0, 2, &[1]), (2, 1, &[0]), (0, 1, &[]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[1]), (2, 1, &[0]), (0, 2, &[]), (1, 1, &[0, 2, 3, 4])],
        &[(0, 2, &[1]), (2, 1, &[0]), (0, 1, &[2]), (1, 1, &[0, 2, 3, 4])],
    ],
];
