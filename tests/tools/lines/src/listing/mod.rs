//! Implements `--lines`, which lists the code of some turns in the order in which it ran.
//!
//! `tree.rs` groups each turn's hits, `rows.rs` and `paths.rs` choose its rows, and `sections.rs` decides which turns
//! have room. This file merges and formats them.

mod paths;
mod rows;
mod sections;
#[cfg(test)]
mod tests;
mod tree;

use std::time::Duration;

use self::rows::{Content, Row};
use self::sections::{Listing, Section};
use crate::notes::Length;
use crate::protocol::Trace;
use crate::request::Choice;
use crate::source::Sources;

/// A turn gets a new heading if it is held up for this long, as by a lock or a stall.
const PAUSE_MIN: Duration = Duration::from_millis(20);
/// The width of code after which the notes are aligned, unless the code is wider.
const CODE_WIDTH: usize = 56;
/// The most folded functions that are named.
const NAMES_MAX: usize = 8;

pub(crate) fn seconds(time: Duration) -> String {
    format!("{}.{:03}", time.as_secs(), time.subsec_millis())
}

pub(crate) fn node_name(nodes: &[String], node: Option<u32>) -> &str {
    node.and_then(|node| nodes.get(node as usize)).map_or("test", String::as_str)
}

pub(crate) fn text(sources: &Sources, choice: &Choice, traces: &[Trace], nodes: &[String], is_verbose: bool) -> String {
    let length = if is_verbose { Length::Whole } else { Length::Brief };
    let listing = Listing::of(sources, choice, traces, length);
    if listing.sections.is_empty() {
        return "None of your code runs at the events in question. To see the values of any line, use --line FILE:LINE.\n"
            .to_owned();
    }
    merged(sources, &listing.sections, choice.mark.as_deref(), nodes, length) + &omissions(&listing)
}

/// Formats the rows of all turns in the order in which they ran. A turn that another interrupts gets a second heading.
fn merged(sources: &Sources, sections: &[Section<'_>], mark: Option<&str>, nodes: &[String], length: Length) -> String {
    let numbered =
        sections.iter().enumerate().flat_map(|(turn, section)| section.rows.iter().map(move |row| (turn, row)));
    let mut rows = Vec::from_iter(numbered);
    rows.sort_by_key(|(_, row)| row.order);
    let place = |row: &Row<'_>| match row.content {
        Content::Code { source, line, .. } => format!("{}:{line}", sources.short_name(source)),
        _ => String::new(),
    };
    let place_width = rows.iter().map(|(_, row)| place(row).chars().count()).max().unwrap_or(0);

    let mut text = String::new();
    let mut has_begun = vec![false; sections.len()];
    let mut previous: Option<(usize, Duration)> = None;
    for (turn, row) in rows {
        let section = &sections[turn];
        if previous.is_none_or(|(other, at)| other != turn || row.at >= at + PAUSE_MIN && !section.trace.is_of_copy) {
            let cause = if std::mem::replace(&mut has_begun[turn], true) { "continues" } else { section.cause };
            text += &heading(section.trace, row.at, cause, nodes);
            if let [Row { content: Content::Lines(count), .. }] = section.rows[..] {
                text += &format!(" ({count} lines folded)\n");
                previous = None;
                continue;
            }
            text.push('\n');
        }
        previous = Some((turn, row.at));
        let sign = if section.is_marked && !section.trace.is_of_copy && is_at(row, mark) { '>' } else { ' ' };
        text += format!("{sign} {:place_width$}  {}", place(row), code(row, length)).trim_end();
        text.push('\n');
    }
    text
}

fn heading(trace: &Trace, at: Duration, cause: &str, nodes: &[String]) -> String {
    let subject = match trace.turn.node {
        // The times of a copy are those of its own simulation.
        Some(server) if trace.is_of_copy => format!("A copy of S{server}"),
        node => format!("{} {}", seconds(at), node_name(nodes, node)),
    };
    format!("{subject}: thread `{}` {cause}", trace.thread).replace(char::is_control, " ")
}

fn is_at(row: &Row<'_>, mark: Option<&str>) -> bool {
    let Content::Code { source, line, .. } = row.content else { return false };
    let mut parts = mark.unwrap_or_default().split(':');
    parts.next() == Some(&source.path) && parts.next() == Some(&line.to_string())
}

/// Formats a row without its place. A bar marks each call around it.
fn code(row: &Row<'_>, length: Length) -> String {
    /// A deep recursion would otherwise push the code out of sight.
    const BARS_MAX: usize = 12;
    let indentation = "| ".repeat(row.depth.min(BARS_MAX)) + &"  ".repeat(row.nesting);
    match &row.content {
        Content::Code { source, line, notes } => {
            let code = indentation + source.line(*line).unwrap_or_default();
            match notes.text(length) {
                notes if notes.is_empty() => code,
                notes => format!("{code:CODE_WIDTH$}  // {notes}"),
            }
        }
        Content::Repetitions(count) => format!("{indentation}.. {} of these lines", counted(*count, "more repetition")),
        Content::OtherIterations(count) => format!("{indentation}.. {} folded", counted(*count, "other iteration")),
        Content::Lines(count) => format!("{indentation}.. {} folded", counted(*count, "line")),
        Content::Remark(remark) => format!("{indentation}.. {remark}"),
    }
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Says which calls and turns are folded.
fn omissions(listing: &Listing<'_>) -> String {
    let Listing { shown, omitted, .. } = listing;
    let mut names = Vec::from_iter(shown.folded_functions.iter().take(NAMES_MAX).map(|name| format!("`{name}`")));
    let others = shown.folded_functions.len() - names.len();
    names.extend((others > 0).then(|| format!("and {others} more")));
    let calls = (!names.is_empty()).then(|| format!("calls of {}", names.join(", ")));
    let turns = (*omitted > 0).then(|| counted(*omitted, "related turn"));
    let parts = Vec::from_iter(turns.into_iter().chain(calls));
    if parts.is_empty() { String::new() } else { format!("Folded (see --verbose): {}.\n", parts.join("; ")) }
}
