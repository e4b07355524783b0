//! `lab explain`: prints a rule from the page that lists them.
//!
//! Boundary: finds and prints sections of that page.

use std::process::ExitCode;

use clap::Args;

use super::select::suggestion;
use grading::check::sections;

/// Explain a rule that a report names, as Leaders.4
#[derive(Args)]
pub(super) struct Explain {
    /// Rules, by any part of their names; none: list all
    #[arg(value_name = "RULE")]
    rules: Vec<String>,
}

impl Explain {
    pub(super) fn execute(self) -> Result<ExitCode, String> {
        let text = if self.rules.is_empty() { list() } else { explained(&self.rules)? };
        super::record::print(&text);
        Ok(ExitCode::SUCCESS)
    }
}

/// Each rule with its first sentence.
fn list() -> String {
    let first = |text: &str| text.split("\n\n").next().unwrap_or_default().replace('\n', " ");
    sections().map(|(rule, text)| format!("{rule:<28} {}\n", first(text))).collect()
}

fn explained(words: &[String]) -> Result<String, String> {
    let mut found: Vec<(&str, &str)> = Vec::new();
    for word in words {
        let lower = word.to_lowercase();
        let is_meant = |rule: &str| !lower.is_empty() && rule.to_lowercase().contains(&lower);
        let matching: Vec<_> = sections().filter(|(rule, _)| is_meant(rule)).collect();
        if matching.is_empty() {
            return Err(unknown(word));
        }
        found.extend(matching);
    }
    found.dedup();
    Ok(found.iter().map(|(rule, text)| format!("{rule}\n\n{text}\n")).collect::<Vec<_>>().join("\n"))
}

fn unknown(word: &str) -> String {
    let hint = suggestion(&word.to_lowercase(), sections().map(|(rule, _)| (rule.to_lowercase(), rule)));
    format!("no rule is called `{word}`; {hint}`cargo lab explain` lists them")
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::check::{IDS, says};

    fn explain(word: &str) -> Result<String, String> {
        explained(&[word.to_owned()])
    }

    /// In the order of the code, with the sentence that a report quotes.
    #[test]
    fn the_page_has_each_rule() {
        let rules: Vec<&str> = sections().map(|(rule, _)| rule).collect();
        assert_eq!(rules, IDS);
        for (rule, text) in sections() {
            let text = text.replace('\n', " ");
            let said = says(rule);
            let begins = text.to_lowercase().starts_with(&format!("{}.", said.to_lowercase()));
            assert!(said.is_empty() || begins, "{rule}: a report says \"{said}\"");
            assert!(text.len() > said.len() + 40, "{rule}: the page says no more than a report");
        }
    }

    #[test]
    fn a_rule_is_found_by_a_part_of_its_name() {
        let whole = explain("leaders.4").expect("there is one");
        assert!(whole.starts_with("Leaders.4\n\nA leader commits") && !whole.contains("Leaders.3\n"), "{whole}");
        assert_eq!(explain("Candidates").expect("there are four").matches("\nCandidates.").count(), 3);
        assert!(list().lines().all(|line| line.len() > 40) && list().lines().count() == IDS.len());
    }

    #[test]
    fn an_unknown_rule_is_answered_with_the_nearest() {
        let nearest = explain("Leader.44").expect_err("there is none");
        assert!(nearest.contains("did you mean Leaders.4?"), "{nearest}");
        assert_eq!(explain("qqq").expect_err("none"), "no rule is called `qqq`; `cargo lab explain` lists them");
        assert!(explain("").is_err());
    }
}
