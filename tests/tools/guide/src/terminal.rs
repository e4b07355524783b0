//! Takes control of the terminal for `lab watch` and restores its original state on exit, even after a panic.

use std::io::{self, IsTerminal, Write};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use console::{Key, Term};

/// Switches to the alternate screen, hides the cursor, and turns off the wrapping of lines.
const ENTER: &str = "\x1b[?1049h\x1b[?25l\x1b[?7l";
const LEAVE: &str = "\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l";

/// The terminal, while `watch` has it.
pub(crate) struct Terminal {
    term: Term,
    keys: Receiver<Key>,
    original: Original,
    /// The lines that are on the screen, and the width for which they were drawn.
    drawn: (Vec<String>, usize),
}

/// The settings that the terminal had before.
#[derive(Clone)]
struct Original {
    #[cfg(unix)]
    modes: rustix::termios::Termios,
}

/// True if the key ends `watch`.
pub(crate) fn quits(key: &Key) -> bool {
    matches!(key, Key::CtrlC | Key::Char('q' | 'Q' | '\x03' | '\x04'))
}

impl Terminal {
    /// True if input and output are a terminal that can move its cursor.
    pub(crate) fn exists() -> bool {
        io::stdin().is_terminal()
            && io::stdout().is_terminal()
            && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
    }

    pub(crate) fn enter() -> io::Result<Self> {
        let (term, original) = (Term::stdout(), Original::replace()?);
        term.features().colors_supported(); // On Windows, this question turns on the escape sequences.
        let (sender, keys) = mpsc::channel();
        let terminal = Self { term: term.clone(), keys, original: original.clone(), drawn: Default::default() };
        // A message on the alternate screen would be lost.
        let print_panic = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            original.restore();
            print_panic(panic);
        }));
        write(ENTER)?;
        // Each reading changes the terminal's settings while it waits, so no reading follows the last key.
        std::thread::spawn(move || {
            while let Ok(key) = term.read_key_raw() {
                let is_last = quits(&key);
                if sender.send(key).is_err() || is_last {
                    break;
                }
            }
        });
        Ok(terminal)
    }

    /// Waits for a key. A terminal that is gone counts as Ctrl-C.
    pub(crate) fn key(&self, timeout: Duration) -> Option<Key> {
        match self.keys.recv_timeout(timeout) {
            Ok(key) => Some(key),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => Some(Key::CtrlC),
        }
    }

    /// Returns the numbers of rows and columns.
    pub(crate) fn size(&self) -> (usize, usize) {
        let (rows, columns) = self.term.size();
        (rows.into(), columns.into())
    }

    /// Draws the lines that differ from those on the screen, or all lines after a change of size.
    pub(crate) fn draw(&mut self, lines: Vec<String>, columns: usize) -> io::Result<()> {
        let is_resized = (lines.len(), columns) != (self.drawn.0.len(), self.drawn.1);
        let changed = lines.iter().enumerate().filter(|(row, line)| is_resized || self.drawn.0[*row] != **line);
        write(&String::from_iter(changed.map(|(row, line)| format!("\x1b[{};1H\x1b[2K{line}", row + 1))))?;
        self.drawn = (lines, columns);
        Ok(())
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.original.restore();
        }
    }
}

impl Original {
    /// Turns off the echo, which `console` does only while it waits for a key, and returns the former settings.
    #[cfg(unix)]
    fn replace() -> io::Result<Self> {
        use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
        let modes = tcgetattr(io::stdin())?;
        let mut quiet = modes.clone();
        quiet.local_modes.remove(LocalModes::ECHO | LocalModes::ICANON);
        tcsetattr(io::stdin(), OptionalActions::Now, &quiet)?;
        Ok(Self { modes })
    }

    #[cfg(not(unix))]
    fn replace() -> io::Result<Self> {
        Ok(Self {})
    }

    fn restore(&self) {
        let _ = write(LEAVE);
        #[cfg(unix)]
        let _ = rustix::termios::tcsetattr(io::stdin(), rustix::termios::OptionalActions::Now, &self.modes);
    }
}

fn write(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes()).and_then(|()| out.flush())
}
