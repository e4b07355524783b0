//! Compiles many bugs into one `lab`, because a build takes much longer than the runs that find a bug.
//!
//! Each bug is an ordinary edit. `function_variants.rs` puts the function bodies that it changes behind a
//! [switch] with the bug's name.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use starter::Files;

use super::alternative_solutions::{alternatives_in, substitute_alternatives};
use super::function_variants::MergedFile;
use super::{Assertions, Bug, Edit, ScratchCopy, make_edits, switch, workspace_files};

/// A set of bugs that share one build. Bugs that change the same function must not be enabled together.
#[derive(Debug)]
pub struct BugSet {
    /// The workspace's files, with `common_edits` already applied.
    files: Files,
    common_edits: Vec<Edit>,
    merged: BTreeMap<PathBuf, MergedFile>,
}

impl BugSet {
    /// Creates an empty set for a workspace's `files`. The `common_edits` are always applied, regardless of which bug
    /// is enabled. If a bug contains one of the same edits, that edit is not applied a second time.
    ///
    /// # Errors
    ///
    /// If an edit does not apply.
    pub fn new(mut files: Files, common_edits: Vec<Edit>) -> Result<Self, String> {
        make_edits(&mut files, &common_edits)?;
        Ok(Self { files, common_edits, merged: BTreeMap::new() })
    }

    /// Adds a bug to the set, behind a switch called `name`.
    ///
    /// # Errors
    ///
    /// If an edit does not apply, or the bug needs a build of its own. The set is then unchanged.
    pub fn add(&mut self, name: &str, edits: &[Edit]) -> Result<(), String> {
        let mut edited = Files::new();
        for edit in edits.iter().filter(|edit| !self.common_edits.contains(edit)) {
            // The warnings about std's threads and locks come from a source scan, so every bug would trigger them.
            if edit.with.contains("std::sync") || edit.with.contains("std::thread") {
                return Err(format!("{name} uses the standard library's threads or locks"));
            }
            if let Some((path, source)) = self.files.get_key_value(Path::new(&edit.file)) {
                edited.entry(path.clone()).or_insert_with(|| source.clone());
            }
            make_edits(&mut edited, std::slice::from_ref(edit))?;
        }

        let mut merged = Vec::new();
        for (path, source) in edited {
            let original = || MergedFile::new(&String::from_utf8_lossy(&self.files[&path]));
            let file = self.merged.get(&path).cloned().unwrap_or_else(original);
            let file = file.with_version(name, &String::from_utf8_lossy(&source));
            let file = file.ok_or_else(|| format!("{name} changes more than function bodies in {}", path.display()))?;
            merged.push((path, file));
        }
        self.merged.extend(merged);
        Ok(())
    }

    /// Builds the set in `copy`, and returns the path of its `lab` binary. Each alternative solution that contains a bug
    /// takes the place of its lab's reference solution.
    ///
    /// # Errors
    ///
    /// If the set does not compile.
    pub fn build(&self, copy: &ScratchCopy) -> Result<PathBuf, String> {
        copy.build_changed(|files| {
            files.clone_from(&self.files);
            files.extend(self.merged.iter().map(|(path, file)| (path.clone(), file.source().into_bytes())));
            for root in BTreeSet::from_iter(self.merged.keys().filter_map(|path| self.crate_root_of(path))) {
                switch::define_in(files, &root)?;
            }
            substitute_alternatives(files, self.merged.keys().filter_map(|path| path.parent()?.to_str()));
            Ok(())
        })
    }

    fn crate_root_of(&self, source: &Path) -> Option<PathBuf> {
        source.ancestors().map(|folder| folder.join("lib.rs")).find(|root| self.files.contains_key(root))
    }
}

impl ScratchCopy {
    /// Calls `work` for each bug, passing a `lab` binary with only that bug enabled, or the error from building it.
    /// Bugs that can share a build come first. The binary's path is valid only until `work` returns.
    ///
    /// # Errors
    ///
    /// If `work` fails, or the scratch copy cannot be written.
    pub fn build_each<'a>(
        &self,
        bugs: &[&'a Bug],
        assertions: Assertions,
        mut work: impl FnMut(&'a Bug, Result<&Path, String>) -> Result<(), String>,
    ) -> Result<(), String> {
        let mut by_solution = BTreeMap::<_, Vec<_>>::new();
        for &bug in bugs {
            by_solution.entry(alternatives_in(&bug.edits)).or_default().push(bug);
        }

        let mut unshared = Vec::new();
        for mut bugs in by_solution.into_values() {
            let mut set = BugSet::new(workspace_files(&self.workspace)?, assertions.edits(&self.workspace)?)?;
            unshared.extend(bugs.extract_if(.., |bug| set.add(&bug.name, &bug.edits).is_err()));
            // Build the bugs separately if there is only one, or if the set does not compile, to get each bug's error.
            let Some(lab) = (bugs.len() > 1).then(|| set.build(self).ok()).flatten() else {
                unshared.extend(bugs);
                continue;
            };
            for bug in bugs {
                switch::with_program(&lab, &bug.name, |program| work(bug, Ok(program)))??;
            }
        }
        unshared.into_iter().try_for_each(|bug| work(bug, self.build(bug, assertions).as_deref().map_err(Clone::clone)))
    }
}
