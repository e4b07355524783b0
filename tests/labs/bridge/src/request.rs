//! Which lab tests a `cargo test` asks for, and which package forwards them.

/// The options of Rust's test programs that take the next word as their value.
const WITH_VALUE: [&str; 7] = ["--color", "--format", "--logfile", "--shuffle-seed", "--skip", "--test-threads", "-Z"];

/// A package from which the lab tests can be run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Package {
    Labs,
    Raft,
    Kvraft,
}

impl Package {
    pub(crate) fn named(name: &str) -> Self {
        match name {
            "raft" => Self::Raft,
            "kvraft" => Self::Kvraft,
            _ => Self::Labs,
        }
    }
}

/// The arguments of a test program.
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

    /// The arguments with which `package` runs the lab tests, if it has any to run. Cargo is testing the packages
    /// `selected`, and each lab test is run by one of them.
    ///
    /// # Errors
    ///
    /// If a filter is meant for lab tests, and there are none for it.
    pub(crate) fn forwarded(
        &self,
        package: Package,
        selected: &[Package],
        tests: &[&str],
    ) -> Result<Option<Vec<String>>, String> {
        if package != Package::Labs && selected.contains(&Package::Labs) {
            return Ok(None);
        }
        let is_exact = self.options.iter().any(|option| option == "--exact");
        let matches = |filter: &str, test: &str| if is_exact { test == filter } else { test.contains(filter) };
        let finds = |filter: &str, tests: &[&str]| tests.iter().any(|test| matches(filter, test));
        let mut filters: Vec<String> = self.filters.iter().map(|filter| filter.to_lowercase()).collect();

        // In another package, a longer filter may be meant for a unit test.
        let is_for_labs =
            |filter: &str| part_of(filter).is_some_and(|part| part == filter || selected == [Package::Labs]);
        if let Some(filter) = filters.iter().find(|filter| is_for_labs(filter) && !finds(filter, tests)) {
            let mut parts: Vec<&str> = tests.iter().filter_map(|test| part_of(test)).collect();
            parts.sort_unstable();
            parts.dedup();
            let parts = parts.join(", ");
            return Err(format!(
                "no lab test matches `{filter}`. The parts are {parts}; `cargo lab list` shows their tests"
            ));
        }

        let (other, other_mark) = match package {
            Package::Labs => {
                // Cargo itself runs the tests of filters in lower case.
                filters.retain(|filter| !self.filters.contains(filter) && finds(filter, tests));
                return Ok((!filters.is_empty()).then(|| [self.options.clone(), filters].concat()));
            }
            Package::Raft => (Package::Kvraft, "_3"),
            Package::Kvraft => (Package::Raft, "_2"),
        };
        // A crate runs the tests of its own parts, and those of the other crate only if a filter finds nothing else.
        let of_parts = tests.iter().filter(|test| part_of(test).is_some());
        let (others, own): (Vec<&str>, Vec<&str>) = of_parts.partition(|test| test.contains(other_mark));
        let needs_others = |filter: &str| !selected.contains(&other) && finds(filter, &others) && !finds(filter, &own);
        filters.retain(|filter| finds(filter, &own) || needs_others(filter));
        let mut arguments = self.options.clone();
        if !filters.iter().any(|filter| needs_others(filter)) {
            arguments.extend(["--skip", other_mark].map(str::to_owned));
        }
        let has_tests = if self.filters.is_empty() { !own.is_empty() } else { !filters.is_empty() };
        Ok(has_tests.then(|| [arguments, filters].concat()))
    }
}

/// The end of a name, if it looks like a part: a digit and a letter.
fn part_of(name: &str) -> Option<&str> {
    let end = name.get(name.len().checked_sub(2)?..)?;
    matches!(end.as_bytes(), [b'0'..=b'9', b'a'..=b'z']).then_some(end)
}

#[cfg(test)]
mod tests {
    use super::Package::{Kvraft, Labs, Raft};
    use super::*;

    const TESTS: [&str; 5] = ["election_2a", "snapshot_2d", "every_lab_test_is_here", "basic_3a", "snapshot_3b"];

    /// What each of the selected packages forwards.
    fn forwarded(selected: &[Package], words: &str) -> Result<Vec<String>, String> {
        let request = Request::parse(words.split_whitespace().map(str::to_owned));
        let each = selected.iter().filter_map(|package| request.forwarded(*package, selected, &TESTS).transpose());
        each.map(|arguments| Ok(arguments?.join(" "))).collect()
    }

    #[test]
    fn each_test_that_is_asked_for_runs_once() {
        let rows: [(&[Package], &str, &[&str]); 17] = [
            (&[Labs], "", &[]),
            (&[Labs], "2a", &[]),
            (&[Labs], "2A", &["2a"]),
            (&[Labs], "2a 3B --test-threads 1", &["--test-threads 1 3b"]),
            (&[Labs], "election_2a --exact", &[]),
            (&[Labs, Raft, Kvraft], "", &[]),
            (&[Labs, Raft, Kvraft], "3A", &["3a"]),
            (&[Labs, Raft, Kvraft], "a_unit_test_2a", &[]),
            (&[Raft], "", &["--skip _3"]),
            (&[Raft], "2A", &["--skip _3 2a"]),
            (&[Raft], "snapshot", &["--skip _3 snapshot"]),
            (&[Raft], "3a", &["3a"]),
            (&[Raft], "a_unit_test_2a", &[]),
            (&[Kvraft], "2a", &["2a"]),
            (&[Kvraft], "--list --format terse", &["--list --format terse --skip _2"]),
            (&[Raft, Kvraft], "3a", &["--skip _2 3a"]),
            (&[Raft, Kvraft], "--exact -- election_2a", &["--exact --skip _3 election_2a"]),
        ];
        for (selected, words, expected) in rows {
            assert_eq!(forwarded(selected, words).expect("it finds tests"), expected, "{selected:?}: {words}");
        }
    }

    #[test]
    fn a_part_that_is_not_there_is_an_error() {
        for (package, words) in [(Labs, "3c"), (Raft, "2a 4A"), (Kvraft, "2b"), (Labs, "TestElection2A")] {
            let error = forwarded(&[package], words).expect_err(words);
            assert!(error.contains("The parts are 2a, 2d, 3a, 3b;"), "{error}");
        }
    }
}
