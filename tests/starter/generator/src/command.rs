//! Implements `lab starter`, which creates or updates a student's workspace. The files come either from a clone of the
//! repository or from the archive embedded in the executable.

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;

use crate::markdown_docs::with_and;
use crate::optional_crates::{readable_solutions, shown_by};
use crate::sources::with_slashes;
use crate::update::Update;
use crate::write::write;
use crate::{Sources, Starter};

/// Create a student workspace, with skeleton code in place of the solution.
///
/// The workspace is a standalone Git repository with its own README.
#[derive(Args, Debug)]
pub struct StarterArguments {
    /// The folder to create. If it already exists, it must be empty
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// The parts to assign, such as 2a,2b. Other crates that they depend on, such as Raft, are included with their
    /// solutions [default: all parts, except those that reveal the solutions to other parts]
    #[arg(long, value_name = "PARTS", value_delimiter = ',')]
    parts: Vec<String>,
    /// Update an existing workspace to the current tests, keeping the student's own files
    #[arg(long, conflicts_with = "parts")]
    update: bool,
    /// With --update: the parts to add to the workspace, such as 2c,2d
    #[arg(long, value_name = "PARTS", value_delimiter = ',', requires = "update", conflicts_with = "parts")]
    add: Vec<String>,
    /// With --update: continue even if the new parts reveal solution code for other parts
    #[arg(long, requires = "update", conflicts_with = "parts")]
    yes: bool,
}

impl StarterArguments {
    /// Creates or updates a student's workspace from `sources`. `clone` is the repository that the sources were read
    /// from, if any. The workspace must be outside that repository.
    pub fn execute(&self, sources: &Sources, clone: Option<&Path>) -> Result<(), String> {
        let names = if self.parts.is_empty() { sources.default_part_names()? } else { self.parts.clone() };
        let starter = (!self.update).then(|| Starter::new(sources, &names));
        let (starter, folder) = (starter.transpose()?, self.folder_outside_of(clone)?);
        warn_of_untracked(sources, clone);
        let Some(starter) = starter else { return self.bring_up_to_date(sources, &folder) };
        if let Some(trouble) = write(starter.files(), &folder)? {
            eprintln!("warning: could not create a Git repository: {trouble}");
        }
        if let spoilers @ [_, ..] = &starter.spoilers()[..] {
            eprintln!(
                "warning: this starter reveals {}, which students are meant to write. To avoid this, omit the parts \
                 that depend on that code and add them later with --update --add",
                shown_by(spoilers)
            );
        }
        let shown = shell_word(&self.folder);
        let later = Vec::from_iter(sources.part_names()?.into_iter().filter(|name| !names.contains(name))).join(",");
        if self.parts.is_empty() && sources.is_course_package() && !later.is_empty() {
            eprintln!(
                "note: your course has more parts. To add them later, run: lab starter {shown} --update --add {later}"
            );
        }
        let then = if cfg!(windows) { ";" } else { " &&" }; // The PowerShell that comes with Windows has no `&&`.
        let lab = installed_lab().unwrap_or_else(|| "cargo lab".to_owned());
        if let Some(solutions) = readable_solutions(&starter.solved_crates, &starter.pieces) {
            print(&format!("Anyone who has this starter can read {solutions}.\n"))?;
        }
        print(&format!(
            "Created {shown}. To see your first task, run:\n  cd {shown}{then} {lab} watch\n\
             The first build takes a few minutes, so this is a good time to read README.md.\n"
        ))
    }

    /// Returns the absolute path of the workspace's folder, or an error if it is inside the repository `clone`.
    fn folder_outside_of(&self, clone: Option<&Path>) -> Result<PathBuf, String> {
        let here = std::env::current_dir().map_err(|error| format!("could not read the current folder: {error}"))?;
        let folder = resolved(&here.join(&self.folder));
        if clone.is_some_and(|clone| folder.starts_with(resolved(clone))) {
            return Err(format!("{} is inside this workspace; choose a folder outside it", self.folder.display()));
        }
        Ok(folder)
    }

