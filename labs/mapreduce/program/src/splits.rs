//! Divides the user's files into splits of roughly equal size (section 3.1 of the paper), without breaking any word.
//!
//! As a result, a worker's memory usage does not depend on file sizes, many small files are combined into a few tasks,
//! and invalid input is rejected before any worker starts.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use mapreduce_interface::Files;

use crate::word_count::{is_space, words};

const SPLIT_BYTES: usize = 2 << 20;
const WORD_BYTES_MAX: usize = 1 << 20;
const TOTAL_BYTES_MAX: u64 = 4 << 30;
const TOO_LARGE: &str = "the inputs exceed 4 GiB; divide them among several jobs";

/// The inputs of the map tasks. There is at least one split.
#[derive(Default)]
pub(crate) struct Splits {
    pub(crate) names: Vec<String>,
    pub(crate) words: u64,
}

/// Reads the files at `paths` and writes their contents to the shared `files` as splits.
pub(crate) fn write(paths: &[PathBuf], files: &dyn Files) -> Result<Splits> {
    // Check all paths first, so that obvious errors are reported before any data is copied.
    let mut known_bytes = 0;
    for path in paths {
        let metadata = fs::metadata(path).map_err(|error| unreadable(path, error))?;
        ensure!(!metadata.is_dir(), "{} is a folder; pass the files inside it instead", path.display());
        known_bytes += metadata.len();
        ensure!(known_bytes <= TOTAL_BYTES_MAX, TOO_LARGE);
    }

    let mut splits = Splits::default();
    let mut split = String::new();
    let mut read_bytes = 0; // The length of a pipe is not known beforehand.
    for path in paths {
        let file = File::open(path).map_err(|error| unreadable(path, error))?;
        let add_chunk = |chunk: &str| {
            read_bytes += chunk.len() as u64;
            ensure!(read_bytes <= TOTAL_BYTES_MAX, TOO_LARGE);
            if split.len() >= SPLIT_BYTES {
                splits.add(&std::mem::take(&mut split), files)?;
            }
            // Strip byte order marks, which can appear in the middle of a file that was created by concatenation.
            split.extend(chunk.split('\u{feff}'));
            Ok(())
        };
        read_chunks(file, SPLIT_BYTES / 32, add_chunk).with_context(|| path.display().to_string())?;
        split.push('\n');
    }
    splits.add(&split, files)?;
    Ok(splits)
}

fn unreadable(path: &Path, error: io::Error) -> anyhow::Error {
    let advice = match error.kind() {
        io::ErrorKind::PermissionDenied => "check its permissions",
        _ if path == Path::new("-") => "use /dev/stdin to read standard input",
        _ => "check the path",
    };
    anyhow!("cannot read {}: {error}; {advice}", path.display())
}

impl Splits {
    fn add(&mut self, text: &str, files: &dyn Files) -> Result<()> {
        let name = format!("in-{}", self.names.len());
        files
            .append(&name, text.as_bytes())
            .context("cannot write a split; set TMPDIR to a folder with enough free space")?;
        self.names.push(name);
        self.words += words(text).count() as u64;
        Ok(())
    }
}

/// Reads text in blocks of `block_bytes` and passes it to `take` in chunks that end at word boundaries.
fn read_chunks(mut reader: impl Read, block_bytes: usize, mut take: impl FnMut(&str) -> Result<()>) -> Result<()> {
    // Skip a UTF-8 byte order mark, and reject a UTF-16 one.
    let mut rest = Vec::new();
    reader.by_ref().take(3).read_to_end(&mut rest)?;
    match rest[..] {
        [0xef, 0xbb, 0xbf] => rest.clear(),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => bail!("it is UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`"),
        _ => {}
    }
    let mut line = 1;
    loop {
        let is_at_end = reader.by_ref().take(block_bytes as u64).read_to_end(&mut rest)? == 0;
        let line_of = |offset: usize| line + rest[..offset].iter().filter(|byte| **byte == b'\n').count();
        if let Some(offset) = rest.iter().position(|byte| *byte == 0) {
            bail!("line {} contains a NUL byte; the input must be UTF-8 text, not binary or UTF-16", line_of(offset));
        }

        // The last word may continue in the next block, so it stays in the buffer. Limiting the length of a word keeps
        // the buffer bounded.
        let is_gap = |byte: &u8| is_space(char::from(*byte));
        let first_word_bytes = rest.iter().position(is_gap).unwrap_or(rest.len());
        ensure!(
            first_word_bytes <= WORD_BYTES_MAX,
            "line {line} contains a word longer than 1 MiB; split it with spaces"
        );
        let end = if is_at_end { rest.len() } else { rest.iter().rposition(is_gap).map_or(0, |gap| gap + 1) };
        let chunk = str::from_utf8(&rest[..end]).map_err(|error| {
            let line = line_of(error.valid_up_to());
            anyhow!("line {line} is not UTF-8; convert the file, for example with `iconv -f WINDOWS-1252 -t UTF-8`")
        })?;
        take(chunk)?;
        if is_at_end {
            return Ok(());
        }
        line = line_of(end);
        rest.drain(..end);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn chunking_preserves_words(text in "[aà日 \n\r]{0,30}", block_bytes in 1..9_usize) {
            let mut found = Vec::new();
            let take = |chunk: &str| {
                found.extend(words(chunk).map(str::to_owned));
                Ok(())
            };
            read_chunks(text.as_bytes(), block_bytes, take).unwrap();
            prop_assert_eq!(found, Vec::from_iter(text.split_whitespace()));
        }

        #[test]
        fn invalid_utf8_is_reported_with_its_line_number(text in "[aà \n]{0,30}", block_bytes in 1..9_usize) {
            let bytes = [text.as_bytes(), b"\xe9 and\nmore"].concat();
            let error = read_chunks(&bytes[..], block_bytes, |_| Ok(())).unwrap_err().to_string();
            let expected = format!("line {} is not UTF-8", text.split('\n').count());
            prop_assert!(error.starts_with(&expected), "{}", error);
        }
    }
}
