//! Defines the settings for a lab part, such as 2A, and the overrides that `tests/course.toml` can apply to them.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use serde::Deserialize;

/// One assignment of a course, such as 2A, with its handout and its tests.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// The lab part's name, such as `2a`, which is also the suffix of its tests' names.
    pub name: String,
    /// A short title that names the topic of the lab part.
    pub title: String,
    /// The folder of the crate in which students write this lab part.
    #[serde(rename = "crate")]
    pub package: String,
    /// The path of the page that gives students the instructions for this lab part.
    pub page: String,
    /// The names of the earlier lab parts that this one builds on.
    #[serde(default)]
    pub needs: Vec<String>,
    /// Whether this lab part is a bonus. Its tests then run only on request, or once the student has started it.
    #[serde(default)]
    pub bonus: bool,
    /// The keywords that show that a student has started this bonus lab part. The part counts as started once a single
    /// source file contains all of them, outside comments and strings.
    #[serde(default)]
    pub begun_with: Vec<String>,
    /// Whether students may skip this lab part. Its tests then run only on request, or once all its stubs are replaced,
    /// and its points are not included in the course's total.
    #[serde(default)]
    pub optional: bool,
    /// Whether this lab part is included in a starter only when it is requested by name.
    #[serde(default)]
    pub on_request: bool,
    /// The points for each test, keyed by test name.
    pub tests: BTreeMap<String, u16>,
    /// Per-test seed counts. `[seeds.tests]` in `tests/course.toml` overrides them.
    #[serde(default)]
    pub(crate) seeds: BTreeMap<String, NonZeroU32>,
    /// The names of the part's steps, which are small, ungraded tests for the tasks in its handout.
    #[serde(default)]
    pub steps: Vec<String>,
    /// Maps each test that also depends on a later part to that part's name. Running this part includes the test only
    /// once the later part is implemented.
    #[serde(default)]
    pub test_needs: BTreeMap<String, String>,
    /// The solution's approximate CPU time for this part with 20 seeds. Grading kits use it to estimate running times.
    #[serde(default)]
    pub cpu_seconds: Option<u64>,
}

impl Part {
    /// Returns the cargo package name of the part's crate, which is the name of its folder.
    pub fn package_name(&self) -> &str {
        self.package.rsplit('/').next().unwrap_or_default()
    }
}

/// Sorts the parts so that each follows its prerequisites, otherwise preserving the order. Cycles come last.
pub(crate) fn in_order_of_needs(mut waiting: Vec<Part>) -> Vec<Part> {
    let mut ordered = Vec::new();
    while !waiting.is_empty() {
        let is_ready = |part: &Part| !waiting.iter().any(|other| part.needs.contains(&other.name));
        let next = waiting.iter().position(is_ready).unwrap_or(0);
        ordered.push(waiting.remove(next));
    }
    ordered
}

/// A `[[part]]` table in `tests/course.toml`. Each key that it sets overrides the value in the lab's manifest.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PartOverride {
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) dropped: bool,
    title: Option<String>,
    #[serde(rename = "crate")]
    package: Option<String>,
    page: Option<String>,
    needs: Option<Vec<String>>,
    bonus: Option<bool>,
    begun_with: Option<Vec<String>>,
    optional: Option<bool>,
    on_request: Option<bool>,
    cpu_seconds: Option<u64>,
    #[serde(default)]
    tests: BTreeMap<String, u16>,
}

impl PartOverride {
    pub(crate) fn apply(self, part: &mut Part) {
        fn set<T>(field: &mut T, value: Option<T>) {
            if let Some(value) = value {
                *field = value;
            }
        }
        set(&mut part.title, self.title);
        set(&mut part.package, self.package);
        set(&mut part.page, self.page);
        set(&mut part.needs, self.needs);
        set(&mut part.bonus, self.bonus);
        set(&mut part.begun_with, self.begun_with);
        set(&mut part.optional, self.optional);
        set(&mut part.on_request, self.on_request);
        part.cpu_seconds = self.cpu_seconds.or(part.cpu_seconds);
        part.tests.extend(self.tests);
    }
}
