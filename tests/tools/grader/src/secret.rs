//! Derives the grading seeds from the instructor's secret.
//!
//! All tests start from the same seed, so a single command can reproduce every run. That seed is an HMAC of the graded
//! parts' names, so publishing the seeds for one assignment reveals nothing about the secret or about the seeds for
//! other parts.

use std::io::{ErrorKind, Write};
use std::path::Path;

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

use crate::files::at;

/// The minimum length of a secret. Students who know the seeds could find a shorter secret by brute force.
const BYTES_MIN: usize = 16;
/// The range of the first secret seed, far from the seeds that students run.
const FIRST_SEEDS: std::ops::Range<u64> = 1_000_000_000_000..10_000_000_000_000;

/// The contents of a secret file, without leading or trailing whitespace.
pub(crate) struct Secret(Vec<u8>);

impl Secret {
    /// Reads the secret in `path`, first generating a random one if the file is missing.
    pub(crate) fn read_or_create(path: &Path) -> Result<Self, String> {
        if !path.exists() {
            let advice = |error: std::io::Error| {
                format!(
                    "cannot save a new secret to {} ({}); specify a file in a writable folder",
                    path.display(),
                    error.kind()
                )
            };
            create(path).map_err(advice)?;
        }
        let bytes = std::fs::read(path).map_err(at(path))?;
        let secret = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&bytes).trim_ascii();
        if secret.len() < BYTES_MIN {
            return Err(format!(
                "the secret in {} is shorter than {BYTES_MIN} bytes and could be guessed; to generate a new secret, \
                 specify a file that does not exist yet",
                path.display()
            ));
        }
        Ok(Self(secret.to_owned()))
    }

    /// Returns the first seed of an assignment that consists of these parts.
    pub(crate) fn first_seed(&self, parts: &[&str]) -> u64 {
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.0).expect("a key may have any length");
        mac.update(format!("raftlab seeds 1: {}", parts.join(",")).as_bytes());
        let bytes = mac.finalize().into_bytes();
        let number = u64::from_be_bytes(*bytes.first_chunk().expect("SHA-256 has 32 bytes"));
        FIRST_SEEDS.start + number % (FIRST_SEEDS.end - FIRST_SEEDS.start)
    }
}

/// Writes a new secret that only the current user can read. If several shards start concurrently, the first one wins.
fn create(path: &Path) -> std::io::Result<()> {
    let mut random = [0; 32];
    getrandom::fill(&mut random).map_err(|error| std::io::Error::other(error.to_string()))?;
    let folder = path.parent().filter(|folder| *folder != Path::new("")).unwrap_or(Path::new("."));
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    writeln!(file, "{}", String::from_iter(random.map(|byte| format!("{byte:02x}"))))?;
    file.as_file().sync_all()?;
    match file.persist_noclobber(path) {
        Ok(_) => {
            eprintln!(
                "note: saved a new secret to {}; it determines the seeds, so do not share it with students",
                path.display()
            )
        }
        Err(failed) if failed.error.kind() == ErrorKind::AlreadyExists => {}
        Err(failed) => return Err(failed.error),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first_seed(contents: &str, parts: &[&str]) -> Result<u64, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, contents).unwrap();
        Secret::read_or_create(file.path()).map(|secret| secret.first_seed(parts))
    }

    /// The expected seed was computed with Python's `hmac`. It must never change, so that stored secrets stay valid.
    #[test]
    fn a_secret_names_the_same_seeds_however_its_file_was_saved() {
        for contents in ["correct horse battery", "\u{feff}correct horse battery\r\n"] {
            assert_eq!(first_seed(contents, &["2a", "2b"]), Ok(1_324_365_171_911));
        }
        assert_ne!(first_seed("correct horse battery", &["2a"]), first_seed("correct horse battery", &["2b"]));
        assert!(first_seed("raft\n", &["2a"]).unwrap_err().contains("could be guessed"));
    }

    #[test]
    fn shards_that_begin_concurrently_share_one_new_secret() {
        let folder = tempfile::tempdir().unwrap();
        let seed = |name: &str| Secret::read_or_create(&folder.path().join(name)).unwrap().first_seed(&["2a"]);
        let seeds =
            std::thread::scope(|scope| [(); 8].map(|()| scope.spawn(|| seed("a"))).map(|each| each.join().unwrap()));
        assert!(seeds.iter().all(|other| *other == seeds[0]) && seed("b") != seeds[0], "{seeds:?}");
    }
}
