//! Extracts the source lines around a `file:line` location, for a text report or an HTML page.

use plumbing::place::Place;
use serde::Serialize;

use super::critical_section;
use crate::run::outline::Outline;
use crate::run::sources;
use crate::run::statement::Statement;

/// The default number of lines above the marked line. An excerpt may instead start at a lock call or a function.
const LINES_BEFORE: usize = 1;
/// The number of source lines shown below the marked line, unless it begins a longer statement or a critical section.
const LINES_AFTER: usize = 2;
/// The number of lines shown below a marked statement, such as a borrow, whose assignment happens further down.
const LINES_TO_ASSIGNMENT: usize = 6;
/// The number of characters of a source line that an excerpt keeps.
const LINE_CHARS_MAX: usize = 300;

/// A few lines of a source file, one of which is highlighted.
#[derive(PartialEq, Debug, Serialize)]
pub(super) struct Excerpt {
    /// The location of the marked line as `file:line`, which is the format used in a report's story.
    pub(super) place: String,
    /// The line number of the excerpt's first line in its file.
    pub(super) first_line: usize,
    pub(super) above: Vec<String>,
    /// The marked line: the text before the mark, the marked text, and the text after it.
    pub(super) marked: [String; 3],
    pub(super) below: Vec<String>,
    #[serde(skip)]
    pub(super) focus: Focus,
}

/// Which lines around the marked line matter most.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Focus {
    /// The lines of the critical section that are nearest to the mark, and above it if it is a wait.
    Section,
    /// The lines that decide whether the marked statement runs, and that compute its value.
    Above,
    /// The lines that use the reference which the marked statement creates.
    Below,
}

impl Excerpt {
    /// Reads the source lines around `place`. Returns `None` if the file is gone, or has changed since it was compiled.
    pub(super) fn at(place: &str) -> Option<Self> {
        Self::within(&sources::compiled_file(Place::parse(place).file)?, place)
    }

    /// Reads the source lines around a statement, from the start of its function.
    pub(super) fn of_statement(statement: &Statement) -> Option<Self> {
        let focus = if statement.is_before_assignment { Focus::Below } else { Focus::Above };
        Self::focused(&sources::compiled_file(Place::parse(&statement.place).file)?, &statement.place, focus)
    }

    pub(super) fn within(file: &[u8], place: &str) -> Option<Self> {
        Self::focused(file, place, Focus::Section)
    }

    pub(super) fn focused(file: &[u8], place: &str, focus: Focus) -> Option<Self> {
        let Place { file: path, line, column } = Place::parse(place);
        let line = line?;
        let (text, ..) = encoding_rs::UTF_8.decode(file);
        let outline = Outline::of(&text);
        let row = line.checked_sub(1).filter(|row| *row < text.lines().count())?;
        let lock_row = critical_section::start_before_wait(&outline, row).filter(|_| focus == Focus::Section);
        let first_row = if focus == Focus::Section { lock_row } else { outline.function_start(row) };
        let first_line = first_row.unwrap_or(row.saturating_sub(LINES_BEFORE)) + 1;
        let last_line = critical_section::end(&outline, lock_row.unwrap_or(row)) + 1;
        let lines_after = if focus == Focus::Below { LINES_TO_ASSIGNMENT } else { LINES_AFTER };
        let mut lines = text.lines().skip(first_line - 1).map(printable);
        let above = lines.by_ref().take(line.checked_sub(first_line)?).collect();
        let marked = marked(&lines.next()?, column, focus);
        let below = lines.take(lines_after.max(last_line - line)).collect();
        Some(Self { place: format!("{path}:{line}"), first_line, above, marked, below, focus })
    }

    /// Drops the lines that are more than `most` lines away from the marked line.
    pub(super) fn shorten(&mut self, most: usize) {
        let excess = self.above.len().saturating_sub(most);
        self.above.drain(..excess);
        self.first_line += excess;
        self.below.truncate(most);
    }
}

/// Truncates a source line and replaces its control characters. A tab becomes four spaces, as in rustc.
fn printable(line: &str) -> String {
    let rest = if line.chars().nth(LINE_CHARS_MAX).is_some() { " .." } else { "" };
    let shown: String = line.chars().take(LINE_CHARS_MAX).collect();
    shown.replace('\t', "    ").replace(char::is_control, "?") + rest
}

/// Splits `line` around the text to highlight: the word at `column`, or the whole line if there is no such column. For
/// a marked statement, the word is a whole field path such as `s.commit`, and a `&` at `column` selects the whole line.
fn marked(line: &str, column: Option<usize>, focus: Focus) -> [String; 3] {
    let is_in_word =
        |letter: char| letter.is_alphanumeric() || letter == '_' || focus != Focus::Section && "*.".contains(letter);
    let is_reached =
        |start: &usize| column.is_some_and(|column| textwrap::core::display_width(&line[..*start]) + 1 >= column);
    let first = line.char_indices().find(|(start, _)| is_reached(start));
    let (start, end) = match first.filter(|(_, letter)| focus == Focus::Section || *letter != '&') {
        Some((start, first)) => {
            let word = line[start..].split(|letter| !is_in_word(letter)).next();
            (start, start + word.unwrap_or_default().len().max(first.len_utf8()))
        }
        None => (line.len() - line.trim_start().len(), line.len()),
    };
    [&line[..start], &line[start..end], &line[end..]].map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_word_at_the_place_is_marked_in_any_file() {
        let long = format!("{}lock()", "x ".repeat(500));
        let rows: [(&[u8], &str, Option<&str>); 9] = [
            (b"a\n  self.lock();\nb\n", "a.rs:2:8", Some("lock")),
            (b"a\r\n  self.lock();\r\nb\r\n", "a.rs:2", Some("self.lock();")),
            (b"\tself.lock();", "C:\\a.rs:1:10", Some("lock")),
            ("\u{feff}/* \u{e9} */ lock()".as_bytes(), "a.rs:1:9", Some("lock")),
            (b"// \xff\xfe\n\x1b *state", "a.rs:2:3", Some("*")),
            (b"short", "a.rs:1:90", Some("short")),
            (b"short", "a.rs:7:1", None),
            (b"short", "a.rs:0:1", None),
            (b"short", "a.rs", None),
        ];
        for (file, place, word) in rows {
            assert_eq!(Excerpt::within(file, place).as_ref().map(|excerpt| &*excerpt.marked[1]), word, "{place}");
        }
        let call = Excerpt::focused(b"fn f() {\n  advance(&mut s);\n}", "a.rs:2:11", Focus::Above).unwrap();
        assert_eq!(call.marked[1], "advance(&mut s);");
        let cut = Excerpt::within(long.as_bytes(), "a.rs:1:1001").expect("it has that line");
        assert!(cut.marked.concat().len() < 2 * LINE_CHARS_MAX);
        assert_eq!(Excerpt::at("raft/src/no_such_file.rs:1:1"), None);
    }
}
