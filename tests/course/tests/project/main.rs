//! Tests of the project as a whole, such as the dependencies between its crates and the behaviour of `lab`.

mod adversary;
mod at_a_moment;
mod bank;
mod blocked_threads;
mod builds;
mod citations;
mod command;
mod copies;
mod course_file;
mod decisions;
mod dependencies;
mod findings;
mod former_names;
mod habits;
mod history;
mod muted_leader;
mod other_labs;
mod page;
mod pages;
mod pictures;
mod read_after_write;
mod real_settings;
mod record;
mod runs;
mod starter;
mod sweeps;
mod testbed;
mod tests_readme;
mod update;

use std::path::Path;

/// Returns the root folder of the repository.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this package is two folders below it")
}
