//! Runs a nested `cargo test` with the same options as the `cargo test` command that started this program.
//!
//! The profile and the target are inferred from this program's path. Cargo does not pass its other options to a test
//! binary, so they are read from the parent process's command line. That works only on Linux.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use plumbing::build_output::build_options;
use plumbing::cargo;

const FLAGS: [&str; 5] = ["-q", "--quiet", "--locked", "--offline", "--frozen"];

/// Builds the command that runs a test binary in the workspace at `root`. `selection` holds the cargo options that
/// select the binary, and `arguments` are passed to the binary.
pub(crate) fn cargo_test(root: &Path, selection: &[String], arguments: &[String]) -> Result<Command, String> {
    let program = std::env::current_exe().unwrap_or_default();
    let advice =
        format!("add your options to this command: cargo test {} -- {}", selection.join(" "), arguments.join(" "));
    let build = build_options(&program).ok_or(format!("cannot tell this program's profile and target; {advice}"))?;
    let mut command = cargo::command();
    command.arg("test").args(selection).args(build);
    let mut options = Vec::new();
    if let Some((folder, words)) = outer_cargo() {
        // Use the outer cargo's working folder, because cargo searches for its configuration from there upward.
        command.current_dir(folder).arg("--manifest-path").arg(root.join("Cargo.toml"));
        if let Some(option) = feature_option(&words) {
            eprintln!(
                "note: the tests below are built without `{option}`, because a separate cargo command runs them; to test a \
                 feature, add it to `default` under [features] in its crate's Cargo.toml"
            );
        }
        options = inherited(words);
    }
    if arguments.iter().any(|word| word == "--quiet") && !options.iter().any(|word| word == "-q" || word == "--quiet") {
        options.push("--quiet".into());
    }
    command.args(options).arg("--").args(arguments);
    Ok(command)
}

/// Returns the working folder and the arguments of the parent process, if that is cargo.
fn outer_cargo() -> Option<(PathBuf, Vec<OsString>)> {
    #[cfg(target_os = "linux")]
    {
        use std::os::unix::ffi::OsStringExt;
        let process = PathBuf::from(format!("/proc/{}", std::os::unix::process::parent_id()));
        process.join("exe").read_link().ok().filter(|program| program.ends_with("cargo"))?;
        let line = std::fs::read(process.join("cmdline")).ok()?;
        let words = line.split(|byte| *byte == 0).map(|word| OsString::from_vec(word.to_vec()));
        Some((process.join("cwd").read_link().ok()?, words.collect()))
    }
    #[cfg(not(target_os = "linux"))]
    None
}

/// Returns the first of cargo's options that selects features. It applies only to the packages that the user selected.
fn feature_option(words: &[OsString]) -> Option<&'static str> {
    let options = ["--features", "-F", "--all-features", "--no-default-features"];
    let mut words = words.iter().take_while(|word| *word != "--");
    words.find_map(|word| options.into_iter().find(|option| word.to_string_lossy().starts_with(option)))
}

/// Returns the arguments of the outer cargo command that the nested command needs too.
fn inherited(words: Vec<OsString>) -> Vec<OsString> {
    let mut words = words.into_iter().take_while(|word| word != "--");
    let mut options = Vec::new();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy();
        if text == "--config" {
            options.extend([word].into_iter().chain(words.next()));
        } else if FLAGS.contains(&&*text) || text.starts_with("--config=") {
            options.push(word);
        }
    }
    options
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<OsString> {
        line.split(' ').map(OsString::from).collect()
    }

    #[test]
    fn only_the_options_that_select_no_tests_are_inherited() {
        let line = "cargo --locked test -q -p raft -F x --config a=1 2A --offline --config=b=2 -- --quiet";
        assert_eq!(inherited(words(line)), words("--locked -q --config a=1 --offline --config=b=2"));
    }

    #[test]
    fn every_option_that_selects_features_is_noticed() {
        for option in ["--features x", "--features=x", "-Fx", "--all-features", "--no-default-features"] {
            assert!(feature_option(&words(&format!("cargo test {option} 2a"))).is_some(), "{option}");
        }
        assert_eq!(feature_option(&words("cargo test 2a -- --features")), None);
    }
}
