//! Stores the contents of the `lab watch` screen and lays them out for a terminal of any size.
//!
//! The header shows the student's progress, and the footer shows the current activity and the available keys. The
//! scrollable area between them contains any requested hints, the task and the failure report.

use console::Style;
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
    pub(crate) fn new(first_task: Option<FirstTask>) -> Self {
        Self { first_task, ..Self::default() }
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
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::message::PartState;

    fn standing(test: &str, text: impl Fn(&str) -> String) -> Standing {
        let obstacle = Obstacle {
            test: test.to_owned(),
            headline: text("headline"),
            situation: text("situation"),
            steps_passed: 2,
            steps: 5,
            place: text("place"),
            task: text("task"),
            hints: vec![text("first"), text("second")],
            report: text("report"),
            ..Obstacle::default()
        };
        let parts = vec![("2a".to_owned(), PartState::Done), ("2b".to_owned(), PartState::Current)];
        Standing { parts, obstacle: Some(obstacle), ..Standing::default() }
    }

    fn shown(screen: &mut Screen) -> String {
        console::strip_ansi_codes(&screen.lines(24, 80).join("\n")).into_owned()
    }

    #[test]
    fn each_press_gives_one_more_hint_until_another_test_fails() {
        let mut screen = Screen::default();
        screen.show(standing("one", str::to_owned));
        assert!(shown(&mut screen).starts_with("2A done  2B [##---]\nheadline\nsituation\n\nplace\ntask\n\nreport\n"));
        screen.give_hint();
        screen.show(standing("one", str::to_owned));
        assert!(shown(&mut screen).contains("Hint 1 of 2: first\n\nplace"));
        (0..2).for_each(|_| screen.give_hint());
        assert!(shown(&mut screen).contains("first\nHint 2 of 2: second") && shown(&mut screen).contains("last hint"));
        screen.show(standing("two", str::to_owned));
        assert!(!shown(&mut screen).contains("Hint"));
    }

    #[test]
    fn a_long_task_is_whole_at_first_and_then_leaves_room_for_the_report_and_every_line_can_be_reached() {
        let mut screen = Screen::default();
        let long = |word: &str| (1..=30).map(|number| format!("- {word} {number}.\n")).collect();
        let result = standing("one", |word| if ["task", "report"].contains(&word) { long(word) } else { word.into() });
        screen.show(result.clone());
        assert!(shown(&mut screen).contains("task 15."));
        screen.show(result);
        let first = shown(&mut screen);
        assert!(
            first.contains("report 1.") && !first.contains("task 5.") && first.contains("19 more lines"),
            "{first}"
        );
        screen.scroll(isize::MAX);
        assert!(shown(&mut screen).contains("report 30."));
        screen.scroll(-1);
        assert!(shown(&mut screen).contains("1 more line below"));
        screen.toggle_task();
        assert!(shown(&mut screen).contains("task 5."));
    }

    #[test]
    fn no_line_of_a_long_header_is_lost() {
        let mut screen = Screen::default();
        let notes = Vec::from_iter((1..=14).map(|number| format!("note {number}")));
        screen.show(Standing { notes: notes.clone(), ..standing("one", str::to_owned) });
        assert!(shown(&mut screen).contains(&format!("{}\n\nplace", notes.join("\n"))));
    }

    #[test]
    fn errors_of_the_compiler_replace_the_report_until_the_next_result() {
        let mut screen = Screen::default();
        screen.show(standing("one", str::to_owned));
        screen.show_trouble(Trouble::Build("error: expected `;`".to_owned()));
        assert!(shown(&mut screen).contains("expected `;`\n\nplace") && !shown(&mut screen).contains("report"));
        screen.show(standing("one", str::to_owned));
        assert!(!shown(&mut screen).contains("expected"));
    }

    #[test]
    fn the_line_to_edit_is_that_of_the_displayed_error() {
        let mut screen = Screen::default();
        let marked = |screen: &Screen| screen.marked_place().map(|place| place.to_string());
        screen.show(standing("one", |name| format!("{name}\n --> {name}.rs:4:1")));
        assert_eq!(marked(&screen).unwrap(), "report.rs:4");
        screen.show_trouble(Trouble::Build("error: expected `;`\n  --> raft/src/log.rs:9:2".to_owned()));
        assert_eq!(marked(&screen).unwrap(), "raft/src/log.rs:9");
        assert!(shown(&mut screen).contains("e edit   d handout"));
        screen.show_trouble(Trouble::Other("the test process crashed".to_owned()));
        assert_eq!(marked(&screen), None);
    }

    #[test]
    fn a_hint_or_the_task_appears_above_compiler_errors_that_fill_the_screen() {
        let mut screen = Screen::default();
        screen.show(standing("one", |name| format!("<{name}>")));
        for (press, expected) in [(Screen::give_hint as fn(&mut Screen), "<first>"), (Screen::toggle_task, "<task>")] {
            screen.show_trouble(Trouble::Build("error: expected `;`\n".repeat(200)));
            assert!(!shown(&mut screen).contains(expected));
            press(&mut screen);
            assert!(shown(&mut screen).contains(expected), "{expected}");
        }
    }

    #[test]
    fn the_welcome_text_does_not_assume_a_first_build() {
        let text = shown(&mut Screen::new(None));
        assert!(text.contains("Building the workspace") && !text.contains("first build"), "{text}");
    }

    #[test]
    fn the_first_task_is_shown_until_the_tests_have_a_result() {
        let root = tempfile::tempdir().unwrap();
        for (folder, file, text) in [
            ("raft/src", "lib.rs", r#"panic!("2A: not implemented yet")"#),
            ("raft/docs", "2a.md", "## Task\n1. Choose *timeouts*."),
        ] {
            let folder = root.path().join(folder);
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join(file), text).unwrap();
        }
        let task = "Task 1 in raft/docs/2a.md:2\n1. Choose timeouts.";
        let mut screen = Screen::new(FirstTask::find(root.path(), None));
        assert!(shown(&mut screen).contains(task));
        screen.show_trouble(Trouble::Build("error: expected `;`".to_owned()));
        assert!(shown(&mut screen).starts_with("error: expected") && shown(&mut screen).contains(task));
        screen.show(standing("one", str::to_owned));
        assert!(!shown(&mut screen).contains(task));
    }

    #[test]
    fn a_stub_is_one_line_above_its_task() {
        let obstacle = Obstacle {
            report: "error[panic]: panicked: 2A: not implemented yet\n --> raft/src/a.rs:1:9\n = again: x".to_owned(),
            is_unwritten: true,
            place: "Task 2".to_owned(),
            task: "Ask *all* servers.".to_owned(),
            ..Obstacle::default()
        };
        let mut screen = Screen::default();
        screen.show(Standing { obstacle: Some(obstacle), ..Standing::default() });
        let text = shown(&mut screen);
        assert!(text.contains("2A is not implemented yet (stub at raft/src/a.rs:1:9).\nTask 2\nAsk all"), "{text}");
        assert!(!["error", "again", "failed"].iter().any(|word| text.contains(word)), "{text}");
    }

    proptest! {
        #[test]
        fn any_text_stays_text_and_fits_any_terminal(
            text in r"(\x1b\[2J|\x07|\x{9b}|\r|\n|\t|```|\]\(|[\[)|*`# -]|1\. |[a-z]{1,30}|\x{e9}|\x{4e16}){0,80}",
            rows in 0..50_usize,
            columns in 2..130_usize,
            scrolled in 0..60_isize,
        ) {
            let mut screen = Screen { activity: Some(text.clone()), ..Screen::default() };
            screen.show(Standing { notes: vec![text.clone()], ..standing("one", |_| text.clone()) });
            screen.give_hint();
            screen.scroll(scrolled);
            console::set_colors_enabled(false);
            let lines = screen.lines(rows, columns);
            prop_assert_eq!(lines.len(), rows);
            for line in lines {
                prop_assert!(!line.contains(char::is_control) && console::measure_text_width(&line) <= columns, "{line:?}");
            }
        }
    }
}
