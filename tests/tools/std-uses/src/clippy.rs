//! Formats the table of `table.rs` as a configuration file for clippy.

use crate::table::{ESCAPES, Item};

/// The generated file, relative to the workspace root. The manifests of the other labs copy it.
pub const CLIPPY_FILE: &str = "raft/clippy.toml";

const HEADER: &str = "\
# Use labsim for anything that blocks, reads the clock or needs randomness, so that a seed always reproduces the same run.
# Generated from tests/tools/std-uses/src/table.rs by `cargo lab generate`, in the repository that contains the solutions.
";

const LISTS: [(&str, Item); 2] = [("disallowed-types", Item::Type), ("disallowed-methods", Item::Function)];

/// Returns the text of a `clippy.toml` that disallows everything that escapes the simulator.
pub fn clippy_configuration() -> String {
    let mut text = HEADER.to_owned();
    for (key, item) in LISTS {
        text += &format!("{key} = [\n");
        for escape in ESCAPES.iter().filter(|escape| escape.item == item) {
            for path in escape.paths {
                text += &format!("    {{ path = {path:?}, reason = {:?} }},\n", escape.advice);
            }
        }
        text += "]\n";
    }
    text
}
