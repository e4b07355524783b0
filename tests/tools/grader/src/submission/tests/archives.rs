//! Tests reading individual submissions from folders and archives.

use course_config::SubmissionRules;
use tar::EntryType;

use super::super::upload::Upload;
use super::super::walk::{self, Limits};
use super::*;

/// Returns the results for the same entries in a folder and in each kind of archive.
fn in_each_form(entries: Entries<'_>) -> Vec<Result<Contents, Defect>> {
    let zip64 = zip_with(SimpleFileOptions::default().large_file(true), entries);
    let archives = [zip(entries), zip64, tar(entries), gzip(&tar(entries))];
    archives.iter().map(|archive| read(archive)).chain([Folder::with(entries).read("")]).collect()
}

#[test]
fn only_the_sources_of_the_crates_are_taken_from_a_workspace() {
    let wanted = ["kvraft/single/src/lib.rs", "kvraft/src/lib.rs", LIB, "raft/src/target/mod.rs"];
    let others = [
        "raft/skeleton/src/lib.rs",
        "raft/config/src/lib.rs",
        "raft/build.rs",
        "raft/src/._lib.rs",
        "raft/src/.DS_Store",
        "kvraft/single/skeleton/src/lib.rs",
        "tests/suites/raft/solutions/src/lib.rs",
        "target/package/raft/src/lib.rs",
        ".git/raft/src/lib.rs",
        "__MACOSX/raft/src/lib.rs",
    ];
    let names = Vec::from_iter(wanted.iter().chain(&others).map(|name| (format!("Zoë's lab/2/{name}"), name)));
    for contents in in_each_form(&Vec::from_iter(names.iter().map(|(path, name)| (path.as_str(), name.as_bytes())))) {
        let contents = contents.unwrap();
        assert_eq!((paths(&contents), lib(&contents), &contents.notes), (wanted.to_vec(), LIB, &vec![]));
    }
}

#[test]
fn of_several_copies_the_outer_or_the_current_copy_is_graded_and_equals_are_rejected() {
    for (graded, other) in [("", "a/"), ("lab/", "lab/a/"), ("z/", "Backup 2/"), ("old/z/", "old/lab-old/")] {
        for contents in in_each_form(&[(&format!("{other}{LIB}"), b"no"), (&format!("{graded}{LIB}"), b"yes")]) {
            let contents = contents.unwrap();
            assert_eq!(lib(&contents), "yes");
            assert_note(&contents, &format!("{other}raft/src` (different contents)"));
        }
    }
    for read in in_each_form(&[("ada/raft/src/lib.rs", b"a"), ("bob/lab/raft/src/lib.rs", b"b")]) {
        assert_defect(read, Status::Refused, "several copies");
    }
}

#[test]
fn archives_are_opened_within_archives_to_a_limit() {
    let three = zip(&[("a.tgz", &gzip(&tar(&[("b", &zipped_raft("deep"))])))]);
    assert_eq!(lib(&read(&three).unwrap()), "deep");
    assert_defect(read(&zip(&[("c.zip", &three)])), Status::Damaged, "within 3 other archives");
    let apart = zip(&[("raft.zip", &zip(&[("src/lib.rs", b"")])), ("b.zip", &zip(&[("kvraft/src/lib.rs", b"")]))]);
    let contents = read(&apart).unwrap();
    assert_eq!(paths(&contents), ["kvraft/src/lib.rs", LIB]);
    assert_note(&contents, "different places");
}

