//! One run, as a command line names it: a test with a seed, a `.run` file, or a record.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use clap::Args;
use labsim::record::Record;
use labsim::shrink::RunFile;

use super::flags::StrictFlag;
use super::select::{only, select};
use crate::run::sources::digest;
use crate::run::{Job, Limits, Pool, Run, Saved, Setting, parse_seed, parse_strictness};
use grading::suites::{LabTest, Registry};
use grading::watch::Strictness;
use story::events::read_ndjson;

/// The arguments that name a run.
#[derive(Args)]
pub(super) struct Named {
    /// The test, a .run file, or a file that --ndjson has written
    #[arg(value_name = "TEST or FILE")]
    pub(super) what: String,
    /// Its seed, decimal or 0x; a file has it
    #[arg(long, value_parser = parse_seed, allow_negative_numbers = true)]
    pub(super) seed: Option<u64>,
    /// Of an adversary's scenarios this one alone; a file has it
    #[arg(long, value_name = "NUMBER", allow_negative_numbers = true)]
    pub(super) only: Option<u64>,
    #[command(flatten)]
    pub(super) strict: StrictFlag,
}

/// A run that can be made.
pub(super) struct Chosen {
    pub(super) job: Job,
    pub(super) saved: Option<Saved>,
    pub(super) strictness: Strictness,
}

impl Named {
    /// True if it names a record, and nothing else.
    pub(super) fn is_record(&self) -> bool {
        let path = Path::new(&self.what);
        self.seed.is_none() && self.only.is_none() && path.is_file() && !RunFile::is_at(path)
    }

    pub(super) fn choose(&self, registry: &Registry) -> Result<Chosen, String> {
        let (path, shown) = (Path::new(&self.what), &self.what);
        let is_run = RunFile::is_at(path);
        if !path.is_file() && !is_run {
            let test = one(registry, &self.what, self.only)?;
            let seed = self.seed.ok_or("which run? say --seed S, as the report of a failure does")?;
            return Ok(Chosen { job: Job { test, seed }, saved: None, strictness: self.strict.strictness()? });
        }
        if self.seed.is_some() || self.only.is_some() {
            let what = if is_run { "run" } else { "record" };
            return Err(format!("{shown} is a {what}, which has its seed and scenario: leave --seed and --only out"));
        }
        if is_run {
            let saved = Saved::read(shown)?;
            return Ok(Chosen { job: saved.job(registry)?, saved: Some(saved), strictness: self.strict.strictness()? });
        }
        let mut first = String::new();
        let read = File::open(path).and_then(|file| BufReader::new(file).read_line(&mut first));
        read.map_err(|error| format!("{shown} cannot be read: {error}"))?;
        let recorded = read_ndjson(first.as_bytes()).map_err(|error| format!("{shown}, {error}"))?;
        let text = |name: &str| recorded.header.get(name).and_then(|value| value.as_str()).unwrap_or_default();
        if text("fingerprint") != digest() {
            eprintln!("note: {shown} was recorded by another build, in which this seed meant another run");
        }
        let seed = text("seed").parse().map_err(|_| format!("{shown}, line 1: no seed"))?;
        let file = Some(text("run")).filter(|run| !run.is_empty()).map(str::parse).transpose();
        let file = file.map_err(|error| format!("{shown}, line 1: in its `run`, {error}"))?;
        let saved = file.map(|file| Saved { path: shown.clone(), file });
        let recorded = parse_strictness(text("strict")).map_err(|error| format!("{shown}, line 1: {error}"))?;
        let strictness = self.strict.or_recorded(recorded)?;
        Ok(Chosen { job: Job { test: one(registry, text("test"), None)?, seed }, saved, strictness })
    }
}

impl Chosen {
    /// The run, with its record; without one if it did not end by itself. A run that ends its process loses its record,
    /// and one that hangs has none. So it is first made in a process of its own, and here only if it finished there.
    pub(super) fn recorded(&self) -> (Run, Option<Record>) {
        let Self { job, strictness, .. } = *self;
        let alone = match &self.saved {
            Some(saved) => Pool::new(&Setting::of(1)).replay(job, strictness, saved),
            None => Run::alone(job, strictness, Limits::default(), None),
        };
        match alone {
            Some(run) if !run.has_record() => (run, None),
            alone => {
                let (mut run, record) = self
                    .saved
                    .as_ref()
                    .map_or_else(|| Run::recorded(job, strictness), |saved| saved.replay(job.test, strictness));
                run.page = alone.and_then(|alone| alone.result.page);
                (run, Some(record))
            }
        }
    }
}

/// The one test that `word` names, or one scenario of it.
fn one(registry: &Registry, word: &str, scenario: Option<u64>) -> Result<&'static LabTest, String> {
    let tests = select(registry, &[word.to_owned()])?;
    if tests.len() > 1 {
        let names: Vec<&str> = tests.iter().map(|test| test.name).collect();
        return Err(format!("`{word}` may be any of {}; say which", names.join(", ")));
    }
    Ok(only(tests, scenario)?[0])
}
