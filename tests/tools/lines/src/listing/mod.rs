//! Implements `--lines` and `--at`, which list the decisive reaction, and then the values that it has used.
//!
//! | File | Purpose |
//! |---|---|
//! | `decisive.rs` | Chooses the turn, and the line in it that decides |
//! | `handler.rs` | Finds the function that does the work, if the marked line only dispatches |
//! | `tree.rs` | Groups a turn's hits into calls and iterations |
//! | `rows.rs`, `folding.rs` | Turn those into rows, and fold what would only repeat or distract |
//! | `passing.rs` | Removes the rows that only pass something on |
//! | `sections.rs` | Fits the rows of a turn into their room |
//! | `text.rs` | Formats them |
//! | `table.rs` | Formats the values and the other turns that the reader can follow |
//! | `absences.rs` | States what did not happen |
//! | `outline.rs` | Gives the same choices and rows to the run page |

mod absences;
mod decisive;
mod folding;
mod handler;
pub(crate) mod outline;
mod passing;
pub(crate) mod rows;
mod sections;
mod table;
mod text;
mod tree;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use plumbing::listing_request::{Choice, Question, Relevance, Request, Turn};
use probed::protocol::Search;

use self::decisive::{Candidate, Decision};
use self::rows::{Content, Row};
use self::sections::{SCREEN_ROWS, Section};
use self::table::Entry;
use self::text::{Part, Printer};
use crate::layout::{counted, next_step, wrapped};
use crate::notes::Length;
use crate::origins::reads::{Execution, Read};
use crate::origins::steps::{Spot, Steps};
use crate::origins::used::Used;
use crate::probe::{Kind, Role};
use crate::recorded::{Recorded, settle};
use crate::replay::Replay;
use crate::source::Sources;

/// The most turns of the decisive reaction that are listed besides the decisive one.
const OTHER_SHARES_MAX: usize = 2;
/// The most lines of the decisive reaction with those turns. A turn that does not fit gets a row in a table instead.
const REACTION_ROWS_MAX: usize = 50;
/// A reaction with at most this many rows is followed by another turn, if both fit on a screen.
const SHORT_REACTION_ROWS: usize = 8;
/// The tables get the lines that the reaction leaves of this many, within the following limits.
const LINES_WANTED: usize = 35;
/// The fewest and the most rows for the values that the lines have used, and for the report's other turns.
const VALUE_ROWS: (usize, usize) = (4, 8);
const TURN_ROWS: (usize, usize) = (1, 6);
/// The lines for the titles of the tables, and for the sentences below them.
const FRAME_LINES: usize = 5;

pub(crate) struct Lister<'l, 'r> {
    recorded: &'l Recorded<'r>,
    choice: &'l Choice,
    printer: Printer<'l, 'r>,
}

/// Replays the run until `answer` has all turns that it asks for. It starts with the chosen turns and with `turns`.
pub(crate) fn settle_with<T>(
    request: &Request,
    sources: &Sources,
    replays: &mut dyn Replay,
    mut turns: BTreeSet<Turn>,
    answer: impl Fn(&Lister<'_, '_>) -> T,
) -> Result<T, String> {
    let no_choice = Choice::default();
    let (choice, search) = match &request.question {
        Question::Failure(choice) | Question::Call(choice) => {
            (choice, choice.copy.map_or(Search::Nothing, Search::Copy))
        }
        Question::At(order) => (&no_choice, Search::Hit(*order)),
        Question::Line(..) | Question::Field(..) => (&no_choice, Search::Nothing),
    };
    turns.extend(choice.turns.iter().map(|chosen| chosen.moment.turn));
    turns.extend(choice.reaction.iter().map(|moment| moment.turn));
    let length = if request.is_verbose { Length::Whole } else { Length::Brief };
    settle((request, sources), replays, (turns, search), |recorded| {
        answer(&Lister { recorded, choice, printer: Printer { recorded, length } })
    })
}

