//! Reads the generated file that declares a `#[test]` for each lab test.

use std::path::Path;

/// The contents of the generated file. It may lack tests that were added to the course after it was generated.
#[derive(Debug, Default)]
pub struct TestList(String);

impl TestList {
    /// The path of the file, relative to the workspace root.
    pub const FILE: &str = "tests/labs/tests/labs.rs";

    /// Reads the list of the workspace at `root`. Returns `None` if the file cannot be read.
    pub fn read(root: &Path) -> Option<Self> {
        std::fs::read_to_string(root.join(Self::FILE)).ok().map(Self)
    }

    /// Returns the names of the tests that the file declares, either in generated lines or as handwritten functions.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.lines().filter_map(|line| {
            let rest = line.strip_prefix("lab_test! {").or_else(|| line.strip_prefix("fn "))?;
            rest.trim_start().split([',', '(']).next()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_and_handwritten_tests_are_listed() {
        let text =
            "lab_test! { a_2a, \"2a\" }\r\n// lab_test! { b_2a, }\n#[test]\nfn mine_2a() {\n    fn inner() {}\n}";
        assert_eq!(Vec::from_iter(TestList(text.to_owned()).names()), ["a_2a", "mine_2a"]);
    }
}
