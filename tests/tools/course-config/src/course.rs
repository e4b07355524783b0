//! Defines and parses `tests/course.toml`. This file configures a course's scoring, its seed counts and the files that
//! students receive. It can also override the part settings in each lab's manifest.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::path::Path;

use serde::Deserialize;

use crate::dropped_parts::{self, DroppedParts};
use crate::layout::{LAB_FILE, LABS};
use crate::part::{PartOverride, in_order_of_needs};
use crate::toml_file::TomlFile;
use crate::{Lab, Part, migration};

/// The path of the course's configuration file, relative to the workspace root.
pub const COURSE_FILE: &str = "tests/course.toml";
/// The format version of `course.toml`. Increment it when an older program would misread a newer file.
const VERSION: u32 = 2;
const KEYS: [&str; 6] = ["version", "points", "seeds", "part", "hand_in", "starter"];

/// The configuration of a course, from `course.toml`. Missing tables take their values from `defaults.toml`.
#[derive(Clone, PartialEq, Debug, Deserialize)]
pub struct Course {
    /// The grading penalties for warnings and safety violations.
    #[serde(default, rename = "points")]
    pub weights: Weights,
    /// The number of seeds with which grading runs each test.
    #[serde(default = "default_seeds")]
    pub seeds: Seeds,
    /// The parts of the course, such as 2A, in the order in which students solve them.
    #[serde(skip)]
    pub parts: Vec<Part>,
    #[serde(skip)]
    pub(crate) dropped: DroppedParts,
    /// The manifests of all labs, in course order. In a starter, this includes labs whose code is not in the workspace.
    #[serde(skip)]
    pub labs: Vec<Lab>,
    /// The restrictions on submissions.
    #[serde(default = "default_submission_rules", rename = "hand_in")]
    pub submission: SubmissionRules,
    /// The files that students are given.
    #[serde(default = "default_starter")]
    pub starter: StarterFiles,
}

/// The grading penalties for warnings and safety violations, in per cent of a lab part's points.
#[derive(Clone, Copy, PartialEq, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Weights {
    /// The deduction for each rule that triggers a warning, in per cent of the lab part's points.
    pub warning_percent: f64,
    /// The maximum deduction for all warnings together, in per cent of the lab part's points.
    pub warnings_max_percent: f64,
    /// The maximum score of a lab part whose runs caused harm, such as a lost command, in per cent of its points.
    pub safety_cap_percent: f64,
    /// The total deduction for violating one or more of Raft's safety rules, in per cent of the lab part's points.
    pub violations_percent: f64,
    /// The budget for a lab part's harm search, in simulator operations.
    pub harm_search_steps: u64,
}

/// The numbers of seeds with which grading runs the tests.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Seeds {
    /// The number of seeds for an ordinary test.
    #[serde(default = "default_ordinary_seeds")]
    pub default: NonZeroU32,
    /// The number of seeds for a generated test, whose name begins with `adversary_` or `swarm_`.
    #[serde(default = "default_adversary_seeds")]
    pub adversary: NonZeroU32,
    /// Per-test seed counts, from `course.toml` and the labs' manifests. They override `default` and `adversary`.
    #[serde(default)]
    pub tests: BTreeMap<String, NonZeroU32>,
}

impl Seeds {
    /// Returns the number of seeds that grading uses for the named test.
    pub fn of(&self, test: &str) -> u64 {
        let is_generated = ["adversary_", "swarm_"].iter().any(|start| test.starts_with(start));
        self.tests.get(test).unwrap_or(if is_generated { &self.adversary } else { &self.default }).get().into()
    }
}

/// Restrictions on what a submission may use and contain. A submission consists of each student crate's `src` folder.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SubmissionRules {
    /// The entries of `[workspace.dependencies]` that students may add to the dependencies listed in the starter.
    pub dependencies: Vec<String>,
}

impl SubmissionRules {
    /// The maximum total size of a submission's sources, in bytes.
    pub const BYTES_MAX: u64 = 5 << 20;
    /// The maximum number of source files in a submission.
    pub const FILES_MAX: usize = 1000;
}

