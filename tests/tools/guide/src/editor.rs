//! Builds the command that opens a file at a line in the student's editor.
//!
//! Editors agree on no option for the line, and an option that an editor does not know may create a file of that name.
//! An unknown editor therefore gets only the file.

use std::ffi::OsString;
use std::fmt;
use std::path::Path;
use std::process::Command;

/// The extensions of the files that Windows can run. For a name without one, std tries only the first.
const WINDOWS_EXTENSIONS: [&str; 3] = [".exe", ".cmd", ".bat"];

/// A line of a file in the workspace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Place {
    /// The file's path, relative to the root of the workspace.
    pub(crate) file: String,
    line: usize,
}

impl Place {
    /// Returns the first line that a report or the compiler marks.
    pub(crate) fn marked_in(report: &str) -> Option<Self> {
        report.lines().find_map(|line| line.trim_start().strip_prefix("--> ")).map(Self::parse)
    }

    /// Returns the place that ends a phrase such as `Task 1 in raft/docs/2a.md:13`.
    pub(crate) fn ending(phrase: &str) -> Option<Self> {
        phrase.trim_end_matches('.').split_whitespace().next_back().map(Self::parse)
    }

    /// Parses `file`, `file:line` or `file:line:column`.
    fn parse(text: &str) -> Self {
        let place = plumbing::place::Place::parse(text.trim_end());
        Self { file: place.file.to_owned(), line: place.line.unwrap_or(1) }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// How an editor's command line names a line.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    /// `+LINE FILE`
    Plus,
    /// `FILE:LINE`
    Colon,
    /// `--goto FILE:LINE`
    Goto,
    /// `--line LINE FILE`
    Line,
    Unknown,
}

/// The machine on which an editor is looked up.
pub(crate) struct Host<'a> {
    is_windows: bool,
    /// Reads an environment variable.
    variable: &'a dyn Fn(&str) -> Option<String>,
    is_file: &'a dyn Fn(&str) -> bool,
}

impl Host<'_> {
    pub(crate) const THIS: Self = Self {
        is_windows: cfg!(windows),
        variable: &|name| std::env::var(name).ok(),
        is_file: &|path| Path::new(path).is_file(),
    };

    /// Splits a command line into the program and its options.
    fn words(&self, line: &str) -> Option<Vec<String>> {
        // The program's path may have spaces and backslashes without quotes.
        let mut ends = line.match_indices(' ').map(|(end, _)| end).chain([line.len()]).rev();
        let (program, rest) = line.split_at(ends.find(|end| self.program_file(&line[..*end]).is_some()).unwrap_or(0));
        // On Windows, a backslash escapes nothing. It is hidden from `shlex` as a NUL, which no variable contains.
        let rest = if self.is_windows { rest.replace('\\', "\0") } else { rest.to_owned() };
        let others = shlex::split(&rest)?.into_iter().map(|word| word.replace('\0', "\\"));
        Some((!program.is_empty()).then(|| program.to_owned()).into_iter().chain(others).collect())
    }

    /// Returns the file that the program `name` refers to. Only Windows needs a search of the `PATH`.
    fn program_file(&self, name: &str) -> Option<String> {
        if !self.is_windows {
            return (self.is_file)(name).then(|| name.to_owned());
        }
        let paths = if name.contains(['/', '\\']) {
            vec![name.to_owned()]
        } else {
            let folders = (self.variable)("PATH")?.replace('"', "");
            let folders = folders.split(';').filter(|folder| !folder.is_empty());
            folders.map(|folder| format!("{}\\{name}", folder.trim_end_matches('\\'))).collect()
        };
        let has_extension = WINDOWS_EXTENSIONS.iter().any(|extension| name.to_lowercase().ends_with(extension));
        let extensions = if has_extension { &[""][..] } else { &WINDOWS_EXTENSIONS };
        let mut files = paths.iter().flat_map(|path| extensions.iter().map(move |end| format!("{path}{end}")));
        files.find(|file| (self.is_file)(file))
    }
}

