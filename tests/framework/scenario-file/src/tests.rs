//! Tests that scripts survive a round trip through printing and parsing, and that each error message includes a line
//! number and a suggested fix.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::{Part, Script};

/// A script with every setting, moment and action, exactly as it is printed.
const EVERYTHING: &str = "\
version 1
part 2e
seed 7
servers 6
members 3
pre-vote
batch-entries 1
snapshot-every 3

wait for a leader as A
name a follower B, network delay 5ms loss 10% duplicate 20% late 30% by 1.5s sync 2ms threads 5ms
when A sends entries to B: drop
whenever a server sends a heartbeat: duplicate after 0.25ms, cut from it to its peer for 20ms
when S1 replies to AppendEntries number 3 from the leader after 1.234567s: delay 200ms
wait until a follower receives the reply to another request from a server: pause it for 1s
wait until S2 receives a request from a client
when C1 sends Get: duplicate
when S0 sends \"Heartbeat\" number 2: drop
when a server changes its configuration: crash it for 1ms, hold to A, name it Third
at 2s: crash all, restart Third
give A 3 commands of 5000 bytes, give the leader a command
partition A B, isolate S5 for 1s, connect S5, release, depose the leader, hold from all
ask the leader for members A S3 S4, drift B -20%, stall A for 1s
cut between A and B, hold between the leader and all for 1s, partition A S1 | S2 | B, expect a leader
stall a thread of A for 2s, stall a thread of B named start until its applied index changes for 1s
when a server syncs twice: stall some threads of it until its term changes for 500ms
when S0 receives InstallSnapshot from a server 3 times after 1s: network delay 0.1ms
heal

wait for a new leader
wait 0ms
";

