//! Implements `lab report` for the output folders of `lab grade`. The command merges a class's shards and regenerates
//! the results.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;
use course_config::Shard;

use crate::class::STUDENTS;
use crate::files;
use crate::grade::Grade;
use crate::grade_command::{difference, exit_code};
use crate::journal::{self, Header};
use crate::results::{self, ResultOptions};

/// Merge the shards from `lab grade` and write the results for the whole class.
///
/// Nothing is regraded, so you can also use this command to fill in a different --sheet. Inside a workspace, you can
/// pass .ndjson files or sweep numbers instead to merge sweeps from `lab run`, which builds the workspace.
#[derive(Args, Debug)]
pub struct ReportArguments {
    /// Output folders from `lab grade`; the merged results are written to the first one
    #[arg(value_name = "DIR", required = true)]
    folders: Vec<PathBuf>,
    #[command(flatten)]
    results: ResultOptions,
}

struct ShardGrades<'a> {
    folder: &'a Path,
    header: Header,
    grades: Vec<Grade>,
    is_finished: bool,
}

impl ReportArguments {
    /// Merges the shards and writes the results.
    ///
    /// # Errors
    ///
    /// If a shard is missing or unfinished, or the shards do not belong together. Nothing is written in that case,
    /// because an instructor could import a partial class without noticing.
    pub fn execute(self) -> Result<ExitCode, String> {
        let out = &self.folders[0];
        let mut found = Vec::new();
        for folder in &self.folders {
            let journals = if folder.is_file() { Vec::new() } else { journal::find(folder)? };
            if journals.is_empty() {
                return Err(format!(
                    "{} contains no grades; specify the output folder of `lab grade`, or merge sweeps with `cargo lab \
                     report`",
                    folder.display()
                ));
            }
            for (_, path) in journals {
                found.extend(ShardGrades::read(folder, &path)?);
            }
        }
        let shards = choose(found)?;
        let mut grades = Vec::from_iter(shards.iter().flat_map(|shard| shard.grades.iter().cloned()));
        grades.sort_by(|a, b| a.submission.key.cmp(&b.submission.key));
        self.results.check_graded_class(out, &Vec::from_iter(grades.iter().map(|grade| &grade.submission)))?;
        for shard in shards.iter().filter(|shard| shard.folder.canonicalize().ok() != out.canonicalize().ok()) {
            shard.copy_to(out)?;
        }
        files::print(&self.results.write(out, &shards[0].header.assignment, &grades)?)?;
        Ok(exit_code(&grades))
    }
}

impl<'a> ShardGrades<'a> {
    /// Reads a shard's journal. Returns `None` if the shard was stopped before it started grading.
    fn read(folder: &'a Path, path: &Path) -> Result<Option<Self>, String> {
        let journal::Contents { header, mut entries, is_finished, .. } = journal::read(path)?;
        Ok(header.map(|header| {
            let grades = Vec::from_iter(header.own_keys().filter_map(|key| Some(entries.remove(key)?.grade)));
            let is_finished = is_finished && grades.len() == header.own_keys().count();
            Self { folder, header, grades, is_finished }
        }))
    }

    fn name(&self) -> String {
        format!("shard {} in {}", self.header.shard, self.folder.display())
    }

    /// Copies the students' reports and the exported sources into the output folder `out`.
    fn copy_to(&self, out: &Path) -> Result<(), String> {
        for key in self.grades.iter().map(|grade| &grade.submission.key) {
            let name = format!("{STUDENTS}/{key}");
            let returned = starter::collect(self.folder, [name.as_str()])?;
            files::remove_folder(&out.join(name))?;
            starter::write_over(&returned, out)?;
            results::copy_sources(self.folder, out, key)?;
        }
        Ok(())
    }
}

/// Selects one finished journal for each shard, and warns if a shard appears more than once.
fn choose(found: Vec<ShardGrades>) -> Result<Vec<ShardGrades>, String> {
    let first = found.first().ok_or("no shard has started grading; run `lab grade` again")?;
    for other in &found {
        let (ours, theirs) = (&first.header, &other.header);
        let difference = difference(&ours.assignment, &theirs.assignment)
            .or((ours.shard.count != theirs.shard.count).then_some("a different number of shards"))
            .or((ours.class != theirs.class).then_some("different submissions"));
        if let Some(difference) = difference {
            return Err(format!(
                "{} cannot be merged with {} because it was graded with {difference}; use the same arguments and \
                 secret for all shards",
                other.name(),
                first.name()
            ));
        }
    }
    let (all, mut faults) = (first.header.shard.siblings(), Vec::new());
    let mut copies = BTreeMap::<Shard, Vec<ShardGrades>>::new();
    found.into_iter().for_each(|shard| copies.entry(shard.header.shard).or_default().push(shard));
    let mut chosen = Vec::new();
    for shard in all {
        let mut copies = copies.remove(&shard).unwrap_or_default();
        copies.sort_by_key(|copy| !copy.is_finished);
        let folders = Vec::from_iter(copies.iter().map(|copy| copy.folder.display().to_string())).join(" and ");
        let points = |copy: &ShardGrades| Vec::from_iter(copy.grades.iter().map(|grade| grade.parts.clone()));
        match &copies[..] {
            [] => faults.push(format!("shard {shard} is missing")),
            [best, ..] if !best.is_finished => {
                let (graded, all) = (best.grades.len(), best.header.own_keys().count());
                faults.push(format!("{} is not finished: {graded} of {all} submissions graded", best.name()));
            }
            [best, others @ ..] if others.iter().any(|other| other.is_finished && points(other) != points(best)) => {
                faults.push(format!(
                    "shard {shard} has conflicting grades in {folders}; specify only one of these folders"
                ));
            }
            [_] => {}
            [best, ..] => eprintln!("warning: shard {shard} is duplicated in {folders}; using {}", best.name()),
        }
        chosen.extend(copies.into_iter().next());
    }
    if faults.is_empty() {
        return Ok(chosen);
    }
    Err(format!(
        "{}\nno results were written; use `lab grade --shard I/N` to start or resume a shard",
        faults.join("\n")
    ))
}
