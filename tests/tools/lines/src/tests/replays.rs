//! Tests how often and how far a run is repeated.

use std::collections::BTreeSet;

use plumbing::listing_request::{Choice, Question, Relevance, Turn};
use probed::protocol::{Ending, Recording, Search};

use super::program::{Run, SAMPLE};
use crate::replay::{Replay, Replays};

/// Notes how each replay ends.
struct Counted<'r>(Replays<'r>, Vec<Ending>);

impl Replay for Counted<'_> {
    fn record_until(
        &mut self,
        turns: &BTreeSet<Turn>,
        search: Search,
        until: Option<BTreeSet<Turn>>,
    ) -> Result<Recording, String> {
        self.0.record_until(turns, search, until).inspect(|recording| self.1.push(recording.ending.clone()))
    }
}

fn endings(run: &mut Run<'_>, question: Question) -> Vec<Ending> {
    run.request.question = question;
    let mut counted = Counted(run.replays(), Vec::new());
    crate::text(&run.request, &SAMPLE.sources, &mut counted).unwrap();
    counted.1
}

#[test]
fn a_call_or_a_position_is_served_without_the_rest_of_the_run() {
    let mut run = SAMPLE.run("fields");
    let turns = vec![run.turn_of("state.term += 1", Relevance::Cited)];
    assert_eq!(endings(&mut run, Question::Call(Choice { turns, ..Choice::default() })), [Ending::SameSoFar]);
    let position = run.at("state.term.max(2)").row("state.term = 2", "state.term += 1");
    assert_eq!(endings(&mut run, position), [Ending::SameSoFar, Ending::SameSoFar]);
}

#[test]
fn a_long_value_at_a_position_is_checked_in_one_more_replay() {
    let mut run = SAMPLE.run("long");
    let position = run.at("state.log.len() + 4").row("state.log = [100000, .. 999 more, 1]", "grower");
    assert_eq!(endings(&mut run, position), vec![Ending::SameSoFar; 3]);
}

#[test]
fn a_failure_takes_one_whole_replay_and_at_most_one_more() {
    let mut run = SAMPLE.run("long");
    let turns = vec![run.turn_of("state.log.len() + 4", Relevance::Marked)];
    let mark = Some(SAMPLE.place("state.log.len() + 4"));
    let endings = endings(&mut run, Question::Failure(Choice { turns, mark, ..Choice::default() }));
    assert_eq!((endings.len(), &endings[0]), (2, &Ending::Same));
}

#[test]
fn a_replay_that_differs_at_its_checkpoint_is_rejected() {
    let mut run = SAMPLE.run("fields");
    let turn = run.turn_of("state.term += 1", Relevance::Cited).moment.turn;
    run.request.run.checkpoints.values_mut().for_each(|hash| *hash ^= 1);
    let mut replays = run.replays();
    replays.plan.until = Some(BTreeSet::from([turn]));
    assert!(replays.run().unwrap().is_err_and(|mismatch| mismatch.error().contains("differs")));
}
