//! Defines [`Installation`], which supplies the course when `lab grade` is given no `--workspace`.
//!
//! The current folder never supplies it. A student's workspace looks like the instructor's, and whoever supplies the
//! course decides the points and runs build scripts outside the sandbox.

use std::path::Path;

use course_config::workspace_around;
use starter::Sources;

use crate::workspace::Workspace;

/// Where the running grader's own sources are.
#[derive(Clone, Copy)]
pub enum Installation<'a> {
    /// The grader was built in this clone of the repository, as for `cargo lab grade`.
    Clone(&'a Path),
    /// The grader is part of the installed `lab`, and this function unpacks the sources that it contains.
    Embedded(&'a dyn Fn() -> Result<Sources, String>),
}

impl<'a> Installation<'a> {
    pub(crate) fn folder(self) -> Option<&'a Path> {
        match self {
            Self::Clone(root) => Some(root),
            Self::Embedded(_) => None,
        }
    }

    pub(crate) fn sources(self) -> Result<Sources, String> {
        match self {
            Self::Clone(root) => Sources::read(root),
            Self::Embedded(unpack) => unpack(),
        }
    }

    /// Generates a starter with the default parts and the `graded` parts, for a command that is run in `here`.
    pub(crate) fn starter(self, graded: &[String], here: &Path) -> Result<Workspace, String> {
        // Inside a workspace, the instructor may expect that workspace's points instead of the embedded ones.
        if let (Self::Embedded(_), Some(root)) = (self, workspace_around(here)) {
            return Err(format!(
                "cannot tell whether the workspace {} is yours or a student's; specify your own copy of the starter \
                 with --workspace",
                root.display()
            ));
        }
        Workspace::of_sources(&self.sources()?, graded, self.folder().map(Path::to_owned))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_installed_lab_needs_a_named_workspace_inside_one() {
        let desk = tempfile::tempdir().unwrap();
        let manifests = ["ada/raft/Cargo.toml", "ada/tests/Cargo.toml"].map(|name| (name.into(), Vec::new()));
        starter::write_over(&manifests.into(), desk.path()).unwrap();
        let installation = Installation::Embedded(&|| Err("the embedded sources".to_owned()));
        let error = |here: &str| installation.starter(&[], &desk.path().join(here)).err().unwrap();
        assert!(error("ada").contains("--workspace") && error("ada/raft").contains("--workspace"));
        assert_eq!(error(""), "the embedded sources");
    }
}
