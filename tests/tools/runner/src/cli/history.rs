//! Implements `lab history`, which checks whether a recorded history of client operations is linearizable.
//!
//! The `history-reader` crate parses the input, and the `linear` crate performs the check.

mod input;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use plumbing::output_file::OutputFile;
use serde::Serialize;

use super::{outputs, processors};
use crate::report;
use crate::run::sources::quoted;
use crate::units::micros;
use linear::{self, Clock, Limits, Model, Verdict};

/// The memory limit, in bytes, for the states that the linearizability search has visited.
const MEMORY: usize = 2 << 30;

/// Check whether recorded client histories are linearizable.
///
/// Reads histories from Jepsen, Knossos and Maelstrom (history.edn, history.txt, jepsen.log), and
/// event files from `cargo lab replay --ndjson`. Exits with 0 if all histories are
/// linearizable, 1 if one is not, 3 if a check was inconclusive, or 2 if a file could not be
/// read. tests/docs/histories.md describes the formats.
#[derive(Args)]
pub(super) struct History {
    /// The history files to check. Reads standard input if FILE is - or omitted
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The kind of object that the clients used
    #[arg(long, value_parser = model())]
    model: Model,
    /// The initial value of each register (nil by default) or, for the kv model, of each key
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    initial: Option<String>,
    /// Treat pairs as plain values of a single object. By default, if every value in a history is a pair, the pairs are
    /// read as [key value]
    #[arg(long)]
    no_keys: bool,
    /// Print one JSON object per line: file, verdict, operations, keys, wall_us, states, message
    #[arg(long)]
    json: bool,
    /// Stop checking a file after this many seconds and report its verdict as unknown
    #[arg(long, value_name = "SECONDS", default_value = "60", value_parser = seconds)]
    deadline: Duration,
    /// Check the whole history at once instead of key by key. This is slower and gives the same verdict
    #[arg(long)]
    whole: bool,
    /// Write an HTML visualization of the history to this file
    #[arg(long, value_name = "PAGE")]
    html: Option<PathBuf>,
    /// Open an HTML visualization of the history in a browser. It is saved in target/lab unless you pass --html
    #[arg(long)]
    open: bool,
}

/// The choices for `--model`. Each row holds the model, its command-line name, the noun that messages use for its
/// object, and its help text.
const MODELS: [(Model, &str, &str, &str); 3] = [
    (Model::Register, "register", "a register", "A single value, or one per key: read, write, cas"),
    (Model::KeyValue, "kv", "keys", "A map from keys to strings: get, put, append"),
    (Model::Mutex, "mutex", "a mutex", "A single lock, or one per key: acquire, release"),
];

fn model() -> impl TypedValueParser<Value = Model> {
    let names = PossibleValuesParser::new(MODELS.map(|(_, name, _, help)| PossibleValue::new(name).help(help)));
    names.map(|word| MODELS.iter().find(|(_, name, ..)| *name == word).expect("clap has checked it").0)
}

fn seconds(word: &str) -> Result<Duration, String> {
    let seconds = word.parse::<f64>().ok().filter(|seconds| *seconds > 0.0 && *seconds <= 1e6);
    seconds
        .map(Duration::from_secs_f64)
        .ok_or_else(|| "expected a number of seconds greater than 0 and at most 1000000".to_owned())
}

#[derive(Serialize)]
struct Line<'a> {
    file: &'a str,
    verdict: &'a str,
    operations: usize,
    keys: usize,
    wall_us: u64,
    states: u64,
    message: Option<&'a str>,
}

/// The exit code if all histories are linearizable.
const LINEARIZABLE: u8 = 0;
const BROKEN: u8 = 1;
const UNKNOWN: u8 = 3;

impl History {
    pub(super) fn execute(mut self) -> Result<ExitCode, String> {
        if self.files.is_empty() {
            if !input::is_piped() {
                return Err("no history to check; pass a FILE or pipe a history to standard input".to_owned());
            }
            self.files.push("-".into());
        }
        if self.files.len() > 1 && (self.html.is_some() || self.open) {
            return Err("a page can show only one history; pass a single file".to_owned());
        }
        let initial = self.initial.as_ref().map(|word| history_reader::initial(self.model, word)).transpose()?;
        let first = &self.files[0];
        let name = first.file_name().unwrap_or_default().to_string_lossy();
        let page = outputs::page(self.html.clone(), self.open, &name, &[first])?;
        let judge = |file: &PathBuf| {
            self.judge(file, initial.clone(), page.as_ref()).unwrap_or_else(|message| {
                eprintln!("error: {}{message}", input::name(file));
                super::USAGE
            })
        };
        let codes: Vec<u8> = self.files.iter().map(judge).collect();
        // Exit with the code of the worst result.
        let worst = [super::USAGE, BROKEN, UNKNOWN].into_iter().find(|code| codes.contains(code));
        Ok(ExitCode::from(worst.unwrap_or(LINEARIZABLE)))
    }

