//! Takes control of the terminal for `lab watch` and restores its original state on exit, even after a panic.

use std::io::{self, IsTerminal, Write};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use console::{Key, Term};

/// Switches to the alternate screen, hides the cursor, and disables line wrapping.
const ENTER: &str = "\x1b[?1049h\x1b[?25l\x1b[?7l";
const LEAVE: &str = "\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l";

/// The terminal in full-screen mode. Dropping it restores the original settings.
pub(crate) struct Terminal {
    term: Term,
    keys: Receiver<Key>,
    original: Original,
    /// The lines that are on the screen, and the width for which they were drawn.
    drawn: (Vec<String>, usize),
}

#[derive(Clone)]
struct Original {
    #[cfg(unix)]
    modes: rustix::termios::Termios,
}

pub(crate) fn quits(key: &Key) -> bool {
    matches!(key, Key::CtrlC | Key::Char('q' | 'Q' | '\x03' | '\x04'))
}

impl Terminal {
    /// Returns true if standard input and output are both a terminal that supports cursor movement.
    pub(crate) fn exists() -> bool {
        io::stdin().is_terminal()
            && io::stdout().is_terminal()
            && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
    }

    pub(crate) fn enter() -> io::Result<Self> {
        let (term, original) = (Term::stdout(), Original::replace()?);
        term.features().colors_supported(); // On Windows, this call enables escape sequences as a side effect.
        let (sender, keys) = mpsc::channel();
        let terminal = Self { term: term.clone(), keys, original: original.clone(), drawn: Default::default() };
        // Restore the terminal before printing a panic message, which would be lost on the alternate screen.
        let print_panic = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            original.restore();
            print_panic(panic);
        }));
        write(ENTER)?;
        // `read_key_raw` changes the terminal's settings while it waits, so do not call it again after a quit key.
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

    /// Waits up to `timeout` for a key press. A closed terminal is reported as Ctrl-C.
    pub(crate) fn key(&self, timeout: Duration) -> Option<Key> {
        match self.keys.recv_timeout(timeout) {
            Ok(key) => Some(key),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => Some(Key::CtrlC),
        }
    }

    pub(crate) fn size(&self) -> (usize, usize) {
        let (rows, columns) = self.term.size();
        (rows.into(), columns.into())
    }

    /// Redraws the lines that have changed, or all lines if the terminal was resized.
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
    /// Disables echo, which `console` does only while it waits for a key, and returns the previous settings.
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
