//! Computes the hashes that tie a result to the sources from which this program was compiled.

use std::collections::HashSet;
use std::fs;
use std::io::{self, BufRead, BufReader};
use std::path::{MAIN_SEPARATOR, Path};
use std::sync::LazyLock;

use course_config::{Course, Part};
use grading::student::digest_of;
use labsim::shared_sort;
use plumbing::compiler_inputs;

use super::{Package, compiled_list, compiled_packages, listed_files, root};
use crate::run::scan_cache;

/// Returns the version of the tests, followed by a hash of the sources of the tests and the simulator. The student's
/// code does not affect it.
pub fn version() -> &'static str {
    static VERSION: LazyLock<String> =
        LazyLock::new(|| format!("{} ({:08x})", env!("CARGO_PKG_VERSION"), digest_of_tests(compiled_packages()) >> 32));
    &VERSION
}

/// Returns a hash of the sources that decide a verdict: every lab's checks and adapter, and the crates that they use.
fn digest_of_tests(packages: &[Package]) -> u64 {
    // `tests` contains manifests that students edit, and the runner only runs tests and reports on them.
    const WITHOUT_VERDICTS: [&str; 2] = ["tests", "tests/tools/runner"];
    let has_verdicts = |package: &&Package| {
        course_config::layout::is_of_checks(&format!("{}/src", package.name))
            && !WITHOUT_VERDICTS.contains(&package.name)
    };
    let checks = packages.iter().filter(has_verdicts).flat_map(|package| &package.files);
    let all = packages.iter().flat_map(|package| &package.files);
    let adapters = all.filter(|(_, name)| name.starts_with("tests/src/") && name.contains("_adapter"));
    digest_of_files(checks.chain(adapters).collect())
}

/// Returns a hash of all sources that can affect a run. Programs with the same hash give the same run for a seed.
pub fn digest() -> &'static str {
    static DIGEST: LazyLock<String> = LazyLock::new(|| with_unlisted(digest_of_packages(compiled_packages().iter())));
    &DIGEST
}

/// Returns a hash of all sources that can affect a run of `part`.
pub(crate) fn digest_of_part(course: &Course, part: &str) -> String {
    with_unlisted(digest_of_listed(course, part))
}

/// Like [`digest_of_part`], but covers only what the build scripts have listed. `lab` and `cargo test` agree on it.
pub(crate) fn digest_of_listed(course: &Course, part: &str) -> u64 {
    let needed = course.needed_by(part);
    let (used, others): (Vec<_>, Vec<_>) =
        course.parts.iter().partition(|other| other.name == part || needed.contains(&other.name));
    let is_in = |parts: &[&Part], package: &Package| parts.iter().any(|part| part.package == package.name);
    digest_of_packages(compiled_packages().iter().filter(|package| is_in(&used, package) || !is_in(&others, package)))
}

/// True if the compiler has read a file that no build script has listed, such as one outside the workspace.
pub(crate) fn has_unlisted_inputs() -> bool {
    static HAS_UNLISTED: LazyLock<bool> = LazyLock::new(|| {
        let Some(root) = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3) else { return false };
        let listed = HashSet::<&str>::from_iter(listed_files());
        let inputs = compiler_inputs::of(&std::env::current_exe().unwrap_or_default(), root);
        inputs.iter().any(|path| !listed.contains(&*path.to_string_lossy().replace(MAIN_SEPARATOR, "/")))
    });
    *HAS_UNLISTED
}

/// Formats the hash of `listed` sources. Only the executable shows what was compiled from any others, so it is included.
fn with_unlisted(listed: u64) -> String {
    let unlisted = has_unlisted_inputs().then(|| digest_of(digest_of_program().as_bytes()));
    format!("{:016x}", listed ^ unlisted.unwrap_or(0))
}

