//! The reports of a sweep: a mistake that ten tests find has one long report, not ten.
//!
//! Boundary: keeps earlier reports. The report of one run is in `text.rs`.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::text::{failure, in_short};
use crate::run::RunResult;
use grading::check::Kind;

/// Remarks on a run, which need not have failed.
pub fn notices(result: &RunResult) -> String {
    result.warnings.iter().map(|warning| notice(result, warning)).collect()
}

fn notice(result: &RunResult, warning: &str) -> String {
    format!("note: {} seed {}: {warning}\n", result.test.name, result.seed)
}

/// The reports that a sweep has printed.
#[derive(Debug, Default)]
pub struct Told {
    /// The first test that has found each mistake.
    by_mistake: BTreeMap<String, &'static str>,
    /// Notices by test, without their numbers, and in how many runs each occurred.
    notices: BTreeMap<(&'static str, String), u32>,
}

impl Told {
    /// Remarks on a run, which need not have failed, if no earlier run of that test had the same.
    pub fn notices(&mut self, result: &RunResult) -> String {
        let is_new = |warning: &&String| {
            let count = self.notices.entry((result.test.name, without_numbers(warning))).or_default();
            *count += 1;
            *count == 1
        };
        result.warnings.iter().filter(is_new).map(|warning| notice(result, warning)).collect()
    }

    /// How often each notice was repeated.
    pub fn more_notices(&self) -> String {
        let more = self.notices.iter().filter(|(_, count)| **count > 1);
        more.map(|((test, _), count)| format!("note: {test}: the same in {} more runs\n", count - 1)).collect()
    }

