//! Tests that each lab is self-contained in its folder: the tools do not hard-code lab names, and a lab in `labs` needs
//! only its manifest to be distributed to students.

use std::path::{Path, PathBuf};

use course_config::COURSE_FILE;
use grading::check::{CodeDefinition, RuleId};
use starter::{Files, Sources, Starter, collect};
use tests::check::{Code, Rule};

use super::lab_command::{lab, stdout};
use super::root;

/// The `course.toml` from the last release that used format version 1.
const COURSE_OF_VERSION_1: &str = include_str!("../courses/version-1.toml");

fn sources() -> Sources {
    Sources::read(root()).unwrap_or_else(|error| panic!("{error}"))
}

fn has(files: &Files, folder: &str) -> bool {
    files.keys().any(|path| path.starts_with(folder))
}

fn text(starter: &Starter, path: &str) -> String {
    String::from_utf8_lossy(&starter.files()[Path::new(path)]).into_owned()
}

#[test]
fn the_testbed_and_the_tools_name_no_lab_but_raft() {
    // Exempt tests, sample programs, and files that keep lab names in order to read stored files.
    let is_exempt = |path: &PathBuf| {
        let exempt = ["migration.rs", "defaults.toml", "built_in", "tests.rs", "browser", "hostile"];
        path.iter().skip(1).any(|name| name == "tests" || exempt.iter().any(|exempt| name == *exempt))
            || path.starts_with("tests/tools/audit/benches")
            || path.starts_with("tests/tools/audit/examples")
            || path.ends_with("Cargo.toml")
    };
    let names = ["kvraft", "sharded", "shard_config", "shard_tests", "singleserver", "single_server", "tickets"];
    let parts = ["1a", "1b", "3a", "3b", "4a", "4b", "4c"];
    let folders = [
        "tests/framework/testbed",
        "tests/tools",
        "tests/starter/generator",
        "tests/starter/src",
        "tests/labs/bridge",
        "tests/build",
    ];
    let mut found = Vec::new();
    for (path, bytes) in collect(root(), folders).unwrap().into_iter().filter(|(path, _)| !is_exempt(path)) {
        let text = String::from_utf8_lossy(&bytes).replace("FNV-1a", "").to_lowercase();
        for line in text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default().lines() {
            let has_part = line.split(|char: char| !char.is_ascii_alphanumeric()).any(|word| parts.contains(&word));
            // The students' manifests enable the bridge's features by these names.
            let is_feature = path.starts_with("tests/labs/bridge") && line.contains("cfg!(feature");
            if !is_feature && (has_part || names.iter().any(|name| line.contains(name))) {
                found.push(format!("{}: {}", path.display(), line.trim()));
            }
        }
    }
    assert!(found.is_empty(), "let the lab's manifest or its checks say this:\n{}", found.join("\n"));
}

#[test]
fn a_starter_has_only_the_checks_of_its_labs() {
    let sources = sources();
    let usual = Starter::new(&sources, &sources.default_part_names().unwrap()).unwrap();
    assert!(!has(usual.files(), "labs") && !text(&usual, "tests/Cargo.toml").contains("tickets"));

    let own = Starter::new(&sources, &["tk"]).unwrap();
    assert!(has(own.files(), "labs/tickets/checks") && !has(own.files(), "labs/tickets/bugs"));
    assert!(text(&own, "labs/tickets/src/lib.rs").contains("TK: not implemented yet"));
    assert!(text(&own, "README.md").contains("| [labs/tickets](labs/tickets/README.md) | **Your code** for part TK."));
    let [with_raft, without] = [&usual, &own].map(|starter| text(starter, "README.md"));
    assert!(with_raft.starts_with("# Raft labs") && with_raft.contains("raft.pdf") && !with_raft.contains("<!--"));
    assert!(without.starts_with("# Distributed systems labs") && !without.contains("raft.pdf"));
    for lab in ["single", "raft", "kv", "shards"] {
        assert!(!has(own.files(), &format!("tests/suites/{lab}/checks")), "it has the checks of {lab}");
    }
    assert!(text(&own, "tests/src/linked_labs.rs").ends_with("\n\n#[rustfmt::skip]\nuse tickets_checks as _;\n"));
}

#[test]
fn the_state_machine_lab_comes_on_request_and_without_its_solution() {
    let sources = sources();
    let usual = Starter::new(&sources, &sources.default_part_names().unwrap()).unwrap();
    for path in ["Cargo.lock", "tests/Cargo.toml", "tests/src/linked_labs.rs"] {
        assert!(!text(&usual, path).contains("rsm"), "{path} refers to the lab");
    }

    let own = Starter::new(&sources, &["rsm", "vkv"]).unwrap();
    assert!(has(own.files(), "labs/rsm/checks"));
    for folder in ["kvraft/replica", "kvraft/versioned", "labs/rsm/solutions", "labs/rsm/bugs"] {
        assert!(!has(own.files(), folder), "the starter contains {folder}");
    }
    let manifest = text(&own, "labs/rsm/Cargo.toml");
    assert!(!manifest.contains("replica.workspace") && !manifest.contains("versioned.workspace"), "{manifest}");
}

