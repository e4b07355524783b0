//! Turns the pieces of a result into lines of a given width, for `watch` and for `next`.
//!
//! A report quotes a student's messages and sources. So every text loses its control characters here, before it gets
//! a colour.

use console::{Style, measure_text_width};

use crate::message::{Obstacle, PartState, Standing};

/// The answer to a student who wants to pass over any other failure.
pub(crate) const NOT_PASSABLE: &str = "Only a broken safety rule without harm can be passed over.";
const GRADING: &str = "No run has failed so far. The part is being graded.";
const ONLY_PASSED_OVER: &str = "Only what you have passed over still fails. `cargo lab run` prints what that costs.";
const DONE: &str = "Done. `cargo lab run` prints your points.";

/// Returns the lines that say where the student is: the parts, the failing test with its situation, and the notes about the route.
pub(crate) fn header(standing: &Standing, width: usize) -> Vec<String> {
    let mut lines = parts(standing, width);
    lines.extend(match &standing.obstacle {
        Some(obstacle) => styled(&Style::new().bold(), prose(&obstacle.headline, width)),
        None if standing.has_passed_over() && !standing.is_grading => {
            styled(&Style::new().yellow().bold(), prose(ONLY_PASSED_OVER, width))
        }
        None => styled(&Style::new().green().bold(), prose(if standing.is_grading { GRADING } else { DONE }, width)),
    });
    let situation = standing.obstacle.iter().map(|obstacle| &obstacle.situation).filter(|text| !text.is_empty());
    lines.extend(situation.flat_map(|situation| prose(situation, width)));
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
            PartState::PassedOver => ("passed over", Style::new().yellow()),
            PartState::Current => (&*bar, Style::new().bold()),
            PartState::Skipped => ("skipped", Style::new().dim()),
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

/// Returns the place in the handout, and the text of the task.
pub(crate) fn task(obstacle: &Obstacle, width: usize) -> Vec<String> {
    [styled(&Style::new().cyan(), prose(&obstacle.place, width)), markdown(&obstacle.task, width)].concat()
}

/// Returns the first `count` hints.
pub(crate) fn hints(obstacle: &Obstacle, count: usize, width: usize) -> Vec<String> {
    let all = obstacle.hints.len();
    let hint = |(number, hint): (usize, &String)| markdown(&format!("Hint {number} of {all}: {hint}"), width);
    styled(&Style::new().yellow(), (1..).zip(&obstacle.hints).take(count).flat_map(hint).collect())
}

/// Returns a report of the tests or of the compiler. Both have the form of rustc's messages.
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

/// Fits a line of a report into the width. A source line and its marks are cut, so that the marks stay in their columns.
/// All other text is wrapped between its words.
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

/// Joins the blocks that have lines, with an empty line between two blocks.
pub(crate) fn joined(blocks: impl IntoIterator<Item = Vec<String>>) -> Vec<String> {
    Vec::from_iter(blocks.into_iter().filter(|block| !block.is_empty())).join(&String::new())
}

pub(crate) fn styled(style: &Style, lines: Vec<String>) -> Vec<String> {
    lines.into_iter().map(|line| style.apply_to(line).to_string()).collect()
}

/// Wraps the paragraphs and list items of a handout anew. Tables and code keep their lines, and links only their text.
fn markdown(text: &str, width: usize) -> Vec<String> {
    let (mut lines, mut paragraph, mut is_code) = (Vec::new(), String::new(), false);
    for line in text.lines().chain([""]) {
        let words = line.trim_start();
        let is_fence = words.starts_with("```");
        let is_verbatim = is_code || is_fence || words.starts_with('|') || words.is_empty();
        let is_item = words.starts_with("- ") || words.split_once(". ").is_some_and(|(n, _)| n.parse::<u8>().is_ok());
        if (is_verbatim || is_item) && !paragraph.is_empty() {
            lines.extend(prose(without_links(&std::mem::take(&mut paragraph)).trim_end(), width));
        }
        is_code ^= is_fence;
        if !is_verbatim {
            paragraph += &format!("{words} ");
        } else if !is_fence {
            lines.extend(verbatim(line, width));
        }
    }
    lines.pop_if(|last| last.is_empty());
    lines
}

fn without_links(mut text: &str) -> String {
    let mut plain = String::new();
    while let Some((before, after)) = text.split_once("](")
        && let (Some((before, words)), Some((_, after))) = (before.rsplit_once('['), after.split_once(')'))
    {
        plain.extend([before, words]);
        text = after;
    }
    plain + text
}

/// Wraps a text between its words.
pub(crate) fn prose(text: &str, width: usize) -> Vec<String> {
    let options = textwrap::Options::new(width).word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::wrap(&without_controls(text), options).iter().flat_map(|line| verbatim(line, width)).collect()
}

/// Breaks a line wherever it reaches the width.
fn verbatim(line: &str, width: usize) -> Vec<String> {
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

fn without_controls(text: &str) -> String {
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

    #[test]
    fn a_handout_is_wrapped_anew() {
        let text =
            "1. See the [limits](#limits)\n   and `ends[i]`.\n2. Write:\n\n```rust\n  a();\n```\n| x | y |\n| 1 | 2 |";
        let expected = ["1. See the limits and", "`ends[i]`.", "2. Write:", "", "  a();", "| x | y |", "| 1 | 2 |"];
        assert_eq!(markdown(text, 24), expected);
    }
}
