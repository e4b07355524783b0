//! Measures whether `lab why --lines` shows the line that a mutant changes.

use std::ops::RangeInclusive;
use std::path::Path;
use std::process::Command;

use plumbing::place::Place;
use rand::SeedableRng;
use rand::seq::SliceRandom;

use super::list::{Mutant, MutantList, Verdict};
use crate::catalog::Edit;
use crate::habits::Program;

/// The solution whose view can be turned off.
const WITH_VIEW: &str = "raft";

/// A failing mutant that is drawn for the measurement.
#[derive(Clone, Copy, Debug)]
pub struct Drawn<'l> {
    /// The list that has the mutant.
    pub list: &'l MutantList,
    /// The mutant.
    pub mutant: &'l Mutant,
    /// True if the mutant is built so that it publishes no view.
    pub lacks_view: bool,
}

/// What `lab why --lines` prints for a mutant.
#[derive(Clone, Debug)]
pub struct Listing {
    /// The arguments that select the failing run.
    pub run: String,
    /// The listing, or `None` if the command reports an error.
    pub text: Option<String>,
    /// True if the listing has a changed line. If the mutant only removes code, a line next to the gap counts.
    pub has_changed_line: bool,
    /// The same for the listing with `--verbose`.
    pub has_it_if_verbose: bool,
    /// True if the listing has such a line, or the listing that `--at` prints for one of its rows does.
    pub is_one_row_away: bool,
}

impl<'l> Drawn<'l> {
    /// Draws `count` of the failing mutants in `lists` at random. A third of them lack a view, if enough are of Raft.
    ///
    /// Also returns further mutants of Raft without a view, to replace those that fail only with one.
    pub fn sample(lists: &'l [MutantList], count: usize, seed: u64) -> (Vec<Self>, Vec<Self>) {
        let all = lists
            .iter()
            .flat_map(|list| list.mutants.iter().map(move |mutant| Self { list, mutant, lacks_view: false }));
        let mut drawn = Vec::from_iter(all.filter(|drawn| drawn.mutant.verdict == Verdict::Fails));
        drawn.shuffle(&mut rand_chacha::ChaCha8Rng::seed_from_u64(seed));
        let rest = drawn.split_off(count.min(drawn.len())).into_iter().filter(|it| it.list.solution.name == WITH_VIEW);
        let spares = rest.rev().map(|drawn| Self { lacks_view: true, ..drawn }).collect();
        let of_raft = drawn.iter_mut().filter(|drawn| drawn.list.solution.name == WITH_VIEW);
        of_raft.take(count / 3).for_each(|drawn| drawn.lacks_view = true);
        // Changing the solution rebuilds more than changing the mutant does.
        drawn.sort_by_key(|drawn| (drawn.list.solution.name, drawn.lacks_view, drawn.mutant.number));
        (drawn, spares)
    }

    /// Returns the mutant's edits, followed by the one that turns off its view if it lacks one.
    pub(super) fn edits(&self) -> Vec<Edit> {
        let without_view = Edit {
            file: format!("{}/view.rs", self.list.solution.folder),
            replace: "watch: &Watch) {".to_owned(),
            with: "watch: &Watch) { if true { return; }".to_owned(),
        };
        self.mutant.edits.iter().cloned().chain(self.lacks_view.then_some(without_view)).collect()
    }

    /// Lists `run` with the program `lab`, which is built from the mutant in `tree`. Returns `None` if that run passes.
    pub(super) fn list(&self, lab: &Path, run: &str, tree: &Path, workspace: &Path) -> Result<Option<Listing>, String> {
        let (text, errors) = lab_output(lab, &format!("why {run} --lines"), tree, workspace)?;
        if errors.contains("this run passes") {
            return Ok(None);
        }
        let (verbose, _) = lab_output(lab, &format!("why {run} --lines --verbose"), tree, workspace)?;
        let changes = self.mutant.edits.iter().map(|edit| changed_place(&self.list.solution, edit, workspace));
        let changes = changes.collect::<Result<Vec<_>, _>>()?;
        let at = |number| Ok(lab_output(lab, &format!("why {run} --at {number}"), tree, workspace)?.0);
        Ok(Some(Listing {
            is_one_row_away: shows_within_one_row(&text, &changes, at)?,
            run: run.to_owned(),
            has_changed_line: changes.iter().any(|change| shows(&text, change)),
            has_it_if_verbose: changes.iter().any(|change| shows(&verbose, change)),
            text: Some(text).filter(|text| !text.is_empty()),
        }))
    }
}

