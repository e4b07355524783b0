//! Measures how well a mutant's report and listing locate its change, by running the commands that a student would.

use std::path::Path;

use plumbing::place::Place;

use super::listing::{changed_place, lab_output, shows, shows_within_one_row, table_row};
use crate::catalog::{Edit, in_same_function};
use crate::habits::Program;

/// What a student sees of a failing mutant.
#[derive(Clone, Debug)]
pub struct Diagnosis {
    /// The arguments that select the failing run.
    pub run: String,
    /// The report, followed by the listing that it suggests.
    pub text: String,
    /// True if the report marks a line of the changed function itself. Its callers do not count, because in an event
    /// loop, the only caller that takes a lock is the loop.
    pub marks_changed_function: bool,
    /// True if the listing shows the change before its tables.
    pub is_in_decisive_reaction: bool,
    /// True if the listing shows the change anywhere.
    pub is_listed: bool,
    /// True if the listing shows the change, or the listing of one of its rows does.
    pub is_one_row_away: bool,
    /// The number of the listing's lines.
    pub length: usize,
    /// The number of values that the verbose listing names, and of those that have a source.
    pub values: [usize; 2],
}

impl Diagnosis {
    /// Reports and lists `run` with the program `lab`, which is built in `tree` from `solution` with this `edit`.
    pub(super) fn of(
        lab: &Path,
        run: &str,
        (tree, workspace): (&Path, &Path),
        (solution, edit): (&Program, &Edit),
    ) -> Result<Self, String> {
        let (report, _) = lab_output(lab, &format!("run {run}"), tree, workspace)?;
        let command = report.lines().find_map(|line| line.trim_start().strip_prefix("= lines: cargo lab "));
        let ask = |option: &str| {
            let output = command.map(|command| lab_output(lab, &command.replace("--lines", option), tree, workspace));
            output.transpose().map(|output| output.unwrap_or_default().0)
        };
        let listing = ask("--lines")?;

        let change = changed_place(solution, edit, workspace)?;
        let source = std::fs::read_to_string(tree.join(&change.0)).map_err(|error| error.to_string())?;
        let marked_line = marked_line(&report, &change.0);
        let at = |number| ask(&format!("--at {number}"));
        Ok(Self {
            is_one_row_away: shows_within_one_row(&listing, std::slice::from_ref(&change), at)?,
            length: listing.lines().count(),
            values: values_in(&ask("--lines --verbose")?),
            run: run.to_owned(),
            marks_changed_function: marked_line.is_some_and(|line| in_same_function(&source, line, *change.1.start())),
            is_in_decisive_reaction: shows(&decisive_part(&listing), &change),
            is_listed: shows(&listing, &change),
            text: format!("{report}\n{listing}"),
        })
    }
}

/// Returns the line that the error in `report` marks, if it is in `file`. A warning may be printed before the error.
fn marked_line(report: &str, file: &str) -> Option<usize> {
    let error = report.lines().skip_while(|line| !line.starts_with("error"));
    let place = error.map(str::trim_start).find_map(|line| line.strip_prefix("--> "))?;
    Some(Place::parse(place)).filter(|place| place.file == file)?.line
}

/// Returns the first headings and rows of a listing. The tables follow an empty line.
fn decisive_part(listing: &str) -> String {
    let is_heading_or_row =
        |line: &&str| line.starts_with(|first: char| first.is_ascii_digit() || " >".contains(first));
    Vec::from_iter(listing.lines().take_while(is_heading_or_row)).join("\n")
}

/// Counts the rows for the values that a listing's lines have used, and those of them that can be followed.
fn values_in(listing: &str) -> [usize; 2] {
    let table = listing.lines().skip_while(|line| !line.starts_with("These lines used")).skip(1);
    let rows = table.take_while(|line| line.starts_with(' '));
    let subjects = rows.clone().filter(|row| !row.starts_with("   "));
    [subjects.count(), rows.filter_map(table_row).count()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_errors_own_mark_counts() {
        let report = "warning[a]: b\n --> raft/src/a.rs:3:1\nerror[c]: d\n  --> raft/src/a.rs:17:9\n";
        assert_eq!(marked_line(report, "raft/src/a.rs"), Some(17));
        assert_eq!(marked_line(report, "raft/src/b.rs"), None);
    }

    #[test]
    fn the_tables_are_not_part_of_the_decisive_reaction() {
        let decisive = "0.4 S3: thread `a` starts\n  a.rs:1  b\n0.4 S3: thread `c` starts\n> a.rs:2  d";
        let table =
            "These lines used:\n  x = 1  #7  0.1 S3  a.rs:9  e\n         .. f\n  y = 2  has no known writer\nNever ran";
        let listing = format!("{decisive}\n\n{table}");
        assert_eq!((&*decisive_part(&listing), values_in(&listing)), (decisive, [2, 1]));
    }
}
