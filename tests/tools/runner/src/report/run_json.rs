//! Defines the line of JSON that describes one run. These lines are printed by `--json`, stored in results files and
//! used to build the report card.
//!
//! A sweep that is interrupted and resumed must produce the same report card as an uninterrupted one. The card is
//! therefore computed only from the data in these lines, whether a run has just finished or was read from a file.
//!
//! Seeds are written as decimal strings, because some JSON parsers cannot represent 64-bit integers exactly. Times are
//! in whole microseconds. `rule` is null if no rule applies. Some fields, such as coverage goals and resource usage,
//! appear only in results files.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::run::{Continuation, Outcome, Report, Run};
use crate::units::micros;
use grading::check::{Class, Code, Finding, Harm, Kind, ResourceUsage, Rule};
use grading::watch::Goal;

/// How a run ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Verdict {
    /// No check failed.
    Pass,
    /// A check failed, or the program panicked, hung or died.
    Fail,
    /// The run has no verdict, because the host machine did not let it finish, or it omits a fault that its test needs.
    Unknown,
}

/// The verdict, statistics and findings of one run, as stored in JSON. Lines of earlier releases have no findings.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct RunSummary {
    /// The name of the test.
    pub test: String,
    /// The part of a lab that the test belongs to, such as `2b`.
    pub part: String,
    /// The seed of the run.
    #[serde(serialize_with = "decimal", deserialize_with = "from_decimal")]
    pub seed: u64,
    /// Whether the run passed.
    pub verdict: Verdict,
    /// The kind of the failure.
    pub kind: Option<Kind>,
    /// The id of the rule that was broken.
    pub rule: Option<String>,
    /// The message that explains the failure, or why the verdict is unknown.
    pub message: Option<String>,
    /// The simulated time that the run took, in microseconds.
    pub virtual_us: u64,
    /// The wall-clock time that the run took, in microseconds.
    pub wall_us: u64,
    /// The CPU time that the run used.
    pub cpu_us: u64,
    /// The total number of operations that all threads performed.
    pub steps: u64,
    /// The number of RPCs that were sent.
    pub rpcs: u64,
    /// Bytes that crossed the network.
    pub bytes: u64,
    /// A hash over every operation in the run, in hexadecimal.
    pub hash: String,

    /// The coverage goals that the run has reached: situations that a test should exercise, such as an election.
    #[serde(rename = "sights", default, skip_serializing_if = "BTreeSet::is_empty", deserialize_with = "known_goals")]
    pub goals: BTreeSet<Goal>,
    /// How much the run used of each resource that has a limit.
    #[serde(rename = "spent", default, skip_serializing_if = "BTreeMap::is_empty")]
    pub usage: BTreeMap<String, ResourceUsage>,
    /// The process died during the run, so the run's times are not known.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub died: bool,
    /// True if the run hung or died, and had to be aborted after a second or more. After three such runs in a row, the
    /// test's other seeds are skipped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stopped: bool,
    /// True if the run had no limits on wall time, memory and output, because of `--debug`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unlimited: bool,
    /// How long the whole sweep (the runs of one command) had been going when this run ended, in microseconds. Pauses
    /// of the sweep do not count.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub swept_us: u64,

    /// The finding that failed the run.
    #[serde(flatten)]
    pub(crate) finding: FindingFields,
    #[serde(default)]
    pub(crate) warnings: Vec<WarningLine>,
    /// The kind of harm, if the finding itself counts as harm.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) harm: Option<Harm>,
    /// How the run ends when it continues after its violation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) continuation: Option<Continuation>,
}

/// A [`Finding`] in the form that is written to JSON. Its code is a string and not an enum, so that the codes of
/// another release can be read.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
pub(crate) struct FindingFields {
    pub(crate) code: Option<String>,
    pub(crate) class: Option<Class>,
    pub(crate) headline: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) guess: Option<String>,
    /// The name of the server group that the numbers `node` and `peer` refer to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    group: Option<String>,
    node: Option<u32>,
    peer: Option<u32>,
    term: Option<u64>,
    index: Option<u64>,
    actual: Option<u64>,
    expected: Option<u64>,
    pub(crate) figure: Option<String>,
    thread: Option<String>,
    pub(crate) place: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    rests_on_view: bool,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct WarningLine {
    #[serde(flatten)]
    pub(crate) finding: FindingFields,
    pub(crate) rule: Option<String>,
    pub(crate) message: String,
    at_us: u64,
}

