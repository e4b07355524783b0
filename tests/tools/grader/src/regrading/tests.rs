//! Tests which commands are stopped, after the journal has recorded earlier ones.

use std::fs::File;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use course_config::Shard;
use tempfile::TempDir;

use super::*;
use crate::grade::{AssignedPart, Assignment, Grade, PartGrade};
use crate::journal::{Entry, Header, Journal};
use crate::status::Status;
use crate::submission;

const LIMITS: Limits = Limits { time_s: 60, memory_mib: 512 };
/// For each platform, the names of one student's first and second uploads.
const UPLOADS: [[&str; 2]; 3] = [
    ["ada_11_901_a", "ada_LATE_11_1001_a"],
    ["ada_31_assignsubmission_file", "ada_31_assignsubmission_file"],
    ["submission_99", "submission_100"],
];

/// A folder with the unpacked downloads `first` and `second`, and the repair `ada`.
struct Desk {
    folder: TempDir,
    reader: Reader,
    first_seed: u64,
}

impl Desk {
    fn new(uploads: [&str; 2]) -> Self {
        let reader = Reader { crates: vec!["raft".to_owned()], lone_crate: None };
        let desk = Self { folder: TempDir::new().unwrap(), reader, first_seed: 7 };
        for (day, (download, upload)) in (1..).zip(["first", "second"].into_iter().zip(uploads)) {
            desk.write(&format!("{download}/{upload}/raft/src/lib.rs"), download);
            if upload.starts_with("submission_") {
                let metadata = format!(
                    "{upload}:\n  :submitters:\n  - :name: ada\n    :email: a@example.org\n  \
                     :created_at: 2026-12-0{day} 07:00:00 Z\n"
                );
                desk.write(&format!("{download}/submission_metadata.yml"), &metadata);
            }
        }
        desk.write("ada/raft/src/lib.rs", "repaired");
        desk
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        starter::write_over(&[(name.into(), text.into())].into(), self.folder.path()).unwrap();
    }

    /// Makes a file look as if it had been downloaded much later than the others.
    fn postdate(&self, name: &str) {
        let file = File::options().append(true).open(self.path(name)).unwrap();
        file.set_modified(SystemTime::now() + Duration::from_secs(24 * 60 * 60)).unwrap();
    }

    fn find(&self, names: &str) -> Submission {
        let paths = Vec::from_iter(names.split(' ').map(|name| self.path(name)));
        let [submission] = submission::find(&paths, &self.reader.crates).unwrap().try_into().unwrap();
        submission
    }

    /// Records a grade of zero for these arguments.
    fn grade(&self, names: &str, status: Status) {
        let submission = self.find(names);
        let part = AssignedPart { name: "2a".into(), title: String::new(), of: 20, is_in_total: true };
        let grade = Grade {
            submission: submission.identity.clone(),
            status,
            notes: Vec::new(),
            advice: Vec::new(),
            parts: vec![PartGrade::not_run(&part)],
            findings: Vec::new(),
            has_page: false,
            cpu_ms: 0,
        };
        let assignment = Assignment {
            parts: vec![part],
            first_seed: self.first_seed,
            seed_count: None,
            tests: String::new(),
            toolchain: String::new(),
            framework: String::new(),
        };
        let digest = self.reader.digest(&submission) + "0123abcd";
        let origin = Some(self.reader.origin(&submission));
        // A fresh folder avoids the journal's lock, which another test's child process may have inherited.
        let scratch = TempDir::new().unwrap();
        let (mut journal, _) = Journal::open(scratch.path(), Shard::WHOLE).unwrap();
        journal.begin(&Header { assignment, shard: Shard::WHOLE, class: Vec::new() }).unwrap();
        journal.add(&Entry { grade, digest, origin, limits: LIMITS, was_checked_for_denials: true }).unwrap();
        let texts = [&self.folder, &scratch]
            .map(|folder| std::fs::read_to_string(folder.path().join("shard-1-of-1.ndjson")).unwrap_or_default());
        self.write("shard-1-of-1.ndjson", &texts.concat());
    }

    fn doubts_under(&self, names: &str, limits: Limits) -> Vec<Doubt> {
        let options = &RegradeOptions::default();
        let regrading = Regrading { reader: &self.reader, limits, has_secret_seeds: self.first_seed != 0, options };
        regrading.doubts(&self.find(names), &History::read(self.folder.path()).unwrap())
    }

    fn doubts(&self, names: &str) -> Vec<Doubt> {
        self.doubts_under(names, LIMITS)
    }
}

#[test]
fn a_resubmission_is_doubted_only_after_a_report_shows_secret_seeds() {
    for uploads in UPLOADS {
        for (first_seed, status, expected) in [
            (7, Status::Graded, &[Doubt::Resubmission][..]),
            (7, Status::DoesNotCompile, &[Doubt::Resubmission]),
            (7, Status::Stopped, &[Doubt::Resubmission]),
            (7, Status::Empty, &[]),
            (7, Status::MachineFault, &[]),
            (0, Status::Graded, &[]),
        ] {
            let desk = Desk { first_seed, ..Desk::new(uploads) };
            desk.grade("first", status);
            assert_eq!([desk.doubts("first"), desk.doubts("first ada")], [[]; 2], "{uploads:?}");
            assert_eq!([desk.doubts("second"), desk.doubts("first second")], [expected; 2], "{uploads:?} {status:?}");
            desk.grade("second", Status::Graded);
            assert_eq!(desk.doubts("first second"), [], "{uploads:?}");
        }
    }
}

