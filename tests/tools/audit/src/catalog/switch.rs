//! Defines the run-time switch that turns on planted code, such as a habit or a bug.
//!
//! Planted code calls `crate::has_habit("NAME")`. A switch is on if the environment variable [`VARIABLE`] lists its
//! name, or if the executable is named `lab+NAME`. The second form is for callers that cannot set the environment.

use std::fs;
use std::path::Path;

use starter::Files;

/// The environment variable that lists the switches that are on, separated by commas.
pub const VARIABLE: &str = "RAFTLAB_HABITS";

/// Returns the source code of an expression that tests whether the switch `name` is on.
pub(crate) fn condition(name: &str) -> String {
    format!("crate::has_habit({name:?})")
}

/// Appends the function `has_habit` to the root of a crate. That function does not call labsim, so it adds no operation
/// to a run.
pub(crate) fn define_in(files: &mut Files, crate_root: &Path) -> Result<(), String> {
    let definition = format!(
        "
fn has_habit(name: &str) -> bool {{
    static ON: std::sync::LazyLock<Vec<String>> = std::sync::LazyLock::new(|| {{
        let program = std::env::current_exe().unwrap_or_default();
        let program = program.file_stem().and_then(|stem| stem.to_str()?.strip_prefix(\"lab+\"));
        let variable = std::env::var({VARIABLE:?}).unwrap_or_default();
        variable.split(',').chain(program).map(str::to_owned).collect()
    }});
    ON.iter().any(|own| own == name)
}}
"
    );
    let source = files.get_mut(crate_root).ok_or_else(|| format!("{} does not exist", crate_root.display()))?;
    source.extend(definition.bytes());
    Ok(())
}

/// Calls `work` with a temporary hard link to the executable `lab`. The link's file name turns on the switch `name`.
pub(super) fn with_program<T>(lab: &Path, name: &str, work: impl FnOnce(&Path) -> T) -> Result<T, String> {
    let link = lab.with_file_name(format!("lab+{name}{}", std::env::consts::EXE_SUFFIX));
    // An interrupted command may have left a link to an earlier build.
    _ = fs::remove_file(&link);
    let linked = fs::hard_link(lab, &link).or_else(|_| fs::copy(lab, &link).map(drop));
    linked.map_err(|error| format!("{}: {error}", link.display()))?;

    let result = work(&link);
    _ = fs::remove_file(&link);
    Ok(result)
}
