//! Updates the tests, simulator and documentation in a student's workspace while preserving the student's work.
//!
//! An update keeps the sources of the student's crates, editor settings, any workflow, container configuration or
//! changelog that the student has edited, and all files that were not handed out. Additions to manifests are also
//! preserved. Everything else is replaced. If a file that would be replaced or deleted cannot be restored from git, the
//! update makes no changes.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use course_config::{Course, Metadata, Part};

use crate::file_list::{FILE_LIST, FileList, is_editable};
use crate::git::git;
use crate::path_dependencies::CrateChanges;
use crate::prerequisites::MissingParts;
use crate::sources::{CHANGELOG, with_lf};
use crate::{Files, SolutionPiece, Sources, Starter, manifest_merge, manifest_trimming, write_over};

/// Where the release's changelog goes if the student has a file of that name.
const CHANGELOG_ASIDE: &str = "tests/CHANGELOG.md";

/// The `handout` key of a workspace that is already graded by the current rules.
const HANDOUT: i64 = 4;

/// The changes that bring a student's workspace up to the current release.
#[derive(Debug)]
pub(crate) struct Update {
    folder: PathBuf,
    /// Files that are new, or that replace older ones.
    pub(crate) written: Files,
    pub(crate) removed: Vec<PathBuf>,
    /// The parts that the workspace did not have before.
    pub(crate) added_parts: Vec<Part>,
    /// The solution pieces that the workspace did not have before.
    pub(crate) added_pieces: Vec<SolutionPiece>,
    /// The path of the release's changelog in the workspace.
    pub(crate) changelog: &'static str,
    /// True if the workspace was graded by the more lenient rules of an earlier handout.
    pub(crate) changes_scoring: bool,
    /// Everything that the student has to do before the update can be applied.
    pub(crate) obstacles: Vec<String>,
}

