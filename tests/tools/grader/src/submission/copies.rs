//! Collects all copies of each crate's `src` folder in a submission, and selects the one to grade.
//!
//! A copy takes precedence over any copies nested inside its workspace, and over backups with names such as `old`. If
//! the copies are in different Canvas uploads, the newer upload is used. If several candidates remain, the submission
//! is rejected, because they may belong to different students.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};
use std::path::PathBuf;

use course_config::SubmissionRules;
use starter::Files;

use super::contents::Contents;
use super::defect::Defect;
use super::entry_kind::Kind;
use super::format::{self, Format};
use super::names::{self, listed, shown};
use super::platform;
use super::upload::Upload;
use crate::status::Status;

/// The maximum number of copies of one crate. Together with `KEPT_BYTES_MAX`, this bounds memory use.
const COPIES_MAX: usize = 10;
/// The maximum total size of all copies.
const KEPT_BYTES_MAX: u64 = 6 * SubmissionRules::BYTES_MAX;
/// The maximum length of a source file's path below `src`, chosen to be valid on every system.
const PATH_BYTES_MAX: usize = 200;
const NOTES_MAX: usize = 5;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Skipped,
    /// The entry is a crate's `src` folder, or is inside one.
    Source,
    /// A folder or possible archive outside the sources, which may contain sources.
    Other,
}

pub(super) struct Copies<'a> {
    crates: &'a [String],
    /// True if there is only one crate, and any `src` folder counts as a copy of it regardless of its parent's name.
    takes_bare_src: bool,
    /// For each crate, its copies, keyed by the path of their `src` folder.
    copies: Vec<BTreeMap<Vec<String>, Copy>>,
    kept_bytes: u64,
    /// The errors for unreadable files and archives outside the sources.
    obstacles: Vec<Defect>,
    /// The error for the first link or special file outside the sources.
    link: Option<Defect>,
    /// The first Rust file outside the sources, which is mentioned if no sources are found.
    rust_file: Option<String>,
    /// Descriptions of the uploads that are not archives, such as PDFs.
    documents: Vec<String>,
}

/// One copy of a crate's `src` folder.
#[derive(Default)]
struct Copy {
    /// The files, keyed by their paths relative to `src`.
    files: BTreeMap<String, Vec<u8>>,
    bytes: u64,
    notes: Vec<String>,
    defect: Option<Defect>,
}

impl<'a> Copies<'a> {
    pub(super) fn new(crates: &'a [String]) -> Self {
        let copies = crates.iter().map(|_| BTreeMap::new()).collect();
        Self {
            crates,
            takes_bare_src: false,
            copies,
            kept_bytes: 0,
            obstacles: vec![],
            link: None,
            rust_file: None,
            documents: vec![],
        }
    }

    /// Returns a collection that treats every `src` folder as a copy of the crate `name`.
    pub(super) fn of_bare_src(name: &'a String) -> Self {
        Self { takes_bare_src: true, ..Self::new(std::slice::from_ref(name)) }
    }

    /// Classifies an entry. The first component of `path` is the name of the upload.
    pub(super) fn admit(&mut self, path: &[String], kind: Kind) -> Result<Role, Defect> {
        let src = self.src_of(path);
        // Skip `target` only outside `src`, because inside `src` it could be a module.
        let outside = &path[1..src.map_or(path.len(), |(_, length)| length)];
        if path[1..].iter().any(|name| names::is_litter(name)) || outside.iter().any(|name| name == "target") {
            return Ok(Role::Skipped);
        }
        match (kind, src) {
            (Kind::Link | Kind::Special, _) => self.reject(path, kind)?,
            (Kind::File, Some((_, length))) if length == path.len() => {}
            (_, Some(_)) => return Ok(Role::Source),
            (Kind::File, None) if path.last().is_some_and(|name| name.ends_with(".rs")) => {
                self.rust_file.get_or_insert_with(|| shown(path));
            }
            (_, None) => return Ok(Role::Other),
        }
        Ok(Role::Skipped)
    }

