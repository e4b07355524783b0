//! Decides which lab tests a `cargo test` command selects, and which package's test program runs them.

use course_config::Course;

/// The package that has the lab tests.
pub(crate) const LABS: &str = "labs";
/// The options of Rust's test programs that take the next word as their value.
const WITH_VALUE: [&str; 7] = ["--color", "--format", "--logfile", "--shuffle-seed", "--skip", "--test-threads", "-Z"];

/// The command line of a test program, split into test name filters and options.
#[derive(Default)]
pub(crate) struct Request {
    filters: Vec<String>,
    options: Vec<String>,
}

impl Request {
    pub(crate) fn parse(mut words: impl Iterator<Item = String>) -> Self {
        let mut request = Self::default();
        while let Some(word) = words.next() {
            match word.as_str() {
                "--" => request.filters.extend(&mut words),
                option if WITH_VALUE.contains(&option) => {
                    request.options.extend([word].into_iter().chain(words.next()))
                }
                option if option.starts_with('-') => request.options.push(word),
                _ => request.filters.push(word),
            }
        }
        request
    }

    /// Returns the test arguments (filters and options) with which `package` must run the lab tests, or `None` if it
    /// has none to run. `selected` lists all packages that cargo is testing, which share the lab tests so that each
    /// runs only once.
    ///
    /// # Errors
    ///
    /// If a filter is meant for lab tests, and there are none for it.
    pub(crate) fn forwarded(
        &self,
        package: &str,
        selected: &[&str],
        course: &Course,
        tests: &[&str],
    ) -> Result<Option<Vec<String>>, String> {
        if package != LABS && selected.contains(&LABS) {
            return Ok(None);
        }
        let is_exact = self.options.iter().any(|option| option == "--exact");
        let matches = |filter: &str, test: &str| if is_exact { test == filter } else { test.contains(filter) };
        let finds = |filter: &str, tests: &[&str]| tests.iter().any(|test| matches(filter, test));
        let mut filters: Vec<String> = self.filters.iter().map(|filter| filter.to_lowercase()).collect();

        // In another package, a longer filter may be meant for a unit test.
        let is_for_labs = |filter: &str| part_of(filter).is_some_and(|part| part == filter || selected == [LABS]);
        if let Some(filter) = filters.iter().find(|filter| is_for_labs(filter) && !finds(filter, tests)) {
            let mut parts: Vec<&str> = tests.iter().filter_map(|test| part_of(test)).collect();
            parts.sort_unstable();
            parts.dedup();
            let parts = parts.join(", ");
            return Err(format!(
                "no lab test matches `{filter}`. The parts are {parts}; `cargo lab list` shows their tests"
            ));
        }

        if package == LABS {
            // Cargo itself runs the tests of filters in lower case.
            filters.retain(|filter| !self.filters.contains(filter) && finds(filter, tests));
            return Ok((!filters.is_empty()).then(|| [self.options.clone(), filters].concat()));
        }
        // A crate runs the tests of its own parts. It runs those of a crate that cargo is not testing only if a filter
        // finds nothing else.
        let tests_of = |is_meant: &dyn Fn(&str) -> bool| -> Vec<&str> {
            let part = |test| course.part(part_of(test)?);
            tests.iter().copied().filter(|test| part(test).is_some_and(|part| is_meant(part.package_name()))).collect()
        };
        let (own, others) = (tests_of(&|owner| owner == package), tests_of(&|owner| !selected.contains(&owner)));
        let needs_others = |filter: &str| finds(filter, &others) && !finds(filter, &own);
        filters.retain(|filter| finds(filter, &own) || needs_others(filter));
        let mut arguments = self.options.clone();
        if !filters.iter().any(|filter| needs_others(filter)) {
            let foreign = course.parts.iter().filter(|part| part.package_name() != package);
            arguments.extend(foreign.flat_map(|part| ["--skip".to_owned(), format!("_{}", part.name)]));
        }
        let has_tests = if self.filters.is_empty() { !own.is_empty() } else { !filters.is_empty() };
        Ok(has_tests.then(|| [arguments, filters].concat()))
    }
}

/// Returns the lab part, such as `2a`, with which a name ends, if it ends with a digit and a letter.
fn part_of(name: &str) -> Option<&str> {
    let end = name.get(name.len().checked_sub(2)?..)?;
    matches!(end.as_bytes(), [b'0'..=b'9', b'a'..=b'z']).then_some(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TESTS: [&str; 5] = ["election_2a", "snapshot_2d", "every_lab_test_is_here", "basic_3a", "snapshot_3b"];

    /// Simulates `cargo test` with the arguments `words` on the packages `selected`. Returns the arguments with which
    /// each of these packages would run the lab tests.
    fn forwarded(selected: &[&str], words: &str) -> Result<Vec<String>, String> {
        let request = Request::parse(words.split_whitespace().map(str::to_owned));
        let mut course = Course::default();
        course.parts.retain(|part| TESTS.iter().any(|test| test.ends_with(&part.name)));
        let each =
            selected.iter().filter_map(|package| request.forwarded(package, selected, &course, &TESTS).transpose());
        each.map(|arguments| Ok(arguments?.join(" "))).collect()
    }

    #[test]
    fn each_test_that_is_asked_for_runs_once() {
        let rows: [(&[&str], &str, &[&str]); 17] = [
            (&[LABS], "", &[]),
            (&[LABS], "2a", &[]),
            (&[LABS], "2A", &["2a"]),
            (&[LABS], "2a 3B --test-threads 1", &["--test-threads 1 3b"]),
            (&[LABS], "election_2a --exact", &[]),
            (&[LABS, "raft", "kvraft"], "", &[]),
            (&[LABS, "raft", "kvraft"], "3A", &["3a"]),
            (&[LABS, "raft", "kvraft"], "a_unit_test_2a", &[]),
            (&["raft"], "", &["--skip _3a --skip _3b"]),
            (&["raft"], "2A", &["--skip _3a --skip _3b 2a"]),
            (&["raft"], "snapshot", &["--skip _3a --skip _3b snapshot"]),
            (&["raft"], "3a", &["3a"]),
            (&["raft"], "a_unit_test_2a", &[]),
            (&["kvraft"], "2a", &["2a"]),
            (&["kvraft"], "--list --format terse", &["--list --format terse --skip _2a --skip _2d"]),
            (&["raft", "kvraft"], "3a", &["--skip _2a --skip _2d 3a"]),
            (&["raft", "kvraft"], "--exact -- election_2a", &["--exact --skip _3a --skip _3b election_2a"]),
        ];
        for (selected, words, expected) in rows {
            assert_eq!(forwarded(selected, words).expect("it finds tests"), expected, "{selected:?}: {words}");
        }
    }

    #[test]
    fn a_part_that_is_not_there_is_an_error() {
        for (package, words) in [(LABS, "3c"), ("raft", "2a 4A"), ("kvraft", "2b"), (LABS, "TestElection2A")] {
            let error = forwarded(&[package], words).expect_err(words);
            assert!(error.contains("The parts are 2a, 2d, 3a, 3b;"), "{error}");
        }
    }
}
