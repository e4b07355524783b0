//! Chooses the turns whose lines a listing shows, and finds the rows and the deciding values of each.

use std::collections::BTreeSet;
use std::rc::Rc;

use plumbing::listing_request::{Question, Relevance};

use super::Lister;
use super::decisive::{self, Candidate, Decision};
use super::rows::{Content, Row};
use super::sections::{SCREEN_ROWS, Section};
use super::table::Entry;
use crate::origins::reads::Execution;
use crate::origins::steps::{Spot, Steps};
use crate::probe::{Kind, Role};

/// The most turns of the decisive reaction that are listed besides the decisive one.
const OTHER_SHARES_MAX: usize = 2;
/// The most lines of the decisive reaction with those turns. A turn that does not fit gets a row in a table instead.
const REACTION_ROWS_MAX: usize = 50;
/// A reaction with at most this many rows is followed by another turn, if both fit on a screen.
const SHORT_REACTION_ROWS: usize = 8;

/// A turn with its rows.
pub(super) struct Examined<'r> {
    pub(super) steps: Rc<Steps<'r>>,
    /// Why the turn runs.
    pub(super) cause: String,
    pub(super) section: Section,
    /// The values, conditions and statements that decide.
    pub(super) roots: Vec<Spot>,
    /// The marked condition or statement.
    pub(super) mark: Option<usize>,
    /// For each hit, whether the turn is listed for it.
    pub(super) own_work: Vec<bool>,
    pub(super) relevance: Relevance,
}

impl Examined<'_> {
    /// Returns false if the turn only passes a value on: it neither compares anything nor writes to the state.
    pub(super) fn decides(&self) -> bool {
        let mut own = (0..self.steps.hits.len()).filter(|hit| self.own_work[*hit]);
        let is_work = |hit: usize| {
            matches!(self.steps.probe(hit).kind, Kind::Comparison { .. } | Kind::Values { role: Role::State, .. })
        };
        !self.section.rows.is_empty()
            && (own.any(is_work) || decisive::changes_of(&self.steps, &self.own_work).next().is_some())
    }

    /// Returns the hits of the rows.
    pub(super) fn listed_hits(&self) -> impl DoubleEndedIterator<Item = usize> {
        let rows = self.section.rows.iter().filter(|row| row.place().is_some());
        rows.flat_map(|row| &row.orders).filter_map(|order| self.steps.position_of(*order))
    }

    /// Returns a row from which the reader can reach the turn's own work: its last change of the state, or else its end.
    pub(super) fn entry(&self) -> Option<Entry> {
        let change = decisive::changes_of(&self.steps, &self.own_work).next_back();
        let own = || self.listed_hits().filter(|hit| self.own_work[*hit]).max();
        let hit = change.or_else(own).or_else(|| self.listed_hits().max())?;
        let description = Some(format!("`{}` {}", self.steps.trace.actor.thread, self.cause));
        let target = Ok(Execution::of(&self.steps, Spot::of(hit)));
        Some(Entry { subject: String::new(), target, description, remark: None })
    }
}

