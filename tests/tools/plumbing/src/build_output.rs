//! Locates the files that cargo has built, and defines the types of cargo's JSON messages.
//!
//! The layout of a profile's output folder varies between cargo releases, so no code should rely on it. A tool that
//! starts a build should read the paths from cargo's [`Artifact`] messages, and a running program should call
//! [`profile_folder`]. labsim is published without this crate, so labsim's `failure_report.rs` duplicates that
//! function's logic.

use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};

use serde::Deserialize;

/// Returns the folder of the profile in which cargo built `program`, such as `target/release`. Returns `None` if the
/// program was installed or moved.
pub fn profile_folder(program: &Path) -> Option<&Path> {
    program.ancestors().find(|folder| is_profile_folder(folder))
}

/// Looks for cargo's lock file. NFS has none, so the documented `build` and `incremental` folders also count.
fn is_profile_folder(folder: &Path) -> bool {
    // Cargo uses `.cargo-build-lock` in a separate `build.build-dir`.
    let is_locked = [".cargo-lock", ".cargo-build-lock"].iter().any(|lock| folder.join(lock).exists());
    is_locked || ["build", "incremental"].iter().all(|name| folder.join(name).is_dir())
}

/// Returns the options that make cargo use the same output folder, target and profile as when it built `program`.
/// Returns `None` if the program was installed or moved.
pub fn build_options(program: &Path) -> Option<Vec<OsString>> {
    let folder = profile_folder(program)?;
    let (profile, mut target_folder) = (folder.file_name()?, folder.parent()?);
    let mut options = Vec::new();
    if profile != "debug" {
        options.extend(["--profile".into(), profile.into()]);
    }
    // `--target` puts the output in `TARGET_DIR/TRIPLE/PROFILE`, while build scripts stay in `TARGET_DIR/PROFILE`.
    let name = target_folder.file_name().unwrap_or_default();
    let is_triple = ["-linux-", "-apple-", "-windows-"].iter().any(|system| name.to_string_lossy().contains(system));
    if let Some(parent) = target_folder.parent().filter(|parent| is_triple && is_profile_folder(&parent.join(profile)))
    {
        options.extend(["--target".into(), name.into()]);
        target_folder = parent;
    }
    options.extend(["--target-dir".into(), target_folder.into()]);
    Some(options)
}

/// A line of `cargo --message-format json` about a target that was compiled or found up to date.
#[derive(Debug, Deserialize)]
pub struct Artifact {
    /// The package's identifier. It ends with the version, after `#` or `@`.
    pub package_id: String,
    /// The target that was built.
    pub target: Target,
    /// The path of the executable, for a binary, an example or a test.
    pub executable: Option<PathBuf>,
    /// The settings with which the target was built.
    pub profile: Profile,
    filenames: Vec<PathBuf>,
}

/// The settings of one compilation.
#[derive(Debug, Deserialize)]
pub struct Profile {
    /// True if the target was built as a test executable.
    pub test: bool,
}

/// A target of a package, such as its library.
#[derive(Debug, Deserialize)]
pub struct Target {
    /// The name of the target.
    pub name: String,
    crate_types: Vec<String>,
}

impl Artifact {
    /// Returns the files that the compiler needs to use this target as a dependency. The list is empty for a binary.
    pub fn libraries(&self) -> &[PathBuf] {
        if self.target.crate_types == ["bin"] { &[] } else { &self.filenames }
    }
}

/// A line of `cargo --message-format json` with an error or a warning of the compiler.
#[derive(Debug, Deserialize)]
pub struct CompilerMessage {
    /// The error or the warning.
    pub message: Diagnostic,
}

/// An error or a warning of the compiler.
#[derive(Debug, Deserialize)]
pub struct Diagnostic {
    /// The severity, such as `warning`, `error` or `error: internal compiler error`.
    pub level: String,
    /// The places in the source code that the diagnostic refers to.
    pub spans: Vec<Span>,
    /// The text that the compiler would print.
    pub rendered: Option<String>,
}

/// A place in the source code.
#[derive(Debug, Deserialize)]
pub struct Span {
    file_name: PathBuf,
    byte_start: usize,
    /// True if this is the place of the error itself.
    pub is_primary: bool,
    expansion: Option<Box<Expansion>>,
}

#[derive(Debug, Deserialize)]
struct Expansion {
    /// Where the macro is used.
    span: Span,
}

impl Span {
    /// Returns the position of this span in a file, or else that of the macro call which it comes from.
    pub fn position_in(&self, path: &str) -> Option<usize> {
        if normalized(&self.file_name).ends_with(path) {
            Some(self.byte_start)
        } else {
            self.expansion.as_ref()?.span.position_in(path)
        }
    }
}

/// Resolves each `.` and `..` in `path`, without looking at any file. The compiler keeps those of a `#[path]` attribute.
pub fn normalized(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir if normal.file_name().is_some() => _ = normal.pop(),
            Component::CurDir => {}
            _ => normal.push(part),
        }
    }
    normal
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_span_is_found_in_a_file_that_a_path_attribute_names() {
        let span =
            Span { file_name: "copy/raft/src/a/../b.rs".into(), byte_start: 7, is_primary: true, expansion: None };
        assert_eq!([span.position_in("raft/src/b.rs"), span.position_in("raft/src/a/b.rs")], [Some(7), None]);
    }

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

    #[test]
    fn the_options_of_a_build_are_found_without_lock_files() {
        let target = std::env::temp_dir().join(format!("raftlab-no-locks-{}", std::process::id()));
        let cases = [
            ("debug", "--target-dir T"),
            ("release", "--profile release --target-dir T"),
            (
                "x86_64-unknown-linux-musl/release",
                "--profile release --target x86_64-unknown-linux-musl --target-dir T",
            ),
            ("rust-analyzer/debug", "--target-dir T/rust-analyzer"),
        ];
        for (folder, expected) in cases {
            for name in ["build", "incremental"] {
                fs::create_dir_all(target.join(folder).join(name)).unwrap();
            }
            let options = build_options(&target.join(folder).join("deps/bridge-0123")).unwrap().join(" ".as_ref());
            assert_eq!(options.to_str().unwrap().replace(target.to_str().unwrap(), "T"), expected);
        }
        fs::remove_dir_all(target).unwrap();
    }
}
