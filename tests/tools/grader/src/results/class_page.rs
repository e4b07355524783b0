//! Generates `class.html`, which summarizes the whole class for the instructor. The page is self-contained and uses no
//! scripts.

use plumbing::run_json::Class;

use super::sortable_table::{self, Cell, Key};
use super::statistics::{CommonFinding, Distribution, common_findings, failed_tests};
use super::text::{count, markup, short_line};
use super::{table, tenths_by_column};
use crate::grade::{Assignment, Grade, points};
use crate::status::Status;

/// The number of items that a list shows. The rest are collapsed.
const SHOWN_MAX: usize = 8;
const NAME_WIDTH_MAX: usize = 60;
const NOTE_WIDTH_MAX: usize = 400;

/// Returns the page's HTML. `import_notes` describes what the Canvas and Moodle import files include and omit.
pub(super) fn text(assignment: &Assignment, grades: &[Grade], import_notes: &[String]) -> String {
    let parts = markup(&Vec::from_iter(assignment.parts.iter().map(|part| part.name.to_uppercase())).join(", "));
    let seeds = if assignment.first_seed == 0 {
        "<p id=\"seeds\">The class was graded on the public seeds."
    } else {
        "<p id=\"seeds\" class=\"secret\"><b>This page contains the secret seeds.</b> Do not share it with students \
         until the grades are published."
    };
    let sections = [
        ("points", "Points", distributions(assignment, grades)),
        ("attention", "Needs attention", attention(grades) + &imports(import_notes)),
        ("mistakes", "Most common findings", findings(grades)),
        ("tests", "Most frequently failed tests", tests(grades)),
        ("grades", "All submissions", all_grades(assignment, grades)),
    ];
    let links = String::from_iter(sections.iter().map(|(id, title, _)| format!("<a href=\"#{id}\">{title}</a> ")));
    let sections =
        sections.map(|(id, title, body)| format!("<section id=\"{id}\"><h2>{title}</h2>\n{body}</section>\n"));
    format!(
        r#"<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Grades for {parts}</title>
<style>{style}</style>
</head>
<body>
<header><h1>Grades for {parts}</h1>
<p>{summary}</p>
{seeds} Students can repeat the runs with <code>{command}</code>.</p>
<nav>{links}</nav></header>
<main>{sections}</main>
<footer>Tests: {tests}. Compiler: {toolchain}.</footer>
</body>
</html>
"#,
        style = include_str!("class_page.css"),
        summary = table::summary(grades),
        command = markup(&assignment.command()),
        sections = sections.concat(),
        tests = markup(&assignment.tests),
        toolchain = markup(&assignment.toolchain),
    )
}

fn distributions(assignment: &Assignment, grades: &[Grade]) -> String {
    let closed = grades.iter().filter(|grade| !grade.is_open());
    let rows = Vec::from_iter(closed.map(|grade| tenths_by_column(assignment, grade)));
    // With a single part, show only the total, since the part's histogram would be identical.
    let parts = assignment.parts.iter().enumerate().filter(|_| assignment.parts.len() > 1).map(|(column, part)| {
        let optional = if part.is_in_total { "" } else { " (not in the total)" };
        (column, format!("{}: {}{optional}", part.name.to_uppercase(), part.title), part.of)
    });
    let columns = [(assignment.parts.len(), "Total".to_owned(), assignment.of())].into_iter().chain(parts);
    let figures = String::from_iter(columns.filter_map(|(column, title, of)| {
        let tenths = rows.iter().filter_map(|row| *row.get(column)?).collect();
        Distribution::new(tenths, of).map(|distribution| histogram(&title, of, &distribution))
    }));
    if figures.is_empty() {
        return "<p>No submissions have been graded.</p>".to_owned();
    }
    format!(
        "<p class=\"muted\">Each bar counts the submissions in a score range and is labeled with the lowest score in \
         that range. The last bar counts perfect scores. Submissions that were unreadable, stopped by the sandbox or \
         affected by a machine fault are excluded.</p><div class=\"figures\">{figures}</div>"
    )
}

