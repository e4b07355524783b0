//! Decides which lab tests a `cargo test` command selects, and which package's test program runs them.

use course_config::Course;

/// The package that has the lab tests.
pub(crate) const LABS: &str = "labs";
/// The options of Rust's test programs that take the next word as their value.
const WITH_VALUE: [&str; 7] = ["--color", "--format", "--logfile", "--shuffle-seed", "--skip", "--test-threads", "-Z"];

/// A `#[test]` of `labs.rs`.
#[derive(Clone, Copy)]
pub(crate) struct LabTest<'a> {
    pub(crate) name: &'a str,
    pub(crate) part: &'a str,
    pub(crate) wanted: Wanted,
}

/// When a lab test runs. Among the tests that a filter finds, it asks for those with the lowest value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Wanted {
    /// The test is not ignored.
    Always,
    /// The test is ignored because it belongs to an optional or bonus part that is not implemented.
    WithItsPart,
    /// The test is ignored because it needs another part that is not implemented.
    ByItself,
}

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
        lab_tests: &[LabTest<'_>],
    ) -> Result<Option<Vec<String>>, String> {
        if package != LABS && selected.contains(&LABS) {
            return Ok(None);
        }
        let tests = &Vec::from_iter(lab_tests.iter().map(|test| test.name));
        let finds = |filter: &str, tests: &[&str]| tests.iter().any(|test| self.matches(filter, test));
        let mut filters: Vec<String> = self.filters.iter().map(|filter| filter.to_lowercase()).collect();

        // In another package, a longer filter may be meant for a unit test.
        let is_for_labs =
            |filter: &str| named_part(filter, course).is_some_and(|part| part == filter || selected == [LABS]);
        if let Some(filter) = filters.iter().find(|filter| is_for_labs(filter) && !finds(filter, tests)) {
            let mut parts: Vec<&str> = lab_tests.iter().map(|test| test.part).collect();
            parts.sort_unstable();
            parts.dedup();
            let parts = parts.join(", ");
            return Err(format!(
                "no lab test matches `{filter}`. The parts are {parts}; `cargo lab list` shows their tests"
            ));
        }

        if package == LABS {
            // Cargo itself runs the tests of filters in lower case, unless they are ignored.
            let is_missed =
                |filter: &String| !self.filters.contains(filter) || self.asks_for_ignored(filter, lab_tests);
            filters.retain(|filter| is_missed(filter) && finds(filter, tests));
            return Ok((!filters.is_empty()).then(|| self.with_filters(self.options.clone(), filters, lab_tests)));
        }
        // A crate runs the tests of its own parts. It runs those of a crate that cargo is not testing only if a filter
        // finds nothing else.
        let tests_of = |is_meant: &dyn Fn(&str) -> bool| -> Vec<&str> {
            let is_its = |test: &&LabTest<'_>| course.part(test.part).is_some_and(|part| is_meant(part.package_name()));
            lab_tests.iter().filter(is_its).map(|test| test.name).collect()
        };
        let (own, others) = (tests_of(&|owner| owner == package), tests_of(&|owner| !selected.contains(&owner)));
        let needs_others = |filter: &str| finds(filter, &others) && !finds(filter, &own);
        filters.retain(|filter| finds(filter, &own) || needs_others(filter));
        let mut arguments = self.options.clone();
        if !filters.iter().any(|filter| needs_others(filter)) {
            for part in course.parts.iter().filter(|part| part.package_name() != package) {
                // The name of a part may also be a word in the name of another part's test.
                let ending = format!("_{}", part.name);
                let of_part = lab_tests.iter().filter(|test| test.part == part.name).map(|test| test.name.to_owned());
                let skipped =
                    if own.iter().any(|test| test.contains(&ending)) { of_part.collect() } else { vec![ending] };
                arguments.extend(skipped.into_iter().flat_map(|name| ["--skip".to_owned(), name]));
            }
        }
        let has_tests = if self.filters.is_empty() { !own.is_empty() } else { !filters.is_empty() };
        Ok(has_tests.then(|| self.with_filters(arguments, filters, lab_tests)))
    }

    /// True if the bridge of `labs` runs ignored tests, which cargo itself then finds too, and lists as ignored.
    pub(crate) fn is_listed_as_ignored(&self, tests: &[LabTest<'_>]) -> bool {
        self.filters.iter().any(|filter| self.asks_for_ignored(filter, tests))
    }

    fn has_option(&self, name: &str) -> bool {
        self.options.iter().any(|option| option == name)
    }

    fn matches(&self, filter: &str, test: &str) -> bool {
        if self.has_option("--exact") { test == filter } else { test.contains(filter) }
    }

    /// Returns the lowest value among the tests that a filter finds.
    fn wanted_by(&self, filter: &str, tests: &[LabTest<'_>]) -> Option<Wanted> {
        tests.iter().filter(|test| self.matches(filter, test.name)).map(|test| test.wanted).min()
    }

    /// True if the filter finds only ignored tests, and no option says what to do with ignored tests.
    fn asks_for_ignored(&self, filter: &str, tests: &[LabTest<'_>]) -> bool {
        let is_decided = ["--ignored", "--include-ignored", "--list"].iter().any(|option| self.has_option(option));
        !is_decided && self.wanted_by(filter, tests) > Some(Wanted::Always)
    }

    /// Adds the filters to the `arguments`, with the options that run exactly the ignored tests that they ask for.
    fn with_filters(&self, mut arguments: Vec<String>, filters: Vec<String>, tests: &[LabTest<'_>]) -> Vec<String> {
        if filters.iter().any(|filter| self.asks_for_ignored(filter, tests)) {
            arguments.push("--include-ignored".to_owned());
            for test in tests {
                let finders = filters.iter().filter(|filter| self.matches(filter, test.name));
                let most = finders.filter_map(|filter| self.wanted_by(filter, tests)).max();
                if most.is_some_and(|most| most < test.wanted) {
                    arguments.extend(["--skip".to_owned(), test.name.to_owned()]);
                }
            }
        }
        [arguments, filters].concat()
    }
}

/// Returns the part that a filter names or ends with. That is a part of the course, or else a digit and a letter, which look
/// like a mistyped part.
fn named_part<'a>(name: &'a str, course: &Course) -> Option<&'a str> {
    let last_word = name.rsplit('_').next().unwrap_or(name);
    if course.part(last_word).is_some() {
        return Some(last_word);
    }
    let end = name.get(name.len().checked_sub(2)?..)?;
    matches!(end.as_bytes(), [b'0'..=b'9', b'a'..=b'z']).then_some(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lab_test(name: &str, wanted: Wanted) -> LabTest<'_> {
        LabTest { name, part: name.rsplit('_').next().unwrap(), wanted }
    }

    const TESTS: [&str; 4] = ["election_2a", "snapshot_2d", "basic_3a", "snapshot_3b"];

    /// Simulates `cargo test` with the arguments `words` on the packages `selected`. Returns the arguments with which
    /// each of these packages would run the lab tests.
    fn forwarded(selected: &[&str], words: &str) -> Result<Vec<String>, String> {
        forwarded_among(&TESTS.map(|name| lab_test(name, Wanted::Always)), selected, words)
    }

    fn forwarded_among(tests: &[LabTest<'_>], selected: &[&str], words: &str) -> Result<Vec<String>, String> {
        let request = Request::parse(words.split_whitespace().map(str::to_owned));
        let mut course = Course::default();
        course.parts.retain(|part| tests.iter().any(|test| test.name.ends_with(&part.name)));
        let each =
            selected.iter().filter_map(|package| request.forwarded(package, selected, &course, tests).transpose());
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
    fn an_ignored_test_runs_if_a_filter_finds_no_test_that_is_more_wanted() {
        let tests = [
            ("swarm_2a", Wanted::Always),
            ("swarm_2e", Wanted::WithItsPart),
            ("catch_up_2e", Wanted::WithItsPart),
            ("swarm_service_2e", Wanted::ByItself),
        ];
        let tests = tests.map(|(name, wanted)| lab_test(name, wanted));
        let rows: [(&str, &str, &[&str]); 11] = [
            (LABS, "", &[]),
            (LABS, "swarm", &[]),
            (LABS, "2e", &["--include-ignored --skip swarm_service_2e 2e"]),
            (LABS, "2a catch", &["--include-ignored catch"]),
            (LABS, "SWARM catch", &["--include-ignored --skip swarm_2e --skip swarm_service_2e swarm catch"]),
            (LABS, "service", &["--include-ignored service"]),
            (LABS, "swarm_2e --exact", &["--exact --include-ignored swarm_2e"]),
            (LABS, "2e --include-ignored", &[]),
            (LABS, "2e --list", &[]),
            ("raft", "", &[""]),
            ("raft", "catch", &["--include-ignored catch"]),
        ];
        for (package, words, expected) in rows {
            assert_eq!(forwarded_among(&tests, &[package], words).unwrap(), expected, "{package}: {words}");
        }
    }

    #[test]
    fn a_part_that_is_not_there_is_an_error() {
        for (package, words) in [(LABS, "3c"), ("raft", "2a 4A"), ("kvraft", "2b"), (LABS, "TestElection2A")] {
            let error = forwarded(&[package], words).expect_err(words);
            assert!(error.contains("The parts are 2a, 2d, 3a, 3b;"), "{error}");
        }
    }

    #[test]
    fn the_name_of_a_part_needs_no_digit() {
        let part =
            |name: &str| format!("[[part]]\nname = '{name}'\ntitle = ''\ncrate = '{name}s'\npage = ''\ntests = {{}}\n");
        let course = Course::parse(Some(["mr", "lock", "px"].map(part).concat().as_bytes()), Vec::new()).unwrap();
        let tests = [("late_lock_mr", "mr"), ("hold_lock", "lock")];
        let tests = tests.map(|(name, part)| LabTest { name, part, wanted: Wanted::Always });
        let forwarded = |word: &str| {
            let request = Request::parse([word.to_owned()].into_iter());
            request.forwarded("mrs", &["mrs"], &course, &tests).map(|words| words.unwrap_or_default().join(" "))
        };
        assert_eq!(forwarded("MR"), Ok("--skip hold_lock --skip _px mr".to_owned()));
        assert!(forwarded("px").unwrap_err().contains("The parts are lock, mr;"));
    }
}