impl<'r> Lister<'_, 'r> {
    /// Returns the turns whose lines are listed, the decisive one first, and then the report's other turns.
    pub(super) fn turns(&self) -> (Vec<Examined<'r>>, Vec<Examined<'r>>) {
        let candidates = decisive::candidates(self.recorded, self.choice);
        let all = candidates.iter().map(|candidate| self.examine(candidate));
        let mut others = Vec::from_iter(all.filter(|turn| !turn.section.rows.is_empty()));
        if others.is_empty() || matches!(self.recorded.request.question, Question::Call(_)) {
            return (others, Vec::new());
        }
        let decisive = others.remove(0);
        let mut shares = self.rest_of_reaction(&decisive);
        others.retain(|other| shares.iter().all(|share| share.steps.turn() != other.steps.turn()));
        // The reaction is listed up to its mark, unless a later thread has decided against sending a request.
        let end = decisive.listed_hits().max().map(|last| decisive.steps.hits[last].order);
        let mut rows = decisive.section.rows.len();
        let is_listed = |share: &mut Examined<'r>| {
            rows += share.section.rows.len();
            rows <= REACTION_ROWS_MAX && (Some(share.steps.hits[0].order) < end || self.choice.skipped.is_some())
        };
        let shares_listed = Vec::from_iter(shares.extract_if(.., is_listed));
        // A short reaction, such as a call that never succeeds, is explained by the next turn of the report.
        let mut listed = Vec::from_iter([decisive].into_iter().chain(shares_listed));
        let rows: usize = listed.iter().map(|turn| turn.section.rows.len()).sum();
        let is_alike = |other: &Examined<'r>| other.decides() && other.steps.crate_of(0) == listed[0].steps.crate_of(0);
        let next = others.iter().position(is_alike).filter(|_| rows <= SHORT_REACTION_ROWS);
        listed.extend(
            next.filter(|next| rows + others[*next].section.rows.len() <= SCREEN_ROWS).map(|next| others.remove(next)),
        );
        others.extend(shares);
        (listed, others)
    }

    /// Lists the other threads' shares of the `decisive` turn's reaction, without those that only pass a value on.
    fn rest_of_reaction(&self, decisive: &Examined<'r>) -> Vec<Examined<'r>> {
        let moments = self.choice.reaction.iter().filter(|moment| moment.turn != decisive.steps.turn());
        let moments = moments.filter(|_| decisive.relevance == Relevance::Marked);
        let candidates = moments.filter_map(|moment| Candidate::at(self.recorded, *moment, Relevance::Cited));
        let mut paths = BTreeSet::new();
        let shares = candidates.map(|candidate| self.examine(&candidate)).filter(|share| share.decides());
        // A leader's threads for its peers usually run the same lines.
        let is_new = |share: &Examined<'_>| paths.insert(Vec::from_iter(share.section.rows.iter().map(Row::place)));
        shares.filter(is_new).take(OTHER_SHARES_MAX).collect()
    }

    /// Lists the turn of `candidate`, and finds what decides in it.
    fn examine(&self, candidate: &Candidate<'r>) -> Examined<'r> {
        let Candidate { trace, relevance, .. } = *candidate;
        let steps = self.recorded.steps(trace);
        let mut own_work = decisive::own_work(self.recorded, candidate, &steps);
        let mut decision = match relevance {
            Relevance::Stalled => Decision::of_idle_thread(&steps, self.choice),
            _ => Decision::of(self.recorded, candidate, (&steps, &own_work)),
        };
        // The marked line may serve an earlier input of the turn than the one that the report names.
        let marked_event = decision.mark.map(|(hit, _)| steps.hits[hit].event);
        let mut candidate = candidate.clone();
        if let Some(event) = marked_event.filter(|event| !candidate.share.contains(event)) {
            (candidate.events, candidate.share) = (vec![event], self.recorded.work_around(trace.turn, event));
            own_work = decisive::own_work(self.recorded, &candidate, &steps);
        }
        // If something is missing, the lines after the mark may be those that omit it.
        decision.cut.take_if(|_| self.choice.is_omission || self.choice.missing.is_some());
        let deciding = steps.walk(&decision.roots, |_| true);
        let panic = self.choice.panic.as_ref().filter(|(turn, _)| *turn == trace.turn).map(|(_, stack)| &stack[..]);
        let mut section = Section::of_turn(&candidate, (&steps, &deciding), &decision, panic, self.length);

        if let Some((missing, mark)) = self.choice.missing.as_ref().zip(section.mark)
            && relevance == Relevance::Marked
            && !decision.is_beside_change
            && let Content::Code { notes, .. } = &mut section.rows[mark].content
        {
            notes.add_remark(format!("but {missing}"));
        }
        if decision.end.is_some() {
            section.add_remark("the loop was still repeating when the run was stopped".to_owned());
        }
        if let Some(place) = panic.and_then(<[_]>::last).filter(|place| !section.shows(self.recorded.sources, place)) {
            section.add(Content::Panic(place.clone()));
        }
        let ending = match relevance {
            _ if panic.is_some() => ", and panics",
            Relevance::Stalled => ", in its last turn",
            _ => "",
        };
        let event = marked_event.or(candidate.events.first().copied());
        let cause = self.recorded.cause(trace.turn, event.unwrap_or(steps.hits[0].event));
        let cause = format!("{cause}{ending}");
        let mark = decision.mark.map(|(hit, _)| hit);
        let mark = mark.map(|hit| steps.statement_of(hit).filter(|_| !steps.is_condition(hit)).unwrap_or(hit));
        Examined { steps, cause, section, mark, roots: decision.roots, own_work, relevance }
    }
}
