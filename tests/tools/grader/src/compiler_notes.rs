//! Explains compiler errors that occur only during grading, because the grader's crates and files differ from those on
//! the student's machine.

use std::collections::BTreeSet;
use std::path::Path;

use starter::Files;
use toml_edit::DocumentMut;

use crate::workspace::Workspace;

/// The error codes that a different version of a crate could cause, such as a missing item or wrong arguments.
const MISFITS: [&str; 8] = ["E0061", "E0277", "E0405", "E0412", "E0425", "E0432", "E0433", "E0599"];
/// Phrases in compiler errors that indicate a file is missing from the submission.
const MISSING_FILES: [&str; 5] =
    ["couldn't read", "couldn't find file", "when opening file", "error[E0583]", "is not part of the submission"];

/// Returns notes that explain the compiler `messages` for the crate in `folder`. `files` contains the submission's
/// sources.
pub(crate) fn of(workspace: &Workspace, folder: &str, files: &Files, messages: &str) -> Vec<String> {
    if !workspace.student_crates().iter().any(|own| own == folder) {
        return Vec::new();
    }
    let mut notes = Vec::from_iter(on_missing_crate(workspace, folder, messages));
    notes.extend(on_versions(workspace, folder, files, messages));
    if MISSING_FILES.iter().any(|words| messages.contains(words)) {
        notes.push(format!(
            "The grader receives only the files in {folder}/src, so `mod`, `#[path]` and `include!` cannot refer to \
             files outside that folder."
        ));
    }
    if messages.contains("not defined at compile time") {
        notes.push("The grader does not run build scripts, and `env!` can only read Cargo's package variables.".into());
    }
    notes
}

/// Lists the allowed crates if the compiler reports an unresolved crate.
fn on_missing_crate(workspace: &Workspace, folder: &str, messages: &str) -> Option<String> {
    let (missed, _) = messages.split_once("unlinked crate `")?.1.split_once('`')?;
    let manifest = manifest(workspace, folder)?;
    let given = manifest.get("dependencies")?.as_table_like()?.iter().map(|(name, _)| name);
    let allowed = BTreeSet::from_iter(given.chain(workspace.course.submission.dependencies.iter().map(String::as_str)));
    let allowed = Vec::from_iter(allowed).join(", ");
    Some(format!("`{missed}` is not an allowed dependency of {folder}. The allowed crates are: {allowed}."))
}

/// Lists the versions of the external crates that the submission uses, if a version mismatch could explain an error.
fn on_versions(workspace: &Workspace, folder: &str, files: &Files, messages: &str) -> Option<String> {
    let root = manifest(workspace, "")?;
    let declared = root.get("workspace")?.get("dependencies")?;
    let sources = files.iter().filter(|(path, _)| path.starts_with(Path::new(folder).join("src")));
    let sources = String::from_iter(sources.map(|(_, bytes)| String::from_utf8_lossy(bytes)));
    let has_misfit = MISFITS.iter().any(|code| messages.contains(&format!("error[{code}]")));
    let mut versions = Vec::from_iter(workspace.course.submission.dependencies.iter().filter_map(|name| {
        let entry = declared.get(name).filter(|entry| entry.get("path").is_none())?;
        let version = entry.as_str().or_else(|| entry.get("version")?.as_str())?;
        let path = format!("{}::", name.replace('-', "_"));
        // A path such as `labsim::rand::between` does not refer to the `rand` crate.
        let is_inner = |at: usize| sources[..at].ends_with(|last: char| last.is_alphanumeric() || ":_".contains(last));
        let is_used = sources.match_indices(&path).any(|(at, _)| !is_inner(at));
        let is_named = messages.contains(&path) || messages.contains(&format!("`{name}`"));
        (is_named || (is_used && has_misfit)).then(|| (is_named, format!("{name} {version}")))
    }));
    // If the errors mention any of these crates, list only those, since they are the likely cause.
    let has_named = versions.iter().map(|(is_named, _)| *is_named).max()?;
    versions.retain(|(is_named, _)| *is_named == has_named);
    let versions = Vec::from_iter(versions.into_iter().map(|(_, version)| version)).join(", ");
    Some(format!(
        "The grader compiles with {versions}, as specified in the starter. It ignores the versions and features in \
         your Cargo.toml."
    ))
}

fn manifest(workspace: &Workspace, folder: &str) -> Option<DocumentMut> {
    str::from_utf8(workspace.files.get(&Path::new(folder).join("Cargo.toml"))?).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use starter::Sources;

    use super::*;

    #[test]
    fn an_error_that_comes_from_the_graders_crates_or_files_gets_a_note() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        let workspace = Workspace::of_sources(&Sources::read(&root).unwrap(), &["4b".to_owned()], None).unwrap();
        let notes = |folder: &str, source: &str, messages: &str| {
            of(&workspace, folder, &[(format!("{folder}/src/lib.rs").into(), source.into())].into(), messages).join(" ")
        };
        let note = notes("kvraft", "", "use of unresolved module or unlinked crate `replica`");
        assert!(note.starts_with("`replica` is not an allowed dependency") && note.contains(" labsim, "), "{note}");
        assert_eq!(note.matches("replica").count(), 1, "{note}");

        let no_method = "error[E0599]: no method named `gen_range` found for struct `ThreadRng`";
        assert!(notes("raft", "use rand::Rng;", no_method).contains("compiles with rand 0.10, as"));
        let no_function = "error[E0425]: cannot find function `thread_rng` in crate `rand`";
        assert!(notes("raft", "use {bytes::Bytes, rand::Rng};", no_function).contains("compiles with rand 0.10, as"));
        assert_eq!(notes("raft", "use labsim::rand::between;", no_method), "");
        assert_eq!(notes("raft", "use rand::Rng;", "error[E0308]: mismatched types"), "");
        assert!(notes("raft", "", "error: couldn't read `raft/src/../util.rs`").contains("only the files in raft/src"));
    }
}
