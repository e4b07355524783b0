//! Generates a Slurm job array, and prepares the files that its tasks share. See `tests/docs/slurm.md` for usage.
//!
//! The output includes copies of the workspace and of this executable, because a job may be queued for days and the
//! originals may change in the meantime.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use super::script::{fill, quote};
use super::{Request, replace};
use crate::files::{self, at};
use crate::framework::{Framework, Toolchain};
use crate::sandbox::Sandbox;
use crate::secret::Secret;
use crate::workspace::Workspace;
use crate::{journal, student_report, submission};

/// The kit's subfolder within the output folder.
const FOLDER: &str = "slurm";
const SCRIPTS: [(&str, &str); 3] = [
    ("grade.sbatch", include_str!("grade.sbatch")),
    ("report.sbatch", include_str!("report.sbatch")),
    ("submit", include_str!("submit")),
];
/// The memory reserved for the supervisor and the grader, which run alongside each compiler or worker.
const OVERHEAD_MIB: u32 = 512;
/// The time allowed for a task to start and read the submissions.
const START_MINUTES: u64 = 10;

/// The values that are substituted into the script templates. All paths are absolute.
struct Jobs {
    shards: u32,
    cpus: u16,
    memory_mib: u32,
    minutes: u64,
    /// The folder that contains `rustc`.
    compiler: PathBuf,
    lab: PathBuf,
    grade_arguments: Vec<OsString>,
    report_arguments: Vec<OsString>,
}

/// Writes the kit, and returns instructions for the instructor.
pub(super) fn write(request: &Request, shards: u32) -> Result<String, String> {
    let (out, machine) = (absolute(request.out)?, request.machine);
    let class_size = check(request, &out, shards)?;
    let folder = out.join(FOLDER);
    files::create_private_folder(&out)?;
    let secret = request.secret.as_deref().map(absolute).transpose()?;
    secret.as_deref().map(Secret::read_or_create).transpose()?;
    let (copy, lab, cache) = (folder.join("workspace"), folder.join("lab"), absolute(&machine.cache()?)?);
    let private = request.submissions.iter().chain([&out]).chain(&secret).cloned();
    check_sandbox(request, &Vec::from_iter(private), &cache)?;
    fs::create_dir_all(&folder).map_err(at(&folder))?;
    let program = std::env::current_exe().and_then(fs::read).map_err(at(&lab))?;
    replace(&lab, &program, 0o755)?;
    files::remove_folder(&copy)?;
    starter::write_over(&request.workspace.files, &copy)?;
    let workspace = Workspace::read(&copy, &[])?;
    let framework = Framework::prepare(&workspace, &cache)?;

    let mut grade_arguments = vec![
        flag("parts", request.part_names().join(",")),
        flag("workspace", &copy),
        flag("out", &out),
        secret.map_or_else(|| "--public".into(), |secret| flag("secret", secret)),
        flag("time-limit", request.time_limit_s.to_string()),
        flag("cache", &cache),
        flag("memory", machine.memory.to_string()),
    ];
    grade_arguments.extend(request.seed_count.map(|count| flag("seeds", count.to_string())));
    grade_arguments.extend(machine.allow_missing_guards.then(|| "--allow-missing-guards".into()));
    grade_arguments.extend(request.regrade.same_seeds.then(|| "--same-seeds".into()));
    grade_arguments.extend(request.regrade.as_given.then(|| "--as-given".into()));
    for path in request.submissions {
        grade_arguments.push(absolute(path)?.into());
    }
    let mut report_arguments = vec![out.clone().into()];
    report_arguments.extend(request.results.arguments()?);
    let cpus = request.jobs.unwrap_or(1);
    let jobs = Jobs {
        shards,
        cpus,
        memory_mib: machine.memory.saturating_add(OVERHEAD_MIB),
        minutes: minutes(class_size.div_ceil(shards.into()).div_ceil(cpus.into()), request.time_limit_s),
        compiler: framework.toolchain.sysroot.join("bin"),
        lab,
        grade_arguments,
        report_arguments,
    };
    jobs.write(&folder)?;
    Ok(format!(
        "Created a job array in {} (submissions: {class_size}, shards: {shards}).\n\
         Each task requests --time={} --cpus-per-task={cpus} --mem-per-cpu={}M.\n\
         Every node needs access to that folder, the submissions, the secret, {} and {}.\n\
         To submit the job, run: {}\n",
        folder.display(),
        jobs.minutes,
        jobs.memory_mib,
        cache.display(),
        framework.toolchain.sysroot.display(),
        quote([folder.join("submit")])?
    ))
}

