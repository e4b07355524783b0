//! Tests which submission is graded when a bulk download is combined with a repaired submission or a second download.

use super::*;

fn downloads() -> Folder {
    let moodle = |text| zip(&[("Zoë Lee_31_assignsubmission_file/a.zip", &zipped_raft(text))]);
    let gradescope = |number: u32| {
        let metadata = format!("submission_{number}:\n  :submitters:\n  - :name: Cy\n    :email: cy@example.org\n");
        let path = format!("submission_{number}/{LIB}");
        zip(&[("submission_metadata.yml", metadata.as_bytes()), (&path, number.to_string().as_bytes())])
    };
    let bob = ("bob_12_902_a.zip", &zipped_raft("b")[..]);
    Folder::with(&[
        ("canvas.zip", &zip(&[("ada_11_901_a.zip", &zipped_raft("first")), bob])),
        ("later.zip", &zip(&[("ada_LATE_11_1001_a.zip", &zipped_raft("later")), bob])),
        ("moodle.zip", &moodle("first")),
        ("moodle-later.zip", &moodle("later")),
        ("gradescope.zip", &gradescope(99)),
        ("gradescope-later.zip", &gradescope(100)),
        ("ada-11/raft/src/lib.rs", b"repaired"),
        ("Ada.zip", &zipped_raft("repaired")),
        ("ada_11_900_a.zip", &zipped_raft("repaired")),
        ("repairs/ada-11/raft/src/lib.rs", b"repaired"),
        ("Zoë Lee/raft/src/lib.rs", b"repaired"),
        ("others/ada/raft/src/lib.rs", b"namesake"),
        ("others/dee/raft/src/lib.rs", b"d"),
    ])
}

#[test]
fn a_repair_takes_the_place_of_its_submission_and_keeps_the_account() {
    let folder = downloads();
    let account = &folder.find(&["canvas.zip"]).unwrap()[0].identity.account;
    for repair in ["ada-11", "Ada.zip", "ada_11_900_a.zip", "repairs"] {
        for names in [["canvas.zip", repair], [repair, "canvas.zip"]] {
            assert_eq!(folder.rows(&names), ["ada: repaired", "bob: b"], "{names:?}");
            let ada = &folder.find(&names).unwrap()[0];
            assert_eq!(&ada.identity.account, account);
            let advice = ada.read(&crates(), None).unwrap().advice.concat();
            assert!(advice.contains("replaces `ada_11_901_a.zip`"), "{advice}");
        }
    }
    let both = ["canvas.zip", "moodle.zip", "ada_11_900_a.zip", "Zoë Lee"];
    assert_eq!(folder.rows(&both), ["ada: repaired", "bob: b", "Zoë Lee: repaired"]);
    assert_eq!(folder.rows(&["canvas.zip", "others"]), ["ada: namesake", "ada: first", "bob: b", "dee: d"]);
}

#[test]
fn the_newer_submission_of_two_downloads_counts() {
    let folder = downloads();
    for names in [["canvas.zip", "later.zip"], ["later.zip", "canvas.zip"]] {
        assert_eq!(folder.rows(&names), ["ada: later", "bob: b"]);
        let advice = |submission: &Submission| {
            (submission.identity.is_late, submission.read(&crates(), None).unwrap().advice.len())
        };
        assert_eq!(
            Vec::from_iter(folder.find(&names).unwrap().iter().map(advice)),
            [(Some(true), 1), (Some(false), 0)]
        );
    }
    assert_eq!(folder.rows(&["gradescope-later.zip", "gradescope.zip"]), ["Cy: 100"]);
    assert_eq!(folder.rows(&["moodle.zip", "moodle-later.zip"]), ["Zoë Lee: later"]);
}
