//! Parses and applies the search-and-replace edits that plant a bug in a source file.
//!
//! ```text
//! in raft/src/replication.rs
//! replace  self.follow(args.leader);
//! with     self.become_follower();
//! ```
//!
//! Text may continue on the following lines, up to the next line that starts with a keyword. One `in` line may be
//! followed by several `replace`/`with` pairs.

/// A search-and-replace edit of one source file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Edit {
    /// The path of the file to edit, relative to the workspace root.
    pub file: String,
    /// The text to replace, which must occur exactly once in the file.
    pub replace: String,
    /// The replacement text.
    pub with: String,
}

impl Edit {
    /// Parses the search-and-replace edits in the text of a bug or habit file. They are written as lines that begin
    /// with `in` (the file), `replace` (the old text) and `with` (the new text). Leading comment lines are skipped.
    ///
    /// # Errors
    ///
    /// If the text is malformed. The error gives the line number, counted from `first_line`.
    pub fn parse(text: &str, first_line: usize) -> Result<Vec<Self>, String> {
        let mut edits: Vec<Self> = Vec::new();
        let (mut file, mut replace) = (None, None);
        let mut lines = (first_line..).zip(text.lines()).skip_while(|(_, line)| line.starts_with('#')).peekable();
        while let Some((number, line)) = lines.next() {
            let at = |what: &str| format!("line {number}: {what}");
            let Some((keyword, rest)) = keyword(line) else {
                if line.trim().is_empty() {
                    continue;
                }
                return Err(at("expected `in`, `replace` or `with`"));
            };
            // A block: the following lines, unchanged.
            let mut block = Vec::new();
            while keyword != "in"
                && rest.is_empty()
                && let Some((_, line)) = lines.next_if(|(_, line)| self::keyword(line).is_none())
            {
                block.push(line);
            }
            let text = if rest.is_empty() { block.join("\n") } else { rest.to_owned() };
            match keyword {
                _ if keyword != "with" && replace.is_some() => return Err(at("expected `with` after `replace`")),
                "in" if rest.is_empty() => return Err(at("`in` requires a file name")),
                "in" => file = Some(course_config::present_path(&text)),
                "replace" if text.trim().is_empty() => return Err(at("`replace` requires the text to replace")),
                "replace" => replace = Some(text),
                _ => {
                    let file = file.clone().ok_or_else(|| at("no `in` line specifies the file to edit"))?;
                    let replace = replace.take().ok_or_else(|| at("no `replace` precedes this `with`"))?;
                    if replace == text {
                        return Err(at("the replacement is identical to the original text"));
                    }
                    edits.push(Self { file, replace, with: text });
                }
            }
        }
        if replace.is_some() || edits.is_empty() {
            return Err("expected `with`, found the end of the file".to_owned());
        }
        Ok(edits)
    }

    /// Returns the file contents `text` with this edit applied.
    ///
    /// # Errors
    ///
    /// If the old text does not occur exactly once.
    pub fn apply(&self, text: &str) -> Result<String, String> {
        match text.matches(&self.replace).count() {
            1 => Ok(text.replacen(&self.replace, &self.with, 1)),
            count => Err(format!(
                "{} contains {count} matches for the text to replace; expected exactly one:\n{}",
                self.file, self.replace
            )),
        }
    }
}

/// Splits a line into its leading keyword (`in`, `replace` or `with`) and the rest, if it has such a keyword.
fn keyword(line: &str) -> Option<(&'static str, &str)> {
    ["in", "replace", "with"].into_iter().find_map(|keyword| {
        let rest = line.strip_prefix(keyword)?;
        (rest.is_empty() || rest.starts_with(' ')).then_some((keyword, rest.trim()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edit(file: &str, replace: &str, with: &str) -> Edit {
        Edit { file: file.to_owned(), replace: replace.to_owned(), with: with.to_owned() }
    }

    #[test]
    fn a_line_or_a_block_or_nothing() {
        let text = "in a.rs\nreplace  one\nwith     1\nreplace\n    two\n\n    three\nwith\nin b.rs\n\nreplace\n  x\n\
                    with\n  y\n";
        let edits = Edit::parse(text, 1).unwrap();
        let expected = [edit("a.rs", "one", "1"), edit("a.rs", "    two\n\n    three", ""), edit("b.rs", "  x", "  y")];
        assert_eq!(edits, expected);
    }

    #[test]
    fn a_malformed_edit_is_rejected_with_its_line() {
        for (text, error) in [
            ("", "expected `with`, found the end"),
            ("replace a\nwith b", "line 8: no `in`"),
            ("in a.rs\nwith b", "line 8: no `replace`"),
            ("in a.rs\nreplace a\nreplace b\nwith c", "line 9: expected `with`"),
            ("in a.rs\nreplace a", "expected `with`, found the end"),
            ("in a.rs\nreplace\nwith b", "line 8: `replace` requires the text to replace"),
            ("in\nreplace a\nwith b", "line 7: `in` requires a file name"),
            ("in a.rs\nreplace a\nwith a", "line 9: the replacement is identical to the original text"),
            ("inside a.rs\n", "line 7: expected `in`, `replace` or `with`"),
        ] {
            let found = Edit::parse(&format!("#\n#\n{text}"), 5).unwrap_err();
            assert!(found.contains(error), "{text:?}: {found}");
        }
    }

    #[test]
    fn what_is_replaced_is_there_once() {
        let edit = edit("a.rs", "b", "x");
        assert_eq!(edit.apply("abc"), Ok("axc".to_owned()));
        assert!(edit.apply("ac").unwrap_err().contains("a.rs contains 0 matches"));
        assert!(edit.apply("abcb").unwrap_err().contains("a.rs contains 2 matches"));
    }
}
