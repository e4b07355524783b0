//! Tests the `backup` and `restore` subcommands as described in `docs/operations.md`.

use std::fs;
use std::path::Path;

use crate::cluster_fixture::Machines;
use crate::server_process_fixture::SingleServer;
use crate::{PATIENT, eventually, has, ports, run};

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn back_up(folder: &Path, file: &Path) -> Result<String, String> {
    run(&["backup", text(file), "--dir", text(folder), PATIENT], "")
}

/// Restores `source` into `folder`, and starts each server with the command that `restore` prints.
fn restore(source: &Path, folder: &Path, cluster: &str) -> Vec<SingleServer> {
    let output = run(&["restore", text(source), "--dir", text(folder), cluster], "").unwrap();
    let folders = output.lines().filter_map(|line| Some(line.split_once(": serve --dir ")?.1));
    folders.map(|folder| SingleServer::start(Path::new(folder), &[])).collect()
}

fn ask(words: &str, cluster: &str) -> String {
    run(&words.split(' ').chain([PATIENT, cluster]).collect::<Vec<_>>(), "").unwrap()
}

fn new_addresses(count: u16) -> String {
    let first = ports();
    format!("--cluster={}", Vec::from_iter((first..first + count).map(|port| format!("127.0.0.1:{port}"))).join(","))
}

#[test]
fn a_backup_has_every_acknowledged_write_and_becomes_a_new_cluster() {
    let mut machines = Machines::new();
    let [file, new] = ["backup", "new"].map(|name| machines.folder.path().join(name));
    machines.ask("load --calls=4 --clients=1 --keys=4 --value-bytes=100000").unwrap();

    // A full disk keeps this follower from storing the last write, so backing it up fails until space is freed.
    let follower = (machines.leader() + 1) % 3;
    let data = machines.path(follower, "data");
    machines.set_disk(follower, "full", true);
    machines.ask("put key before").unwrap();
    has(&run(&["backup", text(&file), "--dir", text(&data), "--timeout=1"], "").unwrap_err(), "no backup was created");
    machines.set_disk(follower, "full", false);
    back_up(&data, &file).unwrap();
    has(&back_up(&data, &file).unwrap_err(), "already exists; choose a");
    machines.ask("put key after").unwrap();

    let cluster = new_addresses(2);
    let _servers = restore(&file, &new, &cluster);
    assert_eq!(ask("get key", &cluster), "before\n");
    assert_eq!(ask("get load/00000000", &cluster).len(), 100_001);
    ask("put key restored", &cluster);
    assert_eq!(machines.ask("get key").unwrap(), "after\n");
    has(&run(&["restore", text(&file), "--dir", text(&new), &cluster], "").unwrap_err(), "already exists; choose a");

    // An old server does not join the restored cluster, even if that cluster reuses the old addresses.
    machines.kill(&[0, 1, 2]);
    let (old, again) = (machines.cluster(3), machines.folder.path().join("again"));
    let mut servers = restore(&file, &again, &old);
    servers.pop();
    let _ = machines.try_start(2, &[]);
    let restored = machines.cluster(2);
    ask("append key +new", &restored);
    assert_eq!(ask("get key", &restored), "before+new\n");
    assert!(
        !run(&["status", &restored], "")
            .unwrap_or_else(|output| output)
            .contains(&format!("{} follower", machines.address(2)))
    );
}

#[test]
fn a_surviving_folder_can_be_restored_after_membership_changes() {
    let mut machines = Machines::new();
    machines.kill(&[0]);
    machines.replace(0, 3);
    machines.ask("load --calls=4 --clients=1 --keys=4 --value-bytes=100000").unwrap();
    machines.ask("put key survives").unwrap();
    machines.leader();
    machines.kill(&[1, 2, 3]);

    let (survivor, new, cluster) = (machines.path(3, "data"), machines.folder.path().join("new"), new_addresses(3));
    let journal = fs::read(survivor.join("journal")).unwrap();
    let mut servers = restore(&survivor, &new, &cluster);
    assert!(fs::read(survivor.join("journal")).unwrap() == journal);
    assert_eq!(ask("get key", &cluster), "survives\n");
    has(&eventually("a removal", || run(&["member", "remove", "S6", &cluster], "").ok()), "the members are S4, S5\n");
    assert_eq!(servers[2].end_by(&[]), Some(0));
    has(&ask("member remove S0", &cluster), "S0 was not a member");
    assert_eq!(ask("get load/00000000", &cluster).len(), 100_001);
}

#[test]
fn a_folder_with_a_foreign_journal_or_without_entries_is_rejected() {
    let (folder, cluster, other) = (tempfile::tempdir().unwrap(), new_addresses(1), new_addresses(1));
    let [data, foreign, joined, file, new] =
        ["data", "foreign", "joined", "backup", "new"].map(|name| folder.path().join(name));
    let refusal = |source: &Path| run(&["restore", text(source), "--dir", text(&new), &cluster], "").unwrap_err();
    let backup_refusal =
        |source: &Path| run(&["backup", text(&file), "--dir", text(source), "--timeout=1"], "").unwrap_err();
    let _server = SingleServer::start(&data, &["--id=0", &cluster]);
    ask("put key own", &cluster);

    drop(SingleServer::start(&joined, &["--join", &format!("127.0.0.1:{}", ports()), &cluster]));
    has(&refusal(&joined), "has never stored a log entry");
    has(&backup_refusal(&joined), "S1 is not responding");

    let foreign_server = SingleServer::start(&foreign, &["--id=0", &other]);
    (0..9).for_each(|_| _ = ask("put key foreign", &other));
    drop(foreign_server);
    fs::rename(foreign.join("journal"), data.join("journal")).unwrap();
    has(&refusal(&data), "contains the journal of another server");
    eventually("a refusal", || backup_refusal(&data).contains("contains the journal of another server").then_some(()));
    assert!(!file.exists() && !new.exists());
}

#[test]
fn a_damaged_backup_is_rejected() {
    let (folder, cluster) = (tempfile::tempdir().unwrap(), new_addresses(1));
    let [data, file, new] = ["data", "backup", "new"].map(|name| folder.path().join(name));
    let _server = SingleServer::start(&data, &["--id=0", &cluster]);
    ask("put key value", &cluster);
    back_up(&data, &file).unwrap();
    let whole = fs::read(&file).unwrap();
    let refusal = |bytes: &[u8]| {
        fs::write(&file, bytes).unwrap();
        run(&["restore", text(&file), "--dir", text(&new), &cluster], "").unwrap_err()
    };
    for at in (0..whole.len()).step_by(7) {
        let mut flipped = whole.clone();
        flipped[at] ^= 0x40;
        has(&refusal(&flipped), "damaged");
        has(&refusal(&whole[..at]), "damaged");
    }
    has(&refusal(&[b"RAFTLAB BACKUP 2", &whole[16..]].concat()), "uses format 2");
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 2, "nothing was made");
}
