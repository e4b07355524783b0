//! Implements `--lines` and `--at`, which list the decisive reaction, and then the origins of its values.
//!
//! | File | Purpose |
//! |---|---|
//! | `decisive.rs` | Chooses the turn, and the line in it that decides |
//! | `handler.rs` | Finds the function that does the work, if the marked line only dispatches |
//! | `tree.rs` | Groups a turn's hits into calls and iterations |
//! | `rows.rs`, `folding.rs` | Turn those into rows, and fold what would only repeat or distract |
//! | `sections.rs` | Fits the rows of a turn or an origin into their room |
//! | `stubs.rs` | Adds the calls in other turns that ignore their arguments |
//! | `excerpts.rs` | Adds lines of other turns, if one turn is not enough |
//! | `text.rs` | Formats them |
//! | `outline.rs` | Gives the same choices and rows to the run page |

mod decisive;
mod excerpts;
mod folding;
mod handler;
pub(crate) mod outline;
pub(crate) mod rows;
mod sections;
mod stubs;
mod text;
mod tree;

use std::collections::BTreeSet;

use plumbing::listing_request::{Choice, Question, Relevance, Request, Turn};
use probed::protocol::Search;

use self::decisive::{Candidate, Decision};
use self::rows::{Content, Row};
use self::sections::Section;
use self::text::{Part, Printer};
use crate::layout::{counted, next_step, wrapped};
use crate::notes::Length;
use crate::origins::slice::Slice;
use crate::origins::steps::Steps;
use crate::origins::wanted::{self, Wanted};
use crate::origins::{self, Origin};
use crate::probe::Kind;
use crate::recorded::{Recorded, settle};
use crate::replay::Replay;
use crate::source::Sources;

/// Origins are added only while the listing stays within this many lines. See [`Limits`].
const LINES_WANTED: usize = 33;
/// The most turns of the decisive reaction that are listed besides the decisive one.
const OTHER_SHARES_MAX: usize = 2;
const ORIGINS_MAX: usize = 4;
const VERBOSE_ORIGINS_MAX: usize = 12;
/// The most rows of the first origin, and of each other one.
const ORIGIN_ROWS: [usize; 2] = [4, 2];
const VERBOSE_ORIGIN_ROWS: usize = 8;
/// The most lines of a listing with excerpts, if the failure may be explained by any of its turns.
const UNCERTAIN_LINES_MAX: usize = 70;
const EXCERPTS_HEADING: &str = "\nSelected lines from other turns of the story (lines in between are omitted):";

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

/// A turn with what its decisive line depends on.
struct Examined<'r> {
    part: Part<'r>,
    steps: Steps<'r>,
    slice: Slice,
    wanted: Vec<Wanted>,
    /// For each hit, whether the turn is listed for it.
    own_work: Vec<bool>,
    relevance: Relevance,
    /// True if no line of the turn is known to decide anything.
    is_inconclusive: bool,
}

impl Examined<'_> {
    /// Returns false if the turn only passes a value on: it neither compares anything nor changes the state.
    fn decides(&self) -> bool {
        let mut own = (0..self.steps.hits.len()).filter(|hit| self.own_work[*hit]);
        let compares = own.any(|hit| matches!(self.steps.probe(hit).kind, Kind::Comparison { .. }));
        !self.part.section.rows.is_empty()
            && (compares || decisive::changes_of(&self.steps, &self.own_work).next().is_some())
    }
}

/// How much a listing adds to its decisive turn.
struct Limits {
    /// How many origins are listed even if they do not fit.
    origins_min: usize,
    /// The most lines that it may have after the origins are added, and after the excerpts are.
    with_origins: usize,
    with_excerpts: usize,
}

