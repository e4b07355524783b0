//! Supports the student crates whose manifests enable a feature of this library to signal that they are being tested.

/// Returns the packages among them that cargo is testing. The crate of a later lab has no such feature. If it is tested
/// together with another crate of a student, a lab test may therefore run twice.
pub(crate) fn tested_packages() -> impl Iterator<Item = &'static str> {
    let features = [
        ("raft", cfg!(feature = "raft")),
        ("kvraft", cfg!(feature = "kvraft")),
        ("shards", cfg!(feature = "shards")),
        ("single", cfg!(feature = "single")),
    ];
    features.into_iter().filter_map(|(package, is_on)| is_on.then_some(package))
}
