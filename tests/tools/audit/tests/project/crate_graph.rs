//! Reads the workspace's dependency graph from `cargo metadata`, and tests that the crates are layered.
//!
//! Cargo itself rejects cycles, but not other unwanted dependencies.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde::Deserialize;

use super::{project_file, root};

#[derive(Deserialize)]
pub(crate) struct Package {
    pub(crate) name: String,
    pub(crate) dependencies: Vec<Dependency>,
    manifest_path: PathBuf,
}

#[derive(Deserialize)]
pub(crate) struct Dependency {
    pub(crate) name: String,
    kind: Option<String>,
}

/// The members of the workspace, by name.
pub(crate) static PACKAGES: LazyLock<BTreeMap<String, Package>> = LazyLock::new(|| {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--offline", "--no-deps", "--format-version", "1"]).current_dir(root());
    let output = cargo.output().expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).expect("cargo prints JSON");
    let packages = Vec::<Package>::deserialize(&metadata["packages"]).expect("the format is version 1");
    packages.into_iter().map(|package| (package.name.clone(), package)).collect()
});

impl Package {
    /// Returns the package's folder, relative to the workspace root.
    pub(crate) fn folder(&self) -> &Path {
        self.manifest_path.parent().and_then(|folder| folder.strip_prefix(root()).ok()).expect("it is a member")
    }

    /// Returns the members that this package depends on, directly or indirectly. Ignores dev-dependencies, and
    /// `workspace-features`, which contains no code.
    pub(crate) fn linked_members(&self) -> BTreeSet<&'static str> {
        let needed = self.dependencies.iter().filter(|dependency| dependency.kind.as_deref() != Some("dev"));
        let members = needed.filter_map(|dependency| PACKAGES.get(&dependency.name));
        let all = members.flat_map(|member| member.linked_members().into_iter().chain([member.name.as_str()]));
        all.filter(|name| *name != "workspace-features").collect()
    }

    fn layer(&self) -> Layer {
        let folder = self.folder();
        match self.name.as_str() {
            "labsim" | "labrpc" | "raft-config" | "shard-config" => Layer::Library,
            "course-config" | "source-list" => Layer::Framework,
            "tests" | "course" | "labs-start" => Layer::Top,
            _ if folder.starts_with("labs") && (folder.ends_with("checks") || folder.ends_with("program")) => {
                Layer::Top
            }
            _ if folder.starts_with("tests/framework") => Layer::Framework,
            _ if folder.starts_with("tests/suites") => Layer::Suite,
            _ if folder.starts_with("tests") => Layer::Tool,
            _ => Layer::Student,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Layer {
    Library,
    Student,
    Framework,
    Suite,
    Tool,
    /// The packages that link student code with the framework or the tools.
    Top,
}

#[test]
fn only_the_top_layer_links_student_code_with_the_framework() {
    assert!(PACKAGES["tests"].linked_members().contains("watchers"), "indirect dependencies are followed");
    for (name, package) in &*PACKAGES {
        let allowed: &[Layer] = match package.layer() {
            Layer::Library => &[Layer::Library],
            Layer::Student => &[Layer::Library, Layer::Student],
            Layer::Framework | Layer::Suite => &[Layer::Library, Layer::Framework],
            Layer::Tool => &[Layer::Library, Layer::Framework, Layer::Tool],
            Layer::Top => continue,
        };
        for other in package.linked_members() {
            assert!(allowed.contains(&PACKAGES[other].layer()), "{name} depends on {other}, but may use {allowed:?}");
        }
    }
}

#[test]
fn independent_crates_stay_independent() {
    let rules = [
        ("labsim labrpc testbed page", "raft-config raft-interface shard-config", "it is not specific to a lab"),
        ("runner", "shard-config", "the tools access a lab only through its manifest and the registry"),
        ("guide submit grader starter history-reader scenario-file", "labsim", "it runs no simulation"),
        ("raft shards rsm", "kvraft single", "that crate may contain another lab's student code"),
        ("single", "raft", "lab 1 comes before Raft"),
    ];
    for (users, banned, reason) in rules {
        for name in users.split(' ') {
            for other in banned.split(' ').map(|other| PACKAGES[other].name.as_str()) {
                assert!(!PACKAGES[name].linked_members().contains(other), "{name} must not use {other}: {reason}");
            }
        }
    }
}

/// Cargo takes a crate from any workspace that shares its build folder, unless the crate or one of its dependencies reads
/// the variable that `.cargo/config.toml` sets.
#[test]
fn every_crate_is_rebuilt_for_another_workspace() {
    let reads_variable = |name: &str| {
        let folder = root().join(PACKAGES[name].folder());
        let files = starter::collect(&folder, folder.join("src").is_dir().then_some("src")).unwrap();
        files.values().any(|bytes| String::from_utf8_lossy(bytes).contains("option_env!(\"RAFTLAB_WORKSPACE\")"))
    };
    let readers = BTreeSet::from_iter(PACKAGES.keys().map(String::as_str).filter(|name| reads_variable(name)));
    assert!(project_file("tests/build/source_list.rs").contains("RAFTLAB_WORKSPACE"), "the build scripts read it");
    let is_covered =
        |package: &Package| readers.contains(package.name.as_str()) || !readers.is_disjoint(&package.linked_members());
    // The other packages are the build scripts, and tests whose dev-dependencies include labsim.
    let has_code = |package: &&Package| root().join(package.folder()).join("src").is_dir();
    let missed = PACKAGES.values().filter(has_code).filter(|package| !is_covered(package));
    assert_eq!(Vec::from_iter(missed.map(|package| &package.name)), ["workspace-features"], "only it has no code");
}
