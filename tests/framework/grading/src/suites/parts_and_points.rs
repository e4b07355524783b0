//! Applies the course configuration to the compiled tests: it selects the lab parts and sets each test's points.
//!
//! The configuration is read once per process. If it is invalid, the registry falls back to the default course and
//! [`check_course`] returns the error. A command must report that error before it grades anything.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use course_config::layout::{LAB_FILE, LABS};
use course_config::{COURSE_FILE, Course, Metadata, Weights, progress, workspace_around};
use siphasher::sip::SipHasher13;
use testbed::check::RuleBook;

use super::handout_step::compiled_steps;
use super::{HandoutStep, LabTest, LinkedLab, Part, compiled_tests};

/// The course configuration of this workspace, with the lab parts and tests that it selects.
pub(super) struct Workspace {
    pub(super) course: Course,
    pub(super) parts: Vec<Part>,
    /// The tests of the selected lab parts, with their points.
    pub(super) tests: Vec<LabTest>,
    pub(super) steps: Vec<HandoutStep>,
    pub(super) root: PathBuf,
    error: Option<String>,
}

/// Returns the workspace that contains the working directory, or else the one in which this program was built.
pub(super) fn workspace() -> &'static Workspace {
    static WORKSPACE: LazyLock<Workspace> = LazyLock::new(|| {
        let around = workspace_around(&std::env::current_dir().unwrap_or_default());
        let built_in = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        Workspace::read(&around.unwrap_or_else(built_in)).unwrap_or_else(|error| {
            let course = Course::default();
            Workspace { error: Some(error), ..Workspace::with_parts(&course, course.parts.iter()) }
        })
    });
    &WORKSPACE
}

/// Validates the workspace's `tests/course.toml`, its labs, and the lab parts that its `Cargo.toml` selects.
///
/// # Errors
///
/// Fails if any of these is invalid. The message names the file, describes the error and suggests a fix.
pub fn check_course() -> Result<(), String> {
    workspace().error.clone().map_or_else(RuleBook::check_all, Err)
}

/// Returns this workspace's course. If the configuration is invalid, which [`check_course`] reports, this may be the
/// default course instead.
pub fn course() -> &'static Course {
    &workspace().course
}

/// Returns a hash of all tests' points and the scoring weights. Score cards with different hashes are not comparable.
pub fn points_digest() -> String {
    digest_of(&workspace().course, &workspace().parts)
}

/// Hashes the points and weights of `course`. Optional and on-request parts are included only if they are in `chosen`,
/// so that an update that adds such a part does not change the digest.
///
/// Sweeps store the digest, so neither the algorithm nor the hashed bytes may change.
fn digest_of(course: &Course, chosen: &[Part]) -> String {
    const END_OF_TEXT: u8 = 0xff;
    let counts = |part: &&course_config::Part| {
        !(part.optional || part.on_request) || chosen.iter().any(|own| own.name == part.name)
    };
    let mut bytes = Vec::new();
    for part in course.parts.iter().filter(counts) {
        bytes.extend((part.tests.len() as u64).to_le_bytes());
        for (name, points) in &part.tests {
            bytes.extend(name.bytes().chain([END_OF_TEXT]).chain(points.to_le_bytes()));
        }
    }
    bytes.extend(weights_text(course.weights).bytes().chain([END_OF_TEXT]));
    format!("{:016x}", SipHasher13::new().hash(&bytes))
}

/// Serializes the weights for the digest. Stored sweeps contain the digest, so the text must stay stable.
/// Weights that were introduced later are therefore appended only if they differ from their defaults.
fn weights_text(weights: Weights) -> String {
    let Weights { warning_percent, warnings_max_percent, safety_cap_percent, .. } = weights;
    let mut text = format!(
        "Weights {{ warning_percent: {warning_percent:?}, warnings_max_percent: {warnings_max_percent:?}, \
         safety_cap_percent: {safety_cap_percent:?} }}"
    );
    let later = |weights: Weights| (weights.violations_percent, weights.harm_search_steps);
    if later(weights) != later(Weights::default()) {
        text += &format!(" {} {}", weights.violations_percent, weights.harm_search_steps);
    }
    text
}

