//! Omits Raft details from reports about a failure in a service, clerk or controller.
//!
//! In such a run, no Raft rule was violated, and in lab 4 the student may be using the provided Raft implementation.
//! Raft's elections and thread scheduling affect only the timing of the run, so they do not help to explain the
//! failure.

use labsim::decision::{Decision, Kind};
use labsim::note::Note;

/// The note topics used by the provided Raft and by the examples in the handouts.
const RAFT_TOPICS: [&str; 3] = ["election", "members", "log"];
const RAFT_METHODS: [&str; 3] = ["AppendEntries", "RequestVote", "InstallSnapshot"];

pub(super) fn is_note_of_raft(note: &Note) -> bool {
    RAFT_TOPICS.contains(&note.topic.as_str())
}

/// True if a service's report should list `decision`. Preemptions inside Raft or std are never listed. If the list is
/// too long (`is_crowded`), delays and the loss or duplication of Raft's messages are omitted too.
pub(super) fn is_worth_a_line(decision: &Decision, is_crowded: bool) -> bool {
    let text = decision.text.replace('\\', "/");
    match decision.name.kind() {
        Kind::Preemption => {
            ![" at raft/", "/library/core/", "/library/std/", "/library/alloc/"].iter().any(|path| text.contains(path))
        }
        Kind::Delay | Kind::SlowSync | Kind::LateStart | Kind::WakeUp => !is_crowded,
        Kind::Loss | Kind::Duplicate => !is_crowded || !RAFT_METHODS.iter().any(|method| text.contains(method)),
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use grading::check::{Code, Finding};
    use labsim::decision::Name;

    use super::super::diagnostic::Style;
    use super::super::run_report::full_report;
    use super::*;
    use crate::run::{Outcome, Report, Run, Saved};

    /// Returns the report of a saved run with a few decisions of each kind, `delays` late messages, and two notes.
    fn report(code: Code, delays: u64) -> String {
        let mut run = Run::sample("reelection_2a", 0, Some(Finding::new(code)));
        let decisions = [
            (Kind::Loss, "the answer to Put is lost"),
            (Kind::Preemption, "`Get` is preempted at kvraft/shards/src/server.rs:9:1"),
            (Kind::Preemption, "`saver` is preempted at raft/src/save.rs:79:32"),
            (Kind::Preemption, "`applier` is preempted at /rustc/59/library/core/src/ops/function.rs:250:5"),
        ];
        let late = (0..delays).map(|ms| (Kind::Delay, format!("AppendEntries is {ms} ms late")));
        let decision = |(kind, text)| Decision { name: Name(kind, 0, 0), at: Default::default(), text };
        run.decisions.story =
            decisions.map(|(kind, text)| (kind, text.to_owned())).into_iter().chain(late).map(decision).collect();
        let Outcome::Failed(failure) = &mut run.outcome else { unreachable!() };
        let note = |topic: &str| Note {
            at: Default::default(),
            node: None,
            thread: String::new(),
            topic: topic.to_owned(),
            text: "text".to_owned(),
        };
        failure.notes = vec![note("mine"), note("election")];
        let saved = Some(Saved { path: String::new(), file: Default::default() });
        // Check both styles: only a verbose report lists the decisions, and only a short report filters the notes.
        let report = Report { saved, ..run.into() };
        full_report(&report, Style { follows_output: true, ..Style::VERBOSE }) + &full_report(&report, Style::default())
    }

    #[test]
    fn only_a_report_about_raft_has_the_details_of_raft() {
        let has = |code, delays| {
            let text = report(code, delays);
            ["Put is lost", "server.rs", "mine:", "ms late", "save.rs", "function.rs", "election:"]
                .map(|part| text.contains(part))
        };
        assert_eq!(has(Code::TwoLeaders, 1), [true; 7]);
        assert_eq!(has(Code::FrozenShardServed, 1), [true, true, true, true, false, false, false]);
        assert_eq!(has(Code::FrozenShardServed, 40), [true, true, true, false, false, false, false]);
    }
}
