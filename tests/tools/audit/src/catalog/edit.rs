//! Parses and applies the search-and-replace edits that plant a bug in a source file.
//!
//! ```text
//! in raft/src/replication.rs
//! replace  self.follow(args.leader);
//! with     self.become_follower();
//! ```
//!
//! If a `replace` or `with` keyword is alone on its line, its text is the following lines, up to the next keyword. One
//! `in` line may be followed by several `replace`/`with` pairs.
//!
//! If the text does not match exactly, it is matched again without comments, which may have been reworded.

use super::comment_matching::replace_ignoring_comments;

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
    /// Parses the edits in `text`, skipping the `#` header at its top.
    ///
    /// # Errors
    ///
    /// If the text is malformed. The error gives the line number, counted from `first_line`.
    pub fn parse(text: &str, first_line: usize) -> Result<Vec<Self>, String> {
        let mut edits: Vec<Self> = Vec::new();
        let (mut file, mut replace) = (None, None);
        let is_in_header = |(_, line): &(usize, &str)| line.starts_with('#') || line.trim().is_empty();
        let mut lines = (first_line..).zip(text.lines()).skip_while(is_in_header).peekable();
        while let Some((number, line)) = lines.next() {
            let at = |what: &str| format!("line {number}: {what}");
            let Some((keyword, rest)) = keyword(line) else {
                if line.trim().is_empty() {
                    continue;
                }
                return Err(at("expected `in`, `replace` or `with`"));
            };
            // If the keyword is alone on its line, its text is all lines up to the next keyword, including indentation.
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
    /// If the old text does not occur exactly once, even when comments are ignored.
    pub fn apply(&self, text: &str) -> Result<String, String> {
        match text.matches(&self.replace).count() {
            1 => Ok(text.replacen(&self.replace, &self.with, 1)),
            count => replace_ignoring_comments(text, &self.replace, &self.with).ok_or_else(|| {
                format!(
                    "{} contains {count} matches for the text to replace; expected exactly one:\n{}",
                    self.file, self.replace
                )
            }),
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
    use std::ops::Range;

    use labsim::rand::Stream;

    use super::*;

    fn edit(file: &str, replace: &str, with: &str) -> Edit {
        Edit { file: file.to_owned(), replace: replace.to_owned(), with: with.to_owned() }
    }

    #[test]
    fn text_can_be_a_line_a_block_or_empty() {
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
    fn the_text_to_replace_must_occur_once() {
        let edit = edit("a.rs", "b", "x");
        assert_eq!(edit.apply("abc"), Ok("axc".to_owned()));
        assert!(edit.apply("ac").unwrap_err().contains("a.rs contains 0 matches"));
        assert!(edit.apply("abcb").unwrap_err().contains("a.rs contains 2 matches"));
    }

    fn applied(source: &str, replace: &str, with: &str) -> Option<String> {
        edit("a.rs", replace, with).apply(source).ok()
    }

    #[test]
    fn changed_code_does_not_match() {
        assert_eq!(applied("b(); // Why.\n", "a(); // Why.", "x"), None);
        assert_eq!(applied("a(); b();\n", "a(); // Why.", "x"), None);
        assert_eq!(applied(r#"a('"', "\" // new");"#, r#"a('"', "\" // old");"#, "x"), None);
    }

    #[test]
    fn the_position_of_a_comment_distinguishes_identical_code() {
        assert_eq!(applied("a();\na(); // New.\n", "a(); // Old.", "x();").unwrap(), "a();\nx(); // New.\n");
        assert_eq!(applied("a(); // One.\na(); // Two.\n", "a(); // Old.", "x();"), None);
    }

    #[test]
    fn a_quote_without_code_needs_one_clearly_similar_comment() {
        let source = "a();\n// Saves the current term.\nb();\n// Sends the current term.\nc();\n";
        let expected = "a();\nx();\nb();\n// Sends the current term.\nc();\n";
        assert_eq!(applied(source, "// Saves our term.", "x();").unwrap(), expected);
        for quote in ["// Uses the current term.", "// Saves every entry.", "/// Saves our term.", "// ?"] {
            assert_eq!(applied(source, quote, "x();"), None, "{quote}");
        }
    }

    /// Returns one statement for each number, with random comments before, beside and after it.
    fn commented(numbers: Range<u64>, random: &mut Stream) -> String {
        let mut lines = Vec::new();
        for number in numbers {
            let code = format!("    f{number}(\"é//\");");
            let comment = ["// One.", "/// \"§2", "//"][random.below(3) as usize];
            lines.push(match random.below(4) {
                0 => format!("    {comment}\n{code}"),
                1 => format!("{code} {comment}"),
                2 => format!("{code}\n    {comment}"),
                _ => code,
            });
        }
        lines.join("\n")
    }

    #[test]
    fn random_comments_do_not_change_which_code_is_replaced() {
        for seed in 0..500 {
            let mut random = Stream::new(seed, "comments", 0, 0);
            let start = random.below(6);
            let end = start + 1 + random.below(6 - start);
            let source = format!("{{\n{}\n}}", commented(0..6, &mut random));
            let quote = commented(start..end, &mut random);
            let edited = applied(&source, &quote, "    f9(); // New.").unwrap_or_else(|| panic!("seed {seed}"));

            let calls = edited.lines().filter_map(|line| line.strip_prefix("    f"));
            let numbers = Vec::from_iter(calls.map(|call| call[..1].parse::<u64>().unwrap()));
            assert_eq!(numbers, Vec::from_iter((0..start).chain([9]).chain(end..6)), "seed {seed}:\n{edited}");
        }
    }
}
