//! Parses the files in each lab's `bugs` folder. Each file describes a bug to plant in the solution.
//!
//! ```text
//! # 02: an entry of an older term is committed by counting replicas
//! #
//! # Part:     2c
//! # Breaks:   The last condition of Leaders.4 (§5.4.2).
//! # Leads to: Figure 8 (d): an entry is committed because a majority stores it,
//! #           and is later overwritten.
//! # Named by: Leaders.4, Figure3.LeaderCompleteness
//! in raft/src/replication.rs
//! replace  ..
//! with     ..
//! ```
//!
//! `scratch_copy.rs` applies the bugs to a copy of the workspace.

use std::path::Path;

use course_config::layout::BUGS;

use super::alternative_solutions::alternatives_in;
use super::edit::Edit;
use super::header_parser;
use ::tests::check::RuleId;

/// A known bug that can be planted in the solution, with its description and its source edits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Bug {
    /// The name of the bug's file, which begins with its number: `02-commit-old-term`.
    pub name: String,
    /// A one-line description of the bug.
    pub title: String,
    /// The lab part, such as `2c`, whose grading must find the bug.
    pub part: String,
    /// The rule that the bug breaks.
    pub breaks: String,
    /// The consequences of the bug.
    pub leads_to: String,
    /// The ids of the rules that a failure report may name as a correct diagnosis of this bug.
    pub named_by: Vec<String>,
    /// The source edits that plant the bug in the solution.
    pub edits: Vec<Edit>,
}

/// The keys in the header comment of a bug file, in their required order.
const KEYS: [&str; 4] = ["Part:", "Breaks:", "Leads to:", "Named by:"];

impl Bug {
    /// Parses the `text` of a bug file. `name` is the file name without its extension.
    pub fn parse(name: &str, text: &str) -> Result<Self, String> {
        let number = name.split('-').next().unwrap_or_default();
        let (title, [part, breaks, leads_to, named_by]) = header_parser::parse(text, number, KEYS)?;
        let named_by: Vec<String> = named_by.split(',').map(|id| id.trim().to_owned()).collect();
        let is_unknown = |id: &&String| RuleId::find(id).is_none();
        if let Some(id) = named_by.iter().find(is_unknown) {
            return Err(format!("`{id}` is not a known rule id"));
        }
        let edits = Edit::parse(text, 1)?;
        Ok(Self { name: name.to_owned(), title, part, breaks, leads_to, named_by, edits })
    }

    /// Returns whether a report that names `rule` diagnoses this bug correctly.
    pub(super) fn is_named_by(&self, rule: RuleId) -> bool {
        self.named_by.iter().any(|id| id == rule.as_str())
    }

    /// Returns whether the command-line argument `word` selects this bug: by its number, a substring of its name, or
    /// its part.
    pub fn matches(&self, word: &str) -> bool {
        let number = self.name.split('-').next().unwrap_or_default();
        let is_number = |word: &str| word.parse::<u32>().is_ok_and(|word| number.parse() == Ok(word));
        if word.chars().all(|letter| letter.is_ascii_digit()) {
            return is_number(word);
        }
        self.name.contains(word) || self.part == word
    }
}

/// Adds the edits called `name` in Raft's `bugs` folder to each of the `bugs`. A bug gets only the edits of the solution that it is
/// planted in.
///
/// # Errors
///
/// If that file is missing or malformed.
pub fn add_edits(root: &Path, name: &str, bugs: &mut [Bug]) -> Result<(), String> {
    let path = format!("tests/suites/raft/bugs/{name}.edit");
    let text = std::fs::read_to_string(root.join(&path)).map_err(|error| format!("{path} cannot be read: {error}"))?;
    let edits = Edit::parse(&text, 1).map_err(|error| format!("{path}: {error}"))?;
    for bug in bugs {
        let is_in_solution = |edit: &&Edit| alternatives_in(std::slice::from_ref(edit)) == alternatives_in(&bug.edits);
        let own = Vec::from_iter(edits.iter().filter(is_in_solution).cloned());
        bug.edits.extend(own);
    }
    Ok(())
}

/// Reads the bug files of all labs, in the order of their names.
pub fn load(workspace: &Path) -> Result<Vec<Bug>, String> {
    let bugs = header_parser::read_all(workspace, BUGS, "bug", Bug::parse);
    let bugs =
        bugs.and_then(|bugs| if bugs.is_empty() { Err(format!("no files in any `{BUGS}` folder")) } else { Ok(bugs) });
    bugs.map_err(|error| format!("cannot read the bug catalog: {error}"))
}

/// Reads the bugs that are modeled on real projects. They are separate from the main catalog, and no scenario targets
/// them.
pub fn load_hard(workspace: &Path) -> Result<Vec<Bug>, String> {
    header_parser::read_all(workspace, &format!("{BUGS}/hard"), "bug", Bug::parse)
}

/// Reads the bugs for the alternative solutions. These bugs test reports on code that differs from the reference.
pub fn load_alternative(workspace: &Path) -> Result<Vec<Bug>, String> {
    header_parser::read_all(workspace, &format!("{BUGS}/alternative"), "bug", Bug::parse)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
# 07: a reply counts in any term
#
# Part:     2b
# Breaks:   StaleReply.
# Leads to: A follower that is thought to have
#           what it has lost.
# Named by: StaleReply, Figure3.StateMachineSafety
in raft/src/replication.rs
replace  one
with     two
";

    #[test]
    fn a_bug_is_read() {
        let bug = Bug::parse("07-stale-reply", TEXT).unwrap();
        assert_eq!((bug.title.as_str(), bug.part.as_str()), ("a reply counts in any term", "2b"));
        assert_eq!(bug.leads_to, "A follower that is thought to have what it has lost.");
        assert_eq!(bug.named_by, ["StaleReply", "Figure3.StateMachineSafety"]);
        assert_eq!(bug.edits.len(), 1);
        for (word, is_meant) in
            [("7", true), ("07", true), ("stale", true), ("70", false), ("fresh", false), ("2b", true)]
        {
            assert_eq!(bug.matches(word), is_meant, "{word}");
        }
    }

    #[test]
    fn a_malformed_bug_is_rejected() {
        for (from, to, error) in [
            ("# 07:", "# 08:", "the first line must have the form `# 07: what is wrong`"),
            ("# Part:     2b\n", "", "expected `Part:`"),
            ("# Named by: StaleReply, Figure3.StateMachineSafety\n", "", "missing `Named by:`"),
            ("StaleReply, Fig", "Stale, Fig", "`Stale` is not a known rule id"),
            ("with     two\n", "", "expected `with`"),
            ("replace  one", "exchange one", "line 9: expected `in`, `replace` or `with`"),
        ] {
            let found = Bug::parse("07-stale-reply", &TEXT.replacen(from, to, 1)).unwrap_err();
            assert!(found.contains(error), "{from:?}: {found}");
        }
    }
}
