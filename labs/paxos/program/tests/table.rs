//! Checks that the experiment's results match the expected behavior of the two protocols.

use std::process::Command;

fn table() -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_paxos-experiment")).args(["--seeds", "3"]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn results_match_the_protocols_and_are_reproducible() {
    let text = table();
    let medians = |section: &str, label: &str| -> [f64; 2] {
        let row = text.split_once(section).unwrap().1.split_once(label).unwrap().1.lines().next().unwrap();
        Vec::from_iter(row.split_whitespace().filter_map(|word| word.parse().ok())).try_into().unwrap()
    };
    // Paxos calls three acceptors twice. Raft's client calls the leader, and the leader calls two followers.
    assert_eq!(medians("one client", "messages").map(f64::round), [12.0, 6.0], "{text}");
    assert_eq!(medians("one client", "syncs"), [6.0, 3.0], "{text}");

    let [paxos, raft] = medians("the leader crashes", "pause");
    assert!(paxos < 50.0 && raft > 200.0, "{text}");
    assert!(medians("a follower crashes", "pause").iter().all(|pause| *pause < 50.0), "{text}");

    let [own, shared] = ["separate keys", "one key"].map(|section| medians(section, "slowest"));
    assert!(shared[0] > 10.0 * own[0] && shared[1] < 2.0 * own[1], "{text}");
    assert_eq!(table(), text);
}
