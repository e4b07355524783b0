//! Reads the generated file that declares a `#[test]` for each lab test.

use std::path::Path;

/// The contents of the generated file. It may lack tests that were added to the course after it was generated.
#[derive(Debug)]
#[non_exhaustive]
pub struct TestList(String);

impl TestList {
    /// The path of the file, relative to the workspace root.
    pub const FILE: &str = "tests/labs/tests/labs.rs";

    /// Reads the list of the workspace at `root`. Returns `None` if the file cannot be read.
    pub fn read(root: &Path) -> Option<Self> {
        std::fs::read_to_string(root.join(Self::FILE)).ok().map(Self)
    }

    /// Returns true if the file declares `test`, either in a generated line or as a handwritten function.
    pub fn declares(&self, test: &str) -> bool {
        self.0.contains(&format!("{{ {test},")) || self.0.contains(&format!("fn {test}()"))
    }
}
