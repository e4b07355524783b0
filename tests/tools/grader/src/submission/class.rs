//! Determines whether each command-line path contains a single submission or a whole class's submissions.
//!
//! Only the path itself, or the sole item inside it, can be treated as a class. Each entry in a class counts as one
//! submission regardless of its contents, so students cannot add rows to the results. An ambiguous folder is rejected,
//! because a wrong guess would omit students or merge their work.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use super::entry_kind::Kind;
use super::gradescope::{self, METADATA, Teams};
use super::names::{self, listed};
use super::roster::{self, Layout};
use super::student_uploads::Submission;
use super::upload::Upload;
use super::walk::{self, Limits};
use super::{bulk, platform};
use crate::status::Status;

/// The maximum number of nested wrapper folders around a class.
const WRAPPERS_MAX: usize = 4;

/// The classification of a command-line path.
enum Finding {
    /// A single submission, with an explanatory note if the classification is not obvious.
    One(Upload, Option<String>),
    Class(Vec<Submission>),
}

struct Search<'a> {
    crates: &'a [String],
    /// True if there are several arguments, as when the shell expands `class/*`.
    is_one_of_many: bool,
}

pub(super) fn submissions(paths: &[PathBuf], crates: &[String]) -> Result<Vec<Submission>, String> {
    let search = Search { crates, is_one_of_many: paths.len() > 1 };
    let (mut submissions, mut seen, mut notes) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
    // Arguments with the same parent folder are grouped by student, just as if that folder had been passed.
    let mut neighbours = BTreeMap::<_, Vec<Upload>>::new();
    for path in paths {
        fs::metadata(path).map_err(|error| unreadable(path, &error))?;
        let upload = Upload::named(path);
        if !seen.insert((upload.path.clone(), upload.name.clone())) {
            return Err(format!("{} was specified twice; remove the duplicate argument", path.display()));
        }
        match search.look_at(upload, 0)? {
            Finding::Class(class) => submissions.extend(class),
            Finding::One(upload, note) => {
                notes.extend(note.map(|note| (upload.path.clone(), note)));
                neighbours.entry(upload.path.parent().map(Path::to_owned)).or_default().push(upload);
            }
        }
    }
    for mut uploads in neighbours.into_values() {
        uploads.sort_by(|a, b| a.name.cmp(&b.name));
        for mut submission in class(uploads)? {
            submission.is_named = true;
            submission.notes.extend(submission.uploads.iter().filter_map(|upload| notes.remove(&upload.path)));
            submissions.push(submission);
        }
    }
    Ok(submissions)
}

