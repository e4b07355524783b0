//! Tests exporting sources for similarity checkers.

use std::path::Path;
use std::{fs, thread};

use starter::Files;

use crate::results::{export_skeleton, export_sources};

fn files(files: &[(&str, &[u8])]) -> Files {
    files.iter().map(|&(path, bytes)| (path.into(), bytes.to_vec())).collect()
}

fn listing(folder: &Path) -> Vec<String> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        if entry.path().is_dir() {
            paths.extend(listing(&entry.path()).into_iter().map(|path| format!("{name}/{path}")));
        } else {
            paths.push(name);
        }
    }
    paths.sort();
    paths
}

#[test]
fn a_submission_has_a_folder_and_a_joined_file_and_a_second_export_replaces_both() {
    let out = tempfile::tempdir().unwrap();
    let export = out.path().join("similarity");
    let first = files(&[
        ("raft/src/a/b.txt", b"fn b() {}"),
        ("raft/src/lib.rs", b"// \xe9\r\nmod a;"),
        ("raft/src/x.png", b"\0"),
    ]);
    export_sources(out.path(), "ada", &first).unwrap();
    assert_eq!(listing(&export), ["folders/ada/raft/src/a/b.txt", "folders/ada/raft/src/lib.rs", "joined/ada.rs"]);
    let joined = "// ---- raft/src/lib.rs\n// \u{fffd}\nmod a;\n\n// ---- raft/src/a/b.txt\nfn b() {}\n\n";
    assert_eq!(fs::read_to_string(export.join("joined/ada.rs")).unwrap(), joined);

    export_sources(out.path(), "bob", &files(&[("raft/src/lib.rs", b"")])).unwrap();
    export_sources(out.path(), "ada", &files(&[("raft/src/a", b"new")])).unwrap();
    let bob = ["folders/bob/raft/src/lib.rs", "joined/bob.rs"];
    assert_eq!(listing(&export), ["folders/ada/raft/src/a", bob[0], "joined/ada.rs", bob[1]]);
    assert_eq!(fs::read_to_string(export.join("joined/ada.rs")).unwrap(), "// ---- raft/src/a\nnew\n\n");

    export_sources(out.path(), "ada", &Files::new()).unwrap();
    assert_eq!(listing(&export), bob);
}

#[test]
fn an_export_stays_in_its_folder() {
    let out = tempfile::tempdir().unwrap();
    export_sources(out.path(), "bob", &files(&[("lib.rs", b"")])).unwrap();
    for (key, path) in [("..", "lib.rs"), ("", "lib.rs"), (".", "lib.rs"), ("ada", "../bob/lib.rs")] {
        assert!(export_sources(out.path(), key, &files(&[(path, b"x")])).is_err(), "{key} {path}");
    }
    assert_eq!(listing(out.path()), ["similarity/folders/bob/lib.rs", "similarity/joined/bob.rs"]);
}

#[test]
#[cfg(unix)]
fn an_export_replaces_a_link_and_leaves_its_target_alone() {
    let out = tempfile::tempdir().unwrap();
    export_sources(out.path(), "bob", &files(&[("lib.rs", b"bob")])).unwrap();
    let export = out.path().join("similarity");
    std::os::unix::fs::symlink("bob", export.join("folders/ada")).unwrap();
    std::os::unix::fs::symlink("bob.rs", export.join("joined/ada.rs")).unwrap();
    export_sources(out.path(), "ada", &files(&[("lib.rs", b"ada")])).unwrap();
    assert_eq!(fs::read_to_string(export.join("folders/bob/lib.rs")).unwrap(), "bob");
    assert_eq!(fs::read_to_string(export.join("joined/bob.rs")).unwrap(), "// ---- lib.rs\nbob\n\n");
}

#[test]
fn shards_export_the_skeleton_concurrently() {
    let out = tempfile::tempdir().unwrap();
    export_skeleton(out.path(), &files(&[("old/src/lib.rs", b"")])).unwrap();
    let skeleton = files(&[("raft/src/lib.rs", b"mod log;"), ("raft/src/log.rs", b"struct Log;")]);
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..50).for_each(|_| export_skeleton(out.path(), &skeleton).unwrap()));
        }
    });
    let expected = ["skeleton.rs", "skeleton/raft/src/lib.rs", "skeleton/raft/src/log.rs"];
    assert_eq!(listing(&out.path().join("similarity")), expected);
}
