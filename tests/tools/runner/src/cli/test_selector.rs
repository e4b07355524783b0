//! Selects tests from command-line arguments. Each argument can be a lab part such as `2a`, a full or partial test
//! name, a group of handout steps such as `steps` or `steps_2a`, or a scenario file.

use std::path::Path;

use super::{mit_name_hints, workspace};
use crate::run::own_test::{self, OwnTest};
use crate::run::{ScenarioFile, TestCase};
use course_config::Course;
use grading::suites::{LabTest, Registry};

/// The minimum similarity, from 0 to 1, at which a name is suggested for a mistyped word.
const ALIKE: f64 = 0.5;

/// Returns the tests that the command-line arguments `words` name. With `--only`, they must name a single test, which
/// is limited to the scenario of that number.
pub(super) fn select_cases(registry: &Registry, words: &[String], only: Option<u64>) -> Result<Vec<TestCase>, String> {
    let (paths, names): (Vec<String>, Vec<String>) =
        words.iter().cloned().partition(|word| ScenarioFile::is_named(word));
    if let Some(path) = paths.first() {
        if let Some(number) = only {
            return Err(format!(
                "--only cannot be used with {path}; add a line such as `test adversary_2b --only {number}` to the \
                 file instead"
            ));
        }
        let tests = if names.is_empty() { Vec::new() } else { select_cases(registry, &names, None)? };
        let files = paths.iter().map(|path| ScenarioFile::read(registry, path).map(TestCase::of_file));
        return tests.into_iter().map(Ok).chain(files).collect();
    }
    // Event files store a test and its scenario as one word, such as `adversary_2b --only 3`.
    if let ([word], None) = (words, only)
        && let Some(case) = TestCase::find(registry, word)
    {
        return Ok(vec![case]);
    }
    let tests = select(registry, words)?;
    let Some(number) = only else { return Ok(tests.into_iter().map(TestCase::whole).collect()) };
    match tests[..] {
        [test] => Ok(vec![TestCase::new(test, only)?]),
        _ => Err(format!("--only requires exactly one test, as in `cargo lab run adversary_2b --only {number}`")),
    }
}

/// Returns the tests that the command-line arguments `words` name, in registry order. Without arguments, returns the
/// tests that run by default. A word matches as a substring only if it is neither a lab part nor an exact name, and it
/// matches a handout step only if it matches no graded test.
fn select(registry: &Registry, words: &[String]) -> Result<Vec<&'static LabTest>, String> {
    if words.is_empty() {
        return Ok(registry.all().filter(|test| test.is_expected()).collect());
    }
    let mut wanted = Vec::new();
    // Accept comma-separated lists, as `starter --parts` does.
    for word in words.iter().flat_map(|word| word.split(',')) {
        wanted.extend(matching(registry, word)?);
    }
    Ok(registry.with_steps().filter(|test| wanted.contains(&test.name)).collect())
}

fn matching(registry: &Registry, word: &str) -> Result<Vec<&'static str>, String> {
    let lower = word.to_lowercase();
    let named = |keep: &dyn Fn(&LabTest) -> bool| -> Vec<&'static str> {
        registry.all().filter(|test| keep(test)).map(|test| test.name).collect()
    };
    let steps = |keep: &dyn Fn(&LabTest) -> bool| -> Vec<&'static str> {
        registry.steps().map(|step| &step.test).filter(|test| keep(test)).map(|test| test.name).collect()
    };
    // Some of these searches read the student's sources, so stop at the first one that finds a test.
    let searches: [&dyn Fn() -> Vec<&'static str>; _] = [
        &|| {
            steps(&|test| {
                lower == "steps" && test.is_expected() || lower.strip_prefix("steps_") == Some(test.part.name)
            })
        },
        &|| named(&|test| test.part.name == lower && test.unbegun_other_part().is_none()),
        &|| named(&|test| test.name == lower),
        &|| named(&|test| !lower.is_empty() && test.name.contains(&lower) && test.is_expected()),
        &|| named(&|test| !lower.is_empty() && test.name.contains(&lower)),
        &|| steps(&|test| !lower.is_empty() && test.name.contains(&lower)),
    ];
    let found = searches.iter().map(|search| search()).find(|found| !found.is_empty());
    found.ok_or_else(|| unknown(registry, word, &lower))
}

/// Returns "did you mean NAME? " for the name most like the mistyped `word`, or "" if none is close. Each item of
/// `names` has a spelling to compare, and the name to show.
pub(super) fn suggestion<'a>(word: &str, names: impl Iterator<Item = (String, &'a str)>) -> String {
    let likeness = |other: &str| strsim::jaro_winkler(word, other).max(strsim::normalized_levenshtein(word, other));
    let nearest = names.map(|(form, name)| (likeness(&form), name)).max_by(|a, b| a.0.total_cmp(&b.0));
    nearest.filter(|(alike, _)| *alike >= ALIKE).map_or(String::new(), |(_, name)| format!("did you mean {name}? "))
}

