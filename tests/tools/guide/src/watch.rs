//! Implements `lab watch`, which reruns the tests whenever a file is saved and shows the result in a full-screen
//! display.

use std::process::{ExitCode, Stdio};
use std::time::Duration;

use clap::Args;
use console::Key;
use course_config::Course;
use course_config::handout::FirstTask;
use plumbing::signals::{STOP_OR_HANG_UP, Signals};

use crate::editor::{Editor, Host, Place};
use crate::listing::{self, Listing};
use crate::round::{Event, Options, Request, Round};
use crate::saves::Saves;
use crate::screen::Screen;
use crate::terminal::{Terminal, quits};
use crate::text::NOT_SKIPPABLE;

/// How long the main loop waits for a key before it polls the round, the source files and the terminal size again.
const TICK: Duration = Duration::from_millis(25);

const LISTING: &str = "Building a copy of your code with probes";

/// The exit code after Ctrl-C, as a shell reports it.
const INTERRUPTED: u8 = 130;

/// Rerun the tests whenever you save a file, and show the first failing step or test with its task and hints.
#[derive(Args)]
pub struct Watch {
    #[command(flatten)]
    options: Options,
}

impl Watch {
    /// Runs the command until a key or a signal ends it.
    ///
    /// # Errors
    ///
    /// If there is no workspace, no such part, or no terminal.
    pub fn execute(self) -> Result<ExitCode, String> {
        let request = Request::new(self.options)?;
        if !Terminal::exists() {
            return Err("`watch` needs a terminal; without one, run `cargo lab next` after each save".to_owned());
        }
        let first_task =
            if request.is_first_build { FirstTask::find(&request.root, request.part.as_deref()) } else { None };
        // If the course is invalid, the first round says so.
        let screen = Screen::new(first_task, Course::read(&request.root).map_or(Vec::new(), |course| course.parts));
        let (signals, saves) = (Signals::noting(STOP_OR_HANG_UP)?, Saves::new(&request.root));
        let failed = |error| format!("could not use the terminal ({error}); run `cargo lab next` after each save");
        let mut terminal = Terminal::enter().map_err(failed)?;
        let mut session = Session { request, saves, screen, round: None, listing: None, is_due: true };
        let (mut size, mut has_changed) = ((0, 0), true);
        loop {
            has_changed |= session.advance();
            if std::mem::replace(&mut size, terminal.size()) != size || has_changed {
                terminal.draw(session.screen.lines(size.0, size.1), size.1).map_err(failed)?;
            }
            let key = terminal.key(TICK);
            has_changed = key.is_some();
            match (signals.exit_code(), key) {
                (Some(code), _) => return Ok(code.into()),
                (_, Some(Key::CtrlC)) => return Ok(INTERRUPTED.into()),
                (_, Some(key)) if quits(&key) => return Ok(ExitCode::SUCCESS),
                (_, Some(key)) => {
                    session.press(&key, &mut terminal);
                    // If the key has started an editor, a Ctrl-C in the meantime was meant for that editor.
                    if let Some(code) = signals.take().filter(|code| *code != INTERRUPTED) {
                        return Ok(code.into());
                    }
                }
                (_, None) => {}
            }
        }
    }
}

/// The state of `watch`, apart from the terminal.
struct Session {
    request: Request,
    saves: Saves,
    screen: Screen,
    round: Option<Round>,
    listing: Option<Listing>,
    /// True if a new round should start as soon as possible.
    is_due: bool,
}

impl Session {
    /// Handles the round's events, and starts a new round after a save. Returns true if the screen may have changed.
    fn advance(&mut self) -> bool {
        self.is_due |= self.saves.poll();
        let mut has_changed = false;
        while let Some(event) = self.round.as_mut().and_then(Round::poll) {
            has_changed = true;
            match event {
                Event::Activity(activity) => self.screen.activity = Some(activity),
                Event::Standing(standing) => {
                    self.request.reopens = false;
                    self.request.is_first_build = false;
                    self.screen.show(*standing);
                }
                Event::End(result) => {
                    (self.round, self.screen.activity) = (None, None);
                    result.unwrap_or_else(|trouble| self.screen.show_trouble(trouble));
                }
            }
        }
        if let Some(lines) = self.listing.as_mut().and_then(Listing::poll) {
            self.listing = None;
            self.screen.show_listing(Some(lines));
            has_changed = true;
        }
        // Tests of outdated code are stopped immediately. A build is allowed to finish, because the next build reuses
        // its work.
        if self.is_due && !self.round.as_ref().is_some_and(Round::is_building) {
            (self.round, self.is_due, has_changed) = (None, false, true);
            self.round = Round::begin(&self.request).map_err(|trouble| self.screen.show_trouble(trouble)).ok();
            self.request.run_to_skip = None;
            self.listing = None;
            self.screen.show_listing(None);
            (self.screen.activity, self.screen.answer) = (self.round.as_ref().map(|_| "Building".to_owned()), None);
            self.screen.scroll(isize::MIN);
        }
        has_changed
    }