impl Update {
    /// Plans the update by comparing the student's workspace in `folder` with a new workspace for the same lab parts
    /// plus those named in `added`.
    ///
    /// # Errors
    ///
    /// Fails if `folder` is not a student's workspace, or if the sources lack one of the parts.
    pub(crate) fn new(sources: &Sources, folder: &Path, added: &[String]) -> Result<Self, String> {
        let course = sources.course()?;
        let parts = parts_of(folder, &course)?;
        let own_parts = course
            .select(&parts)
            .map_err(|error| format!("{error}; correct `parts` in {}", folder.join("Cargo.toml").display()))?;
        let mut wanted = [&parts[..], added].concat();
        let mut obstacles = Vec::new();
        // Planning continues as if the missing parts had been named, so that one error can list every obstacle.
        if let Some(missing) = MissingParts::of(&course, &course.select(&wanted)?) {
            obstacles.push(missing.message);
            wanted.extend(missing.names);
        }
        let starter = Starter::new(sources, &wanted)?;
        let added_parts = Vec::from_iter(starter.parts().iter().filter(|part| !own_parts.contains(part)).cloned());
        if !added_parts.is_empty() {
            obstacles.extend(check_owners(&Starter::new(sources, &parts)?, &starter, folder).err());
        }
        let is_new = |piece: &&SolutionPiece| !folder.join(&piece.folder).join("Cargo.toml").exists();
        let added_pieces = starter.pieces.iter().filter(is_new).cloned().collect();
        let FileList(handed_out) = FileList::read(folder)?;
        let student_crates = sources.student_crates(&course);
        let crates = || student_crates.iter().map(Path::new);
        let own_folders: Vec<PathBuf> = crates().map(|package| package.join("src")).collect();
        let read = |path: &Path| fs::read(folder.join(path)).map(with_lf);
        let is_edited = |path: &Path| match (read(path), handed_out.get(path)) {
            (Ok(bytes), Some(digests)) => !digests.contains(&plumbing::file_digest::digest(&bytes)),
            (file, given) => file.is_ok() || given.is_some(),
        };
        let is_students = |path: &Path| {
            own_folders.iter().any(|own| path.starts_with(own) && folder.join(own).exists())
                || (path.starts_with(".vscode") || path == Path::new(".ignore")) && folder.join(path).exists()
                || is_editable(path) && is_edited(path)
        };

        let is_dropped = |path: &&PathBuf| !starter.files().contains_key(*path) && folder.join(path).is_file();
        let removed: Vec<PathBuf> =
            handed_out.keys().filter(is_dropped).filter(|path| !is_students(path)).cloned().collect();
        let stays = |path: &Path| {
            let is_kept = folder.join(path).exists() && !removed.iter().any(|removed| removed == path);
            is_kept || starter.files().contains_key(path)
        };
        let crate_changes = CrateChanges { removed: &removed, current: starter.files() };
        let mut written = Files::new();
        for (path, newer) in starter.files().iter().filter(|(path, _)| !is_students(path)) {
            let in_file = |error: &str| format!("{}: {error}", folder.join(path).display());
            let Ok(older) = read(path) else {
                written.insert(path.clone(), newer.clone());
                continue;
            };
            let keys = handed_out.get(path);
            let may_be_unlisted = [FILE_LIST, ".gitattributes"].map(Path::new).contains(&path.as_path());
            if keys.is_none() && older != *newer && !may_be_unlisted {
                return Err(in_file("the update would overwrite a file that you created; rename it first"));
            }
            // Keep the old dependencies of the student's crates, the tests and the workspace, as they may be in use.
            let package = path.parent().unwrap_or(Path::new(""));
            let serves_student = crates().chain(["", "tests", "tests/labs"].map(Path::new)).any(|own| own == package);
            let is_ours = |key: &str| {
                let needed = key.split_once("dependencies.").map(|(_, name)| name.to_owned());
                let may_be_used =
                    serves_student && needed.is_some_and(|name| !starter.absent_crates.contains_key(&name));
                keys.is_some_and(|keys| keys.contains(key)) && !may_be_used
            };
            let has = |file: &Path| stays(&manifest_trimming::within(package, file));
            let repaired = if path.ends_with("Cargo.toml") { crate_changes.apply(package, &older) } else { None };
            let own = repaired.as_ref().unwrap_or(&older);
            let now = joined(path, newer, own, &is_ours, &has).map_err(|error| in_file(&error))?;
            if now != older {
                written.insert(path.clone(), now);
            }
        }
        written.extend(crate_changes.repair_own_files(folder));
        let changelog = if is_students(Path::new(CHANGELOG)) { CHANGELOG_ASIDE } else { CHANGELOG };
        if let Some(newer) = starter.files().get(Path::new(CHANGELOG))
            && read(Path::new(changelog)).ok().as_ref() != Some(newer)
        {
            written.insert(changelog.into(), newer.clone());
        }
        let changes_scoring = Metadata::read(folder)?.handout < Some(HANDOUT);
        let folder = folder.to_owned();
        let mut update =
            Self { folder, written, removed, added_parts, added_pieces, changelog, changes_scoring, obstacles };
        update.obstacles.extend(update.check_git().err());
        Ok(update)
    }

    /// Fails if git could not restore one of the files that would be replaced or removed.
    fn check_git(&self) -> Result<(), String> {
        match &self.not_in_git()[..] {
            [] => Ok(()),
            [first, others @ ..] => {
                let more = if others.is_empty() { String::new() } else { format!(" and {} more files", others.len()) };
                Err(format!(
                    "{}{more} would be replaced, and uncommitted changes would be lost. \
                     Commit first: git add --all; git commit -m \"before the update\"",
                    first.display()
                ))
            }
        }
    }

    /// Returns the files that the update would replace or remove, and that git could not restore.
    fn not_in_git(&self) -> Vec<PathBuf> {
        let replaced = self.written.keys().filter(|path| self.folder.join(path).exists()).chain(&self.removed);
        let listed = |arguments: &[&str]| {
            // Both commands print paths relative to the workspace, and `-z` stops git from quoting them.
            let names = git(&self.folder, arguments).ok()?.ok()?;
            Some(names.split_terminator('\0').map(PathBuf::from).collect::<BTreeSet<_>>())
        };
        let committed = listed(&["ls-tree", "-r", "-z", "--name-only", "HEAD", "."]).unwrap_or_default();
        let changed = listed(&["diff", "-z", "--name-only", "--relative", "HEAD", "--", "."]).unwrap_or_default();
        replaced.filter(|path| !committed.contains(*path) || changed.contains(*path)).cloned().collect()
    }

