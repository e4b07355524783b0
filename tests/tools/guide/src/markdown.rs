//! Renders tasks and hints, which are written in Markdown, for display in a terminal.
//!
//! Paragraphs and list items are rewrapped, while tables and code blocks keep their line breaks. A link is shown as its
//! text followed by the page that it points to. Inline code is colored, or keeps its backticks if colors are disabled,
//! as in compiler messages.

use console::Style;

use crate::text::{prose, styled, verbatim, without_controls};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Font {
    Normal,
    Emphasis,
    Code,
}

/// Renders Markdown without colors, in lines of at most `width` columns.
pub fn plain_text(markdown: &str, width: usize) -> String {
    Renderer { width, style: Style::new(), has_colors: false }.blocks(markdown).join("\n")
}

/// Renders Markdown for standard output, applying `style` to normal text.
pub(crate) fn render(markdown: &str, width: usize, style: Style) -> Vec<String> {
    Renderer { width, style, has_colors: console::colors_enabled() }.blocks(markdown)
}

struct Renderer {
    width: usize,
    style: Style,
    has_colors: bool,
}

impl Renderer {
    fn blocks(&self, markdown: &str) -> Vec<String> {
        let mut lines = Vec::new();
        let mut paragraph = String::new();
        let mut is_code = false;
        for line in markdown.lines().chain([""]) {
            let words = line.trim();
            let is_fence = words.starts_with("```");
            let heading = words.trim_start_matches('#').strip_prefix(' ');
            let stands_alone = is_code || is_fence || heading.is_some() || words.starts_with('|') || words.is_empty();
            if (stands_alone || item_marker(words).is_some()) && !paragraph.is_empty() {
                lines.extend(self.paragraph(std::mem::take(&mut paragraph).trim_end()));
            }
            if is_fence {
                is_code = !is_code;
            } else if is_code || words.is_empty() {
                lines.extend(styled(&self.style, verbatim(line, self.width)));
            } else if !stands_alone {
                paragraph += &format!("{words} ");
            } else if !words.chars().all(|char| "|-: ".contains(char)) {
                lines.extend(self.paragraph(heading.unwrap_or(words)));
            }
        }
        lines.pop_if(|last| console::measure_text_width(last) == 0);
        lines
    }

    /// Wraps a paragraph. A list item gets a hanging indent if there is room for one.
    fn paragraph(&self, text: &str) -> Vec<String> {
        let marker = item_marker(text).filter(|marker| marker.len() <= self.width / 4).unwrap_or_default();
        let letters = self.inline(&without_controls(&text[marker.len()..]), Font::Normal);
        let wrapped = prose(&String::from_iter(letters.iter().map(|(char, _)| char)), self.width - marker.len());

        // Wrapping only drops spaces, so each wrapped character's font can be found by scanning `letters` in order.
        let mut letters = letters.into_iter();
        let mut lines = Vec::new();
        for line in wrapped {
            let kept = Vec::from_iter(line.chars().filter_map(|char| letters.find(|(own, _)| *own == char)));
            let mut line = if lines.is_empty() { marker.to_owned() } else { " ".repeat(marker.len()) };
            line.extend(kept.chunk_by(|left, right| left.1 == right.1).map(|span| self.paint(span)));
            lines.push(line);
        }
        lines
    }

    /// Removes the inline markup, and returns each remaining character with its font.
    fn inline(&self, mut text: &str, font: Font) -> Vec<(char, Font)> {
        let mut letters = Vec::new();
        while let Some(first) = text.chars().next() {
            text = if let Some((code, rest)) = enclosed(text, "`") {
                let shown = if self.has_colors { code } else { &text[..text.len() - rest.len()] };
                letters.extend(shown.chars().map(|char| (char, Font::Code)));
                rest
            } else if let Some((words, rest)) = emphasis(text) {
                letters.extend(self.inline(words, Font::Emphasis));
                rest
            } else if let Some(Link { words, target, rest }) = link(text) {
                letters.extend(self.inline(words, font));
                let page = target.split('#').next().filter(|page| !page.is_empty()).unwrap_or("the handout");
                letters.extend(format!(" (see {page})").chars().map(|char| (char, font)));
                rest
            } else {
                letters.push((first, font));
                &text[first.len_utf8()..]
            };
        }
        letters
    }

    /// Formats a nonempty run of characters that share a font.
    fn paint(&self, span: &[(char, Font)]) -> String {
        let style = self.style.clone().force_styling(self.has_colors);
        let style = match span[0].1 {
            Font::Normal => style,
            Font::Emphasis => style.bold(),
            Font::Code => style.cyan(),
        };
        style.apply_to(String::from_iter(span.iter().map(|(char, _)| char))).to_string()
    }
}

/// Returns the bullet or the number that starts a list item, including the space after it.
fn item_marker(line: &str) -> Option<&str> {
    let (word, _) = line.split_once(' ')?;
    let is_number = word.strip_suffix('.').is_some_and(|number| number.parse::<u8>().is_ok());
    (is_number || word == "-" || word == "*").then(|| &line[..=word.len()])
}

/// If `text` starts with a span between two delimiters, returns the span's contents and the text after it.
fn enclosed<'a>(text: &'a str, delimiter: &str) -> Option<(&'a str, &'a str)> {
    text.strip_prefix(delimiter)?.split_once(delimiter)
}

fn emphasis(text: &str) -> Option<(&str, &str)> {
    let (words, rest) = enclosed(text, "**").or_else(|| enclosed(text, "*"))?;
    let ends_in_code = words.matches('`').count() % 2 == 1;
    (!words.is_empty() && words.trim() == words && !ends_in_code).then_some((words, rest))
}

/// A link at the start of a text, and the text after it.
struct Link<'a> {
    words: &'a str,
    target: &'a str,
    rest: &'a str,
}

fn link(text: &str) -> Option<Link<'_>> {
    let (words, tail) = text.strip_prefix('[')?.split_once("](")?;
    let (target, rest) = tail.split_once(')')?;
    let is_balanced = words.matches('[').count() == words.matches(']').count() && words.find('[') <= words.find(']');
    is_balanced.then_some(Link { words, target, rest })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_rewrapped() {
        let text = "### A\n1. See the [limits](#limits)\n   and `ends[i]`.\n2. Write:\n\n```rust\n  a();\n```\n\
                    | x | y |\n|---|--:|\n| 1 | 2 |";
        let expected =
            "A\n1. See the limits (see\n   the handout) and\n   `ends[i]`.\n2. Write:\n\n  a();\n| x | y |\n| 1 | 2 |";
        assert_eq!(plain_text(text, 24), expected);
    }

    #[test]
    fn only_markup_is_removed() {
        assert_eq!(plain_text("**Goal.** *All* of a[0], [`b[1]`](c.md#d)", 80), "Goal. All of a[0], `b[1]` (see c.md)");
        for text in ["2 * 3 * 4", "`*a = *b` and `calls[0](x)`", "a lone ` or *"] {
            assert_eq!(plain_text(text, 80), text);
        }
    }

    #[test]
    fn color_replaces_backticks_across_lines() {
        let lines = Renderer { width: 8, style: Style::new(), has_colors: true }.blocks("Use `let x`.");
        assert_eq!(lines, ["Use \x1b[36mlet\x1b[0m", "\x1b[36mx\x1b[0m."]);
    }
}
