//! Tests that the modules within the larger crates are layered, and that unsafe or nondeterministic code appears only
//! where it is allowed.
//!
//! `crate_graph.rs` tests the dependencies between crates.

use std::fs;
use std::path::{Path, PathBuf};

use super::crate_graph::PACKAGES;
use super::root;

/// The top-level modules of the larger framework and tool crates. Each module may use only those listed before it.
const MODULES: &[(&str, &[&str])] = &[
    ("tests/framework/grading/src", &["harness", "adversary", "suites"]),
    ("tests/framework/watchers/src", &["model", "events", "watch"]),
    ("tests/tools/runner/src", &["run", "report", "cli", "cargo_test"]),
];

/// The layers of labsim from the bottom up, with their modules. Each module may use only those before it.
const LAYERS: &[(&str, &[&str])] = &[
    ("base types", &["base"]),
    ("tables", &["world"]),
    ("engines", &["sim", "real"]),
    ("dispatch", &["dispatch", "interposed"]),
    ("services", &["rand", "time", "record", "environment", "watch", "note"]),
    ("decisions", &["decision", "shrink"]),
    ("threads", &["sync", "thread", "stall", "channel", "std_like"]),
    ("machines", &["disk", "node", "links"]),
    ("runs", &["run", "check"]),
];

/// The only files that may contain unsafe code. The last is a test program that causes a segmentation fault on purpose.
const UNSAFE_FILES: [&str; 9] = [
    "labsim/src/base/loaded_program.rs",
    "labsim/src/base/stack_traces.rs",
    "labsim/src/sim/current_simulation.rs",
    "labsim/src/interposed.rs",
    "labsim/src/sim/fiber.rs",
    "labsim/src/sim/os/signals.rs",
    "labsim/src/thread/scope.rs",
    "tests/tools/runner/src/cargo_test/exit_hook.rs",
    "tests/tools/audit/src/hostile/endings.rs",
];

/// Returns the name of the package in `folder`, such as `raft-config` for `raft/config`.
pub(crate) fn package(folder: &str) -> String {
    let manifest = read(&root().join(folder).join("Cargo.toml"));
    let name = manifest.lines().find_map(|line| line.strip_circumfix("name = \"", '"'));
    name.unwrap_or_else(|| panic!("{folder} has no package")).to_owned()
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns the path and text of every Rust file below `folder`.
fn sources(folder: &Path) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display())) {
        let path = entry.expect("the folder can be read").path();
        if path.is_dir() {
            found.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = read(&path);
            found.push((path, text));
        }
    }
    found
}

#[test]
fn raft_and_kvraft_depend_on_nothing_that_blocks_or_chooses() {
    for name in ["raft", "kvraft"] {
        let dependencies = &PACKAGES[name].dependencies;
        for banned in ["parking_lot", "crossbeam-channel", "rand", "rand_chacha", "tokio", "corosensei"] {
            assert!(dependencies.iter().all(|used| used.name != banned), "{name} depends on {banned}; labsim has it");
        }
        let clippy = read(&root().join(name).join("clippy.toml"));
        assert!(clippy.contains("std::sync::Mutex") && clippy.contains("std::thread::sleep"), "{name}/clippy.toml");
    }
}

#[test]
fn modules_of_tests_know_only_those_above_them() {
    for (src, modules) in MODULES {
        for (level, module) in modules.iter().enumerate() {
            let files = sources(&root().join(src).join(module));
            assert!(!files.is_empty(), "{module} is empty");
            for (path, text) in files {
                for below in &modules[level + 1..] {
                    let knows = text.contains(&format!("crate::{below}"));
                    assert!(!knows, "{} knows {below}", path.display());
                }
            }
        }
    }
}

/// Returns the names that follow the path prefix `root`, such as `crate::`, in `text`. Ignores comments and `$crate`
/// paths.
fn named_below(root: &str, text: &str) -> Vec<String> {
    let code: String = text.lines().filter_map(|line| line.split("//").next()).collect();
    let first = |path: &str| path.trim().chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect::<String>();
    let names = |rest: &str| match rest.strip_prefix('{').and_then(|list| list.split_once('}')) {
        Some((list, _)) => list.split_terminator(',').map(first).collect(),
        None => vec![first(rest)],
    };
    code.replace("$crate", "").split(root).skip(1).flat_map(names).collect()
}

