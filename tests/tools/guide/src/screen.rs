//! Stores the contents of the `lab watch` screen and lays them out for a terminal of any size.
//!
//! The header shows the student's progress, and the footer shows the current activity and the available keys. The
//! scrollable area between them contains any requested hints, the task and the failure report.

use std::path::Path;

use console::Style;
use course_config::Part;
use course_config::handout::FirstTask;

use crate::editor::Place;
use crate::listing;
use crate::message::{Obstacle, Standing};
use crate::round::Trouble;
use crate::text::{self, joined, prose, styled};

/// The height, including the location line, to which a task is folded if it does not fit on screen with the report.
const FOLDED_TASK_LINES: usize = 6;
/// The width beyond which the task and the hints would be hard to read.
const PROSE_WIDTH_MAX: usize = 100;

const WELCOME: &str = "Building the workspace. Your next task will appear here, and the screen will update \
    whenever you save a file.";

#[derive(Default)]
pub(crate) struct Screen {
    /// The parts of the course, which say which crate a handout is about.
    parts: Vec<Part>,
    /// The task to show until the tests have a result.
    first_task: Option<FirstTask>,
    standing: Option<Standing>,
    /// Why the latest round could not run the tests.
    trouble: Option<Trouble>,
    /// The lines behind the failure, which replace the task and the report while the student looks at them.
    listing: Option<Vec<String>>,
    /// What the round is doing, or `None` between rounds.
    pub(crate) activity: Option<String>,
    /// The response to the last key press, which replaces the activity in the status line.
    pub(crate) answer: Option<String>,
    last_test: String,
    hints_shown: usize,
    /// The handout locations of the tasks that have been shown.
    seen_tasks: Vec<String>,
    /// True if the latest result's task is being shown for the first time.
    is_task_new: bool,
    /// Whether the student has expanded or folded the task with `t`, or `None` if they have not pressed the key.
    wants_whole_task: Option<bool>,
    /// True if the student has requested a hint or the task, which are then shown above the current compiler errors.
    is_help_first: bool,
    /// The number of lines scrolled off the top.
    scrolled: usize,
    /// The number of lines available between the header and the footer in the most recent layout.
    room: usize,
}

impl Screen {
    pub(crate) fn new(first_task: Option<FirstTask>, parts: Vec<Part>) -> Self {
        Self { parts, first_task, ..Self::default() }
    }

    pub(crate) fn obstacle(&self) -> Option<&Obstacle> {
        self.standing.as_ref()?.obstacle.as_ref()
    }

    /// Returns the line that the displayed compiler errors or report mark first.
    pub(crate) fn marked_place(&self) -> Option<Place> {
        match &self.trouble {
            Some(Trouble::Build(errors)) => Place::marked_in(errors),
            Some(Trouble::Other(_)) => None,
            None => Place::marked_in(&self.obstacle()?.report),
        }
    }

    /// Returns the line of the handout at which the displayed task begins.
    pub(crate) fn task_place(&self) -> Option<Place> {
        match &self.standing {
            Some(standing) => Place::ending(&standing.obstacle.as_ref()?.place),
            None => Place::ending(&self.first_task.as_ref()?.place),
        }
    }

    /// Shows a new result. The hints stay as long as the same test fails.
    pub(crate) fn show(&mut self, standing: Standing) {
        if let Some(new) = standing.obstacle.as_ref().filter(|new| new.test != self.last_test) {
            (self.last_test, self.hints_shown, self.wants_whole_task, self.scrolled) = (new.test.clone(), 0, None, 0);
        }
        let step = standing.obstacle.as_ref().filter(|obstacle| obstacle.steps_passed < obstacle.steps);
        let new_task = step.map(|step| step.place.clone()).filter(|place| !self.seen_tasks.contains(place));
        self.is_task_new = new_task.is_some();
        self.seen_tasks.extend(new_task);
        (self.standing, self.trouble) = (Some(standing), None);
    }

    pub(crate) fn show_trouble(&mut self, trouble: Trouble) {
        (self.trouble, self.scrolled) = (Some(trouble), 0);
        self.is_help_first = false;
        if self.is_error_in_another_lab() {
            (self.standing, self.first_task) = (None, None);
        }
    }

    /// Returns true if the marked line is in a crate that students write, but not the one that the task is about.
    fn is_error_in_another_lab(&self) -> bool {
        let (Some(error), Some(task)) = (self.marked_place(), self.task_place()) else { return false };
        let has_error = |part: &&Part| Path::new(&error.file).starts_with(Path::new(&part.package).join("src"));
        let pages = Vec::from_iter(self.parts.iter().filter(has_error).map(|part| &part.page));
        !pages.is_empty() && !pages.contains(&&task.file)
    }

    pub(crate) fn show_listing(&mut self, listing: Option<Vec<String>>) {
        if listing.is_some() {
            self.answer = None;
        }
        self.listing = listing;
        self.scrolled = 0;
    }

    pub(crate) fn has_listing(&self) -> bool {
        self.listing.is_some()
    }

    /// Returns false if the last report is about an earlier version of the code.
    pub(crate) fn has_current_report(&self) -> bool {
        self.trouble.is_none()
    }

    pub(crate) fn give_hint(&mut self) {
        self.listing = None;
        self.scrolled = 0;
        self.is_help_first = true;
        match self.obstacle().map_or(0, |obstacle| obstacle.hints.len()) {
            0 => self.answer = Some("No hints are available.".to_owned()),
            all if all <= self.hints_shown => self.answer = Some("That was the last hint.".to_owned()),
            _ => self.hints_shown += 1,
        }
    }

    pub(crate) fn toggle_task(&mut self) {
        self.listing = None;
        (self.wants_whole_task, self.scrolled) = (Some(!self.is_task_whole()), 0);
        self.is_help_first = self.trouble.is_none() || !self.is_help_first;
    }

