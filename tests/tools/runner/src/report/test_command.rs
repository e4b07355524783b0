//! Formats the `cargo test` commands that reproduce a run of the current `#[test]`.

use crate::run::{Job, own_test, strictness, variable};

/// The package that contains the lab tests. It needs no `-p` flag in any folder that students work in.
const LABS: &str = "labs";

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
    let mut variables = vec![match runs {
        Runs::Seed | Runs::WholeSeed => ("LAB_SEED", job.seed.to_string()),
        Runs::Saved(path) => ("LAB_RUN", path.to_owned()),
        Runs::Seeds(count) => ("LAB_SEEDS", count.to_string()),
    }];
    if matches!(runs, Runs::WholeSeed) || matches!(runs, Runs::Seed) && !is_shrinking_wanted() {
        variables.push(("LAB_SHRINK", "0".to_owned()));
    }
    // A saved run names its own scenario.
    let scenario = job.case.scenario.filter(|_| !matches!(runs, Runs::Saved(_)));
    variables.extend(scenario.map(|number| ("LAB_ONLY", number.to_string())));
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

/// Returns false if `LAB_SHRINK=0` is set.
pub(crate) fn is_shrinking_wanted() -> bool {
    variable("LAB_SHRINK").is_none_or(|value| value != "0")
}
