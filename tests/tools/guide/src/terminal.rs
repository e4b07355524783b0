//! Takes control of the terminal for `lab watch` and restores its original state on exit, even after a panic.

use std::io::{self, IsTerminal, Write};
use std::process::{Command, ExitStatus};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::Duration;

use console::{Key, Term};

/// Switches to the alternate screen, hides the cursor, and disables line wrapping.
const ENTER: &str = "\x1b[?1049h\x1b[?25l\x1b[?7l";
const LEAVE: &str = "\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l";

/// The terminal in full-screen mode. Dropping it restores the original settings.
pub(crate) struct Terminal {
    term: Term,
    /// Each request makes a thread read one key. Between requests, another program can have the terminal.
    requests: Sender<()>,
    keys: Receiver<Key>,
    is_reading: bool,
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
        let term = Term::stdout();
        let original = Original::read()?;
        original.disable_echo()?;
        term.features().colors_supported(); // On Windows, this call enables escape sequences as a side effect.
        let (sender, keys) = mpsc::channel();
        let (requests, requested) = mpsc::channel();
        let terminal = Self {
            term: term.clone(),
            requests,
            keys,
            is_reading: false,
            original: original.clone(),
            drawn: Default::default(),
        };
        // Restore the terminal before printing a panic message, which would be lost on the alternate screen.
        let print_panic = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            original.restore();
            print_panic(panic);
        }));
        write(ENTER)?;
        std::thread::spawn(move || {
            requested.iter().map_while(|()| term.read_key_raw().ok()).try_for_each(|key| sender.send(key))
        });
        Ok(terminal)
    }

    /// Waits up to `timeout` for a key press. A closed terminal is reported as Ctrl-C.
    pub(crate) fn key(&mut self, timeout: Duration) -> Option<Key> {
        if !self.is_reading {
            let _ = self.requests.send(());
        }
        let key = match self.keys.recv_timeout(timeout) {
            Ok(key) => Some(key),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => Some(Key::CtrlC),
        };
        self.is_reading = key.is_none();
        key
    }

    /// Gives the terminal its original state while `program` runs. This must directly follow a key.
    pub(crate) fn lend_to(&mut self, program: &mut Command) -> io::Result<ExitStatus> {
        self.original.restore();
        let status = program.status();
        self.drawn = Default::default();
        self.original.disable_echo()?;
        write(ENTER)?;
        status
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
    fn read() -> io::Result<Self> {
        Ok(Self {
            #[cfg(unix)]
            modes: rustix::termios::tcgetattr(io::stdin())?,
        })
    }

    /// Disables echo, which `console` does only while it waits for a key.
    fn disable_echo(&self) -> io::Result<()> {
        #[cfg(unix)]
        {
            use rustix::termios::{LocalModes, OptionalActions, tcsetattr};
            let mut quiet = self.modes.clone();
            quiet.local_modes.remove(LocalModes::ECHO | LocalModes::ICANON);
            tcsetattr(io::stdin(), OptionalActions::Now, &quiet)?;
        }
        Ok(())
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