#[test]
#[ignore = "takes more than a second"]
fn a_course_file_of_version_1_keeps_its_points_and_hands_out_no_solution() {
    let clone = tempfile::tempdir().unwrap();
    let mut files = collect(root(), sources().course().unwrap().starter.copied.iter().map(String::as_str)).unwrap();
    files.extend(collect(root(), [starter::CHANGELOG]).unwrap());
    files.insert(COURSE_FILE.into(), COURSE_OF_VERSION_1.replace("reelection_2a = 4", "reelection_2a = 9").into());
    // Also add a folder at its former path to `left_out`, whose entries must all exist.
    files.entry(COURSE_FILE.into()).and_modify(|bytes| {
        *bytes = String::from_utf8_lossy(bytes)
            .replace("\"tests/bugs\",", "\"tests/bugs\", \"tests/story/src/tests\",")
            .into();
    });
    starter::write_over(&files, clone.path()).unwrap();
    let old = Sources::read(clone.path()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(old.course().unwrap().part("2a").unwrap().tests["reelection_2a"], 9);

    let parts = ["2a", "2b", "tk"];
    let mut expected = Starter::new(&sources(), &parts).unwrap().files().clone();
    expected.retain(|path, _| !path.starts_with("tests/tools/story/src/tests"));
    let mut made = Starter::new(&old, &parts).unwrap().files().clone();
    // The copy is not a git repository, so its starter also includes untracked files. Ignore those.
    let untracked = sources().untracked.unwrap_or_default();
    made.retain(|path, _| !untracked.contains(path));
    // The old file's `left_out` also lacks these pages, which contain no solution.
    for page in ["labsim/docs/inside.md", "labsim/docs/peers.md"] {
        assert!(made.remove(Path::new(page)).is_some(), "{page}");
    }
    assert_eq!(Vec::from_iter(made.keys()), Vec::from_iter(expected.keys()));
}

#[test]
fn a_handout_that_is_not_there_is_rejected_with_its_manifest() {
    let clone = tempfile::tempdir().unwrap();
    let mut files = collect(root(), sources().course().unwrap().starter.copied.iter().map(String::as_str)).unwrap();
    files.remove(Path::new("labs/tickets/docs/tk.md"));
    starter::write_over(&files, clone.path()).unwrap();
    let sources = Sources::read(clone.path()).unwrap();
    for error in [starter::outdated_files(clone.path()).unwrap_err(), Starter::new(&sources, &["tk"]).unwrap_err()] {
        let facts = ["labs/tickets/docs/tk.md", "`page`", "part tk", "labs/tickets/lab.toml"];
        assert!(facts.iter().all(|fact| error.contains(fact)), "{error}");
    }
}

#[test]
fn a_misspelled_name_is_rejected_with_its_file_and_key() {
    const MANIFEST: &str = "labs/tickets/lab.toml";
    let clone = tempfile::tempdir().unwrap();
    let files = collect(root(), sources().course().unwrap().starter.copied.iter().map(String::as_str)).unwrap();
    starter::write_over(&files, clone.path()).unwrap();
    for (file, correct, wrong, key) in [
        (COURSE_FILE, "[hand_in]", "[[part]]\nname = '2a'\ntests = { reelection_2A = 6 }\n[hand_in]", "tests"),
        (COURSE_FILE, "[hand_in]", "[[part]]\nname = '2a'\ntests = { count_2b = 6 }\n[hand_in]", "tests"),
        (MANIFEST, "lossy_tk", "losy_tk", "tests"),
        (MANIFEST, "step_first_tk", "step_frist_tk", "steps"),
        (MANIFEST, "crate = \"labs/tickets", "crate = \"labs/ticket", "crate"),
    ] {
        let original = String::from_utf8_lossy(&files[Path::new(file)]);
        std::fs::write(clone.path().join(file), original.replace(correct, wrong)).unwrap();
        for error in [starter::outdated_files(clone.path()).err(), Sources::read(clone.path()).err()] {
            let error = error.unwrap_or_default();
            assert!(error.starts_with(&format!("{file}: `{key}` of part")), "{wrong}: {error}");
        }
        std::fs::write(clone.path().join(file), &*original).unwrap();
    }
}

#[test]
fn explain_knows_the_codes_and_rules_that_a_lab_registers() {
    let explained = stdout(&lab(&["explain", "stale-ticket"]));
    assert!(explained.starts_with("stale-ticket (safety)\n\nTwo clients"), "{explained}");
    assert!(
        explained.contains("Rule: RisingTickets\n\nA call returns a higher ticket") && !explained.contains("--harm"),
        "{explained}"
    );
}

#[test]
fn each_built_in_code_and_rule_is_on_one_page() {
    let page = super::project_file("tests/docs/rules.md");
    for code in Code::ALL {
        let mut cells = Vec::from_iter(code.cells_on_page());
        // The common page gives the class in a heading, and a lab's page gives it in a column.
        if let Some(section) = page.split("\n### Class: ").find(|section| section.contains(&format!("| `{code}` |"))) {
            cells.insert(1, section.lines().next().unwrap());
        }
        assert_eq!(cells, [code.rule().map_or("", Rule::id), code.class().name(), code.reason()], "{code}");
    }
    for rule in Rule::ALL {
        assert_eq!(RuleId::all().filter(|other| other.as_str() == rule.id()).count(), 1, "{rule}");
    }
    CodeDefinition::all().for_each(|code| assert!(code.reason().ends_with('.'), "{code}"));
}
