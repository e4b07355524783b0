//! Tests what a student sees before writing any code: the first pages, the help, search results and the first failure.

use std::fs;

use plumbing::cargo::Program;
use tests::suites::{LabTest, Setup};

use super::lab_command::solution;
use super::root;
use super::starter::{ALL_PARTS, Workspace, starter, succeeds, text};

fn readme() -> String {
    fs::read_to_string(root().join("README.md")).unwrap()
}

/// Returns the targets of the links to other pages of the manual that directly follow the word "read".
fn further_reading(page: &str) -> Vec<String> {
    let page = Vec::from_iter(page.split_whitespace()).join(" ").to_lowercase();
    let targets = page.split(" read [").skip(1).filter_map(|rest| rest.split_once("](")?.1.split(')').next());
    targets.filter(|target| target.contains(".md")).map(str::to_owned).collect()
}

#[test]
fn the_way_to_the_first_task_is_short() {
    let (starter, readme) = (starter(""), readme());
    let first_screen = readme.split("\n## ").next().unwrap();
    assert!(first_screen.contains("lab starter") && first_screen.contains("lab watch"), "{first_screen}");
    for (folder, part) in [("raft", "2a"), ("kvraft/single", "1a")] {
        let paths = ["README.md".to_owned(), format!("{folder}/README.md"), format!("{folder}/docs/{part}.md")];
        let pages = paths.each_ref().map(|path| text(&starter, path));
        assert!(pages[0].contains(&format!("]({})", paths[1])) && pages[1].contains(&format!("](docs/{part}.md)")));
        for (path, page) in paths.iter().zip(&pages) {
            assert_eq!(
                further_reading(page),
                [""; 0],
                "{path} asks for more pages; link them at the task that needs them"
            );
        }
    }
}

#[test]
fn a_request_for_further_reading_is_noticed() {
    assert_eq!(further_reading("A. Read\n[b](b.md) first, and read [c](https://c.pdf). [D](d.md) has more."), ["b.md"]);
}

#[test]
fn the_starters_cargo_lab_starts_without_the_students_code() {
    let alias = format!("\nlab = \"run {} --\"\n", Program::GUIDE.selection().join(" "));
    assert!(text(&starter(""), ".cargo/config.toml").contains(&alias));
}

#[test]
fn the_starters_readme_describes_its_own_course() {
    let [usual, all, warm_up] = ["", ALL_PARTS, "1a"].map(|parts| text(&starter(parts), "README.md"));
    assert!(usual.contains("optional") && !warm_up.contains("optional"), "{warm_up}");
    assert!(usual.contains("--add 4a") && !all.contains("--add 4a"), "{all}");
    for folder in ["labrpc", "labsim", "tests", "tests/suites/single/checks"] {
        assert!(warm_up.contains(&format!("| [{folder}]({folder}/")), "{folder} is missing from:\n{warm_up}");
    }
}

#[test]
fn searches_diffs_and_the_file_explorer_skip_the_framework() {
    let workspace = Workspace::empty();
    succeeds(workspace.command().args(["--parts", "1a,2a,tk"]));
    let skipped = workspace.git(&["ls-files", "--cached", "--ignored", "--exclude-from=.ignore"]);
    assert_eq!(skipped, workspace.git(&["ls-files", ":(attr:linguist-generated)"]));
    let skips = |folder: &str| skipped.lines().any(|file| file.starts_with(folder));
    for folder in
        ["tests/tools/runner/", "tests/framework/testbed/", "tests/framework/watchers/", "kvraft/cluster/src/"]
    {
        assert!(skips(folder), "{folder}");
    }
    for folder in ["raft/", "kvraft/src/", "kvraft/single/", "labs/", "labrpc/", "labsim/", "tests/docs/"] {
        assert!(!skips(folder), "{folder}");
    }
    assert!(!skipped.contains("/checks/"), "{skipped}");

    let settings: serde_json::Value = workspace.git(&["show", ":.vscode/settings.json"]).parse().unwrap();
    let hidden = Vec::from_iter(settings["files.exclude"].as_object().unwrap().keys());
    let is_hidden = |file: &str| hidden.iter().any(|folder| file.starts_with(*folder));
    let shown = Vec::from_iter(skipped.lines().filter(|file| !is_hidden(file) && !file.starts_with("tests/labs/")));
    assert_eq!(shown, ["Cargo.lock"]);
    assert_eq!(settings["rust-analyzer.check.workspace"], false);
    // The default is `--nocapture`, with which a test runs without a worker.
    assert_eq!(settings["rust-analyzer.runnables.extraTestBinaryArgs"], serde_json::json!([]));
    assert!(hidden.iter().all(|folder| skips(folder)), "the hidden folders exist");
}