/// Checks in advance for problems that would make every task fail, and returns the number of submissions.
fn check(request: &Request, out: &Path, shards: u32) -> Result<u64, String> {
    if cfg!(not(target_os = "linux")) {
        return Err("--kit slurm builds the tests for the compute nodes; run it on the cluster's login node".to_owned());
    }
    if request.submissions.is_empty() {
        return Err("specify the submissions to grade: lab grade SUBMISSIONS --kit slurm --shards N".to_owned());
    }
    if out.to_string_lossy().contains('\\') {
        return Err(format!(
            "Slurm cannot write logs to {} because the path contains a backslash; choose a different --out",
            out.display()
        ));
    }
    let count = submission::find(request.submissions, &request.workspace.student_crates())?.len() as u64;
    if count < shards.into() {
        return Err(format!("there are more shards than submissions; use --shards {count}"));
    }
    let journals = if out.exists() { journal::find(out)? } else { Vec::new() };
    if let Some((other, _)) = journals.iter().find(|(other, _)| other.count != shards) {
        let (out, count) = (out.display(), other.count);
        return Err(format!("{out} already contains grades; resume with --shards {count} or choose a different --out"));
    }
    let folder = out.join(FOLDER);
    if folder.exists() && !folder.join("lab").is_file() {
        return Err(format!(
            "{} already exists and was not created by the grader; choose a different --out",
            folder.display()
        ));
    }
    Ok(count)
}

/// Checks the sandbox on this machine, which usually runs the compute nodes' kernel, to fail before jobs are queued.
fn check_sandbox(request: &Request, private: &[PathBuf], cache: &Path) -> Result<(), String> {
    let sandbox = Sandbox::new()?;
    sandbox.check_guards(private, request.machine.allow_missing_guards).map_err(|error| {
        format!(
            "{error}\n\
             no job was created because its tasks would fail in the same way; if the compute nodes run a different \
             kernel, prefix this command with `srun`"
        )
    })?;
    sandbox.check_reach(&Toolchain::of(&request.workspace.files)?.compiler(), cache)
}

/// Returns the time needed to grade `count` submissions sequentially, assuming that each submission and each stage of
/// its report reaches its time limit.
fn minutes(count: u64, time_limit_s: u32) -> u64 {
    let after_limit = 5 * student_report::STEP_TIME_MAX.as_secs();
    START_MINUTES + (count * (u64::from(time_limit_s) + after_limit)).div_ceil(60)
}

fn absolute(path: &Path) -> Result<PathBuf, String> {
    std::path::absolute(path).map_err(at(path))
}

/// Returns `--name=value` as a single argument, because the value may begin with a dash.
fn flag(name: &str, value: impl Into<OsString>) -> OsString {
    OsString::from_iter([format!("--{name}=").into(), value.into()])
}

