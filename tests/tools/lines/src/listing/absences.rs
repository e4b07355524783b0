//! States two facts about what did not happen in a run. Neither is a fault in itself.

use std::collections::BTreeSet;
use std::ops::Range;

use plumbing::listing_request::Relevance;
use probed::debug_text::cut;
use probed::protocol::Ending;

use super::Examined;
use super::rows::Row;
use super::table::{Entry, subject};
use crate::notes::Length;
use crate::origins::reads::Execution;
use crate::origins::steps::Steps;
use crate::probe::{Kind, Probe};
use crate::recorded::Recorded;

/// The most changes and the most branches that are named.
const CHANGES_MAX: usize = 3;
const BRANCHES_MAX: usize = 3;
const CODE_CHARS_MAX: usize = 32;

/// Returns the title and the rows for the first of the cited `turns` whose thread has missed a change. Only the server of
/// the first turn counts.
pub(super) fn missed_changes<'a, 'r: 'a>(
    recorded: &Recorded<'_>,
    turns: impl Iterator<Item = &'a Examined<'r>> + Clone,
    length: Length,
) -> Option<(String, Vec<Entry>)> {
    let node = turns.clone().next()?.steps.turn().node;
    let mut cited = turns.filter(|turn| turn.relevance >= Relevance::Cited && turn.steps.turn().node == node);
    cited.find_map(|Examined { steps, .. }| {
        let entries = Some(changes_after(recorded, steps, length)).filter(|entries| !entries.is_empty())?;
        Some((format!("`{}` ran no further line, although these writes followed", steps.trace.actor.thread), entries))
    })
}

/// Returns the writes that have changed what the last turn of a waiting thread has read, the latest read first.
fn changes_after(recorded: &Recorded<'_>, steps: &Steps<'_>, length: Length) -> Vec<Entry> {
    let is_whole_run = recorded.recording.ending == Ending::Same;
    let changes =
        recorded.recording.missed_changes.iter().rev().filter(|it| is_whole_run && it.read.turn == steps.turn());
    let entries = changes.filter_map(|change| {
        let label = &steps.named(steps.spot_of(change.read)?)?.label;
        let target = Ok(Execution::of_write(recorded.sources, change.write));
        Some(Entry { subject: subject(label, &change.text, length), target, description: None, remark: None })
    });
    entries.take(CHANGES_MAX).collect()
}

/// Names the branches that never ran in the functions of the `listed` turns, beginning with the marked function.
pub(super) fn unreached_branches(recorded: &Recorded<'_>, listed: &[Examined<'_>]) -> Option<String> {
    let sources = recorded.sources;
    let (decisive, others) = listed.split_first()?;
    let section = &decisive.part.section;
    let marked = section.mark.map(|mark| &section.rows[mark]);
    // The functions that call the marked one may serve inputs of every kind.
    let depth = marked.filter(|_| !recorded.request.is_verbose).map_or(0, |row| row.depth);
    let own = marked.into_iter().chain(section.rows.iter().filter(|row| row.depth >= depth));
    let rows = own.chain(others.iter().flat_map(|turn| &turn.part.section.rows));

    let mut known = BTreeSet::new();
    let functions = rows.filter_map(Row::place).filter_map(|(file, line)| {
        Some((file, sources.0[file].probes.iter().find(|probe| probe.is_step_on(line))?.function))
    });
    let functions = functions.filter(|function| known.insert(*function));
    let branches =
        functions.flat_map(|(file, function)| unreached_in(recorded, file, function).map(move |it| (file, it)));
    let mut names = Vec::from_iter(branches.map(|(file, Probe { code, line, .. })| {
        let source = &sources.0[file];
        let code = source.text[code.clone()].lines().next().unwrap_or_default();
        format!(
            "`{}` at {}:{line}",
            cut(code.trim_end_matches([';', '{', ' ']), CODE_CHARS_MAX),
            sources.short_name(source)
        )
    }));
    if names.len() > BRANCHES_MAX && !recorded.request.is_verbose {
        let others = names.drain(BRANCHES_MAX..).count();
        names.push(format!("and {others} more"));
    }
    (!names.is_empty() && recorded.recording.ending == Ending::Same)
        .then(|| format!("Never ran in this run: {}.", names.join(", ")))
}

/// Returns the first statement of each stretch of `function` that never ran.
fn unreached_in<'r>(recorded: &Recorded<'r>, file: usize, function: usize) -> impl Iterator<Item = &'r Probe> {
    let source = &recorded.sources.0[file];
    let reached = &recorded.recording.reached[file];
    let probes = source.probes.iter().enumerate().filter(move |(index, probe)| {
        probe.function == function && matches!(probe.kind, Kind::Step { .. }) && !source.dropped.contains(index)
    });
    // The bytes and the nesting of the stretch that the latest statements belong to.
    let mut stretch: Option<(Range<usize>, usize)> = None;
    probes.filter_map(move |(index, probe)| {
        let continues =
            |(code, nesting): &(Range<usize>, usize)| code.contains(&probe.code.start) || probe.nesting >= *nesting;
        if !reached[index] && stretch.as_ref().is_some_and(continues) {
            return None;
        }
        stretch = (!reached[index]).then(|| (probe.code.clone(), probe.nesting));
        (!reached[index]).then_some(probe)
    })
}
