//! Produces the report for a planted bug, compares it with a stored snapshot, and provides assertions on its contents.
//!
//! A changed snapshot can be accepted carelessly, so each test also asserts the key facts that its report must state.

use std::fs;

use course::catalog;
use similar::TextDiff;

use crate::masking::masked;
use crate::workspace::{Workspace, own_folder};

pub(crate) struct Report {
    workspace: Workspace,
    /// The file name of the snapshot, without its extension.
    name: String,
    /// The warning that precedes the error, or an empty string. The snapshot does not contain it.
    leading_warning: String,
    text: String,
    /// `text` with its whitespace collapsed to single spaces.
    pub(crate) words: String,
}

impl Report {
    /// Returns the report of `lab run ARGUMENTS` with these `switches`. Panics if the record contradicts the story.
    pub(crate) fn of(switches: &str, arguments: &str) -> Self {
        let report = Self::of_long_run(switches, arguments);
        let false_lines = catalog::false_story_lines(&report.text, |arguments| Ok(report.stdout(arguments))).unwrap();
        assert!(false_lines.is_empty(), "the record contradicts {false_lines:?}");
        report
    }

    /// Like [`of`](Self::of), but does not read the record, which may have hundreds of thousands of events.
    ///
    /// Unless the `arguments` contain `--no-shrink`, this replays the shrunk run from the folder `runs`, so that a change
    /// to the shrinker changes no snapshot. If that file is missing, it is created.
    pub(crate) fn of_long_run(switches: &str, arguments: &str) -> Self {
        let without_folder = arguments.rsplit('/').next().unwrap_or(arguments);
        let name = format!("{switches} {without_folder}").replace(" --", " ").replace([' ', ',', '='], ".");
        let mut report = Self {
            workspace: Workspace::with(switches),
            name,
            leading_warning: String::new(),
            text: String::new(),
            words: String::new(),
        };
        let arguments = if arguments.contains("--no-shrink") { arguments } else { &report.saved_run(arguments) };
        let output = report.stdout(&format!("run {arguments}"));
        println!("{output}");

        let start = output.find("error[").expect("the run fails");
        let warning = output[..start].rfind("warning[").unwrap_or(start);
        report.leading_warning = output[warning..start].to_owned();
        report.text = output[start..].replace(catalog::COPY_MARK, "");
        report.words = Vec::from_iter(report.text.split_whitespace()).join(" ");
        report
    }

    /// Returns `lab run` arguments that replay the stored shrunk run, or `arguments` unchanged if it cannot be shrunk.
    fn saved_run(&self, arguments: &str) -> String {
        let stored = own_folder().join(format!("runs/{}.run", self.name));
        if !stored.exists() {
            let output = self.stdout(&format!("run {arguments} --search-steps 0"));
            let Some(file) = output.split_whitespace().rfind(|word| word.ends_with(".run")) else {
                return arguments.to_owned();
            };
            fs::copy(self.workspace.folder().join(file), &stored).unwrap();
        }
        let file = format!("{}/saved.run", self.output_folder());
        starter::write_over(&[(file.clone().into(), fs::read(stored).unwrap())].into(), &self.workspace.folder())
            .unwrap();
        let strictness = arguments.split(' ').filter(|word| word.starts_with("--strict"));
        Vec::from_iter([file.as_str()].into_iter().chain(strictness)).join(" ")
    }

    /// Returns the folder for this report's files, relative to the workspace. Tests that run in parallel each need one.
    fn output_folder(&self) -> String {
        format!("target/{}", self.name)
    }

    fn stdout(&self, arguments: &str) -> String {
        let mut lab = self.workspace.command();
        let output = lab.env("CARGO_TARGET_DIR", self.output_folder()).args(arguments.split(' ')).output().unwrap();
        String::from_utf8(output.stdout).unwrap().replace(&format!("{}/", self.workspace.folder().display()), "")
    }

    #[track_caller]
    pub(crate) fn says(self, words: &str) -> Self {
        assert!(self.words.contains(words), "the report lacks `{words}`");
        self
    }

    #[track_caller]
    pub(crate) fn omits(self, words: &str) -> Self {
        assert!(!self.words.contains(words), "the report contains `{words}`");
        self
    }

