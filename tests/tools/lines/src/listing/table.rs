//! Formats the tables below the lines of a listing. Each row names one execution of a line, and its number for `--at`.

use probed::debug_text::cut;

use crate::layout::{WIDTH, seconds, wrapped};
use crate::notes::Length;
use crate::origins::reads::{Execution, Read};
use crate::recorded::Recorded;

/// The most characters of a value's name, and of its text.
const LABEL_CHARS_MAX: usize = 72;
const VALUE_CHARS_MAX: usize = 32;
/// The widest first column. A longer cell gets a line of its own.
const SUBJECT_CHARS_MAX: usize = 44;

/// A row of a table.
pub(super) struct Entry {
    /// What the row is about.
    pub(super) subject: String,
    /// The execution to follow, or else the reason why there is none.
    pub(super) target: Result<Execution, String>,
    /// What is shown in place of the line's code.
    pub(super) description: Option<String>,
    /// A sentence below the row.
    pub(super) remark: Option<String>,
}

impl Entry {
    pub(super) fn of_value(recorded: &Recorded<'_>, read: &Read<'_>, length: Length) -> Self {
        let provenance = &read.provenance;
        let rewriting = read.rewrite.filter(|_| length == Length::Whole).map(|last| {
            format!(
                "{} last wrote the same value at {} (#{})",
                last.place(recorded.sources),
                seconds(last.at),
                last.order
            )
        });
        Self {
            subject: subject(read.label, read.text, length),
            target: provenance.target.ok_or_else(|| provenance.predicate.clone()),
            description: None,
            remark: rewriting.or_else(|| provenance.is_inexact.then(|| format!("it {}", provenance.predicate))),
        }
    }
}

/// Formats the name of a value with its `text`.
pub(super) fn subject(label: &str, text: &str, length: Length) -> String {
    format!("{} = {}", cut(label, LABEL_CHARS_MAX), length.value(text, VALUE_CHARS_MAX))
}

pub(super) fn text(recorded: &Recorded<'_>, entries: &[Entry]) -> String {
    let cells = |target: &Execution| {
        let time = if target.turn.copy == 0 { seconds(target.at) } else { "copy".to_owned() };
        [time, recorded.node_of(target.turn), target.place(recorded.sources), format!("#{}", target.order)]
    };
    let all = Vec::from_iter(entries.iter().filter_map(|entry| entry.target.as_ref().ok()).map(cells));
    let [time_width, node_width, place_width, number_width] =
        std::array::from_fn(|column| all.iter().map(|cells| cells[column].chars().count()).max().unwrap_or(0));
    let subjects = entries.iter().map(|entry| entry.subject.chars().count());
    let width = subjects.filter(|width| *width <= SUBJECT_CHARS_MAX).max().unwrap_or(0);

    let mut text = String::new();
    for Entry { subject, target, description, remark } in entries {
        let is_long = subject.chars().count() > width;
        text.extend(is_long.then(|| wrapped("  ", "    ", subject)));
        let opening = format!("  {:width$}  ", if is_long { "" } else { subject }).replace(char::is_control, " ");
        let opening = if width == 0 && !is_long { "  " } else { &opening };
        let indentation = " ".repeat(opening.chars().count());
        match target {
            Ok(target) => {
                let [time, node, place, number] = cells(target);
                let start = format!(
                    "{opening}{number:number_width$}  {time:>time_width$} {node:node_width$}  {place:place_width$}  "
                );
                let code = recorded.sources.0[target.file].line(target.line).unwrap_or_default();
                let rest = cut(description.as_deref().unwrap_or(code), WIDTH.saturating_sub(start.chars().count()));
                text += &wrapped(&start, &indentation, &rest);
            }
            Err(reason) => text += &wrapped(opening, &indentation, reason),
        }
        text.extend(remark.iter().map(|remark| wrapped(&format!("{indentation}.. "), &indentation, remark)));
    }
    text
}
