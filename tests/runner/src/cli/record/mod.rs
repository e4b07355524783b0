//! The record of a sweep: the runs that it is to make, and a line for each run that it has made.
//!
//! The first line lists the runs to make, and a digest of the sources. When a run is over, its line is added, as in
//! `--json` with a little more. So the record of a sweep that was killed is complete up to its last run, and the report
//! card can be made again from it.
//!
//! The records of earlier releases begin with the names of tests, and a digest of the executable. They can be read as
//! well, and so can the output of `--json`, which begins with a run and ends with a summary.

mod runs;
mod shelf;
mod writer;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(super) use self::runs::Runs;
pub(super) use self::shelf::Shelf;
pub(super) use self::writer::Writer;
use crate::report::{Card, Mistakes, RunLine, RunSummary, Verdict};
use crate::run::{FailFast, Mode, SeedRange, parse_strictness};
use grading::check::{Class, Kind};
use grading::suites::Registry;
use grading::watch::Strictness;

/// The version of the format. It rises when an older program would misread what a newer one writes.
const VERSION: u32 = 2;
/// The longest line that is read: the first line of a sweep of failed runs lists each of their seeds.
const LINE_BYTES_MAX: u64 = 64 << 20;

/// The runs that a sweep is to make.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Asked {
    version: u32,
    /// A digest of the program's sources: with other sources, the same seeds make other runs.
    pub(super) sources: String,
    pub(super) mode: Mode,
    #[serde(default)]
    pub(super) strictness: Strictness,
    /// All of them failed in an earlier sweep, and count as failed until they are made again.
    #[serde(default)]
    pub(super) have_failed: bool,
    pub(super) runs: Runs,
}

impl Asked {
    pub(super) fn new(sources: &str, mode: Mode, strictness: Strictness, runs: Runs) -> Self {
        Self { version: VERSION, sources: sources.to_owned(), mode, strictness, have_failed: false, runs }
    }

    /// The contents of a record's first line.
    fn of(path: &Path) -> Option<Self> {
        let mut line = Vec::new();
        BufReader::new(File::open(path).ok()?).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).ok()?;
        serde_json::from_slice(&line).ok()
    }

    /// It is one run, which a user has asked for to examine it.
    fn is_single(&self) -> bool {
        self.runs.len() == 1 && !self.have_failed
    }
}

/// The first line of a record of earlier releases.
#[derive(Deserialize)]
struct Earlier {
    fingerprint: String,
    tests: Vec<String>,
    /// `A..B`, or `graded` if each test had the seeds of a graded run.
    seeds: String,
    mode: Mode,
}

impl Earlier {
    fn asked(self, registry: &Registry) -> Asked {
        let mut runs = Runs::default();
        for test in &self.tests {
            let graded = || SeedRange { first: 0, end: registry.find(test).map_or(0, |test| test.seeds()) };
            runs.add(test, self.seeds.parse().unwrap_or_else(|_| graded()));
        }
        Asked { version: 1, ..Asked::new(&self.fingerprint, self.mode, Strictness::Lenient, runs) }
    }
}

/// The part of a summary that is read: a summary counts runs that are in the file already.
#[derive(Deserialize)]
struct Summary {
    #[serde(rename = "summary")]
    _is_one: bool,
    sources: Option<String>,
    runs: Option<u64>,
    strict: Option<String>,
}

/// Runs that were made, and their totals.
#[derive(Debug, Default)]
pub(super) struct Made {
    pub(super) card: Card,
    pub(super) mistakes: Mistakes,
    pub(super) runs: Runs,
    pub(super) failed: Runs,
    /// How long it took, pauses between parts left out.
    pub(super) wall: Duration,
    /// The time that they have cost for nothing.
    pub(super) patience: FailFast,
    /// How many were found a second time, and not counted again.
    pub(super) repeated: u64,
    /// Runs that passed in one file, and failed in another. They count as failed.
    pub(super) contradicted: Runs,
    /// Runs of which nothing is known yet.
    unknown: BTreeSet<(String, u64)>,
}

