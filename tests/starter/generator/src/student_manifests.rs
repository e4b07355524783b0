//! Adapts the manifests of the packages in which a student writes code.

use std::collections::BTreeSet;
use std::path::Path;

use course_config::{Course, Part};
use toml_edit::Item;

use crate::Files;
use crate::manifest_trimming::{allow_unused_dependencies, read, write};
use crate::optional_crates::TESTS_MANIFEST;

/// Adapts the manifests of the crates for `parts`: turns off the repository's lints, enables unit tests, and adds a
/// comment that lists the allowed dependencies.
pub(crate) fn adapt(files: &mut Files, course: &Course, parts: &[&Part]) -> Result<(), String> {
    for (folder, name) in BTreeSet::from_iter(parts.iter().map(|part| (&part.package, part.package_name()))) {
        let path = Path::new(folder).join("Cargo.toml");
        set_lints(files, &path)?;
        enable_unit_tests(files, &path)?;
        list_allowed_crates(files, &path, name, &course.submission.dependencies)?;
    }
    set_lints(files, Path::new(TESTS_MANIFEST))
}

/// Removes `[lints]` if it is inherited from the workspace, and allows unused dependencies. Lints that a lab's author
/// set for the crate are kept.
fn set_lints(files: &mut Files, path: &Path) -> Result<(), String> {
    let mut manifest = read(files, path)?;
    manifest.retain(|key, table| key != "lints" || table.get("workspace").is_none());
    allow_unused_dependencies(&mut manifest).map_err(|error| format!("{}: {error}", path.display()))?;
    write(files, path, &manifest);
    Ok(())
}

/// Removes `lib.test`. The repository may run a solution's unit tests from another package, but students do not.
fn enable_unit_tests(files: &mut Files, path: &Path) -> Result<(), String> {
    let mut manifest = read(files, path)?;
    let Some(library) = manifest.get_mut("lib").and_then(Item::as_table_mut) else { return Ok(()) };
    library.remove("test");
    if library.is_empty() {
        manifest.remove("lib");
    }
    write(files, path, &manifest);
    Ok(())
}

fn list_allowed_crates(files: &mut Files, path: &Path, package: &str, allowed: &[String]) -> Result<(), String> {
    let mut manifest = read(files, path)?;
    let Some(table) = manifest.get_mut("dependencies").and_then(Item::as_table_mut) else { return Ok(()) };
    let others = Vec::from_iter(allowed.iter().map(String::as_str).filter(|name| !table.contains_key(name)));
    let comment = if others.is_empty() {
        "# The grader has no other crates.\n".to_owned()
    } else {
        format!("# You may add these crates with `cargo add -p {package} NAME`:\n# {}\n", others.join(", "))
    };
    let above = table.decor().prefix().and_then(|text| text.as_str()).unwrap_or("\n").to_owned();
    table.decor_mut().set_prefix(above + &comment);
    write(files, path, &manifest);
    Ok(())
}
