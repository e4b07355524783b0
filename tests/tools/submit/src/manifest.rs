//! Compares the `Cargo.toml` of a student's crate with the manifest that the grader uses in its place.

use toml_edit::Item;

use crate::workspace::Workspace;

/// The path suffix of the build script that every starter crate uses. The script only lists the crate's sources.
const GIVEN_BUILD_SCRIPT: &str = "../tests/build/main.rs";

/// The settings with which the grader would compile a student's crate.
pub(crate) struct Manifest<'a> {
    pub(crate) folder: &'a str,
    pub(crate) edition: String,
    /// The names of the crate's dependencies that the grader also provides.
    pub(crate) dependencies: Vec<String>,
    /// The folders of the dependencies that are inside the workspace.
    pub(crate) libraries: Vec<String>,
}

impl<'a> Manifest<'a> {
    /// Reads the manifest of the crate in `folder`, and appends an error for each setting the grader does not support.
    pub(crate) fn read(workspace: &Workspace, folder: &'a str, errors: &mut Vec<String>) -> Result<Self, String> {
        let path = format!("{folder}/Cargo.toml");
        let (root, own) = (workspace.toml("Cargo.toml")?, workspace.toml(&path)?);
        let shared = |keys: &[&str]| keys.iter().try_fold(root.get("workspace")?, |item, key| item.get(key));
        let edition = shared(&["package", "edition"]).and_then(Item::as_str);
        let edition = edition.ok_or("Cargo.toml has no `edition` in [workspace.package]; restore it with git")?;
        let mut manifest =
            Self { folder, edition: edition.to_owned(), dependencies: Vec::new(), libraries: Vec::new() };

        let script = match own.get("package").and_then(|package| package.get("build")) {
            Some(build) if build.as_bool() != Some(true) => {
                build.as_str().filter(|file| !file.ends_with(GIVEN_BUILD_SCRIPT))
            }
            _ => workspace.root.join(folder).join("build.rs").exists().then_some("build.rs"),
        };
        errors.extend(script.map(|script| {
            format!(
                "{folder}/{script} is a build script, which the grader will not run; put its output in {folder}/src \
                 and use git to restore the `build` setting in {path}"
            )
        }));

        let targets = own.get("target").and_then(Item::as_table_like).into_iter().flat_map(|targets| targets.iter());
        let tables = targets.map(|(_, target)| target).chain([own.as_item()]);
        let tables = tables.filter_map(|table| table.get("dependencies")?.as_table_like());
        let unavailable = workspace.course.submission.unavailable_dependencies(&workspace.root, folder);
        for (name, entry) in tables.flat_map(|table| table.iter()) {
            if let Some((_, error)) = unavailable.iter().find(|(missing, _)| missing == name) {
                errors.push(error.clone());
                continue;
            }
            let common = shared(&["dependencies", name]);
            manifest.dependencies.push(name.to_owned());
            // A lab may provide a crate inside the student's crate folder. The workspace's manifest does not list it.
            if let Some(inner) = entry.get("path").and_then(Item::as_str).filter(|_| common.is_none()) {
                let library = format!("{folder}/{inner}");
                if !workspace.was_given_key(&format!("{library}/Cargo.toml"), "package.name") {
                    errors.push(format!(
                        "{path}: the grader does not have a crate in {library}; use git to restore the `{name}` \
                         dependency"
                    ));
                }
                manifest.libraries.push(library);
                continue;
            }
            if !is_same(entry, common) {
                errors.push(format!(
                    "{path}: the grader uses the workspace's version and features for `{name}`; replace your entry \
                     with `{name}.workspace = true`"
                ));
            }
            manifest.libraries.extend(common.and_then(|common| common.get("path")?.as_str()).map(str::to_owned));
        }
        Ok(manifest)
    }
}

/// Returns true if a crate's dependency `entry` is compatible with the workspace's entry `common` and adds no features.
fn is_same(entry: &Item, common: Option<&Item>) -> bool {
    fn features(entry: &Item) -> Vec<&str> {
        entry.get("features").and_then(Item::as_array).into_iter().flatten().filter_map(|name| name.as_str()).collect()
    }
    /// Returns the numbers that compatible versions share, such as 1 for 1.4, and 0.4 for 0.4.29.
    fn series(entry: &Item) -> Option<Vec<&str>> {
        let version = entry.as_str().or_else(|| entry.get("version")?.as_str())?.trim_start_matches('^');
        Some(version.split('.').take(if version.starts_with("0.") { 2 } else { 1 }).collect())
    }
    let Some(common) = common else { return false };
    let is_inherited = entry.get("workspace").and_then(Item::as_bool) == Some(true);
    let is_same_release = || match (entry.get("path"), common.get("path")) {
        (None, None) => {
            series(entry) == series(common) && ["git", "package"].iter().all(|key| entry.get(key).is_none())
        }
        (own, common) => own.is_some() && common.is_some(),
    };
    (is_inherited || is_same_release()) && features(entry).iter().all(|feature| features(common).contains(feature))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dependency_may_be_written_in_any_way_that_asks_for_no_more() {
        for (entry, is_accepted) in [
            ("{ workspace = true }", true),
            ("'0.4'", true),
            ("{ version = '^0.4.1', features = ['std'] }", true),
            ("'0.3'", false),
            ("{ workspace = true, features = ['kv'] }", false),
            ("{ version = '0.4', package = 'other' }", false),
            ("{ path = '../mine' }", false),
        ] {
            let text = format!("own = {entry}\ncommon = {{ version = '0.4.29', features = ['std'] }}");
            let both: toml_edit::DocumentMut = text.parse().expect("it is TOML");
            assert_eq!(is_same(&both["own"], both.get("common")), is_accepted, "{entry}");
        }
    }
}
