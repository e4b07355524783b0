//! Defines and parses `tests/course.toml`, which sets a course's lab parts, points, seeds and files for students.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::path::{Component, Path};

use serde::Deserialize;
use serde::de::IgnoredAny;

/// The path of the course's configuration file, relative to the workspace root.
pub const COURSE_FILE: &str = "tests/course.toml";
/// The format version of `course.toml`. It rises when an older program would misread a newer file.
const VERSION: u32 = 1;
/// The keys that are allowed at the top level of `course.toml`.
const KEYS: [&str; 6] = ["version", "points", "seeds", "part", "hand_in", "starter"];

/// The configuration of a course, from `course.toml`. A missing table gets the values of `defaults.toml`.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[non_exhaustive]
pub struct Course {
    /// The points that warnings and safety violations cost in grading.
    #[serde(default, rename = "points")]
    pub weights: Weights,
    /// The number of seeds with which grading runs each test.
    #[serde(default = "default_seeds")]
    pub seeds: Seeds,
    /// The parts of the course, such as 2A, in the order in which students solve them.
    #[serde(default = "default_parts", rename = "part")]
    pub parts: Vec<Part>,
    /// What a hand-in may use.
    #[serde(default = "default_hand_in")]
    pub hand_in: HandInRules,
    /// The files that students are given.
    #[serde(default = "default_starter")]
    pub starter: StarterFiles,
}

/// The grading penalties for warnings and safety violations, in per cent of a lab part's points.
#[derive(Clone, Copy, PartialEq, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Weights {
    /// The deduction for each rule about which the tests warn, in per cent of the lab part's points.
    pub warning_percent: f64,
    /// The maximum deduction for all warnings together, in per cent of the lab part's points.
    pub warnings_max_percent: f64,
    /// The maximum score of a lab part whose tests have shown harm, in per cent of its points.
    pub safety_cap_percent: f64,
    /// The deduction for all broken safety rules of Raft together, in per cent of the lab part's points.
    pub violations_percent: f64,
    /// The budget of a lab part's search for harm, in simulator steps.
    pub harm_search_steps: u64,
}

/// The numbers of seeds with which grading runs the tests.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Seeds {
    /// The number of seeds for an ordinary test.
    pub default: NonZeroU32,
    /// The number of seeds for an adversary test, which picks its setup and its faults at random from the seed.
    pub adversary: NonZeroU32,
    /// The number of seeds for individual tests, by test name. It overrides `default` and `adversary`.
    #[serde(default)]
    pub tests: BTreeMap<String, NonZeroU32>,
}

/// One assignment of a course, such as 2A, with its handout and its tests.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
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
    /// Whether this lab part is a bonus. Its tests then run only on request, or once the student has begun to write it.
    #[serde(default)]
    pub bonus: bool,
    /// The words by which a student's work on this bonus lab part is detected. The work counts as begun once the code
    /// of one source file contains them all.
    #[serde(default)]
    pub begun_with: Vec<String>,
    /// Whether students may skip this lab part. Its tests then run only on request, or once no stub of its skeleton is
    /// left, and its points stand apart from the course's total.
    #[serde(default)]
    pub optional: bool,
    /// Whether a starter has this lab part only if the part is named. Its tests are then a crate of their own.
    #[serde(default)]
    pub on_request: bool,
    /// The points of each test, by its name.
    pub tests: BTreeMap<String, u16>,
}

/// What a hand-in, which is the `src` of each crate that a student writes, may use and contain.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct HandInRules {
    /// The entries of `[workspace.dependencies]` that a student's crates may use, besides their dependencies in the starter.
    pub dependencies: Vec<String>,
}

impl HandInRules {
    /// The most bytes that the sources of a hand-in may have together.
    pub const BYTES_MAX: u64 = 5 << 20;
    /// The most source files that a hand-in may have.
    pub const FILES_MAX: usize = 1000;
}

