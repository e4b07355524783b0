//! Tests the contents of the installable `lab` packages, and checks that a course package does not leak any solutions.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;

use flate2::read::MultiGzDecoder;
use starter::{Files, Package, Sources, Starter, collect};
use tempfile::TempDir;

use super::lab_command::{stderr, stdout};
use super::root;
use super::starter::{
    ALL_PARTS, EXCEPTIONS, OF_LAB_4, code_lines, of_lab_4, passages, rejects, sources, starter, succeeds,
};

/// The folders that contain all or part of a Raft solution.
const RAFTS: [&str; 4] =
    ["raft/src", "tests/suites/raft/solutions", "tests/suites/raft/bugs", "tests/suites/raft/habits"];
/// The folders that contain all or part of a solution to the key-value labs.
const SERVICES: [&str; 10] = [
    "kvraft/src",
    "kvraft/single/src",
    "kvraft/shards/src",
    "tests/suites/kv/bugs",
    "tests/suites/kv/habits",
    "tests/suites/kv/solutions",
    "tests/suites/shards/bugs",
    "tests/suites/shards/habits",
    "tests/suites/shards/solutions",
    "tests/suites/single/solutions",
];
/// The folders that contain the partial solutions that lab 4 builds on.
const PARTIAL_SOLUTIONS: [&str; 2] = ["kvraft/replica/src", "kvraft/versioned/src"];

/// The end of the declaration of `ApplyMsg`. It is not a leak, because the interface documentation prescribes it.
const INTERFACE: &str = "Snapshot { index: Index, term: Term, data: Bytes }, }";

fn lab_package(place: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_course"));
    command.arg("package").arg(place).current_dir(root());
    command
}

/// Returns the sources that are embedded in a package's `lab` command.
fn carried(package: &Package) -> Sources {
    Sources::unpack(&package.files()[Path::new(Package::SOURCES_FILE)]).expect("it is an archive")
}

/// Adds a file to `files`. If it is a gzip or tar archive, recursively adds its contents instead.
fn unpack(path: PathBuf, bytes: Vec<u8>, files: &mut Files) {
    let whole = |reader: &mut dyn Read| {
        let mut bytes = Vec::new();
        reader.read_to_end(&mut bytes).expect("the archive is whole");
        bytes
    };
    if bytes.starts_with(b"\x1f\x8b") {
        unpack(path, whole(&mut MultiGzDecoder::new(&bytes[..])), files);
    } else if bytes.get(257..262) == Some(b"ustar") {
        for entry in tar::Archive::new(&bytes[..]).entries().expect("it is an archive") {
            let mut entry = entry.expect("the archive is whole");
            unpack(path.join(entry.path().expect("it has a name")), whole(&mut entry), files);
        }
    } else {
        // Allow only text and PNGs without trailing data, because any other format could hide text from the search.
        let is_picture = bytes.starts_with(b"\x89PNG") && bytes.ends_with(b"IEND\xae\x42\x60\x82");
        assert!(is_picture || str::from_utf8(&bytes).is_ok(), "{} cannot be searched", path.display());
        files.insert(path, bytes);
    }
}

fn without_whitespace(text: &str) -> String {
    text.split_whitespace().collect()
}

/// Maps each code passage in `folders`, with whitespace removed, to its file. Passages that also appear in a skeleton
/// are excluded, because the tests in `starter.rs` check those.
fn secrets(folders: &[&str]) -> BTreeMap<String, PathBuf> {
    let skeletons = sources().files.into_iter().filter(|(path, _)| path.iter().any(|name| name == "skeleton"));
    let given: String = skeletons.map(|(_, bytes)| code_lines(&String::from_utf8_lossy(&bytes)).concat()).collect();
    let given = without_whitespace(&given);
    let mut secrets = BTreeMap::new();
    for folder in folders {
        let before = secrets.len();
        for (path, bytes) in collect(root(), [*folder]).expect("the folder is there") {
            let text = String::from_utf8_lossy(&bytes);
            // Strip the `+` and `-` prefixes of diffs, and skip the prose headers of bug and habit files.
            let lines =
                text.lines().filter(|line| !line.starts_with("# ")).map(|line| line.trim_start_matches(['+', '-']));
            let found = passages(Vec::from_iter(lines).join("\n").as_bytes());
            let found = found
                .iter()
                .filter(|passage| !EXCEPTIONS.iter().chain([&INTERFACE]).any(|words| passage.contains(words)));
            let found = found.map(|passage| without_whitespace(passage)).filter(|passage| !given.contains(passage));
            secrets.extend(found.map(|passage| (passage, path.clone())));
        }
        assert!(secrets.len() > before + 20, "{folder} has hardly any passages");
    }
    secrets
}

