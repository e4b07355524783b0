//! Today's tests, simulator and pages for a workspace in which a student has worked.
//!
//! The student's files stay: the two crates' sources, settings of an editor, and all files that no release has handed
//! out. Manifests keep what was added to them. Everything else is replaced; git has the earlier state, or nothing is
//! changed.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use super::course::{Course, Files, git};
use super::making::{PARTS, Starter};
use super::manifest;
use super::write::write_over;

/// Files that an earlier state of the repository has handed out, and this one does not.
const FORMER: &str = include_str!("former.txt");
/// The folders of the student, and that of the editor's settings.
const THEIRS: [&str; 3] = ["raft/src", "kvraft/src", ".vscode"];
/// The file that says which parts a workspace has; the second is that of earlier releases.
const PARTS_FILES: [&str; 2] = ["tests/grading/src/suites/mod.rs", "tests/src/suites/mod.rs"];

/// The differences between a student's workspace and today's.
#[derive(Debug)]
pub struct Update {
    folder: PathBuf,
    /// Files that are new, or that replace older ones.
    pub written: Files,
    /// Files that are not needed any more.
    pub removed: Vec<PathBuf>,
}

impl Update {
    /// Compares the workspace in `folder` with one that is made from `course` for the same parts.
    ///
    /// # Errors
    ///
    /// If it is no student's workspace, or if git does not have all files that would be replaced or removed.
    pub fn new(course: &Course, folder: &Path) -> Result<Self, String> {
        let starter = Starter::new(course, &parts_of(folder)?)?;
        let former = FORMER.lines().map(PathBuf::from);
        let removed = former.filter(|path| !starter.files().contains_key(path) && folder.join(path).is_file());
        let removed: Vec<PathBuf> = removed.collect();
        let stays = |path: &Path| {
            let is_kept = folder.join(path).exists() && !removed.iter().any(|removed| removed == path);
            is_kept || starter.files().contains_key(path)
        };
        let mut written = Files::new();
        for (path, newer) in starter.files() {
            if THEIRS.iter().any(|theirs| path.starts_with(theirs) && folder.join(theirs).exists()) {
                continue;
            }
            let older = fs::read(folder.join(path)).ok();
            let now = older.as_ref().map_or_else(|| Ok(newer.clone()), |older| joined(path, newer, older, &stays));
            let now = now.map_err(|error| format!("{}: {error}", folder.join(path).display()))?;
            if older.as_ref() != Some(&now) {
                written.insert(path.clone(), now);
            }
        }
        let update = Self { folder: folder.to_owned(), written, removed };
        let lost = update.not_in_git();
        match &lost[..] {
            [] => Ok(update),
            [first, others @ ..] => {
                let more = if others.is_empty() { String::new() } else { format!(" and {} more files", others.len()) };
                Err(format!(
                    "{}{more} would be replaced, and git does not have them as they are now; nothing was changed. \
                     Commit first: git add --all && git commit -m \"before the update\"",
                    first.display()
                ))
            }
        }
    }

    /// Files that would be lost: they are changed by this update, and git cannot restore them.
    fn not_in_git(&self) -> Vec<PathBuf> {
        let replaced = self.written.keys().filter(|path| self.folder.join(path).exists()).chain(&self.removed);
        let listed = |arguments: &[&str]| {
            // Without changes of the case of letters or quotes, and relative to this folder.
            let names = git(&self.folder, arguments).ok()?.ok()?;
            Some(names.split_terminator('\0').map(PathBuf::from).collect::<BTreeSet<_>>())
        };
        let committed = listed(&["ls-tree", "-r", "-z", "--name-only", "HEAD", "."]).unwrap_or_default();
        let changed = listed(&["diff", "-z", "--name-only", "--relative", "HEAD", "--", "."]).unwrap_or_default();
        replaced.filter(|path| !committed.contains(*path) || changed.contains(*path)).cloned().collect()
    }

    /// Writes the differences.
    ///
    /// # Errors
    ///
    /// If a file cannot be written or removed. The same command goes on from there.
    pub fn carry_out(&self) -> Result<(), String> {
        write_over(&self.written, &self.folder)?;
        for path in self.removed.iter().map(|path| self.folder.join(path)) {
            fs::remove_file(&path).map_err(|error| format!("{}: {error}", path.display()))?;
            // Folders that are empty now go as well.
            let _ = path.ancestors().skip(1).take_while(|above| *above != self.folder).try_for_each(fs::remove_dir);
        }
        Ok(())
    }
}

/// The new contents of a file that is there already. `stays` says whether a file will be there.
fn joined(path: &Path, newer: &[u8], older: &[u8], stays: &dyn Fn(&Path) -> bool) -> Result<Vec<u8>, String> {
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).map_err(|_| "it is no text in UTF-8".to_owned());
    Ok(match path.file_name().and_then(OsStr::to_str) {
        Some("Cargo.toml" | "Cargo.lock") => {
            let folder = path.parent().unwrap_or(Path::new(""));
            manifest::merged(&text(newer)?, &text(older)?, &|file| stays(&manifest::within(folder, file)))?.into_bytes()
        }
        Some(".gitignore") => {
            let (newer, older) = (text(newer)?, text(older)?);
            let added = older.lines().filter(|line| !newer.lines().any(|known| known == *line));
            (newer.clone() + &added.map(|line| format!("{line}\n")).collect::<String>()).into_bytes()
        }
        _ => newer.to_vec(),
    })
}

/// The parts that the workspace has.
fn parts_of(folder: &Path) -> Result<Vec<&'static str>, String> {
    let shown = folder.display();
    if folder.join("raft/skeleton").exists() || folder.join("tests/bugs").exists() {
        return Err(format!("{shown} has the solution; `git pull` brings it up to date"));
    }
    let text = PARTS_FILES.iter().find_map(|file| fs::read_to_string(folder.join(file)).ok());
    let text = text.ok_or_else(|| format!("{shown} is no workspace of the labs: it has no {}", PARTS_FILES[0]))?;
    let line = text.lines().find(|line| line.starts_with("pub const PARTS: &[Part]"));
    let line = line.ok_or_else(|| format!("{} of {shown} does not say which parts there are", PARTS_FILES[0]))?;
    let is_named = |part: &&str| line.contains(&format!("PART_{}", part.to_uppercase()));
    Ok(PARTS.into_iter().filter(is_named).collect())
}
