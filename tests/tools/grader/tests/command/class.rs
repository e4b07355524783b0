//! Tests that every submission in a class receives the correct grade, even if the grader is killed and restarted.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use super::*;

#[test]
fn an_invalid_command_is_rejected_before_anything_is_built() {
    let desk = Desk::new();
    desk.submission("ada", &correct());
    fs::write(desk.path("short"), "raft").unwrap();
    let rows = [
        ("grade class --parts 2f", "has no part `2f`"),
        ("grade class --out class/grades", "inside the submissions folder"),
        ("grade class --workspace tmp", "tmp is not a workspace"),
        ("grade class --secret short", "could be guessed"),
        ("grade class --shard 0/4", "between 1 and N"),
        ("grade class --due 2026-12-19", "date, time and time zone"),
        ("grade --kit gradescope --timeout 90", "at most 40 minutes"),
        ("grade --kit gradescope --parts 3a,3b --seeds 1000", "fewer --parts or --seeds"),
        ("grade nowhere", "nowhere"),
        ("report class", "class contains no grades"),
    ];
    for (words, message) in rows {
        let errors = desk.run(words, 2);
        assert!(errors.contains(message) && !errors.contains("building"), "{words}: {errors}");
    }
}

#[test]
fn a_gradescope_kit_allows_a_correct_submission_enough_time_by_default() {
    let text = Desk::new().output("grade --kit gradescope --parts 4a,4b,4c");
    assert!(text.contains("set the timeout to 20 minutes"), "{text}");
}

