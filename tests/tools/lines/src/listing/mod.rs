//! Implements `--lines` and `--at`, which list the decisive reaction, and then the values that it has used.
//!
//! | File | Purpose |
//! |---|---|
//! | `turns.rs` | Chooses the turns whose lines are shown |
//! | `decisive.rs` | Ranks the turns, and finds the line that decides |
//! | `handler.rs` | Finds the function that does the work, if the marked line only dispatches |
//! | `tree.rs` | Groups a turn's hits into calls and iterations |
//! | `rows.rs`, `folding.rs` | Turn those into rows, and fold what would only repeat or distract |
//! | `passing.rs` | Removes the rows that only pass something on |
//! | `sections.rs` | Fits the rows of a turn into their room |
//! | `text.rs` | Formats them |
//! | `values.rs` | Chooses the values for the table |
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
mod turns;
mod values;

use std::collections::BTreeSet;

use plumbing::listing_request::{Choice, Question, Request, Turn};
use probed::protocol::Search;

use self::table::Entry;
use self::turns::Examined;
use self::values::{is_worth_a_row, with_most_turns};
use crate::layout::{counted, next_step, wrapped};
use crate::notes::Length;
use crate::recorded::{Recorded, settle};
use crate::replay::Replay;
use crate::source::Sources;

/// The tables get the lines that the reaction leaves of this many, within the following limits.
const LINES_WANTED: usize = 35;
/// The fewest and the most rows for the values that the lines have used, and for the report's other turns.
const VALUE_ROWS: (usize, usize) = (4, 8);
const TURN_ROWS: (usize, usize) = (1, 6);
/// The lines for the titles of the tables, and for the sentences below them.
const FRAME_LINES: usize = 5;

pub(crate) struct Lister<'l, 'r> {
    pub(crate) recorded: &'l Recorded<'r>,
    choice: &'l Choice,
    length: Length,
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
    settle((request, sources), replays, (turns, search), |recorded| answer(&Lister { recorded, choice, length }))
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

impl Lister<'_, '_> {
    fn text(&self) -> Option<String> {
        let Self { recorded, length, .. } = *self;
        let is_verbose = recorded.request.is_verbose;
        let (listed, others) = self.turns();
        if listed.is_empty() {
            return None;
        }
        let mut text = self.merged(&listed);

        let room = LINES_WANTED.saturating_sub(text.lines().count() + FRAME_LINES);
        let limit = |room: usize, (fewest, most)| if is_verbose { usize::MAX } else { room.clamp(fewest, most) };
        let used = self.used(&listed);
        let values = used.iter().filter(|read| is_verbose || is_worth_a_row(read));
        let values = with_most_turns(values.collect(), limit(room.saturating_sub(TURN_ROWS.0), VALUE_ROWS));
        let values = Vec::from_iter(values.into_iter().map(|read| Entry::of_value(recorded, read, length)));
        let omitted_values = used.len() - values.len();
        let missed = absences::missed_changes(recorded, listed.iter().chain(&others), length);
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
            text.extend(absences::stubs(recorded));
            text.extend(absences::unreached_branches(recorded, &listed).map(|fact| wrapped("", "  ", &fact)));
        }
        if is_verbose && !others.is_empty() {
            text += &format!("\nThe lines of those turns:\n{}", self.merged(&others));
        }
        let first = tables.into_iter().flat_map(|(_, entries)| entries).find_map(|entry| entry.target.as_ref().ok());
        text.extend(first.map(|target| next_step(recorded.request, target.order)));
        Some(format!("{}\n", text.trim_end()))
    }
}

/// Says what `--verbose` adds: this many `values` and `turns`, and the lines that are folded in the `listed` turns.
fn omissions(listed: &[Examined<'_>], values: usize, turns: usize) -> Option<String> {
    let counts = [(values, "value"), (turns, "turn")].into_iter().filter(|(count, _)| *count > 0);
    let lines = listed.iter().any(|turn| turn.section.is_folded).then(|| "the folded lines".to_owned());
    let parts = Vec::from_iter(counts.map(|(count, noun)| counted(count, noun)).chain(lines));
    (!parts.is_empty()).then(|| format!("--verbose adds {}", parts.join(", ")))
}