    fn bring_up_to_date(&self, sources: &Sources, folder: &Path) -> Result<(), String> {
        let mut update = Update::new(sources, folder, &self.add)?;
        let (shown, version) = (shell_word(&self.folder), env!("CARGO_PKG_VERSION"));
        let pieces = Some(&update.added_pieces[..]).filter(|pieces| !pieces.is_empty()).map(shown_by);
        let spoiler = pieces.map(|pieces| format!("the new parts include crates that reveal {pieces}"));
        // Require `--yes` instead of prompting, so that scripts behave the same and nobody confirms out of habit.
        if let Some(spoiler) = spoiler.as_ref().filter(|_| !self.yes) {
            update.obstacles.push(format!(
                "{spoiler}. If you plan to solve those labs, do so first. To continue, rerun this command with --yes"
            ));
        }
        if !update.obstacles.is_empty() {
            return Err(format!("{shown} was not updated:\n- {}", update.obstacles.join("\n- ")));
        }
        if update.written.is_empty() && update.removed.is_empty() {
            return print(&format!("{shown} is already up to date (version {version})\n"));
        }
        if let Some(spoiler) = spoiler {
            eprintln!("warning: {spoiler}");
        }
        update.apply()?;
        if update.changes_scoring {
            eprintln!(
                "warning: scores may fall, because this workspace followed an earlier handout and is now graded by \
                 the current rules"
            );
        }
        let begin = update.added_parts.first().map(|first| {
            let names = Vec::from_iter(update.added_parts.iter().map(|part| part.name.to_uppercase()));
            format!("Added {}. Start with {}\n", with_and(&names), first.page)
        });
        print(&format!(
            "Updated {shown} to version {version}: {} files added or replaced, {} removed. Your own files were kept.\n\
             Run `git status` to see the changes. The previous versions are in your last commit.\n\
             Read {} for what has changed, and what you must do.\n{}",
            update.written.len(),
            update.removed.len(),
            update.changelog,
            begin.unwrap_or_default()
        ))
    }
}

/// If this program is the installed `lab`, returns how to invoke it from a shell: `lab` if that name resolves to this
/// program on the `PATH`, and its full path otherwise.
fn installed_lab() -> Option<String> {
    let program =
        std::env::current_exe().ok().filter(|program| program.file_stem().is_some_and(|stem| stem == "lab"))?;
    let name = program.file_name()?;
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&folders).map(|folder| folder.join(name)).find(|file| file.is_file());
    let is_on_path = found.is_some_and(|found| resolved(&found) == resolved(&program));
    Some(if is_on_path { "lab".to_owned() } else { shell_word(&program) })
}

/// Warns that files not tracked by git were skipped. If `clone` is not a git repository, warns instead that stray files
/// will be handed out to students.
pub(crate) fn warn_of_untracked(sources: &Sources, clone: Option<&Path>) {
    match sources.untracked.as_deref() {
        None if clone.is_some() => {
            eprintln!("warning: this workspace is not a Git repository, so stray files will be included too");
        }
        None | Some([]) => {}
        Some(untracked) => {
            let names: Vec<String> = untracked.iter().map(|path| path.display().to_string()).collect();
            eprintln!("warning: skipped files that Git does not track: {}", names.join(", "));
        }
    }
}

/// Prints to standard output. Unlike `print!`, returns an error instead of panicking if the write fails.
pub(crate) fn print(text: &str) -> Result<(), String> {
    let mut out = std::io::stdout().lock();
    let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    written.map_err(|error| format!("could not write to standard output: {error}"))
}

/// Quotes the path of a folder so that a shell reads it as one word.
pub(crate) fn shell_word(folder: &Path) -> String {
    let name = folder.as_os_str();
    // `cd` would treat a name that starts with a hyphen as an option.
    let prefix = if name.as_encoded_bytes().starts_with(b"-") { "./" } else { "" };
    let text = name.to_str().filter(|text| !text.contains(char::is_control)).map(|_| with_slashes(folder));
    match text.as_deref().and_then(|text| shlex::try_quote(text).ok()) {
        Some(quoted) => format!("{prefix}{quoted}"),
        // Escape control characters and invalid UTF-8 with the shell's `$'..'` syntax.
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