#[test]
fn the_alias_for_docs_opens_the_first_required_lab_and_includes_its_libraries() {
    for (parts, package) in [("", "raft"), ("3a", "kvraft"), ("1a", "single")] {
        let config = text(&starter(parts), ".cargo/config.toml");
        assert!(config.contains(&format!("docs = \"lab docs {package}\"")), "{config}");
    }
}

#[test]
fn only_the_students_own_crates_run_their_unit_tests() {
    assert!(!text(&starter("2a"), "raft/Cargo.toml").contains("test = false"));
    assert!(text(&starter("3a"), "raft/Cargo.toml").contains("test = false"));
}

#[test]
fn the_help_groups_the_commands_by_audience() {
    let lab = solution();
    let help = lab.run("--help").exits(0).prints(&["for students:\n  watch ", "for debugging:\n  replay "]);
    assert!(!help.stdout.contains("instructors") && help.stdout.matches("\n  report ").count() == 1, "{help}");
    lab.write("tests/tools/audit/Cargo.toml", "");
    let help = lab.run("--help").prints(&["for instructors:\n  package ", "for lab authors:\n  new "]);
    assert!(help.stdout.lines().all(|line| line.len() <= 80), "{help}");
}

#[test]
fn the_guides_commands_accept_jobs() {
    for command in ["watch", "next", "hint"] {
        solution().run(&format!("{command} 9z --jobs 1")).rejects("no part `9z`");
        solution().run(&format!("{command} --jobs 0")).rejects("0 is not in 1..");
    }
}

#[test]
fn cargo_test_reports_a_stub_in_one_line() {
    if std::env::var_os("REACHES_A_STUB").is_some() {
        let test = LabTest {
            name: "stub_2a",
            setup: Setup::empty(),
            body: |_| panic!("2A: not implemented yet: raft/docs/2a.md"),
            ..*tests::suites::find("initial_election_2a").unwrap()
        };
        return tests::run::cargo_test_of(Box::leak(Box::new(test)));
    }
    let mut cli = solution().with("REACHES_A_STUB", "1").with("LAB_SHRINK", "0");
    cli.program = std::env::current_exe().unwrap();
    let arguments = format!("--exact {}", std::thread::current().name().unwrap());
    let output = cli.run(&arguments).exits(101).prints(&["Part 2A is not implemented yet", "first_reading.rs:"]);
    assert!(!output.stdout.contains("error[") && !output.stdout.contains("= again:"), "{output}");
    cli.with("LAB_VERBOSE", "1").run(&arguments).exits(101).prints(&["error[panic]"]);
}

#[cfg(target_os = "linux")]
#[test]
fn a_browser_that_fails_is_reported_in_plain_words() {
    let lab = solution();
    std::os::unix::fs::symlink("/bin/false", lab.folder.join("xdg-open")).unwrap();
    let output = lab.with("PATH", &lab.folder).run("replay step_timeouts_2a --seed 0 --html page.html --open");
    let output = output.exits(0).warns(&["could not start a browser", "page.html"]);
    assert!(!output.stderr.contains("ExitStatus"), "{output}");
}
