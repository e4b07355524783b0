//! Tests that a `Disk` backed by a real folder gives the same guarantees as a simulated disk.
//!
//! Killed processes and full disks are covered by the tests in `kvraft/cluster`.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc;

use labsim::disk::{self, Disk, OpenError};
use labsim::node::Node;
use labsim::note::Note;
use labsim::rand::Stream;
use labsim::{Config, simulate, watch};

const LARGE: usize = 300_000;

fn blobs(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.to_string_lossy().contains("blob-")).collect()
}

/// Applies 80 random writes, syncs and crashes to a disk, and returns the contents of its two files after each
/// operation. `restart` opens the disk, at the start and after each crash.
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
    std::mem::forget(disk.stage(&[&vec![0; LARGE]])); // Leave a staged file behind, as a crash would.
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
fn a_damaged_or_missing_file_is_reported() {
    let flip = |path: &Path| {
        let mut bytes = fs::read(path).unwrap();
        bytes[100] ^= 1;
        fs::write(path, bytes).unwrap();
    };
    for (is_blob, is_removed) in [(false, false), (false, true), (true, false), (true, true)] {
        let folder = tempfile::tempdir().unwrap();
        let disk = Disk::open(&folder).unwrap();
        std::assert_matches!(Disk::open(&folder), Err(OpenError::InUse { process: Some(_), .. }));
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
        let error = Disk::open(&folder).err();
        std::assert_matches!(&error, Some(OpenError::Damaged { file, .. }) if *file == path);
        assert!(fs::read(&path).ok() == before);
    }
}

/// A function that corrupts the bytes of a disk's journal file (its write-ahead log) at offset `at`. The journal's
/// records end at offset `end`, and `draws` supplies random numbers.
type Damage = fn(journal: &mut Vec<u8>, at: usize, end: usize, draws: &mut Stream);

const DAMAGES: [(&str, Damage); 6] = [
    ("a flipped bit", |journal, at, _, draws| journal[at] ^= 1 << draws.below(8)),
    ("noise to the end", |journal, at, end, draws| journal[at..end].fill_with(|| draws.below(256) as u8)),
    ("a sector of noise", |journal, at, _, draws| {
        journal[at / 512 * 512..][..512].fill_with(|| draws.below(256) as u8)
    }),
    ("zeros to the end", |journal, at, _, _| journal[at..].fill(0)),
    ("a sector of zeros", |journal, at, _, _| journal[at / 512 * 512..][..512].fill(0)),
    ("a shorter file", |journal, at, _, _| journal.truncate(at)),
];

/// Returns the length of `bytes`, excluding trailing zeros.
fn used(bytes: &[u8]) -> usize {
    bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
}

#[test]
fn damage_is_rejected_or_else_reported_and_kept_aside() {
    let (folder, (note_tx, note_rx)) = (tempfile::tempdir().unwrap(), mpsc::channel());
    let (path, own) = (folder.path().join("journal"), folder.path().display().to_string());
    watch::subscribe_outside(move |note: &Note| {
        if note.to_string().contains(&own) {
            let _ = note_tx.send(note.to_string());
        }
    });
    // Record the journal's length and the file's contents after each sync. The last record contains a whole sector of
    // zeros.
    let (disk, mut syncs) = (Disk::open(&folder).unwrap(), Vec::new());
    for bytes in [vec![], vec![1; 30], vec![0; 1100], vec![2; 700], vec![3; 5], vec![4; 9], vec![0; 1100]] {
        if !bytes.is_empty() {
            disk.append("log", &bytes);
            disk.sync();
        }
        syncs.push((used(&fs::read(&path).unwrap()), disk.read("log")));
    }
    drop(disk);
    let end = syncs[syncs.len() - 1].0;
    let whole = fs::read(&path).unwrap()[..end + 1024].to_vec();

    let (mut draws, mut kept) = (Stream::new(1, "damage", 0, 0), Vec::new());
    for (name, damage) in DAMAGES.iter().cycle().take(360) {
        // Half of the time, corrupt a record's first frame, which stores the record's length.
        let in_frame = syncs[draws.below(syncs.len() as u64 - 1) as usize].0 + draws.below(26) as usize;
        let (at, mut journal) =
            (if draws.chance(0.5) { in_frame } else { draws.below(end as u64) as usize }, whole.clone());
        damage(&mut journal, at, end, &mut draws);
        fs::write(&path, &journal).unwrap();
        let log = match Disk::open(&folder) {
            Ok(disk) => disk.read("log"),
            Err(error) => {
                std::assert_matches!(error, OpenError::Damaged { .. }, "{name} at {at}: {error}");
                assert!(fs::read(&path).unwrap() == journal, "{name} at {at}");
                let is_like_a_crash = ["zeros to the end", "a shorter file"].contains(name) && at >= syncs[0].0;
                assert!(!is_like_a_crash, "{name} at {at} is refused");
                continue;
            }
        };
        let (cut_at, _) = syncs.iter().find(|(_, synced)| *synced == log).expect("the file is that of a sync");
        let is_in_last_record = *cut_at >= syncs[syncs.len() - 2].0;
        assert!(is_in_last_record || !name.contains("noise"), "{name} at {at} has cost several records");
        // Records that were completely erased cannot be detected, so expect a report only if some bytes remain.
        if used(&journal) > *cut_at {
            let note = note_rx.try_recv().unwrap_or_else(|_| panic!("{name} at {at} is not reported"));
            assert!(note.contains("acknowledged writes may be lost"), "{note}");
            kept.push((note.split_once("kept in ").unwrap().1.to_owned(), journal[*cut_at..used(&journal)].to_vec()));
        }
        assert!(note_rx.try_recv().is_err(), "{name} at {at}");
    }
    assert!(kept.len() > 50 && kept.iter().all(|(file, bytes)| fs::read(file).unwrap() == *bytes));
}

