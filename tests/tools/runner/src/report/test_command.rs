//! Formats the `cargo test` commands that reproduce a run of the current `#[test]`.

use std::sync::LazyLock;

use crate::run::{Job, own_test, strictness, variable};

/// The package that contains the lab tests. It needs no `-p` flag in any folder that students work in.
const LABS: &str = "lab-tests";

/// The runs of a test that a command selects.
#[derive(Clone, Copy)]
pub(crate) enum Runs<'a> {
    /// The job's seed. The command shrinks a failure, unless this process was started with `LAB_SHRINK=0`.
    Seed,
    /// The job's seed, without shrinking.
    WholeSeed,
    /// The run in this `.run` file.
    Saved(&'a str),
    /// This many seeds.
    Seeds(u64),
}

/// Returns the command that runs the test of `job` with the job's scenario and strictness. With `is_uncaptured`, the
/// command shows the output as it is printed.
pub(crate) fn test_command(job: Job, runs: Runs<'_>, is_uncaptured: bool) -> String {
    let mut variables = selecting_variables(job, runs);
    // With `--nocapture`, no run is shrunk.
    if !is_uncaptured && (matches!(runs, Runs::WholeSeed) || matches!(runs, Runs::Seed) && !is_shrinking_wanted()) {
        variables.insert(1, ("LAB_SHRINK", "0".to_owned()));
    }
    variables.extend(strictness::value(job.strictness).map(|value| ("LAB_STRICT", value.to_owned())));
    // Preserve `RUST_LOG`, which selects the log records shown. With a student's own logger, it can change the run.
    variables.extend(variable("RUST_LOG").map(|filter| ("RUST_LOG", filter)));

    // The test runner names each thread after its test.
    let thread = std::thread::current();
    let name = thread.name().filter(|name| *name != "main").unwrap_or(job.case.test.name);
    let package = variable("CARGO_PKG_NAME").filter(|package| package != LABS);
    let package = package.map_or(String::new(), |package| selection(&package, name) + " ");
    let flag = if is_uncaptured { " --nocapture" } else { "" };
    labsim::test_command::cargo_test(&variables, &format!("{package}{name} -- --exact{flag}"))
}

/// Names a run with the variables that select it under `cargo test`, as in `reelection_2a with LAB_SEED=7`.
pub(crate) fn run_name(job: Job, runs: Runs<'_>) -> String {
    let variables = selecting_variables(job, runs).into_iter().map(|(name, value)| format!(" {name}={value}"));
    format!("{} with{}", job.case.test.name, String::from_iter(variables))
}

fn selecting_variables(job: Job, runs: Runs<'_>) -> Vec<(&'static str, String)> {
    let mut variables = vec![match runs {
        Runs::Seed | Runs::WholeSeed => ("LAB_SEED", job.seed.to_string()),
        Runs::Saved(path) => ("LAB_RUN", path.to_owned()),
        Runs::Seeds(count) => ("LAB_SEEDS", count.to_string()),
    }];
    // A saved run names its own scenario.
    let scenario = job.case.scenario.filter(|_| !matches!(runs, Runs::Saved(_)));
    variables.extend(scenario.map(|number| ("LAB_ONLY", number.to_string())));
    variables
}

/// Returns the cargo flags that select the package of the `#[test]` called `name`. They also select its test target if
/// that is known, because the package's other targets may not compile.
fn selection(package: &str, name: &str) -> String {
    let flag = format!("--package={package}");
    let of_package = own_test::targets().iter().filter(|target| target.selection.contains(&flag));
    match Vec::from_iter(of_package.filter(|target| target.may_match(name)))[..] {
        [target] => format!("-p {package} {}", target.selection[1]),
        _ => format!("-p {package}"),
    }
}

/// Returns false if `LAB_SHRINK=0` is set, or if the user is watching the runs. The report must then be about the run that
/// the user has seen.
pub(crate) fn is_shrinking_wanted() -> bool {
    variable("LAB_SHRINK").is_none_or(|value| value != "0") && !labsim::is_watched()
}

/// Returns true if Rust's test harness shows output as it is printed.
pub(crate) fn is_live() -> bool {
    has_flag("--nocapture")
        || has_flag("--no-capture")
        || variable("RUST_TEST_NOCAPTURE").is_some_and(|value| value != "0")
}

/// Returns true if the user has asked to see the output of all tests, either live or at the end.
pub(crate) fn is_uncaptured() -> bool {
    static IS_UNCAPTURED: LazyLock<bool> = LazyLock::new(|| is_live() || has_flag("--show-output"));
    *IS_UNCAPTURED
}

fn has_flag(flag: &str) -> bool {
    std::env::args_os().any(|word| word == flag)
}
