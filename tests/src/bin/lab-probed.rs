//! Repeats one run of a copy of the student's code, and writes down what its probes report.

use std::process::ExitCode;

use tests as _; // Links the student's code and the labs' tests.

fn main() -> ExitCode {
    probed::serve(None, |run| runner::cli::repeat_with_probes(run, None));
    runner::cli::finish(Err("this program is internal; run `cargo lab why RUN --lines` instead".to_owned()))
}