#[test]
fn what_is_no_readable_archive_is_named() {
    assert_defect(read(b"7z\xbc\xaf\x27\x1c"), Status::Damaged, "7z format");
    assert_defect(read(b"Rar!\x1a\x07\0"), Status::Damaged, "rar format");
    assert_defect(read(b"\xfd7zXZ\0"), Status::Damaged, "xz format");
    assert_defect(read(b"%PDF-1.7"), Status::Empty, "is a PDF");
    assert_defect(Folder::with(&[("a.zip", b"")]).read("a.zip"), Status::Damaged, "an empty file");
    assert_defect(read(&zip(&[])), Status::Empty, "no files in `raft/src` or `kvraft/src`");
    assert_defect(read(&zip(&[("src/lib.rs", b"")])), Status::Empty, "such as `upload/src/lib.rs`");
    // In a central directory record, the flags are at offset 8 and the compression method is at offset 10.
    let plain = stored(&[(LIB, b"text")]);
    let record = plain.windows(4).position(|bytes| bytes == b"PK\x01\x02").unwrap();
    for (at, value, words) in [(8, 1, "password"), (10, 12, "instead of Deflate")] {
        let mut archive = plain.clone();
        archive[record + at] = value;
        assert_defect(read(&archive), Status::Damaged, words);
    }
}

#[test]
fn a_damaged_archive_is_never_graded_in_part() {
    let entries: Entries<'_> = &[(LIB, b"first"), ("raft/src/log.rs", b"second")];
    assert_defect(read(&edited(stored(entries), b"second", b"SECOND")), Status::Damaged, "log.rs");
    for length in [1024, 1100, 1539] {
        assert_defect(read(&tar(entries)[..length]), Status::Damaged, "cannot be read");
    }
    let mut packed = gzip(&tar(entries));
    let checksum = packed.len() - 8;
    packed[checksum] ^= 1;
    assert_defect(read(&packed), Status::Damaged, "cannot be read");
    let outer = stored(&[("a.zip", &zipped_raft("a")), ("b.zip", &zipped_raft("b"))]);
    assert_defect(read(&outer[..outer.len() - 30]), Status::Damaged, "the end of the archive is missing");
    assert_note(&read(&zip(&[(LIB, b""), ("notes.zip", b"PK\x03\x04")])).unwrap(), "notes.zip` cannot be read");
}

#[test]
fn paths_that_escape_are_rejected_anywhere() {
    for name in ["../x", "target/../../x", "/etc/x", "C:\\x", "raft\\..\\..\\x"] {
        let entries: Entries<'_> = &[(LIB, b""), (name, b"")];
        for archive in [zip(entries), tar(entries), zip(&[(LIB, b""), ("inner", &tar(entries))])] {
            assert_defect(read(&archive), Status::Refused, "is absolute or contains `..`");
        }
    }
}

#[test]
fn links_and_special_files_are_rejected_only_among_the_sources() {
    for kind in [EntryType::Symlink, EntryType::Link, EntryType::Fifo, EntryType::Char] {
        for name in ["raft/src/log.rs", "kvraft/src", "kvraft", "kvraft/single"] {
            assert_defect(read(&tar_with(&[(LIB, b"")], &[(name, kind)])), Status::Refused, name);
        }
        let harmless = [("README.md", kind), ("docs/raft", kind), ("raft/src/.#lib.rs", kind)];
        assert_eq!(paths(&read(&tar_with(&[(LIB, b"")], &harmless)).unwrap()), [LIB]);
    }
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    zip.add_symlink(LIB, "elsewhere", SimpleFileOptions::default()).unwrap();
    assert_defect(read(&zip.finish().unwrap().into_inner()), Status::Refused, "is a link");
}

#[test]
fn names_of_other_systems_become_names_that_can_be_written() {
    let long = format!("lab/raft/src/{}.rs", "x".repeat(300));
    let names =
        ["lab\\raft\\src\\lib.rs", "./lab/raft//src/e\u{301}.rs", "lab/raft/src/gr#n.rs", "lab/raft/src/lib.rs:Zone"];
    let entries = Vec::from_iter(names.into_iter().chain([long.as_str()]).map(|name| (name, &b""[..])));
    let contents = read(&edited(stored(&entries), b"gr#n", b"gr\x81n")).unwrap();
    assert_eq!(paths(&contents), ["raft/src/grün.rs", LIB, "raft/src/é.rs"]);
    assert_eq!(contents.notes.iter().filter(|note| note.contains("was skipped")).count(), 2);
}

