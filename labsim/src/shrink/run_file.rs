//! Reads and writes saved runs: human-readable text files from which a shrunk failing run can be replayed.
//!
//! ```text
//! labsim run, version 1
//! test: persist1_2c
//! seed: 17
//! breaks: Persistent
//! decisions: 1
//! passes without: fault 0 1
//!
//!   0.310254  S1 crashes  [fault 0 1]
//! ```
//!
//! Each decision line contains a time in seconds, a description and the decision's name. Only the name affects a
//! replay. The time and description are used to check whether the replay still matches the saved run. `variant:` and
//! `all:` store the other fields of [`Kept`]. Lines that start with `#` are comments.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::base::decision::{Decision, Kept, Kind, Name};
use crate::base::{shared_sort, text};

const FIRST_LINE: &str = "labsim run, version ";
const VERSION: u64 = 1;
const KEYS: [&str; 9] =
    ["test", "seed", "variant", "hash", "breaks", "decisions", "passes without", "difference", "all"];
/// The maximum size of a saved run. Larger files are rejected.
const BYTES_MAX: u64 = 64 << 20;
/// Descriptions are padded to at most this width, so that the decision names after them line up.
const TEXT_WIDTH_MAX: usize = 90;

/// A saved run that can be replayed: its seed, the faults and preemptions that it keeps, and how it failed.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct RunFile {
    /// The name of the test.
    pub test: String,
    /// The seed of the run.
    pub seed: u64,
    /// How the run failed, in one line.
    pub breaks: String,
    /// The run's `Outcome::hash` at the time it was saved, used to check whether a replay is identical. The `neighbour`
    /// and `difference` fields are valid only for a replay with the same hash.
    pub hash: u64,
    /// A decision, such as a fault or preemption, whose removal alone makes the run pass. It is stored as
    /// `passes without:` in the file.
    pub neighbour: Option<Name>,
    /// Describes a difference between this run and the passing run that omits `neighbour`. May be empty.
    pub difference: String,
    /// The faults, preemptions and other events that a replay of this run keeps. An individual event is written to the
    /// file only if it is also in `story`, which supplies its line.
    pub kept: Kept,
    /// The events that lead to the failure: each kept decision, with its time and description.
    pub story: Vec<Decision>,
    /// The number of decision lines that the user has deleted from the file since it was written.
    pub removed: usize,
    /// Timestamped remarks about the effects of the kept faults. They are written to the file as comments, and are not
    /// read back.
    pub comments: Vec<(Duration, String)>,
}

impl RunFile {
    /// Reads a saved run from a file. Accepts the usual encodings, and a file that mail has quoted or wrapped.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read, is not a saved run, or uses a newer format version. The message
    /// includes the file name and, where applicable, the line number.
    pub fn read(path: &Path) -> Result<Self, String> {
        let mut bytes = Vec::new();
        let read = File::open(path).and_then(|file| file.take(BYTES_MAX + 1).read_to_end(&mut bytes));
        match read {
            Err(error) => Err(format!("{} cannot be read: {error}", path.display())),
            Ok(count) if count as u64 > BYTES_MAX => {
                Err(format!("{} is not a saved run: it is larger than 64 MiB", path.display()))
            }
            Ok(_) => text::decode_lossy(&bytes).parse().map_err(|error| format!("{}, {error}", path.display())),
        }
    }