fn histogram(title: &str, of: u64, distribution: &Distribution) -> String {
    let highest = distribution.bins.into_iter().fold(1, usize::max);
    let bars = String::from_iter((0..).zip(distribution.bins).map(|(bin, number)| {
        let from = points(bin * of);
        let from = from.trim_end_matches(".0");
        format!(
            "<li aria-label=\"{} in the range starting at {from} points\"><b>{}</b><i \
             style=\"--share:{:.3}\"></i><span>{from}</span></li>",
            count(number, "submission"),
            if number == 0 { String::new() } else { number.to_string() },
            if number == 0 { 0.0 } else { (number as f64 / highest as f64).max(0.02) },
        )
    }));
    let (median, mean) = (points(distribution.median), points(distribution.mean));
    format!(
        "<figure><figcaption><b>{}</b><span>median {median}, mean {mean}, out of \
         {of}</span></figcaption><ol>{bars}</ol></figure>\n",
        markup(title)
    )
}

/// Lists the submissions that have a note or were not graded normally. Grades that are not final come first.
fn attention(grades: &[Grade]) -> String {
    let mut grades =
        Vec::from_iter(grades.iter().filter(|grade| grade.status != Status::Graded || !grade.notes.is_empty()));
    grades.sort_by_key(|grade| (!grade.needs_retry(), grade.status));
    let items = grades.iter().map(|grade| {
        let notes = Vec::from_iter(grade.notes.iter().map(|note| with_code(&short_line(note, NOTE_WIDTH_MAX))));
        format!("<div class=\"row\">{}{}<span>{}</span></div>\n", student(grade), status(grade), notes.join("<br>"))
    });
    // Never collapse a grade that is not final.
    let open = grades.iter().filter(|grade| grade.is_open()).count();
    let repair = if open > 0 { format!("<p class=\"muted\">{}</p>", markup(table::REPAIR)) } else { String::new() };
    folded_after(open.max(SHOWN_MAX), items.collect(), "No submissions need attention.") + &repair
}

fn imports(notes: &[String]) -> String {
    String::from_iter(notes.iter().map(|note| format!("<p class=\"import\">{}</p>\n", with_code(note.trim()))))
}

/// Escapes `text` as HTML, and wraps each span in backticks in a `<code>` element.
fn with_code(text: &str) -> String {
    if text.matches('`').count() % 2 == 1 {
        return markup(text);
    }
    let pieces = text.split('`').map(markup).enumerate();
    pieces.map(|(position, piece)| if position % 2 == 1 { format!("<code>{piece}</code>") } else { piece }).collect()
}

fn findings(grades: &[Grade]) -> String {
    let items =
        common_findings(grades).into_iter().map(|CommonFinding { example: (author, finding), grades: found }| {
            let class = match finding.class {
                Class::Safety => "safety",
                Class::Failure => "failure",
                Class::Warning => "warning",
            };
            let rule = finding.rule.as_ref().map(|rule| format!(" <span class=\"rule\">{}</span>", markup(rule)));
            format!(
                "<article><div>{share}</div><div><h3>{code} <span class=\"tag \
                 {class}\">{class}</span>{rule}</h3><p><bdi>{headline}</bdi> <span class=\"muted\">(submitted by \
                 {author})</span></p><p><code>cargo lab explain {argument}</code> \
                 <code>{command}</code></p><details><summary>Affected students</summary><p \
                 class=\"names\">{names}</p></details></div></article>\n",
                share = share(found.len(), grades.len()),
                code = markup(&finding.code),
                argument = markup(&crate::grade::shell_word(&finding.code)),
                rule = rule.unwrap_or_default(),
                headline = with_code(&short_line(&finding.example.headline, NOTE_WIDTH_MAX)),
                author = student(author),
                command = markup(&finding.example.command()),
                names = Vec::from_iter(found.into_iter().map(student)).join(" "),
            )
        });
    folded(items.collect(), "No findings were reported.")
}

