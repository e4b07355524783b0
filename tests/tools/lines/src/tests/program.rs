//! Compiles a program with probes, and asks questions about its runs.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use plumbing::build_output::{Artifact, build_options};
use plumbing::listing_request::{ChosenTurn, Identity, Moment, Question, Relevance, Repetition, Request};
use probed::protocol::Search;
use story as _; // Only the compiled programs use it.
use tempfile::TempDir;

use crate::replay::{Replay, Replays};
use crate::source::{Source, Sources};

const LIBRARIES: [&str; 6] = ["labsim", "labrpc", "plumbing", "probed", "serde_json", "story"];

/// The program with the runs that most tests ask about.
pub(super) static SAMPLE: LazyLock<Program> = LazyLock::new(|| {
    let text = concat!(
        include_str!("programs/sample.rs"),
        include_str!("programs/writes.rs"),
        include_str!("programs/messages.rs"),
        include_str!("programs/rows.rs"),
        include_str!("programs/probes.rs"),
    );
    Program::new("sample", text)
});

pub(super) struct Program {
    pub(super) sources: Sources,
    executable: PathBuf,
}

/// One run of a program.
pub(super) struct Run<'p> {
    program: &'p Program,
    pub(super) request: Request,
    _folder: TempDir,
}

/// What a question has printed.
pub(super) struct Answer(pub(super) String);

impl Program {
    /// Compiles `text`, whose function `run` gets the name of a run. Every probe must compile.
    pub(super) fn new(name: &str, text: &str) -> Self {
        let source = Source::new(0, "sample/src/sample.rs", text).unwrap();
        let tests = std::env::current_exe().unwrap();
        let folder = tests.with_file_name(format!("lines-{name}"));
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("sample.rs"), source.probed().text).unwrap();
        fs::write(folder.join("main.rs"), include_str!("programs/main.rs")).unwrap();

        let executable = folder.join("sample").with_extension(std::env::consts::EXE_EXTENSION);
        let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
        rustc.current_dir(&folder).args(["main.rs", "--crate-name=sample", "--edition=2024", "--cap-lints=allow"]);
        let output = rustc.args(["-Cstrip=debuginfo", "-o"]).arg(&executable).args(libraries(&tests)).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Self { sources: Sources(vec![source]), executable }
    }

    pub(super) fn run(&self, name: &str) -> Run<'_> {
        let output = Command::new(&self.executable).arg(name).output().unwrap();
        let mut run = self.run_without_record(name);
        (run.request.inputs, run.request.run.checkpoints) = serde_json::from_slice(&output.stdout).unwrap();
        run
    }

    pub(super) fn run_without_record(&self, name: &str) -> Run<'_> {
        let folder = TempDir::new().unwrap();
        let request = Request {
            folder: folder.path().to_owned(),
            run: Repetition { arguments: vec![name.to_owned()], ..Repetition::default() },
            command: "why".to_owned(),
            ..Request::default()
        };
        Run { program: self, request, _folder: folder }
    }

    /// Returns the identity with which the watchdog ends a run that hangs.
    pub(super) fn identity_of_hang(&self, name: &str) -> Identity {
        serde_json::from_slice(&Command::new(&self.executable).args([name, "hangs"]).output().unwrap().stdout).unwrap()
    }

    /// Returns the place of the only line that contains `code`.
    #[track_caller]
    pub(super) fn place(&self, code: &str) -> String {
        let lines = (1..).zip(self.sources.0[0].text.lines()).filter(|(_, line)| line.contains(code));
        let [(number, _)] = Vec::from_iter(lines)[..] else { panic!("`{code}` must be on exactly one line") };
        format!("{}:{number}", self.sources.0[0].path)
    }
}