#[test]
fn modules_of_labsim_know_only_those_below_them() {
    /// Maps the macros at labsim's crate root, which have no layer, to the module that they count as.
    const ALIASES: [(&str, &str); 3] =
        [("select", "channel"), ("select_biased", "channel"), ("thread_local", "thread")];
    let level = |name: &str| {
        let name = ALIASES.iter().find(|(exported, _)| *exported == name).map_or(name, |(_, module)| module);
        LAYERS.iter().flat_map(|(_, modules)| *modules).position(|module| *module == name)
    };
    let (src, mut dependencies) = (root().join("labsim/src"), 0);
    for (path, text) in sources(&src).into_iter().filter(|(path, _)| !path.ends_with("lib.rs")) {
        let file = path.strip_prefix(&src).expect("it is in there").to_string_lossy();
        let modules: Vec<_> = file.trim_end_matches(".rs").split('/').filter(|name| *name != "mod").collect();
        let own = level(modules[0]).unwrap_or_else(|| panic!("{file} is in no layer"));
        // Ignore names that are not top-level modules, because `super` in an inline module refers to the file itself.
        let by_super =
            named_below(&"super::".repeat(modules.len()), &text).into_iter().filter(|name| level(name).is_some());
        for name in named_below("crate::", &text).into_iter().chain(by_super) {
            let is_other_engine = (modules[0], &*name) == ("real", "sim");
            assert!(level(&name).is_some_and(|level| level <= own) && !is_other_engine, "{file} knows crate::{name}");
            dependencies += 1;
        }
    }
    assert!(dependencies > 200, "only {dependencies} were recognised");
}

#[test]
fn unsafe_code_stays_where_it_is() {
    let folders = PACKAGES.values().map(|package| root().join(package.folder()).join("src"));
    for folder in folders.filter(|folder| folder.is_dir()) {
        for (path, text) in sources(&folder) {
            let has_unsafe = text.lines().any(|line| {
                let code = line.split("//").next().unwrap_or_default();
                code.contains("unsafe {") || code.contains("unsafe impl") || code.contains("unsafe fn")
            });
            let is_its_place = UNSAFE_FILES.iter().any(|file| path.ends_with(file));
            assert!(!has_unsafe || is_its_place, "unsafe in {}", path.display());
        }
    }
}

#[test]
fn files_of_labrpc_know_only_those_before_them_in_its_table() {
    let src = root().join("labrpc/src");
    let lib = read(&src.join("lib.rs"));
    let cells = lib.lines().filter_map(|line| line.strip_prefix("//! | ")?.split('|').next());
    let order: Vec<_> = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect();
    let level = |name: &str| order.iter().position(|file| file.split(['.', '/']).next() == Some(name));
    let mut dependencies = 0;
    for (path, text) in sources(&src).into_iter().filter(|(path, _)| !path.ends_with("lib.rs")) {
        let file = path.strip_prefix(&src).expect("it is in there").to_string_lossy();
        let own = file.split(['.', '/']).next().and_then(level).unwrap_or_else(|| panic!("lib.rs lacks {file}"));
        for name in named_below("crate::", &text) {
            assert!(level(&name).is_some_and(|level| level <= own), "{file} knows crate::{name}");
            dependencies += 1;
        }
    }
    assert!(dependencies > 30, "only {dependencies} were recognised");
}

/// Only on Linux do std's hash tables get their random keys from the seed. Merely creating one therefore shifts later
/// random numbers on Linux, and gives the run a different hash than on other systems.
#[test]
fn code_that_runs_in_a_simulation_has_no_hash_table_of_std() {
    let course = course_config::Course::read(root()).unwrap_or_else(|error| panic!("{error}"));
    let given = ["labsim", "labrpc", "raft/config", "tests", "tests/framework/testbed"].map(String::from);
    let of_raft =
        ["grading", "raft-interface", "scenario-file", "watchers"].map(|name| format!("tests/framework/{name}"));
    let checks = course.labs.iter().map(|lab| format!("{}/checks", lab.folder));
    for name in
        given.into_iter().chain(of_raft).chain(checks).chain(course.parts.iter().map(|part| part.package.clone()))
    {
        for (path, text) in sources(&root().join(name).join("src")) {
            let mut code = text.lines().filter_map(|line| line.split("//").next());
            // A type name that is followed by a space is prose in a message, unless it is an import with `as`.
            let has_table = |line: &&str| {
                ["HashMap", "HashSet", "RandomState"].iter().any(|table| {
                    line.split(table).skip(1).any(|rest| !rest.starts_with(' ') || rest.starts_with(" as "))
                })
            };
            assert_eq!(code.find(has_table), None, "{}: use BTreeMap or BTreeSet", path.display());
        }
    }
}
