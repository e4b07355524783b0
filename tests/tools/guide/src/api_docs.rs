//! Implements `cargo docs`, which documents a student's crate and the workspace's crates that it uses.
//!
//! `cargo doc` would also document some forty crates from the registry. With `--no-deps`, it keeps no order, and rustdoc
//! links only to crates that are already documented. This module therefore runs it once per crate, from the leaves up.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::process::{Command, ExitCode, Stdio};

use plumbing::cargo::{self, hand_over, unstarted};

/// Selecting this package gives every command the same features, so that no dependency is checked twice.
const FEATURES: &str = "workspace-features";
/// The options that apply only to the student's crate.
const OWN_OPTIONS: [&str; 2] = ["--open", "--document-private-items"];
/// The exit code of a cargo command that fails.
const NOT_BUILT: u8 = 101;

/// Documents `package`. The `options` are those of `cargo doc`.
///
/// # Errors
///
/// If cargo cannot be started.
pub fn document(package: &str, options: &[OsString]) -> Result<ExitCode, String> {
    if options.iter().any(|option| option == "--help" || option == "-h") {
        return hand_over(cargo_doc(package).args(options)).map_err(unstarted);
    }
    let shared_options = Vec::from_iter(options.iter().filter(|option| OWN_OPTIONS.iter().all(|own| *option != own)));
    let mut tree = cargo::command();
    tree.args(["tree", "--edges=normal", "--prefix=depth", "--no-dedupe", "--format= {p}", "--package", package]);
    let tree = tree.stderr(Stdio::inherit()).output().map_err(unstarted)?;
    if !tree.status.success() {
        return Ok(NOT_BUILT.into());
    }
    for library in local_dependencies(&String::from_utf8_lossy(&tree.stdout)) {
        let status = cargo_doc(library).args(["--package", FEATURES]).args(&shared_options).status();
        if !status.map_err(unstarted)?.success() {
            return Ok(NOT_BUILT.into());
        }
    }
    hand_over(cargo_doc(package).args(options)).map_err(unstarted)
}

fn cargo_doc(package: &str) -> Command {
    let mut command = cargo::command();
    command.args(["doc", "--no-deps", "--package", package]);
    command
}

/// Returns the dependencies in the output of `cargo tree` that have a folder, each after those that it uses.
fn local_dependencies(tree: &str) -> Vec<&str> {
    let mut depths = BTreeMap::new();
    for line in tree.lines() {
        let [depth, name, _version, source] = Vec::from_iter(line.splitn(4, ' '))[..] else { continue };
        let is_local = source.contains(['/', '\\']) && !source.contains("://") && name != FEATURES;
        if let Some(depth @ 1..) = depth.parse::<usize>().ok().filter(|_| is_local) {
            let deepest = depths.entry(name).or_insert(depth);
            *deepest = depth.max(*deepest);
        }
    }
    let mut names = Vec::from_iter(depths.keys().copied());
    names.sort_by_key(|name| std::cmp::Reverse(depths[name]));
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_local_crate_follows_its_dependencies() {
        let tree = "\
0 raft v0.2.0 (/my labs/raft)
1 bytes v1.10.1
1 labrpc v0.2.0 (/my labs/labrpc)
2 labsim v0.2.0 (/my labs/labsim)
3 serde_derive v1.0.0 (proc-macro)
3 forked v1.0.0 (https://example.com/forked#1234)
1 labsim v0.2.0 (/my labs/labsim)
1 a-config v0.2.0 (C:\\labs\\config)
2 labrpc v0.2.0 (/my labs/labrpc)
3 labsim v0.2.0 (/my labs/labsim)
2 workspace-features v0.2.0 (/my labs/tests/tools/features)
";
        assert_eq!(local_dependencies(tree), ["labsim", "labrpc", "a-config"]);
    }
}
