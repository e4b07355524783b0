//! Parses the command line that `cargo test` passes to a test program.

/// The libtest options that take the next argument as their value.
const WITH_VALUE: [&str; 7] = ["--color", "--format", "--logfile", "--shuffle-seed", "--skip", "--test-threads", "-Z"];

/// The command line of a test program.
#[derive(Clone, Default, Debug)]
pub struct TestArguments {
    /// The arguments that select tests by name.
    pub filters: Vec<String>,
    /// The options, each followed by its value if it has one.
    pub options: Vec<String>,
}

impl TestArguments {
    /// Parses the arguments of the current process.
    pub fn of_this_program() -> Self {
        Self::parse(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()))
    }

    /// Parses the arguments that follow the program's name.
    pub fn parse(mut words: impl Iterator<Item = String>) -> Self {
        let mut parsed = Self::default();
        while let Some(word) = words.next() {
            match word.as_str() {
                "--" => parsed.filters.extend(&mut words),
                option if WITH_VALUE.contains(&option) => parsed.options.extend([word].into_iter().chain(words.next())),
                option if option.starts_with('-') => parsed.options.push(word),
                _ => parsed.filters.push(word),
            }
        }
        parsed
    }
}
