//! Renders an error or warning in the style of rustc, with a title and error code, highlighted source lines, and
//! labeled notes.

use annotate_snippets::{AnnotationKind, Element, Level, Origin, Renderer, Snippet};
use plumbing::place::Place;

use super::fitted_excerpt::FittedExcerpt;
use super::source_excerpt::Excerpt;
use crate::run::statement::Statement;

/// The width of report cards and reports. Only commands and paths may be wider, because they must stay on one line.
pub(super) const COLUMNS: usize = 80;
/// The width at which `--verbose` and `cargo test` shorten a source line.
const VERBOSE_SOURCE_COLUMNS: usize = 200;
/// The number of columns that line numbers and the bar after them take up.
const GUTTER: usize = 7;
/// The largest number of lines in the title of a diagnostic. A longer title is truncated, except with `--verbose`.
const TITLE_LINES_MAX: usize = 5;
/// The width of a timestamp and the space after it. Wrapped lines of a timestamped step are indented by this much.
pub(super) const MOMENT_WIDTH: usize = 6;

/// The display options of reports.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Style {
    /// True if reports include all their notes, and the report card is printed in its long form.
    pub(crate) is_verbose: bool,
    /// True if the user has run `cargo test`, so that a report's commands use it too.
    pub(crate) is_cargo_test: bool,
    /// True if the run's full output was printed directly above the report, so the report need not quote it.
    pub(crate) follows_output: bool,
    pub(crate) has_color: bool,
}

impl Style {
    /// The style of `--verbose`, without color.
    pub(crate) const VERBOSE: Self =
        Self { is_verbose: true, is_cargo_test: false, follows_output: false, has_color: false };

    /// Returns the limit on the length of a list, which is `most` unless the style is verbose.
    pub(super) fn limit(self, most: usize) -> usize {
        if self.is_verbose { usize::MAX } else { most }
    }

    pub(crate) fn for_stdout(is_verbose: bool) -> Self {
        Self { is_verbose, has_color: console::colors_enabled(), ..Self::default() }
    }

    pub(crate) fn for_stderr(is_verbose: bool) -> Self {
        Self { is_verbose, has_color: console::colors_enabled_stderr(), ..Self::default() }
    }

    pub(crate) fn under_cargo_test(self) -> Self {
        Self { is_cargo_test: true, ..self }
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
#[derive(Clone)]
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
        let mut lines = Vec::new();
        for text in paragraphs {
            lines.extend(wrapped(text.as_ref(), width, indent));
        }
        Self { name, lines }
    }