impl Made {
    fn add(&mut self, run: &RunSummary, asked: Option<&Asked>, registry: &Registry) {
        let is_real = asked.is_some_and(|asked| asked.mode == Mode::Real);
        // The output of `--json` names its strictness only at its end. Only in a strict run is a warning a failure.
        let own = if run.class() == Some(Class::Warning) { Strictness::Strict } else { Strictness::Lenient };
        let strictness = asked.map_or(own, |asked| asked.strictness);
        // In real time the same seed makes a different run.
        if self.runs.contains(&run.test, run.seed) && !is_real {
            self.repeated += 1;
            if self.compare(run) {
                self.mistakes.add_line(run, strictness, is_real);
            }
            return;
        }
        let seed = SeedRange::only(run.seed);
        self.runs.add(&run.test, seed);
        match run.verdict {
            Verdict::Fail => self.failed.add(&run.test, seed),
            Verdict::Unknown => _ = self.unknown.insert((run.test.clone(), run.seed)),
            Verdict::Pass => {}
        }
        if let Some(test) = registry.find(&run.test) {
            self.patience.learn_of(test.name, run.kind.filter(|_| run.stopped));
        }
        self.card.count(run);
        self.mistakes.add_line(run, strictness, is_real);
    }

    /// When two lines are about the same run, the result does not depend on which was read first. Returns true if this
    /// line counts in place of the other.
    fn compare(&mut self, run: &RunSummary) -> bool {
        let has_failed = self.failed.contains(&run.test, run.seed);
        let was_unknown = run.verdict != Verdict::Unknown && self.unknown.remove(&(run.test.clone(), run.seed));
        let fails = run.verdict == Verdict::Fail;
        if !was_unknown && run.verdict != Verdict::Unknown && fails != has_failed {
            self.contradicted.add(&run.test, SeedRange::only(run.seed));
        }
        let counts = was_unknown || fails && !has_failed;
        if counts {
            self.card.count_again(run, was_unknown);
        }
        if fails {
            self.failed.add(&run.test, SeedRange::only(run.seed));
        }
        counts
    }
}

/// The contents of a file besides its runs.
#[derive(Debug, Default)]
pub(super) struct Found {
    /// The sweep that its runs belong to. `--json` does not print that.
    pub(super) asked: Option<Asked>,
    /// A digest of the sources that its runs were made from.
    pub(super) sources: Option<String>,
    /// Which warnings have ended its runs.
    pub(super) strictness: Strictness,
    /// How many runs it has.
    pub(super) runs: u64,
    /// The number of runs in the summary that `--json` prints at the end.
    pub(super) summed: Option<u64>,
    /// The end of the last line that could be read.
    pub(super) end: u64,
    /// How many lines are damaged, and the number of the first.
    pub(super) damaged: Option<(u64, u64)>,
}

