//! Tests the warning about snapshots that a follower does not need.

use crate::workspace::Workspace;

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_needless_snapshot_gets_a_warning_without_a_penalty() {
    let card = |switches: &str| Workspace::with(switches).report("snapshot_all_crash_2d --seeds 3 --json");
    let wasteful = card("next-from-length");
    assert!(wasteful.contains(r#""code":"needless-snapshot""#), "{wasteful}");
    assert!(wasteful.contains(r#""failed":0"#) && wasteful.contains(r#""warned_rules":[]"#), "{wasteful}");
    assert!(!card("no-op").contains("needless-snapshot"));
}