#[test]
fn a_folder_is_read_while_it_is_open() {
    let folder = tempfile::tempdir().unwrap();
    let disk = Disk::open(&folder).unwrap();
    disk.append("log", b"synced");
    disk.replace_staged("snapshot", disk.stage(&[&vec![1; LARGE]]));
    disk.sync();
    disk.append("log", b" and not synced");
    let synced = [("log".to_owned(), b"synced".to_vec()), ("snapshot".to_owned(), vec![1; LARGE])];
    assert!(disk::read_folder(&folder).unwrap() == synced.into());
    assert_eq!(disk::read_folder_id(&folder).unwrap(), disk.id());
    fs::write(blobs(folder.path()).remove(0), vec![2; LARGE]).unwrap();
    std::assert_matches!(disk::read_folder(&folder), Err(OpenError::Damaged { .. }));
}

#[cfg(unix)]
#[test]
fn only_the_owner_can_use_a_new_folder_and_an_old_folder_stays_as_it_is() {
    use std::os::unix::fs::PermissionsExt;
    let above = tempfile::tempdir().unwrap();
    let (folder, mode) =
        (above.path().join("data"), |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777);
    let disk = Disk::open(&folder).unwrap();
    disk.replace_staged("snapshot", disk.stage(&[&vec![1; LARGE]]));
    disk.sync();
    drop(disk);
    assert_eq!(mode(&folder), 0o700);
    assert_eq!(Vec::from_iter(fs::read_dir(&folder).unwrap().map(|file| mode(&file.unwrap().path()))), [0o600; 3]);
    fs::set_permissions(&folder, fs::Permissions::from_mode(0o755)).unwrap();
    assert_eq!((Disk::open(&folder).unwrap().len("snapshot"), mode(&folder)), (LARGE, 0o755));
}

/// A disk operation waits, instead of failing, while the process has no free file descriptor. This test uses up all
/// descriptors, so it runs in its own process.
#[cfg(unix)]
#[test]
fn a_disk_waits_for_a_free_file_descriptor() {
    const IS_LIMITED: &str = "LABSIM_TEST_IS_LIMITED";
    if std::env::var_os(IS_LIMITED).is_none() {
        let mut limited = std::process::Command::new("sh");
        limited.args(["-c", "ulimit -n 64 && exec \"$@\"", "sh"]).arg(std::env::current_exe().unwrap());
        let output = limited.arg("a_disk_waits_for_a_free_file_descriptor").env(IS_LIMITED, "1").output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        return assert!(printed.contains("ok. 1 passed"), "{printed}");
    }
    let (folder, (wait_tx, wait_rx)) = (tempfile::tempdir().unwrap(), mpsc::channel());
    let disk = Disk::open(&folder).unwrap();
    let held = std::sync::Arc::new(std::sync::Mutex::new(Vec::new()));
    let freed = std::sync::Arc::clone(&held);
    watch::subscribe_outside(move |note: &Note| {
        if note.to_string().contains("is waiting for a free file descriptor") {
            freed.lock().unwrap().clear();
            wait_tx.send(()).unwrap();
        }
    });
    let use_up = || held.lock().unwrap().extend(std::iter::from_fn(|| fs::File::open("/dev/null").ok()));
    use_up();
    disk.replace_staged("snapshot", disk.stage(&[&vec![1; LARGE]]));
    use_up();
    assert_eq!(disk.read("snapshot").len(), LARGE);
    // The second sync replaces the journal, because most of its contents are obsolete.
    disk.replace("state", vec![1; 17 << 20]);
    disk.sync();
    disk.replace("state", vec![2]);
    use_up();
    disk.sync();
    assert_eq!(wait_rx.try_iter().count(), 3);
    assert_eq!(disk::read_folder(&folder).unwrap()["state"], [2]);
}

/// A sync collects its changes under the same lock as `files`, so it can store any state that `files` can see.
#[test]
fn other_threads_never_see_half_of_a_save() {
    let folder = tempfile::tempdir().unwrap();
    let disk = Disk::open(folder.path()).unwrap();
    disk.save(Vec::new(), Vec::new());
    std::thread::scope(|scope| {
        let saver = scope.spawn(|| (0..500).for_each(|len| disk.save(vec![0; len], vec![0; len])));
        while !saver.is_finished() {
            let files = disk.files();
            assert_eq!(files[0].1, files[1].1, "the files are from different saves");
            let (state, snapshot) = disk.load();
            assert_eq!(state.len(), snapshot.len(), "`load` mixed two saves");
        }
    });
}

#[test]
fn an_append_to_a_staged_file_counts_only_the_new_bytes() {
    let folder = tempfile::tempdir().unwrap();
    let disk = Disk::open(folder.path()).unwrap();
    disk.replace_staged("a", disk.stage(&[&vec![0; LARGE]]));
    disk.append("a", b"x");
    disk.replace_staged("b", disk.stage(&[&vec![0; LARGE]]));
    disk.truncate("b", 5);
    assert_eq!(disk.written_bytes(), 2 * LARGE as u64 + 1);
}

#[test]
fn read_folder_reports_a_missing_large_file_as_damage() {
    let folder = tempfile::tempdir().unwrap();
    let disk = Disk::open(folder.path()).unwrap();
    disk.replace_staged("a", disk.stage(&[&vec![0; LARGE]]));
    disk.sync();
    fs::remove_file(&blobs(folder.path())[0]).unwrap();
    std::assert_matches!(disk::read_folder(folder.path()), Err(OpenError::Damaged { .. }));
}
