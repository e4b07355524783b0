//! Looks up the rules that labs have documented and the finding codes that they have registered.
//!
//! A lab's rules page contains one `## Id` section per rule. The section's first paragraph states the rule in one
//! sentence.

use std::fmt;
use std::sync::LazyLock;

use labsim::shared_sort;
use serde::{Deserialize, Deserializer, Serialize};

use super::{CodeDefinition, Rule};
use crate::events::value_formatting::intern;

/// The page that documents the Raft paper's rules and the rules that apply to every lab, such as `Deadlock`.
const COMMON_PAGE: &str = include_str!("../../../../docs/rules.md");

/// The rules and the codes of the labs that are linked into this program.
#[linkme::distributed_slice]
pub static RULE_BOOKS: [RuleBook];

/// One lab's rules page and finding codes.
#[derive(Clone, Copy, Debug)]
pub struct RuleBook {
    lab: &'static str,
    page: &'static str,
    codes: &'static [CodeDefinition],
}

impl RuleBook {
    /// Creates the rule book of the lab named `lab`. `page` is the text of its rules page.
    pub const fn new(lab: &'static str, page: &'static str, codes: &'static [CodeDefinition]) -> Self {
        Self { lab, page, codes }
    }

    /// Checks that the names of registered codes and rules are unique, and that each code's rule is documented.
    ///
    /// # Errors
    ///
    /// The message names the lab, describes the error and suggests a fix.
    pub fn check_all() -> Result<(), String> {
        let codes = Vec::from_iter(CodeDefinition::all());
        let rules = Vec::from_iter(sections().map(|(id, _)| id));
        books().iter().try_for_each(|book| book.check(&codes, &rules))
    }

    fn check(&self, codes: &[CodeDefinition], rules: &[&str]) -> Result<(), String> {
        let lab = self.lab;
        for (id, _) in sections_of(self.page) {
            if rules.iter().filter(|other| **other == id).count() > 1 {
                return Err(format!(
                    "lab {lab} defines the rule `{id}`, which is already defined elsewhere; rename the rule"
                ));
            }
        }
        for code in self.codes {
            if codes.iter().filter(|other| other.name() == code.name()).count() > 1 {
                return Err(format!("lab {lab} defines the code `{code}`, but that name is taken; rename the code"));
            }
            if let Some(rule) = code.rule().filter(|rule| !rules.contains(&rule.as_str())) {
                return Err(format!(
                    "the code `{code}` in lab {lab} refers to the unknown rule `{rule}`; add a section `## {rule}` \
                     to the lab's rules page, or correct the name"
                ));
            }
        }
        Ok(())
    }
}

/// Returns the rule books sorted by lab name, since the linker's order is arbitrary.
fn books() -> &'static [&'static RuleBook] {
    static BOOKS: LazyLock<Vec<&RuleBook>> = LazyLock::new(|| {
        let mut books = Vec::from_iter(RULE_BOOKS.iter());
        shared_sort::by_key(&mut books, |book| book.lab);
        books
    });
    &BOOKS
}

pub(super) fn pages() -> impl Iterator<Item = &'static str> {
    [COMMON_PAGE].into_iter().chain(books().iter().map(|book| book.page))
}

pub(super) fn registered_codes() -> impl Iterator<Item = CodeDefinition> {
    books().iter().flat_map(|book| book.codes).copied()
}

/// Returns the id and the documentation of each rule, from the common page and the pages of the linked labs.
pub fn sections() -> impl Iterator<Item = (&'static str, &'static str)> {
    static SECTIONS: LazyLock<Vec<(String, String)>> = LazyLock::new(|| pages().flat_map(sections_of).collect());
    SECTIONS.iter().map(|(rule, text)| (rule.as_str(), text.as_str()))
}

