//! Tests the zip files used to return reports to students through Canvas and Moodle.

use std::io::{Cursor, Read};

use starter::Files;

use super::*;
use crate::submission::Attachment;

fn entries(bytes: &[u8]) -> Vec<(String, Vec<u8>)> {
    let mut zip = zip::ZipArchive::new(Cursor::new(bytes)).unwrap();
    let count = zip.len();
    let entry = |index| {
        let mut file = zip.by_index(index).unwrap();
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).unwrap();
        (String::from_utf8_lossy(file.name_raw()).into_owned(), bytes)
    };
    (0..count).map(entry).collect()
}

fn names(entries: &[(String, Vec<u8>)]) -> Vec<&str> {
    entries.iter().map(|(name, _)| name.as_str()).collect()
}

#[test]
fn each_report_has_the_name_by_which_its_platform_finds_the_student() {
    let submission = |key: &str, account, file: Option<(&str, &str)>| {
        let attachment = file.map(|(owner, name)| Attachment { owner: owner.into(), id: 900, name: name.into() });
        Grade {
            submission: Identity { attachment, ..Identity::new(key.into(), key.into(), account) },
            ..grade("", Account::None, [0; 3])
        }
    };
    let grades = [
        submission("team_7_a-11", canvas("11"), Some(("11", "hand-in.ZIP"))),
        submission("bob-12", canvas("12"), Some(("12", "lab.tar.gz"))),
        submission("cy-13", canvas("13"), Some(("13", "lib.rs"))),
        submission("anon_ab3de", Account::Canvas { id: None }, Some(("anon_aB3dE", "a.zip"))),
        submission("typed-14", canvas("14"), None),
        submission("zoe_lee-31", moodle("31"), None),
        Grade { status: Status::MachineFault, ..submission("fay-32", moodle("32"), None) },
    ];
    let written = write(&[]);
    let out = written.folder.path();
    for key in grades.iter().map(|grade| &grade.submission.key) {
        let files =
            Files::from(["report.txt", "run.html"].map(|name| (name.into(), format!("{name} of {key}").into())));
        starter::write_over(&files, &out.join("students").join(key)).unwrap();
    }
    let output = ResultOptions::default().write(out, &assignment(), &grades).unwrap();
    assert!(output.contains("return these reports manually (2): typed-14; fay-32\n"), "{output}");

    let canvas = entries(&fs::read(out.join("canvas-feedback.zip")).unwrap());
    let expected = [
        "team-7-a-11_11_900_feedback.zip",
        "bob-12_12_900_feedback.tar.gz",
        "cy-13_13_900_report.txt",
        "anon_aB3dE_900_feedback.zip",
    ];
    assert_eq!(names(&canvas), expected);
    let own = entries(&canvas[0].1);
    assert_eq!((names(&own), &*own[0].1), (vec!["report.txt", "run.html"], &b"report.txt of team_7_a-11"[..]));
    assert_eq!(tar::Archive::new(flate2::read::GzDecoder::new(&*canvas[1].1)).entries().unwrap().count(), 2);
    assert_eq!(canvas[2].1, b"report.txt of cy-13");

    let moodle = entries(&fs::read(out.join("moodle-feedback.zip")).unwrap());
    assert_eq!(
        names(&moodle),
        ["report.txt", "run.html"].map(|name| format!("zoe-lee-31_31_assignsubmission_file_{name}"))
    );
    assert_eq!(moodle[1].1, b"run.html of zoe_lee-31");
}

#[test]
fn a_report_is_headed_with_the_name_in_the_latest_gradebook() {
    let mut grade = grade("mullerjorg", canvas("11"), [200, 0, 0]);
    grade.submission.attachment = Some(Attachment { owner: "11".into(), id: 900, name: "lib.rs".into() });
    let written = write(&[]);
    let (out, body) = (written.folder.path(), ": 20.0 of 50 points\nnote: mullerjorg: 1\n");
    let report = "students/mullerjorg/report.txt";
    starter::write_over(&[(report.into(), format!("mullerjorg{body}").into())].into(), out).unwrap();

    for (name, heading) in [("Müller: Jörg", "Müller: Jörg"), ("Müller,\nJörg", "Müller, Jörg")] {
        let sheet = out.join("sheet.csv");
        fs::write(&sheet, format!("Student,ID,Section,Lab (4)\nPoints Possible,,,50\n\"{name}\",11,A,\n")).unwrap();
        let options = ResultOptions { sheet: Some(sheet), column: Some("4".into()), ..ResultOptions::default() };
        options.write(out, &assignment(), std::slice::from_ref(&grade)).unwrap();
        assert_eq!(written.file(report), format!("{heading}{body}"));
        assert_eq!(entries(&fs::read(out.join("canvas-feedback.zip")).unwrap())[0].1, written.file(report).as_bytes());
    }
}