#[test]
#[ignore = "builds the framework"]
fn each_submission_gets_the_correct_grade() {
    let desk = Desk::new();
    let with = |mut files: Files, more: Files| {
        files.extend(more);
        files
    };
    let (single, wrong_single) =
        (sources("tests/suites/single/solutions/handout", "kvraft/single"), "kvraft/single/src/lib.rs".into());
    desk.submission("right", &with(starting_with(r#"::log::info!("starts"); println!("chatter");"#), single.clone()));
    desk.submission(
        "panics",
        &with(
            starting_with(
                "println!(\"chatter\"); ::log::info!(\"a record\");\nassert!(me.0 < 5, \"too many: unsafe\");",
            ),
            single.clone(),
        ),
    );
    desk.submission("warm-up-broken", &with(correct(), [(wrong_single, b"fn f() { 1 }".to_vec())].into()));
    desk.submission("raft-misfits", &with([("raft/src/lib.rs".into(), Vec::new())].into(), single));
    desk.submission("hangs", &starting_with("while ends.len() == 7 { std::hint::black_box(0); }"));
    desk.submission("empty", &[("report.pdf".into(), Vec::new())].into());
    desk.run("grade class --parts 1a,2a --seeds 1", 0);

    let command = desk
        .read("grades/grades.json")
        .split('"')
        .find(|text| text.starts_with("cargo lab run 1a 2a"))
        .unwrap()
        .to_owned();
    let seed = command.rsplit([' ', '.']).nth(2).unwrap();
    assert!(seed.len() == 13, "{command}");
    desk.check("right", "graded", 20.0, &[&command, "part 1a, one server: 10.0 of 10 (not in the total)"]);
    desk.check(
        "warm-up-broken",
        "does_not_compile",
        20.0,
        &["in kvraft/single: error[E0308]", "one server: 0.0 of 10"],
    );
    desk.check("raft-misfits", "does_not_compile", 0.0, &["which depends on the submission", "one server: 10.0 of 10"]);
    let left = desk.grade("hangs")["points"].as_f64().unwrap().clamp(8.0, 15.0);
    desk.check(
        "hangs",
        "incomplete",
        left,
        &["is missing kvraft/single/src", "some runs hung in test ", "error[busy-loop]"],
    );
    assert!(!desk.read("grades/students/hangs/report.txt").contains("/workspace/"), "no path is the grader's");
    desk.check("empty", "empty", 0.0, &["raft/src"]);

    // Only the tests with more than five servers panic. The report quotes the student's line, and not the skeleton's.
    let (points, repeats) =
        (desk.grade("panics")["points"].as_f64().unwrap(), format!("run many_elections_2a --seed {seed}\n"));
    assert!((8.0..=15.0).contains(&points), "{points}");
    desk.check("panics", "graded", points, &[&repeats, "The worst run", r#"assert!(me.0 < 5, "too many: unsafe");"#]);
    assert!(desk.read("grades/students/panics/run.html").contains("a record"), "`log` works as it does at home");
    assert!(!desk.read("grades/students/panics/run.html").contains("\"code_command\""), "feedback gets no probes");
    assert!(!desk.path("grades/students/right/run.html").exists());
    assert_eq!(fs::read_dir(desk.path("tmp")).unwrap().count(), 0, "the scratch folder is gone");
}

/// The student's sharded store depends on the student's Raft through the provided `replica` crate.
#[test]
#[ignore = "builds the framework"]
fn the_sharded_store_needs_only_raft_and_no_other_lab_needs_it() {
    let desk = Desk::new();
    let with_raft = |more: [Files; 2]| Files::from_iter(more.into_iter().flatten().chain(correct()));
    let (shards, single) = (
        sources("kvraft/shards/src", "kvraft/shards"),
        sources("tests/suites/single/solutions/handout", "kvraft/single"),
    );
    // The warm-up's reference solution uses a crate that students may use only in the sharded store.
    desk.submission("borrows", &with_raft([shards, sources("kvraft/single/src", "kvraft/single")]));
    desk.submission("broken", &with_raft([[("kvraft/shards/src/lib.rs".into(), b"fn".to_vec())].into(), single]));
    desk.run("grade class --parts 1a,2a,4b --seeds 1", 0);
    let rejection = "`versioned` is not an allowed dependency of kvraft/single";
    desk.check("borrows", "does_not_compile", 35.0, &[rejection, "a controller fails: 15.0 of 15"]);
    desk.check("broken", "does_not_compile", 20.0, &["in kvraft/shards: error", "one server: 10.0 of 10"]);
}

/// On a busy machine the limit is reached in the compiler, and otherwise in the first test.
#[test]
#[ignore = "builds the framework"]
fn a_submission_ends_at_its_time_limit() {
    let desk = Desk::new();
    // Each server takes at least 0.1 s of real time to start, so no machine finishes even one test. The simulator
    // replaces std's clocks, but not this file.
    let wait = r#"let uptime = || std::fs::read_to_string("/proc/uptime").unwrap().split(' ').next().unwrap().parse::<f64>().unwrap();
        let end = uptime() + 0.11;
        while uptime() < end {}"#;
    desk.submission("slow", &starting_with(wait));
    desk.run("grade class/slow --parts 2a --seeds 200 --time-limit 15", 0);
    let grade = desk.grade("slow");
    assert!(
        grade["notes"][0].as_str().unwrap().contains("time limit") && grade["points"].as_f64() < Some(4.0),
        "{grade:#}"
    );
}

#[test]
#[ignore = "builds the framework"]
fn a_killed_grader_is_resumed_and_shards_come_to_the_same_table() {
    const GRADE: &str = "grade class --parts 2a --seeds 1 --secret secret --jobs 1";
    let desk = Desk::new();
    let skeleton = sources("raft/skeleton/src", "raft");
    desk.submission("ada", &correct());
    desk.submission("bob", &skeleton);
    desk.submission("Zoë Ö", &[("raft/src/lib.rs".into(), b"fn".to_vec())].into());

    let mut killed = desk.command(GRADE).stderr(Stdio::null()).stdout(Stdio::null()).spawn().unwrap();
    while !fs::read_to_string(desk.path("grades/shard-1-of-1.ndjson")).is_ok_and(|text| text.contains("\"entry\"")) {
        assert!(killed.try_wait().unwrap().is_none(), "it has ended without a grade");
        std::thread::sleep(Duration::from_millis(10));
    }
    assert!(desk.run(GRADE, 2).contains("another grader is working"));
    killed.kill().and_then(|()| killed.wait()).unwrap();
    assert!(desk.run("report grades", 2).contains("shard 1/1 in grades is not finished"));
    let resumed = desk.run(GRADE, 0);
    assert!(!resumed.contains(" ada: ") && resumed.contains(" zoe-o"), "{resumed}");
    for file in ["grades/students/bob/report.txt", "grades/class.html"] {
        let text = fs::read_to_string(desk.path(file)).unwrap();
        assert!(text.contains("is the unchanged skeleton") && !text.contains("` panicked"), "{text}");
    }
    assert_eq!(fs::read_dir(desk.path("tmp")).unwrap().count(), 0, "the killed grader's scratch folder is gone");
    desk.check("ada", "graded", 20.0, &[]);

    desk.run(&format!("{GRADE} --shard 1/2 --out one"), 0);
    desk.run(&format!("{GRADE} --shard 2/2 --out two"), 0);
    desk.run("report one two", 0);
    for file in ["grades.txt", "similarity/joined/bob.rs"] {
        assert_eq!(desk.read(&format!("one/{file}")), desk.read(&format!("grades/{file}")));
    }
    let untouched = desk.read("one/students/bob/report.txt");
    assert!(untouched.contains("not implemented yet") && !untouched.contains("The worst run"), "{untouched}");

    // Only changed submissions are regraded, and grades from a different assignment are not mixed in.
    desk.submission("ada", &[("raft/src/lib.rs".into(), b"fn".to_vec())].into());
    let again = desk.run(&format!("{GRADE} --same-seeds"), 0);
    assert!(again.contains(" ada: 0.0 points") && !again.contains(" bob: "), "{again}");
    fs::remove_dir_all(desk.path("class/bob")).unwrap();
    assert!(desk.run(GRADE, 0).contains("such as bob") && !desk.path("grades/similarity/joined/bob.rs").exists());
    assert!(desk.run(&GRADE.replace("--seeds 1", "--seeds 2"), 2).contains("a different number of seeds"));
    assert!(desk.run(&GRADE.replace("--secret secret", "--public"), 2).contains("a different secret"));
}
