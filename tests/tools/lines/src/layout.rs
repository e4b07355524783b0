//! Fits the text of a listing into the width of a terminal.

use std::time::Duration;

use plumbing::listing_request::Request;
use probed::debug_text::{CUT, cut};
use probed::protocol::Actor;

/// The most characters of a line, apart from one with a command.
pub(crate) const WIDTH: usize = 120;
/// The column at which notes begin, unless the code is wider or the notes need more room.
const NOTES_COLUMN: usize = 74;
/// The most characters of a thread's name in a table.
const THREAD_CHARS_MAX: usize = 20;

pub(crate) fn seconds(time: Duration) -> String {
    format!("{}.{:03}", time.as_secs(), time.subsec_millis())
}

pub(crate) fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Returns the last line of a listing, with the command that lists the turn of the hit `order`.
pub(crate) fn next_step(request: &Request, order: u64) -> String {
    format!("To follow one of them: {} --at {order}\n", request.command)
}

/// Breaks `text` into lines, at spaces if possible. The first begins with `opening`, and the others with `indentation`.
pub(crate) fn wrapped(opening: &str, indentation: &str, text: &str) -> String {
    let letters = Vec::from_iter(text.chars().map(|letter| if letter.is_control() { ' ' } else { letter }));
    let mut lines = String::new();
    let mut rest = &letters[..];
    let mut prefix = opening;
    loop {
        let room = WIDTH.saturating_sub(prefix.chars().count()).max(WIDTH / 4);
        let space = || rest[room / 2..=room].iter().rposition(|letter| *letter == ' ').map(|it| it + room / 2);
        let end = if rest.len() <= room { rest.len() } else { space().unwrap_or(room) };
        lines += format!("{prefix}{}", String::from_iter(&rest[..end])).trim_end();
        lines.push('\n');
        rest = rest[end..].strip_prefix(&[' ']).unwrap_or(&rest[end..]);
        prefix = indentation;
        if rest.is_empty() {
            return lines;
        }
    }
}

/// Returns true if `notes` fit on the line of `code`.
pub(crate) fn fits(code: &str, notes: &str) -> bool {
    code.chars().count() + "  // ".len() + notes.chars().count() <= WIDTH
}

/// Puts `notes` beside `code`, or else below it, at `column`.
pub(crate) fn with_notes(code: &str, notes: &str, column: usize) -> String {
    let code = cut(code.trim_end(), WIDTH);
    if notes.is_empty() {
        return code + "\n";
    }
    if fits(&code, notes) {
        let width = NOTES_COLUMN.min(WIDTH - "  // ".len() - notes.chars().count());
        return wrapped(&format!("{code:width$}  // "), "", notes);
    }
    let indentation = format!("{:column$}  // ", "");
    code + "\n" + &wrapped(&indentation, &indentation, notes)
}

/// Rows that each say when and where something happens, and give the number for `--at`.
#[derive(Default)]
pub(crate) struct Table {
    rows: Vec<Vec<String>>,
    last_number: Option<u64>,
}

impl Table {
    /// Adds a row that ends with `cells`.
    pub(crate) fn add(&mut self, at: Duration, actor: &Actor, order: u64, cells: Vec<String>) {
        let node = actor.node.as_deref().unwrap_or("test").to_owned();
        let opening = [seconds(at), node, cut(&actor.thread, THREAD_CHARS_MAX), format!("#{order}")];
        self.rows.push(opening.into_iter().chain(cells).collect());
        self.last_number = Some(order);
    }

    pub(crate) fn add_gap(&mut self, text: String) {
        self.rows.push(vec![CUT.to_owned(), text]);
    }

    pub(crate) fn last_number(&self) -> Option<u64> {
        self.last_number
    }

    pub(crate) fn text(&self) -> String {
        let width = |column: usize| {
            let aligned = self.rows.iter().filter(|row| column + 1 < row.len());
            aligned.map(|row| row[column].chars().count()).max().unwrap_or(0)
        };
        let widths = Vec::from_iter((0..self.rows.iter().map(Vec::len).max().unwrap_or(0)).map(width));
        let mut text = String::new();
        for row in &self.rows {
            let mut opening = format!("{:>8}  ", row[0]);
            for (cell, width) in row[..row.len() - 1].iter().zip(&widths).skip(1) {
                opening += &format!("{cell:width$}  ").replace(char::is_control, " ");
            }
            text += &wrapped(&opening, &" ".repeat(opening.chars().count().min(WIDTH / 2)), &row[row.len() - 1]);
        }
        text
    }
}
