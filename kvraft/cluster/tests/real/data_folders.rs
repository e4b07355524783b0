//! Tests how a server handles damaged, locked or old-format files, and a full disk.

use std::fs;
use std::process::Command;

use crate::cluster_fixture::Machines;
use crate::{PATIENCE, PROGRAM, eventually, has, ports, run};

#[test]
fn a_torn_tail_is_cut_and_a_flipped_bit_needs_a_new_member() {
    let mut machines = Machines::new();
    machines.ask("put key precious").unwrap();
    machines.leader();
    machines.kill(&[0]);
    let path = machines.path(0, "data/journal");
    let mut journal = fs::read(&path).unwrap();
    journal.truncate(journal.iter().rposition(|byte| *byte != 0).unwrap() + 1);
    fs::write(&path, [&journal[..], b"\xA5torn"].concat()).unwrap();
    has(&machines.try_start(0, &[]).unwrap(), "ends with 5 bytes of incomplete or damaged data");

    machines.kill(&[0]);
    let at = journal.windows(8).position(|bytes| bytes == b"precious").unwrap();
    journal[at] ^= 4;
    fs::write(&path, &journal).unwrap();
    let output = machines.try_start(0, &[]).unwrap_err();
    ["exit status: 1:", "journal is damaged at byte", "member remove"].iter().for_each(|part| has(&output, part));
    assert!(fs::read(&path).unwrap() == journal);

    fs::copy(machines.path(1, "data/journal"), &path).unwrap();
    has(&machines.try_start(0, &[]).unwrap_err(), "the journal of another server");
    fs::remove_file(&path).unwrap();
    has(&machines.try_start(0, &[]).unwrap_err(), "is missing its journal");
    fs::remove_dir_all(machines.path(0, "data")).unwrap();
    has(
        &machines.try_start(0, &["--id=0", &machines.cluster(3)]).unwrap_err(),
        "reports that S0 used to have another data folder",
    );

    // The replacement server receives a multi-chunk snapshot, and then becomes the only member.
    machines.ask("load --calls=40 --clients=2 --value-bytes=100000").unwrap();
    machines.replace(0, 0);
    machines.ask("member remove S1").unwrap();
    has(&machines.ask("member remove S2").unwrap(), "the members are S3\n");
    machines.kill(&[0]);
    machines.start(0, &[]);
    assert_eq!(machines.ask("get key").unwrap(), "precious\n");
}

#[test]
fn a_follower_that_has_lost_its_last_entries_gets_them_again() {
    let mut machines = Machines::new();
    machines.ask("load --calls=40 --clients=1").unwrap();
    let follower = (machines.leader() + 1) % 3;
    machines.kill(&[follower]);
    fs::File::options().write(true).open(machines.path(follower, "data/journal")).unwrap().set_len(2000).unwrap();
    machines.start(follower, &[]);
    eventually("its entries", || {
        machines.status()[follower]["figures"]["log"]["last"].as_u64().filter(|last| *last > 40)
    });
}

#[test]
fn a_folder_is_for_one_process_and_one_server() {
    let mut machines = Machines::new();
    has(&machines.try_start(0, &[]).unwrap_err(), "is locked by process");
    machines.kill(&[0]);
    has(&machines.try_start(0, &["--id=1"]).unwrap_err(), "belongs to S0");
    fs::write(machines.path(0, "data/lock"), b"\xFFof another machine").unwrap();
    machines.start(0, &[]);
}

#[test]
fn a_full_disk_blocks_writes_without_stopping_the_process() {
    let machines = Machines::new();
    let leader = machines.leader();
    machines.set_disk(leader, "full", true);
    machines.ask("put key first").unwrap();
    let second = (leader + 1) % 3;
    machines.set_disk(second, "full", true);
    has(&machines.ask("put other second --timeout=1").unwrap_err(), "no server responded in time");
    eventually("the status", || (machines.status()[leader]["figures"]["is_disk_full"] == true).then_some(()));
    has(&machines.log(leader), "is full: No space left on device");
    [leader, second].into_iter().for_each(|machine| machines.set_disk(machine, "full", false));
    machines.ask("append key +third").unwrap();
    assert_eq!(machines.ask("get key").unwrap(), "first+third\n");
    eventually("the log", || machines.log(leader).contains("is available again").then_some(()));
}

#[test]
fn a_file_system_that_cannot_sync_gets_the_advice_to_use_a_local_folder() {
    for fault in ["no-folder-sync", "no-sync"] {
        let mut machines = Machines::unstarted();
        let flags = ["--id=0", &machines.cluster(1)];
        let expect_advice = |machines: &mut Machines| {
            machines.set_disk(0, fault, true);
            let output = machines.try_start(0, &flags).unwrap_err();
            has(&output, "exit status: 1:");
            has(&output, "use a folder on a local disk");
            machines.set_disk(0, fault, false);
        };
        fs::create_dir(machines.path(0, "")).unwrap();
        expect_advice(&mut machines);

        // A folder that was moved to such a file system gets the same advice, and keeps its data.
        machines.start(0, &flags);
        machines.ask("put key value").unwrap();
        machines.kill(&[0]);
        expect_advice(&mut machines);
        machines.start(0, &flags);
        assert_eq!(machines.ask("get key").unwrap(), "value\n");
    }
}

/// The current server can still open a data folder that was written in version 1 of the storage format. The stored test
/// folder, which is never regenerated, has a snapshot in a separate file, log entries after it, and a cluster
/// configuration in both.
#[test]
fn a_folder_of_the_first_format_opens() {
    let folder = tempfile::tempdir().unwrap();
    assert!(
        Command::new("tar")
            .args(["-xzf", "tests/stored/1.tar.gz", "-C"])
            .arg(folder.path())
            .status()
            .unwrap()
            .success()
    );
    let address = format!("127.0.0.1:{}", ports());
    let mut serve = Command::new(PROGRAM);
    serve.args(["serve", "--attached", "--listen", &address, "--dir"]).arg(folder.path().join("S2"));
    let mut server = serve.stdin(std::process::Stdio::piped()).spawn().unwrap();
    let mut clerk = kvraft::Clerk::new(vec![labrpc::tcp::end(address)]).with_patience(PATIENCE);
    assert_eq!(clerk.get("grüße").unwrap(), "in the snapshot, and in the log");
    assert_eq!(clerk.get("load/00000000").unwrap().len(), 300_000);
    clerk.put("new", "value").unwrap();
    assert!(server.wait().unwrap().success(), "it ends when its input is closed");
    has(
        &run(&["serve", "--id=0", "--dir", folder.path().join("S2").to_str().unwrap()], "").unwrap_err(),
        "belongs to S2",
    );
}