/// An editor, with the options that the student has chosen.
pub(crate) struct Editor {
    pub(crate) program: String,
    options: Vec<String>,
    syntax: Syntax,
    /// True if the editor is known to have a window of its own. Any other editor needs the terminal until it exits.
    pub(crate) has_window: bool,
}

impl Editor {
    /// Returns the editor that `VISUAL` or `EDITOR` names, or else VS Code if this is its terminal.
    pub(crate) fn find(host: &Host<'_>) -> Option<Self> {
        let named = ["VISUAL", "EDITOR"].into_iter().filter_map(host.variable).find(|value| !value.trim().is_empty());
        let line = named.or_else(|| ((host.variable)("TERM_PROGRAM")? == "vscode").then(|| "code".to_owned()))?;
        let mut words = host.words(&line).unwrap_or_else(|| vec![line]).into_iter();
        let name = words.next()?;
        let program = host.program_file(&name).unwrap_or(name);
        let stem = Path::new(program.rsplit(['/', '\\']).next()?).file_stem()?.to_string_lossy().to_lowercase();
        // JetBrains' programs for Windows have names such as `idea64.exe`.
        let (syntax, has_window) = habits_of(stem.trim_end_matches("64"));
        // Git needs these options, but `watch` keeps running while the file is open.
        let options = words.filter(|word| !has_window || !["--wait", "-w"].contains(&word.as_str())).collect();
        Some(Self { program, options, syntax, has_window })
    }

    /// Returns the command that opens `place`. `root` is absolute, so that no file is mistaken for an option.
    pub(crate) fn command(&self, root: &Path, place: &Place) -> Command {
        let file = root.join(&place.file);
        let mut with_line = OsString::from(&file);
        with_line.push(format!(":{}", place.line));
        let mut command = Command::new(&self.program);
        command.args(&self.options);
        match self.syntax {
            Syntax::Plus => command.arg(format!("+{}", place.line)).arg(file),
            Syntax::Colon => command.arg(with_line),
            Syntax::Goto => command.arg("--goto").arg(with_line),
            Syntax::Line => command.arg("--line").arg(place.line.to_string()).arg(file),
            Syntax::Unknown => command.arg(file),
        };
        command
    }
}