/// A file of the crate that a solution replaces, and the lines of it that a mutant changes.
type Change = (String, RangeInclusive<usize>);

/// Runs `lab`, which is built in the scratch copy `tree` of `workspace`. Returns its standard output and standard error.
pub(super) fn lab_output(
    lab: &Path,
    arguments: &str,
    tree: &Path,
    workspace: &Path,
) -> Result<(String, String), String> {
    let mut command = Command::new(lab);
    command.current_dir(tree).args(arguments.split(' '));
    command.env_remove("CARGO_MANIFEST_DIR").env("CARGO_TARGET_DIR", workspace.join("target/bank/target"));
    let output = command.output().map_err(|error| format!("cannot start {}: {error}", lab.display()))?;
    Ok([output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).into())
}

pub(super) fn changed_place(solution: &Program, edit: &Edit, workspace: &Path) -> Result<Change, String> {
    let before = std::fs::read_to_string(workspace.join(&edit.file)).map_err(|error| error.to_string())?;
    let lines = changed_lines(&before, &edit.apply(&before)?);
    Ok((edit.file.replacen(solution.folder, solution.replaces, 1), lines))
}

/// Returns true if `listing` has one of the changed lines.
pub(super) fn shows(listing: &str, (file, lines): &Change) -> bool {
    listing.lines().filter_map(place_of).any(|(name, line)| Path::new(file).ends_with(name) && lines.contains(&line))
}

/// Returns true if `listing` shows one of the `changes`, or if the listing that `at` returns for one of its rows does.
pub(super) fn shows_within_one_row(
    listing: &str,
    changes: &[Change],
    at: impl Fn(u64) -> Result<String, String>,
) -> Result<bool, String> {
    let followed = listing.lines().filter_map(table_row).map(|(number, _)| at(number));
    for listing in [Ok(listing.to_owned())].into_iter().chain(followed) {
        let listing = listing?;
        if changes.iter().any(|change| shows(&listing, change)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the file and the line of a row in a listing.
fn place_of(row: &str) -> Option<(&str, usize)> {
    let first_word = row.strip_prefix([' ', '>'])?.split_whitespace().next()?;
    Place::parse(table_row(row).map_or(first_word, |(_, place)| place)).file_and_line()
}

/// Returns the number for `--at` and the place in a row of one of a listing's tables.
pub(super) fn table_row(row: &str) -> Option<(u64, &str)> {
    let mut words = row.split_once("  #")?.1.split_whitespace();
    Some((words.next()?.parse().ok()?, words.find(|word| word.contains(".rs:"))?))
}

/// Returns the numbers of the lines of `after` that differ from `before`, or of the two lines around a removal.
fn changed_lines(before: &str, after: &str) -> RangeInclusive<usize> {
    let [before, after] = [before, after].map(|text| Vec::from_iter(text.lines()));
    let same_start = before.iter().zip(&after).take_while(|(old, new)| old == new).count();
    let ends = before[same_start..].iter().rev().zip(after[same_start..].iter().rev());
    let last = after.len() - ends.take_while(|(old, new)| old == new).count();
    let is_removal = after[same_start..last].iter().all(|line| line.trim().is_empty());
    if is_removal { same_start..=last + 1 } else { same_start + 1..=last }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_line_counts_alone_and_a_removal_counts_its_neighbors() {
        assert_eq!(changed_lines("a\nb\nc\n", "a\nB\nc\n"), 2..=2);
        assert_eq!(changed_lines("a\nb\nc\n", "a\nc\n"), 1..=2);
        assert_eq!(place_of("> peer.rs:12  | let x = 1;"), Some(("peer.rs", 12)));
        assert_eq!(place_of("  x = 1  #7  0.100 S3  log.rs:9  x = 1;"), Some(("log.rs", 9)));
        assert_eq!(place_of("0.470 S0, thread `a` handles call 9: AppendEntries"), None);
    }
}
