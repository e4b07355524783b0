//! The command `lab starter`, of the installed program and of the repository with the solution.

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;

use super::course::Course;
use super::making::{PARTS, Starter};
use super::update::Update;
use super::write::write;

/// Make a student's workspace: everything except the solution, and places to fill in.
///
/// It is a workspace of its own, with its own README, and a git repository.
#[derive(Args, Debug)]
pub struct StarterArguments {
    /// The folder to make; it must not exist yet, or be empty
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// The parts that the student writes, as 2a,2b: 2a and what follows it, or, with Raft
    /// given, 3a and what follows [default: all]
    #[arg(long, value_name = "PARTS", value_delimiter = ',', value_parser = part)]
    parts: Vec<&'static str>,
    /// Bring a workspace that is there to today's tests. The student's own files stay
    #[arg(long, conflicts_with = "parts")]
    update: bool,
}

fn part(word: &str) -> Result<&'static str, String> {
    let word = word.to_lowercase();
    PARTS.into_iter().find(|part| *part == word).ok_or_else(|| format!("there are {}", PARTS.join(", ")))
}

impl StarterArguments {
    /// Makes the workspace from these files, or updates it. `clone` is the folder that they are from, if they are
    /// not carried by a program: no workspace is made in it.
    pub fn execute(&self, course: &Course, clone: Option<&Path>) -> Result<(), String> {
        if self.update {
            let folder = self.folder_outside_of(clone)?;
            warn_of_untracked(course, clone);
            return self.bring_up_to_date(course, &folder);
        }
        let starter = Starter::new(course, if self.parts.is_empty() { &PARTS } else { &self.parts })?;
        let folder = self.folder_outside_of(clone)?;
        warn_of_untracked(course, clone);
        if let Some(trouble) = write(starter.files(), &folder)? {
            eprintln!("warning: it is no git repository: {trouble}");
        }
        let (shown, count) = (shell_word(&self.folder), starter.files().len());
        print(&format!(
            "{shown} is there, {count} files. Begin with its README.md:\n  cd {shown} && cargo lab run {}\n",
            starter.parts()[0]
        ))
    }

    /// The whole path of the folder.
    fn folder_outside_of(&self, clone: Option<&Path>) -> Result<PathBuf, String> {
        let here = std::env::current_dir().map_err(|error| format!("the working folder cannot be read: {error}"))?;
        let folder = without_detours(&here.join(&self.folder));
        if clone.is_some_and(|clone| folder.starts_with(without_detours(clone))) {
            return Err(format!("{} lies in this workspace; name a folder outside of it", self.folder.display()));
        }
        Ok(folder)
    }

    fn bring_up_to_date(&self, course: &Course, folder: &Path) -> Result<(), String> {
        let update = Update::new(course, folder)?;
        let (shown, version) = (shell_word(&self.folder), env!("CARGO_PKG_VERSION"));
        if update.written.is_empty() && update.removed.is_empty() {
            return print(&format!("{shown} has the tests of version {version} already\n"));
        }
        update.carry_out()?;
        print(&format!(
            "{shown} has the tests of version {version} now: {} files are new or replaced, {} removed, and yours are as \
             they were. `git status` lists the changes, and your last commit has each file that was replaced\n",
            update.written.len(),
            update.removed.len()
        ))
    }
}

/// Says which files of a clone are not handed out, or that none is left out.
fn warn_of_untracked(course: &Course, clone: Option<&Path>) {
    match course.untracked.as_deref() {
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

/// Prints to standard output, which may be closed or full.
fn print(text: &str) -> Result<(), String> {
    let mut out = std::io::stdout().lock();
    let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    written.map_err(|error| format!("what there is to say cannot be written: {error}"))
}

/// A folder in a form that a shell reads as one word, whatever its name is.
fn shell_word(folder: &Path) -> String {
    let is_plain = |char: char| char.is_alphanumeric() || "/._-+:@%,=".contains(char);
    let name = folder.as_os_str();
    // An option of `cd` begins like this.
    let prefix = if name.as_encoded_bytes().starts_with(b"-") { "./" } else { "" };
    match name.to_str() {
        Some(text) if !text.is_empty() && text.chars().all(is_plain) => format!("{prefix}{text}"),
        Some(text) if !text.contains(char::is_control) => format!("{prefix}'{}'", text.replace('\'', r"'\''")),
        // Bytes that a terminal cannot show, or that are not text, are written as numbers.
        _ => format!("$'{prefix}{}'", name.as_encoded_bytes().escape_ascii()),
    }
}

/// The same folder by its real path, as far as it exists: `..` and links are resolved.
fn without_detours(folder: &Path) -> PathBuf {
    let there = folder.ancestors().find_map(|part| Some((part, part.canonicalize().ok()?)));
    let Some((part, real)) = there else { return folder.to_owned() };
    folder.strip_prefix(part).map_or_else(|_| folder.to_owned(), |rest| real.join(rest))
}

#[cfg(all(test, unix))]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;
    use std::process::Command;

    use super::*;

    #[test]
    fn a_usual_name_is_shown_as_it_is() {
        let rows = [
            ("../raft-2026", "../raft-2026"),
            ("/tmp/\u{e9}t\u{e9}", "/tmp/\u{e9}t\u{e9}"),
            ("a b", "'a b'"),
            ("it's", r"'it'\''s'"),
            ("-x", "./-x"),
        ];
        for (name, shown) in rows {
            assert_eq!(shell_word(Path::new(name)), shown);
        }
    }

    /// A shell is asked how it reads the word.
    #[test]
    fn every_name_is_one_word() {
        let names = [
            "a b",
            "it's",
            "$HOME `id` \"x\"",
            "a;b&c|d>e",
            "*?[a]",
            "~",
            "#x",
            "a\\n'b",
            "new\nline",
            "\x1b[31m",
            "-P",
            "",
        ];
        let names = names.into_iter().map(OsStr::new).chain([OsStr::from_bytes(b"\xff'\x07\\")]);
        for name in names {
            let script = format!("printf %s {}", shell_word(Path::new(name)));
            let Ok(said) = Command::new("bash").args(["-c", &script]).output() else { return };
            let dash = if name == "-P" { "./" } else { "" };
            assert_eq!([dash.as_bytes(), name.as_bytes()].concat(), said.stdout, "{script}");
        }
    }
}
