//! The `lab` command of a sample course, whose tests are in this folder. The tests in `mod.rs` run it.

mod erased_disk_example;
mod failing_examples;
mod output_examples;
mod primary_backup_example;
mod rare_failure_example;
mod ticket_server_example;
mod two_groups_example;

use tests::suites::Registry;

fn main() -> std::process::ExitCode {
    if std::env::var_os(rare_failure_example::PANICKING_SEED).is_some() {
        let test = &rare_failure_example::TEST;
        return tests::cli::main_with(&Registry { parts: &[rare_failure_example::TEST.part], tests: vec![test] });
    }
    let mut tests = vec![
        &ticket_server_example::TEST,
        &failing_examples::UNSYNCED_TICKETS,
        &primary_backup_example::LOST_COPY,
        &two_groups_example::TEST,
        &failing_examples::LOST_DISK,
        &erased_disk_example::ERASED_DISK,
        &erased_disk_example::ERASED_AND_IDLE,
        &erased_disk_example::ERASED_AND_PANICS,
        &erased_disk_example::UNIMPLEMENTED,
        &erased_disk_example::HARMLESS_PART,
        &erased_disk_example::HARMFUL_PART,
    ];
    tests.extend(&output_examples::TESTS);
    tests::cli::main_with(&Registry {
        parts: &[
            ticket_server_example::TEST.part,
            erased_disk_example::HARMLESS_PART.part,
            erased_disk_example::HARMFUL_PART.part,
            two_groups_example::TEST.part,
            erased_disk_example::UNIMPLEMENTED.part,
        ],
        tests,
    })
}
