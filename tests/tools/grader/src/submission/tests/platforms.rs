//! Tests reading bulk downloads from Canvas, Moodle and Gradescope.

use super::super::{Account, Attachment, Identity, Submitter, gradescope};
use super::*;

/// Checks a download both zipped and unpacked, with and without a wrapper folder. Returns the identities.
#[track_caller]
fn check(entries: Entries<'_>, rows: &[&str]) -> Vec<Identity> {
    let within = |folder: &str| Vec::from_iter(entries.iter().map(|(name, file)| (format!("{folder}/{name}"), *file)));
    let wrapped = within("wrapped/Lab 2");
    let mut wrapped = Vec::from_iter(wrapped.iter().map(|(name, file)| (name.as_str(), *file)));
    wrapped.push(("__MACOSX/wrapped/._Lab 2", b""));
    let archives = [zip(entries), zip(&wrapped)];
    wrapped.extend([("download/all.zip", &archives[0][..]), ("wrapped.zip", &archives[1])]);
    let folder = Folder::with(&wrapped);
    let identities =
        |name| Vec::from_iter(folder.find(&[name]).unwrap().into_iter().map(|submission| submission.identity));
    for name in ["download/all.zip", "download", "wrapped.zip", "wrapped", "wrapped/Lab 2"] {
        assert_eq!(folder.rows(&[name]), rows, "{name}");
        assert_eq!(identities(name), identities("wrapped"));
    }
    identities("wrapped")
}

#[test]
fn a_download_of_canvas_has_one_row_for_each_user() {
    let identities = check(
        &[
            ("müllerzoë_LATE_11_901_lab_2_3_final.zip", &zipped_raft("z")),
            ("kimlee_12_902_lab.tgz", &gzip(&tar(&[(LIB, b"12")]))),
            ("kimlee_13_903_lab.zip", &zipped_raft("13")),
            ("kimlee_12_904_report.pdf", b"%PDF"),
            ("loose_14_905_lib.rs", b""),
            ("loose_14_906_log.rs", b""),
            ("team_7_4711_text.html", b"<html>"),
            ("team_8_4712_90001_lab.zip", &zipped_raft("t")),
            ("two_16_907_lab.zip", &zipped_raft("first")),
            ("two_LATE_16_1008_lab-1.zip", &zipped_raft("second")),
        ],
        &["kimlee: 12", "kimlee: 13", "loose: empty", "müllerzoë: z", "team_7: empty", "team_8: t", "two: second"],
    );
    let account = Account::Canvas { id: Some("11".into()) };
    let attachment = Some(Attachment { owner: "11".into(), id: 901, name: "lab_2_3_final.zip".into() });
    let zoe = Identity::new("mullerzoe-11".into(), "müllerzoë".into(), account);
    assert_eq!(identities[3], Identity { is_late: Some(true), attachment, ..zoe });
    let newest_archive = |identity: &Identity| (identity.attachment.as_ref().unwrap().id, identity.is_late);
    assert_eq!([0, 6].map(|row| newest_archive(&identities[row])), [(902, Some(false)), (1008, Some(true))]);
    let anonymous = check(
        &[("LATE_anon_aB3dE_1_a.zip", &zipped_raft("a")), ("anon_ab3de_2_a.zip", &zipped_raft("b"))],
        &["anon_ab3de: b", "anon_aB3dE: a"],
    );
    assert_eq!((&anonymous[1].account, anonymous[1].is_late), (&Account::Canvas { id: None }, Some(true)));
}

#[test]
fn an_archive_stands_for_its_crate_under_the_name_that_a_platform_gives_it() {
    let src = |text: &str| zip(&[("src/lib.rs", text.as_bytes())]);
    check(
        &[
            ("ada_11_901_raft.zip", &src("a")),
            ("bob_12_902_raft.zip", &src("first")),
            ("bob_12_903_Raft-1.zip", &src("second")),
            ("cy_13_904_raft.zip", &src("first")),
            ("cy_13_905_hand-in.zip", &zipped_raft("second")),
            ("dee_14_906_hand-in.zip", &zipped_raft("d")),
            ("dee_14_907_backup.zip", &zipped_raft("spare")),
            ("eve_15_908_rafting.zip", &src("e")),
        ],
        &["ada: a", "bob: second", "cy: second", "dee: d", "eve: empty"],
    );
    check(&[("Ada_32_assignsubmission_file_raft (2).zip", &src("a"))], &["Ada: a"]);
}

#[test]
fn a_bare_src_is_taken_for_the_only_graded_crate() {
    let read = |name: &str, entries: Entries<'_>| {
        Submission::at(&Folder::with(&[(name, &zip(entries))]).path(name)).read(&crates(), Some(&"raft".to_owned()))
    };
    for (name, path) in [
        ("ada_11_901_src.zip", "src/lib.rs"),
        ("ada_11_901_src.zip", "lib.rs"),
        ("lab2.zip", "src/lib.rs"),
        ("lab2.zip", "my-raft/src/lib.rs"),
    ] {
        let contents = read(name, &[(path, b"a")]).unwrap();
        assert!(contents.is_guessed && lib(&contents) == "a", "{name}: {path}");
        assert_note(&contents, "was used instead");
    }
    assert!(!read("a.zip", &[(LIB, b"a"), ("src/lib.rs", b"b")]).unwrap().is_guessed);
    assert_defect(read("a.zip", &[("src/main.rs", b"")]), Status::Empty, "src/main.rs");
    assert_defect(read("a.zip", &[("a/src/lib.rs", b"a"), ("b/src/lib.rs", b"b")]), Status::Empty, "a/src/lib.rs");
}