/// The files of the repository that go into a starter, which is the workspace that students are given.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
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
        let defaults = TomlFile::parse(include_bytes!("defaults.toml")).expect("the defaults are TOML");
        let mut course: Self = defaults.get().expect("the defaults are a course");
        course.parts = listed(&defaults).ok().flatten().expect("the defaults have parts");
        course.starter.update_paths();
        course
    }
}

fn default_seeds() -> Seeds {
    Course::default().seeds
}

fn default_ordinary_seeds() -> NonZeroU32 {
    default_seeds().default
}

fn default_adversary_seeds() -> NonZeroU32 {
    default_seeds().adversary
}

/// Returns the `[[part]]` tables of `course.toml`, if there are any.
fn listed<T: serde::de::DeserializeOwned>(file: &TomlFile) -> Result<Option<Vec<T>>, String> {
    #[derive(Deserialize)]
    struct File<T> {
        part: Option<Vec<T>>,
    }
    file.get().map(|File { part }| part)
}

/// Returns the labs' parts with `overrides` applied, and the parts that they drop.
fn overridden(labs: &[Lab], overrides: Vec<PartOverride>) -> Result<(Vec<Part>, DroppedParts), String> {
    let mut parts = Vec::from_iter(labs.iter().flat_map(|lab| &lab.parts).cloned());
    if parts.is_empty() {
        parts = Course::default().parts;
    }
    let all = Vec::from_iter(parts.iter().map(|part| part.name.as_str())).join(", ");
    let mut dropped = Vec::new();
    for change in overrides {
        let Some(part) = parts.iter_mut().find(|part| part.name == change.name) else {
            return Err(format!("no {LAB_FILE} has a part `{}`; the parts are {all}", change.name));
        };
        if change.dropped {
            dropped.push(change.name.clone());
        }
        change.apply(part);
    }
    let mut parts = in_order_of_needs(parts);
    let dropped = dropped_parts::remove(&mut parts, dropped);
    Ok((parts, dropped))
}

/// Rejects labs that share a name or a part name, because commands could not tell them apart.
fn check_labs_differ(labs: &[Lab]) -> Result<(), String> {
    for (position, lab) in labs.iter().enumerate() {
        for earlier in &labs[..position] {
            let part = lab.parts.iter().find(|part| earlier.part(&part.name).is_some());
            let shared = match part {
                Some(part) => format!("have a part `{}`", part.name),
                None if lab.name() == earlier.name() => format!("define a lab named `{}`", lab.name()),
                None if lab.linked == earlier.linked => format!("link the package `{}`", lab.linked),
                None => continue,
            };
            return Err(format!(
                "{}/{LAB_FILE} and {}/{LAB_FILE} both {shared}; rename it in one of the two labs",
                earlier.folder, lab.folder
            ));
        }
    }
    Ok(())
}

impl StarterFiles {
    /// Updates paths that have moved since an earlier release, and ensures that the `labs` folder is copied.
    fn update_paths(&mut self) {
        for path in self.copied.iter_mut().chain(&mut self.left_out).chain(&mut self.untested) {
            *path = migration::present_path(path);
        }
        if !self.copied.iter().any(|name| name == LABS) {
            self.copied.push(LABS.to_owned());
        }
    }
}

fn default_submission_rules() -> SubmissionRules {
    Course::default().submission
}

fn default_starter() -> StarterFiles {
    Course::default().starter
}

impl Course {
    /// Reads the course configuration from `tests/course.toml` and the labs' manifests in the workspace at `root`.
    ///
    /// # Errors
    ///
    /// If the file is unreadable or invalid. The message identifies the file and the problem.
    pub fn read(root: &Path) -> Result<Self, String> {
        let labs = Lab::read_all(root)?;
        check_labs_differ(&labs)?;
        crate::read(&root.join(COURSE_FILE), |bytes| Self::parse(bytes, labs))
    }

