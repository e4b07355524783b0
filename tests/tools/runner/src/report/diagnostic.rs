//! Renders an error or a warning in rustc's format: a title with a code, marked source lines, and named notes.

use std::io::IsTerminal;

use annotate_snippets::{AnnotationKind, Element, Level, Origin, Renderer, Snippet};

use super::source_excerpt::{Excerpt, split_place};

/// The width of score cards and reports. Only a command or a path can be wider: it has to stay on one line.
pub(super) const COLUMNS: usize = 80;
/// The number of columns that line numbers and the bar after them take up.
const GUTTER: usize = 7;
/// The number of columns that the renderer keeps free to the right of a mark.
const MARGIN: usize = 6;
/// The largest number of lines in the title of a diagnostic. A longer title is truncated, except with `--verbose`.
const TITLE_LINES_MAX: usize = 5;
/// The width of a timestamp and the space after it. Wrapped lines of a timestamped step are indented by this much.
pub(super) const MOMENT_WIDTH: usize = 6;

/// The display options of reports: verbosity and colour.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Style {
    /// True if the user wants reports with all their notes, and the long form of the score card.
    pub(crate) is_verbose: bool,
    has_colour: bool,
}

impl Style {
    /// The style of `--verbose`, without colour.
    pub(crate) const VERBOSE: Self = Self { is_verbose: true, has_colour: false };

    /// Returns the limit on the length of a list, which is `most` unless the style is verbose.
    pub(super) fn limit(self, most: usize) -> usize {
        if self.is_verbose { usize::MAX } else { most }
    }

    pub(crate) fn for_stdout(is_verbose: bool) -> Self {
        Self::for_stream(&std::io::stdout(), is_verbose)
    }

    pub(crate) fn for_stderr(is_verbose: bool) -> Self {
        Self::for_stream(&std::io::stderr(), is_verbose)
    }

    fn for_stream(stream: &impl IsTerminal, is_verbose: bool) -> Self {
        let is_refused = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
            || std::env::var_os("TERM").is_some_and(|terminal| terminal == "dumb");
        Self { is_verbose, has_colour: stream.is_terminal() && !is_refused }
    }
}

/// Wraps `text` to `width`, and indents all lines but the first. Control characters become spaces.
pub(super) fn wrapped(text: &str, width: usize, indent: usize) -> Vec<String> {
    let (text, indent) = (text.replace(char::is_control, " "), " ".repeat(indent));
    let options =
        textwrap::Options::new(width).subsequent_indent(&indent).word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::wrap(&text, options).into_iter().map(String::from).collect()
}

/// Keeps the first `most` lines, and ends the last one with ` ..` if any were dropped.
fn at_most(mut lines: Vec<String>, most: usize) -> Vec<String> {
    if lines.len() > most {
        lines.truncate(most);
        if let Some(last) = lines.last_mut() {
            *last = marked_as_cut(last);
        }
    }
    lines
}

/// Replaces the last three characters of `line` with ` ..`, to show that text is missing.
fn marked_as_cut(line: &str) -> String {
    line.chars().take(line.chars().count().saturating_sub(3)).chain(" ..".chars()).collect()
}

/// A note below the source lines, such as `= rule: ..`. A note without lines is not shown.
pub(super) struct Note {
    pub(super) name: &'static str,
    lines: Vec<String>,
}

impl Note {
    /// Creates a note with the heading `name` from paragraphs of text. Each paragraph is wrapped to the report's width,
    /// and its continuation lines get `indent` spaces.
    pub(super) fn of<T: AsRef<str>>(
        name: &'static str,
        paragraphs: impl IntoIterator<Item = T>,
        indent: usize,
    ) -> Self {
        let width = Self::width(name);
        Self { name, lines: paragraphs.into_iter().flat_map(|text| wrapped(text.as_ref(), width, indent)).collect() }
    }