#[test]
fn the_outermost_bare_src_is_graded() {
    for prefix in ["", "mine/"] {
        let [own, checks] = ["src", "checks/src"].map(|src| format!("{prefix}{src}/lib.rs"));
        let folder = Folder::with(&[("a.zip", &zip(&[(&checks, b"given"), (&own, b"own")]))]);
        let crates = ["labs/paxos".to_owned()];
        let contents = Submission::at(&folder.path("a.zip")).read(&crates, crates.first()).unwrap();
        assert_eq!(Vec::from_iter(contents.files.into_values()), [b"own"]);
    }
}

#[test]
fn names_with_dates_are_not_taken_for_those_of_canvas() {
    for names in [["ada_2026_12_01", "bob_2026_11_01"], ["lab_2_1_ada", "lab_2_1_bob"]] {
        let files = names.map(|name| format!("class/{name}.zip"));
        let folder = Folder::with(&[(&files[0], &zipped_raft("x")), (&files[1], &zipped_raft("x"))]);
        assert_eq!(folder.rows(&["class"]), names.map(|name| format!("{name}: x")));
    }
}

#[test]
fn a_download_of_moodle_is_read_with_and_without_folders() {
    for separator in ["/", "_/", "_"] {
        let name = |owner: &str, file: &str| format!("{owner}{separator}{file}");
        let identities = check(
            &[
                (&name("Zoë O'Neil_31_assignsubmission_file", "lab_1_2_a.zip"), &zipped_raft("z")),
                (&name("Ada_32_assignsubmission_onlinetext", "onlinetext.html"), b"<p>"),
                (&name("Zoë O'Neil_31_assignsubmission_onlinetext", "onlinetext.html"), b"<p>"),
                (&name("Default group_assignsubmission_file", "lab.zip"), &zipped_raft("d")),
            ],
            &["Ada: empty", "Default group: d", "Zoë O'Neil: z"],
        );
        assert_eq!(identities[2].key, "zoe-o-neil-31");
        assert_eq!(identities[2].account, Account::Moodle { participant: "31".into() });
    }
    check(&[("Ada_32_assignsubmission_file/raft/src/lib.rs", b"alone")], &["Ada: alone"]);
    check(&[(". Sukarno_33_assignsubmission_file/raft/src/lib.rs", b"s")], &[". Sukarno: s"]);
    check(&[("张三_34_assignsubmission_file_2026001_2_lab.zip", &zipped_raft("z"))], &["张三: z"]);
}

const METADATA: &str = "---
submission_1:
  :history:
  - :submitters: &1
    - :name: !binary |-
        Wm/Dqw==
      :sid: &3 '007'
      :email: zoe@example.org
    - :name: \"Bob: \\\"B\\\"\"
      :sid:
    :results: &2
      tests:
      - name: a test
        output: |
          submission_9:
          ...
  :submitters: *1
  :created_at: 2026-01-01 10:00:00.000000000 Z
  :results: *2
...
submission_2:
  :submitters:
  - :name: Cy
    :sid: *3
  :results: [ } not YAML
submission_3:
  :submitters:
  - :name: Dee
  :created_at: !ruby/object:ActiveSupport::TimeWithZone
    utc: 2026-01-01 10:00:01.000000000 Z
";

#[test]
fn an_export_of_gradescope_has_the_names_of_its_metadata() {
    let identities = check(
        &[
            ("submission_1/raft/src/lib.rs", b"z"),
            ("submission_2/lab.tar.gz", &gzip(&tar(&[(LIB, b"c")]))),
            ("submission_metadata.yml", METADATA.as_bytes()),
            ("submission_4/raft/src/lib.rs", b"4"),
            ("submission_1/raft/src/log.rs", b""),
        ],
        &["Cy: c", "Dee: empty", "submission_4: 4", "Zoë, Bob: \"B\": z"],
    );
    let submitters = vec![
        Submitter { name: "Zoë".into(), sid: Some("007".into()), email: Some("zoe@example.org".into()) },
        Submitter { name: "Bob: \"B\"".into(), sid: None, email: None },
    ];
    assert_eq!(identities[3].account, Account::Gradescope { submitters });
    let times = identities.iter().map(|identity| identity.submitted_at);
    assert_eq!(Vec::from_iter(times), [None, Some(1_767_261_601), None, Some(1_767_261_600)]);
    let teams = |text: &str| gradescope::teams(text.as_bytes()).unwrap();
    assert_eq!(teams(&format!("\u{feff}{}", METADATA.replace('\n', "\r\n"))), teams(METADATA));
    let with_escape = METADATA.replace("a test", "a \x1b[1mtest \u{80}\u{ffff}");
    assert_eq!(teams(&with_escape), teams(METADATA), "characters that YAML forbids must not hide anchors");
}