impl Search<'_> {
    fn look_at(&self, upload: Upload, depth: usize) -> Result<Finding, String> {
        let is_of_one_student = platform::moodle(&upload.name).is_some()
            || platform::gradescope_number(&upload.name).is_some()
            || (upload.kind == Kind::File && self.is_one_of_many && is_sure_to_be_of_canvas(&upload.name));
        match upload.kind {
            _ if is_of_one_student => Ok(Finding::One(upload, None)),
            Kind::File => Ok(bulk::submissions(&upload.path)?.map_or(Finding::One(upload, None), Finding::Class)),
            // An unreadable folder is treated as one submission, whose row will report the error.
            Kind::Folder if depth < WRAPPERS_MAX => match Upload::all_in(&upload.path, usize::MAX) {
                Ok(children) => self.look_into(upload, children, depth),
                Err(_) => Ok(Finding::One(upload, None)),
            },
            _ => Ok(Finding::One(upload, None)),
        }
    }

    fn look_into(&self, folder: Upload, mut children: Vec<Upload>, depth: usize) -> Result<Finding, String> {
        children.retain(|child| !platform::is_hidden(&child.name));
        if Layout::of(&children) != Layout::Plain {
            return Ok(Finding::Class(class(children)?));
        }
        let is_workspace = children.iter().any(|child| self.is_part_of_workspace(child));
        // Collect the children that could be separate submissions. Finding two is enough to decide.
        let mut holders: Vec<&Upload> = Vec::new();
        for child in &children {
            let is_own =
                is_workspace && (self.is_crate(child) || child.name == "target" || names::is_spare(&child.name));
            if holders.len() < 2
                && !is_own
                && holders.iter().all(|other| other.stem() != child.stem())
                && self.holds(child)
            {
                holders.push(child);
            }
        }
        let has_own_sources = children.iter().any(|child| self.is_crate(child) && self.has_sources(child));
        let others =
            Vec::from_iter(children.iter().filter(|child| holders.iter().all(|one| one.stem() != child.stem())));
        let has_other_folders = others.iter().any(|other| other.kind == Kind::Folder);
        match holders[..] {
            [_, _] if has_own_sources => {
                Err(ambiguity(&folder, "contains its own sources as well as those in", &holders))
            }
            _ if has_own_sources => Ok(Finding::One(folder, None)),
            [_, _] => Ok(Finding::Class(class(children)?)),
            [] if is_workspace || children.len() < 2 || self.is_one_of_many && !has_other_folders => {
                Ok(Finding::One(folder, None))
            }
            [] => Ok(Finding::Class(class(children)?)),
            [holder] if children.len() == 1 => match self.look_at(holder.clone(), depth + 1)? {
                Finding::One(inner, _) if self.is_one_of_many || names::is_impersonal(inner.stem()) => {
                    Ok(wrapped(folder, holder, &others))
                }
                finding => Ok(finding),
            },
            [holder] => {
                // A download may be stored next to its unpacked contents, or next to a grade sheet.
                if !has_other_folders && let Finding::Class(class) = self.look_at(holder.clone(), depth + 1)? {
                    return match others[..] {
                        [] => Ok(Finding::Class(class)),
                        _ => Err(format!(
                            "{} contains a whole class's submissions in {}; pass that path instead",
                            folder.path.display(),
                            holder.shown()
                        )),
                    };
                }
                let is_wrapper = names::is_impersonal(holder.stem())
                    && !others.iter().any(|other| other.kind == Kind::Folder && names::is_impersonal(&other.name));
                if is_wrapper || others.is_empty() || self.is_one_of_many && !has_other_folders {
                    Ok(wrapped(folder, holder, &others))
                } else if has_other_folders && !self.is_one_of_many {
                    Ok(Finding::Class(class(children)?))
                } else {
                    Err(ambiguity(&folder, "contains several entries, but sources were found only in", &holders))
                }
            }
            _ => unreachable!("the search ends at two holders"),
        }
    }

    /// Returns true if `upload` is named like the first component of a student crate's path.
    fn is_crate(&self, upload: &Upload) -> bool {
        self.crates.iter().any(|name| name.split('/').next() == Some(&upload.name))
    }

    fn is_part_of_workspace(&self, upload: &Upload) -> bool {
        self.is_crate(upload) || matches!(upload.name.as_str(), "Cargo.toml" | "src") || upload.name.ends_with(".rs")
    }

    /// Returns true if the workspace around `upload` has a crate's `src`. A student's folder named `raft` would not.
    fn has_sources(&self, upload: &Upload) -> bool {
        let is_there = |name: &String| fs::symlink_metadata(upload.path.with_file_name(name).join("src")).is_ok();
        upload.kind == Kind::Link || self.crates.iter().any(is_there)
    }

    /// Returns true if `upload` contains sources, or has a defect that makes it impossible to tell.
    fn holds(&self, upload: &Upload) -> bool {
        let read = walk::read(std::slice::from_ref(upload), self.crates, Limits::USUAL);
        !read.is_err_and(|defect| defect.status == Status::Empty)
    }
}

/// Returns true for a Canvas file name that cannot be a dated name such as `submissions_2026_12_01.zip`.
fn is_sure_to_be_of_canvas(name: &str) -> bool {
    platform::canvas(name).is_some_and(|name| name.file.is_none_or(|file| file.len() > 2))
}

/// Groups uploads on disk into submissions.
fn class(uploads: Vec<Upload>) -> Result<Vec<Submission>, String> {
    let layout = Layout::of(&uploads);
    let teams = match uploads.iter().find(|upload| upload.name == METADATA && upload.kind == Kind::File) {
        Some(Upload { path, .. }) if layout == Layout::Gradescope => {
            File::open(path).and_then(gradescope::teams).map_err(|error| unreadable(path, &error))?
        }
        _ => Teams::new(),
    };
    Ok(roster::by_student(uploads, layout, teams))
}

fn wrapped(folder: Upload, holder: &Upload, others: &[&Upload]) -> Finding {
    let mut note = format!("{} was treated as a single submission, with sources in {}", folder.shown(), holder.shown());
    if !others.is_empty() {
        note += &format!(" and none in {}", listed(others.iter().map(|other| other.shown())));
    }
    Finding::One(folder, Some(note + "."))
}

fn ambiguity(folder: &Upload, what: &str, holders: &[&Upload]) -> String {
    let (path, holders) = (folder.path.display(), listed(holders.iter().map(|holder| holder.shown())));
    format!(
        "cannot tell whether {path} is one submission or a whole class: it {what} {holders}. For a class, pass the \
         individual submissions, as in `{path}/*`. If it is one submission, pack it into an archive or pass the \
         enclosing class folder."
    )
}

fn unreadable(path: &Path, error: &std::io::Error) -> String {
    format!("cannot read {} ({error}); specify a folder or archive that contains submissions", path.display())
}
