//! Finds the text that an edit quotes, even if comments have been added, removed or reworded since it was written.
//!
//! The quoted code must still match exactly. A quote that contains no code matches the comment with the most similar
//! wording. Only `//` comments are recognized.

use std::collections::BTreeSet;
use std::ops::Range;

/// A comment matches a quoted comment only if it contains at least this percentage of the quoted words.
const SHARED_PERCENT_MIN: usize = 50;
/// The best-matching comment must also score this many percentage points more than every other comment.
const LEAD_PERCENT_MIN: usize = 20;
/// Shorter words, such as "of" and "for", occur in too many comments to identify one.
const WORD_LENGTH_MIN: usize = 4;

/// Replaces `quote` in `source` with `replacement`. Returns `None` unless exactly one place matches.
pub(super) fn replace_ignoring_comments(source: &str, quote: &str, replacement: &str) -> Option<String> {
    let file = SplitSource::new(source);
    let quoted = SplitSource::new(quote);
    let range = if quoted.code.trim().is_empty() { file.find_comment(quote)? } else { file.find_code(&quoted)? };

    // A match that begins with a comment includes the preceding line break.
    let line_break = if quoted.has_comment_at(0) { "\n" } else { "" };
    Some([&source[..range.start], line_break, replacement, &source[range.end..]].concat())
}

/// Source text, separated into code and comments.
struct SplitSource<'a> {
    text: &'a str,
    code: String,
    comments: Vec<Comment>,
}

/// Consecutive comment lines, including the spaces or the line break before them.
struct Comment {
    /// The byte offset in `SplitSource::code` at which this comment was removed.
    code_offset: usize,
    /// The byte range of this comment in the original text.
    range: Range<usize>,
}

impl<'a> SplitSource<'a> {
    fn new(text: &'a str) -> Self {
        let mut code = String::new();
        let mut comments: Vec<Comment> = Vec::new();
        let mut copied = 0;
        let mut line_start = 0;
        for line in text.split('\n') {
            let end = line_start + line.len();
            if let Some(column) = comment_column(line) {
                let before = text[..line_start + column].trim_end_matches([' ', '\t']);
                let start = before.strip_suffix('\n').unwrap_or(before).len();
                code += &text[copied..start];
                copied = end;
                match comments.last_mut() {
                    Some(previous) if previous.range.end == start => previous.range.end = end,
                    _ => comments.push(Comment { code_offset: code.len(), range: start..end }),
                }
            }
            line_start = end + 1;
        }
        code += &text[copied..];
        Self { text, code, comments }
    }

    fn has_comment_at(&self, code_offset: usize) -> bool {
        self.comments.iter().any(|comment| comment.code_offset == code_offset)
    }

    /// Converts the position of a byte in the code to its position in the original text.
    fn text_offset(&self, code_offset: usize) -> usize {
        let earlier = self.comments.iter().filter(|comment| comment.code_offset <= code_offset);
        code_offset + earlier.map(|comment| comment.range.len()).sum::<usize>()
    }

    /// Returns the only range of the text that contains the same code as `quote`.
    fn find_code(&self, quote: &SplitSource<'_>) -> Option<Range<usize>> {
        let length = quote.code.len();
        let mut starts = Vec::from_iter(self.code.match_indices(&quote.code).map(|(start, _)| start));
        // If the quote ends with a comment, the matching code must be at the end of a line.
        if quote.has_comment_at(length) {
            starts.retain(|start| self.code[start + length..].lines().next().is_none_or(str::is_empty));
        }
        // If the code occurs several times, keep the matches that have comments in the same positions as the quote.
        if starts.len() > 1 {
            starts.retain(|start| quote.comments.iter().all(|own| self.has_comment_at(start + own.code_offset)));
        }
        let [start] = starts[..] else { return None };
        let last_byte = self.text_offset(start + length - 1);
        Some(self.text_offset(start)..last_byte + 1)
    }

    /// Returns the range of the comment that is clearly the most similar to `quote`. Prints a warning, because the
    /// match can be wrong.
    fn find_comment(&self, quote: &str) -> Option<Range<usize>> {
        let quoted_words = words(quote);
        let mut scores = Vec::new();
        for comment in &self.comments {
            let text = &self.text[comment.range.clone()];
            if marker(text) == marker(quote) {
                let shared = words(text).intersection(&quoted_words).count();
                let percent = (100 * shared).checked_div(quoted_words.len())?;
                scores.push((percent, comment));
            }
        }
        scores.sort_by_key(|(percent, _)| *percent);
        let (best, comment) = scores.pop()?;
        let second_best = scores.pop().map_or(0, |(percent, _)| percent);
        if best < SHARED_PERCENT_MIN || best < second_best + LEAD_PERCENT_MIN {
            return None;
        }
        eprintln!(
            "warning: an edit quotes only a comment that has changed; quote code instead\n  quoted: {}\n matched: {}",
            quote.trim(),
            self.text[comment.range.clone()].trim()
        );
        Some(comment.range.clone())
    }
}

/// Returns the position of the first `//` in `line` that is outside a string literal.
fn comment_column(line: &str) -> Option<usize> {
    line.match_indices("//").map(|(column, _)| column).find(|column| {
        let unescaped = line[..*column].replace(r"\\", "").replace(r#"\""#, "").replace(r#"'"'"#, "");
        unescaped.matches('"').count().is_multiple_of(2)
    })
}

/// Returns the `//`, `///` or `//!` with which a comment begins.
fn marker(comment: &str) -> Option<&str> {
    comment.split_whitespace().next()
}

/// Returns the distinct words of a comment in lowercase, except for short ones.
fn words(comment: &str) -> BTreeSet<String> {
    let words = comment.split(|letter: char| !letter.is_alphanumeric()).map(str::to_lowercase);
    words.filter(|word| word.len() >= WORD_LENGTH_MIN).collect()
}
