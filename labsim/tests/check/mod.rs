//! Tests `labsim::check` and `std_like`, which are used to test programs written for OS threads.

mod failure_output;
mod leniency_rules;
mod run_file;
mod schedulers;
mod shrink;
#[cfg(target_os = "linux")]
mod statics;
mod std_api;
mod variations;

use labsim::{Check, Config, Failure};

/// Runs `body` under up to 200 seeds, with the configuration adjusted by `change`, and returns the first failure.
/// Panics if no seed fails.
#[track_caller]
fn first_failure(change: fn(&mut Config), body: fn()) -> Failure {
    Check::new().seeds(0..200).config(change).find(body).expect("some seed fails").result.expect_err("it is red")
}

#[track_caller]
fn assert_passes(change: fn(&mut Config), body: fn()) {
    if let Some(failed) = Check::new().seeds(0..200).config(change).find(body) {
        panic!("seed {}: {:?}", failed.seed, failed.result);
    }
}

fn usual(_: &mut Config) {}

#[track_caller]
fn assert_says(text: impl ToString, part: &str) {
    let text = text.to_string();
    assert!(text.contains(part), "nothing of `{part}` in: {text}");
}