    /// The report of a failed run: a short one if an earlier report was about the same mistake.
    pub fn report(&mut self, result: &RunResult) -> String {
        match mistake(result).map(|mistake| self.by_mistake.entry(mistake)) {
            Some(Entry::Occupied(earlier)) => return in_short(result, earlier.get()),
            Some(Entry::Vacant(new)) => _ = new.insert(result.test.name),
            None => {}
        }
        failure(result)
    }
}

/// A text without its numbers: two runs may differ in these alone.
fn without_numbers(text: &str) -> String {
    text.chars().filter(|char| !char.is_ascii_digit()).collect()
}

/// True if two runs break the same rule. For a limit, the exceeded amount must also be of the same thing; for a panic
/// or a blocked thread, the place must be the same.
#[deprecated(note = "compare `way_to_fail` of both, which is stricter")]
pub fn are_alike(one: &RunResult, other: &RunResult) -> bool {
    let how = |run: &RunResult| {
        let broken = run.broken.as_ref()?;
        let sort = match broken.kind {
            Kind::Limit => broken.message.split([':', ';']).next().map(without_numbers),
            Kind::Panic | Kind::Deadlock | Kind::Stuck => run.caused_by.as_ref().and_then(|by| by.place.clone()),
            _ => None,
        };
        Some((broken.kind, broken.rule, sort))
    };
    how(one) == how(other)
}

/// How a run fails, without what differs from run to run: the rule, the source line, the thread, and how the message
/// begins. A smaller run has to have the same.
pub fn way_to_fail(run: &RunResult) -> Option<String> {
    let broken = run.broken.as_ref()?;
    let words = match broken.kind {
        Kind::Limit => usize::MAX,
        // These begin with whichever call or command it was.
        Kind::NotLinearizable => 0,
        _ if broken.waited_since.is_some() => 0,
        _ => 2,
    };
    let clause = broken.message.trim_start_matches("panicked: ").split([':', ';', '\n']).next().unwrap_or_default();
    let words = Vec::from_iter(clause.split(' ').filter(|word| word.chars().all(char::is_alphabetic)).take(words));
    // A history is judged by the thread that looks first.
    let by = run.caused_by.as_ref().filter(|_| !broken.is_omission && broken.kind != Kind::NotLinearizable);
    let by = by.map(|by| (without_numbers(&by.thread), &by.place));
    Some(format!("{:?}", (broken.kind, broken.rule, words, by)))
}

/// The features that distinguish mistakes: the broken rule, the action, and its lines and threads.
/// None if they are not known, for example after a wait for a leader or an answer.
fn mistake(result: &RunResult) -> Option<String> {
    let broken = result.broken.as_ref()?;
    let rule = broken.rule.unwrap_or(broken.kind.name());
    if broken.kind == Kind::NotLinearizable {
        let mistake = result.story.as_ref()?.mistake.as_ref()?;
        return Some(format!("{rule} {mistake}"));
    }
    if broken.waited_since.is_some() {
        return None;
    }
    // The rest of the message describes the servers.
    let what = without_numbers(broken.message.split([':', ';']).next().unwrap_or_default());
    if broken.kind == Kind::Limit || broken.is_omission {
        return Some(format!("{rule} {what}"));
    }
    let by = result.caused_by.as_ref()?;
    if !matches!(broken.kind, Kind::Safety | Kind::PromisedBeforePersisted) {
        return Some(format!("{rule} {}", by.place.as_ref()?)); // One line panics or blocks for one reason only.
    }
    Some(format!("{rule} {what} {} {}", without_numbers(&by.thread), by.place.as_deref().unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    use crate::run::{CausedBy, Mode};
    use grading::check::Broken;
    use grading::story::Story;

    /// A sweep of a thousand seeds prints a notice once, even if a thousand runs have it.
    #[test]
    fn a_notice_is_said_once() {
        let test = grading::suites::find("reelection_2a").expect("it is there");
        let mut result = crate::run::run_once(test, 1, Mode::Simulated);
        let mut told = Told::default();
        let mut say = |warning: &str| {
            result.warnings = vec![warning.to_owned()];
            told.notices(&result)
        };
        assert_eq!(say("S1 returned"), "note: reelection_2a seed 1: S1 returned\n");
        assert_eq!((say("S2 returned"), say("S0 returned")), (String::new(), String::new()));
        assert_eq!(say("the end"), "note: reelection_2a seed 1: the end\n");
        assert_eq!(told.more_notices(), "note: reelection_2a: the same in 2 more runs\n");
    }

    /// The rule about economy can be broken in many ways.
    #[test]
    fn only_the_same_mistake_is_told_in_short() {
        let test = grading::suites::find("reelection_2a").expect("it is there");
        let mut result = crate::run::run_once(test, 1, Mode::Simulated);
        let mut told = Told::default();
        let mut is_short = |message: &str| {
            result.broken = Some(Broken::new(Kind::Limit, "Economy", message));
            told.report(&result).contains("the same mistake as in reelection_2a, above")
        };
        let messages = ["200 calls in a second", "9000 bytes for a command", "140 calls in a second"];
        assert_eq!(messages.map(&mut is_short), [false, false, true]);
    }

    /// Two mistakes may break one rule.
    #[test]
    fn a_rule_that_is_broken_elsewhere_is_another_mistake() {
        let test = grading::suites::find("reelection_2a").expect("it is there");
        let mut result = crate::run::run_once(test, 1, Mode::Simulated);
        let mut told = Told::default();
        let mut is_short = |message: &str, thread: &str, place: &str| {
            result.broken = Some(Broken::new(Kind::Safety, "AppendEntries.3", message));
            let (thread, place) = (thread.to_owned(), Some(place.to_owned()));
            result.caused_by = Some(CausedBy { node: None, thread, at: Duration::ZERO, place, backtrace: None });
            told.report(&result).contains("the same mistake as in reelection_2a, above")
        };
        assert!(!is_short("S1 loses entry 7: it is gone", "append to S2", "log.rs:3"));
        assert!(is_short("S2 loses entry 9: it is lost", "append to S0", "log.rs:3"));
        assert!(!is_short("S1 keeps entry 7: it is there", "append to S2", "log.rs:3"));
        assert!(!is_short("S1 loses entry 7: it is gone", "RequestVote", "log.rs:3"));
        assert!(!is_short("S1 loses entry 7: it is gone", "append to S2", "log.rs:5"));
    }

    /// Clients see many different effects of one mistake; the servers' actions are the same.
    #[test]
    fn a_services_mistakes_are_told_apart_by_what_the_servers_did() {
        let test = grading::suites::find("reelection_2a").expect("it is there");
        let mut result = crate::run::run_once(test, 1, Mode::Simulated);
        let mut told = Told::default();
        let mut is_short = |mistake: Option<&str>| {
            result.broken = Some(Broken::new(Kind::NotLinearizable, "Linearizable", "a Get returned something"));
            result.story = Some(Story { mistake: mistake.map(str::to_owned), ..Story::default() });
            told.report(&result).contains("the same mistake as in reelection_2a, above")
        };
        let mistakes = [None, None, Some("Replaced"), Some("NotInLog"), Some("Replaced")];
        assert_eq!(mistakes.map(&mut is_short), [false, false, false, false, true]);
    }
}