impl<'r> Lister<'_, 'r> {
    fn text(&self) -> Option<String> {
        let request = self.recorded.request;
        let candidates = decisive::candidates(self.recorded, self.choice);
        let mut turns = self.examined(&candidates);
        if matches!(request.question, Question::Call(_)) {
            return self.call_text(turns.map(|it| it.part).collect());
        }
        let decisive = turns.next()?;
        let origins = self.origins(&decisive);
        let mut text = self.printer.merged(std::slice::from_ref(&decisive.part));
        let decisive_lines = text.lines().count();
        let mut reaction = self.rest_of_reaction(&decisive);
        let is_listed = |turn: Turn| reaction.iter().any(|part| part.trace.turn == turn);
        let listed = Vec::from_iter(candidates.iter().map(|it| it.trace.turn).filter(|turn| is_listed(*turn)));
        let turns = turns.filter(|it| !listed.contains(&it.part.trace.turn));
        if !reaction.is_empty() {
            reaction.push(self.examined(&candidates).next()?.part);
            text = self.printer.merged(&reaction);
        }
        // The other threads' lines do not take the room of the origins.
        let other_lines = text.lines().count() - decisive_lines;

        let others = Vec::from_iter(candidates.iter().map(|it| Steps::new(self.recorded.sources, it.trace)));
        let searched = origins.iter().map(|origin| &origin.steps).chain(&others);
        let mut stubs = stubs::of(&self.printer, &decisive.part.section, searched);
        let unexplained = wanted::unexplained(&decisive.steps, &decisive.slice);
        let unexplained = unexplained.map(|it| wrapped("", "  ", &it)).unwrap_or_default();

        let limits = self.limits(&decisive, &origins);
        let used = [&text, &unexplained, &self.printer.each(&stubs)].map(|it| it.lines().count()).iter().sum::<usize>()
            - other_lines;
        let fitted = self.fitted(&origins, limits.origins_min, limits.with_origins.saturating_sub(used));
        stubs.retain(|stub| !fitted.iter().any(|origin| origin.section.has_last_line_of(&stub.section)));
        text += &(self.printer.each(&fitted) + &unexplained + &self.printer.each(&stubs));

        // A turn that only returns has no line to show.
        let mut omitted =
            others.iter().filter(|steps| steps.hits.iter().any(|hit| !hit.is_return)).count() - 1 - listed.len();
        if request.is_verbose && omitted > 0 {
            let others = Vec::from_iter(turns.map(|it| it.part));
            text += &format!("\nThe other turns that the report is about:\n{}", self.printer.merged(&others));
            omitted = 0;
        } else if limits.with_excerpts > 0 {
            let room = limits.with_excerpts.saturating_sub(text.lines().count() + EXCERPTS_HEADING.lines().count());
            let shown = Vec::from_iter(std::iter::once(&decisive.part).chain(&fitted).chain(&stubs));
            let excerpts = excerpts::of(&self.printer, &shown, turns, room);
            text.extend(excerpts.first().map(|_| EXCERPTS_HEADING));
            text += &self.printer.each(&excerpts);
            omitted -= excerpts.len();
        }
        text += &omissions(origins.len() - fitted.len(), omitted, &decisive.part.section.folded_functions);
        let further = origins.first().map(|origin| origin.steps.hits[origin.targets[0].hit].order);
        Some(text + &further.map(|order| next_step(request, order)).unwrap_or_default())
    }

    /// Lists the other threads' shares of the `decisive` turn's reaction, without those that only pass a value on.
    fn rest_of_reaction(&self, decisive: &Examined<'r>) -> Vec<Part<'r>> {
        let moments = self.choice.reaction.iter().filter(|moment| moment.turn != decisive.steps.turn());
        let moments = moments.filter(|_| decisive.relevance == Relevance::Marked);
        let candidates = moments.filter_map(|moment| Candidate::at(self.recorded, *moment, Relevance::Cited));
        let mut paths = BTreeSet::new();
        let shares = candidates.map(|candidate| self.examine(&candidate)).filter(|share| share.decides());
        // A leader's threads for its peers usually run the same lines.
        let is_new =
            |share: &Examined<'_>| paths.insert(Vec::from_iter(share.part.section.rows.iter().map(Row::place)));
        shares.filter(is_new).take(OTHER_SHARES_MAX).map(|share| share.part).collect()
    }

    fn limits(&self, decisive: &Examined<'_>, origins: &[Origin<'_>]) -> Limits {
        let near = usize::from(origins.first().is_some_and(Origin::is_near));
        let usual = Limits { origins_min: near, with_origins: LINES_WANTED, with_excerpts: 0 };
        if self.choice.is_of_clients {
            // Only several turns together explain wrong results, so excerpts tell more than distant origins.
            Limits { with_origins: 0, with_excerpts: UNCERTAIN_LINES_MAX, ..usual }
        } else if decisive.relevance < Relevance::Marked {
            Limits { with_excerpts: UNCERTAIN_LINES_MAX, ..usual }
        } else if decisive.is_inconclusive || origins.is_empty() {
            // A value is not important merely because the turn's last lines use it.
            Limits { origins_min: 0, with_excerpts: LINES_WANTED, ..usual }
        } else {
            usual
        }
    }

    /// Lists all turns of a call.
    fn call_text(&self, parts: Vec<Part<'r>>) -> Option<String> {
        let first_end = parts.iter().filter_map(|part| part.section.rows.last()?.orders.last().copied()).min()?;
        let folded = parts.iter().flat_map(|part| &part.section.folded_functions).copied().collect();
        Some(self.printer.merged(&parts) + &omissions(0, 0, &folded) + &next_step(self.recorded.request, first_end))
    }

    /// Lists those of the `candidates` that have any rows. The first is the decisive turn.
    fn examined(&self, candidates: &[Candidate<'r>]) -> impl Iterator<Item = Examined<'r>> {
        candidates.iter().map(|it| self.examine(it)).filter(|it| !it.part.section.rows.is_empty())
    }

    /// Returns the origins of the values of the `decisive` turn, the most important first.
    fn origins(&self, decisive: &Examined<'r>) -> Vec<Origin<'r>> {
        let most = if self.recorded.request.is_verbose { VERBOSE_ORIGINS_MAX } else { ORIGINS_MAX };
        let is_stall = decisive.relevance == Relevance::Stalled;
        origins::of(self.recorded, &decisive.steps, decisive.wanted.clone(), most, is_stall)
    }

    /// Lists the turn of `candidate`, and finds what its decisive line depends on.
    fn examine(&self, candidate: &Candidate<'r>) -> Examined<'r> {
        let Candidate { trace, relevance, .. } = *candidate;
        let steps = Steps::new(self.recorded.sources, trace);
        let own_work = decisive::own_work(self.recorded, candidate, &steps);
        let mut decision = Decision::of(self.recorded, candidate, (&steps, &own_work));
        let slice = Slice::of(self.recorded, &steps, &decision.roots);
        let wanted = wanted::of(self.recorded, &steps, &slice);
        if relevance == Relevance::Stalled {
            decision.mark_condition(&steps, wanted.first().map(|it| it.inflow.root));
        }
        let panic = self.choice.panic.as_ref().filter(|(turn, _)| *turn == trace.turn).map(|(_, stack)| &stack[..]);
        let mut section = Section::of_turn(candidate, (&steps, &slice), &decision, panic, self.printer.length);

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
        let part = Part { trace, claim: None, cause: format!("{cause}{ending}"), section };
        Examined { part, steps, slice, wanted, own_work, relevance, is_inconclusive: decision.is_inconclusive }
    }

    /// Lists as many of the first `origins` as fit into `room`, and uses the rest of it for their context. The `needed`
    /// ones are listed in any case.
    fn fitted(&self, origins: &[Origin<'r>], needed: usize, room: usize) -> Vec<Part<'r>> {
        if self.recorded.request.is_verbose {
            return origins.iter().map(|origin| self.origin(origin, VERBOSE_ORIGIN_ROWS)).collect();
        }
        let fits = |parts: &[Part<'r>]| self.printer.each(parts).lines().count() <= room;
        let mut parts = Vec::from_iter(origins.iter().map(|origin| self.origin(origin, 1)));
        while parts.len() > needed && !fits(&parts) {
            parts.pop();
        }
        for position in 0..parts.len() {
            for rows in 2..=ORIGIN_ROWS[position.min(1)] {
                let shorter = std::mem::replace(&mut parts[position], self.origin(&origins[position], rows));
                if !fits(&parts) {
                    parts[position] = shorter;
                }
            }
        }
        parts
    }

    fn origin(&self, origin: &Origin<'r>, most: usize) -> Part<'r> {
        let Origin { steps, targets, context, remarks, .. } = origin;
        let mut section = Section::of_spots(steps, targets, context, most, self.printer.length);
        remarks.iter().for_each(|remark| section.add_remark(remark.clone()));
        let cause = self.recorded.cause(steps.turn(), steps.hits[targets[0].hit].event).to_owned();
        Part { trace: steps.trace, claim: Some(origin.sentence()), cause, section }
    }
}

/// Says how many `origins` and `turns` are left out, and whose calls are folded.
fn omissions(origins: usize, turns: usize, functions: &BTreeSet<&str>) -> String {
    /// The most folded functions that are named.
    const NAMES_MAX: usize = 4;
    let mut names = Vec::from_iter(functions.iter().take(NAMES_MAX).map(|name| format!("`{name}`")));
    let others = functions.len() - names.len();
    names.extend((others > 0).then(|| format!("and {others} more")));
    let calls = (!names.is_empty()).then(|| format!("calls of {}", names.join(", ")));
    let counts = [(origins, "origin"), (turns, "related turn")].into_iter().filter(|(count, _)| *count > 0);
    let parts = Vec::from_iter(counts.map(|(count, noun)| counted(count, noun)).chain(calls));
    if parts.is_empty() {
        String::new()
    } else {
        wrapped("", "  ", &format!("Folded (see --verbose): {}.", parts.join("; ")))
    }
}