/// Reads a file, and adds its runs to those that are known. A run whose line is damaged counts as not made.
pub(super) fn read(path: &Path, registry: &Registry, made: &mut Made) -> Result<Found, String> {
    let name = path.display();
    let failed = |error: std::io::Error| format!("{name}: {error}");
    let mut lines = BufReader::new(File::open(path).map_err(failed)?);
    let mut found = Found::default();
    let (mut line, mut position, mut swept_us) = (Vec::new(), 0, 0);
    let wall_before = made.card.total().wall;
    for number in 1.. {
        line.clear();
        let length = lines.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line).map_err(failed)?;
        if length == 0 {
            break;
        }
        position += length as u64;
        if let Ok(mut run) = serde_json::from_slice::<RunSummary>(&line) {
            mark_untimed(&mut run.line);
            if run.verdict == Verdict::Fail {
                run.line.kind.get_or_insert(Kind::Harness); // A card with a red run is red.
            }
            found.runs += 1;
            swept_us = swept_us.max(run.swept_us);
            made.add(&run, found.asked.as_ref(), registry);
        } else if let Ok(Summary { sources, runs, strict, .. }) = serde_json::from_slice(&line) {
            found.strictness = parse_strictness(&strict.unwrap_or_default()).unwrap_or(Strictness::Strict);
            found.sources = found.sources.or(sources);
            found.summed = Some(found.summed.unwrap_or(0) + runs.unwrap_or(0));
        } else if let Some(asked) = first_line(&line, registry).map_err(|why| format!("{name}: {why}"))? {
            found.take(asked).map_err(|why| format!("{name}, line {number}: {why}"))?;
        } else if number == 1 {
            return Err(format!("{name} is no record of a sweep, and nothing that `cargo lab run --json` prints"));
        } else {
            // A command that was killed may have left its last line incomplete.
            if line.ends_with(b"\n") && !line.trim_ascii().is_empty() {
                let (count, first) = found.damaged.unwrap_or((0, number));
                found.damaged = Some((count + 1, first));
            }
            continue;
        }
        found.end = position;
    }
    if found.end == 0 {
        return Err(format!("{name} is empty, and has no runs"));
    }
    if found.asked.as_ref().is_none_or(|asked| asked.version < VERSION) {
        made.card.lacks_sights();
    }
    // Without the duration of the sweep, the durations of its runs are used.
    let runs = made.card.total().wall - wall_before;
    made.wall += if swept_us > 0 { Duration::from_micros(swept_us) } else { runs };
    Ok(found)
}

/// Marks a run without times: its process died, or its test was given up before. It is not the shortest that failed.
/// The output of `--json` does not have this mark.
pub(super) fn mark_untimed(run: &mut RunLine) {
    run.died |= run.steps == 0 && run.virtual_us == 0;
}

impl Found {
    /// True if all runs of the sweep were made.
    pub(super) fn is_complete(&self, made: &Made) -> bool {
        self.asked.as_ref().is_some_and(|asked| asked.runs.without(&made.runs).is_empty())
    }

    /// An error says why the runs of one file cannot be combined with those of the other.
    pub(super) fn may_be_joined(&self, other: &Self) -> Result<(), String> {
        let mode = |found: &Self| found.asked.as_ref().map(|asked| asked.mode);
        match (&self.sources, &other.sources) {
            (Some(ours), Some(theirs)) if ours != theirs => {
                Err("are from different sources, where one seed is two different runs: make a card of each".to_owned())
            }
            (Some(_), Some(_)) if mode(self).zip(mode(other)).is_some_and(|(ours, theirs)| ours != theirs) => {
                Err("were not made in the same way: one is of --real or --check-determinism".to_owned())
            }
            (Some(_), Some(_)) if self.strictness != other.strictness => {
                Err("were not made in the same way: they differ in --strict".to_owned())
            }
            (Some(_), Some(_)) => Ok(()),
            _ => Err("can't be joined: one of them doesn't say which sources its runs are from".to_owned()),
        }
    }

    /// Takes in the runs that a sweep is to make. A file may consist of several records, one after the other.
    fn take(&mut self, asked: Asked) -> Result<(), String> {
        (self.sources, self.strictness) = (Some(asked.sources.clone()), asked.strictness);
        self.asked = Some(match self.asked.take() {
            None => asked,
            Some(before)
                if (&before.sources, before.mode, before.strictness)
                    == (&asked.sources, asked.mode, asked.strictness) =>
            {
                Asked { runs: before.runs.and(&asked.runs), ..asked }
            }
            Some(_) => return Err("a sweep begins that is from other sources, or was made in another way".to_owned()),
        });
        Ok(())
    }
}