pub(crate) fn text(request: &Request, sources: &Sources, replays: &mut dyn Replay) -> Result<String, String> {
    let text = settle_with(request, sources, replays, BTreeSet::new(), |lister| lister.text())?;
    match (text, &request.question) {
        (Some(text), _) => Ok(text),
        (None, Question::At(order)) => {
            Err(format!("this run has no position {order}; take the number from a listing of the same run and code"))
        }
        (None, _) => Ok("No traced line of your code runs at the events in question. To see the values of any line, \
                         use --line FILE:LINE.\n"
            .to_owned()),
    }
}

/// A turn with its rows.
struct Examined<'r> {
    part: Part<'r>,
    steps: Steps<'r>,
    /// The values, conditions and statements that decide.
    roots: Vec<Spot>,
    /// The marked condition or statement.
    mark: Option<usize>,
    /// For each hit, whether the turn is listed for it.
    own_work: Vec<bool>,
    relevance: Relevance,
}

impl Examined<'_> {
    /// Returns false if the turn only passes a value on: it neither compares anything nor writes to the state.
    fn decides(&self) -> bool {
        let mut own = (0..self.steps.hits.len()).filter(|hit| self.own_work[*hit]);
        let is_work = |hit: usize| {
            matches!(self.steps.probe(hit).kind, Kind::Comparison { .. } | Kind::Values { role: Role::State, .. })
        };
        !self.part.section.rows.is_empty()
            && (own.any(is_work) || decisive::changes_of(&self.steps, &self.own_work).next().is_some())
    }

    /// Returns the hits of the rows.
    fn listed_hits(&self) -> impl DoubleEndedIterator<Item = usize> {
        let rows = self.part.section.rows.iter().filter(|row| row.place().is_some());
        rows.flat_map(|row| &row.orders).filter_map(|order| self.steps.position_of(*order))
    }

    /// Returns a row from which the reader can reach the turn's own work: its last change of the state, or else its end.
    fn entry(&self) -> Option<Entry> {
        let change = decisive::changes_of(&self.steps, &self.own_work).next_back();
        let own = || self.listed_hits().filter(|hit| self.own_work[*hit]).max();
        let hit = change.or_else(own).or_else(|| self.listed_hits().max())?;
        let description = Some(format!("`{}` {}", self.part.trace.actor.thread, self.part.cause));
        let target = Ok(Execution::of(&self.steps, Spot::of(hit)));
        Some(Entry { subject: String::new(), target, description, remark: None })
    }
}

