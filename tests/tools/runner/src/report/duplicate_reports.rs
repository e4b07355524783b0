//! Deduplicates the reports of `lab run --verbose`, so that a bug found by ten tests is reported in full only once.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::diagnostic::{COLUMNS, Style, wrapped};
use super::run_report::{full_report, repeated_report};
use crate::run::{FailureSignature, Report, Run};
use grading::check::{Kind, Signature};

/// Formats a run's remarks, which are informational messages that do not affect its verdict, as one `note:` line each.
pub(crate) fn remarks(run: &Run) -> String {
    run.remarks.iter().map(|remark| remark_line(run, remark)).collect()
}

fn remark_line(run: &Run, remark: &str) -> String {
    format!("note: {} seed {}: {remark}\n", run.job.case, run.job.seed)
}

/// Remembers which bugs and notes a `lab run` has already printed.
#[derive(Debug, Default)]
pub(crate) struct ReportDeduplicator {
    /// For each bug that was reported in full, the first test that found it. Later reports refer to that test.
    by_bug: BTreeMap<BugKey, String>,
    /// For each test and note text, how many runs had that note, so that it is printed only once. Digits are removed
    /// from the text, so notes that differ only in numbers count as one.
    remarks: BTreeMap<(String, String), u32>,
}

impl ReportDeduplicator {
    /// Formats a run's remarks as `note:` lines, omitting those already printed for the same test.
    pub(crate) fn remarks(&mut self, run: &Run) -> String {
        let is_new = |remark: &&String| {
            let count = self.remarks.entry((run.job.case.to_string(), without_numbers(remark))).or_default();
            *count += 1;
            *count == 1
        };
        run.remarks.iter().filter(is_new).map(|remark| remark_line(run, remark)).collect()
    }

    /// Formats a run's remarks as `note:` lines wrapped to 80 columns, omitting those already printed for any test.
    pub(crate) fn short_remarks(&mut self, run: &Run) -> String {
        let file = run.job.case.file.map_or("", |file| &file.path);
        let is_new = |remark: &&String| self.remarks.insert((file.to_owned(), without_numbers(remark)), 1).is_none();
        let wrap = |remark: &String| wrapped(remark_line(run, remark).trim_end(), COLUMNS, 2);
        run.remarks.iter().filter(is_new).flat_map(wrap).map(|line| line + "\n").collect()
    }

    /// Formats one line for each repeated note, saying how many more runs produced it.
    pub(crate) fn repeat_counts(&self) -> String {
        let more = self.remarks.iter().filter(|(_, count)| **count > 1);
        more.map(|((test, _), count)| format!("note: {test}: the same note applies to {} more runs\n", count - 1))
            .collect()
    }

    /// Formats the full report of a failed run, or a short report if an earlier report was about the same bug.
    pub(crate) fn full_report(&mut self, report: &Report, style: Style) -> String {
        match bug_key(report).map(|bug| self.by_bug.entry(bug)) {
            Some(Entry::Occupied(earlier)) => return repeated_report(report, earlier.get(), style),
            Some(Entry::Vacant(new)) => _ = new.insert(report.run.job.case.to_string()),
            None => {}
        }
        full_report(report, style)
    }
}

/// What a report says about the cause of a failure, without the numbers that differ between runs.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Diagnosis {
    place: Option<String>,
    label: Option<String>,
    guess: Option<String>,
    mistake: Option<String>,
}

impl Diagnosis {
    fn of(report: &Report) -> Self {
        let story = report.story.as_ref();
        Self {
            place: report.marked_place().map(str::to_owned),
            label: report.own_mark().map(|mark| without_numbers(&mark.label)),
            guess: story.and_then(|story| story.hint.as_deref()).map(without_numbers),
            mistake: story.and_then(|story| story.mistake.clone()),
        }
    }
}

/// Removes the digits from `text`, so that texts that differ only in numbers compare equal. A remark about a line of a
/// scenario file keeps its digits, which identify the line, and is instead truncated at the first `;`.
fn without_numbers(text: &str) -> String {
    if text.starts_with("line ") {
        return text.split(';').next().unwrap_or(text).to_owned();
    }
    text.chars().filter(|char| !char.is_ascii_digit()).collect()
}

/// The key by which two failed runs count as showing the same bug.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
enum BugKey {
    /// Identifies a linearizability failure by what the servers did wrong. What the clients saw is ignored,
    /// because one such bug shows in many ways.
    OfService(Diagnosis),
    /// Identifies a failure such as a panic or a blocked thread by the signature of its finding, such as its code and
    /// source line. The thread that ran into it is ignored.
    Finding(Signature),
    /// Identifies a safety violation by the signature of its finding and by the thread that caused it. The thread
    /// matters, because one critical section may break a rule differently in each thread.
    OfThread(FailureSignature, Diagnosis),
}