    fn press(&mut self, key: &Key, terminal: &mut Terminal) {
        self.screen.answer = None;
        match key {
            Key::Char('h' | 'H' | '?') => self.screen.give_hint(),
            Key::Char('t' | 'T') => self.screen.toggle_task(),
            Key::Char('l' | 'L') => self.toggle_listing(),
            Key::Char('c' | 'C') => self.begin_listing(true),
            Key::Char('e' | 'E') => self.edit(self.screen.marked_place().or(self.screen.task_place()), terminal),
            Key::Char('d' | 'D') => self.edit(self.screen.task_place(), terminal),
            Key::Char('o' | 'O') => self.screen.answer = Some(self.open_page()),
            Key::Char('p' | 'P') => self.skip_violation(),
            Key::Char('r' | 'R') => self.is_due = true,
            Key::ArrowDown | Key::Enter | Key::Char('j') => self.screen.scroll(1),
            Key::ArrowUp | Key::Char('k') => self.screen.scroll(-1),
            Key::PageDown | Key::Char(' ') => self.screen.scroll(self.screen.page_lines()),
            Key::PageUp | Key::Char('b') => self.screen.scroll(-self.screen.page_lines()),
            Key::Home | Key::Char('g') => self.screen.scroll(isize::MIN),
            Key::End | Key::Char('G') => self.screen.scroll(isize::MAX),
            _ => {}
        }
    }

    /// Starts to list the lines behind the displayed failure, or returns from that listing to the report.
    fn toggle_listing(&mut self) {
        if self.screen.has_listing() {
            return self.screen.show_listing(None);
        }
        self.begin_listing(false);
    }

    /// Starts to list the lines behind the displayed failure. If it `opens_page`, a browser then shows them too.
    fn begin_listing(&mut self, opens_page: bool) {
        let answer = match self.screen.obstacle().and_then(listing::arguments) {
            Some(_) if self.listing.is_some() && !opens_page => LISTING.to_owned(),
            Some(mut arguments) if self.round.is_none() && self.screen.has_current_report() => {
                arguments.extend(opens_page.then(|| "--open".to_owned()));
                let listing = Listing::begin(&self.request.root, &arguments);
                let answer = listing
                    .as_ref()
                    .map_or_else(|error| format!("Could not start cargo: {error}"), |_| LISTING.to_owned());
                self.listing = listing.ok();
                answer
            }
            _ => "There is no failed run to list yet.".to_owned(),
        };
        self.screen.answer = Some(answer);
    }

    /// Asks the next round to run a harm search for the displayed failure, and to skip the failure if no harm is found.
    fn skip_violation(&mut self) {
        match self.screen.obstacle().and_then(|obstacle| obstacle.passable.clone()) {
            Some(run) => {
                self.request.run_to_skip = Some(run);
                self.is_due = true;
            }
            None => self.screen.answer = Some(NOT_SKIPPABLE.to_owned()),
        }
    }

    /// Opens `place` in the student's editor, and says in the status line what has happened.
    fn edit(&mut self, place: Option<Place>, terminal: &mut Terminal) {
        let root = &self.request.root;
        let Some(place) = place.filter(|place| root.join(&place.file).is_file()) else {
            self.screen.answer = Some("There is no file to open.".to_owned());
            return;
        };
        let Some(editor) = Editor::find(&Host::THIS) else {
            self.screen.answer = Some(format!("Set EDITOR and restart, or open {place}"));
            return;
        };
        let mut command = editor.command(root, &place);
        let answer = if editor.has_window {
            command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(|mut window| {
                std::thread::spawn(move || window.wait());
                Some(format!("Opening {place}"))
            })
        } else {
            let status = terminal.lend_to(&mut command);
            status.map(|status| (!status.success()).then(|| format!("`{}` ended with {status}", editor.program)))
        };
        self.screen.answer =
            answer.unwrap_or_else(|_| Some(format!("Could not start `{}`; open {place}", editor.program)));
    }

    /// Opens the failed run's page in a browser, and returns a message for the status line.
    fn open_page(&self) -> String {
        match self.screen.obstacle().and_then(|obstacle| obstacle.page.as_ref()) {
            None => "There is no run page to open yet.".to_owned(),
            Some(page) if open::that_detached(self.request.root.join(page)).is_ok() => format!("Opening {page}"),
            Some(page) => format!("Could not start a browser; open {page}"),
        }
    }
}
