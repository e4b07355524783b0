//! Fits a source excerpt into a terminal report, by shortening wide lines and folding a long critical section.

use std::ops::Range;

use labsim::shared_sort;
use textwrap::core::display_width;

use super::source_excerpt::{Excerpt, Focus};

/// Replaces the omitted middle or end of a source line. The start of a line is always kept.
const GAP: &str = " .. ";

/// Source lines with the byte ranges that the renderer needs.
pub(super) struct FittedExcerpt {
    pub(super) source: String,
    pub(super) mark: Range<usize>,
    /// The number of columns up to the end of the mark.
    pub(super) mark_end: usize,
    /// The lines to show around the marked line.
    pub(super) context: Vec<Range<usize>>,
}

impl FittedExcerpt {
    /// Fits `excerpt` into `width` columns, and keeps the lines nearest to the mark in up to `extra_rows` rows.
    pub(super) fn new(excerpt: &Excerpt, width: usize, extra_rows: usize) -> Self {
        let Excerpt { above, marked: [before, word, after], below, .. } = excerpt;
        let indent = removable_indent(excerpt, width);
        let mut source = String::new();
        let mut push = |line: &str| {
            let start = source.len();
            source += &shortened(line, width);
            source.push('\n');
            start..source.len() - 1
        };
        let mut spans = Vec::from_iter(above.iter().map(|line| push(line.get(indent..).unwrap_or_default())));

        let before = before.get(indent..).unwrap_or_default();
        let room = width - GAP.len() - display_width(word).min(width / 2);
        let before = shortened(before, room);
        let line = push(&format!("{before}{word}{after}"));
        let word = start_of(word, width - GAP.len() - display_width(&before));
        let mark = line.start + before.len()..line.start + before.len() + word.len();

        spans.push(line);
        spans.extend(below.iter().map(|line| push(line.get(indent..).unwrap_or_default())));
        let mut context = Vec::from_iter(unfolded(excerpt, extra_rows).into_iter().map(|row| spans[row].clone()));
        context.retain(|line| !line.is_empty());
        Self { source, mark, mark_end: display_width(&before) + display_width(word), context }
    }
}

/// Returns how many columns of common indentation to remove so that the lines fit into `width`, as far as possible.
fn removable_indent(excerpt: &Excerpt, width: usize) -> usize {
    let marked = excerpt.marked.concat();
    let lines = excerpt.above.iter().chain([&marked]).chain(&excerpt.below).filter(|line| !line.trim().is_empty());
    let common = lines.clone().map(|line| line.len() - line.trim_start_matches(' ').len()).min();
    let excess = lines.map(|line| display_width(line).saturating_sub(width)).max();
    common.min(excess).unwrap_or(0)
}

fn shortened(line: &str, width: usize) -> String {
    if display_width(line) <= width {
        return line.to_owned();
    }
    format!("{}{GAP}", start_of(line, width - GAP.len()))
}

/// Returns the longest prefix of `text` that fits into `width` columns.
fn start_of(text: &str, width: usize) -> &str {
    let ends = text.char_indices().map(|(at, letter)| at + letter.len_utf8());
    &text[..ends.take_while(|end| display_width(&text[..*end]) <= width).last().unwrap_or(0)]
}

/// Returns the indexes of the context lines to show: the excerpt's first line, and as many of the most relevant lines
/// as fit into `rows`. Each group of consecutive hidden lines takes one row.
fn unfolded(excerpt: &Excerpt, rows: usize) -> Vec<usize> {
    let marked = excerpt.above.len();
    let marked_line = excerpt.marked.concat();
    let lines = Vec::from_iter(excerpt.above.iter().chain([&marked_line]).chain(&excerpt.below).map(String::as_str));
    let ranks = ranks(&lines, marked, excerpt.focus);
    let mut candidates = Vec::from_iter((1..lines.len()).filter(|row| *row != marked));
    shared_sort::by_key(&mut candidates, |row| ranks[*row]);

    let mut shown = vec![0, marked];
    let rows_max = rows.saturating_add(shown.len());
    for row in candidates {
        shown.push(row);
        let folds = shown.iter().filter(|row| **row > 0 && !shown.contains(&(**row - 1))).count();
        if shown.len() + folds > rows_max {
            shown.pop();
        }
    }
    shown.retain(|row| *row != marked);
    shown
}

/// Ranks the lines around the statement at `marked` by their distance, where 0 is the most relevant. The conditions and
/// loops around the statement come first.
fn ranks(lines: &[&str], marked: usize, focus: Focus) -> Vec<usize> {
    // The distance of a line is multiplied by this factor if the line is on the side that `focus` does not select.
    const OFF_FOCUS: usize = 4;
    let indent = |line: &str| line.len() - line.trim_start().len();
    let mut ranks = Vec::from_iter((0..lines.len()).map(|row| {
        let is_in_focus = (row > marked) == (focus == Focus::Below);
        row.abs_diff(marked) * if is_in_focus { 1 } else { OFF_FOCUS }
    }));
    let mut depth = indent(lines[marked]);
    for row in (0..marked).rev().filter(|row| lines[*row].contains(char::is_alphabetic)) {
        if indent(lines[row]) < depth {
            depth = indent(lines[row]);
            ranks[row] = 0;
        }
    }
    ranks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_is_shown_with_its_function_its_condition_and_the_lines_just_above_it() {
        let filler = "        other();\n".repeat(9);
        let source = format!(
            "fn handle() {{\n    if is_new {{\n{filler}        let end = last;\n        s.commit = end;\n{filler}    }}\n}}"
        );
        let excerpt = Excerpt::focused(source.as_bytes(), "a.rs:13:9", Focus::Above).unwrap();
        assert_eq!(excerpt.marked[1], "s.commit");
        assert_eq!(unfolded(&excerpt, 3), [0, 1, 11]);
    }

    #[test]
    fn a_wait_is_shown_with_its_lock_its_loop_and_the_lines_just_above_it() {
        let filler = "        other();\n".repeat(9);
        let source = format!(
            "fn send() {{\n    let mut s = m.lock();\n    loop {{\n{filler}        changed.wait(&mut s);\n    }}\n}}"
        );
        let excerpt = Excerpt::within(source.as_bytes(), "a.rs:13:17").unwrap();
        assert_eq!((excerpt.first_line, unfolded(&excerpt, 4)), (2, vec![0, 1, 10, 9]));
    }
}