#[test]
fn a_repair_holds_only_for_the_upload_that_it_has_replaced() {
    for uploads in UPLOADS {
        let desk = Desk::new(uploads);
        desk.grade("first ada", Status::Graded);
        assert_eq!(desk.doubts("first ada"), []);
        assert_eq!(desk.doubts("first"), [Doubt::OmittedRepair]);
        assert_eq!([desk.doubts("second ada"), desk.doubts("first second ada")], [[Doubt::OldRepair]; 2]);
        desk.grade("second", Status::Stopped);
        assert_eq!(desk.doubts("second ada"), [Doubt::OldRepair], "{uploads:?}");
        desk.write("ada/raft/src/lib.rs", "repaired again");
        assert_eq!(desk.doubts("second ada"), [], "{uploads:?}");
    }
}

#[test]
fn a_confirmed_repair_is_not_doubted_again() {
    let desk = Desk::new(UPLOADS[0]);
    desk.grade("first ada", Status::Graded);
    desk.grade("second ada", Status::Graded);
    assert_eq!(desk.doubts("second ada"), []);
}

#[test]
fn an_old_repair_is_recognized_in_a_new_folder() {
    for uploads in UPLOADS {
        let desk = Desk::new(uploads);
        assert_eq!(desk.doubts("first second ada"), [Doubt::OldRepair]);
        desk.postdate(&format!("second/{}/raft/src/lib.rs", uploads[1]));
        assert_eq!(desk.doubts("second ada"), [Doubt::OldRepair]);
        desk.postdate("ada/raft/src/lib.rs");
        assert_eq!(desk.doubts("second ada"), []);
    }
}

#[test]
fn a_separate_upload_is_a_repair_unless_it_is_newer() {
    let desk = Desk::new(UPLOADS[0]);
    assert_eq!(desk.doubts("second first/ada_11_901_a"), [Doubt::OldRepair]);
    desk.grade("first", Status::Graded);
    assert_eq!(desk.doubts("first second/ada_LATE_11_1001_a"), [Doubt::Resubmission]);
}

#[test]
fn an_old_repair_is_recognized_after_the_newer_upload_was_graded() {
    for uploads in UPLOADS {
        let desk = Desk::new(uploads);
        desk.postdate(&format!("second/{}/raft/src/lib.rs", uploads[1]));
        desk.grade("second", Status::Graded);
        assert_eq!(desk.doubts("second ada"), [Doubt::OldRepair], "{uploads:?}");
    }
}

#[test]
fn a_separate_moodle_upload_is_a_resubmission() {
    let desk = Desk::new(UPLOADS[1]);
    desk.grade("first", Status::Graded);
    assert_eq!(desk.doubts("first second/ada_31_assignsubmission_file"), [Doubt::Resubmission]);
}

#[test]
fn a_grade_in_a_students_former_shard_is_not_current() {
    let desk = Desk::new(UPLOADS[0]);
    let journal = desk.path("shard-1-of-1.ndjson");
    desk.grade("first", Status::Graded);
    std::fs::rename(&journal, desk.path("shard-2-of-2.ndjson")).unwrap();
    desk.grade("first ada", Status::Graded);
    let class = format!(r#""class":["{}"]"#, desk.find("first").identity.key);
    std::fs::write(&journal, std::fs::read_to_string(&journal).unwrap().replace(r#""class":[]"#, &class)).unwrap();
    assert_eq!(desk.doubts("first"), [Doubt::OmittedRepair]);
}

#[test]
fn an_older_download_does_not_replace_a_newer_one() {
    for uploads in [UPLOADS[0], UPLOADS[2]] {
        let desk = Desk { first_seed: 0, ..Desk::new(uploads) };
        desk.grade("second", Status::Graded);
        assert_eq!(desk.doubts("first"), [Doubt::OlderUpload], "{uploads:?}");
    }
    let moodle = Desk::new(UPLOADS[1]);
    moodle.postdate("second/ada_31_assignsubmission_file/raft/src/lib.rs");
    assert_eq!(moodle.doubts("second first"), [Doubt::OlderDownload]);
    assert_eq!(moodle.doubts("first second"), []);
}

#[test]
fn a_forgotten_limit_does_not_lower_a_grade() {
    for names in ["first", "first ada"] {
        let desk = Desk::new(UPLOADS[0]);
        desk.grade(names, Status::Hangs);
        assert_eq!(desk.doubts_under(names, Limits { time_s: 59, ..LIMITS }), [Doubt::LowerLimits]);
        assert_eq!(desk.doubts_under(names, Limits { memory_mib: 256, ..LIMITS }), [Doubt::LowerLimits]);
        assert_eq!(desk.doubts_under(names, Limits { time_s: 61, ..LIMITS }), []);
    }
}
