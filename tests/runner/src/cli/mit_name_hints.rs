//! Translates the name of a lab part in MIT's current course, such as `3c`, to its name in Raftlab.
//!
//! The course has renumbered its labs: Raft was Lab 2 until 2023, and has been Lab 3 since. The
//! table of all years is in `raft/docs/interface.md`.

/// Returns a hint that tells what MIT's lab part `name` is called in Raftlab, if it is known. `parts` are the lab parts
/// of this workspace.
pub(super) fn hint(name: &str, parts: &[&str]) -> Option<String> {
    let (is, here) = match name {
        "3c" => ("persistence, in the course since 2024", "2c"),
        "3d" => ("log compaction, in the course since 2024", "2d"),
        "4a" => ("the key-value service without snapshots, in the course since 2024", "3a"),
        // The course of 2024 had two parts; that of later years has three, and the second is still without snapshots.
        "4b" => ("the key-value service, in the course since 2024", "3a"),
        "4c" => ("the key-value service with snapshots, in the course since 2025", "3b"),
        "5a" | "5b" | "5c" => {
            let is = "the sharded key-value service, in the course since 2024";
            return Some(format!("{name} is {is}, which is not one of these labs"));
        }
        _ => return None,
    };
    Some(if parts.contains(&here) {
        format!("{name} is {is}; here that is part {here}: cargo lab run {here}")
    } else {
        format!("{name} is {is}; that would be part {here}, which this workspace does not have")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::suites::Registry;

    #[test]
    fn a_part_of_the_course_is_found() {
        let hint = |name| hint(name, &["2a", "2c", "3a"]);
        let persistence = "3c is persistence, in the course since 2024; here that is part 2c: cargo lab run 2c";
        assert_eq!(hint("3c").as_deref(), Some(persistence));
        assert!(hint("3d").is_some_and(|said| said.ends_with("part 2d, which this workspace does not have")));
        assert!(hint("5b").is_some_and(|said| said.ends_with("not one of these labs")));
        assert_eq!(hint("2c"), None);
    }

    /// The hints that translate MIT's current part names, such as `3c`, never apply to a name that is a real part of
    /// this workspace.
    #[test]
    fn no_part_of_this_workspace_is_renamed() {
        assert!(Registry::labs().parts.iter().all(|part| hint(part.name, &[]).is_none()));
    }
}