impl<'r> Lister<'_, 'r> {
    fn text(&self) -> Option<String> {
        let Self { recorded, printer, .. } = self;
        let is_verbose = recorded.request.is_verbose;
        let (listed, others) = self.turns();
        if listed.is_empty() {
            return None;
        }
        let mut text = printer.merged(&Vec::from_iter(listed.iter().map(|turn| &turn.part)));

        let room = LINES_WANTED.saturating_sub(text.lines().count() + FRAME_LINES);
        let limit = |room: usize, (fewest, most)| if is_verbose { usize::MAX } else { room.clamp(fewest, most) };
        let used = self.used(&listed);
        let values = used.iter().filter(|read| is_verbose || is_worth_a_row(read));
        let values = with_most_turns(values.collect(), limit(room.saturating_sub(TURN_ROWS.0), VALUE_ROWS));
        let values = Vec::from_iter(values.into_iter().map(|read| Entry::of_value(recorded, read, printer.length)));
        let omitted_values = used.len() - values.len();
        let missed = absences::missed_changes(recorded, listed.iter().chain(&others), printer.length);
        // If the run ends with a violation, no thread has had the time to look again.
        let (unseen, missed) = missed.filter(|_| self.choice.is_omission).unwrap_or_default();
        let is_reached = |turn: &Examined<'_>| {
            values.iter().chain(&missed).any(|row| row.target.as_ref().is_ok_and(|it| it.turn == turn.steps.turn()))
        };
        let turns = others.iter().filter(|turn| is_verbose || turn.decides() && !is_reached(turn));
        let turns = turns.filter_map(Examined::entry).take(limit(room.saturating_sub(values.len()), TURN_ROWS));
        let turns = Vec::from_iter(turns);
        let tables = [("These lines used", &values), (&unseen, &missed), ("Other turns behind the report", &turns)];
        text += "\n";
        let mut omissions = omissions(&listed, omitted_values, others.len() - turns.len());
        for (title, entries) in tables.iter().filter(|(_, entries)| !entries.is_empty()) {
            let remark = omissions.take().map(|omissions| format!(" ({omissions})")).unwrap_or_default();
            text += &wrapped("", "  ", &format!("{title}{remark}:"));
            text += &table::text(recorded, entries);
        }
        text.extend(omissions.map(|omissions| format!("({omissions})\n")));

        if matches!(recorded.request.question, Question::Failure(_)) {
            text.extend(absences::unreached_branches(recorded, &listed).map(|fact| wrapped("", "  ", &fact)));
        }
        if is_verbose && !others.is_empty() {
            let parts = Vec::from_iter(others.iter().map(|turn| &turn.part));
            text += &format!("\nThe lines of those turns:\n{}", printer.merged(&parts));
        }
        let first = tables.into_iter().flat_map(|(_, entries)| entries).find_map(|entry| entry.target.as_ref().ok());
        text.extend(first.map(|target| next_step(recorded.request, target.order)));
        Some(format!("{}\n", text.trim_end()))
    }

    /// Returns the turns whose lines are listed, the decisive one first, and then the report's other turns.
    fn turns(&self) -> (Vec<Examined<'r>>, Vec<Examined<'r>>) {
        let candidates = decisive::candidates(self.recorded, self.choice);
        let all = candidates.iter().map(|candidate| self.examine(candidate));
        let mut others = Vec::from_iter(all.filter(|turn| !turn.part.section.rows.is_empty()));
        if others.is_empty() || matches!(self.recorded.request.question, Question::Call(_)) {
            return (others, Vec::new());
        }
        let decisive = others.remove(0);
        let mut shares = self.rest_of_reaction(&decisive);
        others.retain(|other| shares.iter().all(|share| share.steps.turn() != other.steps.turn()));
        // The reaction is listed up to its mark, unless a later thread has decided against sending a request.
        let end = decisive.listed_hits().max().map(|last| decisive.steps.hits[last].order);
        let mut rows = decisive.part.section.rows.len();
        let is_listed = |share: &mut Examined<'r>| {
            rows += share.part.section.rows.len();
            rows <= REACTION_ROWS_MAX && (Some(share.steps.hits[0].order) < end || self.choice.skipped.is_some())
        };
        let shares_listed = Vec::from_iter(shares.extract_if(.., is_listed));
        // A short reaction, such as a call that never succeeds, is explained by the next turn of the report.
        let mut listed = Vec::from_iter([decisive].into_iter().chain(shares_listed));
        let rows: usize = listed.iter().map(|turn| turn.part.section.rows.len()).sum();
        let is_alike = |other: &Examined<'r>| other.decides() && other.steps.crate_of(0) == listed[0].steps.crate_of(0);
        let next = others.iter().position(is_alike).filter(|_| rows <= SHORT_REACTION_ROWS);
        listed.extend(
            next.filter(|next| rows + others[*next].part.section.rows.len() <= SCREEN_ROWS)
                .map(|next| others.remove(next)),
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
        let is_new =
            |share: &Examined<'_>| paths.insert(Vec::from_iter(share.part.section.rows.iter().map(Row::place)));
        shares.filter(is_new).take(OTHER_SHARES_MAX).collect()
    }

    /// Returns the values that the `listed` turns take from elsewhere: first those that have decided the mark, then those
    /// of the other conditions, and then the rest. Values without an exact source come last.
    fn used(&self, listed: &[Examined<'r>]) -> Vec<Read<'r>> {
        let extent = |turn: &Examined<'r>| {
            let order = |hit: usize| turn.steps.hits[hit].order;
            let own = (0..turn.own_work.len()).filter(|hit| turn.own_work[*hit]);
            let first = turn.listed_hits().chain(own).min()?;
            Some((turn.steps.turn(), order(first)..u64::MAX))
        };
        let mut used = Used::new(self.recorded, listed.iter().filter_map(extent).collect());
        for Examined { steps, roots, mark, .. } in listed {
            let mut roots = roots.clone();
            roots.sort_by_key(|root| Reverse((Some(root.hit) == *mark, steps.is_condition(root.hit), *root)));
            roots.into_iter().for_each(|root| used.add(steps, root));
        }
        for is_root in [Steps::is_condition, Steps::is_step] {
            for turn in listed {
                let roots = turn.listed_hits().rev().filter(|hit| is_root(&turn.steps, *hit));
                roots.for_each(|root| used.add(&turn.steps, Spot::of(root)));
            }
        }
        used.values.sort_by_key(|Read { provenance, .. }| (provenance.target.is_none(), provenance.is_inexact));
        used.values
    }

    /// Lists the turn of `candidate`, and finds what decides in it.
    fn examine(&self, candidate: &Candidate<'r>) -> Examined<'r> {
        let Candidate { trace, relevance, .. } = *candidate;
        let steps = Steps::new(self.recorded.sources, trace);
        let own_work = decisive::own_work(self.recorded, candidate, &steps);
        let mut decision = match relevance {
            Relevance::Stalled => Decision::of_idle_thread(&steps, self.choice),
            _ => Decision::of(self.recorded, candidate, (&steps, &own_work)),
        };
        // If something is missing, the lines after the mark may be those that omit it.
        decision.cut.take_if(|_| self.choice.is_omission || self.choice.missing.is_some());
        let deciding = steps.walk(&decision.roots, |_| true);
        let panic = self.choice.panic.as_ref().filter(|(turn, _)| *turn == trace.turn).map(|(_, stack)| &stack[..]);
        let mut section = Section::of_turn(candidate, (&steps, &deciding), &decision, panic, self.printer.length);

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
        let event = decision.mark.map(|(hit, _)| steps.hits[hit].event).or(candidate.events.first().copied());
        let cause = self.recorded.cause(trace.turn, event.unwrap_or(steps.hits[0].event));
        let part = Part { trace, cause: format!("{cause}{ending}"), section };
        let mark = decision.mark.map(|(hit, _)| hit);
        let mark = mark.map(|hit| steps.statement_of(hit).filter(|_| !steps.is_condition(hit)).unwrap_or(hit));
        Examined { part, steps, mark, roots: decision.roots, own_work, relevance }
    }
}

/// Returns false for a variable without a source, which may not come from elsewhere, and for a whole struct without one.
fn is_worth_a_row(Read { label, text, provenance, .. }: &Read<'_>) -> bool {
    let is_exact = provenance.target.is_some() && !provenance.is_inexact;
    is_exact || (label.contains('.') || provenance.target.is_some()) && !text.contains(" { ")
}

/// Removes the last `values` until `most` are left, beginning with those whose turn an earlier one already leads to.
fn with_most_turns<'a, 'r>(mut values: Vec<&'a Read<'r>>, most: usize) -> Vec<&'a Read<'r>> {
    let mut turns = BTreeSet::new();
    let is_repeated = |read: &&Read<'_>| !turns.insert(read.provenance.target.map(|target| target.turn));
    let repeated = Vec::from_iter(values.iter().map(is_repeated));
    for position in (most / 2..values.len()).rev().filter(|position| repeated[*position]) {
        if values.len() > most {
            values.remove(position);
        }
    }
    values.truncate(most);
    values
}

/// Says what `--verbose` adds: this many `values` and `turns`, and the lines that are folded in the `listed` turns.
fn omissions(listed: &[Examined<'_>], values: usize, turns: usize) -> Option<String> {
    let counts = [(values, "value"), (turns, "turn")].into_iter().filter(|(count, _)| *count > 0);
    let lines = listed.iter().any(|turn| turn.part.section.is_folded).then(|| "the folded lines".to_owned());
    let parts = Vec::from_iter(counts.map(|(count, noun)| counted(count, noun)).chain(lines));
    (!parts.is_empty()).then(|| format!("--verbose adds {}", parts.join(", ")))
}