    /// Returns true if the file at `path` seems to hold a saved run, judging by its extension or its first lines.
    pub fn is_at(path: &Path) -> bool {
        let mut bytes = Vec::new();
        path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("run"))
            || path.is_file()
                && File::open(path).and_then(|file| file.take(4096).read_to_end(&mut bytes)).is_ok()
                && lines(&text::plain(&text::decode_lossy(&bytes))).any(|(_, line)| line.starts_with(FIRST_LINE))
    }

    /// Saves the run to `path`, creating the parent folder if necessary. An existing file is replaced atomically.
    ///
    /// # Errors
    ///
    /// Fails if the file system reports an error.
    pub fn write(&self, path: &Path) -> io::Result<()> {
        if path.symlink_metadata().is_ok_and(|file| !file.is_file()) {
            return fs::write(path, self.to_string()); // Write through a symlink or device instead of replacing it.
        }
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let new = path.with_extension(format!("{}.new", std::process::id()));
        fs::write(&new, self.to_string())
            .and_then(|()| fs::rename(&new, path))
            .inspect_err(|_| _ = fs::remove_file(&new))
    }

    /// Finds the decision whose removal makes the saved run pass (`neighbour`) in `now`, the decisions of a replay.
    /// Returns `None` if the replay's `hash` differs from the saved hash, because the replay is then a different run.
    pub fn neighbour_of<'a>(&self, hash: u64, now: &'a [Decision]) -> Option<&'a Decision> {
        now.iter().find(|decision| Some(decision.name) == self.neighbour && hash == self.hash)
    }

    /// Compares the saved decisions with `now`, the decisions of a replay, and describes the first one that is missing
    /// or has changed. Returns `None` if they all match, or if the user has deliberately changed the run by deleting a
    /// decision from the file.
    pub fn first_mismatch(&self, now: &[Decision]) -> Option<String> {
        let mut by_name: BTreeMap<Name, Vec<&Decision>> = BTreeMap::new();
        now.iter().rev().for_each(|decision| by_name.entry(decision.name).or_default().push(decision));
        self.story.iter().filter(|_| self.removed == 0).find_map(|saved| {
            match by_name.get_mut(&saved.name).and_then(Vec::pop) {
                None => Some(format!("\"{}\" no longer happens", saved.text)),
                // If the times are identical, it is the same decision, even if its source line has moved.
                Some(now) if now.text == saved.text || now.at == saved.at => None,
                Some(now) => Some(format!("\"{}\" has become \"{}\"", saved.text, now.text)),
            }
        })
    }

    fn read_field(&mut self, key: &str, value: &str) -> Result<(), String> {
        let number = || value.parse().map_err(|_| format!("`{key}:` needs a non-negative integer"));
        match key {
            "test" => value.clone_into(&mut self.test),
            "seed" => self.seed = number()?,
            "decisions" => self.removed = usize::try_from(number()?).unwrap_or(usize::MAX),
            "variant" => self.kept.variant = number()?,
            "breaks" => value.clone_into(&mut self.breaks),
            "hash" => self.hash = u64::from_str_radix(value, 16).map_err(|_| "`hash:` needs a hexadecimal number")?,
            "difference" => value.clone_into(&mut self.difference),
            "all" => {
                let kinds: Result<Vec<_>, _> = value.split_whitespace().map(kind).collect();
                self.kept.kinds = shared_sort::collect(kinds?);
            }
            "passes without" => self.neighbour = Some(name(value)?),
            _ => return Err(INVALID_LINE.to_owned()),
        }
        Ok(())
    }
}

const INVALID_LINE: &str = "expected a field such as `seed: 17`, a decision such as `0.31 S1 crashes [fault 0 1]`, or \
                            a comment starting with #";

impl fmt::Display for RunFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let one_line = |text: &str| text.replace(char::is_control, " ");
        writeln!(f, "{FIRST_LINE}{VERSION}\ntest: {}\nseed: {}", one_line(&self.test), self.seed)?;
        if self.kept.variant != 0 {
            writeln!(f, "variant: {}", self.kept.variant)?;
        }
        writeln!(f, "hash: {:016x}\nbreaks: {}", self.hash, one_line(&self.breaks))?;
        writeln!(f, "decisions: {}", self.story.len() + self.removed)?;
        if let Some(name) = self.neighbour {
            writeln!(f, "passes without: {name}")?;
        }
        if !self.difference.is_empty() {
            writeln!(f, "difference: {}", one_line(&self.difference))?;
        }
        if !self.kept.kinds.is_empty() {
            let words: Vec<_> = self.kept.kinds.iter().map(|kind| kind.word()).collect();
            writeln!(f, "# All decisions of these kinds are kept:\nall: {}", words.join(" "))?;
        }
        writeln!(f, "\n# Events, with times in seconds.")?;
        writeln!(f, "# A line with a [name] is a decision: delete the line to disable it.")?;

        // Merge the decisions and comments into a single timeline.
        let width =
            self.story.iter().map(|line| line.text.len()).filter(|width| *width <= TEXT_WIDTH_MAX).max().unwrap_or(0);
        let decisions = self
            .story
            .iter()
            .map(|Decision { name, at, text }| (at, ' ', format!("{:width$}  [{name}]", one_line(text))));
        let mut lines = Vec::from_iter(
            decisions.chain(self.comments.iter().map(|(at, text)| (at, '#', format!("  {}", one_line(text))))),
        );
        shared_sort::by_key(&mut lines, |(at, ..)| *at);
        lines
            .iter()
            .try_for_each(|(at, mark, text)| writeln!(f, "{mark}{:3}.{:06}  {text}", at.as_secs(), at.subsec_micros()))
    }
}

impl FromStr for RunFile {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text::plain(text);
        Self::parse(&text).or_else(|error| {
            // If a decision is missing, joining lines may have hidden a damaged one.
            let joined = Self::parse(&unwrapped(&text)).ok().filter(|file| file.removed == 0);
            let is_quoted = text.lines().any(|line| line.starts_with('>'));
            joined.ok_or(if is_quoted { error + "; remove the `>` that quotes some of the lines" } else { error })
        })
    }
}

