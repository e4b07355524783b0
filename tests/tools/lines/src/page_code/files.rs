//! Describes the student's source files for the page.

use serde_json::{Value, json};

use super::colors::Painter;
use crate::probe::Kind;
use crate::source::{Source, Sources};

/// `reached` has the number of hits of each probe in the whole run.
pub(super) fn pack(sources: &Sources, reached: &[Vec<u64>]) -> Vec<Value> {
    let mut painter = Painter::default();
    let files = sources.0.iter().zip(reached).map(|(file, hits)| {
        json!({
            "name": sources.short_name(file),
            "path": file.path,
            "text": file.text,
            "colors": painter.colors(file),
            "counts": counts(file, hits),
        })
    });
    files.collect()
}

/// Says for each line how often its first statement has begun, unless it has none with a probe.
fn counts(file: &Source, hits: &[u64]) -> Vec<Option<u64>> {
    let mut counts = vec![None; file.text.lines().count()];
    // An outer statement has an earlier probe than those inside it, so it overwrites their counts.
    for (index, probe) in file.probes.iter().enumerate().rev() {
        let Kind::Step { lines, .. } = &probe.kind else { continue };
        for line in lines {
            counts[line - 1] = (!file.dropped.contains(&index)).then_some(hits[index]);
        }
    }
    counts
}
