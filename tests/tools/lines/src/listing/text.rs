//! Formats the sections of a listing.

use std::time::Duration;

use probed::debug_text::cut;
use probed::protocol::Hit;

use super::rows::{Content, Row};
use super::{Examined, Lister};
use crate::layout::{WIDTH, fits, seconds, with_notes, wrapped};
use crate::notes::{Length, Notes};
use crate::origins::steps::Steps;

/// A turn gets a new heading if it is held up for this long, as by a lock or a stall.
const PAUSE_MIN: Duration = Duration::from_millis(20);
/// A deep recursion would otherwise push the code out of sight.
const BARS_MAX: usize = 8;
const BLOCKS_MAX: usize = 6;
/// A note that would be cut to fewer characters is left out.
const NOTE_CHARS_MIN: usize = 20;

impl Lister<'_, '_> {
    /// Formats the rows of `turns` in the order in which they ran. A turn that another interrupts gets a second heading.
    pub(super) fn merged(&self, turns: &[Examined<'_>]) -> String {
        let mut rows = Vec::new();
        for (number, turn) in turns.iter().enumerate() {
            let mut order = 0;
            for (position, row) in turn.section.rows.iter().enumerate() {
                order = order.max(row.orders[0]);
                rows.push((order, number, position, row));
            }
        }
        rows.sort_by_key(|(order, ..)| *order);
        let place_width = rows.iter().map(|(.., row)| self.place(row).chars().count()).max().unwrap_or(0);

        let mut text = String::new();
        let mut previous: Option<(usize, Duration)> = None;
        for (_, number, position, row) in rows {
            let Examined { steps, cause, section, .. } = &turns[number];
            let is_held_up = |at| row.at >= at + PAUSE_MIN && steps.turn().copy == 0;
            if previous.is_none_or(|(other, at)| other != number || is_held_up(at)) {
                let cause = if position == 0 { cause } else { "continues" };
                text += &wrapped("", "    ", &heading(steps, &section.rows[position..], cause));
            }
            previous = Some((number, row.at));
            let sign = if section.mark == Some(position) { '>' } else { ' ' };
            text += &self.row(&format!("{sign} {:place_width$}  ", self.place(row)), row, sign == '>');
        }
        text
    }

    fn place(&self, row: &Row) -> String {
        let sources = self.recorded.sources;
        row.place().map(|(file, line)| format!("{}:{line}", sources.short_name(&sources.0[file]))).unwrap_or_default()
    }

    /// Formats `code` with its `notes`. If they do not fit beside it, their results are cut, or get one line,
    /// which begins at `column`.
    fn code(&self, code: &str, notes: &Notes, (column, is_marked): (usize, bool)) -> String {
        let all = notes.text(self.length);
        if self.length == Length::Whole || is_marked || fits(code, &all) {
            return with_notes(code, &all, column);
        }
        let results = notes.results().text(self.length);
        let start = if notes.are_worth_a_line() { column } else { code.chars().count() };
        let room = WIDTH.saturating_sub(start + "  // ".len());
        with_notes(code, &if room < NOTE_CHARS_MIN { String::new() } else { cut(&results, room) }, column)
    }

    /// Formats a row after its `opening`. A bar marks each call around it.
    fn row(&self, opening: &str, row: &Row, is_marked: bool) -> String {
        let opening =
            format!("{opening}{}{}", "| ".repeat(row.depth.min(BARS_MAX)), "  ".repeat(row.nesting.min(BLOCKS_MAX)));
        let column = opening.chars().count();
        if let Content::Code { file, line, notes, .. } = &row.content {
            let code = self.recorded.sources.0[*file].line(*line).unwrap_or_default();
            return self.code(&format!("{opening}{code}"), notes, (column, is_marked));
        }
        let remark = row.content.remark().unwrap_or_default();
        wrapped(&format!("{opening}.. "), &" ".repeat(column + ".. ".len()), &remark)
    }
}

/// Says when and where some `rows` of a turn run, and for which `cause`. If they read a clock that differs from the run's,
/// it also says what that clock shows.
pub(crate) fn heading(steps: &Steps<'_>, rows: &[Row], cause: &str) -> String {
    let Steps { sources, trace, .. } = steps;
    let node = trace.actor.node.as_deref().unwrap_or("test");
    let first = rows.first().and_then(|row| trace.hits.iter().find(|hit| hit.order == row.orders[0]));
    let Hit { at, own_time, .. } = *first.unwrap_or(&trace.hits.first[0]);
    let mut lines = rows.iter().filter_map(Row::place).filter_map(|(file, line)| sources.0[file].line(line));
    let reads_clock = lines.any(|line| line.contains("now()") || line.contains("elapsed()"));
    let subject = match trace.turn.copy {
        // The times of a copy are those of its own simulation.
        1.. => format!("A copy of {node}"),
        0 if !reads_clock || own_time.abs_diff(at) < Duration::from_millis(1) => format!("{} {node}", seconds(at)),
        0 => format!("{} {node} (its own clock shows {}s)", seconds(at), seconds(own_time)),
    };
    format!("{subject}: thread `{}` {cause}", trace.actor.thread)
}
