//! Formats times and sizes for reports and JSON.

use std::time::Duration;

/// Formats a duration as seconds with three decimals: `1.250s`.
pub(crate) fn seconds(duration: Duration) -> String {
    timestamp(duration) + "s"
}

/// Formats a moment of a run as seconds with three decimals and no unit: `1.250`.
pub(crate) fn timestamp(at: Duration) -> String {
    let millis = at.as_millis();
    format!("{}.{:03}", millis / 1000, millis % 1000)
}

/// Returns a duration in whole microseconds.
pub fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// Formats a size in the largest unit in which it is a whole number.
pub(crate) fn size(kib: u64) -> String {
    match kib {
        _ if kib > 0 && kib.is_multiple_of(1 << 20) => format!("{} GiB", kib >> 20),
        _ if kib > 0 && kib.is_multiple_of(1 << 10) => format!("{} MiB", kib >> 10),
        _ => format!("{kib} KiB"),
    }
}

#[test]
fn sizes_have_the_largest_whole_unit() {
    assert_eq!([2 << 20, 4 << 10, 1536 << 10, 100, 0].map(size), ["2 GiB", "4 MiB", "1536 MiB", "100 KiB", "0 KiB"]);
}