/// The files of the repository that go into a starter, which is the workspace that students are given.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct StarterFiles {
    /// The files and folders that are copied into the students' workspace.
    pub copied: Vec<String>,
    /// The files and folders within `copied` that students do not get.
    pub left_out: Vec<String>,
    /// The folders of the crates whose unit tests `cargo test` does not run in the students' workspace.
    #[serde(default)]
    pub untested: Vec<String>,
    /// The crates that students may get already solved, if their course begins with a later lab.
    pub given_solved: Vec<String>,
}

impl Part {
    /// Returns the name that cargo has for the part's crate, which is that of the crate's folder.
    pub fn package_name(&self) -> &str {
        self.package.rsplit('/').next().unwrap_or_default()
    }
}

impl Default for Weights {
    fn default() -> Self {
        Self {
            warning_percent: 2.0,
            warnings_max_percent: 10.0,
            safety_cap_percent: 50.0,
            violations_percent: 15.0,
            harm_search_steps: 15_000_000,
        }
    }
}

impl Default for Course {
    fn default() -> Self {
        crate::from_toml(include_bytes!("defaults.toml")).expect("the defaults are a course")
    }
}

fn default_seeds() -> Seeds {
    Course::default().seeds
}

fn default_parts() -> Vec<Part> {
    Course::default().parts
}

fn default_hand_in() -> HandInRules {
    Course::default().hand_in
}

fn default_starter() -> StarterFiles {
    Course::default().starter
}

impl Course {
    /// Reads the course configuration from `tests/course.toml` in the workspace at `root`.
    ///
    /// # Errors
    ///
    /// If the file cannot be read or has a mistake. The text names the file and the mistake.
    pub fn read(root: &Path) -> Result<Self, String> {
        crate::read(&root.join(COURSE_FILE), Self::parse)
    }