    /// Checks one history file, prints the verdict, and returns its exit code. The caller puts the file's name in front
    /// of an error.
    fn judge(&self, file: &Path, initial: Option<Arc<str>>, page: Option<&OutputFile>) -> Result<u8, String> {
        let bytes = input::read(file)?;
        let started = Instant::now(); // The deadline excludes reading, because a pipe may be slow.
        let history = self.read(bytes)?;
        let limits = Limits {
            deadline: started.checked_add(self.deadline),
            memory: MEMORY,
            threads: processors(),
            whole: self.whole,
            clock: history.clock,
            initial,
            ..Limits::default()
        };
        let (model, operations) = (self.model, &history.operations);
        let judgement = linear::check(model, operations, &limits);
        let wall = started.elapsed();
        let (verdict, code, message) = match &judgement.verdict {
            Verdict::Linearizable => {
                let is_empty = operations.is_empty();
                ("linearizable", LINEARIZABLE, is_empty.then(|| "the history contains no client operations".to_owned()))
            }
            Verdict::Broken(breach) => {
                let missing = linear::missing_initial(model, operations, &judgement, &limits);
                let hint = missing.map(|value| format!(". With --initial {} it is linearizable", quoted(&value)));
                ("not", BROKEN, Some(breach.message.clone() + &hint.unwrap_or_default()))
            }
            Verdict::Unknown(why) => ("unknown", UNKNOWN, Some(why.clone())),
        };
        let line = Line {
            file: &file.display().to_string(),
            verdict,
            operations: operations.len(),
            keys: judgement.keys,
            wall_us: micros(wall),
            states: judgement.states,
            message: message.as_deref(),
        };
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        if let Some(html) = page {
            let written = html.write(|to| report::write_history(&name, &history, &judgement.verdict, to));
            written.map_err(|error| format!(": {error}"))?;
            if self.open {
                outputs::show(html);
            }
        }
        outputs::print_beside(
            page,
            &if self.json {
                serde_json::to_string(&line).expect("it has no maps with other keys than texts") + "\n"
            } else {
                line.text(&input::name(file), wall, history.by_pairs)
            },
        );
        Ok(code)
    }

    fn read(&self, bytes: Vec<u8>) -> Result<history_reader::History, String> {
        let history = history_reader::decode(bytes).and_then(|text| history_reader::read(&text, !self.no_keys));
        let history = history.map_err(|malformed| match malformed.line {
            0 => format!(" {malformed}"),
            _ => format!(", {malformed}"),
        })?;
        if let Some(stranger) = history.operations.iter().find(|operation| !self.model.has(&operation.call)) {
            let place = match history.clock {
                Clock::Lines => format!(", line {}", stranger.called_at),
                Clock::Events | Clock::Seconds => String::new(),
            };
            let of = |model| MODELS.iter().find(|(other, ..)| *other == model).expect("all are there");
            let ((_, _, object, _), (_, name, ..)) = (of(self.model), of(stranger.call.model()));
            return Err(format!("{place}: {} is not an operation on {object}; use --model {name}", stranger.call));
        }
        Ok(history)
    }
}

impl Line<'_> {
    /// Formats the result of checking one history file for a human reader: the verdict, the number of operations, the
    /// time taken, and any explanation.
    fn text(&self, file: &str, wall: Duration, by_pairs: bool) -> String {
        let words = if self.verdict == "not" { "not linearizable" } else { self.verdict };
        let (operations, ms) = (self.operations, wall.as_secs_f64() * 1e3);
        let mut text = format!("{file}: {words}, {operations} operations in {ms:.1} ms\n");
        if let Some(message) = self.message {
            text += &format!("  {message}\n");
        }
        if by_pairs {
            let keys = self.keys;
            text += &format!(
                "  all values are pairs, so they were read as [key value] ({keys} keys); use --no-keys to disable \
                 this\n"
            );
        }
        text
    }
}
