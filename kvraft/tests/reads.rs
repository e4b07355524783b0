//! Tests that a Get adds a log entry with `Reads::Log`, and none with `Reads::Index`.
//!
//! `clerk.rs` tests the values that a Get returns.

mod cluster;

use kvraft::{Clerk, Reads, Settings};
use labsim::time::{Duration, Instant};

use self::cluster::on_each_seed;

/// How long `read_index` may take to confirm leadership.
const PATIENCE: Duration = Duration::from_millis(1500);

#[test]
fn a_read_index_get_adds_no_log_entry_3a() {
    for reads in [Reads::Log, Reads::Index] {
        on_each_seed(Settings { reads, ..Settings::default() }, move |cluster| {
            cluster.client("writer", |ends| Clerk::new(ends).put("k", "a")).unwrap();
            let committed = || {
                let servers = cluster.servers.iter();
                servers.filter_map(|server| server.raft().read_index(Instant::now() + PATIENCE).ok()).max()
            };
            let before = committed().expect("there is a leader");
            cluster.client("reader", |ends| assert_eq!(Clerk::new(ends).get("k"), Ok("a".to_owned())));
            let entries = u64::from(reads == Reads::Log);
            assert_eq!(committed(), Some(before + entries), "what a read takes in the log ({reads:?})");
        });
    }
}
