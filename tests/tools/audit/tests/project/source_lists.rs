//! Tests that the build scripts in `tests/build` list everything that a student's crate is compiled from.
//!
//! The scripts run in a tiny workspace, whose program prints its list.

use std::fs;
use std::path::Path;

use plumbing::cargo;

use super::root;

const FILES: [(&str, &str); 13] = [
    ("Cargo.toml", "[workspace]\nresolver = '3'\nmembers = ['tests']\n[workspace.dependencies.shared]\npath='shared'"),
    ("tests/src/main.rs", r#"fn main() { print!("{}", env!("LAB_SOURCES")) }"#),
    (
        "raft/src/lib.rs",
        r#"#[path = "../flags.rs"] pub mod flags;
        pub const MODE: Option<&str> = option_env!("RAFT_MODE");
        #[cfg(doc)] #[doc = include_str!("../README.md")] pub mod handout {}"#,
    ),
    ("raft/flags.rs", r#"pub const LIMIT: u8 = include!( r"../limit.in" );"#),
    ("limit.in", "7"),
    ("raft/README.md", "The handout."),
    ("kvraft/src/lib.rs", ""),
    ("helper/src/lib.rs", r#"pub const IS_FAST: bool = option_env!("HELPER_MODE").is_some();"#),
    ("helper/Cargo.toml", "[package]\nname = 'helper'\nedition = '2024'\n[dependencies]\nshared.workspace = true"),
    ("shared/src/lib.rs", ""),
    ("shared/Cargo.toml", "[package]\nname = 'shared'\nedition = '2024'"),
    ("unused/src/lib.rs", ""),
    ("unused/Cargo.toml", "[package]\nname = 'unused'\nedition = '2024'"),
];

fn write(folder: &Path, path: &str, text: &str) {
    let path = folder.join(path);
    fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(path, text)).unwrap();
}

fn create_workspace(folder: &Path) {
    starter::write_over(&starter::collect(root(), ["tests/build"]).unwrap(), folder).unwrap();
    FILES.iter().for_each(|(path, text)| write(folder, path, text));
    for (name, script, dependencies) in [
        ("tests", "framework", "[dependencies]\nraft.path = \"../raft\"\nkvraft.path = \"../kvraft\""),
        ("raft", "main", "[dependencies.helper]\npath = '../helper'\n[dev-dependencies]\nunused.path = \"../unused\""),
        ("kvraft", "main", "[dependencies]\nraft = { path = \"../raft\" }"),
    ] {
        let package = format!("name = '{name}'\nedition = '2024'\nlinks = 'raftlab-{name}'");
        let manifest = format!("[package]\n{package}\nbuild = '../tests/build/{script}.rs'\n{dependencies}");
        write(folder, &format!("{name}/Cargo.toml"), &manifest);
    }
}

/// Builds the workspace with these environment variables, and returns the entries of its list.
fn entries(folder: &Path, variables: &[(&str, &str)]) -> Vec<String> {
    let mut cargo = cargo::command();
    cargo.args(["run", "--offline"]).current_dir(folder).env("CARGO_TARGET_DIR", folder.join("target"));
    let output = cargo.envs(variables.iter().copied()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().split('\t').map(str::to_owned).collect()
}

/// Returns the entries that belong to `package`. They follow its name, and each begins with a digest of 16 digits.
fn of_package(entries: &[String], package: &str) -> Vec<String> {
    let own = entries.iter().skip_while(|entry| !entry.starts_with(&format!("{package} "))).skip(1);
    own.take_while(|entry| entry.find(' ') == Some(16)).cloned().collect()
}

#[test]
#[ignore = "builds a tiny workspace several times"]
fn a_list_follows_paths_includes_dependency_tables_variables_and_flags() {
    let workspace = tempfile::tempdir().unwrap();
    let folder = workspace.path();
    create_workspace(folder);
    let mut before = entries(folder, &[]);
    let is_listed = |name: &str| before.iter().any(|entry| entry.ends_with(&format!(" {name}")));
    for name in ["raft/flags.rs", "limit.in", "helper/src/lib.rs", "shared/src/lib.rs"] {
        assert!(is_listed(name), "{name} is not among {before:?}");
    }
    assert!(!is_listed("raft/README.md") && !is_listed("unused/src/lib.rs"), "{before:?}");

    write(folder, "limit.in", "8");
    let mode = ("RAFT_MODE", "fast");
    for variables in [&[][..], &[mode], &[mode, ("RUSTFLAGS", "--cfg fast")]] {
        let after = entries(folder, variables);
        for package in ["raft", "kvraft"] {
            assert_ne!(of_package(&after, package), of_package(&before, package), "{package} with {variables:?}");
        }
        before = after;
    }

    let after = entries(folder, &[("HELPER_MODE", "fast")]);
    assert_ne!(of_package(&after, "helper"), of_package(&before, "helper"));

    let elsewhere = tempfile::tempdir().unwrap();
    create_workspace(elsewhere.path());
    write(elsewhere.path(), "limit.in", "8");
    let copy = entries(elsewhere.path(), &[mode, ("RUSTFLAGS", "--cfg fast -Csplit-debuginfo=off")]);
    assert_eq!(of_package(&copy, "kvraft"), of_package(&before, "kvraft"), "sweeps of two machines can be merged");
}