impl Jobs {
    /// Writes the scripts. Paths are kept out of `#SBATCH` lines, where Slurm treats quotes and `%` specially.
    fn write(&self, folder: &Path) -> Result<(), String> {
        let values = [
            ("SHARDS", self.shards.to_string()),
            ("CPUS", self.cpus.to_string()),
            ("MEMORY_MIB", self.memory_mib.to_string()),
            ("MINUTES", self.minutes.to_string()),
            ("COMPILER", quote([&self.compiler])?),
            ("FOLDER", quote([folder])?),
            ("LAB", quote([&self.lab])?),
            ("GRADE_ARGUMENTS", quote(&self.grade_arguments)?),
            ("REPORT_ARGUMENTS", quote(&self.report_arguments)?),
        ];
        SCRIPTS.iter().try_for_each(|(name, text)| replace(&folder.join(name), fill(text, &values).as_bytes(), 0o755))
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::process::Command;

    use super::*;

    const HOSTILE: [&str; 5] =
        ["a b", "it's \"$(touch x)\" `touch x`", "@LAB@ @SHARDS@ %a", "line\n#SBATCH --mem=1\n", "*; \\ ~ {a,b} é !"];

    /// Writes the scripts into a folder with a hostile name. The mock `lab` and `sbatch` only print their arguments.
    fn kit(parent: &Path) -> PathBuf {
        let folder = parent.join(HOSTILE.concat());
        fs::create_dir(&folder).unwrap();
        let mock_lab = "#!/bin/sh\nprintf '%s\\0' \"${PATH%%:*}\" \"$@\"\nexit ${MOCK_EXIT:-0}\n";
        fs::write(folder.join("lab"), mock_lab).unwrap();
        fs::write(parent.join("sbatch"), "#!/bin/sh\nprintf '%s\\n' \"$*\" >&2; echo '17;cluster'\n").unwrap();
        let words = Vec::from_iter(HOSTILE.map(OsString::from));
        let (compiler, lab) = (HOSTILE[1].into(), folder.join("lab"));
        let (grade_arguments, report_arguments) = (words.clone(), words);
        let jobs =
            Jobs { shards: 4, cpus: 2, memory_mib: 900, minutes: 7, compiler, lab, grade_arguments, report_arguments };
        jobs.write(&folder).unwrap();
        // Replace the files with copies made by a shell. Another test's child process may have inherited this process's
        // write handles, and executing the originals would then fail with ETXTBSY.
        let script =
            "for file; do cp \"$file\" \"$file.new\" && chmod +x \"$file.new\" && mv \"$file.new\" \"$file\"; done";
        let programs = [jobs.lab, parent.join("sbatch")];
        assert!(Command::new("sh").args(["-c", script, "sh"]).args(programs).status().unwrap().success());
        folder
    }

    #[test]
    fn a_task_gets_its_arguments_unchanged_whatever_they_contain() {
        let parent = tempfile::tempdir().unwrap();
        let folder = kit(parent.path());
        let words = |script: &str| {
            let slurm = [("SLURM_ARRAY_TASK_ID", "3"), ("SLURM_ARRAY_TASK_COUNT", "1"), ("SLURM_CPUS_PER_TASK", "5")];
            let done = Command::new("bash").arg(folder.join(script)).envs(slurm).current_dir(&parent).output().unwrap();
            Vec::from_iter(String::from_utf8(done.stdout).unwrap().split_terminator('\0').map(str::to_owned))
        };
        assert_eq!(words("grade.sbatch"), [&[HOSTILE[1], "grade", "--shard=3/4", "--jobs=5"][..], &HOSTILE].concat());
        assert_eq!(words("report.sbatch")[1..], [&["report"][..], &HOSTILE].concat());
        assert!(!parent.path().join("x").exists());
        let script = fs::read_to_string(folder.join("grade.sbatch")).unwrap();
        assert!(
            script.contains("--array=1-4\n#SBATCH --cpus-per-task=2\n#SBATCH --mem-per-cpu=900M\n#SBATCH --time=7\n")
        );
    }

    #[test]
    fn the_report_is_not_written_from_old_grades_after_a_task_was_rejected() {
        let parent = tempfile::tempdir().unwrap();
        let folder = kit(parent.path());
        let run = |script: &str, code: &str| {
            let variables = [("SLURM_ARRAY_TASK_ID", "3"), ("MOCK_EXIT", code)];
            Command::new("bash").arg(folder.join(script)).envs(variables).output().unwrap()
        };
        assert_eq!(run("grade.sbatch", "2").status.code(), Some(2));
        let report = run("report.sbatch", "0");
        assert!(report.stdout.is_empty() && String::from_utf8_lossy(&report.stderr).contains("shard-3.log"));
        assert!(!report.status.success());
        assert_eq!(run("grade.sbatch", "70").status.code(), Some(70));
        assert!(run("report.sbatch", "0").status.success());
    }

    #[test]
    fn the_report_waits_for_the_shards_that_are_submitted() {
        let parent = tempfile::tempdir().unwrap();
        let submit = kit(parent.path()).join("submit");
        let path = format!("{}:{}", parent.path().display(), std::env::var("PATH").unwrap());
        let calls = |words: &[&str]| {
            String::from_utf8(Command::new("bash").arg(&submit).args(words).env("PATH", &path).output().unwrap().stderr)
        };
        let logs = submit.parent().unwrap().to_str().unwrap().replace('%', "%%");
        let expected = |array: &str, option: &str| {
            Ok(format!(
                "--parsable --output={logs}/shard-%a.log {option}--array={array} grade.sbatch\n\
                 --parsable --output={logs}/report.log {option}--dependency=afterany:17 report.sbatch\n"
            ))
        };
        assert_eq!(calls(&[]), expected("1-4", ""));
        assert_eq!(calls(&["2,3", "--partition=short"]), expected("2,3", "--partition=short "));
    }
}
