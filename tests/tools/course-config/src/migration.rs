//! Migrates stored files as they are read: version 1 of `course.toml`, and paths to files and folders that have moved.

use crate::{Lab, Part};

/// The former and current paths of the files and folders that have moved. The first match applies.
const MOVED: &[(&str, &str)] = &[
    ("tests/course", "tests/tools/audit"),
    ("tests/course-config", "tests/tools/course-config"),
    ("tests/features", "tests/tools/features"),
    ("tests/grader", "tests/tools/grader"),
    ("tests/grading", "tests/framework/grading"),
    ("tests/guide", "tests/tools/guide"),
    ("tests/history-reader", "tests/framework/history-reader"),
    ("tests/linear/history-reader", "tests/framework/history-reader"),
    ("tests/linear", "tests/framework/linear"),
    ("tests/page", "tests/tools/page"),
    ("tests/raft-interface", "tests/framework/raft-interface"),
    ("tests/rafts", "tests/suites/raft/solutions"),
    ("tests/runner", "tests/tools/runner"),
    ("tests/scenario-file", "tests/framework/scenario-file"),
    ("tests/services/handout", "tests/suites/kv/solutions/handout"),
    ("tests/services/shards", "tests/suites/shards/solutions/handout"),
    ("tests/services/single", "tests/suites/single/solutions/handout"),
    ("tests/shard-tests", "tests/suites/shards/checks"),
    ("tests/std-uses", "tests/tools/std-uses"),
    ("tests/story", "tests/tools/story"),
    ("tests/submit", "tests/tools/submit"),
    ("tests/suites/raft/harness", "tests/framework/grading"),
    ("tests/suites/raft/interface", "tests/framework/raft-interface"),
    ("tests/suites/raft/scenario-file", "tests/framework/scenario-file"),
    ("tests/suites/raft/watchers", "tests/framework/watchers"),
    ("tests/suites/shards/adapter/src/lib.rs", "tests/src/shards_adapter.rs"),
    ("tests/suites/single/adapter/src/adapter.rs", "tests/src/single_adapter/adapter.rs"),
    ("tests/testbed", "tests/framework/testbed"),
];

/// The folders in which earlier releases stored every lab's bugs, habits and alternative solutions. They may still
/// contain an instructor's own files.
pub(crate) const FORMER_SOLUTION_FOLDERS: [&str; 4] = ["tests/bugs", "tests/habits", "tests/rafts", "tests/services"];

/// Returns the current path of a file or folder that was at `path` in an earlier release.
pub fn present_path(path: &str) -> String {
    let moved = MOVED.iter().find_map(|(former, present)| {
        let rest = path.strip_prefix(former).filter(|rest| rest.is_empty() || rest.starts_with('/'))?;
        Some(format!("{present}{rest}"))
    });
    moved.unwrap_or_else(|| path.to_owned())
}

/// Updates the package and folder names in `lab` that have changed since its manifest was written.
pub(crate) fn update_names(lab: &mut Lab) {
    // These adapters are now modules of the package `tests`.
    match (lab.folder.as_str(), lab.linked.as_str()) {
        ("tests/suites/shards", "shard-adapter") => lab.linked = "shard-tests".to_owned(),
        ("tests/suites/single", "single-adapter") => lab.linked = "single-tests".to_owned(),
        _ => {}
    }
    for copy in &mut lab.copies {
        copy.from = present_path(&copy.from);
        copy.to = present_path(&copy.to);
    }
}

/// Fills in `parts`, which come from a version 1 `course.toml` or from the defaults, using the labs' manifests.
///
/// Adds the keys that version 1 lacks, and the parts of unnumbered labs. Omitted parts of numbered labs stay omitted.
pub(crate) fn complete_parts(parts: &mut Vec<Part>, labs: &[Lab]) {
    for part in parts.iter_mut() {
        let Some(own) = labs.iter().find_map(|lab| lab.part(&part.name)) else { continue };
        part.steps.clone_from(&own.steps);
        part.test_needs.clone_from(&own.test_needs);
        part.cpu_seconds = part.cpu_seconds.or(own.cpu_seconds);
    }
    let unnumbered = labs.iter().filter(|lab| lab.number.is_none()).flat_map(|lab| &lab.parts);
    for later in crate::part::in_order_of_needs(unnumbered.cloned().collect()) {
        let has = |name: &String| parts.iter().any(|part| part.name == *name);
        if !has(&later.name) && later.needs.iter().all(has) {
            parts.push(later);
        }
    }
}