fn digest_of_packages<'a>(packages: impl Iterator<Item = &'a Package<'a>> + Clone) -> u64 {
    let settings = Vec::from_iter(packages.clone().filter_map(|package| Some((package.settings?, package.name))));
    digest_of_files(packages.flat_map(|package| &package.files).chain(&settings).collect())
}

fn digest_of_files(mut files: Vec<&(u64, &str)>) -> u64 {
    shared_sort::by_key(&mut files, |(_, name)| *name);
    let list = String::from_iter(files.iter().map(|(digest, name)| format!("{digest:016x} {name}\n")));
    digest_of(list.as_bytes())
}

/// Returns a checksum of this program's executable, which changes whenever the build differs in any way.
pub(crate) fn digest_of_program() -> String {
    let program = std::env::current_exe().unwrap_or_default();
    let checksum = || checksum_of(&program).unwrap_or_default();
    // With debug information the executable exceeds 100 MB, so cache its checksum for each build.
    let (Some(root), Some(name), Ok(file)) = (root(), program.file_name(), program.metadata()) else {
        return checksum();
    };
    let build = format!("{program:?} {} {:?}", file.len(), file.modified());
    scan_cache::cached(&root, &format!("checksum-{}", name.display()), &build, |_| checksum())
}

/// Returns the length and the CRC-32 of a file, without loading all of it.
fn checksum_of(path: &Path) -> io::Result<String> {
    let mut file = BufReader::with_capacity(1 << 16, fs::File::open(path)?);
    let mut hasher = crc32fast::Hasher::new();
    while let chunk @ [_, ..] = file.fill_buf()? {
        hasher.update(chunk);
        let length = chunk.len();
        file.consume(length);
    }
    Ok(format!("{:08x}{:08x}", file.get_ref().metadata()?.len() as u32, hasher.finalize()))
}

/// Returns a hash that changes whenever a listed package is rebuilt. It is much cheaper to compute than [`digest`].
pub(crate) fn build_id() -> u64 {
    static ID: LazyLock<u64> = LazyLock::new(|| digest_of(compiled_list().as_bytes()));
    *ID
}

#[cfg(test)]
mod tests {
    use std::time::UNIX_EPOCH;

    use super::*;

    #[test]
    fn the_stored_digest_of_sources_does_not_depend_on_the_compiler() {
        // This is SipHash 2-4 of no bytes, with a key of zeros.
        assert_eq!(digest_of(b"\r"), 0x1e92_4b9d_7377_00d7);
        assert_eq!(
            digest_of_files(vec![&(2, "b.rs"), &(1, "a.rs")]),
            digest_of(b"0000000000000001 a.rs\n0000000000000002 b.rs\n")
        );
    }

    #[test]
    fn a_checksum_covers_every_chunk_of_a_file() {
        let bytes = Vec::from_iter((0..200_000_u32).map(|at| (at % 251) as u8));
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, &bytes).unwrap();
        assert_eq!(checksum_of(file.path()).unwrap(), format!("00030d40{:08x}", crc32fast::hash(&bytes)));
    }

    #[test]
    fn the_version_follows_the_checks_of_every_lab_and_nothing_else() {
        let names = [
            "tests/framework/grading",
            "tests/suites/shards/checks",
            "labs/paxos/checks",
            "labs/paxos",
            "raft",
            "tests",
            "tests/tools/runner",
        ];
        let digest_after_edit = |edited: &str| {
            let package =
                |name| Package { name, at: UNIX_EPOCH, files: vec![(u64::from(name == edited), name)], settings: None };
            digest_of_tests(&names.map(package))
        };
        let changes = names.map(|name| digest_after_edit(name) != digest_after_edit(""));
        assert_eq!(changes, [true, true, true, false, false, false, false]);

        let with_adapter = |digest| {
            let files = vec![(digest, "tests/src/student_adapter.rs")];
            digest_of_tests(&[Package { name: "tests", at: UNIX_EPOCH, files, settings: None }])
        };
        assert_ne!(with_adapter(0), with_adapter(1));
    }
}
