//! Defines `Place`, a location in a source file. Records, findings and reports hold places as text.

use std::fmt;

/// A file, usually with a line, and sometimes with a column.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Place<'a> {
    /// The file's path. It is relative to the workspace, unless the file belongs to a library.
    pub file: &'a str,
    /// The line, counted from 1. A stack frame may have none.
    pub line: Option<usize>,
    /// The column, counted from 1.
    pub column: Option<usize>,
}

impl<'a> Place<'a> {
    /// Splits `file`, `file:line` or `file:line:column`. The file may contain colons, as it does on Windows.
    pub fn parse(text: &'a str) -> Self {
        let Some((rest, last)) = last_number(text) else { return Self { file: text, line: None, column: None } };
        match last_number(rest) {
            Some((file, line)) => Self { file, line: Some(line), column: Some(last) },
            None => Self { file: rest, line: Some(last), column: None },
        }
    }

    /// Returns the file and the line, if there is a line.
    pub fn file_and_line(self) -> Option<(&'a str, usize)> {
        Some((self.file, self.line?))
    }

    /// Returns the same place without its column.
    #[must_use]
    pub fn without_column(self) -> Self {
        Self { column: None, ..self }
    }

    /// Returns false if the file belongs to std or to a library. The answer does not depend on the system that reads it.
    pub fn is_in_workspace(self) -> bool {
        let has_drive = self.file.as_bytes().get(1) == Some(&b':');
        !has_drive && !self.file.starts_with('/') && !self.file.starts_with("library/")
    }
}

impl fmt::Display for Place<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.file)?;
        self.line.iter().chain(&self.column).try_for_each(|number| write!(f, ":{number}"))
    }
}

fn last_number(text: &str) -> Option<(&str, usize)> {
    let (rest, number) = text.rsplit_once(':')?;
    Some((rest, number.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn a_library_is_outside_the_workspace_on_every_system() {
        for text in ["/deps/serde/src/lib.rs:3", "C:/deps/serde/src/lib.rs:3", "library/core/src/option.rs:3:1"] {
            assert!(!Place::parse(text).is_in_workspace(), "{text}");
        }
        assert!(Place::parse("raft/src/lib.rs:3:1").is_in_workspace());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(0), ..ProptestConfig::default() })]

        #[test]
        fn a_place_is_read_as_it_is_written(file in "[a-zé:/ 0-9]{0,9}\\.rs", line: Option<usize>, column: Option<usize>) {
            let place = Place { file: &file, line, column: line.and(column) };
            let text = place.to_string();
            prop_assert_eq!(Place::parse(&text), place);
        }
    }
}
