//! States facts about what did not happen in a run. None is a fault in itself.

use std::collections::BTreeSet;
use std::ops::Range;

use plumbing::listing_request::Relevance;
use probed::debug_text::cut;
use probed::protocol::Ending;

use super::Examined;
use super::rows::Row;
use super::table::{Entry, subject};
use crate::forms::encloses;
use crate::layout::{WIDTH, seconds};
use crate::notes::Length;
use crate::origins::reads::Execution;
use crate::probe::{Kind, Probe};
use crate::recorded::Recorded;

/// The most changes that are named.
const CHANGES_MAX: usize = 3;
const STUBS_MAX: usize = 3;
const CODE_CHARS_MAX: usize = 32;

/// Returns the title and the rows for the first of the cited `turns` whose thread has missed a change. Only the server and
/// the crate of the first turn count.
pub(super) fn missed_changes<'a, 'r: 'a>(
    recorded: &Recorded<'_>,
    turns: impl Iterator<Item = &'a Examined<'r>> + Clone,
    length: Length,
) -> Option<(String, Vec<Entry>)> {
    let owner = |turn: &Examined<'r>| (turn.steps.turn().node, turn.steps.crate_of(0));
    let first = owner(turns.clone().next().filter(|_| recorded.recording.ending == Ending::Same)?);
    let mut cited = turns.filter(|turn| turn.relevance >= Relevance::Cited && owner(turn) == first);
    cited.find_map(|Examined { steps, .. }| {
        let thread = steps.turn().thread;
        let changes = recorded.recording.missed_changes.iter().rev().filter(|it| it.read.turn.thread == thread);
        let entries = changes.filter_map(|change| {
            let subject = subject(&recorded.sources.written(change.read)?.label, &change.text, length);
            let target = Ok(Execution::of_write(recorded.sources, change.write));
            Some(Entry { subject, target, description: None, remark: None })
        });
        let entries = Some(Vec::from_iter(entries.take(CHANGES_MAX))).filter(|entries| !entries.is_empty())?;
        let last = recorded.recording.traces.iter().rfind(|it| it.turn.copy == 0 && it.turn.thread == thread)?;
        let (name, at) = (&last.actor.thread, seconds(last.hits.iter().next_back()?.at));
        Some((format!("`{name}` runs no line after {at}, and never reads these changes"), entries))
    })
}

/// Lists the functions that have run and use none of their parameters, as unfinished ones do, each with its first statement.
/// No value leads to them.
pub(super) fn stubs(recorded: &Recorded<'_>) -> Option<String> {
    let files = recorded.sources.0.iter().zip(&recorded.recording.reached);
    let probes = files.flat_map(|(source, hits)| source.probes.iter().zip(hits).map(move |probe| (source, probe)));
    let mut stubs = probes
        .filter(|(_, (probe, hits))| **hits > 0 && matches!(probe.kind, Kind::Function { ignores_inputs: true, .. }));
    let rows = String::from_iter(stubs.by_ref().take(STUBS_MAX).map(|(source, (stub, _))| {
        let row = |line: usize, indentation: &str| {
            let code = source.line(line).unwrap_or_default();
            cut(&format!("  {}:{line}  {indentation}{code}", recorded.sources.short_name(source)), WIDTH) + "\n"
        };
        let first =
            source.probes.iter().find(|it| matches!(it.kind, Kind::Step { .. }) && encloses(&stub.code, &it.code));
        row(stub.line, "") + &first.filter(|it| it.line > stub.line).map_or_default(|it| row(it.line, "  "))
    }));
    let rest = Some(stubs.count()).filter(|count| *count > 0).map_or_default(|count| format!("  and {count} more\n"));
    (!rows.is_empty()).then(|| format!("These functions have run, and use none of their parameters:\n{rows}{rest}"))
}

/// Names the branches that never ran in the functions of the `listed` turns, beginning with the marked function.
pub(super) fn unreached_branches(recorded: &Recorded<'_>, listed: &[Examined<'_>]) -> Option<String> {
    let sources = recorded.sources;
    let (decisive, others) = listed.split_first()?;
    let section = &decisive.section;
    let marked = section.mark.map(|mark| &section.rows[mark]);
    // The functions that call the marked one may serve inputs of every kind.
    let depth = marked.filter(|_| !recorded.request.is_verbose).map_or(0, |row| row.depth);
    let own = marked.into_iter().chain(section.rows.iter().filter(|row| row.depth >= depth));
    let rows = own.chain(others.iter().flat_map(|turn| &turn.section.rows));

    let mut known = BTreeSet::new();
    let functions = rows.filter_map(Row::place).filter_map(|(file, line)| {
        Some((file, sources.0[file].probes.iter().find(|probe| probe.is_step_on(line))?.function))
    });
    let functions = functions.filter(|function| known.insert(*function));
    let branches =
        functions.flat_map(|(file, function)| unreached_in(recorded, file, function).map(move |it| (file, it)));
    let names = Vec::from_iter(branches.map(|(file, Probe { code, line, .. })| {
        let source = &sources.0[file];
        let code = source.text[code.clone()].lines().next().unwrap_or_default();
        format!(
            "`{}` at {}:{line}",
            cut(code.trim_end_matches([';', '{', ' ']), CODE_CHARS_MAX),
            sources.short_name(source)
        )
    }));
    let sentence = |count: usize| {
        let others = (count < names.len()).then(|| format!(", and {} more", names.len() - count));
        format!("Never reached by traced code: {}{}.", names[..count].join(", "), others.unwrap_or_default())
    };
    let fits = |sentence: &String| recorded.request.is_verbose || sentence.chars().count() <= WIDTH;
    (1..=names.len()).rev().map(sentence).find(fits).filter(|_| recorded.recording.ending == Ending::Same)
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
        if reached[index] == 0 && stretch.as_ref().is_some_and(continues) {
            return None;
        }
        stretch = (reached[index] == 0).then(|| (probe.code.clone(), probe.nesting));
        (reached[index] == 0).then_some(probe)
    })
}
