//! Scans the source file of a failure for uses of std that should be labsim's, and turns them into hints for the
//! report.
//!
//! Nothing shows at run time that a program has used std's thread-locals or thread ids: it gets a wrong value, and an
//! assertion fails somewhere else. So the file of that assertion is searched, and the report says what to write.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

/// The harm that a program does to a simulation by using an item of std in place of labsim's.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Effect {
    /// The use of std gives the program a wrong value in a simulation. For example, all simulated threads share std's
    /// thread-locals.
    WrongValue,
    /// The use of std bypasses the simulation and acts on the real machine, as std's sleep and clock do, so it gives a
    /// wrong value. The `interpose!` macro prevents that by intercepting such calls.
    Escapes,
    /// The use of std, such as its `Mutex`, may hide a bug, because the simulator cannot preempt a thread there. It
    /// never causes a failure.
    HidesBugs,
}

/// The harm that a source line's use of std does, and a message that says what to write instead.
type Advice = (Effect, &'static str);

/// The patterns that find uses of std in a student's source line, each with the advice to print. A row is (path, names,
/// advice), and matches a line that has the path followed by one of the names. The first matching row wins.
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

/// Returns a hint for each misuse of std in the source file that `place` (`file:line:column`) names. An unreadable file
/// gives none.
pub(crate) fn hints_near(place: &str) -> Vec<Hint> {
    static KNOWN: Mutex<BTreeMap<String, Vec<Hint>>> = Mutex::new(BTreeMap::new());
    let Some(file) = place.rfind(".rs:").map(|end| &place[..end + 3]) else { return Vec::new() };
    if Path::new(file).is_absolute() || Path::new(file).starts_with("labsim/src") {
        return Vec::new(); // It belongs to a library.
    }
    // Places begin at the root of the workspace, and tests run in the folder of their package.
    let read =
        || std::env::current_dir().ok()?.ancestors().find_map(|folder| fs::read_to_string(folder.join(file)).ok());
    KNOWN.lock().entry(file.to_owned()).or_insert_with(|| hints_in(file, &read().unwrap_or_default())).clone()
}

fn hints_in(file: &str, source: &str) -> Vec<Hint> {
    let has_word =
        |text: &str, word: &str| text.split(|c: char| !c.is_alphanumeric() && c != '_').any(|own| own == word);
    let imports_locals = source.lines().any(|line| line.contains("use labsim") && has_word(line, "thread_local"));
    let (mut hints, mut given, mut is_other_build) = (Vec::new(), Vec::new(), false);
    for (number, line) in (1..).zip(source.lines()) {
        let code = line.split("//").next().unwrap_or_default().split('"').step_by(2).collect::<String>();
        if std::mem::replace(&mut is_other_build, code.contains("cfg(not(")) {
            continue;
        }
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
    fn only_code_that_needs_another_name_gets_a_hint() {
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
