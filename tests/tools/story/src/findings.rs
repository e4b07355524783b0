//! Classifies a finding, and turns it into the parts of a story that need no other event.

use grading::check::{Code, Finding, Rule};
use raft_interface::ServerId;

use crate::events::Event;
use crate::events::descriptions::{shortened, source_line};
use crate::facts::Run;
use crate::{Fact, Field, Step, step};

/// The most characters of a panic's message that a headline shows.
const PANIC_CHARS_MAX: usize = 200;
/// The most characters of each of the two contradictory facts in a finding. If one is longer, the story shows neither.
const FACT_CHARS_MAX: usize = 100;

/// True if a finding is about a program that runs on top of Raft, or about its clients.
pub fn is_above_raft(finding: &Finding) -> bool {
    let is_its_rule =
        |rule: Rule| matches!(rule, Rule::Linearizable | Rule::ExactlyOnce | Rule::FindLeader) || !rule.is_of_raft();
    finding.rule.is_some_and(is_its_rule) || matches!(finding.code, Code::GivenMessageMissing | Code::UnknownMethod)
}

/// Returns the codes whose stories may fit `finding`. A test's own verdict, and a finding from an older file, have a rule
/// but no code that tells more, so the codes of that rule come first.
pub(crate) fn codes_like(finding: &Finding) -> impl Iterator<Item = Code> {
    let is_vague = matches!(finding.code, Code::TestFindsViolation | Code::TestFails | Code::ExpectationMissed);
    let of_rule = Code::ALL.iter().filter(move |code| is_vague && code.rule().is_some() && code.rule() == finding.rule);
    of_rule.copied().chain([finding.code])
}

/// Returns the headline of a finding with a capital first letter. For a panic, and for a use of the machine, it is the
/// shortened message.
pub(crate) fn headline(finding: &Finding) -> String {
    let is_quoted = finding.code == Code::Panic || finding.code == Code::OutsideWorld && finding.quoted.is_some();
    let text = if is_quoted { shortened(&finding.sentence(), PANIC_CHARS_MAX, "..") } else { finding.headline() };
    if text.split(' ').next().is_some_and(|word| word.contains(['/', '(', '_'])) {
        return text; // It begins with a name, such as that of a server or a function.
    }
    let mut chars = text.chars();
    let first: String = chars.next().into_iter().flat_map(char::to_uppercase).collect();
    first + chars.as_str()
}

impl<'a> Run<'a> {
    /// Returns the step that states the finding.
    pub(crate) fn finding_step(&self) -> Step {
        let waited = self.finding.waited_since.map(|since| self.end.at.saturating_sub(since).as_secs_f64());
        self.last_step(
            waited.map_or_else(|| headline(self.finding), |it| format!("The test gives up after waiting {it:.1} s")),
        )
    }

    /// Creates a step that has a location only if the student wrote that line.
    pub(crate) fn line(&self, event: Event<'a>, text: String) -> Step {
        Step { place: self.own_line(event).map(source_line), ..step(event, text) }
    }

    /// Creates a step at the event of the finding.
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
