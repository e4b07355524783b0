//! Scans the source file in which a failure occurred for std items that should be replaced with their labsim
//! equivalents, and produces hints for the report.
//!
//! labsim cannot detect the use of std's thread-locals or thread ids at run time. The program just gets a wrong value,
//! and an assertion fails later. This module therefore searches the file that contains the assertion, so that the
//! report can suggest a replacement.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

/// How using a std item instead of its labsim equivalent affects a simulation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Effect {
    /// The item returns wrong values in a simulation. For example, all simulated threads share std's thread-locals.
    WrongValue,
    /// The item gives wrong results because it bypasses the simulation and uses the real machine, like std's sleep and
    /// clock. The `interpose!` macro prevents this by intercepting such calls.
    Escapes,
    /// The item, such as std's `Mutex`, may hide a bug because it is not a preemption point. It never causes a failure.
    HidesBugs,
}

/// The effect of using a std item, and a message that suggests a replacement.
type Advice = (Effect, &'static str);

/// Patterns that detect uses of std in a student's code. Each row is `(path, names, advice)`, and matches a line that
/// contains the path followed by one of the names. The first matching row wins.
const ADVICE: [(&str, &[&str], Advice); 9] = [
    ("std::thread", &["sleep"], SLEEP),
    ("std::thread", &["current"], CURRENT),
    ("std::thread", &["spawn", "scope", "Builder", "park"], THREADS),
    ("use std::", &["thread"], THREADS),
    ("std::sync", &["Mutex", "RwLock", "Condvar", "Barrier", "mpsc", "atomic"], SYNC),
    ("use std::{", &["Mutex", "RwLock", "Condvar", "Barrier", "mpsc", "atomic"], SYNC),
    ("std::time", &["Instant"], INSTANT),
    ("parking_lot", &[""], PARKING_LOT),
    ("crossbeam_channel", &[""], CROSSBEAM),
];
const SLEEP: Advice = (Effect::Escapes, "std's sleep does not advance the virtual clock; use labsim::thread::sleep");
const THREADS: Advice = (Effect::Escapes, "std's threads run outside the simulation; use labsim::std_like::thread");
const INSTANT: Advice = (Effect::Escapes, "std's Instant reads the real clock; use labsim::time::Instant");
const CURRENT: Advice =
    (Effect::WrongValue, "std sees all simulated threads as one thread; use labsim::thread::current");
const LOCALS: Advice =
    (Effect::WrongValue, "all simulated threads share std's thread-locals; use labsim::thread_local!");
const SYNC: Advice = (
    Effect::HidesBugs,
    "labsim cannot preempt threads at std's locks, atomics and channels; use labsim::std_like::sync",
);
const PARKING_LOT: Advice =
    (Effect::HidesBugs, "labsim cannot preempt threads at parking_lot's locks; use labsim::sync");
const CROSSBEAM: Advice =
    (Effect::HidesBugs, "labsim cannot preempt threads at crossbeam's channels; use labsim::channel");

/// A hint for a failure report, about a source line that uses std in place of labsim.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Hint {
    pub(crate) effect: Effect,
    pub(crate) text: String,
}

/// True if the program calls `interpose!`, which intercepts std's threads, sleeps and clocks.
pub(crate) static IS_INTERPOSED: AtomicBool = AtomicBool::new(false);

/// Returns a hint for each misuse of std in the source file of `place` (`file:line:column`). Returns no hints if the
/// file cannot be read.
pub(crate) fn hints_near(place: &str) -> Vec<Hint> {
    static CACHE: Mutex<BTreeMap<String, Vec<Hint>>> = Mutex::new(BTreeMap::new());
    let Some(file) = place.rfind(".rs:").map(|end| &place[..end + 3]) else { return Vec::new() };
    if Path::new(file).is_absolute() || Path::new(file).starts_with("labsim/src") {
        return Vec::new(); // The file belongs to a library.
    }
    // The path is relative to the workspace root, but tests run in their package's folder, so search upward.
    let read =
        || std::env::current_dir().ok()?.ancestors().find_map(|folder| fs::read_to_string(folder.join(file)).ok());
    CACHE.lock().entry(file.to_owned()).or_insert_with(|| hints_in(file, &read().unwrap_or_default())).clone()
}

fn hints_in(file: &str, source: &str) -> Vec<Hint> {
    let has_word =
        |text: &str, word: &str| text.split(|c: char| !c.is_alphanumeric() && c != '_').any(|own| own == word);
    let imports_locals = source.lines().any(|line| line.contains("use labsim") && has_word(line, "thread_local"));
    let mut hints = Vec::new();
    let mut given = Vec::new();
    let mut follows_cfg_not = false;
    for (number, line) in (1..).zip(source.lines()) {
        // Ignore comments, string literals, and any line that follows a `cfg(not(..))` attribute.
        let code = line.split("//").next().unwrap_or_default().split('"').step_by(2).collect::<String>();
        let is_disabled = follows_cfg_not;
        follows_cfg_not = code.contains("cfg(not(");
        if is_disabled {
            continue;
        }

        // Give each piece of advice only once, and not at all if `interpose!` already handles the problem.
        let row = ADVICE.iter().find(|(part, words, _)| {
            code.split_once(part).is_some_and(|(_, rest)| words.iter().any(|word| has_word(rest, word)))
        });
        let is_local = code.contains("thread_local!") && !code.contains("labsim") && !imports_locals;
        if let Some((effect, advice)) = row.map(|row| row.2).or(is_local.then_some(LOCALS))
            && !(IS_INTERPOSED.load(Ordering::Relaxed) && effect == Effect::Escapes)
            && !given.contains(&advice)
        {
            given.push(advice);
            hints.push(Hint { effect, text: format!("if {file}:{number} runs in the simulation: {advice}") });
        }
    }
    hints
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_code_that_should_use_labsim_gets_a_hint() {
        for (source, advice) in [
            ("use std::sync::{Arc, Mutex};\nuse std::sync::mpsc;", Some(SYNC)),
            ("use std::{fmt, thread};", Some(THREADS)),
            ("thread_local! {", Some(LOCALS)),
            ("labsim::thread_local! {", None),
            ("use labsim::thread_local;\nthread_local! {", None),
            ("use std::sync::Arc; // Not std::sync::Mutex.", None),
            ("panic!(\"std::thread::spawn\")", None),
            ("#[cfg(not(test))]\r\nuse std::sync::Mutex;", None),
        ] {
            let expected = advice
                .map(|(effect, advice)| Hint { effect, text: format!("if a.rs:1 runs in the simulation: {advice}") });
            assert_eq!(hints_in("a.rs", source), Vec::from_iter(expected), "{source}");
        }
    }
}
