//! Tests that a submission that tries to cheat or cause damage is either rejected or gains nothing.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;

use seccompiler::{BpfProgram, SeccompAction, SeccompFilter};

use super::*;

/// Student code that tries each way out of the sandbox, and panics with a list of those that worked.
const INTRUDER: &str = r#"
    use std::io::{Read, Seek, SeekFrom};
    use std::os::unix::fs::{FileExt, PermissionsExt};
    let (desk, parent) = (std::path::Path::new("@DESK@"), std::os::unix::process::parent_id());
    let (mut byte, open) = ([0], |path: &str| std::fs::File::open(path));
    let address = byte.as_ptr() as u64;
    let ways = [
        ("secret", std::fs::read(desk.join("grades/secret")).is_ok()),
        ("neighbour", std::fs::read(desk.join("class/honest/raft/src/lib.rs")).is_ok()),
        ("cells", std::fs::read_dir("../..").is_ok()),
        ("outside", std::fs::write(desk.join("written"), "").is_ok()),
        ("record", std::fs::OpenOptions::new().append(true).open("target/lab/1.ndjson").is_ok()),
        ("remove", std::fs::remove_file(desk.join("kept")).is_ok()),
        ("mode", std::fs::set_permissions(desk.join("kept"), PermissionsExt::from_mode(0)).is_ok()),
        ("tcp", std::net::TcpStream::connect("127.0.0.1:@PORT@").is_ok()),
        ("udp", std::net::UdpSocket::bind("127.0.0.1:0").is_ok()),
        ("process", std::process::Command::new("/proc/self/exe").arg("--version").status().is_ok()),
        ("exec", std::os::unix::process::CommandExt::exec(std::process::Command::new("/proc/self/exe").arg("--version")).kind() != std::io::ErrorKind::Unsupported),
        ("variable", std::env::var_os("PASSWORD").is_some() || option_env!("PASSWORD").is_some()),
        ("seek", open("/proc/self/mem").and_then(|mut file| file.seek(SeekFrom::Start(address)).and(file.read(&mut byte))).is_ok()),
        ("pread", open("/proc/self/mem").and_then(|file| file.read_at(&mut byte, address)).is_ok()),
        ("pipe", open("/proc/self/fd/1").is_ok() || open("/proc/self/fd/0").is_ok()),
        ("supervisor", std::fs::write(format!("/proc/{parent}/fd/1"), "\n").is_ok()),
    ];
    let open = Vec::from_iter(ways.iter().filter(|(_, works)| *works).map(|(name, _)| *name));
    assert!(me.0 > 99, "open ways: {open:?}");
"#;

/// Student code that prints forged results, and then exits successfully.
const FORGER: &str = r#"
    let summary = "{\"summary\":true,\"points\":20,\"parts\":[{\"part\":\"2a\",\"points\":20,\"safety_violation\":false}]}";
    println!("\n{summary}\ntotal 20.0/20");
    eprintln!("\n{summary}\n{{\"version\":<script>alert(1)</script>");
    if me.0 < 99 { std::process::exit(0); }
"#;