/// Searches an archive for the `secrets`, ignoring whitespace and including comments. Returns one message per leak.
/// `clean` caches the file contents that had no leak, so that later calls skip them.
fn leaks(archive: Vec<u8>, secrets: &BTreeMap<String, PathBuf>, clean: &mut BTreeSet<Vec<u8>>) -> BTreeSet<String> {
    /// The length in bytes of the prefix by which passages are indexed.
    const START: usize = 16;
    let mut by_start = std::collections::HashMap::<&[u8], Vec<_>>::new();
    secrets.iter().for_each(|secret| by_start.entry(&secret.0.as_bytes()[..START]).or_default().push(secret));
    // A table of three-byte prefixes quickly rules out most positions, where no passage can start.
    let slot = |bytes: &[u8]| (bytes[0] as usize) << 16 | (bytes[1] as usize) << 8 | bytes[2] as usize;
    let mut may_begin = vec![false; 1 << 24];
    by_start.keys().for_each(|start| may_begin[slot(start)] = true);
    let (mut files, mut leaks) = (Files::new(), BTreeSet::new());
    unpack(PathBuf::new(), archive, &mut files);
    assert!(files.len() > 400, "the search saw only {} files", files.len());
    files.retain(|_, bytes| !clean.contains(bytes));
    for (path, bytes) in &files {
        let Ok(text) = str::from_utf8(bytes) else { continue };
        let leaks_before = leaks.len();
        let comments = text.lines().filter_map(|line| line.trim().strip_prefix("//"));
        let comments = comments.map(|comment| comment.trim_start_matches(['/', '!']));
        let text = without_whitespace(&String::from_iter(code_lines(text).into_iter().chain(comments))).into_bytes();
        for at in (0..text.len().saturating_sub(START)).filter(|at| may_begin[slot(&text[*at..])]) {
            let candidates = by_start.get(&text[at..at + START]).into_iter().flatten();
            for (passage, origin) in candidates.filter(|(passage, _)| text[at..].starts_with(passage.as_bytes())) {
                leaks.insert(format!("{} has, of {}: {passage}", path.display(), origin.display()));
            }
        }
        if leaks.len() == leaks_before {
            clean.insert(bytes.clone());
        }
    }
    leaks
}

#[test]
#[ignore = "takes several seconds"]
fn a_course_package_has_no_passage_of_any_solution() {
    let (sources, folder) = (sources(), TempDir::new().expect("there is room"));
    let all = secrets(&[&RAFTS[..], &SERVICES, &PARTIAL_SOLUTIONS].concat());
    let file = folder.path().join("new/raftlab.tar.gz");
    assert!(succeeds(&mut lab_package(&file)).contains("It contains no solutions."));
    let grading = Package::for_grading(&sources, &["2a", "2b"]).unwrap();
    let mut clean = BTreeSet::new();
    for archive in [fs::read(&file).expect("it was written"), grading.archive()] {
        assert_eq!(leaks(archive, &all, &mut clean), BTreeSet::new());
    }

    // A course that starts at lab 3 gets the Raft solution and no other. This also proves that the search finds leaks.
    assert!(succeeds(lab_package(&file).args(["--parts", "3a,3b"])).contains("can read the solution to raft."));
    let found = leaks(fs::read(&file).expect("it was written"), &all, &mut clean);
    let (raft, others): (Vec<_>, Vec<_>) = found.iter().partition(|leak| leak.contains("course.tar.gz/raft/src/"));
    assert!(raft.len() > 1000 && others.is_empty(), "{} passages of Raft, and {others:#?}", raft.len());
}

/// The passage search would miss a leak in a single line, a hint or a test, so this test compares whole files.
#[test]
fn a_course_package_has_only_what_its_starter_has() {
    assert_packages_match_their_starters(&["2a,2b"]);
}

#[test]
#[ignore = "takes several seconds"]
fn the_packages_of_other_courses_have_only_what_their_starters_have() {
    assert_packages_match_their_starters(&["1a,1b,2a,2b,2c,2d,2e,3a,3b", "3a,3b", "4a,4b,4c", ALL_PARTS]);
}

fn assert_packages_match_their_starters(courses: &[&str]) {
    let sources = sources();
    for parts in courses {
        let names = Vec::from_iter(parts.split(','));
        let (carried, expected) = (carried(&Package::for_course(&sources, &names).unwrap()), starter(parts));
        assert_eq!(carried.part_names().unwrap(), names);
        assert!(Starter::new(&carried, &names).unwrap().files() == expected.files(), "the starter of {parts} differs");
        let given = BTreeSet::from_iter(expected.files().values());
        let others = carried.files.iter().filter(|(_, bytes)| !given.contains(bytes)).map(|(path, _)| path);
        // The generator adapts these files to the selected parts, so they may differ.
        let fitted = [
            "Cargo.toml",
            "Cargo.lock",
            "README.md",
            "labs.rs",
            "linked_labs.rs",
            "parts.rs",
            "course-parts.txt",
            "crate_links.txt",
        ];
        let others = others.filter(|path| {
            !fitted.iter().chain(&[starter::INDEX, ".cargo/config.toml"]).any(|name| path.ends_with(name))
        });
        let others = Vec::from_iter(others.filter(|path| !path.starts_with("raft/skeleton")));
        assert!(others.is_empty(), "the package of {parts} has more than its starter: {others:?}");
        assert!(
            !expected
                .files()
                .keys()
                .any(|path| path.starts_with("tests/starter") || path.starts_with("tests/tools/grader"))
        );
    }
}