#[test]
fn entries_with_the_same_path_are_noticed() {
    let twice = edited(stored(&[(LIB, b"first"), ("raft/src/LIB.rs", b"last")]), b"LIB", b"lib");
    for archive in [twice, tar(&[(LIB, b"first"), (LIB, b"last")])] {
        let contents = read(&archive).unwrap();
        assert_eq!(lib(&contents), "last");
        assert_note(&contents, "more than once");
    }
    assert_defect(read(&zip(&[("raft/src/Log", b""), ("raft/src/log/mod.rs", b"")])), Status::Damaged, "both a file");
}

#[test]
fn the_limits_on_the_sources_hold_for_all_crates_together() {
    let half = vec![b' '; SubmissionRules::BYTES_MAX as usize / 2];
    assert!(read(&tar(&[(LIB, &half), ("kvraft/src/lib.rs", &half)])).is_ok());
    let more = tar(&[(LIB, &half), ("kvraft/src/lib.rs", &half), ("kvraft/src/a.rs", b" ")]);
    assert_defect(read(&more), Status::TooLarge, "5 MiB");
    let names = Vec::from_iter((0..=SubmissionRules::FILES_MAX).map(|number| format!("raft/src/{number}.rs")));
    let entries = Vec::from_iter(names.iter().map(|name| (name.as_str(), &b""[..])));
    assert!(read(&tar(&entries[1..])).is_ok());
    assert_defect(read(&tar(&entries)), Status::TooLarge, "1000 files");
}

#[test]
fn the_work_for_a_submission_is_limited() {
    let limits = Limits { bytes: 50_000, claimed_bytes: 150_000, entries: 4 };
    let read = |archive: &[u8]| {
        let folder = Folder::with(&[("a", archive)]);
        walk::read(&[Upload::named(&folder.path("a"))], &crates(), limits)
    };
    let (small, large) = (&[0; 30_000][..], &[0; 100_000][..]);
    assert!(read(&zip(&[("target/a", large), (LIB, b"")])).is_ok(), "a zip archive can skip an entry");
    assert!(read(&gzip(&tar(&[("target/a", small), (LIB, b"")]))).is_ok());
    assert_defect(read(&zip(&[("a", large), ("b", large), (LIB, b"")])), Status::TooLarge, "unpacks to");
    assert_defect(read(&gzip(&tar(&[(LIB, b""), ("a", small), ("b", small)]))), Status::TooLarge, "to read");
    assert_defect(read(&zip(&[(LIB, b""), ("a.zip", &stored(&[("a", large)]))])), Status::TooLarge, "to read");
    assert_defect(read(&stored(&[(LIB, b""), ("target/a", large)])), Status::TooLarge, "to read");
    assert_defect(read(&tar(&[(LIB, b""), ("a", b""), ("b", b""), ("c", b"")])), Status::TooLarge, "4 files");
    let lying = edited(zip(&[(LIB, large)]), &100_000_u32.to_le_bytes(), &10_u32.to_le_bytes());
    assert_defect(read(&lying), Status::Damaged, "lib.rs");
}

#[test]
fn a_huge_name_in_a_tar_archive_is_not_read_into_memory() {
    assert_defect(read(&tar(&[(LIB, b""), (&"x".repeat(2 << 20), b"")])), Status::Damaged, "too long");
}

#[test]
fn of_the_crates_within_a_crate_only_the_students_own_are_read() {
    let files = [
        "src/lib.rs",
        "shards/src/lib.rs",
        "shards/src/config/mod.rs",
        "shards/config/src/lib.rs",
        "replica/src/lib.rs",
    ];
    let files = files.map(|name| format!("mine/kvraft/{name}"));
    let contents = read(&zip(&files.each_ref().map(|name| (name.as_str(), &b"text"[..])))).unwrap();
    assert_eq!(paths(&contents), ["kvraft/shards/src/config/mod.rs", "kvraft/shards/src/lib.rs", "kvraft/src/lib.rs"]);
    assert_eq!(contents.notes, [""; 0]);
}
