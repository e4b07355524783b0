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

/// Says for each line how often its first statement or guard has begun, unless it has none with a probe.
fn counts(file: &Source, hits: &[u64]) -> Vec<Option<u64>> {
    let mut counts = vec![None; file.text.lines().count()];
    // An outer statement has an earlier probe than those inside it, so it overwrites their counts.
    for (index, probe) in file.probes.iter().enumerate().rev() {
        let Kind::Step { lines, is_arm, .. } = &probe.kind else { continue };
        // An arm's step begins only if its guard holds, but the guard's line has run either way.
        let guard = file.probes.iter().zip(hits).filter(|(other, _)| {
            *is_arm && matches!(other.kind, Kind::Condition { .. }) && lines.contains(&other.line)
        });
        let count = guard.map(|(_, hits)| *hits).fold(hits[index], u64::max);
        for line in lines {
            counts[line - 1] = (!file.dropped.contains(&index)).then_some(count);
        }
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arm_whose_guard_never_holds_counts_the_guard() {
        let text = "fn f() {\nmatch x {\n_ if y => return,\nSome(_) => g(),\n}\n}\n";
        let file = Source::new(0, "raft/src/lib.rs", text).unwrap();
        let hits = file.probes.iter().map(|probe| if matches!(probe.kind, Kind::Condition { .. }) { 9 } else { 0 });
        assert_eq!(counts(&file, &Vec::from_iter(hits))[2..4], [Some(9), Some(0)]);
    }
}
