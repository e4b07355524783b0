//! Repeats one run, and writes down what its probes report. The package `lines` builds this program from a copy of the
//! student's code, and starts it with two paths: the plan to read, and the file to write.
//!
//! This is a program of its own, so that building it does not replace `lab`.

mod executions;
mod listener;
#[path = "../../lines/src/protocol.rs"]
mod protocol;
mod value_text;

use std::error::Error;
use std::fs;

use tests as _; // Links the student's code and the labs' tests.

use self::protocol::Plan;

fn main() {
    let result = repeat().inspect_err(|error| eprintln!("{error}"));
    // The run may have left a thread behind that would block an ordinary exit.
    labsim::exit(result.is_err().into())
}

fn repeat() -> Result<(), Box<dyn Error>> {
    let [plan, output] = &Vec::from_iter(std::env::args_os().skip(1))[..] else {
        return Err("this program is internal; run `cargo lab why RUN --lines` instead".into());
    };
    let plan: Plan = serde_json::from_slice(&fs::read(plan)?)?;
    // A panic in a value's `Debug` code is caught. Its message would count as the run's own output.
    std::panic::set_hook(Box::new(|_| {}));
    listener::install(plan.wanted, plan.detail);
    let identity = runner::cli::repeat_with_probes(plan.run, plan.prints)?;
    Ok(fs::write(output, serde_json::to_vec(&listener::finish(identity))?)?)
}