/// Returns three records as Ruby writes them, with `fault` before the first one's time and at its end.
fn records_with_aliases(fault: &str) -> String {
    const TIME: &str = ":created_at: !ruby/object:ActiveSupport::TimeWithZone";
    format!(
        "---\nsubmission_1:\n  :submitters:\n  - :name: Zoë\n    :sid: &7 '007'\n  :results:\n    output: {fault}  {TIME}\n    \
         utc: &1 2026-01-01 10:00:01.000000000 Z\n    zone: &2 !ruby/object:ActiveSupport::TimeZone\n      \
         name: Etc/UTC\n    time: *1\n  :history:\n  - output: {fault}\
         submission_2:\n  :history:\n  - output: |\n      é *3 ü\n    :created_at: &4 2026-01-01 10:00:02 Z\n  \
         {TIME}\n    utc: *4\n    zone: *2\n  :submitters:\n  - :name: Bob\n    :sid: *7\n\
         submission_3:\n  {TIME}\n    zone: *99\n    utc: &5 2026-01-01 10:00:03 Z\n    time: *5\n"
    )
}

#[test]
fn a_fault_in_one_gradescope_field_loses_no_time() {
    let mut faults = Vec::from(["[ } not YAML\n", "\"unclosed\n", "*98\n", "a: b: c\n"].map(String::from));
    faults.push(format!("{}{}\n", "[".repeat(200), "]".repeat(200)));
    // Ruby writes YAML 1.1, in which these characters end a line.
    for line_end in ['\u{2028}', '\u{2029}', '\u{85}', '\r'] {
        faults.push(format!("|2\n{line_end}      one{line_end}      two{line_end}"));
    }
    for fault in faults {
        let teams = gradescope::teams(records_with_aliases(&fault).as_bytes()).unwrap();
        let times = Vec::from_iter(teams.values().map(|team| team.submitted_at));
        assert_eq!(times, [1, 2, 3].map(|second| Some(1_767_261_600 + second)), "{fault:?}");
        assert_eq!(teams["2"].submitters[0].sid.as_deref(), Some("007"), "{fault:?}");
    }
}

#[test]
fn a_gradescope_record_never_gets_the_time_of_the_next() {
    let record = |heading: &str, second| format!("{heading}\n  :created_at: 2026-01-01 10:00:0{second} Z\n");
    for (heading, second_time) in [("'submission_2':", Some(1_767_261_602)), (" submission_2:", None), ("other:", None)]
    {
        let text = record("submission_1:", 1) + "  :status: x\n" + &record(heading, 2);
        let teams = gradescope::teams(text.as_bytes()).unwrap();
        let times = ["1", "2"].map(|number| teams.get(number)?.submitted_at);
        assert_eq!(times, [Some(1_767_261_601), second_time], "{heading}");
    }
}

#[test]
fn a_bad_entry_in_a_download_affects_only_its_student() {
    let download = stored(&[
        ("all/A_1_assignsubmission_file/raft/src/lib.rs", b"spoiled"),
        ("all/B_2_assignsubmission_file/raft/src/lib.rs", b"b"),
        ("all/C_3_assignsubmission_file/../B_2_assignsubmission_file/raft/src/lib.rs", b"c"),
        ("all/B_2_assignsubmission_file/raft/src/log.rs", b""),
        ("all/B_2_assignsubmission_onlinetext/text.html", b"<p>"),
    ]);
    let folder = Folder::with(&[("all.zip", &edited(download, b"spoiled", b"SPOILED")), ("d.zip", &zipped_raft("d"))]);
    assert_eq!(folder.rows(&["d.zip", "all.zip"]), ["A: damaged", "B: b", "C: refused", "d: d"]);
    let submissions = folder.find(&["all.zip"]).unwrap();
    let contents =
        std::thread::scope(|scope| scope.spawn(|| submissions[1].read(&crates(), None)).join().unwrap()).unwrap();
    assert_eq!(paths(&contents), [LIB, "raft/src/log.rs"]);
    assert_note(&contents, "consists of");
}

/// Reading one submission must not scan the other students' records, or reading a class would take quadratic time.
#[test]
fn a_submission_is_read_without_the_rest_of_the_directory() {
    let names = Vec::from_iter((0..2000).map(|number| format!("S_{number:04}_assignsubmission_file/{LIB}")));
    let mut download = stored(&Vec::from_iter(names.iter().map(|name| (name.as_str(), name.as_bytes()))));
    let folder = Folder::with(&[("all.zip", &download)]);
    let submissions = folder.find(&["all.zip"]).unwrap();
    let second = (0..download.len()).filter(|at| download[*at..].starts_with(b"PK\x01\x02")).nth(1).unwrap();
    download[second] = 0;
    fs::write(folder.path("all.zip"), download).unwrap();
    for number in [0, 2, 1000, 1999] {
        assert_eq!(lib(&submissions[number].read(&crates(), None).unwrap()), names[number]);
    }
}
