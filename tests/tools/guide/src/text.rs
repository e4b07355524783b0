//! Formats test results as lines of a given width for `lab watch` and `lab next`.
//!
//! Reports quote the student's messages and source code, which may contain control characters. This module removes
//! those characters from all text before applying colors.

use console::{Style, measure_text_width};
use course_config::handout::FirstTask;

use crate::markdown;
use crate::message::{Obstacle, PartState, Standing};
use crate::stub::Stub;

/// The message shown when a student tries to skip a failure that cannot be skipped.
pub(crate) const NOT_SKIPPABLE: &str = "You can only skip a bug in your view, or a safety violation without harm.";
const GRADING: &str = "Grading this part. No failures so far.";
const ONLY_SKIPPED: &str = "Only the violations you skipped remain. Run `cargo lab run` to see the penalty.";
const RECHECKED: &str = "No failures in the recheck. Run `cargo lab run` to see your score.";
const DONE: &str = "Done. Run `cargo lab run` to see your score.";

/// Returns the header: the state of each part, the failing test and its situation, and any notes for the student.
pub(crate) fn header(standing: &Standing, width: usize) -> Vec<String> {
    let mut lines = parts(standing, width);
    lines.extend(match &standing.obstacle {
        Some(obstacle) => styled(&Style::new().bold(), prose(&obstacle.headline, width)),
        None if standing.has_skipped_violations() && !standing.is_grading => {
            styled(&Style::new().yellow().bold(), prose(ONLY_SKIPPED, width))
        }
        None if standing.has(PartState::Rechecked) && !standing.is_grading => {
            styled(&Style::new().green().bold(), prose(RECHECKED, width))
        }
        None => styled(&Style::new().green().bold(), prose(if standing.is_grading { GRADING } else { DONE }, width)),
    });
    let situation = standing.obstacle.iter().map(|obstacle| &obstacle.situation).filter(|text| !text.is_empty());
    lines.extend(situation.flat_map(|situation| markdown::render(situation, width, Style::new())));
    lines.extend(standing.notes.iter().flat_map(|note| styled(&Style::new().yellow(), prose(note, width))));
    lines
}

fn parts(standing: &Standing, width: usize) -> Vec<String> {
    let bar = match &standing.obstacle {
        Some(Obstacle { steps_passed, steps: steps @ 1.., .. }) => {
            format!("[{:-<steps$}]", "#".repeat(*steps_passed))
        }
        _ => "now".to_owned(),
    };
    let mut lines: Vec<String> = Vec::new();
    for (name, state) in &standing.parts {
        let (word, style) = match state {
            PartState::Done => ("done", Style::new().green()),
            PartState::Rechecked => ("rechecked", Style::new().green()),
            PartState::PassedOver => ("needs fixes", Style::new().yellow()),
            PartState::Current => (&*bar, Style::new().bold()),
            PartState::Skipped => ("ungraded", Style::new().dim()),
            PartState::Bonus => ("bonus", Style::new().dim()),
            PartState::Ahead => ("", Style::new().dim()),
        };
        for part in styled(&style, verbatim(format!("{} {word}", name.to_uppercase()).trim_end(), width)) {
            match lines.last_mut().filter(|line| measure_text_width(line) + 2 + measure_text_width(&part) <= width) {
                Some(line) => *line += &format!("  {part}"),
                None => lines.push(part),
            }
        }
    }
    lines
}

/// Returns the task's location in the handout and its text. If the test reached a stub, the first line says so.
pub(crate) fn task(obstacle: &Obstacle, width: usize) -> Vec<String> {
    let mut lines = stub(obstacle).map_or(Vec::new(), |stub| prose(&stub.to_string(), width));
    lines.extend(styled(&Style::new().cyan(), prose(&obstacle.place, width)));
    lines.extend(markdown::render(&obstacle.task, width, Style::new()));
    lines
}

/// Returns the task that a student can start on during the first build.
pub(crate) fn first_task(task: &FirstTask, width: usize) -> Vec<String> {
    let mut lines = styled(&Style::new().cyan(), prose(&task.place, width));
    lines.extend(markdown::render(&task.text, width, Style::new()));
    joined([prose(&task.introduction, width), lines])
}

/// Returns the report of the failed run, or nothing if the run only reached a stub.
pub(crate) fn failure(obstacle: &Obstacle, width: usize) -> Vec<String> {
    if stub(obstacle).is_some() { Vec::new() } else { report(&obstacle.report, width) }
}