/// Returns a key that identifies the bug behind a failed run, so that other runs with the same bug can get a short
/// report. Returns `None` if the bug cannot be identified, as after a wait that timed out.
fn bug_key(report: &Report) -> Option<BugKey> {
    let run = &report.run;
    let diagnosis = Diagnosis::of(report);
    let finding = run.finding()?;
    match finding.kind {
        Kind::NotLinearizable => {
            (diagnosis.mistake.is_some() || diagnosis.place.is_some()).then_some(BugKey::OfService(diagnosis))
        }
        _ if finding.waited_since.is_some() => None,
        Kind::Safety | Kind::PromisedBeforePersisted => Some(BugKey::OfThread(run.failure_signature()?, diagnosis)),
        _ => {
            // Quoted messages, such as panics, share a finding code, so only a source location can tell them apart.
            let is_known = finding.place.is_some() || finding.quoted.is_none();
            is_known.then(|| BugKey::Finding(finding.signature()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::check::{Code, Finding, Violation};
    use story::Story;

    #[test]
    fn a_remark_is_printed_once() {
        let run = |test, remark: &str| Run { remarks: vec![remark.to_owned()], ..Run::sample(test, 1, None) };
        let mut dedup = ReportDeduplicator::default();
        let printed =
            ["S1 returned", "S2 returned", "S0 returned", "the end"].map(|text| dedup.remarks(&run("count_2b", text)));
        assert_eq!(printed, ["note: count_2b seed 1: S1 returned\n", "", "", "note: count_2b seed 1: the end\n"]);
        assert_eq!(dedup.repeat_counts(), "note: count_2b: the same note applies to 2 more runs\n");

        let long = "a long remark ".repeat(8);
        assert_eq!(dedup.short_remarks(&run("count_2b", &long)).lines().count(), 2);
        assert_eq!(dedup.short_remarks(&run("backup_2b", &long)), "");
    }

    /// Two failures count as the same bug if they have the same code, measured quantity, source line and thread,
    /// whatever their wording. The second then gets only a short report.
    #[test]
    fn a_bug_is_identified_by_code_figure_line_and_thread() {
        let mut dedup = ReportDeduplicator::default();
        let mut is_short = |code, figure: &str, thread: &str, place: &str| {
            let mut finding = Finding::new(code);
            (finding.figure, finding.place) = (Some(figure.to_owned()), Some(place.to_owned()));
            (finding.subject, finding.thread) = (format!("{thread} {place}"), Some(thread.to_owned()));
            dedup
                .full_report(&Run::sample("reelection_2a", 1, Some(finding)).into(), Style::VERBOSE)
                .contains("the same bug as in ")
        };
        assert!(!is_short(Code::EntriesRemoved, "", "append to S2", "log.rs:3"));
        assert!(is_short(Code::EntriesRemoved, "", "append to S0", "log.rs:3"));
        assert!(!is_short(Code::ConflictKept, "", "append to S2", "log.rs:3"));
        assert!(!is_short(Code::EntriesRemoved, "", "RequestVote", "log.rs:3"));
        assert!(!is_short(Code::EntriesRemoved, "", "append to S2", "log.rs:5"));
        let figures = ["calls in a second", "bytes for a command", "calls in a second"];
        assert_eq!(figures.map(|figure| is_short(Code::LimitExceeded, figure, "main", "")), [false, false, true]);
    }

    /// Two linearizability failures count as the same bug if the servers mishandled a call in the same way in both,
    /// whatever the clients saw.
    #[test]
    fn service_bugs_are_distinguished_by_what_the_servers_did() {
        let finding = Finding::from(Violation::new(Kind::NotLinearizable, "Linearizable", "a Get returned something"));
        let mut report = Report::from(Run::sample("reelection_2a", 1, Some(finding)));
        let mut dedup = ReportDeduplicator::default();
        let mut is_short = |bug: Option<&str>| {
            report.story = Some(Story { mistake: bug.map(str::to_owned), ..Story::default() });
            dedup.full_report(&report, Style::VERBOSE).contains("the same bug as in reelection_2a, above")
        };
        let bugs = [None, None, Some("Replaced"), Some("NotInLog"), Some("Replaced")];
        assert_eq!(bugs.map(&mut is_short), [false, false, false, false, true]);
    }
}
