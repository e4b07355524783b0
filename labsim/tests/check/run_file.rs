//! Tests writing and reading run files. A run file stores a shrunk failing run so that it can be replayed.

use std::time::Duration;

use labsim::decision::{Decision, Kept, Kind, Name};
use labsim::shrink::RunFile;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::assert_says;

/// A version 1 run file, which every later release must be able to read.
const VERSION_1: &str = "labsim run, version 1
test: adversary_2b --only 3
seed: 17
variant: 4
hash: 00000000000000ff
breaks: StaleReply at 1.088s: it is wrong
passes without: fault 4a0 1
difference: the runs part
all: delay late-start
decisions: 1
   0.284575  S1 crashes [é]: now  [fault 4a0 1]
#  0.300000    S1 starts again
";

#[test]
fn version_1_is_read_as_any_editor_saves_it() {
    let expected: RunFile = VERSION_1.parse().unwrap();
    let name = Name(Kind::Fault, 0x4a0, 1);
    assert_eq!(
        expected.kept,
        Kept { kinds: [Kind::Delay, Kind::LateStart].into(), names: [name].into(), variant: 4, omitted: None }
    );
    assert_eq!(
        (
            expected.seed,
            expected.neighbour_of(255, &expected.story).unwrap().name,
            expected.neighbour_of(0, &expected.story)
        ),
        (17, name, None)
    );
    let file = tempfile::NamedTempFile::new().unwrap();
    for (mark, end) in [("", "\n"), ("\u{feff}", " \r\n"), ("# mine\r", "\r")] {
        let text = mark.to_owned() + &VERSION_1.replace('\n', end);
        let marked = format!("\u{feff}{}", text.trim_start_matches('\u{feff}'));
        let wide = |bytes: fn(u16) -> [u8; 2]| Vec::from_iter(marked.encode_utf16().flat_map(bytes));
        for bytes in [text.clone().into_bytes(), wide(u16::to_le_bytes), wide(u16::to_be_bytes)] {
            std::fs::write(&file, bytes).unwrap();
            assert!(RunFile::is_at(file.path()));
            assert_eq!(RunFile::read(file.path()).as_ref(), Ok(&expected));
        }
    }
}

#[test]
fn an_error_names_its_line() {
    for (right, wrong, error) in [
        ("version 1", "version 2", "line 1: the file has format version 2"),
        ("labsim", "{", "line 1: not a saved run"),
        ("17", "-1", "line 3: `seed:` needs a non-negative integer"),
        ("seed: 17", "", "`seed: ..` line is missing"),
        ("variant", "seed", "line 4: `seed:` appears twice"),
        ("[fault", "[falt", "line 11: unknown decision kind; expected one of: scenario, "),
        (" 1]", "", "line 11: expected a field"),
    ] {
        assert_says(VERSION_1.replace(right, wrong).parse::<RunFile>().unwrap_err(), error);
    }
}

#[test]
fn a_story_that_is_no_longer_true_is_noticed() {
    let file: RunFile = VERSION_1.parse().unwrap();
    let later = Decision { at: Duration::from_secs(1), ..file.story[0].clone() };
    assert_says(file.first_mismatch(&[]).unwrap(), "no longer happens");
    assert_says(
        file.first_mismatch(&[Decision { text: "S2 crashes".into(), ..later.clone() }]).unwrap(),
        "has become \"S2",
    );
    assert_eq!(file.first_mismatch(&[later]), None);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_run_is_read_as_it_was_written(
        [seed, hash, variant, owner, index]: [u64; 5], kind in 0..12_usize, micros in 0..1_u64 << 46, text in "[a-z#:\\[\\] é]{0,12}"
    ) {
        let (name, text) = (Name(Kind::all().nth(kind).unwrap(), owner, index), text.trim().to_owned());
        let story = vec![Decision { name, at: Duration::from_micros(micros), text: text.clone() }];
        let kept = Kept { kinds: Kind::all().take(kind).collect(), names: [name].into(), variant, omitted: None };
        let file = RunFile { test: text.clone(), breaks: text, seed, hash, kept, story, neighbour: Some(name), ..RunFile::default() };
        let commented = RunFile { comments: vec![(Duration::ZERO, "one\nseed: 3".to_owned())], ..file.clone() };
        prop_assert_eq!(commented.to_string().parse(), Ok(file));
    }

    #[test]
    fn a_damaged_file_is_read_or_rejected(at in 0..VERSION_1.len(), gone in 0..9_usize, new in "(?s).{0,4}") {
        let text = String::from_iter(VERSION_1.chars().take(at).chain(new.chars()).chain(VERSION_1.chars().skip(at + gone)));
        match text.parse::<RunFile>() {
            Ok(file) => prop_assert_eq!(file.to_string().parse::<RunFile>().unwrap().kept, file.kept),
            Err(error) => prop_assert!(error.contains("line"), "{error}"),
        }
    }
}