    /// Parses the contents of `course.toml`. If `bytes` is `None` (the file is missing), returns the default course.
    /// `labs` are the workspace's lab manifests.
    ///
    /// # Errors
    ///
    /// If the contents are invalid.
    pub fn parse(bytes: Option<&[u8]>, mut labs: Vec<Lab>) -> Result<Self, String> {
        labs.sort_by(|one, other| {
            (one.number.is_none(), one.number, one.name()).cmp(&(other.number.is_none(), other.number, other.name()))
        });
        check_labs_differ(&labs)?;
        let file = TomlFile::parse(bytes.unwrap_or_default())?;
        let version = file.version()?;
        if let Some(version) = version.filter(|version| !(1..=VERSION).contains(version)) {
            return Err(format!("unsupported version {version} (expected 1 to {VERSION}); update Raftlab"));
        }
        // An unversioned file that contains `[points]` may also contain unknown tables.
        let is_strict = version.is_some() || file.keys().all(|key| key != "points");
        if let Some(key) = file.keys().find(|key| is_strict && !KEYS.contains(key)) {
            return Err(format!("unknown key `{key}`, expected one of {}", KEYS.join(", ")));
        }
        let mut course: Self = file.get()?;
        if version == Some(VERSION) {
            (course.parts, course.dropped) = overridden(&labs, listed(&file)?.unwrap_or_default())?;
        } else {
            course.parts = listed(&file)?.unwrap_or_else(|| Self::default().parts);
            migration::complete_parts(&mut course.parts, &labs);
        }
        course.starter.update_paths();
        let described = course.parts.iter().chain(labs.iter().flat_map(|lab| &lab.parts));
        for (test, count) in described.flat_map(|part| &part.seeds) {
            course.seeds.tests.entry(test.clone()).or_insert(*count);
        }
        course.labs = labs;
        course.check().map(|()| course)
    }

    /// Returns the lab part with this name, such as `2a`, if the course has one.
    pub fn part(&self, name: &str) -> Option<&Part> {
        self.parts.iter().find(|part| part.name == name)
    }

    /// Returns the names of the parts that the named part builds on, directly or not.
    pub fn needed_by(&self, name: &str) -> Vec<String> {
        // A part needs only parts that are listed before it, so one backward pass finds them all.
        let mut needed = Vec::new();
        for part in self.parts.iter().rev() {
            if part.name == name || needed.contains(&part.name) {
                needed.extend(part.needs.iter().cloned());
            }
        }
        needed
    }

    /// Returns the lab that contains the named part.
    pub fn lab_of(&self, part: &str) -> Option<&Lab> {
        self.labs.iter().find(|lab| lab.part(part).is_some())
    }

    /// Returns the path of the file that defines a setting of `part`. This is the lab's manifest if `has_value` is true
    /// for the part as defined there, and `tests/course.toml` otherwise.
    pub fn file_with(&self, part: &str, has_value: impl Fn(&Part) -> bool) -> String {
        let lab = self.lab_of(part).filter(|lab| lab.part(part).is_some_and(&has_value));
        lab.map_or(COURSE_FILE.to_owned(), |lab| format!("{}/{LAB_FILE}", lab.folder))
    }

