//! Sets the `cfg` options in `tests/labs.rs` that determine which lab tests a plain `cargo test` skips.
//!
//! A test cannot mark itself as ignored at run time, and returning early would count as a pass. The decision is
//! therefore made in this script, which cargo reruns whenever one of its input files changes.

#[path = "bridge/src/left_out.rs"]
mod left_out;

use std::path::Path;

use left_out::LeftOut;

/// Reading this variable makes cargo rerun the script when another workspace uses the same target folder; see
/// `.cargo/config.toml`.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");

fn main() {
    println!("cargo::rustc-check-cfg=cfg(has_part, unwritten, written, values(any()))");
    // Use a relative path, because the workspace may be copied together with its build output.
    let left_out = LeftOut::read(Path::new("../.."));
    for part in &left_out.parts {
        println!("cargo::rustc-cfg=has_part={part:?}");
    }
    for part in &left_out.unimplemented {
        println!("cargo::rustc-cfg=unwritten={part:?}");
    }
    for part in &left_out.implemented {
        println!("cargo::rustc-cfg=written={part:?}");
    }
    for file in &left_out.inputs {
        println!("cargo::rerun-if-changed={}", file.display());
    }
}