    /// Parses the contents of `course.toml`. `None` stands for a missing file, and gives the default course.
    ///
    /// # Errors
    ///
    /// If the contents have a mistake.
    pub fn parse(bytes: Option<&[u8]>) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct Header {
            version: Option<u32>,
        }
        let Some(bytes) = bytes else { return Ok(Self::default()) };
        let Header { version } = crate::from_toml(bytes)?;
        if let Some(version) = version.filter(|version| *version != VERSION) {
            return Err(format!("it has version {version}, and these tests read version {VERSION}; update them"));
        }
        // A file without a version may have foreign tables beside `[points]`.
        let keys: BTreeMap<String, IgnoredAny> = crate::from_toml(bytes)?;
        let is_strict = version.is_some() || !keys.contains_key("points");
        if let Some(key) = keys.keys().find(|key| is_strict && !KEYS.contains(&key.as_str())) {
            return Err(format!("unknown key `{key}`, expected one of {}", KEYS.join(", ")));
        }
        let course: Self = crate::from_toml(bytes)?;
        course.check().map(|()| course)
    }

    /// Returns the lab part with this name, such as `2a`, if the course has one.
    pub fn part(&self, name: &str) -> Option<&Part> {
        self.parts.iter().find(|part| part.name == name)
    }

    /// Returns the lab parts with these names, in the order of the course.
    ///
    /// # Errors
    ///
    /// If there is no name, or a name is unknown.
    pub fn select(&self, names: &[impl AsRef<str>]) -> Result<Vec<&Part>, String> {
        let names: Vec<String> = names.iter().map(|name| name.as_ref().to_lowercase()).collect();
        let all = Vec::from_iter(self.parts.iter().map(|part| part.name.as_str())).join(", ");
        match names.iter().find(|name| self.part(name).is_none()) {
            Some(name) => Err(format!("{COURSE_FILE} has no part `{name}`; there are {all}")),
            None if names.is_empty() => Err(format!("name at least one part; there are {all}")),
            None => Ok(self.parts.iter().filter(|part| names.contains(&part.name)).collect()),
        }
    }

    /// Validates the parsed course: the ranges of percentages, the paths, and the names of lab parts, prerequisites and
    /// tests.
    fn check(&self) -> Result<(), String> {
        let weights = [
            ("warning_percent", self.weights.warning_percent),
            ("warnings_max_percent", self.weights.warnings_max_percent),
            ("safety_cap_percent", self.weights.safety_cap_percent),
            ("violations_percent", self.weights.violations_percent),
        ];
        if let Some((key, _)) = weights.iter().find(|(_, percent)| !(0.0..=100.0).contains(percent)) {
            return Err(format!("`{key}` has to be a number from 0 to 100"));
        }
        // Paths are compared as they are written, so `./tests/bugs` would leave nothing out.
        let is_plain = |path: &&String| Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
        let paths = self.starter.copied.iter().chain(&self.starter.left_out);
        if let Some(path) = paths.chain(self.parts.iter().map(|part| &part.package)).find(|path| !is_plain(path)) {
            return Err(format!("write the path `{path}` from the root of the workspace, without `.` or `..`"));
        }
        if self.parts.is_empty() {
            return Err("a course needs at least one `[[part]]`".to_owned());
        }
        for (position, Part { name, needs, .. }) in self.parts.iter().enumerate() {
            let is_earlier = |name: &String| self.parts[..position].iter().any(|earlier| earlier.name == *name);
            if is_earlier(name) {
                return Err(format!("two parts are called `{name}`"));
            }
            if let Some(needed) = needs.iter().find(|needed| !is_earlier(needed)) {
                return Err(format!("part {name} needs `{needed}`, which is not a part above it"));
            }
        }
        match self.seeds.tests.keys().find(|test| !self.parts.iter().any(|part| part.tests.contains_key(*test))) {
            Some(test) => Err(format!("`[seeds]` names the test `{test}`, which no part lists")),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PART: &str = "[[part]]\nname = \"2a\"\ntitle = \"t\"\ncrate = \"raft\"\npage = \"p\"\ntests = { a_2a = 4 }\n";

    fn parse(text: &str) -> Result<Course, String> {
        Course::parse(Some(text.as_bytes()))
    }

    #[test]
    fn missing_tables_have_the_defaults() {
        assert_eq!(Course::read(Path::new("no/such/workspace")), Ok(Course::default()));
        let weights = Weights { warning_percent: 0.5, safety_cap_percent: 0.0, ..Weights::default() };
        let text = "\u{feff}[points]\r\nwarning_percent = 0.5\r\nsafety_cap_percent = 0\r\n[other]\r\nkey = 1";
        assert_eq!(parse(text), Ok(Course { weights, ..Course::default() }));
        assert_eq!(parse(PART).unwrap().parts[0].tests["a_2a"], 4);
    }

    #[test]
    fn a_mistake_is_refused_with_the_reason() {
        for (text, reason) in [
            ("[points", "line 1"),
            ("[point]", "unknown key `point`"),
            ("version = 1\n[points]\n[seed]", "unknown key `seed`"),
            ("version = 2\npart = 1", "it has version 2"),
            ("[points]\nwarning = 2", "unknown field `warning`"),
            ("[points]\nwarning_percent = \"2\"", "line 2"),
            ("[points]\nwarning_percent = -1", "from 0 to 100"),
            ("[points]\nwarning_percent = nan", "from 0 to 100"),
            ("[seeds]\ndefault = 0\nadversary = 1", "nonzero"),
            ("[seeds]\ndefault = 1\nadversary = 1\ntests = { b_2a = 1 }", "`b_2a`, which no part lists"),
            ("part = []", "at least one"),
            (&include_str!("defaults.toml").replace("\"tests/bugs", "\"./tests/bugs"), "without `.` or `..`"),
            (&PART.replace('4', "1.5"), "line 6"),
            (&PART.replace('4', "-1"), "line 6"),
            (&PART.repeat(2), "two parts are called `2a`"),
            (&format!("{PART}needs = [\"2a\"]"), "not a part above it"),
            ("[\0p\0]\0", "save it as UTF-8"),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.contains(reason), "{text}: {error}");
        }
        assert!(Course::parse(Some(b"\xff\xfe#\0")).unwrap_err().contains("save it as UTF-8"));
    }
}
