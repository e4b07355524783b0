//! Tests that a whole class's submissions can be distinguished from a single submission.

use super::*;

#[test]
fn each_child_of_a_class_has_a_row_however_the_class_is_named() {
    let folder = Folder::with(&[
        ("all/class/ada/raft/src/lib.rs", b"a"),
        ("all/class/bob.tar.gz", &gzip(&tar(&[(LIB, b"b")]))),
        ("all/class/bob.pdf", b"%PDF"),
        ("all/class/cy/", b""),
        ("all/class/dee.zip", b"PK\x03\x04"),
        ("all/class/eve/final/raft/src/lib.rs", b"e"),
        ("all/class/fay.pdf", b"%PDF"),
        ("all/class/raft/raft/src/lib.rs", b"r"),
        ("all/class/Zoe\u{308} M/hand-in.zip", &zipped_raft("z")),
        ("all/class/.DS_Store", b""),
    ]);
    let rows = ["ada: a", "bob: b", "cy: empty", "dee: damaged", "eve: e", "fay: empty", "raft: r", "Zoë M: z"];
    assert_eq!(folder.rows(&["all/class"]), rows);
    assert_eq!(folder.rows(&["all"]), rows);
    let children = ["Zoe\u{308} M", "raft", "bob.pdf", "ada", "bob.tar.gz", "cy", "dee.zip", "eve", "fay.pdf"];
    let children = children.map(|child| format!("all/class/{child}"));
    assert_eq!(folder.rows(&children.each_ref().map(String::as_str)), rows);
}

#[test]
fn one_submission_is_distinguished_from_a_small_class() {
    let rows = |names: &[&str]| {
        Folder::with(&Vec::from_iter(names.iter().map(|name| (*name, &b"x"[..]))))
            .rows(&[names[0].split('/').next().unwrap()])
    };
    assert_eq!(
        rows(&["ada/raft/src/lib.rs", "ada/tests/a.rs", "ada/old/raft/src/lib.rs", "ada/a/raft/src/a"]),
        ["ada: x"]
    );
    assert_eq!(rows(&["ada/raftlab-main/raft/src/lib.rs"]), ["ada: x"]);
    assert_eq!(rows(&["ada/lab2a/raft/src/lib.rs", "ada/docs/", "ada/report.pdf"]), ["ada: x"]);
    assert_eq!(rows(&["ada/src/lib.rs", "ada/docs/"]), ["ada: empty"]);
    assert_eq!(rows(&["class/ada/raft/src/lib.rs"]), ["ada: x"]);
    assert_eq!(rows(&["class/ada/raft/src/lib.rs", "class/bob/"]), ["ada: x", "bob: empty"]);
    assert_eq!(rows(&["class/lab-1/raft/src/lib.rs", "class/lab-2/"]), ["lab-1: x", "lab-2: empty"]);
    assert_eq!(rows(&["class/ada/", "class/bob/"]), ["ada: empty", "bob: empty"]);
}

#[test]
fn what_may_be_one_submission_or_a_class_is_rejected() {
    let folder = Folder::with(&[
        ("stray/raft/src/lib.rs", b""),
        ("stray/ada/raft/src/lib.rs", b"a"),
        ("stray/bob.zip", &zipped_raft("b")),
        ("few/ada/raft/src/lib.rs", b""),
        ("few/bob.pdf", b"%PDF"),
        ("class.zip", &zip(&[("ada/raft/src/lib.rs", b"a"), ("bob/raft/src/lib.rs", b"b")])),
    ]);
    for name in ["stray", "few"] {
        assert!(folder.find(&[name]).unwrap_err().contains("one submission or a whole class"));
    }
    assert_eq!(folder.rows(&["class.zip"]), ["class: refused"]);
}

#[test]
fn a_student_who_is_given_twice_is_an_error() {
    let folder = Folder::with(&[
        ("a/ada/raft/src/lib.rs", b""),
        ("b/ada.zip", &zipped_raft("")),
        ("first.zip", &zip(&[("Ada_7_assignsubmission_file/a.zip", b"")])),
        ("second.zip", &zip(&[("Bob_7_assignsubmission_file/a.zip", b"")])),
    ]);
    assert!(folder.find(&["a/ada", "b/ada.zip"]).unwrap_err().contains("ada has two submissions"));
    assert!(folder.find(&["first.zip", "second.zip"]).unwrap_err().contains("has two submissions"));
    assert!(folder.find(&["a/ada", "a/../a/ada"]).unwrap_err().contains("specified twice"));
    assert!(folder.find(&["missing"]).unwrap_err().contains("cannot read"));
}

#[cfg(target_os = "linux")]
#[test]
fn only_a_link_that_the_instructor_names_is_followed() {
    use std::os::unix::ffi::OsStrExt;

    let folder = Folder::with(&[
        ("class/ada/raft/src/lib.rs", b"a"),
        ("class/bob.zip", &zipped_raft("b")),
        ("class/c/", b""),
        ("class/d/raft/", b""),
        ("class/e/raft/src/", b""),
        ("class/f/", b""),
        ("class/i/raft/src/", b""),
    ]);
    for (link, target) in [
        ("class/c/raft", "class/ada/raft"),
        ("class/d/raft/src", "class/ada/raft/src"),
        ("class/e/raft/src/lib.rs", "class/ada/raft/src/lib.rs"),
        ("class/f/lab.zip", "class/bob.zip"),
        ("class/g.zip", "class/bob.zip"),
        ("class/h", "class/ada"),
        ("class/ada/loop", "class"),
        ("named", "class"),
    ] {
        std::os::unix::fs::symlink(folder.path(target), folder.path(link)).unwrap();
    }
    let (fifo, mode) = (rustix::fs::FileType::Fifo, rustix::fs::Mode::RWXU);
    rustix::fs::mknodat(rustix::fs::CWD, folder.path("class/i/raft/src/lib.rs"), fifo, mode, 0).unwrap();
    fs::write(folder.path("class").join(std::ffi::OsStr::from_bytes(b"j\xf6rg.zip")), zipped_raft("j")).unwrap();
    let refused = "cdefghi".chars().map(|name| format!("{name}: refused"));
    let rows = ["ada: a".to_owned(), "bob: b".to_owned()].into_iter().chain(refused).chain(["jörg: j".to_owned()]);
    assert_eq!(folder.rows(&["named"]), Vec::from_iter(rows));
}