    /// Creates a note from lines that must not be wrapped, such as commands, paths and tables.
    pub(super) fn verbatim<T: AsRef<str>>(name: &'static str, lines: impl IntoIterator<Item = T>) -> Self {
        Self { name, lines: lines.into_iter().map(|line| line.as_ref().replace(char::is_control, " ")).collect() }
    }

    /// Truncates the note to `most` lines.
    pub(super) fn at_most(self, most: usize) -> Self {
        Self { lines: at_most(self.lines, most), ..self }
    }

    /// Returns the number of the note's lines.
    pub(super) fn height(&self) -> usize {
        self.lines.len()
    }

    /// Fits a note that holds a table into the report's width, by dropping the columns that stick out on the right. The
    /// columns are found from the headings in the first line, which are two or more spaces apart.
    pub(super) fn cut(mut self) -> Self {
        let width = Self::width(self.name);
        let begins_column = |line: &str, at: usize| line.get(at.saturating_sub(2)..at) == Some("  ");
        let heading = self.lines.first().cloned().unwrap_or_default();
        let end = (2..=width + 2).rfind(|at| begins_column(&heading, *at) && heading[*at..].starts_with(|c| c != ' '));
        if let Some(end) =
            end.filter(|end| self.lines.iter().any(|line| line.len() > width && begins_column(line, *end)))
        {
            for line in self.lines.iter_mut().filter(|line| begins_column(line, end)) {
                *line = line[..end].trim_end().to_owned();
            }
        }
        for line in self.lines.iter_mut().filter(|line| line.chars().count() > width) {
            *line = marked_as_cut(&line.chars().take(width).collect::<String>());
        }
        self
    }

    fn width(name: &str) -> usize {
        COLUMNS - GUTTER - name.len() - ": ".len()
    }
}

/// How many source lines a diagnostic shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SourceLines {
    /// The diagnostic gives only the file name and the line number, and quotes no source code.
    None,
    /// Shows only the source line that the diagnostic points at.
    Marked,
    /// Shows the source line that the diagnostic points at, and the lines around it.
    Around,
}

/// An error or a warning.
pub(super) struct Diagnostic<'a> {
    pub(super) is_warning: bool,
    pub(super) code: &'a str,
    pub(super) title: &'a str,
    pub(super) place: Option<&'a str>,
    /// The text that is printed beside the `^^^` under the source line.
    pub(super) label: Option<&'a str>,
    pub(super) source_lines: SourceLines,
    pub(super) notes: Vec<Note>,
}

/// Returns the number of columns that are left for a title after `warning[code]: `.
fn title_width(code: &str) -> usize {
    COLUMNS.saturating_sub("warning[]: ".len() + code.len()).max(COLUMNS / 4)
}

/// True if `sentence` wraps to at most two lines, and so is short enough to be a diagnostic's title.
pub(super) fn suits_as_title(code: &str, sentence: &str) -> bool {
    wrapped(sentence, title_width(code), 0).len() <= 2
}

