//! Checks that the files passed to `lab report` contain every shard of a sweep exactly once.

use std::collections::BTreeMap;

use course_config::Shard;

use crate::report::ShardLabel;

/// The shards found in the files passed to `lab report`, grouped by sweep checksum and shard count.
#[derive(Default)]
pub(super) struct ShardList(BTreeMap<(u32, u32), BTreeMap<Shard, Vec<Occurrence>>>);

/// A file that contains runs of a shard.
struct Occurrence {
    file: String,
    is_complete: bool,
}

impl ShardList {
    pub(super) fn add(&mut self, file: &str, label: ShardLabel, runs: u64) {
        let of_sweep = self.0.entry((label.sweep, label.shard.count)).or_default();
        let occurrence = Occurrence { file: file.to_owned(), is_complete: runs >= label.planned };
        of_sweep.entry(label.shard).or_default().push(occurrence);
    }

    /// Checks that every shard is present and complete, and prints a warning for each duplicate.
    ///
    /// # Errors
    ///
    /// If a shard is missing or was interrupted.
    pub(super) fn check(&self) -> Result<(), String> {
        let mut faults = Vec::new();
        for found in self.0.values() {
            let files = |shard| Vec::from_iter(found[shard].iter().map(|occurrence| &*occurrence.file)).join(" and ");
            let all = found.keys().take(1).flat_map(|shard| shard.siblings());
            let missing = Vec::from_iter(all.filter(|shard| !found.contains_key(shard)).map(String::from));
            match &missing[..] {
                [] => {}
                [shard] => faults.push(format!("shard {shard} is missing")),
                shards => faults.push(format!("shards {} are missing", shards.join(", "))),
            }
            for (shard, occurrences) in found {
                if occurrences.len() > 1 {
                    eprintln!("warning: shard {shard} is duplicated in {}; each run counts once", files(shard));
                }
                if !occurrences.iter().any(|occurrence| occurrence.is_complete) {
                    faults.push(format!("shard {shard} is incomplete in {}", files(shard)));
                }
            }
        }
        if self.0.len() > 1 && !faults.is_empty() {
            faults
                .push("the files are shards of different sweeps: their tests, seeds or shard counts differ".to_owned());
        }
        if faults.is_empty() {
            return Ok(());
        }
        Err(format!(
            "{}\nthe report card is incomplete; run those shards with --shard and include their results files",
            faults.join("\n")
        ))
    }
}
