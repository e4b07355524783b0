//! Parses the inventory of a lab's handouts, which names the planted bugs that break each requirement.
//!
//! ```text
//! in raft/docs/2a.md
//! Each election starts with one vote => own-vote-not-counted
//! Use a wide range => none, since a narrow range only makes split votes more likely
//! ```
//!
//! A line quotes enough of one sentence to identify it. After the arrow come the names of [bugs](super::StepBug), of
//! [habits](super::Habit), or of bugs in the catalog. Their own entries say which test detects them. If no test does,
//! the line gives the reason instead. A line that starts with `#` is a comment.

/// A requirement or a limit in a handout, or a statement of what the tests check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Promise {
    /// The path of the handout.
    pub page: String,
    /// A passage from one of its sentences.
    pub quote: String,
    /// The names of the bugs that contradict the sentence. It is empty if the line gives a reason to have none.
    pub bugs: Vec<String>,
}

impl Promise {
    /// Parses the text of an inventory.
    ///
    /// # Errors
    ///
    /// If a line is malformed. The error names the line.
    pub fn parse_all(text: &str) -> Result<Vec<Self>, String> {
        let mut page = None;
        let mut promises = Vec::new();
        for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
            match (line.split_once(" => "), line.strip_prefix("in "), page) {
                (None, Some(path), _) => page = Some(path),
                (Some((quote, bugs)), _, Some(page)) if !bugs.trim().is_empty() => {
                    let bugs = if bugs.starts_with("none, since ") { "" } else { bugs };
                    let bugs = bugs.split_whitespace().map(str::to_owned).collect();
                    promises.push(Self { page: page.to_owned(), quote: quote.to_owned(), bugs });
                }
                _ => return Err(format!("line {number}: expected `in PAGE`, or `QUOTE => BUGS` after such a line")),
            }
        }
        Ok(promises)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_bugs_or_a_reason() {
        let text = "# A comment.\nin a.md\nin time => late slow\n\nin b.md\nSleep => none, since it is advice\n";
        let [first, second] = &Promise::parse_all(text).unwrap()[..] else { panic!("there are two promises") };
        assert_eq!((&*first.page, &*first.quote, &*first.bugs.join(",")), ("a.md", "in time", "late,slow"));
        assert_eq!((&*second.page, &*second.quote, second.bugs.len()), ("b.md", "Sleep", 0));
    }

    #[test]
    fn a_malformed_line_is_rejected_with_its_number() {
        for text in ["\nVote => late", "in a.md\nVote", "in a.md\nVote => "] {
            assert!(Promise::parse_all(text).unwrap_err().starts_with("line 2: "), "{text:?}");
        }
    }
}
