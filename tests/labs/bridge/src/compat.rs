//! Supports the student crates whose manifests enable a feature of this library to signal that they are being tested.

/// Returns the student packages that cargo is testing, as signaled by their features. Crates of later labs have no such
/// feature, so if cargo tests one of them together with another student crate, a lab test may run twice.
pub(crate) fn tested_packages() -> impl Iterator<Item = &'static str> {
    let features = [
        ("raft", cfg!(feature = "raft")),
        ("kvraft", cfg!(feature = "kvraft")),
        ("shards", cfg!(feature = "shards")),
        ("single", cfg!(feature = "single")),
    ];
    features.into_iter().filter_map(|(package, is_on)| is_on.then_some(package))
}