/// Returns true if the tests of `part` run only when they are requested by name.
pub(super) fn is_only_named(part: Part) -> bool {
    static LEFT_OUT: LazyLock<Vec<&course_config::Part>> = LazyLock::new(|| {
        let Workspace { course, root, .. } = workspace();
        course.parts.iter().filter(|part| is_left_out(course, root, part)).collect()
    });
    LEFT_OUT.iter().any(|listed| listed.name == part.name && (listed.bonus || part.is_optional()))
}

/// Returns true if `part` is skipped by default. A bonus part is skipped until the student starts it. An optional part
/// is skipped while any of its skeleton stubs remain, since the student may abandon it at any time.
fn is_left_out(course: &Course, root: &Path, part: &course_config::Part) -> bool {
    let sources = |part: &course_config::Part| root.join(&part.package).join("src");
    if part.bonus && !progress::uses(&sources(part), &part.begun_with) {
        return true;
    }
    let mut needed = part.needs.iter().filter_map(|name| course.part(name)).chain([part]);
    let has_stub = |part: &course_config::Part| progress::has_stub(&sources(part), &part.name.to_uppercase());
    part.optional && needed.any(has_stub)
}

/// Returns true if the part called `name` is selected, is needed by some test, and has no skeleton stubs left.
pub(super) fn is_written(name: &str) -> bool {
    static WRITTEN: LazyLock<Vec<&str>> = LazyLock::new(|| {
        let Workspace { course, parts, root, .. } = workspace();
        let is_needed = |name: &str| course.parts.iter().flat_map(|part| part.test_needs.values()).any(|it| it == name);
        let is_written = |part: &&course_config::Part| {
            is_needed(&part.name)
                && !progress::has_stub(&root.join(&part.package).join("src"), &part.name.to_uppercase())
        };
        let chosen = parts.iter().filter_map(|part| course.part(part.name));
        chosen.filter(is_written).map(|part| part.name.as_str()).collect()
    });
    WRITTEN.contains(&name)
}

/// Returns the points of a test of the lab part `listed`.
///
/// A swarm test that the course does not list takes half of the adversary's points, rounded down.
fn points_of(test: &LabTest, listed: &course_config::Part) -> u32 {
    let [adversary, swarm] = ["adversary", "swarm"].map(|kind| format!("{kind}_{}", listed.name));
    let get = |name: &str| listed.tests.get(name).copied().map(u32::from);
    let both = get(&adversary).unwrap_or(0) + get(&swarm).unwrap_or(0);
    let has_swarm = compiled_tests().any(|test| test.name == swarm);
    let of_swarm = if has_swarm { get(&swarm).unwrap_or(both / 2) } else { 0 };
    match test.name {
        name if name == swarm => of_swarm,
        name if name == adversary => both - of_swarm,
        name => get(name).unwrap_or(test.points),
    }
}

impl Workspace {
    fn read(root: &Path) -> Result<Self, String> {
        Self::new(root, Course::read(root)?, &Metadata::read(root)?)
    }

    fn new(root: &Path, course: Course, metadata: &Metadata) -> Result<Self, String> {
        let in_manifest = |error: String| format!("{}: {error}", root.join("Cargo.toml").display());
        let is_linked = |part: &&course_config::Part| LinkedLab::of_part(&part.name).is_some();
        let chosen = match &metadata.parts {
            Some(names) => course.select(names).map_err(|error| in_manifest(format!("invalid `parts`: {error}")))?,
            None => course.parts.iter().filter(is_linked).collect(),
        };
        let lacking = chosen.iter().find(|part| !is_linked(part)).map(|course_config::Part { name, .. }| {
            let advice = "remove it from `parts`, commit, and then run: lab starter . --update --add";
            in_manifest(format!("the crates for part {name} are missing from this workspace; {advice} {name}"))
        });
        let error = lacking.or_else(|| course.parts.iter().find_map(|part| check_names(root, &course, part).err()));
        Ok(Self { root: root.to_owned(), error, ..Self::with_parts(&course, chosen.into_iter()) })
    }

    fn with_parts<'a>(course: &Course, chosen: impl Iterator<Item = &'a course_config::Part>) -> Self {
        let (mut parts, mut tests, mut steps) = (Vec::new(), Vec::new(), Vec::new());
        for listed in chosen {
            let part = Part { name: listed.name.clone().leak(), title: listed.title.clone().leak() };
            parts.push(part);
            tests.extend(compiled_tests().filter(|test| test.part.name == part.name).map(|test| LabTest {
                part,
                points: points_of(test, listed),
                ..*test
            }));
            let of_part = compiled_steps().filter(|step| step.test.part.name == part.name);
            steps.extend(of_part.map(|step| HandoutStep { test: LabTest { part, ..step.test }, ..*step }));
        }
        Self { course: course.clone(), parts, tests, steps, root: PathBuf::new(), error: None }
    }
}

