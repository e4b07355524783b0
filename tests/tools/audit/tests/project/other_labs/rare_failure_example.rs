//! Defines a sample part whose only test passes every graded seed, and fails with a few others.

use tests::check::{Code, Finding};
use tests::suites::{LabTest, PART_2A};

use super::erased_disk_example::{ERASED_DISK, erase_a_copy};

/// The variable that makes the sample course consist of this test. Its value is the seed that panics.
pub(crate) const PANICKING_SEED: &str = "PANICKING_SEED";

/// Seed 101 violates a safety rule without harm, and seed 102 produces a warning.
pub(crate) const TEST: LabTest = LabTest {
    name: "rare_2a",
    part: PART_2A,
    points: 20,
    body: |lab| match labsim::seed() {
        Some(101) => _ = erase_a_copy(lab),
        Some(102) => lab.report(Finding::new(Code::HeartbeatLate)),
        seed => assert_ne!(seed, std::env::var(PANICKING_SEED).ok().and_then(|seed| seed.parse().ok())),
    },
    ..ERASED_DISK
};