/// The runs that a sweep is to make, if the line lists them.
fn first_line(line: &[u8], registry: &Registry) -> Result<Option<Asked>, String> {
    #[derive(Deserialize)]
    struct Version {
        version: u32,
        #[serde(rename = "sources")]
        _sources: String,
    }
    match serde_json::from_slice(line) {
        Ok(Version { version, .. }) if version > VERSION => {
            Err("a later release of the labs has written this, and can read it".to_owned())
        }
        Ok(_) => serde_json::from_slice(line).map(Some).map_err(|error| error.to_string()),
        Err(_) => Ok(serde_json::from_slice::<Earlier>(line).ok().map(|earlier| earlier.asked(registry))),
    }
}

/// Prints to standard output. If the reader has closed it, this process ends.
pub fn print(text: &str) {
    let mut out = std::io::stdout().lock();
    if let Err(error) = out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        if error.kind() != ErrorKind::BrokenPipe {
            eprintln!("error: what there is to say cannot be written: {error}");
        }
        std::process::exit(i32::from(super::USAGE));
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The line of a run of `reelection_2a`, as every release has written it.
    fn run(seed: u64, verdict: &str) -> String {
        let kind = if verdict == "fail" { r#""liveness""# } else { "null" };
        format!(
            r#"{{"test":"reelection_2a","part":"2a","seed":"{seed}","verdict":"{verdict}","kind":{kind},"rule":null,"message":null,"virtual_us":1000000,"wall_us":2000,"cpu_us":1000,"steps":1,"rpcs":2,"bytes":3,"hash":"00000000000000ff"}}"#
        )
    }

    fn first_line(sources: &str, seeds: &str) -> String {
        format!(
            r#"{{"version":2,"sources":"{sources}","mode":"simulated","have_failed":false,"runs":{{"reelection_2a":["{seeds}"]}}}}"#
        )
    }

    /// The result of reading a file with these lines.
    fn reading(lines: &[&str]) -> Result<(Found, Made), String> {
        let name = std::thread::current().name().expect("libtest names its threads").replace("::", "-");
        let path = std::env::temp_dir().join(format!("raftlab-{name}-{}", std::process::id()));
        fs::write(&path, lines.concat()).expect("there is room");
        let mut made = Made::default();
        let found = read(&path, &Registry::labs(), &mut made);
        fs::remove_file(&path).expect("it is there");
        Ok((found?, made))
    }

    fn counts(made: &Made) -> (u64, u64, u64) {
        (made.card.total().runs, made.card.total().failed, made.repeated)
    }

    #[test]
    fn records_of_all_releases_are_read() {
        let [one, two] = [run(0, "pass") + "\n", run(1, "fail") + "\n"];
        let now = first_line("5", "0..4") + "\n";
        let earlier = r#"{"fingerprint":"5","tests":["reelection_2a"],"seeds":"0..4","mode":"simulated"}"#;
        let graded = earlier.replace("0..4", "graded");
        for (first, asked) in [(now, 4), (format!("{earlier}\n"), 4), (format!("{graded}\n"), 20)] {
            let (found, made) = reading(&[&first, &one, &two]).expect("it is a record");
            assert_eq!((counts(&made), made.failed.len()), ((2, 1, 0), 1));
            assert_eq!((found.sources.as_deref(), found.is_complete(&made)), (Some("5"), false));
            assert_eq!(found.asked.expect("it says so").runs.without(&made.runs).len(), asked - 2);
            assert_eq!(made.card.worst(), Some(grading::check::Kind::Liveness));
        }
        // The output of `--json`.
        let summary = r#"{"summary":true,"runs":2,"passed":1,"failed":1,"cpu_us":2,"sources":"5"}"#;
        let (found, made) = reading(&[&one, &two, summary]).expect("it is a record");
        assert_eq!((counts(&made), found.sources.as_deref()), ((2, 1, 0), Some("5")));
        assert_eq!(made.wall, Duration::from_millis(4), "that of its runs, since there is no other");
        assert_eq!((found.runs, found.summed), (2, Some(2)));
        assert_eq!(reading(&[&one]).expect("it was cut off").0.summed, None);
    }

    #[test]
    fn damaged_lines_are_runs_that_were_not_made() {
        let [one, two] = [run(0, "pass") + "\n", run(1, "pass") + "\n"];
        let first = first_line("5", "0..4") + "\n";
        let lines = [&first, &one, "{\"test\":\"ree\n", "\0\0\n", "\n", &two];
        let (found, made) = reading(&[&lines[..], &["{\"te"]].concat()).expect("it is a record");
        assert_eq!((counts(&made), found.damaged), ((2, 0, 0), Some((2, 3))));
        assert_eq!(found.end as usize, lines.concat().len(), "half a line goes");
        // The same run twice is one run.
        assert_eq!(counts(&reading(&[&first, &one, &two, &one]).expect("a record").1), (2, 0, 1));
    }

    /// The order of the two lines does not matter.
    #[test]
    fn a_run_that_failed_somewhere_has_failed() {
        let first = first_line("5", "0..4") + "\n";
        let [passed, failed, unknown] = ["pass", "fail", "unknown"].map(|verdict| run(0, verdict) + "\n");
        let rows = [
            ([&passed, &failed], (1, 0, 1)),
            ([&unknown, &failed], (1, 0, 0)),
            ([&unknown, &passed], (0, 0, 0)),
            ([&passed, &passed], (0, 0, 0)),
        ];
        for ([one, other], expected) in rows {
            for lines in [[&first, one, other], [&first, other, one]] {
                let (_, made) = reading(&lines.map(String::as_str)).expect("it is a record");
                let total = made.card.total();
                assert_eq!((total.failed, total.unknown, made.contradicted.len()), expected, "{lines:?}");
                assert_eq!((total.runs, made.failed.len()), (1, expected.0));
                assert_eq!(made.card.worst().is_some(), expected.0 > 0);
            }
        }
        let (_, made) = reading(&[&first, &passed, &failed, &passed].map(|line| &**line)).expect("it is a record");
        assert_eq!((made.repeated, made.contradicted.len()), (2, 1), "it is one run");
        let (_, made) = reading(&[&first, &failed.replace("\"liveness\"", "null")]).expect("it is a record");
        assert_eq!(made.card.worst(), Some(Kind::Harness));
    }

    /// If a test was given up, no user can examine the seeds that were not tried.
    #[test]
    fn a_run_that_was_not_made_is_not_the_shortest() {
        let failed = run(0, "fail") + "\n";
        let untried = run(1, "fail").replace("\"steps\":1", "\"steps\":0").replace("1000000", "0") + "\n";
        let card =
            |lines: &[&str]| reading(lines).expect("it is a record").1.card.render(&Registry::labs(), Duration::ZERO);
        let both = card(&[&failed, &untried]);
        assert!(both.contains("2 of 2 seeds failed; the shortest is --seed 0, 1.000s"), "{both}");
        let neither = card(&[&untried, &untried.replace("\"seed\":\"1\"", "\"seed\":\"2\"")]);
        assert!(neither.contains("0/2") && !neither.contains("shortest"), "{neither}");
    }

    #[test]
    fn what_is_no_record_is_refused() {
        let first = first_line("5", "0..4") + "\n";
        let rows = [
            (vec![""], "has no runs"),
            (vec!["once upon a time\n"], "is no record of a sweep"),
            (vec![r#"{"version":3,"sources":"5","new":1}"#], "a later release"),
            (
                vec![&first, &first, r#"{"version":2,"sources":"6","mode":"simulated","runs":{}}"#],
                "line 3: a sweep begins",
            ),
        ];
        for (lines, why) in rows {
            let error = reading(&lines).expect_err(why);
            assert!(error.contains(why), "{why}: {error}");
        }
    }
}