/// Returns an error if the tests or steps that the configuration lists for `part` do not match the registered ones.
fn check_names(root: &Path, course: &Course, part: &course_config::Part) -> Result<(), String> {
    let name = &part.name;
    let lab = course.lab_of(name);
    let manifest = lab.map_or(COURSE_FILE.to_owned(), |lab| format!("{}/{LAB_FILE}", lab.folder));
    let in_file = |file: &str, error: String| Err(format!("{}: {error}", root.join(file).display()));
    let known: Vec<&str> = compiled_tests().filter(|test| test.part.name == name).map(|test| test.name).collect();
    if LinkedLab::of_part(name).is_none() {
        return match lab {
            Some(lab) if root.join(&lab.folder).join("checks/Cargo.toml").is_file() => in_file(
                &manifest,
                format!(
                    "no linked crate registers tests for part `{name}`; run `cargo lab generate`, and check that the \
                     tests in `register_lab!` belong to that part"
                ),
            ),
            None if known.is_empty() && !part.on_request => in_file(
                COURSE_FILE,
                format!("there is no part `{name}`; correct the name, or add a lab that defines it"),
            ),
            _ => Ok(()), // A student workspace omits the labs that were not selected.
        };
    }
    let own = lab.and_then(|lab| lab.part(name));
    if let Some(test) = part.tests.keys().find(|test| !known.contains(&test.as_str())) {
        let file = if own.is_some_and(|own| own.tests.contains_key(test)) { &manifest } else { COURSE_FILE };
        return in_file(file, format!("part {name} has no test `{test}`; expected one of {}", known.join(", ")));
    }
    let Some(own) = own else { return Ok(()) };
    // In labs 1 to 4 an instructor may have added a test that no file lists. It runs without points.
    let is_further_lab = lab.is_some_and(|lab| Path::new(&lab.folder).starts_with(LABS));
    if let Some(test) = known.iter().find(|test| is_further_lab && !own.tests.contains_key(**test)) {
        let error = format!("add `{test} = POINTS` to the tests of part {name}, and run `cargo lab generate`");
        return in_file(&manifest, error);
    }
    let steps = Vec::from_iter(compiled_steps().filter(|step| step.test.part.name == name).map(|step| step.test.name));
    if let Some(step) = own.steps.iter().find(|step| !steps.contains(&step.as_str())) {
        return in_file(&manifest, format!("part {name} has no step `{step}`; correct the name, or register the step"));
    }
    // An unlisted step would get no `#[test]` function, and the omission would go unnoticed.
    match steps.iter().find(|step| !own.steps.iter().any(|listed| listed == **step)) {
        Some(step) => {
            in_file(&manifest, format!("add `{step}` to the `steps` of part {name}, and run `cargo lab generate`"))
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suites::{PART_1A, PART_2A, PART_2B, Setup, step, test};

    const TESTS: &[LabTest] = &[
        test(PART_2A, "initial_election_2a", Setup::empty(), |_| ()),
        test(PART_2A, "reelection_2a", Setup::empty(), |_| ()),
        test(PART_2A, "many_elections_2a", Setup::empty(), |_| ()),
        test(PART_2B, "basic_agree_2b", Setup::empty(), |_| ()),
    ];

    crate::register_lab! {
        tests: [TESTS],
        steps: [&[step(PART_2A, 1, "step_vote_2a", Setup::empty(), |_| ())]],
    }

    fn workspace_with(parts: &[&str], change: impl FnOnce(&mut Course)) -> Result<Workspace, String> {
        let (mut course, mut metadata) = (Course::default(), Metadata::default());
        course.parts[1].tests.clear();
        change(&mut course);
        metadata.parts = Some(parts.iter().map(|part| (*part).to_owned()).collect());
        let workspace = Workspace::new(Path::new(""), course, &metadata)?;
        workspace.error.clone().map_or(Ok(workspace), Err)
    }

    #[test]
    fn the_course_gives_the_points_and_the_manifest_chooses_the_parts() {
        let workspace = workspace_with(&["2B", "2a"], |course| {
            course.parts[0].tests = [("reelection_2a".to_owned(), 77)].into();
            course.parts[1].title = "logs".to_owned();
        });
        let Workspace { parts, tests, .. } = workspace.unwrap();
        assert_eq!(parts, [PART_2A, Part { name: "2b", title: "logs" }]);
        assert!(tests.iter().all(|test| parts.contains(&test.part)));
        assert_eq!(Vec::from_iter(tests[..2].iter().map(|test| test.points)), [0, 77]);
    }

    #[test]
    fn an_optional_part_changes_the_digest_only_where_it_is_chosen() {
        let (course, mut without) = (workspace().course.clone(), workspace().course.clone());
        without.parts.retain(|part| !part.optional && !part.on_request);
        let [raft, warm_up] = [[PART_2A], [PART_1A]];
        assert_eq!(digest_of(&course, &raft), digest_of(&without, &raft));
        assert_ne!(digest_of(&course, &warm_up), digest_of(&without, &warm_up));
    }

    #[test]
    fn the_digest_of_the_default_course_is_the_one_in_stored_sweeps() {
        let mut course = Course::default();
        assert_eq!(digest_of(&course, &[]), "b8cdb03fd213ada0");
        course.weights.violations_percent = 20.0;
        assert_ne!(digest_of(&course, &[]), "b8cdb03fd213ada0");
    }

    #[test]
    fn the_swarm_has_half_of_the_adversarys_points_unless_it_is_listed() {
        let points = |listed: Option<u16>| {
            let mut part = Course::default().parts.swap_remove(0);
            part.tests = [("adversary_2a".to_owned(), 7)].into();
            part.tests.extend(listed.map(|points| ("swarm_2a".to_owned(), points)));
            let test = |name| compiled_tests().find(|test| test.name == name).expect("it is compiled");
            ["adversary_2a", "swarm_2a"].map(|name| points_of(test(name), &part))
        };
        assert_eq!([None, Some(5)].map(points), [[4, 3], [7, 5]]);
    }

    #[test]
    fn unknown_names_are_rejected() {
        let error = |parts, change: fn(&mut Course)| workspace_with(parts, change).err().expect("it is refused");
        assert!(error(&["2f"], |_| ()).starts_with("Cargo.toml: invalid `parts`: tests/course.toml has no part `2f`"));
        assert!(error(&["2a"], |course| course.parts[1].name = "9z".to_owned()).contains("there is no part `9z`"));
        let misplaced = error(&["2a"], |course| _ = course.parts[0].tests.insert("basic_3a".to_owned(), 1));
        assert!(misplaced.starts_with("tests/course.toml: part 2a has no test `basic_3a`"), "{misplaced}");
        assert!(error(&["2c"], |_| ()).ends_with("lab starter . --update --add 2c"));
    }

    #[test]
    fn the_manifest_of_a_further_lab_lists_each_registered_test() {
        let text =
            "version = 1\nlinked = 'l'\npart = [{ name = '2a', title = 't', crate = 'c', page = 'p', tests = {} }]";
        let lab = course_config::Lab::parse("labs/mine", text.as_bytes()).unwrap();
        let error = workspace_with(&["2a"], |course| course.labs = vec![lab]).err().expect("it is refused");
        assert!(error.starts_with("labs/mine/lab.toml: add `initial_election_2a = POINTS`"), "{error}");
    }

    #[test]
    fn a_manifest_lists_just_the_registered_steps() {
        let with_steps = |steps: &str| {
            let part = "name = '2a', title = 't', crate = 'c', page = 'p', tests = {}";
            let text = format!("version = 1\nlinked = 'l'\npart = [{{ {part}, steps = [{steps}] }}]");
            let lab = course_config::Lab::parse("tests/suites/mine", text.as_bytes()).unwrap();
            workspace_with(&["2a"], |course| course.labs = vec![lab]).err().unwrap_or_default()
        };
        assert_eq!(with_steps("'step_vote_2a'"), "");
        assert!(with_steps("").starts_with("tests/suites/mine/lab.toml: add `step_vote_2a` to the `steps`"));
        assert!(
            with_steps("'step_veto_2a'").starts_with("tests/suites/mine/lab.toml: part 2a has no step `step_veto_2a`")
        );
    }
}