fn sections_of(page: &str) -> Vec<(String, String)> {
    let section = |section: &str| {
        let (rule, text) = section.split_once('\n').unwrap_or((section, ""));
        (rule.trim().to_owned(), text.trim().to_owned())
    };
    // `include_str!` preserves line endings and a byte order mark, which an editor on Windows may have introduced.
    let page = format!("\n{}", page.trim_start_matches('\u{feff}').replace("\r\n", "\n"));
    page.split("\n## ").skip(1).map(section).collect()
}

/// The id of a rule of any lab, such as `Leaders.4`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct RuleId(pub(super) &'static str);

impl RuleId {
    /// Returns the rules of this workspace's labs.
    pub fn all() -> impl Iterator<Item = Self> {
        sections().map(|(id, _)| Self(id))
    }

    /// Returns the built-in or registered rule with this id.
    pub fn find(id: &str) -> Option<Self> {
        Rule::from_id(id).map(Self::from).or_else(|| Self::all().find(|rule| rule.0 == id))
    }

    /// The id as text.
    pub fn as_str(self) -> &'static str {
        self.0
    }

    /// Returns the matching [`Rule`] variant, or [`Rule::Registered`] if the rule is not built in.
    pub fn rule(self) -> Rule {
        Rule::from_id(self.0).unwrap_or(Rule::Registered)
    }

    /// Returns the text of the rule's section on its rules page. It is empty if the workspace lacks the rule's lab.
    pub fn text(self) -> &'static str {
        sections().find(|(id, _)| *id == self.0).map_or("", |(_, text)| text)
    }

    /// Returns a one-sentence summary of the rule, with a lower-case start and no full stop, for use inside a line.
    pub fn summary(self) -> String {
        let first = self.paragraphs().next().unwrap_or_default();
        let mut letters = first.trim_end_matches('.').chars();
        letters.next().into_iter().flat_map(char::to_lowercase).chain(letters).collect()
    }

    /// Returns the [summary](Self::summary), or `None` if it is empty or would only repeat the finding's message.
    pub fn statement(self) -> Option<String> {
        use Rule::{BusyLoop, Deadlock, Leaders2, LockHeld, OutsideWorld, Stuck};
        let is_known = matches!(self.rule(), Leaders2 | LockHeld | Deadlock | Stuck | BusyLoop | OutsideWorld);
        Some(self.summary()).filter(|summary| !is_known && !summary.is_empty())
    }

    fn paragraphs(self) -> impl Iterator<Item = String> {
        self.text().split("\n\n").map(|paragraph| paragraph.replace('\n', " "))
    }
}

impl From<Rule> for RuleId {
    fn from(rule: Rule) -> Self {
        Self(rule.id())
    }
}

/// Accepts unknown ids too, since a stored finding may come from a workspace with other labs.
impl<'de> Deserialize<'de> for RuleId {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from).map(|id| Self(intern(id)))
    }
}

impl fmt::Display for RuleId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_may_be_saved_on_windows_and_may_begin_with_a_rule() {
        let crlf: String = COMMON_PAGE.lines().flat_map(|line| [line, "\r\n"]).collect();
        assert_eq!(sections_of(&crlf), sections_of(COMMON_PAGE));
        assert_eq!(sections_of("\u{feff}## One \r\n\r\nText.\r\n"), [("One".to_owned(), "Text.".to_owned())]);
    }

    #[test]
    fn a_taken_name_or_an_unexplained_rule_is_rejected() {
        const LATE: CodeDefinition = CodeDefinition::warning("late", "Prompt", "");
        let book = RuleBook::new("mine", "## Prompt\n\nIt is prompt.", &[LATE]);
        assert_eq!(book.check(&[LATE], &["Prompt"]), Ok(()));
        assert!(book.check(&[LATE, LATE], &["Prompt"]).unwrap_err().contains("that name is taken"));
        assert!(book.check(&[LATE], &["Prompt", "Prompt"]).unwrap_err().contains("already defined elsewhere"));
        assert!(book.check(&[LATE], &[]).unwrap_err().contains("add a section `## Prompt`"));
    }
}
