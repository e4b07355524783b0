//! Classifies a finding, and builds the parts of a story that depend only on the finding.

use grading::check::{Code, Finding, Rule};
use raft_interface::ServerId;

use crate::events::Event;
use crate::events::descriptions::{shortened, source_line};
use crate::facts::Run;
use crate::{Fact, Field, Step, step};

const PANIC_CHARS_MAX: usize = 200;
/// The maximum length of each of a finding's two contradictory facts. If either is longer, the story shows neither.
const FACT_CHARS_MAX: usize = 100;

/// True if a finding is about a program that runs on top of Raft, or about its clients.
pub fn is_above_raft(finding: &Finding) -> bool {
    let is_its_rule =
        |rule: Rule| matches!(rule, Rule::Linearizable | Rule::ExactlyOnce | Rule::FindLeader) || !rule.is_of_raft();
    finding.rule.is_some_and(is_its_rule) || matches!(finding.code, Code::GivenMessageMissing | Code::UnknownMethod)
}

/// Returns the codes whose explanations may apply to `finding`, ending with its own. A test's own assertion or a
/// finding from an older file has only a generic code, so the specific codes of its rule come first.
pub(crate) fn codes_like(finding: &Finding) -> impl Iterator<Item = Code> {
    let is_vague = matches!(finding.code, Code::TestFindsViolation | Code::TestFails | Code::ExpectationMissed);
    let of_rule = Code::ALL.iter().filter(move |code| is_vague && code.rule().is_some() && code.rule() == finding.rule);
    of_rule.copied().chain([finding.code])
}

/// Returns a finding's headline, with a capital first letter. For a panic or an `outside-world` failure, the headline
/// is the shortened message.
pub(crate) fn headline(finding: &Finding) -> String {
    let is_quoted = finding.code == Code::Panic || finding.code == Code::OutsideWorld && finding.quoted.is_some();
    let text = if is_quoted { shortened(&finding.sentence(), PANIC_CHARS_MAX, "..") } else { finding.headline() };
    if text.split(' ').next().is_some_and(|word| word.contains(['/', '(', '_'])) {
        return text; // Do not capitalize the name of a server or a function.
    }
    let mut chars = text.chars();
    let first: String = chars.next().into_iter().flat_map(char::to_uppercase).collect();
    first + chars.as_str()
}

impl<'a> Run<'a> {
    /// Returns the story's final step, which states the finding.
    pub(crate) fn finding_step(&self) -> Step {
        let waited = self.finding.waited_since.map(|since| self.end.at.saturating_sub(since).as_secs_f64());
        let giving_up = waited.map(|seconds| format!("The test gives up after waiting {seconds:.1} s"));
        self.last_step(giving_up.unwrap_or_else(|| headline(self.finding)))
    }

    /// Creates a step that has a location only if the student wrote that line.
    pub(crate) fn line(&self, event: Event<'a>, text: String) -> Step {
        Step { place: self.own_line(event).map(source_line), ..step(event, text) }
    }

    pub(crate) fn last_step(&self, text: String) -> Step {
        Step { place: None, ..step(self.end, text) }
    }

    /// Returns the two contradictory facts that the finding states, if it has any.
    pub(crate) fn contradiction(&self) -> Vec<Fact> {
        let texts =
            self.finding.facts().filter(|texts| texts.iter().all(|text| text.chars().count() <= FACT_CHARS_MAX));
        texts.map_or_else(Vec::new, |texts| self.facts(Field::Message, texts))
    }

    /// Turns `texts` into two facts about one `field` of the state of the finding's server.
    pub(crate) fn facts(&self, field: Field, texts: [String; 2]) -> Vec<Fact> {
        texts.map(|text| Fact::about(self.server().unwrap_or(ServerId(0)), self.end, field, text)).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_headline_keeps_the_case_of_a_name() {
        let headline_of = |text: &str| headline(&Finding::quoting(Code::ExpectationMissed, text));
        assert_eq!(headline_of("submit(#2) fails"), "submit(#2) fails");
        assert_eq!(headline_of("the call fails"), "The call fails");
    }
}