    /// A new task, or one whose test reached a stub, is expanded by default, because its failure report says little.
    fn is_task_whole(&self) -> bool {
        let reached_stub = self.obstacle().is_some_and(|obstacle| obstacle.is_unwritten);
        self.wants_whole_task.unwrap_or(self.is_task_new || reached_stub)
    }

    /// Scrolls down by a number of lines, or up if it is negative.
    pub(crate) fn scroll(&mut self, lines: isize) {
        self.scrolled = self.scrolled.saturating_add_signed(lines);
    }

    pub(crate) fn page_lines(&self) -> isize {
        self.room.saturating_sub(1).max(1) as isize
    }

    /// Lays out the screen for a terminal of the given size, and returns its lines.
    pub(crate) fn lines(&mut self, rows: usize, columns: usize) -> Vec<String> {
        let width = columns.max(2); // A wide character takes two columns.
        let keys = styled(&Style::new().dim(), prose(&self.keys(), width));
        let mut lines = self.standing.as_ref().map_or(Vec::new(), |standing| text::header(standing, width));
        // The header takes at most half of the screen. Any remaining header lines scroll with the body.
        let overflow = lines.split_off(lines.len().min(rows / 2));
        lines.extend((!lines.is_empty() && overflow.is_empty()).then(String::new));
        self.room = rows.saturating_sub(lines.len() + 1 + keys.len());

        let body = joined([overflow, self.body(width)]);
        self.scrolled = self.scrolled.min(body.len().saturating_sub(self.room));
        let below = body.len().saturating_sub(self.scrolled + self.room);
        lines.extend(body.into_iter().skip(self.scrolled).chain(std::iter::repeat(String::new())).take(self.room));
        lines.push(self.status(below, width));
        lines.extend(keys);
        lines.truncate(rows);
        lines
    }

    fn body(&self, width: usize) -> Vec<String> {
        if let Some(lines) = &self.listing {
            return listing::fitted(lines, width);
        }
        let prose_width = width.min(PROSE_WIDTH_MAX);
        let trouble = self.trouble.as_ref().map(|trouble| match trouble {
            Trouble::Build(errors) => text::report(errors, width),
            Trouble::Other(message) => text::report(&format!("error: {message}"), width),
        });
        let Some(standing) = &self.standing else {
            return match &self.first_task {
                Some(task) => joined([trouble.unwrap_or_default(), text::first_task(task, prose_width)]),
                None => trouble.unwrap_or_else(|| prose(WELCOME, prose_width)),
            };
        };
        let warnings = text::report(&standing.warnings, width);
        let Some(obstacle) = &standing.obstacle else { return trouble.unwrap_or(warnings) };
        let (hints, mut task) =
            (text::hints(obstacle, self.hints_shown, prose_width), text::task(obstacle, prose_width));
        // The last report describes an older version of the code, so the compiler errors replace it.
        if let Some(trouble) = trouble {
            return joined(if self.is_help_first { [hints, task, trouble] } else { [trouble, hints, task] });
        }
        let report = text::failure(obstacle, width);
        let is_folded = !self.is_task_whole();
        if is_folded && task.len() > FOLDED_TASK_LINES && hints.len() + task.len() + report.len() + 2 > self.room {
            task.truncate(FOLDED_TASK_LINES - 1);
            task.extend(styled(&Style::new().dim(), prose("... (press t to see the whole task)", width)));
        }
        joined([hints, task, report, warnings])
    }

    /// Returns the status line, which shows the current activity and the number of lines `below` the visible area.
    fn status(&self, below: usize, width: usize) -> String {
        let state = match (self.answer.as_ref().or(self.activity.as_ref()), &self.trouble, self.obstacle()) {
            (Some(words), ..) => words,
            (None, Some(Trouble::Build(_)), _) => "The code does not compile. Waiting for changes",
            (None, None, Some(obstacle)) if obstacle.is_unwritten => "Waiting for changes",
            (None, None, Some(_)) => "The test failed. Waiting for changes",
            (None, ..) => "Waiting for changes",
        };
        let more = match (self.scrolled, below) {
            (0, 0) => String::new(),
            (_, 0) => " (end)".to_owned(),
            (_, 1) => " (1 more line below)".to_owned(),
            (_, below) => format!(" ({below} more lines below)"),
        };
        let line = prose(state, width.saturating_sub(more.len()).max(2)).swap_remove(0) + &more;
        let line = prose(&line, width).swap_remove(0);
        Style::new().reverse().apply_to(console::pad_str(&line, width, console::Alignment::Left, None)).to_string()
    }

    fn keys(&self) -> String {
        let hint = self.obstacle().filter(|obstacle| self.hints_shown < obstacle.hints.len()).map(|_| "h hint");
        let task = self.obstacle().filter(|obstacle| !obstacle.task.is_empty()).map(|_| "t task");
        let page = self.obstacle().and_then(|obstacle| obstacle.page.as_ref()).map(|_| "o open page");
        let lines = self
            .obstacle()
            .and_then(listing::arguments)
            .map(|_| if self.has_listing() { "l report" } else { "l lines" });
        let code = page.and(lines).map(|_| "c with code");
        let pass = self.obstacle().and_then(|obstacle| obstacle.passable.as_ref()).map(|_| "p skip");
        let edit = self.marked_place().map(|_| "e edit");
        let handout = self.task_place().map(|_| "d handout");
        let always = ["r rerun", "arrows/space scroll", "q quit"];
        let keys = [hint, task, edit, handout, lines, page, code, pass].into_iter().flatten().chain(always);
        Vec::from_iter(keys).join("   ")
    }
}

#[cfg(test)]
mod tests;
