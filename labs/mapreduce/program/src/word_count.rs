//! Defines the word count job and reads its output files.

use std::collections::HashMap;
use std::io::ErrorKind;

use anyhow::{Context, Result, bail, ensure};
use mapreduce_interface::{Files, Job, Pair, decode, output_name};

pub(crate) struct WordCount;

/// Returns true for the six characters that C's `isspace` accepts. Rust's `is_ascii_whitespace` excludes
/// the vertical tab.
pub(crate) fn is_space(char: char) -> bool {
    matches!(char, ' ' | '\t'..='\r')
}

pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(is_space).filter(|word| !word.is_empty())
}

impl Job for WordCount {
    /// Returns one pair for each distinct word, and so does the work of the paper's combiner (section 4.3).
    fn map(&self, _: &str, contents: &str) -> Vec<Pair> {
        let mut counts: HashMap<&str, u64> = HashMap::new();
        for word in words(contents) {
            *counts.entry(word).or_default() += 1;
        }
        counts.into_iter().map(|(word, count)| (word.to_owned(), count.to_string())).collect()
    }

    fn reduce(&self, key: &str, values: &[String]) -> String {
        let parse = |value: &String| {
            value
                .parse::<u64>()
                .unwrap_or_else(|_| panic!("reduce received {value:?} for {key:?}, but map only emits numbers"))
        };
        values.iter().map(parse).sum::<u64>().to_string()
    }
}

/// Reads the counts from all output files, sorted by word. Fails if a word appears twice or the counts do
/// not add up to `words`.
pub(crate) fn read_counts(files: &dyn Files, reduces: usize, words: u64) -> Result<Vec<(String, u64)>> {
    let mut counts = Vec::new();
    for name in (0..reduces).map(output_name) {
        let bytes = match files.read(&name) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            other => other?,
        };
        for (word, count) in decode(&bytes).with_context(|| name.clone())? {
            counts.push((word, count.parse().with_context(|| format!("{name} contains the invalid count {count:?}"))?));
        }
    }
    counts.sort();
    if let Some(pair) = counts.windows(2).find(|pair| pair[0].0 == pair[1].0) {
        bail!("the word {:?} appears twice", pair[0].0);
    }
    let sum = counts.iter().map(|(_, count)| *count).fold(0, u64::saturating_add);
    ensure!(sum == words, "the counts add up to {sum}, but the inputs contain {words} words");
    Ok(counts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::folder::Folder;

    #[test]
    fn wrong_outputs_are_rejected() {
        for (output, reason) in [
            ("a\t1\na\t2\n", "\"a\" appears twice"),
            ("a\t2\n", "add up to 2, but the inputs contain 3"),
            ("a\t3", "out-1: line 1 is cut off"),
            ("a\tmany\n", "out-1 contains the invalid count \"many\""),
        ] {
            let folder = tempfile::tempdir().unwrap();
            let files = Folder(folder.path().to_owned());
            files.append("out-1", output.as_bytes()).unwrap();
            let error = format!("{:#}", read_counts(&files, 2, 3).unwrap_err());
            assert!(error.contains(reason), "{error}");
        }
    }
}