    /// Writes and removes the files of the update in the student's workspace. The update must have no obstacles.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written or removed. Rerunning the command resumes the update.
    pub(crate) fn apply(&self) -> Result<(), String> {
        assert!(self.obstacles.is_empty(), "an update is applied despite {:?}", self.obstacles);
        // Replace the file list last, so that an interrupted update can still find the old files that it must remove.
        let (list, others): (Files, Files) =
            self.written.clone().into_iter().partition(|(path, _)| path == Path::new(FILE_LIST));
        write_over(&others, &self.folder)?;
        for path in self.removed.iter().map(|path| self.folder.join(path)) {
            fs::remove_file(&path).map_err(|error| format!("{}: {error}", path.display()))?;
            // Remove any parent folders that are now empty.
            let _ = path.ancestors().skip(1).take_while(|above| *above != self.folder).try_for_each(fs::remove_dir);
        }
        write_over(&list, &self.folder)
    }
}

/// Fails if adding parts would turn a crate that the student writes into one that is provided solved, or vice versa. An
/// update never replaces these crates' sources, so the crate would end up with the wrong ones.
fn check_owners(before: &Starter, after: &Starter, folder: &Path) -> Result<(), String> {
    let changed = |solved: &Starter, other: &Starter| {
        let stays = |package: &&String| folder.join(package).join("src").exists();
        solved.solved_crates.iter().filter(stays).find(|package| !other.solved_crates.contains(package)).cloned()
    };
    if let Some(package) = changed(after, before) {
        return Err(format!(
            "these parts build on {package}, but an update never replaces {package}/src; add that crate's parts \
             too, or move {package}/src out of the workspace to get its solution"
        ));
    }
    changed(before, after).map_or(Ok(()), |package| {
        Err(format!(
            "{package} came with its solution, and an update never replaces {package}/src; to write that crate \
             yourself, move {package}/src out of the workspace first"
        ))
    })
}

/// Returns the new contents for the existing file `path`. This is the release's version `newer`, with the student's
/// additions in `older` merged in for `Cargo.toml`, `Cargo.lock`, `.gitignore` and `.gitattributes`. See
/// [`manifest_merge::merged`] for `is_ours` and `has`.
fn joined(
    path: &Path,
    newer: &[u8],
    older: &[u8],
    is_ours: &dyn Fn(&str) -> bool,
    has: &dyn Fn(&Path) -> bool,
) -> Result<Vec<u8>, String> {
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).map_err(|_| "the file is not valid UTF-8".to_owned());
    Ok(match path.file_name().and_then(OsStr::to_str) {
        Some("Cargo.toml" | "Cargo.lock") => {
            manifest_merge::merged(&text(newer)?, &text(older)?, is_ours, has)?.into_bytes()
        }
        Some(".gitignore" | ".gitattributes") => {
            let (newer, older) = (text(newer)?, text(older)?);
            let added = older.lines().filter(|line| !newer.lines().any(|known| known == *line));
            (newer.clone() + &added.map(|line| format!("{line}\n")).collect::<String>()).into_bytes()
        }
        _ => newer.to_vec(),
    })
}

/// Returns the names of the lab parts, such as `2a`, that the student's workspace in `folder` has.
fn parts_of(folder: &Path, course: &Course) -> Result<Vec<String>, String> {
    let shown = folder.display();
    if folder.join("raft/skeleton").exists() || folder.join("tests/bugs").exists() {
        return Err(format!("{shown} is a clone of the repository, not a starter; update it with `git pull`"));
    }
    if !folder.join(FILE_LIST).exists() {
        return Err(format!(
            "{shown} is not a Raftlab workspace that can be updated, because {FILE_LIST} is missing; restore that file \
             with git, or create a starter and copy your `src` folders into it"
        ));
    }
    let usual = course.parts.iter().filter(|part| !part.optional && !part.on_request);
    Ok(Metadata::read(folder)?.parts.unwrap_or_else(|| usual.map(|part| part.name.clone()).collect()))
}
