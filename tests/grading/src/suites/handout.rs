//! Which demands hold in a workspace: those of the handout that its student was given.
//!
//! A new demand would take points from a program that was right when it was written. So the workspace's `Cargo.toml`
//! names its handout, and demands that are newer are only warnings there:
//!
//! ```toml
//! [workspace.metadata.raftlab]
//! handout = 2
//! ```
//!
//! | handout | demands besides those before |
//! |---|---|
//! | 1, or none | |
//! | 2 | thrift: no figure above the usual one |
//!
//! Boundary: reads the workspace. `report` counts the points.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use toml_edit::{DocumentMut, Item};

/// The first handout that asks for thrift.
const THRIFT: i64 = 2;

/// True if a test loses points for waste in the workspace around the working folder.
pub fn demands_thrift() -> bool {
    static DEMANDS: LazyLock<bool> = LazyLock::new(|| {
        let here = std::env::current_dir().unwrap_or_default();
        let manifests = here.ancestors().filter_map(|folder| fs::read_to_string(folder.join("Cargo.toml")).ok());
        manifests.map(|text| handout_in(&text)).max().unwrap_or_default() >= THRIFT
    });
    *DEMANDS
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

/// The number in a manifest; 0 if it has none.
fn handout_in(manifest: &str) -> i64 {
    let manifest = manifest.parse::<DocumentMut>().unwrap_or_default();
    let keys = ["workspace", "metadata", "raftlab", "handout"];
    let number = keys.iter().try_fold(manifest.as_item(), |item, key| item.get(key));
    number.and_then(Item::as_integer).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_handout_is_read_from_the_manifest() {
        assert_eq!(handout_in("[workspace]\nmembers = []\n\n[workspace.metadata.raftlab]\nhandout = 2\n"), 2);
        assert_eq!(handout_in("[workspace.metadata]\nraftlab = { handout = 3 }\n"), 3);
        for other in ["", "[package]\nname = \"raft\"", "[workspace.metadata.raftlab]\nhandout = \"two\"", "[["] {
            assert_eq!(handout_in(other), 0, "{other}");
        }
    }
}
