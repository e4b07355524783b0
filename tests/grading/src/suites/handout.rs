//! Which demands hold in a workspace: those of the handout that its student was given.
//!
//! A new demand would take points from a program that was right when it was written. So the workspace's `Cargo.toml`
//! names its handout, and demands that are newer cost nothing there:
//!
//! ```toml
//! [workspace.metadata.raftlab]
//! handout = 3
//! ```
//!
//! | handout | what costs points besides failed runs |
//! |---|---|
//! | 1, or none | nothing |
//! | 2 | thrift: each figure above the usual one costs a tenth of its test |
//! | 3 | warnings, thrift among them, and safety violations, by the weights in `tests/course.toml` |
//!
//! `report` counts the points.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::LazyLock;

use toml_edit::{DocumentMut, Item};

/// The settings of the course, from the root of a workspace.
const COURSE_FILE: &str = "tests/course.toml";

/// What costs points besides failed runs.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub enum Scoring {
    /// Nothing does: handout 1.
    FailuresOnly,
    /// Each figure above the usual one costs a tenth of its test: handout 2.
    Thrift,
    /// Warnings and safety violations do: handout 3.
    ByHarm(Weights),
}

/// What findings cost, in per cent of the points of a part.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Weights {
    /// The cost of the warnings of one rule.
    pub warning_percent: f64,
    /// The most that all warnings cost together.
    pub warnings_max_percent: f64,
    /// The most that a part with a safety violation earns.
    pub safety_cap_percent: f64,
}

/// The weights of a workspace whose `tests/course.toml` is missing, or does not name them.
impl Default for Weights {
    fn default() -> Self {
        Self { warning_percent: 2.0, warnings_max_percent: 10.0, safety_cap_percent: 50.0 }
    }
}

impl Scoring {
    /// The scoring of the workspace around the working folder.
    ///
    /// # Errors
    ///
    /// If its handout is no number, or its `tests/course.toml` is needed and damaged. The text names the file and the mistake.
    pub fn of_workspace() -> Result<Self, String> {
        let here = std::env::current_dir().unwrap_or_default();
        let handout_of = |folder: &Path| handout_in(&fs::read_to_string(folder.join("Cargo.toml")).ok()?);
        // A starter may lie inside another workspace, whose handout is not its own.
        match here.ancestors().find_map(|folder| Some((handout_of(folder)?, folder))) {
            Some((Err(error), root)) => Err(format!("{}: {error}", root.join("Cargo.toml").display())),
            Some((Ok(3..), root)) => Weights::read(&root.join(COURSE_FILE)).map(Self::ByHarm),
            Some((Ok(2), _)) => Ok(Self::Thrift),
            _ => Ok(Self::FailuresOnly),
        }
    }
}

impl Weights {
    fn read(path: &Path) -> Result<Self, String> {
        let weights = match fs::read_to_string(path) {
            Ok(text) => Self::parse(&text),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(error.to_string()),
        };
        weights.map_err(|error| format!("{}: {}", path.display(), error.trim_end()))
    }

    fn parse(text: &str) -> Result<Self, String> {
        let course = text.parse::<DocumentMut>().map_err(|error| error.to_string())?;
        let mut weights = Self::default();
        let points = course.get("points").and_then(Item::as_table_like).ok_or("the table `[points]` is missing")?;
        for (key, value) in points.iter() {
            let weight = match key {
                "warning_percent" => &mut weights.warning_percent,
                "warnings_max_percent" => &mut weights.warnings_max_percent,
                "safety_cap_percent" => &mut weights.safety_cap_percent,
                _ => {
                    return Err(format!(
                        "`[points]` has no key `{key}`; it has warning_percent, warnings_max_percent and safety_cap_percent"
                    ));
                }
            };
            let number = value.as_float().or(value.as_integer().map(|number| number as f64));
            let percent = number.filter(|number| (0.0..=100.0).contains(number));
            *weight = percent.ok_or_else(|| format!("`{key}` has to be a number from 0 to 100"))?;
        }
        Ok(weights)
    }
}

/// True if waste costs points in the workspace around the working folder.
pub fn demands_thrift() -> bool {
    Scoring::of_workspace() != Ok(Scoring::FailuresOnly)
}

/// True if the Raft of the workspace around the working folder uses configurations, as part 2E asks for.
pub(super) fn has_begun_bonus() -> bool {
    fn uses_them(path: &Path) -> bool {
        match fs::read_dir(path) {
            Ok(entries) => entries.flatten().any(|entry| uses_them(&entry.path())),
            Err(_) if path.extension().is_none_or(|extension| extension != "rs") => false,
            Err(_) => fs::read_to_string(path)
                .is_ok_and(|text| text.contains("raft_config") && text.contains("Configuration")),
        }
    }
    static HAS_BEGUN: LazyLock<bool> = LazyLock::new(|| {
        let here = std::env::current_dir().unwrap_or_default();
        let sources = here.ancestors().map(|folder| folder.join("raft/src")).find(|sources| sources.is_dir());
        sources.is_some_and(|sources| uses_them(&sources))
    });
    *HAS_BEGUN
}

/// The number in the manifest of a workspace, or 1 if it names none. None if it is the manifest of a package.
fn handout_in(manifest: &str) -> Option<Result<i64, &'static str>> {
    let manifest = manifest.parse::<DocumentMut>().ok()?;
    let number =
        ["metadata", "raftlab", "handout"].iter().try_fold(manifest.get("workspace")?, |item, key| item.get(key));
    Some(
        number
            .map_or(Some(1), Item::as_integer)
            .ok_or("`handout` has to be a whole number without quotes: handout = 3"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weights_are_read_or_refused_with_the_reason() {
        let weights = Weights::parse("[points]\nwarning_percent = 0.5\nsafety_cap_percent = 0\n[other]\nkey = 1");
        assert_eq!(weights, Ok(Weights { warning_percent: 0.5, safety_cap_percent: 0.0, ..Weights::default() }));
        assert_eq!(Weights::read(Path::new("no/such/course.toml")), Ok(Weights::default()));
        for (text, reason) in [
            ("[points", "line 1"),
            ("[point]", "`[points]` is missing"),
            ("[points]\nwarning = 2", "has no key `warning`"),
            ("[points]\nwarning_percent = \"2\"", "from 0 to 100"),
            ("[points]\nwarning_percent = -1", "from 0 to 100"),
            ("[points]\nwarning_percent = nan", "from 0 to 100"),
        ] {
            let error = Weights::parse(text).unwrap_err();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }

    #[test]
    fn the_handout_is_read_from_the_manifest() {
        let rows = [
            ("[workspace]\nmembers = []\n\n[workspace.metadata.raftlab]\nhandout = 2\n", Some(2)),
            ("[workspace.metadata]\nraftlab = { handout = 3 }\n", Some(3)),
            ("[workspace]", Some(1)),
            ("[package]\nname = \"raft\"", None),
            ("[[", None),
        ];
        for (manifest, handout) in rows {
            assert_eq!(handout_in(manifest), handout.map(Ok), "{manifest}");
        }
        assert!(handout_in("[workspace.metadata.raftlab]\nhandout = \"3\"").unwrap().is_err());
    }
}