    /// Creates a note from separate facts. If there are several, continuation lines are indented to keep them apart.
    pub(super) fn list<'a>(name: &'static str, facts: impl Iterator<Item = &'a str>) -> Self {
        let facts = Vec::from_iter(facts);
        Self::of(name, &facts, if facts.len() > 1 { 2 } else { 0 })
    }

    /// Creates a note from lines that must not be wrapped, such as commands, paths and tables.
    pub(super) fn verbatim<T: AsRef<str>>(name: &'static str, lines: impl IntoIterator<Item = T>) -> Self {
        Self { name, lines: lines.into_iter().map(|line| line.as_ref().replace(char::is_control, " ")).collect() }
    }

    pub(super) fn at_most(self, most: usize) -> Self {
        Self { lines: at_most(self.lines, most), ..self }
    }

    /// Fits a note that holds a table into the report's width. It first drops the columns in which all rows agree, and
    /// then others, from the right. The columns are found from the headings in the first line, which are two or more
    /// spaces apart.
    pub(super) fn cut(mut self) -> Self {
        let width = Self::width(self.name);
        let heading = self.lines.first().cloned().unwrap_or_default();
        let starts = Vec::from_iter((0..heading.len()).filter(|at| begins_column(&heading, *at)));
        let is_row = |line: &String| !starts.is_empty() && starts.iter().all(|at| begins_column(line, *at));
        let mut rows = Vec::from_iter(self.lines.iter_mut().filter(|line| is_row(line)));
        let mut table = Vec::from_iter(rows.iter().map(|row| cells(row, &starts)));
        while table.iter().any(|row| row.concat().trim_end().len() > width) && table[0].len() > 2 {
            let columns = 1..table[0].len();
            let agree =
                |column: &usize| table[1..].windows(2).all(|rows| rows[0][*column].trim() == rows[1][*column].trim());
            let dropped = columns.clone().rfind(agree).unwrap_or(columns.end - 1);
            table.iter_mut().for_each(|row| drop(row.remove(dropped)));
        }
        for (line, row) in rows.iter_mut().zip(table) {
            **line = row.concat().trim_end().to_owned();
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

/// Returns true if a cell of a table begins at the byte `at` of `line`.
fn begins_column(line: &str, at: usize) -> bool {
    line.get(at.saturating_sub(2)..at) == Some("  ") && line[at..].starts_with(|letter| letter != ' ')
}

/// Splits a table's row at the `starts` of its columns. Each cell keeps its padding. The first cell is the row's name, and
/// the last is whatever follows the columns that have a heading.
fn cells(row: &str, starts: &[usize]) -> Vec<String> {
    let last = starts.last().copied().unwrap_or_default();
    let remark = (last + 1..row.len()).find(|at| begins_column(row, *at)).unwrap_or(row.len());
    let bounds = [&[0], starts, &[remark, row.len()]].concat();
    bounds.array_windows().map(|&[start, end]| row[start..end].to_owned()).collect()
}

/// How many source lines a diagnostic shows.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum SourceLines {
    /// The diagnostic gives only the file name and the line number, and quotes no source code.
    #[default]
    None,
    /// Shows only the source line that the diagnostic points at.
    Marked,
    /// Also shows the surrounding lines, in up to `extra_rows` more rows. Each `...` for hidden lines takes a row.
    Around { extra_rows: usize },
}

/// An error or a warning.
#[derive(Default)]
pub(super) struct Diagnostic<'a> {
    pub(super) is_warning: bool,
    pub(super) code: &'a str,
    pub(super) title: &'a str,
    pub(super) place: Option<&'a str>,
    /// The text that is printed beside the `^^^` under the source line.
    pub(super) label: Option<&'a str>,
    pub(super) source_lines: SourceLines,
    /// The statement that changed the affected field, if `place` points at that statement rather than at a lock call.
    pub(super) statement: Option<&'a Statement>,
    /// Another location that is quoted below the first, with its label.
    pub(super) second_mark: Option<(&'a str, &'a str)>,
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
        let place = self.place.filter(|_| self.source_lines != SourceLines::None);
        let excerpt = place.and_then(|place| self.statement.map_or_else(|| Excerpt::at(place), Excerpt::of_statement));
        self.render_with(excerpt.as_ref(), style)
    }

    fn render_with(&self, excerpt: Option<&Excerpt>, style: Style) -> String {
        let level = if self.is_warning { Level::WARNING } else { Level::ERROR };
        let title = at_most(wrapped(self.title, title_width(self.code), 0), style.limit(TITLE_LINES_MAX)).join("\n");
        let (mut elements, mut label): (Vec<Element<'_>>, _) = (Vec::new(), self.label);
        let columns = if style.is_verbose || style.is_cargo_test { VERBOSE_SOURCE_COLUMNS } else { COLUMNS };
        match (self.place.map(Place::parse), excerpt) {
            (Some(Place { file: path, .. }), Some(excerpt)) => {
                let rows = if let SourceLines::Around { extra_rows } = self.source_lines { extra_rows } else { 0 };
                let fitted = FittedExcerpt::new(excerpt, columns - GUTTER, rows);
                let beside = label.take_if(|label| GUTTER + fitted.mark_end + label.len() < COLUMNS);
                let context = fitted.context.into_iter().filter(|_| rows > 0);
                let snippet = Snippet::source(fitted.source).path(path).line_start(excerpt.first_line);
                let snippet = snippet.annotation(AnnotationKind::Primary.span(fitted.mark).label(beside));
                elements.push(snippet.annotations(context.map(|line| AnnotationKind::Visible.span(line))).into());
            }
            (Some(Place { file: path, line: Some(line), column }), None) => {
                let origin = Origin::path(path).line(line);
                elements.push(column.into_iter().fold(origin, Origin::char_column).into());
            }
            _ => {}
        }
        let label = Note::of("mark", label.filter(|_| !elements.is_empty()), 0);
        elements.extend(self.second_snippet(columns));
        let notes = [&label].into_iter().chain(&self.notes).filter(|note| !note.lines.is_empty());
        elements.extend(notes.map(|note| Level::NOTE.with_name(note.name).message(note.lines.join("\n")).into()));
        let renderer = if style.has_color { Renderer::styled() } else { Renderer::plain() };
        // The lines were already shortened to fit. A narrower `term_width` would make the renderer trim their starts.
        let text =
            renderer.term_width(4 * COLUMNS).render(&[level.primary_title(title).id(self.code).elements(elements)]);
        text.lines().map(|line| self.with_true_column(line) + "\n").collect()
    }

    fn second_snippet(&self, columns: usize) -> Option<Element<'_>> {
        let (place, label) = self.second_mark?;
        let excerpt = Excerpt::at(place)?;
        let fitted = FittedExcerpt::new(&excerpt, columns - GUTTER, 0);
        let snippet = Snippet::source(fitted.source).path(Place::parse(place).file).line_start(excerpt.first_line);
        Some(snippet.annotation(AnnotationKind::Context.span(fitted.mark).label(label)).into())
    }

    /// Restores the original column in a `--> file:line:column` line. The renderer computes the column from the
    /// shortened source line, so its value may be wrong.
    fn with_true_column(&self, line: &str) -> String {
        let corrected = self.place.filter(|_| line.contains("--> ")).and_then(|place| {
            let (path, number) = Place::parse(place).file_and_line()?;
            Some(format!("{}{place}", line.split_once(&format!("{path}:{number}:"))?.0))
        });
        corrected.unwrap_or_else(|| line.trim_end().to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wide_table_first_loses_the_columns_in_which_all_rows_agree() {
        let row = |name: &str, cells: [&str; 3]| format!("{name:<2}  {:<50}  {:<8}  {}", cells[0], cells[1], cells[2]);
        let cut = |other: [&str; 3]| {
            let rows = [row("", ["log", "commit", "applied"]), row("S0", ["1-8", "8", "8"]), row("S1", other)];
            let table = Note::verbatim("servers", rows.into_iter().chain(["a remark".to_owned()])).cut();
            Vec::from_iter(table.lines.iter().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")))
        };
        assert_eq!(cut(["1-8", "8", "3"]), ["log applied", "S0 1-8 8", "S1 1-8 3", "a remark"]);
        assert_eq!(cut(["1-7", "7", "3"]), ["log commit", "S0 1-8 8", "S1 1-7 7", "a remark"]);
    }

    fn rendered(file: &str, place: &str, style: Style) -> String {
        let title = "word \x1b[2J ".repeat(100);
        let diagnostic = Diagnostic {
            is_warning: false,
            code: "two-leaders",
            title: &title,
            place: Some(place),
            label: Some("in the critical section that begins here"),
            source_lines: SourceLines::Around { extra_rows: 8 },
            notes: vec![Note::of("rule", ["x".repeat(200)], 0), Note::of("nothing", None::<&str>, 0)],
            ..Diagnostic::default()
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
        assert!(rendered("", "a.rs:1", Style { has_color: true, ..Style::default() }).contains("\x1b[1m"));
    }

    #[test]
    fn a_mark_far_on_the_right_keeps_the_start_of_each_line() {
        let file = format!("let a = 1;\nstart{}unwrap();\nlet b = 2;", "x.".repeat(50));
        let text = rendered(&file, "a.rs:2:106", Style::default());
        for part in ["--> a.rs:2:106\n", "1 | let a", "2 | start", " .. unwrap", "3 | let b"] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }

    #[test]
    fn a_long_critical_section_is_shown_from_its_start() {
        let filler = format!("    other({});\n", "é".repeat(90)).repeat(20);
        let file =
            format!("{{\n    let mut s = self.lock();\n    s.role = Leader;\n{filler}    s.save();\n}}\nt.role = 0;");
        let text = rendered(&file, "a.rs:2:22", Style::default());
        assert!(text.contains("let mut s = self.lock();") && text.contains("3 |     s.role = Leader;"), "{text}");
        assert!(text.matches("other(").count() == 7 && !text.contains("s.save()"), "{text}");
    }

    #[test]
    fn a_verbose_report_shows_wide_lines_in_full() {
        let file = format!("let s = self.lock();\nif {}is_last {{}}", "a && ".repeat(18));
        let text = rendered(&file, "a.rs:1:14", Style { is_verbose: true, ..Style::default() });
        assert!(text.contains("is_last {}"), "{text}");
    }

    #[test]
    fn odd_source_lines_fit_the_screen() {
        let pieces = [
            "",
            "\t",
            "let s = m.lock();",
            "{",
            "}",
            "\"",
            "'",
            "/*",
            "\n",
            "\r\n",
            "é",
            "日本語のコメント",
            "        ",
        ];
        let mut draws = labsim::rand::Stream::new(0, "source", 0, 0);
        for _ in 0..200 {
            let file = String::from_iter((0..80).map(|_| pieces[draws.below(pieces.len() as u64) as usize]));
            let text = rendered(&file, &format!("a.rs:{}:{}", draws.below(6), draws.below(120)), Style::default());
            assert!(text.lines().all(|line| textwrap::core::display_width(line) <= COLUMNS), "{text}");
        }
    }
}
