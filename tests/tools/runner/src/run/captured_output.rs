//! Keeps the first and last lines printed by the code under test, so that they can be shown in a report.
//!
//! Code that prints endlessly must not exhaust the runner's memory. Only a few lines of each run are therefore kept,
//! truncated to fit in a report. The remaining lines are counted and discarded.

use std::collections::VecDeque;

const FIRST_LINES: usize = 4;
const LAST_LINES: usize = 8;
/// How much of a line is kept, in characters.
const LINE_CHARS_MAX: usize = 160;

/// The printed lines of one run, standard output and standard error together.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Output {
    /// The first lines that the run printed.
    pub first: Vec<String>,
    /// The last lines that the run printed. In a short output, lines that are already in `first` are not repeated here.
    pub last: VecDeque<String>,
    /// How many lines were dropped between the first and the last lines.
    pub left_out: u64,
    /// The total number of bytes that the run printed, including line ends.
    pub bytes: u64,
}

impl Output {
    /// Adds a line, given without its line ending.
    pub(crate) fn add(&mut self, line: &[u8]) {
        self.bytes += line.len() as u64 + 1;
        if self.first.len() < FIRST_LINES {
            self.first.push(printable(line, LINE_CHARS_MAX));
            return;
        }
        if self.last.len() == LAST_LINES {
            self.last.pop_front();
            self.left_out += 1;
        }
        self.last.push_back(printable(line, LINE_CHARS_MAX));
    }

    /// True if nothing was printed.
    pub(crate) fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// The number of lines.
    pub(crate) fn lines(&self) -> u64 {
        self.first.len() as u64 + self.left_out + self.last.len() as u64
    }

    /// True if a line that was kept contains this text.
    pub(crate) fn contains(&self, text: &str) -> bool {
        self.first.iter().chain(&self.last).any(|line| line.contains(text))
    }
}

/// Shortens a line to `chars_max` characters, and makes it [safe for a terminal](without_controls).
pub(super) fn printable(line: &[u8], chars_max: usize) -> String {
    // A character has at most four bytes, so the part that is cut need not be decoded.
    let text = String::from_utf8_lossy(&line[..line.len().min(4 * chars_max)]);
    let mut shown = without_controls(&String::from_iter(text.chars().take(chars_max)));
    if text.chars().nth(chars_max).is_some() || line.len() > 4 * chars_max {
        shown.push_str(" ..");
    }
    shown
}

/// Replaces control characters other than tabs with `?`, so that they cannot affect the user's terminal.
pub(crate) fn without_controls(text: &str) -> String {
    text.replace(|c: char| c.is_control() && c != '\t', "?")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_and_the_last_lines_are_kept() {
        let mut output = Output::default();
        assert!(output.is_empty());
        for n in 0..100 {
            output.add(format!("line {n}").as_bytes());
        }
        assert_eq!(output.first, ["line 0", "line 1", "line 2", "line 3"]);
        assert_eq!(
            output.last.iter().collect::<Vec<_>>(),
            Vec::from_iter(&["92", "93", "94", "95", "96", "97", "98", "99"].map(|n| format!("line {n}")))
        );
        assert_eq!((output.left_out, output.lines(), output.bytes), (88, 100, 790));
        assert!(output.contains("line 2") && output.contains("line 99") && !output.contains("line 50"));
    }

    #[test]
    fn a_line_fits_a_report() {
        let mut output = Output::default();
        output.add(b"\x1b[31mred\tor \xff not");
        output.add("\u{e9}".repeat(200).as_bytes());
        output.add(&[b'x'; 100_000]);
        assert_eq!(output.first[0], "?[31mred\tor \u{fffd} not");
        assert_eq!(output.first[1], "\u{e9}".repeat(160) + " ..");
        assert_eq!(output.first[2], "x".repeat(160) + " ..");
    }
}