impl Diagnostic<'_> {
    pub(super) fn render(&self, style: Style) -> String {
        let excerpt = self.place.filter(|_| self.source_lines != SourceLines::None).and_then(Excerpt::at);
        self.render_with(excerpt.as_ref(), style)
    }

    fn render_with(&self, excerpt: Option<&Excerpt>, style: Style) -> String {
        let level = if self.is_warning { Level::WARNING } else { Level::ERROR };
        let title = at_most(wrapped(self.title, title_width(self.code), 0), style.limit(TITLE_LINES_MAX)).join("\n");
        let (mut elements, mut label): (Vec<Element<'_>>, _) = (Vec::new(), self.label);
        match (self.place.and_then(split_place), excerpt) {
            (Some((path, ..)), Some(Excerpt { first_line, above, marked, below, .. })) => {
                // The renderer scrolls all lines to a mark far on the right, and would leave the shorter lines blank.
                let is_scrolled = GUTTER + marked[0].len() + marked[1].len() > COLUMNS - MARGIN;
                let are_visible = !is_scrolled || above.iter().chain(below).all(|line| line.len() > marked[0].len());
                let is_around = self.source_lines == SourceLines::Around && are_visible;
                let (shown_above, below) = if is_around { (&above[..], &below[..]) } else { (&[][..], &[][..]) };
                let mut source = shown_above.iter().flat_map(|line| [line, "\n"]).collect::<String>() + &marked[0];
                let span = source.len()..source.len() + marked[1].len();
                source.extend([&*marked[1], &marked[2]].into_iter().chain(below.iter().flat_map(|line| ["\n", line])));
                let beside = label.take_if(|label| GUTTER + marked[0].len() + marked[1].len() + label.len() < COLUMNS);
                let snippet =
                    Snippet::source(source).path(path).line_start(first_line + above.len() - shown_above.len());
                elements.push(snippet.fold(false).annotation(AnnotationKind::Primary.span(span).label(beside)).into());
            }
            (Some((path, line, column)), None) => {
                let origin = Origin::path(path).line(line);
                elements.push(column.into_iter().fold(origin, Origin::char_column).into());
            }
            (None, _) => {}
        }
        let label = Note::of("place", label.filter(|_| !elements.is_empty()), 0);
        let notes = [&label].into_iter().chain(&self.notes).filter(|note| !note.lines.is_empty());
        elements.extend(notes.map(|note| Level::NOTE.with_name(note.name).message(note.lines.join("\n")).into()));
        let renderer = if style.has_colour { Renderer::styled() } else { Renderer::plain() };
        renderer.term_width(COLUMNS).render(&[level.primary_title(title).id(self.code).elements(elements)]) + "\n"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wide_table_loses_whole_columns() {
        let row = |name: &str, cell: &str| format!("{name:<2}  {:<50}  {cell:<8}  {cell}", "1-8");
        let table = Note::verbatim("servers", [row("", "applied"), row("S0", "7"), "a remark".to_owned()]).cut();
        let words = |line: &String| line.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(Vec::from_iter(table.lines.iter().map(words)), ["1-8 applied", "S0 1-8 7", "a remark"]);
    }

    fn rendered(file: &str, place: &str, style: Style) -> String {
        let title = "word \x1b[2J ".repeat(100);
        let diagnostic = Diagnostic {
            is_warning: false,
            code: "two-leaders",
            title: &title,
            place: Some(place),
            label: Some("in the critical section that begins here"),
            source_lines: SourceLines::Around,
            notes: vec![Note::of("rule", ["x".repeat(200)], 0), Note::of("nothing", None::<&str>, 0)],
        };
        diagnostic.render_with(Excerpt::within(file.as_bytes(), place).as_ref(), style)
    }

    #[test]
    fn any_source_is_shown_in_eighty_columns() {
        let wide = format!("a\n{}state.lock(){}\nb", "x ".repeat(50), " y".repeat(9000));
        for (file, place) in
            [("a\n  state.lock();\nb", "a.rs:2:9"), (&wide, "a.rs:2:107"), ("", "a.rs:2:9"), ("a\n\nb", "a.rs:2")]
        {
            let text = rendered(file, place, Style::default());
            assert!(text.starts_with("error[two-leaders]: word") && text.contains("--> a.rs:2"), "{text}");
            assert_eq!(text.contains("^^^^"), file.contains("lock"), "{text}");
            assert!(text.contains("critical section") && !text.contains("nothing") && !text.contains('\x1b'), "{text}");
            assert!(text.lines().all(|line| line.chars().count() <= COLUMNS) && text.lines().count() < 20, "{text}");
        }
        assert!(rendered("", "a.rs:1", Style { has_colour: true, ..Style::default() }).contains("\x1b[1m"));
    }

    #[test]
    fn a_mark_far_on_the_right_has_no_blank_lines_around_it() {
        let file = format!("let a = 1;\n{}unwrap();\nlet b = 2;", "x.".repeat(50));
        let text = rendered(&file, "a.rs:2:101", Style::default());
        assert!(text.contains("unwrap") && !text.contains("1 |") && !text.contains("3 |"), "{text}");
    }
}
