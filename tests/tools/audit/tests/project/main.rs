//! Tests of the project as a whole, such as the dependencies between its crates and the behavior of `lab`.

mod adversary;
mod adversary_with_cluster_settings;
mod blocked_threads;
mod bug_files;
mod build_consistency;
mod call_commands;
mod call_explanations;
mod changed_paths;
mod clippy_lists;
mod copied_file_freshness;
mod course_file;
mod crate_graph;
mod debug_assertions;
mod debug_command;
mod dependencies;
mod documented_names;
mod entry_lives;
mod file_sizes;
mod first_reading;
mod graded_harm;
mod habit_files;
mod handout_picture_freshness;
mod handout_stages;
mod handout_steps;
mod harm_search;
mod history_command;
mod host_state;
mod html_pages;
mod import_cycles;
mod known_failures;
mod lab_command;
mod lab_folders;
mod lost_calls_example;
mod mapreduce_steps;
mod markdown_pages;
mod message_hook_example;
mod mutant_list;
mod muted_leader_example;
mod named_files;
mod network_exercises;
mod new_lab;
mod operation_counts;
mod other_labs;
mod other_systems;
mod own_tests;
mod packages;
mod page_moments;
mod pasted_commands;
mod piled_up_calls;
mod program_table;
mod rebuilds;
mod recorded_events;
mod released_files;
mod resumed_sweeps;
mod reused_gradings;
mod rule_citations;
mod runner_api;
mod runs;
mod saved_run_variations;
mod scenario_command;
mod scenario_manual;
mod scenario_stalls;
mod scenario_steps;
mod shrunk_runs;
mod single_server;
mod source_lists;
mod stale_read_example;
mod stall_stories;
mod starter;
mod std_hints;
mod switch_commands;
mod term_histories;
mod test_descriptions;
mod testbed;
mod tests_readme;
mod unanswered_calls;
mod unstripped_macros;
mod user_files;
mod warnings_and_strictness;
mod what_if_lines;
mod without_commands;
mod workspace_update;

use std::path::Path;

/// Returns the root folder of the repository.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).expect("this package is three folders below it")
}

/// Reads the file at `path`, which is relative to the root folder.
fn project_file(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}