/// Returns the options with which `rustc` finds the libraries that cargo has built for the program `tests`.
fn libraries(tests: &Path) -> Vec<OsString> {
    let mut cargo = plumbing::cargo::command();
    cargo.args(["build", "--message-format=json", "--package=workspace-features", "--lib"]);
    cargo.args(["labrpc", "probed", "story"].map(|name| format!("--package={name}")));
    let output = cargo.args(build_options(tests).unwrap()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let mut options = BTreeSet::new();
    for line in output.stdout.split(|byte| *byte == b'\n') {
        let Ok(artifact) = serde_json::from_slice::<Artifact>(line) else { continue };
        for file in artifact.libraries() {
            options.insert(format!("-Ldependency={}", file.parent().unwrap().display()));
            if LIBRARIES.contains(&&*artifact.target.name) && file.extension().unwrap() == "rlib" {
                options.insert(format!("--extern={}={}", artifact.target.name, file.display()));
            }
        }
    }
    options.into_iter().map(OsString::from).collect()
}

impl Run<'_> {
    pub(super) fn replays(&self) -> Replays<'_> {
        let Program { sources, executable } = self.program;
        Replays::of_program(&self.request, sources, executable.clone(), &|_| Some("sample".to_owned()))
    }

    pub(super) fn try_ask(&mut self, question: Question) -> Result<Answer, String> {
        self.request.question = question;
        let text = crate::text(&self.request, &self.program.sources, &mut self.replays())?;
        println!("{text}");
        assert!(text.lines().all(|line| line.chars().count() <= 120), "a line is too wide");
        Ok(Answer(text))
    }

    #[track_caller]
    pub(super) fn ask(&mut self, question: Question) -> Answer {
        self.try_ask(question).unwrap()
    }

    /// Lists the executions of the line with `code`.
    #[track_caller]
    pub(super) fn line(&mut self, code: &str) -> Answer {
        self.ask(Question::Line(self.program.place(code), None))
    }

    /// Lists the turn of the last execution of the line with `code`.
    #[track_caller]
    pub(super) fn at(&mut self, code: &str) -> Answer {
        let last = self.line(code);
        self.further(&last)
    }

    /// Runs the command with which `answer` ends.
    #[track_caller]
    pub(super) fn further(&mut self, answer: &Answer) -> Answer {
        self.ask(Question::At(answer.position()))
    }

    /// Chooses the turn of the last execution of the line with `code`.
    #[track_caller]
    pub(super) fn turn_of(&mut self, code: &str, relevance: Relevance) -> ChosenTurn {
        let search = Search::Hit(self.line(code).position());
        let turn = self.replays().record(&BTreeSet::new(), search).unwrap().found[0];
        ChosenTurn { moment: Moment { turn, event: u64::MAX }, relevance }
    }
}

impl Answer {
    /// Returns the number in the command with which the text ends.
    #[track_caller]
    fn position(&self) -> u64 {
        self.0.trim_end().rsplit_once("To follow one of them: why --at ").unwrap().1.parse().unwrap()
    }

    /// Checks that the text contains all `parts`, in this order. A line break counts as one space.
    #[track_caller]
    pub(super) fn has(self, parts: &[&str]) -> Self {
        let text = Vec::from_iter(self.0.split_whitespace()).join(" ");
        parts
            .iter()
            .fold(&*text, |rest, part| rest.split_once(part).unwrap_or_else(|| panic!("`{part}` is missing")).1);
        self
    }

    #[track_caller]
    pub(super) fn lacks(self, part: &str) -> Self {
        assert!(!self.0.contains(part), "the text has `{part}`");
        self
    }

    /// Checks that the value `subject` has a row that names the line with `code`, and returns the question that follows it.
    #[track_caller]
    pub(super) fn row(&self, subject: &str, code: &str) -> Question {
        let (_, row) =
            self.0.rsplit_once(&format!("\n  {subject}")).unwrap_or_else(|| panic!("`{subject}` has no row"));
        let [number, _, _, place] = Vec::from_iter(row.split_whitespace().take(4))[..] else { panic!("{row}") };
        assert!(SAMPLE.place(code).ends_with(&format!("/{place}")), "`{subject}` comes from {place}");
        Question::At(number.trim_start_matches('#').parse().unwrap())
    }

    /// Checks that the only line with a mark contains `code`.
    #[track_caller]
    pub(super) fn marks(self, code: &str) -> Self {
        let marked = Vec::from_iter(self.0.lines().filter(|line| line.starts_with('>')));
        std::assert_matches!(marked[..], [line] if line.contains(code), "the mark is on {marked:?}");
        self
    }
}
