//! Tells the story of a finding and finds its origin, by walking backward through the run's events.
//!
//! The walk starts from what a check found to be wrong, such as a reply or a commit. For each such thing, a `behind_*`
//! function examines the code that produced it. If that code's input was already wrong, the walk continues from the
//! input. Otherwise, it *marks* the code's source line, as a starting point for debugging. If the record is
//! inconclusive, nothing is marked. The story consists of the events that the walk visits, and of the finding's evidence.
//!
//! | File | Purpose |
//! |---|---|
//! | `start.rs` | Determines what is wrong according to a finding |
//! | `callers.rs` | Traces a result or request to the function that produced it |
//! | `replies.rs` | Traces a reply to its handler, or to the state from which it was computed |
//! | `service_state.rs` | Traces a service's state through log entries, snapshots and transfers between groups |
//! | `entries.rs` | Traces a log entry through a Raft group's requests and commits |
//! | `elections.rs` | Traces a vote or election result back through a Raft group's messages |
//! | `snapshots.rs` | Traces what Raft delivers to a service through InstallSnapshot requests and restarts |
//! | `saves.rs` | Traces missing persistent state to the save that should have included it |
//! | `subjects.rs`, `evidence.rs` | List the state that each of Raft's rules reads, and show where it came from |
//! | `cited.rs` | Shows the calls and narrated events that a lab's check cites |
//! | `lines.rs` | Collects the lines of the story |
//! | `oracle.rs` | Checks the walk itself, by judging the steps of a correct program |
//!
//! Lines, notes and labels state what happened in the run. Only the hint guesses at what the student's code does.
//!
//! Boundary: The walk relies on [`facts`](crate::facts) and on the fields of a finding. It never parses the text of a
//! message.

mod callers;
mod cited;
mod elections;
mod entries;
mod evidence;
mod lines;
mod oracle;
mod replies;
mod saves;
mod service_state;
mod snapshots;
mod start;
mod subjects;

use grading::check::Class;

use self::lines::{Line, Weight};
pub use self::oracle::Judgments;
pub(crate) use self::subjects::{Subject, is_about_raft};
use crate::events::{Event, Trace};
use crate::facts::Run;
use crate::{Mark, Story};

/// The maximum number of hops in a walk. Each hop goes back in time, so only a damaged record reaches this limit.
const HOPS_MAX: usize = 200;

/// A call of the `behind_*` function with which a walk continues.
type Continuation<'a> = Box<dyn FnOnce(&mut Walk<'a>) -> Option<Hop<'a>> + 'a>;

/// The result of examining the code that produced something wrong. A function that returns `None` instead of a hop
/// could not follow the record any further. `None` never means that the code was correct.
enum Hop<'a> {
    /// The code's input was already wrong, so the walk continues from that input.
    Back(Continuation<'a>),
    Stop(Mark),
    /// The walk ends at the location that the finding already reports.
    AsReported,
}

/// The state of a backward walk from a finding, including the story lines that it has collected so far.
pub(crate) struct Walk<'a> {
    run: &'a Run<'a>,
    trace: &'a Trace<'a>,
    lines: Vec<Line>,
    /// The parts of the story other than its lines.
    story: Story,
    /// True if one of the lines states the finding, and so replaces the default final line.
    is_concluded: bool,
}

impl<'a> Walk<'a> {
    pub(crate) fn new(run: &'a Run<'a>) -> Self {
        Self { run, trace: run.trace, lines: Vec::new(), story: Story::default(), is_concluded: false }
    }

    /// Follows the finding to its origin. Returns `None` if its own location is the best place to start.
    pub(crate) fn find_mark(&mut self) -> Option<Mark> {
        let is_safety = self.run.finding.class() == Class::Safety;
        let reported = self.run.finding.place.as_deref();
        let mut hop = self.start();
        for _ in 0..HOPS_MAX {
            hop = match hop {
                Some(Hop::Back(_)) if !self.run.is_traceable() => {
                    return is_safety.then(|| Mark::unknown(Some("the record of this run is incomplete")));
                }
                Some(Hop::Back(examine)) => examine(self),
                Some(Hop::Stop(mark)) if mark.place.as_deref().is_none_or(|place| self.run.is_own(place)) => {
                    return Some(mark);
                }
                Some(Hop::AsReported) if reported.is_some_and(|it| self.run.is_own(it)) => return None,
                _ => break,
            };
        }
        is_safety.then(|| Mark::unknown(None))
    }

    /// Ends the walk at the location of `event`, with `label` as its description. Returns `None` for provided code.
    fn mark(&self, event: Event<'_>, label: impl Into<String>) -> Option<Hop<'a>> {
        self.mark_line(event, event.place()?, label)
    }

    fn mark_line(&self, event: Event<'_>, place: &str, label: impl Into<String>) -> Option<Hop<'a>> {
        self.run.is_own(place).then(|| Hop::Stop(Mark::at(place, label, event.number)))
    }

    /// Ends the walk at the critical section that handled a request. If there is none, the hint names the handler.
    fn mark_handler(&mut self, arrival: Event<'a>, label: &str) -> Option<Hop<'a>> {
        self.show(Weight::Path, arrival);
        let stop = self.run.section_handling(arrival).and_then(|section| self.mark(section, label));
        stop.or_else(|| self.suspect(&format!("the code that handles {}", arrival.arrived()?.method)))
    }

    /// Ends the walk without a location, and sets the hint that the bug may be in `code`.
    fn suspect(&mut self, code: &str) -> Option<Hop<'a>> {
        self.guess(format!("the bug may be in {code}"));
        Some(Hop::Stop(Mark::unknown(None)))
    }

    /// Sets the story's hint unless it already has one, because the first guess is the most specific.
    fn guess(&mut self, guess: impl Into<String>) {
        self.story.hint.get_or_insert(guess.into());
    }
}

/// Continues the walk with `examine`, the function for the code that produced `wrong`.
fn back<'a, T: 'a>(examine: fn(&mut Walk<'a>, T) -> Option<Hop<'a>>, wrong: T) -> Option<Hop<'a>> {
    Some(Hop::Back(Box::new(move |walk| examine(walk, wrong))))
}
