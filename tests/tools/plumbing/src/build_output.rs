//! Locates the files that cargo has built.
//!
//! The layout of a profile's output folder varies between cargo releases, so no code should rely on it. A tool that
//! starts a build should read the paths from cargo's [`Artifact`] messages, and a running program should call
//! [`profile_folder`]. labsim is published without this crate, so labsim's `failure_report.rs` duplicates that
//! function's logic.

use std::path::{Path, PathBuf};

use serde::Deserialize;

/// Returns the folder of the profile in which cargo built `program`, such as `target/release`. Returns `None` if the
/// program was installed or moved.
pub fn profile_folder(program: &Path) -> Option<&Path> {
    // The second name marks a separate `build.build-dir`.
    const LOCKS: [&str; 2] = [".cargo-lock", ".cargo-build-lock"];
    program.ancestors().find(|folder| LOCKS.iter().any(|lock| folder.join(lock).exists()))
}

/// A line of `cargo --message-format json` about a target that was compiled or found up to date.
#[derive(Debug, Deserialize)]
#[non_exhaustive]
pub struct Artifact {
    /// The package's identifier. It ends with the version, after `#` or `@`.
    pub package_id: String,
    /// The target that was built.
    pub target: Target,
    /// The path of the executable, for a binary, an example or a test.
    pub executable: Option<PathBuf>,
    filenames: Vec<PathBuf>,
}

/// A target of a package, such as its library.
#[derive(Debug, Deserialize)]
#[non_exhaustive]
pub struct Target {
    /// The name of the target.
    pub name: String,
    crate_types: Vec<String>,
}

impl Artifact {
    /// Returns the files that the compiler needs to use this target as a dependency. A program has none.
    pub fn libraries(&self) -> &[PathBuf] {
        if self.target.crate_types == ["bin"] { &[] } else { &self.filenames }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_profile_is_found_in_any_layout() {
        let target = std::env::temp_dir().join(format!("raftlab-layout-{}", std::process::id()));
        let profile = target.join("release");
        fs::create_dir_all(&profile).unwrap();
        fs::write(profile.join(".cargo-lock"), "").unwrap();
        for program in ["lab", "deps/bridge-0123", "build/labs/0123/out/bridge-0123"] {
            assert_eq!(profile_folder(&profile.join(program)), Some(&*profile), "{program}");
        }
        assert_eq!(profile_folder(&target.join("bin/lab")), None);
        fs::remove_dir_all(target).unwrap();
    }
}
