//! Suggests the Raftlab name of a lab part when the user enters its name from MIT's current course.
//!
//! MIT has renumbered its labs: Raft was Lab 2 until 2023 and has been Lab 3 since then. Each lab lists its aliases in
//! its manifest. See `raft/docs/interface.md` for a table of the names used in each year.

use course_config::{Alias, Course};

/// Explains the name of a part that this workspace lacks. The name may be that of a part that is added on request, that
/// of a part of MIT's course, or both. `parts` are the lab parts of this workspace.
pub(super) fn hint(name: &str, parts: &[&str], course: &Course) -> Option<String> {
    // MIT has used some names for different labs in different years.
    let aliases = course.labs.iter().flat_map(|lab| &lab.aliases).filter(|alias| alias.name == name);
    let at_mit = aliases.map(|alias| renamed(alias, parts, course));
    let meanings = Vec::from_iter(how_to_add(name, parts, course).into_iter().chain(at_mit));
    (!meanings.is_empty()).then(|| meanings.join("\nAt MIT, "))
}

/// Says how the workspace gets the part `name` and the other parts of its crate, if they are added on request.
fn how_to_add(name: &str, parts: &[&str], course: &Course) -> Option<String> {
    let part = course.part(name).filter(|part| part.on_request)?;
    let of_crate = course.parts.iter().filter(|other| other.package == part.package);
    let lacking = Vec::from_iter(of_crate.map(|other| &*other.name).filter(|other| !parts.contains(other))).join(",");
    Some(format!(
        "Part {name}, {}, is not in this workspace; if your course includes it, run: lab starter . --update --add \
         {lacking}",
        part.title
    ))
}

/// Says what a part of MIT's course is called in Raftlab.
fn renamed(alias: &Alias, parts: &[&str], course: &Course) -> String {
    let Alias { name, is, part: here, .. } = alias;
    let here = here.as_str();
    if parts.contains(&here) {
        format!("{name} is {is}; in Raftlab, that is part {here}: cargo lab run {here}")
    } else if let Some(advice) = how_to_add(here, parts, course) {
        format!("{name} is {is}; in Raftlab, that is part {here}.\n{advice}")
    } else {
        format!("{name} is {is}; in Raftlab, that is part {here}, which is not in this workspace")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hint_with(name: &str, parts: &[&str]) -> String {
        let course = grading::suites::course();
        hint(name, parts, course).unwrap_or_default()
    }

    #[test]
    fn a_part_of_the_course_is_found() {
        let hint = |name| hint_with(name, &["2a", "2c", "3a", "4a"]);
        assert_eq!(
            hint("3c"),
            "3c is persistence, in the course since 2024; in Raftlab, that is part 2c: cargo lab run 2c"
        );
        assert!(hint("3d").ends_with("part 2d, which is not in this workspace"));
        assert!(hint("5a").ends_with("in Raftlab, that is part 4a: cargo lab run 4a"));
        assert!(hint("5b").ends_with("lab starter . --update --add 4b,4c"));
        assert_eq!(hint("2b"), "");
    }

    #[test]
    fn a_name_with_several_meanings_gets_all_of_them() {
        let output = hint_with("4a", &["2a", "3a"]);
        let (ours, theirs) = output.split_once("\nAt MIT, 4a is the key-value service").expect(&output);
        assert!(ours.starts_with("Part 4a, moving shards,") && ours.ends_with("--update --add 4a,4b,4c"), "{output}");
        let (former, current) = theirs.split_once("\nAt MIT, 4a is the replicated state machine").expect(&output);
        assert!(former.ends_with("cargo lab run 3a"), "{output}");
        assert!(current.ends_with("--update --add rsm,vkv"), "{output}");
        for name in ["4b", "4c"] {
            assert!(hint_with(name, &["rsm", "vkv"]).ends_with("that is part vkv: cargo lab run vkv"), "{name}");
        }
    }
}