fn tests(grades: &[Grade]) -> String {
    let items = failed_tests(grades).into_iter().map(|test| {
        format!("<div class=\"test\">{}<code>{}</code></div>\n", share(test.failed, test.ran), markup(test.name))
    });
    folded(items.collect(), "No tests failed.")
}

fn all_grades(assignment: &Assignment, grades: &[Grade]) -> String {
    let scores = table::headings(assignment);
    let headings = [("name", ""), ("hand-in", "")]
        .into_iter()
        .chain(scores.iter().map(|heading| (heading.as_str(), "number")))
        .chain([("status", ""), ("worst finding", "")]);
    let rows = Vec::from_iter(grades.iter().map(|grade| {
        let maxima = assignment.parts.iter().map(|part| part.of).chain([assignment.of()]);
        let scores = tenths_by_column(assignment, grade).into_iter().zip(maxima).map(|(tenths, of)| Cell {
            key: Key::Number(tenths),
            class: if tenths.is_some_and(|tenths| tenths < 10 * of) { "number lost" } else { "number" },
            html: tenths.map_or("-".to_owned(), points),
        });
        let (key, code) = (&grade.submission.key, grade.findings.first().map_or("", |finding| &finding.code));
        let page = grade.has_page.then(|| format!(" <a href=\"{}/run.html\">run</a>", folder(grade)));
        let author = [Cell::text(name(grade), student(grade)), Cell { class: "muted", ..Cell::text(key, markup(key)) }];
        let outcome = [
            Cell::text(&table::status(grade), status(grade)),
            Cell::text(code, markup(code) + &page.unwrap_or_default()),
        ];
        Vec::from_iter(author.into_iter().chain(scores).chain(outcome))
    }));
    format!(
        "<p class=\"muted\">Click a name to open that student's report, or a heading to sort by that column.</p><div \
         class=\"wide\">{}</div>",
        sortable_table::html(&Vec::from_iter(headings), &rows)
    )
}

fn folded(items: Vec<String>, if_empty: &str) -> String {
    folded_after(SHOWN_MAX, items, if_empty)
}

fn folded_after(shown_max: usize, items: Vec<String>, if_empty: &str) -> String {
    match items.split_at_checked(shown_max) {
        _ if items.is_empty() => format!("<p>{if_empty}</p>"),
        Some((shown, others)) if !others.is_empty() => {
            let (shown, number, others) = (shown.concat(), others.len(), others.concat());
            format!("{shown}<details class=\"more\"><summary>{number} more</summary>{others}</details>")
        }
        _ => items.concat(),
    }
}

fn share(number: usize, of: usize) -> String {
    let share = number as f64 / of as f64;
    format!("<span class=\"share\"><span><b>{number}</b> of {of}</span><i style=\"--share:{share:.3}\"></i></span>")
}

fn status(grade: &Grade) -> String {
    let class = if grade.status == Status::Graded { "status" } else { "status problem" };
    format!("<span class=\"{class}\">{}</span>", table::status(grade))
}

fn name(grade: &Grade) -> &str {
    if grade.submission.name.trim().is_empty() { &grade.submission.key } else { &grade.submission.name }
}

/// Returns the student's name as a link to the report.
fn student(grade: &Grade) -> String {
    let name = name(grade);
    format!("<a dir=\"auto\" href=\"{}/report.txt\">{}</a>", folder(grade), markup(&short_line(name, NAME_WIDTH_MAX)))
}

/// Returns the relative URL of the student's folder.
fn folder(grade: &Grade) -> String {
    let encode = |byte: u8| match byte {
        b'-' | b'_' | b'.' | b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    format!("students/{}", String::from_iter(grade.submission.key.bytes().map(encode)))
}
