//! Implements `lab explain`, which prints the documentation for a rule, a finding code, a test or a handout step.

use std::process::ExitCode;

use clap::Args;

use super::print;
use super::test_selector::suggestion;
use crate::report::test_description;
use grading::check::{Class, Code, CodeDefinition, RuleId, sections};
use grading::suites::{LabTest, Registry};

/// Explain a rule or finding code from a report, such as Leaders.4 or heartbeat-late, or describe a test or a step
#[derive(Args)]
pub(super) struct Explain {
    /// The codes, rules, tests or steps to explain; partial names are accepted. Omit this to list all rules
    #[arg(value_name = "RULE, CODE, TEST or STEP")]
    words: Vec<String>,
}

impl Explain {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let text = if self.words.is_empty() { list() } else { explained(registry, &self.words)? };
        print(&text);
        Ok(ExitCode::SUCCESS)
    }
}

/// The advice that ends the explanation of a Raft safety rule.
const HARM_ADVICE: &str = "\nTo see the consequences of a violation, rerun the failing test with --harm.\n";

/// Formats the list of all rules, each with the first paragraph of its description.
fn list() -> String {
    let first = |text: &str| text.split("\n\n").next().unwrap_or_default().replace('\n', " ");
    sections().map(|(rule, text)| format!("{rule:<28} {}\n", first(text))).collect()
}

/// Returns the finding codes that have an explanation, which excludes the codes of labs that are not in this workspace.
fn codes() -> impl Iterator<Item = CodeDefinition> {
    CodeDefinition::all().filter(|code| !code.reason().is_empty())
}

fn explained(registry: &Registry, words: &[String]) -> Result<String, String> {
    let mut found: Vec<String> = Vec::new();
    for word in words {
        let lower = word.to_lowercase();
        let is_meant = |name: &str| !lower.is_empty() && name.to_lowercase().contains(&lower);
        let rules =
            Vec::from_iter(RuleId::all().filter(|rule| is_meant(rule.as_str())).map(|rule| rule_text(rule, true)));
        let alike = Vec::from_iter(codes().filter(|code| is_meant(code.name())).map(code_text));
        let test = registry.with_steps().find(|test| test.name == lower || test.name == word);
        let steps: Vec<&LabTest> = registry.steps().map(|step| &step.test).filter(|test| is_meant(test.name)).collect();
        let tests = Vec::from_iter(registry.all().filter(|test| is_meant(test.name)));
        // An exact code takes precedence over a rule: `deadlock` is a code, and `Deadlock` is a rule.
        match codes().find(|code| code.name() == word) {
            Some(code) => found.push(code_text(code)),
            None if test.is_some() => found.extend(test.map(test_description)),
            None if !rules.is_empty() => found.extend(rules),
            None if !alike.is_empty() => found.extend(alike),
            None if !steps.is_empty() => found.extend(steps.into_iter().map(test_description)),
            None if !tests.is_empty() => found.extend(tests.into_iter().map(test_description)),
            None => return Err(unknown(registry, word)),
        }
    }
    found.dedup();
    Ok(found.join("\n"))
}

/// Formats a rule's documentation, followed by the error and warning codes that belong to the rule. If `offers_harm`
/// is true, a safety rule of Raft gets the advice to try `--harm`.
fn rule_text(rule: RuleId, offers_harm: bool) -> String {
    let text = rule.text();
    let own = Vec::from_iter(codes().filter(|code| code.rule() == Some(rule)));
    let codes: String = own.iter().map(|code| format!("  {:<8} {code}\n", code.class().name())).collect();
    let heading = if codes.is_empty() { "" } else { "\nFinding codes for this rule, by class:\n" };
    let is_safety = rule.rule().is_of_raft() && own.iter().any(|code| code.class() == Class::Safety);
    let harm = if offers_harm && is_safety { HARM_ADVICE } else { "" };
    format!("{rule}\n\n{text}\n{harm}{heading}{codes}")
}

/// Formats the explanation of an error or warning code: its class (such as `safety`), the reason for it, and its rule.
fn code_text(code: CodeDefinition) -> String {
    // A lab-specific code may cite one of the Raft rules, but `--harm` rejects such codes.
    let offers_harm = code.code() != Code::Registered;
    let rule = code.rule().map_or(String::new(), |rule| format!("\nRule: {}", rule_text(rule, offers_harm)));
    format!("{code} ({})\n\n{}\n{rule}", code.class().name(), code.reason())
}

fn unknown(registry: &Registry, word: &str) -> String {
    let names = RuleId::all().map(RuleId::as_str).chain(codes().map(CodeDefinition::name));
    let names = names.chain(registry.with_steps().map(|test| test.name));
    let hint = suggestion(&word.to_lowercase(), names.map(|name| (name.to_lowercase(), name)));
    format!(
        "unknown rule, code or test `{word}`; {hint}`cargo lab explain` lists the rules, and `cargo lab list` the tests"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::check::{Code, RuleId};

    fn explain(word: &str) -> Result<String, String> {
        explained(&Registry::labs(), &[word.to_owned()])
    }

    /// The document from which `lab explain` prints has a section for each rule, which
    /// begins with the sentence that failure reports quote for that rule.
    #[test]
    fn a_section_says_more_than_a_report() {
        for (rule, text) in sections() {
            let text = text.replace('\n', " ");
            let output = RuleId::find(rule).and_then(RuleId::statement).unwrap_or_default();
            let begins = text.to_lowercase().starts_with(&format!("{}.", output.to_lowercase()));
            assert!(output.is_empty() || begins, "{rule}: a report says \"{output}\"");
            assert!(text.len() > output.len() + 40, "{rule}: the page says no more than a report");
        }
    }

    #[test]
    fn a_rule_is_found_by_a_part_of_its_name() {
        let whole = explain("leaders.4").expect("there is one");
        assert!(whole.starts_with("Leaders.4\n\nA leader commits") && !whole.contains("Leaders.3\n"), "{whole}");
        assert_eq!(explain("Candidates").expect("there are four").matches("\nCandidates.").count(), 3);
        assert!(list().lines().all(|line| line.len() > 40) && list().lines().count() == RuleId::all().count());
    }

    #[test]
    fn a_code_has_its_class_and_a_rule_its_codes() {
        let code = explain("match-index-falls").expect("there is one");
        assert!(
            code.starts_with("match-index-falls (warning)") && code.contains(Code::MatchIndexFalls.reason()),
            "{code}"
        );
        let rule = explain("Monotone").expect("there is one");
        assert!(rule.contains("safety   term-falls\n") && rule.contains("warning  match-index-falls\n"), "{rule}");
        assert!(code.ends_with(&rule), "{code}");
    }

    #[test]
    fn an_unknown_rule_is_answered_with_the_nearest() {
        let nearest = explain("Leader.44").expect_err("there is none");
        assert!(nearest.contains("did you mean Leaders.4?"), "{nearest}");
        assert_eq!(
            explain("qqq").expect_err("none"),
            "unknown rule, code or test `qqq`; `cargo lab explain` lists the rules, and `cargo lab list` the tests"
        );
        assert!(explain("").is_err());
    }
}
