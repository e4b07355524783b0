//! Property tests that run the parsers on randomly generated names and files.

use std::path::Component;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};

use super::super::names::{self, EntryPath};
use super::super::{Account, gradescope, key, platform};
use super::*;

fn config() -> Config {
    Config { cases: 128, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn keys_are_safe_and_tell_names_apart(name in "\\PC{0,100}|[aA .-]{0,3}|con|lpt1", other in "[aA .-]{0,3}") {
        for key in [key::of_name(&name), key::of_number(&name, "12345678901234567890")] {
            prop_assert!(key.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-')), "{}", key);
            prop_assert!((1..=80).contains(&key.len()) && !key.starts_with('-') && key != "con" && key != "lpt1");
        }
        prop_assert_eq!(key::of_name(&name) == key::of_name(&other), name == other);
    }

    #[test]
    fn the_name_of_a_file_cannot_change_its_owner(
        student in "[a-zë]{1,8}(_[a-z]{1,3})?",
        is_late: bool,
        id in "[0-9]{1,9}",
        original in "(_|[0-9]{1,2}|LATE|anon|text.html|_assignsubmission_|é){1,8}",
    ) {
        let late = if is_late { "LATE_" } else { "" };
        let identity = platform::canvas(&format!("{student}_{late}{id}_5_{original}")).unwrap().identity;
        prop_assert_eq!((&identity.name, identity.is_late), (&student, Some(is_late)));
        prop_assert_eq!(identity.account, Account::Canvas { id: Some(id.clone()) });
        let identity = platform::moodle(&format!("{student}_{id}_assignsubmission_file_{original}")).unwrap();
        prop_assert_eq!((identity.name, identity.account), (student, Account::Moodle { participant: id }));
        _ = (platform::canvas(&original), platform::moodle(&original), names::stem(&original));
    }

    #[test]
    fn a_path_that_does_not_escape_stays_below_its_folder(path in "(/|\\\\|\\.|\\.\\.|a|C:){0,6}") {
        let parsed = EntryPath::parse(&path);
        let unix = PathBuf::from(path.replace('\\', "/"));
        let stays = unix.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        prop_assert_eq!(parsed.escapes, !stays || unix.to_str().unwrap().starts_with("C:/"));
        prop_assert!(parsed.names.iter().all(|name| !name.is_empty() && name != "." && !name.contains(['/', '\\'])));
    }

    #[test]
    fn any_name_is_shown_as_one_short_line(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        for name in [names::decoded(&bytes), names::decoded_from_zip(&bytes)] {
            let shown = names::shown(&[name]);
            prop_assert!(!shown.contains(char::is_control) && shown.chars().count() < 170);
        }
    }

    #[test]
    fn an_archive_with_a_wrong_byte_has_the_right_text_or_none(is_zip: bool, at: prop::sample::Index, byte: u8) {
        let text = Vec::from_iter(0..=u8::MAX);
        let mut archive = if is_zip { stored(&[(LIB, &text)]) } else { gzip(&tar(&[(LIB, &text)])) };
        *at.get_mut(&mut archive) = byte;
        if let Ok(contents) = read(&archive) {
            prop_assert_eq!(Vec::from_iter(contents.files.into_values()), [text]);
        }
    }
}

proptest! {
    // Few inputs make the parser read ahead before it fails.
    #![proptest_config(Config { cases: 1024, ..config() })]

    #[test]
    fn the_results_of_one_student_cannot_hide_the_next_student(results in "[\\[{'\"|]?[ -~é\\x00\\t]{0,12}(\n {4,6}[ -~]{0,8}){0,3}") {
        let record = |number| format!("submission_{number}:\n  :submitters:\n  - :name: N{number}\n  :results: {results}\n");
        let teams = gradescope::teams([record(1), record(2), record(3)].concat().as_bytes()).unwrap();
        prop_assert_eq!(Vec::from_iter(teams.values().flat_map(|team| &team.submitters).map(|member| member.name.as_str())), ["N1", "N2", "N3"]);
    }
}