    /// Reads a source file, and adds it to the copy that it belongs to. The inner error is a read error.
    pub(super) fn add(&mut self, path: &[String], file: &mut dyn Read) -> Result<io::Result<()>, Defect> {
        let (index, length) = self.src_of(path).expect("a source lies below a crate's `src`");
        let (src, name) = (&path[..length], path[length..].join("/"));
        let copy = self.copy(index, src)?;
        if copy.defect.is_some() {
            return Ok(Ok(()));
        }
        if name.len() > PATH_BYTES_MAX
            || name.contains(|letter: char| letter.is_control() || ":*?\"<>|".contains(letter))
        {
            copy.note(format!(
                "{} was skipped because its name is too long or contains a special character.",
                shown(path)
            ));
            return Ok(Ok(()));
        }
        let mut contents = Vec::new();
        if let Err(error) = file.take(SubmissionRules::BYTES_MAX + 1).read_to_end(&mut contents) {
            return Ok(Err(error));
        }
        let size = contents.len() as u64;
        copy.bytes += size;
        if let Some(earlier) = copy.files.insert(name.clone(), contents) {
            copy.bytes -= earlier.len() as u64;
            if earlier != copy.files[&name] {
                copy.note(format!("The archive contains {} more than once. The last entry was graded.", shown(path)));
            }
        }
        copy.defect = excess(copy.files.len(), copy.bytes);
        self.kept_bytes += size;
        match excess(0, self.kept_bytes).filter(|_| self.kept_bytes > KEPT_BYTES_MAX) {
            Some(defect) => Err(defect),
            None => Ok(Ok(())),
        }
    }

    /// Records a file that is neither a source file nor a readable archive.
    pub(super) fn skip(&mut self, path: &[String], format: Format) {
        let what = match format {
            Format::Foreign(name) => format!("an archive in the unsupported {name} format"),
            Format::Other(what) if path.last().is_some_and(|name| format::is_named_as_archive(name)) => what.to_owned(),
            Format::Other(what) if path.len() <= 2 && self.documents.len() < NOTES_MAX => {
                return self.documents.push(format!("{} is {what}", shown(path)));
            }
            _ => return,
        };
        let reason = format!("{} is {what}.", shown(path));
        self.obstruct(Defect::new(Status::Damaged, reason, "Ask for a zip or tar.gz archive."));
    }

    /// Records that `path` cannot be read. Any copy that contains it or is inside it can no longer be graded.
    pub(super) fn spoil(&mut self, path: &[String], defect: Defect) -> Result<(), Defect> {
        if let Some((index, length)) = self.src_of(path) {
            self.copy(index, &path[..length])?.defect.get_or_insert(defect);
            return Ok(());
        }
        for (_, copy) in self.copies.iter_mut().flatten().filter(|(src, _)| src.starts_with(path)) {
            copy.defect = Some(defect.clone());
        }
        self.obstruct(defect);
        Ok(())
    }

    /// Selects one copy of each crate, and returns their files.
    pub(super) fn choose(mut self, uploads: &[Upload]) -> Result<Contents, Defect> {
        let (mut files, mut notes, mut chosen, mut workspaces) = (Files::new(), vec![], vec![], BTreeSet::new());
        for (name, copies) in self.crates.iter().zip(&mut self.copies) {
            copies.retain(|_, copy| !copy.files.is_empty() || copy.defect.is_some());
            // A bare `src` is not nested in its crate's folders.
            let depth = if self.takes_bare_src { 0 } else { name.split('/').count() };
            let Some(src) = winner(name, depth, copies, &mut notes)? else { continue };
            let copy = copies.remove(&src).expect("the winner is one of the copies");
            if let Some(defect) = copy.defect.clone().or_else(|| copy.clash(&src)) {
                return Err(defect);
            }
            files
                .extend(copy.files.into_iter().map(|(path, text)| (PathBuf::from(format!("{name}/src/{path}")), text)));
            notes.extend(copy.notes);
            workspaces.insert(workspace(depth, &src).to_vec());
            if self.takes_bare_src {
                notes.push(format!(
                    "The submission does not contain `{name}/src`, so {} was used instead.",
                    shown(&src)
                ));
            }
            chosen.push(shown(&src));
        }
        if files.is_empty() {
            return Err(self.absence());
        }
        if let Some(defect) = excess(files.len(), files.values().map(|text| text.len() as u64).sum()) {
            return Err(defect);
        }
        if uploads.len() > 1 {
            let all = listed(uploads.iter().map(Upload::shown));
            notes.push(format!("The submission consists of {all}. The sources were taken from {}.", listed(chosen)));
        } else if workspaces.len() > 1 {
            notes.push(format!("The crates were taken from different places: {}.", listed(chosen)));
        }
        notes.extend(self.obstacles.iter().map(|obstacle| format!("A file was ignored. {}", obstacle.reason)));
        Ok(Contents { files, notes, advice: Vec::new(), is_guessed: self.takes_bare_src })
    }