#[test]
#[ignore = "takes more than a second"]
fn a_course_package_makes_starters_of_its_own_parts_only() {
    let parts = ["2a", "2b", "2c", "2d", "3a"];
    let carried = carried(&Package::for_course(&sources(), &parts).unwrap());
    assert!(Starter::new(&carried, &["2a"]).unwrap().files() == starter("2a").files());
    for (part, reason) in
        [("3a", "which you write yourself in this course"), ("1a", "2d, 3a and does not include part 1a")]
    {
        let error = Starter::new(&carried, &[part]).expect_err("it is refused");
        assert!(error.contains(reason), "{error}");
    }
    assert!(Package::for_course(&carried, &parts).expect_err("it is refused").contains("the instructor's `lab`"));
}

#[test]
#[ignore = "takes several seconds"]
fn a_course_package_carries_partial_solutions_only_for_the_sharded_store() {
    let sources = sources();
    let of_course = |parts: &str| carried(&Package::for_course(&sources, &Vec::from_iter(parts.split(','))).unwrap());
    let usual = sources.default_part_names().unwrap().join(",");
    let without = of_course(&usual);
    assert_eq!(of_lab_4(&without.files), [""; 0]);
    let error = Starter::new(&without, &Vec::from_iter(ALL_PARTS.split(','))).expect_err("it is refused");
    assert!(error.contains("does not include part 4a") && error.contains("ask your instructor"), "{error}");

    // The default starter must not reveal the solution to a part that the student still has to implement.
    for (parts, default) in [("4a,4b", "4a,4b"), ("2a,2b,2c,2d,4a", "2a,2b,2c,2d,4a"), (ALL_PARTS, &usual)] {
        let with = of_course(parts);
        assert_eq!(of_lab_4(&with.files), OF_LAB_4);
        assert!(!with.files.keys().any(|path| path.starts_with("kvraft/shards/src")));
        assert_eq!(with.default_part_names().unwrap().join(","), default);
    }
}

#[test]
fn the_package_command_says_which_solutions_it_includes() {
    let folder = TempDir::new().expect("there is room");
    let told = succeeds(lab_package(folder.path()).args(["--parts", "4a"]));
    assert!(told.contains("the solution to raft, and parts of the solutions to 1A, 3A, RSM and VKV"), "{told}");
}

#[test]
#[ignore = "takes several seconds"]
fn the_instructors_lab_makes_the_same_packages_as_a_clone() {
    let sources = sources();
    let instructors = Package::for_instructor(&sources).unwrap();
    assert_eq!(instructors.solved_crates(), ["raft"]);
    let carried = carried(&instructors);
    assert!(Package::for_instructor(&carried).unwrap().files() == instructors.files());
    for part in ["3a", "4a"] {
        let [ours, theirs] = [&sources, &carried].map(|sources| Package::for_course(sources, &[part]).unwrap());
        assert!(ours.files() == theirs.files(), "{part}");
    }
    assert_eq!(carried.default_part_names(), sources.default_part_names());
}

#[test]
#[ignore = "takes several seconds"]
fn each_package_has_the_lock_file_that_it_needs_and_students_get_no_grader() {
    let folder = TempDir::new().expect("there is room");
    for (name, flags) in [("instructor", &["--instructor"][..]), ("course", &[])] {
        let package = folder.path().join(name);
        succeeds(lab_package(&package).args(flags));
        let mut cargo = Command::new(env!("CARGO"));
        let told =
            cargo.args(["tree", "--locked", "--prefix", "none"]).current_dir(&package).output().expect("it starts");
        assert!(
            told.status.success() && !stderr(&told).contains("warning"),
            "{name}: {}\nafter a change of dependencies, run: make installed-lock",
            stderr(&told)
        );
        let lock = fs::read_to_string(package.join("Cargo.lock")).expect("it was written");
        let has_grader = [
            package.join("tests/tools/grader").exists(),
            stdout(&told).contains("\ngrader "),
            lock.contains("landlock"),
        ];
        assert_eq!(has_grader, [name == "instructor"; 3], "{name}");
    }
    rejects(&mut lab_package(&folder.path().join("course")), "is not empty");
    rejects(&mut lab_package(&folder.path().join("course.zip")), "end the name with .tar.gz");
    rejects(lab_package(&folder.path().join("other")).args(["--parts", "2b"]), "include that part too");
    assert_eq!(fs::read_dir(&folder).expect("it is there").count(), 2);
}
