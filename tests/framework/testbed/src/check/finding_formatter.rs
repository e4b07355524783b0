//! Formats a finding as text, by filling in the message template of its code.
//!
//! Each code has a single template in `codes.rs`, which produces the message, the headline and the two contradictory
//! facts:
//!
//! | syntax | meaning |
//! |---|---|
//! | `{node}` | the value of the named field of the finding |
//! | `{cited}` | the first time in the finding's evidence, or else `since` |
//! | `[ at {at}]` | text that appears only in the message, such as a time or an explanation |
//! | `< and>` | text that appears only in the headline |
//! | <code>one&#124;, and &#124;other</code> | two facts, and the words that join them |

use std::time::Duration;

use super::{Code, Finding};

impl Finding {
    /// Returns the finding as one sentence without times, for use inside a line.
    pub fn headline(&self) -> String {
        self.in_its_group(self.filled(self.code.text(), false))
    }

    /// The finding in one sentence, with its times and details.
    pub fn sentence(&self) -> String {
        self.in_its_group(match &self.quoted {
            Some(quoted) => quoted.lines().next().unwrap_or_default().to_owned() + &self.detail,
            None => self.filled(self.code.text(), true) + &self.detail,
        })
    }

    /// Prefixes a sentence with the name of the finding's server group, if any, because every group has its own S0.
    /// The prefix is omitted if a lab's own message already uses qualified names such as `shard/S0`.
    fn in_its_group(&self, sentence: String) -> String {
        match &self.group {
            Some(group) if self.code == Code::Registered && sentence.contains(&format!("{group}/S")) => sentence,
            Some(group) => format!("in group {group}: {sentence}"),
            None => sentence,
        }
    }

    /// Returns the lines of the message after its first [sentence](Self::sentence), without the servers' status lines.
    pub fn further_lines(&self) -> impl Iterator<Item = &str> {
        self.quoted.iter().flat_map(|quoted| quoted.lines().skip(1)).chain(self.notes.iter().map(String::as_str))
    }

    /// Returns the full message: the sentence, the further lines, the guess, and a status line for each server.
    pub fn message(&self) -> String {
        let guess = self.guess.as_ref().map(|guess| format!("guess: {guess}"));
        let further = self.further_lines().chain(guess.as_deref()).chain(self.servers.iter().map(String::as_str));
        further.fold(self.sentence(), |message, line| message + "\n" + line)
    }

    /// Returns the two facts that contradict each other, if the code's message template has two.
    pub fn facts(&self) -> Option<[String; 2]> {
        let parts: Vec<&str> = self.code.text().split('|').collect();
        let [one, _, other] = parts[..] else { return None };
        Some([one, other].map(|fact| self.filled(fact, false)))
    }

    fn filled(&self, text: &str, is_message: bool) -> String {
        let (mut filled, mut is_shown) = (String::new(), true);
        let mut letters = text.chars();
        while let Some(letter) = letters.next() {
            match letter {
                '[' => is_shown = is_message,
                '<' => is_shown = !is_message,
                ']' | '>' => is_shown = true,
                '|' => {}
                _ if !is_shown => {}
                '{' => {
                    let name: String = letters.by_ref().take_while(|letter| *letter != '}').collect();
                    filled += self.field(&name).as_deref().unwrap_or("?");
                }
                _ => filled.push(letter),
            }
        }
        filled
    }

    fn field(&self, name: &str) -> Option<String> {
        let server = |node: Option<u32>| node.map(|node| format!("S{node}"));
        let number = |number: Option<u64>| number.map(|number| number.to_string());
        match name {
            "node" => server(self.node),
            "peer" => server(self.peer),
            "term" => number(self.term),
            "index" => number(self.index),
            "actual" => number(self.actual),
            "expected" => number(self.expected),
            "figure" => self.figure.clone(),
            "subject" => Some(self.subject.clone()),
            "thread" => self.thread.clone(),
            "at" => Some(at(self.at).to_string()),
            "since" => self.since.map(|since| at(since).to_string()),
            "cited" => self.moments.first().copied().or(self.since).map(|cited| at(cited).to_string()),
            _ => None,
        }
    }
}

/// Displays a simulated time as reports do, such as `2.500s`. It formats lazily, as most times are never shown.
pub fn at(moment: Duration) -> impl std::fmt::Display {
    struct Millis(u128);
    impl std::fmt::Display for Millis {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            write!(f, "{}.{:03}s", self.0 / 1000, self.0 % 1000)
        }
    }
    Millis(moment.as_millis())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::Code;

    fn full(code: Code) -> Finding {
        let finding = Finding::of(code, 1_u32, Duration::from_millis(2500)).peer(2_u32).term(3).index(4);
        let finding = finding.actual(5).expected(6).figure("figure").subject("subject").since(Duration::from_secs(1));
        Finding { thread: Some("applier".to_owned()), ..finding }
    }

    #[test]
    fn message_headline_and_facts_come_from_the_fields() {
        let finding = full(Code::VoteTakenBack).detail("; more");
        assert_eq!(
            finding.message(),
            "S1 voted for S2 in term 3 at 1.000s, but it cleared that vote in the same term at 2.500s; more"
        );
        assert_eq!(finding.headline(), "S1 voted for S2 in term 3, but it cleared that vote in the same term");
        assert_eq!(finding.facts().unwrap(), ["S1 voted for S2 in term 3", "it cleared that vote in the same term"]);
        assert_eq!(full(Code::NoElection).headline(), "S1, a follower in term 3, did not start an election");
    }

    #[test]
    fn every_text_names_only_fields_and_no_headline_has_a_time() {
        for code in Code::ALL {
            let finding = full(*code);
            assert!(!finding.message().contains(['?', '{', '}', '[', ']', '<', '>', '|']), "{}", finding.message());
            assert!(!finding.headline().contains("00s"), "{}", finding.headline());
            assert_eq!(finding.facts().is_some(), code.text().contains('|'), "{code}");
        }
    }

    #[test]
    fn words_of_a_program_are_not_taken_for_marks() {
        let text = "got [1] | <{node}>";
        assert_eq!(full(Code::NoProgress).subject(text).headline(), text);
    }
}
