//! Builds and runs the program with probes. If the probes change the run, it tries again with fewer of them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use plumbing::listing_request::{Request, Turn};
use probed::protocol::{Detail, Ending, FOLDER_VARIABLE, Plan, Recording, Search, TypeDefinition};

use crate::copy::Dropped;
use crate::probe::Probe;
use crate::progress::Progress;
use crate::source::{Source, Sources};
use crate::{compilation, note};

/// The most lines of the program's error output that are quoted.
const ERROR_LINES_MAX: usize = 3;

/// Repeats a run.
pub(crate) trait Replay {
    /// Returns what the probes report about `turns` and `search`, in a run that is the same as the ordinary one. The
    /// run may stop once the turns in `until` are over.
    fn record_until(
        &mut self,
        turns: &BTreeSet<Turn>,
        search: Search,
        until: Option<BTreeSet<Turn>>,
    ) -> Result<Recording, String>;

    /// Like [`record_until`](Self::record_until), for the whole run.
    fn record(&mut self, turns: &BTreeSet<Turn>, search: Search) -> Result<Recording, String> {
        self.record_until(turns, search, None)
    }
}

pub(crate) struct Replays<'r> {
    request: &'r Request,
    sources: Sources,
    program: PathBuf,
    pub(crate) plan: Plan,
}

/// Why a replay is of no use.
pub(crate) enum Mismatch {
    Differs,
    /// It has reached a limit that the ordinary run stays within. The text says which.
    Limit(String),
    /// Its process has failed. The text says how.
    Crash(String),
}

impl<'r> Replays<'r> {
    /// Builds the program. Probes that do not compile are dropped from `sources`.
    pub(crate) fn build(request: &'r Request, sources: &mut Sources) -> Result<Self, String> {
        let dropped = Dropped::restore(request, sources);
        let program = compilation::build(request, sources);
        if request.run.own_test.is_some() {
            compilation::restore_lab(request);
        }
        let program = program?;
        dropped.store(sources);
        note_dropped(sources);
        let crate_of = |source: &Source| compilation::package_name(&request.root.join(source.crate_folder()?)).ok();
        Ok(Self::of_program(request, sources, program, &crate_of))
    }

    /// `program` is built from `sources`, and `crate_of` returns the name of a file's package.
    pub(crate) fn of_program(
        request: &'r Request,
        sources: &Sources,
        program: PathBuf,
        crate_of: &dyn Fn(&Source) -> Option<String>,
    ) -> Self {
        let mut types = Vec::new();
        for source in sources.0.iter().filter(|source| !source.types.is_empty()) {
            let owner = crate_of(source).unwrap_or_default().replace('-', "_");
            types.extend(source.types.iter().map(|it| TypeDefinition { owner: owner.clone(), ..it.clone() }));
        }
        let plan = Plan {
            run: request.run.clone(),
            probes: sources.0.iter().map(|source| source.probes.iter().map(Probe::meaning).collect()).collect(),
            types,
            turns: BTreeSet::new(),
            until: None,
            search: Search::Nothing,
            detail: Detail::All,
        };
        Self { request, sources: sources.clone(), program, plan }
    }

    pub(crate) fn run(&self) -> Result<Result<Recording, Mismatch>, String> {
        let Request { folder, run, .. } = self.request;
        self.plan.store(folder)?;
        let _progress = Progress::begin("repeating the run with probes");
        let output = command(&self.program, folder).args(run.own_test.iter().flat_map(|test| &test.arguments)).output();
        let output = output.map_err(|error| format!("cannot start {}: {error}", self.program.display()))?;
        Ok(match Recording::take(folder) {
            Ok(Recording { ending: Ending::Unfinished(limit), .. }) => Err(Mismatch::Limit(limit)),
            Ok(recording) if recording.ending != Ending::Differs && !recording.is_disturbed => Ok(recording),
            Ok(_) => Err(Mismatch::Differs),
            Err(_) => {
                let errors = String::from_utf8_lossy(&output.stderr);
                let lines = Vec::from_iter(errors.lines());
                let end = lines[lines.len().saturating_sub(ERROR_LINES_MAX)..].iter().map(|line| format!("\n  {line}"));
                Err(Mismatch::Crash(format!("({}){}", output.status, String::from_iter(end))))
            }
        })
    }
}

impl Replay for Replays<'_> {
    fn record_until(
        &mut self,
        turns: &BTreeSet<Turn>,
        search: Search,
        until: Option<BTreeSet<Turn>>,
    ) -> Result<Recording, String> {
        self.plan.until = until;
        self.plan.turns.clone_from(turns);
        self.plan.search = search;
        let mut latest = None;
        loop {
            let mismatch = match self.run()? {
                Ok(recording) => {
                    latest.iter().for_each(|mismatch| note_detail(mismatch, self.plan.detail));
                    return Ok(recording);
                }
                Err(mismatch) => mismatch,
            };
            self.plan.detail = match self.plan.detail {
                Detail::All => Detail::Plain,
                Detail::Plain => {
                    for Source { probes, dropped, .. } in &mut self.sources.0 {
                        dropped.extend((0..probes.len()).filter(|index| probes[*index].kind.has_values()));
                    }
                    self.program = compilation::build(self.request, &mut self.sources)?;
                    Detail::Nothing
                }
                Detail::Nothing => return Err(mismatch.error()),
            };
            latest = Some(mismatch);
        }
    }
}

impl Mismatch {
    pub(crate) fn error(&self) -> String {
        match self {
            Self::Differs => {
                "with probes, this run differs from the ordinary one; check that it depends only on its seed \
                              with `cargo lab run TEST --check-determinism`, or use `cargo lab debug` instead"
                    .to_owned()
            }
            Self::Limit(limit) => format!(
                "probes make your code slower and its stack frames larger, so this run exceeds a limit; use `cargo lab \
                 debug` instead\n  {limit}"
            ),
            Self::Crash(ending) => format!("the program with probes has failed {ending}"),
        }
    }
}

fn command(program: &Path, folder: &Path) -> Command {
    // As for `lab`'s workers, `LAB_EMULATOR` runs a program that was built for another system.
    let emulator = std::env::var_os("LAB_EMULATOR").filter(|emulator| !emulator.is_empty());
    let mut command = Command::new(emulator.as_deref().unwrap_or(program.as_os_str()));
    command.args(emulator.map(|_| program)).env(FOLDER_VARIABLE, folder).stdin(Stdio::null()).stdout(Stdio::null());
    command
}

/// Says that a replay with more than this `detail` has ended in `mismatch`.
fn note_detail(mismatch: &Mismatch, detail: Detail) {
    let (culprit, rest) = match detail {
        Detail::Nothing => ("reading the values", "only the lines are shown"),
        _ => ("formatting a value with `Debug`", "only integers and booleans are shown"),
    };
    let effect = match mismatch {
        Mismatch::Differs => "changes this run",
        Mismatch::Limit(_) => "makes this run exceed a limit",
        Mismatch::Crash(_) => "makes the program with probes fail",
    };
    note(&format!("note: {culprit} {effect}, so {rest}"));
}

fn note_dropped(sources: &Sources) {
    let all: usize = sources.0.iter().map(|source| source.probes.len()).sum();
    let dropped =
        Vec::from_iter(sources.0.iter().flat_map(|source| source.dropped.iter().map(move |index| (source, index))));
    if let Some((source, index)) = dropped.first() {
        let (count, place) = (dropped.len(), format!("{}:{}", source.path, source.probes[**index].line));
        note(&format!(
            "note: the compiler rejects {count} of {all} probes, so a few lines such as {place} lack their values"
        ));
    }
}
