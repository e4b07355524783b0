//! Tests of the project as a whole, such as the dependencies between its crates and the behaviour of `lab`.

mod adversary;
mod blocked_threads;
mod bug_files;
mod build_consistency;
mod command;
mod copies;
mod course_file;
mod dependencies;
mod former_names;
mod habit_files;
mod history_command;
mod html_pages;
mod markdown_pages;
mod message_hook_example;
mod muted_leader;
mod other_labs;
mod pictures;
mod real_settings;
mod recorded_events;
mod resumed_sweeps;
mod rule_citations;
mod runner_api;
mod shrunk_runs;
mod stale_read_example;
mod starter;
mod testbed;
mod tests_readme;
mod warnings_and_strictness;
mod workspace_update;

use std::path::Path;

/// Returns the root folder of the repository.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this package is two folders below it")
}