/// Returns how the editor `name` takes a line, and whether it has a window of its own.
fn habits_of(name: &str) -> (Syntax, bool) {
    match name {
        "vi" | "vim" | "nvim" | "nano" | "pico" | "emacs" | "emacsclient" | "micro" | "kak" => (Syntax::Plus, false),
        "hx" | "helix" => (Syntax::Colon, false),
        "gvim" | "mvim" | "gedit" | "bbedit" => (Syntax::Plus, true),
        "subl" | "zed" | "zeditor" => (Syntax::Colon, true),
        "code" | "code-insiders" | "codium" | "cursor" => (Syntax::Goto, true),
        "rustrover" | "clion" | "idea" | "kate" | "mate" => (Syntax::Line, true),
        _ => (Syntax::Unknown, false),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const WINDOWS_FILES: [&str; 5] = [
        r"C:\VS Code\bin\code", // A shell script, which Windows cannot run.
        r"C:\VS Code\bin\code.cmd",
        r"C:\Program Files\JetBrains\idea64.exe",
        r"C:\Tools\vim.exe",
        r"C:\VS Code\bin\vim.cmd",
    ];

    fn command(environment: &[(&str, &str)]) -> Option<(String, bool)> {
        command_on(false, environment)
    }

    /// Returns the words of the command for a file with a space in its name, and whether the editor has a window.
    fn command_on(is_windows: bool, environment: &[(&str, &str)]) -> Option<(String, bool)> {
        let variable = |name: &str| environment.iter().find(|pair| pair.0 == name).map(|pair| pair.1.to_owned());
        let editor =
            Editor::find(&Host { is_windows, variable: &variable, is_file: &|path| WINDOWS_FILES.contains(&path) })?;
        let command = editor.command(Path::new(""), &Place::parse("a b.rs:7:3"));
        let words = std::iter::once(command.get_program()).chain(command.get_args());
        Some((Vec::from_iter(words.map(|word| word.to_string_lossy())).join("|"), editor.has_window))
    }

    #[test]
    fn each_editor_gets_the_line_in_its_own_syntax() {
        for (editor, expected, has_window) in [
            ("/usr/bin/vim -u NONE", "/usr/bin/vim|-u|NONE|+7|a b.rs", false),
            ("nano -w", "nano|-w|+7|a b.rs", false),
            ("hx", "hx|a b.rs:7", false),
            (r"/opt/my\ tools/hx", "/opt/my tools/hx|a b.rs:7", false),
            ("code --wait", "code|--goto|a b.rs:7", true),
            ("'/Applications/Sublime Text.app/subl' -w", "/Applications/Sublime Text.app/subl|a b.rs:7", true),
            ("rustrover", "rustrover|--line|7|a b.rs", true),
            ("ed", "ed|a b.rs", false),
        ] {
            assert_eq!(command(&[("EDITOR", editor)]), Some((expected.to_owned(), has_window)));
        }
    }

    #[test]
    fn windows_finds_scripts_keeps_backslashes_and_knows_its_program_names() {
        let path = ("PATH", r#"C:\Tools\;;"C:\VS Code\bin""#);
        let code = r"C:\VS Code\bin\code.cmd|--goto|a b.rs:7";
        let idea = r"C:\Program Files\JetBrains\idea64.exe|--line|7|a b.rs";
        for (editor, expected, has_window) in [
            ("code --wait", code, true),
            (r"C:\VS Code\bin\code", code, true),
            (r"'C:\VS Code\bin\code' --wait", code, true),
            (r"C:\Program Files\JetBrains\idea64.exe", idea, true),
            (r"C:\Program Files\JetBrains\idea64.exe --wait", idea, true),
            (r#""C:\Program Files\JetBrains\idea64.exe" --wait"#, idea, true),
            ("RustRover64.exe", "RustRover64.exe|--line|7|a b.rs", true),
            (r"vim -u C:\me\vimrc", r"C:\Tools\vim.exe|-u|C:\me\vimrc|+7|a b.rs", false),
            (r"\\server\bin\hx.exe", r"\\server\bin\hx.exe|a b.rs:7", false),
        ] {
            assert_eq!(command_on(true, &[("EDITOR", editor), path]), Some((expected.to_owned(), has_window)));
        }
        assert_eq!(command_on(true, &[("TERM_PROGRAM", "vscode"), path]), Some((code.to_owned(), true)));
    }

    #[test]
    fn visual_comes_before_editor_and_both_before_the_terminal() {
        let all = [("VISUAL", "emacs"), ("EDITOR", "nano"), ("TERM_PROGRAM", "vscode")];
        for (first, program) in ["emacs", "nano", "code"].into_iter().enumerate() {
            assert!(command(&all[first..]).unwrap().0.starts_with(program));
        }
        assert!(command(&[("VISUAL", " "), ("EDITOR", "nano")]).unwrap().0.starts_with("nano"));
        assert_eq!(command(&[("TERM_PROGRAM", "Apple_Terminal")]), None);
    }

    #[test]
    fn a_place_comes_from_a_report_or_a_tasks_heading() {
        let text = |place: Option<Place>| place.map(|place| place.to_string());
        let report = "error[panic]: x\n  --> raft\\src\\log.rs:12:9\n --> tests/a.rs:1:1";
        assert_eq!(text(Place::marked_in(report)).unwrap(), "raft\\src\\log.rs:12");
        assert_eq!(text(Place::marked_in("error: no place")), None);
        assert_eq!(text(Place::ending("Task 1 in raft/docs/2a.md:13")).unwrap(), "raft/docs/2a.md:13");
        assert_eq!(text(Place::ending("The handout is raft/docs/2a.md.")).unwrap(), "raft/docs/2a.md:1");
    }

    proptest! {
        #[test]
        fn any_file_keeps_its_name_and_line(file in r"(C:)?[a-z /\\.-]{0,20}\.rs", line: usize, column: Option<u32>) {
            let column = column.map_or(String::new(), |column| format!(":{column}"));
            prop_assert_eq!(Place::parse(&format!("{file}:{line}{column}")), Place { file, line });
        }
    }
}