    /// Returns the lab parts with these names, in the order of the course.
    ///
    /// # Errors
    ///
    /// If `names` is empty or contains an unknown or dropped part.
    pub fn select(&self, names: &[impl AsRef<str>]) -> Result<Vec<&Part>, String> {
        self.reject_dropped(names)?;
        let names: Vec<String> = names.iter().map(|name| name.as_ref().to_lowercase()).collect();
        let all = Vec::from_iter(self.parts.iter().map(|part| part.name.as_str())).join(", ");
        match names.iter().find(|name| self.part(name).is_none()) {
            Some(name) => Err(format!("{COURSE_FILE} has no part `{name}`; the parts are {all}")),
            None if names.is_empty() => Err(format!("name at least one part; the parts are {all}")),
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
            return Err(format!("`{key}` must be a number from 0 to 100"));
        }
        let paths = self.starter.copied.iter().chain(&self.starter.left_out);
        crate::check_paths(paths.chain(self.parts.iter().map(|part| &part.package)))?;
        if self.parts.is_empty() {
            return Err("a course needs at least one `[[part]]`".to_owned());
        }
        for (position, Part { name, needs, .. }) in self.parts.iter().enumerate() {
            let is_earlier = |name: &String| self.parts[..position].iter().any(|earlier| earlier.name == *name);
            if is_earlier(name) {
                return Err(format!("two parts are called `{name}`"));
            }
            if let Some(needed) = needs.iter().find(|needed| !is_earlier(needed)) {
                let file = self.file_with(name, |own| own.needs.contains(needed));
                return Err(format!(
                    "part {name} needs `{needed}`, which is not an earlier part; correct `needs` in {file}"
                ));
            }
        }
        // `[seeds]` may still list the tests of a dropped part.
        let known_parts = || self.parts.iter().chain(self.labs.iter().flat_map(|lab| &lab.parts));
        match self
            .seeds
            .tests
            .keys()
            .find(|test| !known_parts().any(|part| part.tests.contains_key(*test) || part.steps.contains(test)))
        {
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
        Course::parse(Some(text.as_bytes()), Vec::new())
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
    fn missing_seed_counts_have_the_defaults() {
        for (table, expected) in [("default = 5", [5, 40]), ("adversary = 5", [20, 5]), ("tests.swarm_2a = 5", [20, 5])]
        {
            let seeds = parse(&format!("[seeds]\n{table}")).unwrap().seeds;
            assert_eq!([seeds.of("reelection_2a"), seeds.of("swarm_2a")], expected, "{table}");
        }
    }

    fn lab(name: &str, number: &str, parts: &[(&str, &str)]) -> Lab {
        let mut text = format!("version = 1\nlinked = '{name}'\n{number}\n");
        for (name, needs) in parts {
            text += &format!(
                "[[part]]\nname = '{name}'\ntitle = 't'\ncrate = 'c'\npage = 'p'\nneeds = [{needs}]\n\
                 steps = ['step_{name}']\ntests = {{ a_{name} = 1, b_{name} = 2 }}\n"
            );
        }
        Lab::parse(&format!("labs/{name}"), text.as_bytes()).unwrap()
    }

    fn with_labs(text: &str) -> Course {
        let raft = lab("raft", "number = 2", &[("2a", ""), ("2b", "'2a'")]);
        let labs = vec![lab("px", "", &[("px", "'2b'")]), lab("mr", "", &[("mr", "")]), raft];
        Course::parse(Some(text.as_bytes()), labs).unwrap()
    }

    fn names(course: &Course) -> Vec<&str> {
        course.parts.iter().map(|part| part.name.as_str()).collect()
    }

    #[test]
    fn the_course_overrides_what_the_labs_say() {
        assert_eq!(names(&with_labs("version = 2")), ["2a", "2b", "mr", "px"]);
        let course = with_labs(
            "version = 2\npart = [{ name = 'mr', optional = true, tests = { a_mr = 7 } }, { name = '2b', dropped = true }]",
        );
        assert_eq!(names(&course), ["2a", "mr"]);
        let part = &course.parts[1];
        assert_eq!((part.optional, &*part.title, part.tests["a_mr"], part.tests["b_mr"]), (true, "t", 7, 2));
    }

    #[test]
    fn naming_a_dropped_part_says_why_it_is_gone() {
        let course = with_labs("version = 2\npart = [{ name = '2b', dropped = true }]");
        for (part, reason) in [
            ("2B", "tests/course.toml drops part 2b"),
            ("px", "tests/course.toml drops part 2b, which part px depends on"),
        ] {
            assert_eq!(course.select(&[part]).unwrap_err(), format!("{reason}; the remaining parts are 2a, mr"));
        }
        for name in ["2b", "a_2b", "step_2b"] {
            let hint = course.name_hint(Path::new(""), name, &["2a"], "cargo test");
            assert_eq!(hint.as_deref(), Some("tests/course.toml drops part 2b"), "{name}");
        }
        assert!(course.select(&["2z"]).unwrap_err().contains("has no part `2z`"));
    }

    #[test]
    fn a_dropped_part_may_keep_its_seeds() {
        let seeds = "[seeds]\ndefault = 1\nadversary = 1\ntests = { a_2b = 7 }";
        let course = with_labs(&format!("version = 2\npart = [{{ name = '2b', dropped = true }}]\n{seeds}"));
        assert_eq!(names(&course), ["2a", "mr"]);
    }

    #[test]
    fn a_file_of_version_1_keeps_its_parts_and_gets_later_labs() {
        let starter = "[starter]\ncopied = []\nleft_out = ['tests/course', 'tests/course.toml']\ngiven_solved = []";
        let course = with_labs(&format!("version = 1\n{PART}{starter}"));
        assert_eq!(names(&course), ["2a", "mr"]);
        assert_eq!(course.parts[0].tests, [("a_2a".to_owned(), 4)].into());
        assert_eq!(course.parts[0].steps, ["step_2a"]);
        assert_eq!(course.starter.left_out, ["tests/tools/audit", "tests/course.toml"]);
    }

    #[test]
    fn a_copied_lab_has_to_rename_its_part() {
        let error = Course::parse(None, vec![lab("a", "", &[("mr", "")]), lab("b", "", &[("mr", "")])]).unwrap_err();
        assert!(error.starts_with("labs/a/lab.toml and labs/b/lab.toml both have a part `mr`"), "{error}");
    }

    #[test]
    fn an_invalid_course_is_rejected_with_a_reason() {
        for (text, reason) in [
            ("[points", "line 1"),
            ("[point]", "unknown key `point`"),
            ("version = 1\n[points]\n[seed]", "unknown key `seed`"),
            ("version = 3\npart = 1", "unsupported version 3"),
            ("version = 2\n[[part]]\nname = '9z'", "no lab.toml has a part `9z`"),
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
            (&format!("{PART}needs = [\"2a\"]"), "not an earlier part"),
            ("[\0p\0]\0", "save it as UTF-8"),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.contains(reason), "{text}: {error}");
        }
        assert!(Course::parse(Some(b"\xff\xfe#\0"), Vec::new()).unwrap_err().contains("save it as UTF-8"));
    }

    #[test]
    fn a_part_may_need_a_lab_whose_name_sorts_later() {
        let course = with_labs("version = 2\npart = [{ name = 'mr', needs = ['px'] }]");
        assert_eq!(names(&course), ["2a", "2b", "px", "mr"]);
        let parse = |text: &str, needs| {
            let labs = vec![lab("mr", "", &[("mr", "'px'")]), lab("px", "", &[("px", needs)])];
            Course::parse(Some(text.as_bytes()), labs)
        };
        for text in ["version = 1", "version = 2"] {
            assert!(names(&parse(text, "").unwrap()).ends_with(&["px", "mr"]), "{text}");
        }
        assert!(parse("version = 2", "'mr'").unwrap_err().ends_with("correct `needs` in labs/mr/lab.toml"));
    }

    #[test]
    fn a_manifest_sets_the_seeds_of_a_test_unless_the_course_does() {
        let lab = |test| Lab::parse("labs/a", format!("version = 1\nlinked = 'a'\n{PART}seeds.{test} = 7").as_bytes());
        let seeds = |text: &str| Course::parse(Some(text.as_bytes()), vec![lab("a_2a").unwrap()]).unwrap().seeds;
        assert_eq!(seeds("version = 2").of("a_2a"), 7);
        assert_eq!(seeds("[seeds]\ndefault = 1\nadversary = 1\ntests.a_2a = 9").of("a_2a"), 9);
        assert!(lab("b_2a").unwrap_err().contains("`seeds` of part 2a names `b_2a`"));
    }
}
