//! An example lab test that reacts to a message as it arrives, decoding it with the types of the Raft under test.
//!
//! The example that `tests/README.md` shows is `muted_leader_example.rs`.

use std::sync::OnceLock;

use raft::{AppendEntriesArgs, ServerId};
use tests::harness::{Lab, Retry, ServerEvent, command};
use tests::run::cargo_test_of;
use tests::suites::{LabTest, PART_2B, Setup};
use tests::watch::{MessageEvent, RaftMessage};

#[test]
fn first_receiver_crashes_2b() {
    const TEST: &LabTest = &LabTest {
        name: "first_receiver_crashes_2b",
        part: PART_2B,
        title: "the first server that receives an entry crashes before it answers",
        points: 0,
        setup: Setup::reliable(5),
        must_see: &[],
        body: first_receiver_crashes,
    };
    cargo_test_of(TEST);
}

fn first_receiver_crashes(lab: &Lab) {
    let leader = lab.check_one_leader();
    let crashed: &'static OnceLock<ServerId> = Box::leak(Box::default());
    let weak = lab.downgrade();
    lab.observe(move |server_event| match server_event {
        ServerEvent::Message(event) if !event.leaves && has_entries(event) && crashed.set(event.to).is_ok() => {
            weak.get().expect("the run goes on").crash(event.to.0 as usize);
        }
        _ => {}
    });
    lab.one(command(1), 4, Retry::No);
    let crashed = *crashed.get().expect("an entry has arrived");
    lab.expect(crashed != ServerId(leader as u32), "Leaders.1", || "the leader has sent an entry to itself".to_owned());
    lab.expect(!lab.is_up(crashed.0 as usize), "NoProgress", || format!("{crashed} is up"));
}

fn has_entries(event: &MessageEvent<'_>) -> bool {
    let sent_by_leader = |args: &AppendEntriesArgs| args.leader == event.from && !args.entries.is_empty();
    matches!(event.said, RaftMessage::AppendEntries(args) if sent_by_leader(args))
}