impl FindingFields {
    pub(crate) fn of(finding: &Finding) -> Self {
        let Finding { node, peer, term, index, actual, expected, figure, thread, place, .. } = finding.clone();
        let (code, class) = (Some(finding.definition().name().to_owned()), Some(finding.class()));
        Self {
            code,
            class,
            headline: Some(finding.headline()),
            guess: finding.guess.clone(),
            group: finding.group.clone(),
            node,
            peer,
            term,
            index,
            actual,
            expected,
            figure,
            thread,
            place,
            rests_on_view: finding.rests_on_view,
        }
    }
}

impl WarningLine {
    pub(crate) fn of(warning: &Finding) -> Self {
        let rule = warning.rule_id().map(|rule| rule.to_string());
        Self { finding: FindingFields::of(warning), rule, message: warning.sentence(), at_us: micros(warning.at) }
    }
}

impl RunSummary {
    /// Summarizes the replay of a saved run.
    pub(crate) fn of_replay(report: &Report) -> Self {
        let summary = Self::from(&report.run);
        let has_timed_out = report.saved.as_ref().is_some_and(|saved| saved.lacks_verdict(&report.run));
        if has_timed_out || report.lacks_fault_of_test() {
            Self { verdict: Verdict::Unknown, ..summary }
        } else {
            summary
        }
    }

    /// Returns the class of the finding that failed the run, or `None` if the run did not fail. Results from earlier
    /// releases do not store a class. For them, it is `Safety` if every finding code with the run's rule and kind has
    /// that class, and `Failure` otherwise.
    pub(crate) fn class(&self) -> Option<Class> {
        let by_rule = || {
            let rule = self.rule.as_deref().and_then(Rule::from_id);
            let codes =
                Code::ALL.iter().filter(|code| rule.is_some() && code.rule() == rule && Some(code.kind()) == self.kind);
            codes.map(|code| code.class()).max().map_or(Class::Failure, |mildest| mildest.min(Class::Failure))
        };
        (self.verdict == Verdict::Fail).then(|| self.finding.class.unwrap_or_else(by_rule))
    }

    /// True if the run failed with `cut-short`, so that it is unknown how it would have ended.
    pub(crate) fn was_stopped_early(&self) -> bool {
        self.finding.code.as_deref() == Some(Code::CutShort.name())
    }

    /// True if the run counts as failed although it was skipped or cut short, so that it might have passed.
    pub(crate) fn lacks_own_result(&self) -> bool {
        self.was_stopped_early() || self.finding.code.as_deref() == Some(Code::NotTried.name())
    }

    /// Formats the run and its findings as the JSON line that `--json` prints. It omits the fields that are only
    /// written to the results file, such as coverage goals and resource usage.
    pub(crate) fn json(&self) -> String {
        let printed = Self {
            goals: BTreeSet::new(),
            usage: BTreeMap::new(),
            died: false,
            stopped: false,
            unlimited: false,
            swept_us: 0,
            ..self.clone()
        };
        printed.whole()
    }

    /// Formats the run as JSON with all fields, for the file that stores the results of many seeds.
    pub(crate) fn whole(&self) -> String {
        serde_json::to_string(self).expect("strings and numbers are valid JSON")
    }
}

impl From<&Run> for RunSummary {
    fn from(run: &Run) -> Self {
        let (verdict, message) = match &run.outcome {
            Outcome::Passed | Outcome::Excused(_) => (Verdict::Pass, None),
            Outcome::Failed(failure) => (Verdict::Fail, Some(failure.finding.message())),
            Outcome::Unknown(why) => (Verdict::Unknown, Some(why.clone())),
        };
        Self {
            test: run.job.case.to_string(),
            part: run.job.case.test.part.name.to_owned(),
            seed: run.job.seed,
            verdict,
            kind: run.kind(),
            rule: run.finding().and_then(|finding| Some(finding.rule_id()?.to_string())),
            message,
            virtual_us: micros(run.stats.elapsed),
            wall_us: micros(run.stats.wall),
            cpu_us: micros(run.stats.cpu),
            steps: run.stats.steps,
            rpcs: run.stats.rpcs,
            bytes: run.stats.bytes,
            hash: format!("{:016x}", run.stats.hash),
            goals: run.stats.goals.clone(),
            usage: run.stats.usage.clone(),
            died: run.process.has_died(),
            stopped: run.had_to_be_stopped(),
            unlimited: false,
            swept_us: 0,
            finding: run.finding().map(FindingFields::of).unwrap_or_default(),
            warnings: run.warnings.iter().map(WarningLine::of).collect(),
            harm: run.finding().and_then(Harm::of),
            // Drop the continuation if `--check-determinism` has replaced the violation with its own finding.
            continuation: run.continuation.clone().filter(|_| Continuation::job_after(run).is_some()),
        }
    }
}

