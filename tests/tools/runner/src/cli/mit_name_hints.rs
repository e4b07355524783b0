//! Translates the name of a lab part in MIT's current course, such as `3c`, to its name in Raftlab.
//!
//! The course has renumbered its labs: Raft was Lab 2 until 2023, and has been Lab 3 since. The
//! table of all years is in `raft/docs/interface.md`.

use course_config::Course;

/// Explains the name of a part that this workspace lacks. The name may be that of a part that is added on request, that
/// of a part of MIT's course, or both. `parts` are the lab parts of this workspace.
pub(super) fn hint(name: &str, parts: &[&str], course: &Course) -> Option<String> {
    let meanings = Vec::from_iter(how_to_add(name, parts, course).into_iter().chain(renamed(name, parts, course)));
    (!meanings.is_empty()).then(|| meanings.join("\nAt MIT, "))
}

/// Says how the workspace gets the part `name` and the other parts of its crate, if they are added on request.
fn how_to_add(name: &str, parts: &[&str], course: &Course) -> Option<String> {
    let part = course.part(name).filter(|part| part.on_request)?;
    let of_crate = course.parts.iter().filter(|other| other.package == part.package);
    let lacking = Vec::from_iter(of_crate.map(|other| &*other.name).filter(|other| !parts.contains(other))).join(",");
    Some(format!(
        "Part {name}, {}, is not in this workspace; if your course has it, add it: lab starter . --update --add {lacking}",
        part.title
    ))
}

/// Says what MIT's lab part `name` is called in Raftlab, if it is known.
fn renamed(name: &str, parts: &[&str], course: &Course) -> Option<String> {
    let (is, here) = match name {
        "3c" => ("persistence, in the course since 2024", "2c"),
        "3d" => ("log compaction, in the course since 2024", "2d"),
        "4a" => ("the key-value service without snapshots, in the course since 2024", "3a"),
        // The course of 2024 had two parts; that of later years has three, and the second is still without snapshots.
        "4b" => ("the key-value service, in the course since 2024", "3a"),
        "4c" => ("the key-value service with snapshots, in the course since 2025", "3b"),
        "5a" => ("the sharded key-value service, in the course since 2024", "4a"),
        "5b" => ("the second part of the sharded key-value service, in the course since 2024", "4b"),
        "5c" => ("the third part of the sharded key-value service, in the course since 2025", "4c"),
        _ => return None,
    };
    Some(if parts.contains(&here) {
        format!("{name} is {is}; here that is part {here}: cargo lab run {here}")
    } else if let Some(advice) = how_to_add(here, parts, course) {
        format!("{name} is {is}; that would be part {here}.\n{advice}")
    } else {
        format!("{name} is {is}; that would be part {here}, which this workspace does not have")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hint_with(name: &str, parts: &[&str]) -> String {
        let course = Course::parse(Some(include_bytes!("../../../../course.toml"))).expect("the course is valid");
        hint(name, parts, &course).unwrap_or_default()
    }

    #[test]
    fn a_part_of_the_course_is_found() {
        let hint = |name| hint_with(name, &["2a", "2c", "3a", "4a"]);
        assert_eq!(hint("3c"), "3c is persistence, in the course since 2024; here that is part 2c: cargo lab run 2c");
        assert!(hint("3d").ends_with("part 2d, which this workspace does not have"));
        assert!(hint("5a").ends_with("here that is part 4a: cargo lab run 4a"));
        assert!(hint("5b").ends_with("lab starter . --update --add 4b,4c"));
        assert_eq!(hint("2b"), "");
    }

    #[test]
    fn a_name_with_two_meanings_gets_both() {
        let said = hint_with("4a", &["2a", "3a"]);
        let (ours, theirs) = said.split_once("\nAt MIT, 4a is the key-value service").expect(&said);
        assert!(ours.starts_with("Part 4a, moving shards,") && ours.ends_with("--update --add 4a,4b,4c"), "{said}");
        assert!(theirs.ends_with("cargo lab run 3a"), "{said}");
    }
}