    /// Finds the outermost crate `src` folder on `path`, and returns the crate's index and the folder's path length.
    fn src_of(&self, path: &[String]) -> Option<(usize, usize)> {
        if self.takes_bare_src {
            // An archive named `src.zip` may contain either the `src` folder or just that folder's files.
            let has_files = |at: usize| path.get(at + 1).is_some_and(|next| next != "src");
            let is_src = |&at: &usize| path[at] == "src" || (has_files(at) && platform::stands_for(&path[at], "src"));
            return (0..path.len()).find(is_src).map(|at| (0, at + 1));
        }
        (1..=path.len()).filter(|length| path[length - 1] == "src").find_map(|length| {
            // The archive `raft.zip` may stand for the folder `raft`.
            let is_match = |name: &String| {
                let mut folders = path[..length - 1].iter().rev();
                name.rsplit('/').all(|wanted| folders.next().is_some_and(|folder| platform::stands_for(folder, wanted)))
            };
            let matches = self.crates.iter().enumerate().filter(|(_, name)| is_match(name));
            matches.max_by_key(|(_, name)| name.len()).map(|(index, _)| (index, length))
        })
    }

    fn copy(&mut self, index: usize, src: &[String]) -> Result<&mut Copy, Defect> {
        let copies = &mut self.copies[index];
        if copies.len() == COPIES_MAX && !copies.contains_key(src) {
            return Err(ambiguity(&self.crates[index], copies.keys().take(2)));
        }
        Ok(copies.entry(src.to_vec()).or_default())
    }

    /// Records a link or special file. This invalidates the sources that contain it, or whose folder it replaces.
    fn reject(&mut self, path: &[String], kind: Kind) -> Result<(), Defect> {
        let what = if kind == Kind::Link { "a link" } else { "not a regular file" };
        let reason = format!("{} is {what}.", shown(path));
        let defect = Defect::new(Status::Refused, reason, "Ask for a submission that contains only regular files.");
        if self.src_of(path).is_some() {
            return self.spoil(path, defect);
        }
        for (index, name) in self.crates.iter().enumerate() {
            let folders = Vec::from_iter(name.split('/').chain(["src"]).map(String::from));
            if let Some(count) = (1..folders.len()).rfind(|count| path.ends_with(&folders[..*count])) {
                self.copy(index, &[path, &folders[count..]].concat())?.defect = Some(defect.clone());
            }
        }
        self.link.get_or_insert(defect);
        Ok(())
    }

    fn obstruct(&mut self, defect: Defect) {
        if self.obstacles.len() < NOTES_MAX {
            self.obstacles.push(defect);
        }
    }

    /// Returns the most helpful explanation of why no sources were found.
    fn absence(mut self) -> Defect {
        if !self.obstacles.is_empty() {
            return self.obstacles.swap_remove(0);
        }
        let wanted = Vec::from_iter(self.crates.iter().map(|name| format!("`{name}/src`"))).join(" or ");
        let instead = match (self.rust_file, self.link) {
            (Some(file), _) => format!(", but there are Rust files elsewhere, such as {file}"),
            (None, Some(defect)) => return defect,
            (None, None) if self.documents.is_empty() => String::new(),
            (None, None) => format!(" ({})", listed(self.documents)),
        };
        Defect::new(
            Status::Empty,
            format!("The submission contains no files in {wanted}{instead}."),
            Defect::ASK_FOR_ARCHIVE,
        )
    }
}