impl RunFile {
    fn parse(text: &str) -> Result<Self, String> {
        // Check the version first, because other versions may use a different syntax. A title may precede it.
        let start = lines(text).position(|(_, line)| line.starts_with(FIRST_LINE)).unwrap_or(0);
        let mut lines = lines(text).skip(start);
        let (number, first) = lines.next().unwrap_or((1, ""));
        match first.strip_prefix(FIRST_LINE).and_then(|version| version.parse().ok()) {
            Some(VERSION) => {}
            Some(version) => {
                return Err(format!(
                    "line {number}: the file has format version {version}, but this program reads version {VERSION}; \
                     use the release that wrote it, or a later one"
                ));
            }
            None => {
                let error = format!("line {number}: not a saved run; expected `{FIRST_LINE}{VERSION}`");
                return Err(text::with_encoding_advice(error, first));
            }
        }

        // A field starts with a letter, whereas a decision starts with its time.
        let mut file = Self::default();
        let mut keys = Vec::new();
        for (number, line) in lines {
            let read = match line.split_once(':').filter(|_| line.starts_with(char::is_alphabetic)) {
                Some((key, _)) if keys.contains(&key) => Err(format!("`{key}:` appears twice; remove one")),
                Some((key, value)) => file.read_field(key, value.trim()).map(|()| keys.push(key)),
                None => decision(line).map(|decision| file.story.push(decision)),
            };
            read.map_err(|error| text::with_encoding_advice(format!("line {number}: {error}"), line))?;
        }
        if let Some(key) = ["test", "seed"].iter().find(|key| !keys.contains(key)) {
            return Err(format!("end of file: the `{key}: ..` line is missing"));
        }

        // So far, `removed` holds the count from the `decisions:` line. Subtract the decisions that are still present.
        file.removed = file.removed.saturating_sub(file.story.len());
        file.kept.names = shared_sort::collect(file.story.iter().map(|decision| decision.name));
        Ok(file)
    }
}

/// Returns the trimmed lines of a saved run with their line numbers, without empty lines and comments.
fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let all = text.lines().flat_map(|line| line.split('\r'));
    (1..).zip(all.map(str::trim)).filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
}

/// Joins each line that a mail program has wrapped, and leaves empty lines in place of its pieces.
fn unwrapped(text: &str) -> String {
    let mut joined = Vec::<String>::new();
    let (mut previous, mut start) = ("", 0);
    for line in text.lines() {
        let whole = joined.get(start).map_or("", |whole| whole.trim());
        let lacks_name = begins_with_time(whole) && !whole.ends_with(']');
        let is_field = line.split_once(':').is_some_and(|(key, _)| KEYS.contains(&key));
        let is_start = is_field || line.starts_with('#') || begins_with_time(line);
        if !whole.is_empty() && !is_start && (lacks_name || text::may_continue(previous, line)) {
            joined[start] = format!("{} {}", joined[start].trim_end(), line.trim());
            joined.push(String::new());
        } else {
            start = joined.len();
            joined.push(line.to_owned());
        }
        previous = line;
    }
    joined.join("\n")
}

fn begins_with_time(line: &str) -> bool {
    let time = line.split_whitespace().next().filter(|word| word.parse::<f64>().is_ok());
    time.and_then(|time| time.split_once('.')).is_some_and(|(_, micros)| micros.len() == 6)
}

fn decision(line: &str) -> Result<Decision, String> {
    let (words, name_text) = line.strip_suffix(']').and_then(|line| line.rsplit_once('[')).ok_or(INVALID_LINE)?;
    let (seconds, text) = words.split_once(char::is_whitespace).ok_or(INVALID_LINE)?;
    let seconds = seconds.parse().ok().filter(|seconds: &f64| *seconds >= 0.0).ok_or(INVALID_LINE)?;
    let at = Duration::from_micros((seconds * 1e6).round() as u64);
    Ok(Decision { name: name(name_text)?, at, text: text.trim().to_owned() })
}

fn name(text: &str) -> Result<Name, String> {
    const INVALID_NAME: &str = "a decision name must be a kind followed by two numbers, such as `fault 0 1`";
    let [word, owner, index] = Vec::from_iter(text.split_whitespace())[..] else { return Err(INVALID_NAME.to_owned()) };
    Ok(Name(
        kind(word)?,
        u64::from_str_radix(owner, 16).map_err(|_| INVALID_NAME)?,
        index.parse().map_err(|_| INVALID_NAME)?,
    ))
}

fn kind(word: &str) -> Result<Kind, String> {
    Kind::all().find(|kind| kind.word() == word).ok_or_else(|| {
        format!("unknown decision kind; expected one of: {}", Vec::from_iter(Kind::all().map(Kind::word)).join(", "))
    })
}
