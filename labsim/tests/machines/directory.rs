//! A disk in a folder keeps the promises of a node's disk.
//!
//! Boundary: real files, in one process. The tests of `kvraft/cluster` kill processes and fill disks.

use std::fs;
use std::path::{Path, PathBuf};

use labsim::disk::{Disk, OpenError};
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::{Config, simulate};

const LARGE: usize = 300_000;

fn blobs(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.to_string_lossy().contains("blob-")).collect()
}

/// Writes, syncs and crashes at random. Returns what the files have after each step.
fn play(seed: u64, mut restart: impl FnMut() -> Disk) -> Vec<[Vec<u8>; 2]> {
    let (mut draws, mut disk, mut seen) = (Stream::new(seed, "steps", 0, 0), restart(), Vec::new());
    for step in 0..80 {
        let file = ["a", "b"][draws.below(2) as usize];
        let bytes = vec![step; [0, 1, 700, LARGE][draws.below(4) as usize]];
        match draws.below(7) {
            0 => disk.append(file, &bytes),
            1 => disk.truncate(file, bytes.len() / 2),
            2 => disk.replace(file, bytes),
            3 => disk.replace_staged(file, disk.stage(&[b"head", &bytes])),
            4 | 5 => disk.sync(),
            _ => {
                drop(disk);
                disk = restart();
            }
        }
        assert_eq!(disk.len(file), disk.read(file).len());
        seen.push([disk.read("a"), disk.read("b")]);
    }
    seen
}

#[test]
fn a_folder_does_what_the_disk_of_a_node_does() {
    for seed in 0..10 {
        let simulated = simulate(Config::seed(1), move || {
            let node = Node::new("server");
            play(seed, || {
                node.crash();
                node.restart();
                node.disk()
            })
        });
        let folder = tempfile::tempdir().unwrap();
        assert!(play(seed, || Disk::open(&folder).unwrap()) == simulated.result.unwrap(), "seed {seed}");
    }
}

#[test]
fn outdated_data_is_removed() {
    let folder = tempfile::tempdir().unwrap();
    let disk = Disk::open(&folder).unwrap();
    std::panic::catch_unwind(|| disk.append("old", b"stays")).unwrap(); // A disk is unwind-safe.
    for round in 0..40 {
        disk.replace("state", vec![round; 1 << 20]);
        disk.replace_staged("snapshot", disk.stage(&[&vec![round; LARGE]]));
        disk.sync();
    }
    assert!(fs::metadata(folder.path().join("journal")).unwrap().len() < 20 << 20);
    assert!(blobs(folder.path()).len() < 20);
    std::mem::forget(disk.stage(&[&vec![0; LARGE]])); // As after a crash.
    let id = disk.id();
    drop(disk);
    let disk = Disk::open(&folder).unwrap();
    assert_eq!((disk.read("old"), disk.read("state")[0], disk.read("snapshot")[0]), (b"stays".to_vec(), 39, 39));
    assert_eq!((blobs(folder.path()).len(), disk.id()), (1, id));
}

#[test]
fn a_sync_waits_for_the_one_that_took_its_writes_along() {
    let folder = tempfile::tempdir().unwrap();
    let disk = Disk::open(&folder).unwrap();
    let write = |thread: usize| {
        for round in 0..20 {
            let text = format!("<{thread} {round}>");
            disk.append("log", text.as_bytes());
            disk.sync();
            let journal = fs::read(folder.path().join("journal")).unwrap();
            assert!(journal.windows(text.len()).any(|bytes| bytes == text.as_bytes()), "{text}");
        }
    };
    std::thread::scope(|scope| (0..4).for_each(|thread| _ = scope.spawn(move || write(thread))));
}

#[test]
fn a_damaged_or_missing_file_is_named() {
    let flip = |path: &Path| {
        let mut bytes = fs::read(path).unwrap();
        bytes[100] ^= 1;
        fs::write(path, bytes).unwrap();
    };
    for (is_blob, is_removed) in [(false, false), (false, true), (true, false), (true, true)] {
        let folder = tempfile::tempdir().unwrap();
        let disk = Disk::open(&folder).unwrap();
        assert!(matches!(Disk::open(&folder), Err(OpenError::InUse { process: Some(_), .. })));
        disk.replace_staged("snapshot", disk.stage(&[&vec![1; LARGE]]));
        disk.sync();
        drop(disk);
        let path = if is_blob { blobs(folder.path()).remove(0) } else { folder.path().join("journal") };
        if is_removed {
            fs::remove_file(&path).unwrap()
        } else {
            flip(&path)
        }
        let before = fs::read(&path).ok();
        assert!(matches!(Disk::open(&folder), Err(OpenError::Damaged { file, .. }) if file == path));
        assert!(fs::read(&path).ok() == before);
    }
}