fn is_zero(value: &u64) -> bool {
    *value == 0
}

/// Deserializes a set of coverage goals, and skips unknown ones, which another release may have written.
fn known_goals<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeSet<Goal>, D::Error> {
    let all = Vec::<serde_json::Value>::deserialize(from)?;
    Ok(all.into_iter().filter_map(|value| serde_json::from_value(value).ok()).collect())
}

fn decimal<S: Serializer>(number: &u64, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(number)
}

fn from_decimal<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::check::Violation;

    #[test]
    fn a_line_is_read_as_it_was_written() {
        let finding = Finding::from(Violation::new(Kind::PromisedBeforePersisted, "Leaders.4", "two\n\"lines\""));
        let mut run = Run::sample("rpc_bytes_2b", u64::MAX - 1, Some(finding));
        run.stats.goals.insert(Goal::Election);
        run.stats.usage.insert("calls".to_owned(), ResourceUsage { most: 7, allowed: 8, is_usual: false });
        let line = RunSummary::from(&run);
        assert!(line.goals.contains(&Goal::Election) && !line.usage.is_empty(), "{line:?}");
        assert!(line.whole().contains(r#""sights":["Election"],"spent":{"calls":"#), "stored keys keep their names");
        assert_eq!(serde_json::from_str::<RunSummary>(&line.whole()).expect("it is one"), line);

        // Other programs parse the output of `--json`, so it must have exactly these keys.
        let printed: serde_json::Map<_, _> = serde_json::from_str(&line.json()).expect("it is an object");
        let keys = "test part seed verdict kind rule message virtual_us wall_us cpu_us steps rpcs bytes hash \
                    code class headline node peer term index actual expected figure thread place warnings";
        assert_eq!(printed.keys().map(String::as_str).collect::<BTreeSet<_>>(), keys.split(' ').collect());
        assert!(line.json().starts_with(r#"{"test":"rpc_bytes_2b","part":"2b","seed":"18446744073709551614","#));
        assert_eq!(printed["kind"], "promised_before_persisted");
    }

    #[test]
    fn findings_add_keys_and_are_read_again() {
        let mut finding = Finding::new(Code::TermFalls);
        (finding.node, finding.actual) = (Some(1), Some(u64::MAX));
        let run =
            Run { warnings: vec![Finding::new(Code::HeartbeatLate)], ..Run::sample("count_2b", 0, Some(finding)) };
        let summary = RunSummary::from(&run);
        assert_eq!(serde_json::from_str::<RunSummary>(&summary.whole()).expect("it is one"), summary);
        let json: serde_json::Value = serde_json::from_str(&summary.json()).expect("it is JSON");
        assert_eq!([&json["code"], &json["class"], &json["rule"]], ["term-falls", "safety", "Monotone"]);
        assert_eq!([&json["node"], &json["actual"]], [1, u64::MAX]);
        assert_eq!([&json["warnings"][0]["code"], &json["warnings"][0]["rule"]], ["heartbeat-late", "Leaders.1"]);
    }

    #[test]
    fn a_line_without_a_class_is_a_safety_violation_only_if_its_rule_leaves_no_doubt() {
        for (kind, rule, class) in [
            (Kind::Safety, "Figure3.ElectionSafety", Class::Safety),
            (Kind::NotLinearizable, "Linearizable", Class::Safety),
            (Kind::Safety, "Monotone", Class::Failure),
            (Kind::Panic, "LockHeld", Class::Failure),
        ] {
            let run = Run::sample("count_2b", 0, Some(Finding::from(Violation::new(kind, rule, ""))));
            let summary = RunSummary { finding: FindingFields::default(), ..RunSummary::from(&run) };
            assert_eq!(summary.class(), Some(class), "{rule}");
        }
    }

    #[test]
    fn what_another_release_has_seen_is_left_out() {
        let line = r#"{"test":"a","part":"2a","seed":"7","verdict":"pass","kind":null,"rule":null,"message":null,
            "virtual_us":1,"wall_us":2,"cpu_us":3,"steps":4,"rpcs":5,"bytes":6,"hash":"0","sights":["View","Comet"]}"#;
        let line: RunSummary = serde_json::from_str(line).expect("it is a run");
        assert_eq!((line.seed, line.goals), (7, BTreeSet::from([Goal::View])));
    }
}
