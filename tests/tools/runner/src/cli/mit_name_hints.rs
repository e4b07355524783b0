//! Suggests the Raftlab name of a part or a test when the user enters its name from MIT's current course.

use course_config::Course;

/// Returns a hint for a `name` that matches no test in a workspace with these `parts`.
pub(super) fn hint(name: &str, parts: &[&str], course: &Course) -> Option<String> {
    course.name_hint(&super::workspace().unwrap_or_default(), name, parts, "cargo lab run")
}

#[cfg(test)]
mod tests {
    use grading::suites::course;

    use super::*;

    /// The parts in the starter that the README creates for MIT's course.
    const MIT_STARTER: &[&str] = &["mr", "1a", "1b", "2a", "2b", "2c", "2d", "rsm", "vkv"];

    #[track_caller]
    fn assert_hint_ends(name: &str, parts: &[&str], ending: &str) {
        let output = hint(name, parts, course()).unwrap_or_default();
        assert!(output.ends_with(ending), "{name}: {output}");
    }

    #[test]
    fn mit_part_names_lead_to_their_counterparts() {
        for (name, part) in [("3a", "2a"), ("3B", "2b"), ("3c", "2c"), ("3d", "2d"), ("4b", "vkv"), ("4c", "vkv")] {
            let output = hint(name, MIT_STARTER, course()).unwrap();
            let first_line = output.lines().next().unwrap();
            assert!(first_line.ends_with(&format!("that is part {part}: cargo lab run {part}")), "{output}");
        }
    }

    #[test]
    fn mit_test_names_lead_to_their_counterparts() {
        for (name, test) in [
            ("TestWc", "word_count_mr"),
            ("TestReliableNested", "two_locks_1b"),
            ("TestFigure83C", "figure8_2c"),
            ("TestBasic4A", "basic_rsm"),
            ("Snapshot4C", "snapshot_rsm"),
            ("testspeed4c", "snapshot_speed_vkv"),
        ] {
            assert_hint_ends(name, MIT_STARTER, &format!("cargo lab run {test}"));
        }
        for name in ["", "Test", "TestBasic9Z", "2a"] {
            assert_eq!(hint(name, MIT_STARTER, course()), None, "{name}");
        }
    }

    #[test]
    fn every_counterpart_exists() {
        let table = include_str!("../../../../suites/mit-tests.txt");
        for line in table.lines().filter(|line| line.starts_with("Test")) {
            let (_, test) = line.split_once(" = ").unwrap();
            assert!(course().parts.iter().any(|part| part.tests.contains_key(test)), "{line}");
        }
    }

    #[test]
    fn a_missing_part_is_added_with_its_prerequisites() {
        assert_hint_ends("TestJoinLeave5B", MIT_STARTER, "lab starter . --update --add 4a,4b");
        assert_hint_ends("3d", &["2a", "2b"], "--add 2c,2d");
        assert_hint_ends("TestBasic4B", &["2a", "2b"], "--add 2c,2d,rsm,vkv");
        assert_hint_ends("basic_rsm", &["mr"], "--add rsm");
    }

    #[test]
    fn a_name_with_several_meanings_gets_all_of_them() {
        let output = hint("4a", &["3a"], course()).unwrap();
        let (former, others) = output.split_once("\nPart 4a, moving shards,").expect(&output);
        let (ours, current) = others.split_once("\nAt MIT, 4a is the replicated state machine").expect(&output);
        assert!(ours.ends_with("--update --add 4a"), "{output}");
        assert!(former.ends_with("cargo lab run 3a"), "{output}");
        assert!(current.ends_with("--update --add rsm"), "{output}");
    }
}