impl Copy {
    fn note(&mut self, note: String) {
        if self.notes.len() < NOTES_MAX {
            self.notes.push(note);
        }
    }

    fn is_same_as(&self, other: &Self) -> bool {
        self.files == other.files && self.defect.is_none() && other.defect.is_none()
    }

    /// Finds a path that is both a file and a folder. Case is ignored, as it is on some file systems.
    fn clash(&self, src: &[String]) -> Option<Defect> {
        let files = BTreeSet::from_iter(self.files.keys().map(|path| path.to_lowercase()));
        let mut folders = files.iter().flat_map(|path| path.match_indices('/').map(|(at, _)| &path[..at]));
        let path = shown(&[src, &[folders.find(|folder| files.contains(*folder))?.to_owned()]].concat());
        Some(Defect::new(Status::Damaged, format!("{path} is both a file and a folder."), Defect::ASK_FOR_ARCHIVE))
    }
}

/// Selects which copy of the crate `name` to grade, and returns the path of its `src`.
fn winner(
    name: &str,
    depth: usize,
    copies: &BTreeMap<Vec<String>, Copy>,
    notes: &mut Vec<String>,
) -> Result<Option<Vec<String>>, Defect> {
    let attempt = |src: &[String]| {
        let file = platform::canvas(&src[0])?.identity.attachment?;
        Some((!names::is_spare(&file.name), file.id))
    };
    let beats = |one: &[String], other: &[String]| {
        if let Some((one, other)) = attempt(one).zip(attempt(other)).filter(|(one, other)| one != other) {
            return one > other;
        }
        let one = workspace(depth, one);
        let other = workspace(depth, other);
        let common = one.iter().zip(other).take_while(|(a, b)| a == b).count();
        let is_spare = |path: &[String]| path[common..].iter().any(|name| names::is_spare(name));
        (common == one.len() && common < other.len()) || (is_spare(other) && !is_spare(one))
    };
    let unbeaten = Vec::from_iter(copies.keys().filter(|src| !copies.keys().any(|other| beats(other, src))));
    let src = match unbeaten[..] {
        _ if copies.is_empty() => return Ok(None),
        [src] => src,
        // An archive is often stored next to its unpacked contents.
        [src, twin] if copies[src].is_same_as(&copies[twin]) => src,
        _ => return Err(ambiguity(name, copies.keys())),
    };
    if copies.len() > 1 {
        let others = || copies.iter().filter(|(other, _)| *other != src);
        let how = if others().all(|(_, other)| other.is_same_as(&copies[src])) {
            "identical contents"
        } else {
            "different contents"
        };
        let others = listed(others().map(|(other, _)| shown(other)));
        notes.push(format!("{} was graded rather than {others} ({how}).", shown(src)));
    }
    Ok(Some(src.clone()))
}

/// Returns the workspace that contains `src`, whose crate is `depth` folders below the root.
fn workspace(depth: usize, src: &[String]) -> &[String] {
    &src[..src.len().saturating_sub(1 + depth)]
}

fn ambiguity<'p>(name: &str, copies: impl Iterator<Item = &'p Vec<String>>) -> Defect {
    let reason = format!("There are several copies of `{name}/src`, such as {}.", listed(copies.map(|src| shown(src))));
    Defect::new(
        Status::Refused,
        reason,
        "Unpack the submission and choose which copy to grade. If the copies belong to different students, pass the \
         folder that contains them.",
    )
}

fn excess(file_count: usize, bytes: u64) -> Option<Defect> {
    let limit = match (file_count > SubmissionRules::FILES_MAX, bytes > SubmissionRules::BYTES_MAX) {
        (true, _) => format!("{} files", SubmissionRules::FILES_MAX),
        (_, true) => format!("{} MiB", SubmissionRules::BYTES_MAX >> 20),
        _ => return None,
    };
    let reason = format!("The sources exceed the limit of {limit}.");
    Some(Defect::new(
        Status::TooLarge,
        reason,
        "Ask the student to remove logs and data files from `src` and resubmit.",
    ))
}