    #[track_caller]
    pub(crate) fn has_no_mark(self) -> Self {
        self.omits("--> ")
    }

    /// Checks that the marked line contains `code`.
    #[track_caller]
    pub(crate) fn marks(self, code: &str) -> Self {
        self.marks_in("", code)
    }

    /// Checks that the marked line contains `code`, and is in the named function.
    #[track_caller]
    pub(crate) fn marks_in(self, function: &str, code: &str) -> Self {
        self.locates("-->", function, code)
    }

    /// Checks that the first location after `words` is a line with `code`, in the named function.
    #[track_caller]
    pub(crate) fn locates(self, words: &str, function: &str, code: &str) -> Self {
        let (file, line) = self.place_after(words);
        let source = fs::read_to_string(self.workspace.folder().join(file)).unwrap();
        let lines = Vec::from_iter(source.lines().take(line));
        let (_, signature) = lines.iter().rev().find_map(|line| line.split_once("fn ")).unwrap();
        assert!(signature.starts_with(function) && lines[line - 1].contains(code), "{file}:{line} is in {signature}");
        self
    }

    /// Checks that no line of the story has the location of the marked line.
    #[track_caller]
    pub(crate) fn keeps_mark_out_of_story(self) -> Self {
        let (file, line) = self.place_after("-->");
        let place = format!("({file}:{line})");
        self.omits(&place)
    }

    /// Checks that the report begins with the warning that has this code.
    #[track_caller]
    pub(crate) fn begins_with_warning(self, code: &str) -> Self {
        assert!(self.leading_warning.starts_with(&format!("warning[{code}]")), "no such warning precedes the error");
        self
    }

    /// Checks that the error, up to its `= run:` line, has fewer than `lines` lines.
    #[track_caller]
    pub(crate) fn fits_in(self, lines: usize) -> Self {
        let (_, error) = self.text.split_once("error[").unwrap();
        let (error, _) = error.split_once("= run:").expect("the report is complete");
        assert!(error.lines().count() < lines);
        self
    }

    /// Checks that gdb stops at the marked line, at the time of the story line that begins with `words`.
    pub(crate) fn stops_in_gdb_at(self, words: &str) {
        let (_, command) = self.words.split_once("= again: cargo lab run ").expect("the report is complete");
        let run = Vec::from_iter(command.split(' ').take(1));
        let session = self.workspace.debug("gdb", &run, &["lab bt"]);
        let time = self.words.split_once(words).unwrap().0.split_whitespace().next_back().unwrap();
        assert!(session.lines().find_map(|line| line.strip_prefix("at ")).unwrap().starts_with(time));

        let (file, line) = self.place_after("-->");
        // For a critical section, gdb stops on the line after the one that takes the lock.
        let line = line + usize::from(words.ends_with("takes the lock"));
        assert!(session.lines().find(|line| line.contains('#')).unwrap().contains(&format!("{file}:{line}")));
    }

    /// Returns the file and the line of the first location after `words`.
    #[track_caller]
    fn place_after(&self, words: &str) -> (&str, usize) {
        let (_, rest) = self.words.split_once(words).unwrap_or_else(|| panic!("the report lacks `{words}`"));
        let mut parts = rest.split([' ', '(', ')']).find(|word| word.contains(".rs:")).unwrap().split(':');
        (parts.next().unwrap(), parts.next().unwrap().parse().unwrap())
    }
}

/// Compares the report with its snapshot. This happens on drop, so a report that fails an assertion is never stored.
impl Drop for Report {
    fn drop(&mut self) {
        if std::thread::panicking() {
            return;
        }
        let path = own_folder().join(format!("snapshots/{}.txt", self.name));
        let report = masked(&self.text.replace(&self.output_folder(), "target")) + "\n";
        if std::env::var_os("LAB_UPDATE").is_some_and(|value| value == "1") {
            return fs::write(path, report).unwrap();
        }
        let stored = fs::read_to_string(&path).unwrap_or_default().replace("\r\n", "\n");
        assert!(
            stored == report,
            "the report differs from {}; if the change is intended, run the test with LAB_UPDATE=1\n{}",
            path.display(),
            TextDiff::from_lines(&stored, &report).unified_diff()
        );
    }
}