fn parse(text: &str) -> Script {
    text.parse().unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn a_script_is_printed_as_it_was_written() {
    assert_eq!(parse(EVERYTHING).to_string(), EVERYTHING);
    let added = "version 1\ntest adversary_3a --only 2\nseed 3\n\nat 1s: read at S0, write\n";
    assert_eq!(parse(added).to_string(), added);
}

#[test]
fn lines_are_read_as_people_and_editors_write_them() {
    let plain = parse("seed 16\nwait 1.5s\nwhen S0 sends entries to S1: delay 20ms, isolate it\n");
    for text in [
        "\u{feff}Seed 0x10\r\nWait for 1500 ms\r\nWhen s0 sends entries to s1 : delay it by 20ms,isolate it",
        "seed 1_6 # Why not.\rwait\u{a0}1500000us\r\twhen S0 sends the entries to S1:delay 0.02s, and isolate it\r\u{1a}",
    ] {
        assert_eq!(parse(text), plain, "{text}");
    }
}

#[test]
fn a_server_may_have_the_name_thread() {
    let steps = "name S0 Thread, stall Thread for 1s\n";
    assert!(parse(steps).to_string().ends_with(steps));
}

#[test]
fn a_capital_a_is_an_article_only_before_a_role() {
    let plain = parse("wait for a leader as A\npartition A the leader\nisolate the leader");
    assert_eq!(parse("Wait For A Leader As A\nPartition A The Leader\nisolate The Leader"), plain);
    assert!(plain.to_string().contains("partition A the leader"));
}

#[test]
fn the_part_follows_from_the_steps() {
    for (text, part, has_service) in [
        ("isolate S0", Part::Elections, false),
        ("give S0 a command", Part::Logs, false),
        ("crash S0\ngive S0 a command", Part::Persistence, false),
        ("snapshot-every 2", Part::Snapshots, false),
        ("read", Part::Service, true),
        ("max-raft-state 1\nmembers 2", Part::Membership, true),
        ("part 3a\nisolate S0", Part::Service, true),
    ] {
        assert_eq!((parse(text).part(), parse(text).has_service()), (part, has_service), "{text}");
    }
}

#[test]
fn an_error_reports_its_line_and_a_fix() {
    for (text, line, hint) in [
        ("# Nothing.\n", 0, "begin with a line such as"),
        (&"heal\n".repeat(20_000), 0, "at most 64 KiB"),
        ("\nisolat S0", 2, "did you mean `isolate`?"),
        ("sevrers 5", 1, "did you mean `servers`?"),
        ("kill S0", 1, "did you mean `crash S0`?"),
        ("crash the leeder", 1, "did you mean `leader`?"),
        ("wait 100", 1, "with a unit"),
        ("wait 31s", 1, "from 0ms to 30s"),
        ("wait -1ms", 1, "from 0ms to 30s"),
        ("wait for a leadr", 1, "did you mean `leader`?"),
        ("when S0 becomes candidat: heal", 1, "did you mean `becomes candidate`?"),
        ("when S0 votes crash it", 1, "expected `:`"),
        ("when S0 votes: wait 5ms", 1, "on a line of its own"),
        ("when S0 sends to S1: drop", 1, "the name of an RPC"),
        ("crash S0 S1", 1, "a comma before the next action"),
        ("pause S0", 1, "as in `pause S0 for 500ms`"),
        ("hold S0", 1, "as in `hold from S0 to S1`"),
        ("cut S0 S1", 1, "`cut between S0 and S1`"),
        ("partition S0 |", 1, "expected a server"),
        ("stall a thread S0", 1, "as in `stall a thread of S0"),
        ("stall a thread of S0 until its trem changes", 1, "did you mean `term`?"),
        ("when S0 syncs 3: crash it", 1, "`times`"),
        ("network los 5%", 1, "did you mean `loss`?"),
        ("network loss 101%", 1, "from 0% to 100%"),
        ("give S0 1000 commands of 100000 bytes", 1, "from 8 to 4194"),
        ("servers 10", 1, "from 1 to 9"),
        ("servers 3\nservers 5", 2, "`servers` is already set"),
        ("version 2", 1, "update the tests"),
        ("crash S3", 1, "S0 to S2"),
        ("members 4", 1, "only 3 servers"),
        ("wait for a leader as Old\ncrash Odl", 2, "did you mean `Old`?"),
        ("crash B", 1, "`name a follower B`"),
        ("wait for a leader as S1", 1, "an unreserved name"),
        ("crash it", 1, "the server that triggered"),
        ("when S0 commits: crash its peer", 1, "the other end of a message"),
        ("when S0 receives entries: drop", 1, "an outgoing message"),
        ("when S0 votes: duplicate", 1, "only an outgoing request"),
        ("when C0 votes: drop", 1, "name a server"),
        ("part 2b\nwait 1ms\ncrash S0", 3, "needs part 2c"),
        ("part 3b\nask S0 for members S0", 2, "needs part 2e"),
        ("clients 1\nwhen S0 saves a snapshot: heal", 2, "cannot observe this event"),
        ("piece-bytes 1\ngive S0 a command of 5000 bytes", 2, "increase `piece-bytes`"),
        ("read\ngive S0 a command", 2, "from clients"),
        ("test reelection_2a\nservers 5", 2, "has its own settings"),
        ("test reelection_2a\nisolate S0", 2, "must begin with `at`"),
        ("crash \u{1b}[2J", 1, "\u{fffd}[2J"),
    ] {
        let error = text.parse::<Script>().expect_err(text);
        assert!(error.line == line && error.message.contains(hint), "{text}: {error}");
    }
}

/// Returns the words of [`EVERYTHING`] with a few of them removed, or replaced by other words or by any text.
fn damaged() -> impl Strategy<Value = String> {
    let words: Vec<&str> = EVERYTHING.split_inclusive([' ', '\n']).collect();
    let other =
        prop_oneof![Just(String::new()), prop::sample::select(words.clone()).prop_map(String::from), any::<String>()];
    prop::collection::vec((0..words.len(), other), 1..3).prop_map(move |changes| {
        let mut words: Vec<&str> = words.clone();
        changes.iter().for_each(|(at, word)| words[*at] = word);
        words.concat()
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_text_is_rejected_at_one_of_its_lines_or_survives_printing(text in damaged()) {
        match text.parse::<Script>() {
            Ok(script) => {
                let again = parse(&script.to_string());
                prop_assert_eq!(Script { lines: again.lines.clone(), ..script }, again);
            }
            Err(error) => {
                prop_assert!((1..=text.split(['\n', '\r']).count()).contains(&error.line));
                prop_assert!(!error.to_string().contains(|char: char| char.is_control() && char != '\n'));
            }
        }
    }
}