fn stub(obstacle: &Obstacle) -> Option<Stub> {
    Stub::in_report(&obstacle.report).filter(|_| obstacle.is_unwritten)
}

pub(crate) fn hints(obstacle: &Obstacle, count: usize, width: usize) -> Vec<String> {
    let all = obstacle.hints.len();
    let hints = (1..=count).zip(&obstacle.hints).map(|(number, hint)| format!("Hint {number} of {all}: {hint}"));
    hints.flat_map(|hint| markdown::render(&hint, width, Style::new().yellow())).collect()
}

/// Wraps and colors a test report or compiler output. Both use the format of rustc's diagnostics.
pub(crate) fn report(text: &str, width: usize) -> Vec<String> {
    let line = |line: &str| {
        let style = match line {
            _ if line.starts_with("error") => Style::new().red().bold(),
            _ if line.starts_with("warning") => Style::new().yellow().bold(),
            _ if line.trim_start().starts_with("-->") => Style::new().cyan(),
            _ => Style::new(),
        };
        styled(&style, report_line(&without_controls(line), width))
    };
    text.trim_matches('\n').lines().flat_map(line).collect()
}

/// Fits a report line into `width`. Source lines and their `^^^` markers are truncated, so that they stay aligned.
/// All other text is wrapped at word boundaries.
fn report_line(line: &str, width: usize) -> Vec<String> {
    if measure_text_width(line) <= width {
        return vec![line.to_owned()];
    }
    let cut = |line: &str| match width {
        4.. if measure_text_width(line) > width => verbatim(line, width - 2).swap_remove(0) + "..",
        _ => verbatim(line, width).swap_remove(0),
    };
    let wrapped = |words: &str, indent: usize| {
        let indent = indent.min(width / 4);
        Vec::from_iter(prose(words, width - indent).into_iter().map(|line| " ".repeat(indent) + &line))
    };
    let words = line.trim_start();
    let indent = line.len() - words.len();
    let after_number = words.trim_start_matches(|char: char| char.is_ascii_digit());
    if after_number != words && [" |", " +", " -", " ~"].iter().any(|bar| after_number.starts_with(bar)) {
        vec![cut(line)]
    } else if words.starts_with('|') {
        let label = words.trim_start_matches([' ', '|', '^', '-', '_', '+', '~']);
        let mut lines = vec![cut(line[..line.len() - label.len()].trim_end())];
        lines.extend(wrapped(label, indent + 2).into_iter().filter(|_| !label.is_empty()));
        lines
    } else {
        wrapped(words, indent)
    }
}

/// Joins the nonempty blocks, separating them with blank lines.
pub(crate) fn joined(blocks: impl IntoIterator<Item = Vec<String>>) -> Vec<String> {
    Vec::from_iter(blocks.into_iter().filter(|block| !block.is_empty())).join(&String::new())
}

pub(crate) fn styled(style: &Style, lines: Vec<String>) -> Vec<String> {
    lines.into_iter().map(|line| style.apply_to(line).to_string()).collect()
}

/// Wraps text at word boundaries.
pub(crate) fn prose(text: &str, width: usize) -> Vec<String> {
    let options = textwrap::Options::new(width).word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::wrap(&without_controls(text), options).iter().flat_map(|line| verbatim(line, width)).collect()
}

/// Wraps a line at exactly `width` columns, ignoring word boundaries.
pub(crate) fn verbatim(line: &str, width: usize) -> Vec<String> {
    let (mut lines, mut last, mut used) = (Vec::new(), String::new(), 0);
    for char in without_controls(line).chars() {
        let columns = if char.is_ascii() { 1 } else { measure_text_width(char.encode_utf8(&mut [0; 4])) };
        if used + columns > width {
            lines.push(std::mem::take(&mut last));
            used = 0;
        }
        last.push(char);
        used += columns;
    }
    lines.push(last);
    lines
}

pub(crate) fn without_controls(text: &str) -> String {
    text.replace('\t', "    ").replace(char::is_control, "?")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_wrapped_between_words_and_a_source_line_is_cut() {
        let text = "error: these types are mismatched\n7 | let number: u8 = a_long_name;\n  |             ^^ expected due to this";
        let lines = Vec::from_iter(report(text, 24).iter().map(|line| console::strip_ansi_codes(line).into_owned()));
        let expected = [
            "error: these types are",
            "mismatched",
            "7 | let number: u8 = a..",
            "  |             ^^",
            "    expected due to this",
        ];
        assert_eq!(lines, expected);
    }
}
