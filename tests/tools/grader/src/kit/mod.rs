//! Implements `lab grade --kit`, which generates a *kit*: the files needed to grade on Gradescope or on a Slurm
//! cluster.
//!
//! Boundary: this module adds no grading rules. A kit uses the same code and the same seeds as `lab grade`.

mod gradescope;
mod script;
mod slurm;

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use course_config::Part;

pub(crate) use self::gradescope::run_as_autograder;
use crate::files::{self, at};
use crate::grader::MachineOptions;
use crate::installation::Installation;
use crate::regrading::RegradeOptions;
use crate::results::ResultOptions;
use crate::workspace::Workspace;

/// The flags for generating a kit.
#[derive(Args, Debug)]
#[command(next_help_heading = "Gradescope and Slurm")]
pub(crate) struct KitOptions {
    /// Generate the files needed to grade on this platform, instead of grading locally
    #[arg(long, value_name = "PLATFORM", conflicts_with = "shard")]
    pub(crate) kit: Option<Platform>,
    /// For Gradescope: the timeout in your autograder settings, up to 40 minutes [default: the shortest that the
    /// parts need]
    #[arg(long, value_name = "MINUTES", requires = "kit", value_parser = clap::value_parser!(u32).range(1..),
        conflicts_with = "shards")]
    timeout: Option<u32>,
    /// For Slurm: the number of tasks in the job array
    #[arg(long, value_name = "N", requires = "kit", required_if_eq("kit", "slurm"),
        value_parser = clap::value_parser!(u32).range(1..=1000))]
    shards: Option<u32>,
}

/// The platform that a kit targets.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Platform {
    /// An autograder zip file; takes no SUBMISSIONS, and --memory defaults to 448
    Gradescope,
    /// A job array that grades the shards, plus a job that merges them
    Slurm,
}

/// The remaining `lab grade` arguments, which the kit passes on to the grader.
pub(crate) struct Request<'a> {
    pub(crate) workspace: &'a Workspace,
    pub(crate) parts: &'a [Part],
    pub(crate) submissions: &'a [PathBuf],
    pub(crate) out: &'a Path,
    /// The path of the secret file, or `None` to use the public seeds.
    pub(crate) secret: Option<PathBuf>,
    pub(crate) seed_count: Option<u64>,
    pub(crate) time_limit_s: u32,
    pub(crate) jobs: Option<u16>,
    pub(crate) results: &'a ResultOptions,
    pub(crate) regrade: &'a RegradeOptions,
    pub(crate) machine: &'a MachineOptions,
}

impl KitOptions {
    /// Writes the kit, and prints the next steps.
    pub(crate) fn write(&self, request: &Request, installation: Installation) -> Result<(), String> {
        files::print(&match (self.kit, self.shards) {
            (Some(Platform::Slurm), Some(shards)) => slurm::write(request, shards)?,
            (_, Some(_)) => return Err("--shards can only be used with --kit slurm".to_owned()),
            (_, None) => gradescope::write(request, self.timeout, &installation.sources()?)?,
        })
    }
}

impl Request<'_> {
    fn part_names(&self) -> Vec<String> {
        self.parts.iter().map(|part| part.name.clone()).collect()
    }
}

/// Replaces a file atomically, so that readers never see a partial file. On Unix, `mode` sets its permissions,
/// which `plumbing::output_file::replace` cannot do.
fn replace(path: &Path, bytes: &[u8], mode: u32) -> Result<(), String> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(mode));
    #[cfg(not(unix))]
    let _ = (mode, &mut builder);
    let mut file = builder.tempfile_in(path.parent().unwrap_or(path)).map_err(at(path))?;
    file.write_all(bytes).map_err(at(path))?;
    file.persist(path).map(drop).map_err(|failed| at(path)(failed.error))
}
