//! Implements `lab starter`, which creates or updates a student's workspace, from a clone or from embedded files.

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;

use crate::markdown_docs::with_and;
use crate::optional_crates::shown_by;
use crate::sources::with_slashes;
use crate::update::Update;
use crate::write::write;
use crate::{Sources, Starter};

/// Make a student's workspace: everything except the solution, and places to fill in.
///
/// It is a workspace of its own, with its own README, and a git repository.
#[derive(Args, Debug)]
pub struct StarterArguments {
    /// The folder to make; it must not exist yet, or be empty
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// The parts that the student writes, such as 2a,2b. A crate that they only depend on, such as Raft, is given
    /// solved [default: all parts of the course, except for those that show the solutions of others]
    #[arg(long, value_name = "PARTS", value_delimiter = ',')]
    parts: Vec<String>,
    /// Update an existing workspace to the current tests. The student's own files stay
    #[arg(long, conflicts_with = "parts")]
    update: bool,
    /// With --update: the parts to add to the workspace, such as 2c,2d
    #[arg(long, value_name = "PARTS", value_delimiter = ',', requires = "update", conflicts_with = "parts")]
    add: Vec<String>,
    /// With --update: go on although the new parts show pieces of the solutions of other parts
    #[arg(long, requires = "update", conflicts_with = "parts")]
    yes: bool,
}

impl StarterArguments {
    /// Creates or updates a student's workspace from `sources`. `clone` is the repository that the sources were read
    /// from, if any. The workspace must lie outside it.
    pub fn execute(&self, sources: &Sources, clone: Option<&Path>) -> Result<(), String> {
        let names = if self.parts.is_empty() { sources.default_part_names()? } else { self.parts.clone() };
        let starter = (!self.update).then(|| Starter::new(sources, &names));
        let (starter, folder) = (starter.transpose()?, self.folder_outside_of(clone)?);
        warn_of_untracked(sources, clone);
        let Some(starter) = starter else { return self.bring_up_to_date(sources, &folder) };
        if let Some(trouble) = write(starter.files(), &folder)? {
            eprintln!("warning: it is no git repository: {trouble}");
        }
        if let spoilers @ [_, ..] = &starter.spoilers()[..] {
            eprintln!(
                "warning: this starter shows {}, which its student is to write; to keep them back, leave out the parts \
                 that build on them, and add those later with --update --add",
                shown_by(spoilers)
            );
        }
        let (shown, count) = (shell_word(&self.folder), starter.files().len());
        let later = Vec::from_iter(sources.part_names()?.into_iter().filter(|name| !names.contains(name))).join(",");
        if self.parts.is_empty() && sources.is_course_package() && !later.is_empty() {
            eprintln!(
                "note: your course has more parts. When they are due: lab starter {shown} --update --add {later}"
            );
        }
        let then = if cfg!(windows) { ";" } else { " &&" }; // The PowerShell that comes with Windows has no `&&`.
        print(&format!(
            "{shown} is there, {count} files. Begin with its README.md:\n  cd {shown}{then} cargo lab watch\n"
        ))
    }

    /// Returns the absolute path of the workspace's folder, or an error if it lies inside the repository `clone`.
    fn folder_outside_of(&self, clone: Option<&Path>) -> Result<PathBuf, String> {
        let here = std::env::current_dir().map_err(|error| format!("the working folder cannot be read: {error}"))?;
        let folder = resolved(&here.join(&self.folder));
        if clone.is_some_and(|clone| folder.starts_with(resolved(clone))) {
            return Err(format!("{} lies in this workspace; name a folder outside of it", self.folder.display()));
        }
        Ok(folder)
    }

    fn bring_up_to_date(&self, sources: &Sources, folder: &Path) -> Result<(), String> {
        let update = Update::new(sources, folder, &self.add)?;
        let (shown, version) = (shell_word(&self.folder), env!("CARGO_PKG_VERSION"));
        if update.written.is_empty() && update.removed.is_empty() {
            return print(&format!("{shown} has the tests of version {version} already\n"));
        }
        if !update.added_pieces.is_empty() {
            let pieces = shown_by(&update.added_pieces);
            // No question is asked, so a script and a student at a terminal get the same, and no habit answers it.
            if !self.yes {
                return Err(format!(
                    "the new parts come with crates that show {pieces}. If you have yet to write one of these parts, do \
                     that first.\nNothing was changed. To go on, give the same command with --yes"
                ));
            }
            eprintln!("warning: the new parts come with crates that show {pieces}");
        }
        update.apply()?;
        let begin = update.added_parts.first().map(|first| {
            let names = Vec::from_iter(update.added_parts.iter().map(|part| part.name.to_uppercase()));
            format!("It has {} now. Begin with {}\n", with_and(&names), first.page)
        });
        print(&format!(
            "{shown} has the tests of version {version} now: {} files are new or replaced, {} removed, and yours are as \
             they were. `git status` lists the changes, and your last commit has each file that was replaced\n{}",
            update.written.len(),
            update.removed.len(),
            begin.unwrap_or_default()
        ))
    }
}

/// Warns about files that git does not track, which students do not get. Without a git repository, it warns that they
/// get all files.
pub(crate) fn warn_of_untracked(sources: &Sources, clone: Option<&Path>) {
    match sources.untracked.as_deref() {
        None if clone.is_some() => {
            eprintln!("warning: git does not know this workspace, so all that lies in it is handed out");
        }
        None | Some([]) => {}
        Some(untracked) => {
            let names: Vec<String> = untracked.iter().map(|path| path.display().to_string()).collect();
            eprintln!("warning: not handed out, since git does not know it: {}", names.join(", "));
        }
    }
}

/// Prints to standard output, and returns an error instead of panicking if that is closed or full.
pub(crate) fn print(text: &str) -> Result<(), String> {
    let mut out = std::io::stdout().lock();
    let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    written.map_err(|error| format!("what there is to say cannot be written: {error}"))
}

/// Quotes the path of a folder so that a shell reads it as one word.
pub(crate) fn shell_word(folder: &Path) -> String {
    let name = folder.as_os_str();
    // `cd` would take such a name for an option.
    let prefix = if name.as_encoded_bytes().starts_with(b"-") { "./" } else { "" };
    let text = name.to_str().filter(|text| !text.contains(char::is_control)).map(|_| with_slashes(folder));
    match text.as_deref().and_then(|text| shlex::try_quote(text).ok()) {
        Some(quoted) => format!("{prefix}{quoted}"),
        // Bytes that a terminal cannot show, or that are not text, are written as numbers.
        None => format!("$'{prefix}{}'", name.as_encoded_bytes().escape_ascii()),
    }
}

/// Resolves `..` and symbolic links in the part of a path that exists, and keeps the rest as it is.
fn resolved(folder: &Path) -> PathBuf {
    let there = folder.ancestors().find_map(|part| Some((part, part.canonicalize().ok()?)));
    let Some((part, real)) = there else { return folder.to_owned() };
    folder.strip_prefix(part).map_or_else(|_| folder.to_owned(), |rest| real.join(rest))
}

#[cfg(all(test, unix))]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    #[test]
    fn a_folder_is_shown_as_one_word_of_a_shell() {
        let rows: [(&[u8], &str); 5] = [
            (b"../raft-2026", "../raft-2026"),
            (b"$HOME a;b", "'$HOME a;b'"),
            (b"-x", "./-x"),
            (b"new\nline", r"$'new\nline'"),
            (b"-\xff'\\", r"$'./-\xff\'\\'"),
        ];
        for (name, shown) in rows {
            assert_eq!(shell_word(Path::new(OsStr::from_bytes(name))), shown);
        }
    }
}
