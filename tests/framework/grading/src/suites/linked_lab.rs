//! Lets a lab register its tests, steps, limits, codes and rules when its crate is linked.

use super::{HandoutStep, LabTest, RunLimits};

/// The labs that are linked into this program. Each call of `register_lab!` adds one.
#[linkme::distributed_slice]
#[doc(hidden)]
pub static LINKED_LABS: [LinkedLab];

/// The data that a lab passes to [`register_lab!`](crate::register_lab), apart from its codes and rules.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct LinkedLab {
    tests: &'static [&'static [LabTest]],
    pub(super) steps: &'static [&'static [HandoutStep]],
    pub(super) limits: Option<RunLimits>,
    page_script: Option<&'static str>,
}

impl LinkedLab {
    pub const fn new(tests: &'static [&'static [LabTest]]) -> Self {
        Self { tests, steps: &[], limits: None, page_script: None }
    }

    pub const fn with_steps(self, steps: &'static [&'static [HandoutStep]]) -> Self {
        Self { steps, ..self }
    }

    pub const fn with_limits(self, limits: RunLimits) -> Self {
        Self { limits: Some(limits), ..self }
    }

    pub const fn with_page_script(self, script: &'static str) -> Self {
        Self { page_script: Some(script), ..self }
    }

    pub(super) fn tests(&self) -> impl Iterator<Item = &'static LabTest> {
        self.tests.iter().copied().flatten()
    }

    pub(super) fn of_part(part: &str) -> Option<&'static Self> {
        LINKED_LABS.iter().find(|lab| lab.tests().any(|test| test.part.name == part))
    }
}

/// Returns the JavaScript that labs add to the run page, in an order that does not depend on the linker.
#[doc(hidden)]
pub fn page_scripts() -> impl Iterator<Item = &'static str> {
    std::collections::BTreeSet::from_iter(LINKED_LABS.iter().filter_map(|lab| lab.page_script)).into_iter()
}

/// Registers a lab. Call it once, in the crate that defines the lab's tests. See `tests/docs/write-a-lab.md`.
///
/// The keys must appear in this order, and only `tests` is required:
///
/// | key | value |
/// |---|---|
/// | `tests` | lists of [`LabTest`]s, such as one list for each part |
/// | `steps` | lists of [`HandoutStep`]s |
/// | `rules` | the text of the lab's page of rules |
/// | `codes` | the lab's [`CodeDefinition`](testbed::CodeDefinition)s; it needs `rules` |
/// | `limits` | the [`RunLimits`] of the lab's runs, which replace the defaults for each test's service |
/// | `page_script` | JavaScript that adds a chart to the page of a run |
#[macro_export]
macro_rules! register_lab {
    (
        tests: [$($tests:expr),+ $(,)?],
        $(steps: [$($steps:expr),* $(,)?],)?
        $(rules: $rules:expr, $(codes: [$($codes:expr),* $(,)?],)?)?
        $(limits: $limits:expr,)?
        $(page_script: $script:expr,)?
    ) => {
        #[$crate::linkme::distributed_slice($crate::suites::LINKED_LABS)]
        #[linkme(crate = $crate::linkme)]
        static LINKED_LAB: $crate::suites::LinkedLab = $crate::suites::LinkedLab::new(&[$($tests),+])
            $(.with_steps(&[$($steps),*]))?
            $(.with_limits($limits))?
            $(.with_page_script($script))?;

        $(
            #[$crate::linkme::distributed_slice($crate::check::RULE_BOOKS)]
            #[linkme(crate = $crate::linkme)]
            static RULE_BOOK: $crate::check::RuleBook =
                $crate::check::RuleBook::new(env!("CARGO_PKG_NAME"), $rules, &[$($($codes),*)?]);
        )?
    };
}

/// Creates a [`LabTest`] from a `fn(&Testbed)`. The test is named after the function.
///
/// `lab_test!(PART, function)` runs on a reliable network. Shrinking may omit any of its faults, so the function's
/// checks must hold with fewer faults too. An optional third argument selects a different [`Setup`](super::Setup).
#[macro_export]
macro_rules! lab_test {
    ($part:expr, $function:ident) => {
        $crate::lab_test!($part, $function, $crate::suites::Setup::TESTBED)
    };
    ($part:expr, $function:ident, $setup:expr) => {
        $crate::suites::test($part, stringify!($function), $setup, |lab| $function(lab))
    };
}

/// Creates a [`HandoutStep`] from a `fn(&Testbed)`, just as [`lab_test!`] creates a test. `task` is the number of the
/// step's task in the handout.
#[macro_export]
macro_rules! lab_step {
    ($part:expr, task $task:literal, $function:ident) => {
        $crate::suites::step($part, $task, stringify!($function), $crate::suites::Setup::TESTBED, |lab| $function(lab))
    };
}
