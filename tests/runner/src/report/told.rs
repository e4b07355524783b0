//! The long reports of a sweep: a mistake that ten tests find has one long report, not ten.
//!
//! The report of one run is in `text.rs`.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::diagnostic::{COLUMNS, wrapped};
use super::text::{in_short, long_report};
use crate::run::{FailureSignature, Run, RunResult};
use grading::check::{Kind, Signature};

/// Remarks on a run, which need not have failed.
pub fn notices(result: &RunResult) -> String {
    result.warnings.iter().map(|warning| notice(result, warning)).collect()
}

fn notice(result: &RunResult, warning: &str) -> String {
    format!("note: {} seed {}: {warning}\n", result.test.name, result.seed)
}

/// The reports that a sweep has printed.
#[derive(Debug, Default)]
pub struct ReportDeduplicator {
    /// The first test that has found each mistake.
    by_mistake: BTreeMap<MistakeKey, &'static str>,
    /// Notices by test, without their numbers, and in how many runs each occurred.
    notices: BTreeMap<(&'static str, String), u32>,
}

impl ReportDeduplicator {
    /// Remarks on a run, which need not have failed, if no earlier run of that test had the same.
    pub fn notices(&mut self, result: &RunResult) -> String {
        let is_new = |warning: &&String| {
            let count = self.notices.entry((result.test.name, without_numbers(warning))).or_default();
            *count += 1;
            *count == 1
        };
        result.warnings.iter().filter(is_new).map(|warning| notice(result, warning)).collect()
    }

    /// As [`notices`](Self::notices), but wrapped, and only if no run of any test had the same remark.
    pub(crate) fn short_notices(&mut self, result: &RunResult) -> String {
        let is_new = |remark: &&String| self.notices.insert(("", without_numbers(remark)), 1).is_none();
        let lines = result
            .warnings
            .iter()
            .filter(is_new)
            .flat_map(|remark| wrapped(notice(result, remark).trim_end(), COLUMNS, 2));
        lines.map(|line| line + "\n").collect()
    }

    /// How often each notice was repeated.
    pub fn more_notices(&self) -> String {
        let more = self.notices.iter().filter(|(_, count)| **count > 1);
        more.map(|((test, _), count)| format!("note: {test}: the same in {} more runs\n", count - 1)).collect()
    }

    /// The report of a failed run: a short one if an earlier report was about the same mistake.
    pub(crate) fn long_report(&mut self, result: &Run) -> String {
        match mistake(result).map(|mistake| self.by_mistake.entry(mistake)) {
            Some(Entry::Occupied(earlier)) => return in_short(result, earlier.get()),
            Some(Entry::Vacant(new)) => _ = new.insert(result.test.name),
            None => {}
        }
        long_report(result)
    }
}

/// A text without its numbers: two runs may differ in these alone.
fn without_numbers(text: &str) -> String {
    text.chars().filter(|char| !char.is_ascii_digit()).collect()
}

/// What the reports of one mistake have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
enum MistakeKey {
    /// Clients see many different effects of one mistake in a service; the story knows what the servers did.
    OfService(String),
    /// One line panics or blocks for one reason only, whichever thread runs it.
    Finding(Signature),
    /// One critical section may break a rule in different ways for different threads.
    OfThread(FailureSignature),
}

/// None if nothing tells one mistake from another, for example after a wait for a leader or an answer.
fn mistake(run: &Run) -> Option<MistakeKey> {
    let finding = run.finding.as_ref()?;
    match finding.kind {
        Kind::NotLinearizable => run.story.as_ref()?.mistake.clone().map(MistakeKey::OfService),
        _ if finding.waited_since.is_some() => None,
        Kind::Safety | Kind::PromisedBeforePersisted => run.failure_signature().map(MistakeKey::OfThread),
        _ => {
            // A message from elsewhere has no code of its own.
            let is_known = finding.place.is_some() || finding.quoted.is_none();
            is_known.then(|| MistakeKey::Finding(finding.signature()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    use crate::run::{CausedBy, Mode};
    use grading::check::{Code, Finding, Violation};
    use story::Story;

    /// A sweep of a thousand seeds prints a notice once, even if a thousand runs have it.
    #[test]
    fn a_notice_is_said_once() {
        let test = grading::suites::find("reelection_2a").expect("it is there");
        let mut result = crate::run::run_once(test, 1, Mode::Simulated);
        let mut told = ReportDeduplicator::default();
        let mut say = |warning: &str| {
            result.warnings = vec![warning.to_owned()];
            told.notices(&result)
        };
        assert_eq!(say("S1 returned"), "note: reelection_2a seed 1: S1 returned\n");
        assert_eq!((say("S2 returned"), say("S0 returned")), (String::new(), String::new()));
        assert_eq!(say("the end"), "note: reelection_2a seed 1: the end\n");
        assert_eq!(told.more_notices(), "note: reelection_2a: the same in 2 more runs\n");

        result.warnings = vec!["a long remark ".repeat(8)];
        assert_eq!(told.short_notices(&result).lines().count(), 2);
        result.test = grading::suites::find("backup_2b").expect("it is there");
        assert_eq!(told.short_notices(&result), "");
    }

    /// The words of a finding do not count.
    #[test]
    fn the_same_mistake_is_the_same_code_figure_line_and_thread() {
        let mut told = ReportDeduplicator::default();
        let mut is_short = |code, figure: &str, thread: &str, place: &str| {
            let mut finding = Finding::new(code);
            (finding.figure, finding.place) = (Some(figure.to_owned()), Some(place.to_owned()));
            finding.subject = format!("{thread} {place}");
            let mut run = Run::default().with_finding(Some(finding));
            let thread = thread.to_owned();
            run.caused_by = Some(CausedBy { node: None, thread, at: Duration::ZERO, place: None, backtrace: None });
            told.long_report(&run).contains("the same mistake as in ")
        };
        assert!(!is_short(Code::EntriesRemoved, "", "append to S2", "log.rs:3"));
        assert!(is_short(Code::EntriesRemoved, "", "append to S0", "log.rs:3"));
        assert!(!is_short(Code::ConflictKept, "", "append to S2", "log.rs:3"));
        assert!(!is_short(Code::EntriesRemoved, "", "RequestVote", "log.rs:3"));
        assert!(!is_short(Code::EntriesRemoved, "", "append to S2", "log.rs:5"));
        let figures = ["calls in a second", "bytes for a command", "calls in a second"];
        assert_eq!(figures.map(|figure| is_short(Code::LimitExceeded, figure, "main", "")), [false, false, true]);
    }

    /// Clients see many different effects of one mistake; the servers' actions are the same.
    #[test]
    fn a_services_mistakes_are_told_apart_by_what_the_servers_did() {
        let test = grading::suites::find("reelection_2a").expect("it is there");
        let mut result = crate::run::run_once(test, 1, Mode::Simulated);
        let mut told = ReportDeduplicator::default();
        let mut is_short = |mistake: Option<&str>| {
            result.broken = Some(Violation::new(Kind::NotLinearizable, "Linearizable", "a Get returned something"));
            result.story = Some(Story { mistake: mistake.map(str::to_owned), ..Story::default() });
            told.report(&result).contains("the same mistake as in reelection_2a, above")
        };
        let mistakes = [None, None, Some("Replaced"), Some("NotInLog"), Some("Replaced")];
        assert_eq!(mistakes.map(&mut is_short), [false, false, false, false, true]);
    }
}