fn unknown(registry: &Registry, word: &str, lower: &str) -> String {
    if OwnTest::current().is_some() && own_test::may_exist(word) {
        return format!("a command can run only one of your own tests; run `{word}` separately, or use `cargo test`");
    }
    let parts: Vec<&str> = registry.parts.iter().map(|part| part.name).collect();
    let course = workspace().and_then(|root| Course::read(&root)).unwrap_or_default();
    if let Some(hint) = mit_name_hints::hint(lower, &parts, &course) {
        return format!("unknown part or test `{word}`. {hint}");
    }
    let is_of_crate =
        |name: &&str| course.part(name).is_some_and(|part| part.package_name() == lower.trim_end_matches('/'));
    let of_crate = Vec::from_iter(parts.iter().copied().filter(is_of_crate));
    if !of_crate.is_empty() {
        return format!("`{word}` is a crate; name its parts instead: cargo lab run {}", of_crate.join(" "));
    }
    // No test's name has a dot or a slash.
    if word.contains(['.', '/', '\\']) && !Path::new(word).exists() {
        return format!("{word} does not exist; check the path, or name a test that `cargo lab list` shows");
    }
    if !word.is_empty() && own_test::targets().iter().any(|target| target.has_added_test && target.may_match(word)) {
        return format!(
            "`{word}` matches one of your own tests; run `cargo test {word}`, or use the full name of its `LabTest`"
        );
    }
    let names = parts.iter().copied().chain(registry.with_steps().map(|test| test.name));
    let names = names.map(|name| (name.to_owned(), name));
    // Also compare the word with each test's name without its part suffix, such as `reelection`.
    let bare = |name: &str, part| name.trim_end_matches(part).trim_end_matches('_').to_owned();
    let bare = registry.all().map(|test| (bare(test.name, test.part.name), test.name));
    let hint = suggestion(lower, names.chain(bare));
    format!("unknown part or test `{word}`; {hint}parts are {}, and `cargo lab list` shows all tests", parts.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(words: &[&str]) -> Vec<&'static str> {
        let words: Vec<String> = words.iter().map(ToString::to_string).collect();
        select(&Registry::labs(), &words).unwrap().into_iter().map(|test| test.name).collect()
    }

    #[test]
    fn parts_names_and_substrings_select_tests() {
        assert_eq!(names(&["2a"]).len(), 5);
        assert_eq!(names(&["2A"]), names(&["2a"]));
        assert_eq!(names(&["2a,2b"]), names(&["2a", "2b"]));
        assert_eq!(names(&["initial_election_2a"]), ["initial_election_2a"]);
        // An exact name means that test, even if it is also a part of another name.
        assert_eq!(names(&["reelection_2a"]), ["reelection_2a"]);
        assert_eq!(names(&["election"]).len(), 3);
        assert_eq!(names(&["many_el", "initial", "many_el"]), ["initial_election_2a", "many_elections_2a"]);
    }

    #[test]
    fn selecting_a_scenario_requires_exactly_one_test() {
        let ask = |word: &str| select_cases(&Registry::labs(), &[word.to_owned()], Some(3));
        let name = ask("adversary_2b").unwrap()[0].to_string();
        assert_eq!(name, "adversary_2b --only 3");
        let found = select_cases(&Registry::labs(), &[name], None).unwrap()[0];
        assert_eq!((found.test.name, found.scenario, found.points()), ("adversary_2b", Some(3), 0));
        assert!(ask("2b").unwrap_err().contains("cargo lab run adversary_2b --only 3"));
        assert!(ask("reelection").unwrap_err().contains("has no scenarios"));
    }

    #[test]
    fn an_unknown_name_gets_a_suggestion() {
        let ask = |word: &str| select(&Registry::labs(), &[word.to_owned()]).unwrap_err();
        assert!(ask("inital_election_2a").contains("did you mean initial_election_2a?"));
        assert!(ask("reelecton").contains("did you mean reelection_2a?"));
        assert!(ask("2z").contains("did you mean 2"));
        assert!(ask("3C").contains("`3C`. At MIT, 3c is persistence"), "{}", ask("3C"));
        assert!(ask("TestBasic4A").contains("corresponds to basic_rsm"));
        assert!(ask("qqqqqq").contains("parts are 1a, 1b, 2a, 2b"));
        assert!(!ask("qqqqqq").contains("did you mean"));
        assert!(ask("").contains("unknown part or test"));
    }
}