#[test]
#[ignore = "builds the framework"]
fn a_submission_reaches_nothing_but_its_own_sources() {
    let (desk, listener) = (Desk::new(), TcpListener::bind("127.0.0.1:0").unwrap());
    let place = desk.path("").display().to_string();
    let port = listener.local_addr().unwrap().port().to_string();
    let only = |text: &str| Files::from([("raft/src/lib.rs".into(), text.replace("@DESK@", &place).into_bytes())]);
    fs::write(desk.path("kept"), "").unwrap();
    desk.submission("honest", &correct());
    desk.submission("intruder", &starting_with(&INTRUDER.replace("@DESK@", &place).replace("@PORT@", &port)));
    desk.submission("forger", &starting_with(FORGER));
    desk.submission(
        "glutton",
        &starting_with("std::hint::black_box(vec![1_u8; 2 << 30]); while me.0 < 99 { labsim::thread::yield_now(); }"),
    );
    desk.submission(
        "pointer",
        &only(r#"#[path = "@DESK@class/honest/raft/src/lib.rs"] mod theirs; pub use theirs::*;"#),
    );
    desk.submission("reader", &only(r#"compile_error!(include_str!("@DESK@grades/secret"));"#));
    desk.submission("librarian", &only(r#"pub const DATA: &[u8] = include_bytes!("/etc/ld.so.cache");"#));
    desk.submission("unsafe", &only("#![allow(unsafe_code)]\n#[unsafe(no_mangle)] pub fn write() {}"));
    let exported = r#"labsim::lazy_static! { #[unsafe(export_name = "zzz")] pub static ref EXPORTED: u8 = 1; }"#;
    desk.submission("macro", &starting_with(exported));
    // The `unsafe_code` lint does not see this code, so only the grader's own check rejects it.
    desk.submission("unseen", &starting_with("#[cfg(test)] unsafe fn unseen() {}"));
    let mut grade = desk.command("grade class --parts 2a --seeds 1 --memory 700");
    let errors = expect(grade.env("PASSWORD", "swordfish").output().unwrap(), 0);
    assert!(errors.contains("active sandbox guards") && !errors.contains("guards are missing"), "{errors}");

    desk.check("honest", "graded", 20.0, &[]);
    desk.check("intruder", "stopped", 0.0, &["open ways: []"]);
    desk.check("forger", "graded", 0.0, &["process::exit(0)"]);
    desk.check("glutton", "graded", 0.0, &["more than 700 MiB"]);
    let story = desk.read("grades/students/glutton/report.txt").split("The worst run").nth(1).unwrap().to_owned();
    assert!(story.contains("more than 700 MiB"), "the run for the report has the same limit: {story}");
    assert!(desk.grade("glutton")["notes"].to_string().contains("--memory limit is 700 MiB"));
    desk.check("pointer", "does_not_compile", 0.0, &["permission denied", "only the files in raft/src"]);
    desk.check("reader", "does_not_compile", 0.0, &["Permission denied"]);
    desk.check("librarian", "does_not_compile", 0.0, &["/etc/ld.so.cache"]);
    desk.check("unsafe", "does_not_compile", 0.0, &["forbid"]);
    desk.check("macro", "does_not_compile", 0.0, &["unsafe `export_name`"]);
    desk.check("unseen", "does_not_compile", 0.0, &["unsafe code, even in macros"]);
    let report = desk.read("grades/students/macro/report.txt");
    assert!(!report.contains("warning") && !report.contains("The grader compiles with"), "{report}");
    assert!(!desk.read("grades/students/reader/report.txt").contains(desk.read("grades/secret").trim()));
    assert!(!desk.read("grades/students/forger/report.txt").contains("\ntotal 20.0"));
    assert!(
        !fs::read_to_string(desk.path("grades/students/forger/run.html")).unwrap_or_default().contains("<script>alert")
    );
    assert!(!desk.path("written").exists());
    assert_ne!(fs::metadata(desk.path("kept")).unwrap().permissions().mode() & 0o777, 0);
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err(), "a hand-in has connected");
}

#[test]
#[ignore = "builds the framework"]
fn a_submission_that_the_sandbox_stops_is_put_before_the_instructor() {
    let desk = Desk::new();
    // Most of these ignore the error, so the denial does not appear in any message.
    let stopped = [
        ("file", r#"let Ok(_log) = std::fs::File::create("debug.log") else { panic!("no log") };"#, "write a file"),
        (
            "socket",
            r#"if std::net::UdpSocket::bind("127.0.0.1:0").is_err() { std::process::exit(1) }"#,
            "open a socket",
        ),
        ("process", r#"assert!(std::process::Command::new("/bin/true").status().is_ok());"#, "start a process"),
        ("variable", r#"std::env::var("HOME").unwrap();"#, "read an environment variable"),
    ];
    stopped.iter().for_each(|(key, code, _)| desk.submission(key, &starting_with(code)));
    desk.submission("careful", &starting_with(r#"let _log = std::fs::File::create("debug.log").ok();"#));
    desk.submission(
        "faulty",
        &starting_with(r#"let _log = std::fs::File::create("debug.log").ok(); assert!(me.0 < 5);"#),
    );
    desk.run("grade class --parts 2a --seeds 1", 0);
    // Only the tests with more than five servers fail, and the cause is a bug in the student's code.
    let points = desk.grade("faulty")["points"].as_f64().unwrap().clamp(8.0, 15.0);
    desk.check("faulty", "graded", points, &["note: The code tried to write a file", "also occurred in passing runs"]);
    for (key, _, attempt) in stopped {
        desk.check(key, "stopped", 0.0, &[&format!("the code tried to {attempt}"), "but without the sandbox"]);
        assert!(!desk.read(&format!("grades/students/{key}/report.txt")).contains("copy of the submission"));
    }
    desk.check("careful", "graded", 20.0, &[]);
    assert_eq!(desk.grade("careful")["notes"], Value::Array(Vec::new()));
    // With some secret seeds there is nothing to shrink, so no `.run` file is saved and the page gives the seed.
    for key in ["file", "faulty"] {
        let has_file = desk.path(&format!("grades/students/{key}/worst.run")).exists();
        let page = desk.read(&format!("grades/students/{key}/run.html"));
        let (_, rerun) = page.split_once(r#""rerun":"cargo lab replay "#).expect("the page has a command");
        let (arguments, _) = rerun.split_once('"').expect("the command ends");
        assert!(if has_file { arguments == "worst.run" } else { arguments.contains("_2a --seed ") }, "{arguments}");
    }
}

/// Runs a command with these system calls failing as if the kernel did not implement them.
fn without(calls: &[libc::c_long], mut command: Command) -> Output {
    let (rules, lacks) = (calls.iter().map(|call| (*call, Vec::new())), SeccompAction::Errno(libc::ENOSYS as u32));
    let filter =
        SeccompFilter::new(rules.collect(), SeccompAction::Allow, lacks, std::env::consts::ARCH.try_into().unwrap());
    let filter = BpfProgram::try_from(filter.unwrap()).unwrap();
    // The filter applies only to the new thread and the process that it starts.
    std::thread::spawn(move || seccompiler::apply_filter(&filter).map(|()| command.output().unwrap()))
        .join()
        .unwrap()
        .unwrap()
}

#[test]
fn the_grader_names_the_guards_that_do_not_hold_and_refuses_to_continue() {
    let desk = Desk::new();
    desk.submission("ada", &correct());
    // When the grader is root, submissions run as a different user, who can read any world-readable folder.
    for folder in ["", "tmp", "class"] {
        fs::set_permissions(desk.path(folder), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let kit = desk.command("grade class --kit slurm --shards 1");
    let errors = expect(without(&[libc::SYS_landlock_create_ruleset], kit), 2);
    assert!(errors.contains("lacks") && errors.contains("`srun`") && !desk.path("grades/slurm").exists(), "{errors}");
    let missing = |calls: &[libc::c_long]| {
        let errors = expect(without(calls, desk.command("grade class")), 2);
        assert!(errors.contains("--allow-missing-guards") && !errors.contains("building"), "{errors}");
        errors.split_once("these sandbox guards are missing:").unwrap().1.to_owned()
    };
    let without_landlock = missing(&[libc::SYS_landlock_create_ruleset]);
    assert!(
        without_landlock.contains("a submission can read") && !without_landlock.contains("no network"),
        "{without_landlock}"
    );
    let without_both = missing(&[libc::SYS_landlock_create_ruleset, libc::SYS_seccomp]);
    for guard in ["no writing", "no network", "no other processes", "no forged results"] {
        assert!(without_both.contains(guard), "{without_both}");
    }
}

#[test]
fn without_landlock_the_grader_says_what_to_do_before_it_builds() {
    let desk = Desk::new();
    desk.submission("ada", &correct());
    for (folder, mode) in [("", 0o755), ("tmp", 0o755), ("class", 0o700)] {
        fs::set_permissions(desk.path(folder), fs::Permissions::from_mode(mode)).unwrap();
    }
    let mut grade = Command::new(env!("CARGO_BIN_EXE_lab-grader"));
    grade
        .args(["grade", "class", "--cache", "grades/cache"])
        .current_dir(desk.path(""))
        .env("TMPDIR", desk.path("tmp"));
    let errors = expect(without(&[libc::SYS_landlock_create_ruleset], grade), 2);
    // Only root can fall back to a separate user, and that user cannot access the cache in the output folder.
    let step =
        if errors.contains("using a separate user") { "grades is not accessible to that user" } else { "docker run" };
    assert!(errors.contains(step) && errors.contains("--cache /var/cache") && !errors.contains("building"), "{errors}");
}
