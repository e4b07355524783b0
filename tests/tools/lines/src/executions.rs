//! Implements `--line`, which lists the executions of one line.

use std::path::Path;

use plumbing::listing_request::Request;
use plumbing::place::Place;
use probed::debug_text::{CUT, cut};
use probed::protocol::{LinePlan, Search, Trace, probe_number};

use crate::layout::{Table, WIDTH, next_step, seconds};
use crate::notes::{Length, Notes};
use crate::probe::{Index, Kind, Probe};
use crate::replay::Replay;
use crate::source::{Source, Sources};

/// How many of the first executions are listed, and as many of the last.
const SHOWN: usize = 5;
const VERBOSE_SHOWN: usize = 500;

pub(crate) struct Line {
    /// The position of the line's file among the sources.
    file: usize,
    /// The line that the user has named.
    named: usize,
    /// The line that is listed. It differs if the named line only continues a statement.
    listed: usize,
}

impl Line {
    /// Finds the line at a `place` such as `raft/src/peer.rs:12`. The path may be any unambiguous end of the file's path,
    /// and a column is ignored.
    pub(crate) fn find(sources: &Sources, root: &Path, place: &str) -> Result<Self, String> {
        let (name, named) = split(place)
            .ok_or_else(|| format!("`{place}` is not a line; write it as FILE:LINE, such as raft/src/peer.rs:120"))?;
        let file = find_file(sources, root, name)?;
        let source = &sources.0[file];
        source.line(named).ok_or_else(|| format!("{} has no line {named}", source.path))?;

        // A line in the middle of a statement runs with that statement, even if its own probes, as for `?`, are not reached.
        let continues = |probe: &&Probe| matches!(&probe.kind, Kind::Step { lines, .. } if lines[1..].contains(&named));
        let own = source.probes.iter().find(continues).or_else(|| source.probes.iter().find(|it| it.line == named));
        let listed = own.map(|probe| probe.line).ok_or_else(|| {
            let nearest = source.probes.iter().map(|probe| probe.line).min_by_key(|line| line.abs_diff(named));
            let advice = nearest.map(|line| format!("; the nearest is line {line}")).unwrap_or_default();
            format!("{}:{named} has no statement that can be traced{advice}", source.path)
        })?;
        Ok(Self { file, named, listed })
    }

    fn plan(&self, sources: &Sources, node: Option<u32>, is_verbose: bool) -> LinePlan {
        let source = &sources.0[self.file];
        let own = Vec::from_iter(self.probes(source));
        let is_inside = |(index, probe): &(Index, &Probe)| {
            let is_around = |outer: &Probe| outer.code.start <= probe.code.start && probe.code.start < outer.code.end;
            // The body of an arm is outside the code of the arm's probe.
            let follows = |earlier: &Probe| earlier.code.end <= probe.code.start && earlier.nesting >= probe.nesting;
            let is_guard = |earlier: &Probe| earlier.kind.has_values() && probe.code.contains(&earlier.code.start);
            own.iter().any(|(other, it)| other < index && (is_around(it) || follows(it) || is_guard(it)))
        };
        let begins = |it: &&(Index, &Probe)| !it.1.kind.has_values() && !is_inside(it);
        let repeats = |it: &&(Index, &Probe)| it.1.callable == own[0].1.callable;
        let number = |(index, _): &(Index, &Probe)| probe_number(self.file, *index);
        LinePlan {
            probes: own.iter().map(number).collect(),
            starting: own.iter().filter(begins).map(number).collect(),
            repeating: own.iter().filter(repeats).map(number).collect(),
            closures: own.iter().filter(|(_, it)| matches!(it.kind, Kind::Closure { .. })).map(number).collect(),
            callable: probe_number(self.file, own[0].1.callable),
            node,
            kept: if is_verbose { VERBOSE_SHOWN } else { SHOWN },
        }
    }

    fn probes<'s>(&self, source: &'s Source) -> impl Iterator<Item = (Index, &'s Probe)> {
        source.probes.iter().enumerate().filter(move |(_, probe)| [self.listed, self.named].contains(&probe.line))
    }

    pub(crate) fn text(
        &self,
        request: &Request,
        sources: &Sources,
        node: Option<u32>,
        replays: &mut dyn Replay,
    ) -> Result<String, String> {
        let source = &sources.0[self.file];
        let Self { named, listed, .. } = *self;
        if self.probes(source).next().is_some_and(|(first, _)| source.dropped.contains(&first)) {
            return Err(format!("the probe for {}:{listed} had to be left out; try a neighboring line", source.path));
        }
        let mut text =
            cut(&format!("{}:{listed}  {}", source.path, source.line(listed).unwrap_or_default()), WIDTH) + "\n";
        if named != listed {
            text += &format!("Line {named} continues this statement.\n");
        }

        let plan = self.plan(sources, node, request.is_verbose);
        let recording = replays.record(&Default::default(), Search::Line(plan.clone()))?;
        let executions = &recording.executions;
        let length = if request.is_verbose { Length::Whole } else { Length::WithInputs };
        let mut table = Table::default();
        for (position, trace) in executions.iter().enumerate() {
            if position == executions.first.len() && executions.omitted > 0 {
                table.add_gap(format!("{} more", executions.omitted));
            }
            let Some((first, last)) = trace.hits.iter().next().zip(trace.hits.iter().next_back()) else { continue };
            table.add(first.at, &trace.actor, last.order, vec![notes_of(sources, trace, length)]);
        }
        text += &table.text();

        let scope = node.and_then(|node| request.nodes.get(node as usize)).map(|name| format!(" on {name}"));
        let scope = scope.unwrap_or_default() + if request.run.hangs { " before the run was stopped" } else { "" };
        let has_more = executions.omitted > 0 && !request.is_verbose;
        let advice = if has_more { " Add --verbose to see more, or --server to narrow it." } else { "" };
        text += &match executions.count() {
            0 if recording.ran_in_copy => format!("This line never ran{scope} in the run itself.\n"),
            0 => format!("This line never ran{scope}, except perhaps to build a view or during a panic.\n"),
            1 => format!("It ran once{scope}.\n"),
            count => format!("It ran {count} times{scope}.{advice}\n"),
        };
        if executions.count() > 1 && !plan.closures.is_empty() {
            text += "A call of its closure counts too, if it is in another turn.\n";
        }
        if recording.ran_in_copy {
            text += "It ran in a server that the test started from a copy of a disk. That is not listed.\n";
        }
        Ok(text + &table.last_number().map(|order| next_step(request, order)).unwrap_or_default())
    }
}

fn notes_of(sources: &Sources, trace: &Trace, length: Length) -> String {
    let mut notes = Notes::default();
    let mut time = trace.hits.first.first().map(|hit| seconds(hit.at));
    for (position, hit) in trace.hits.iter().enumerate() {
        let kind = &sources.probe(hit.probe).kind;
        if position == trace.hits.first.len() && trace.hits.omitted > 0 {
            notes.add_remark(CUT.to_owned());
        }
        // The line may wait before it has its values.
        if kind.has_values() && time.replace(seconds(hit.at)) != time {
            notes.add_remark(format!("at {}", seconds(hit.at)));
        }
        // A step's remark is needed only if the step shares its line.
        if position > 0 || !matches!(kind, Kind::Step { .. } | Kind::Closure { .. }) {
            notes.add(kind, hit, None, length);
        }
    }
    notes.text(length)
}

/// Splits `FILE:LINE` or `FILE:LINE:COLUMN` into the file and the line.
fn split(place: &str) -> Option<(&str, usize)> {
    Place::parse(place.trim()).file_and_line().filter(|(file, _)| !file.is_empty())
}

fn find_file(sources: &Sources, root: &Path, name: &str) -> Result<usize, String> {
    let slashed = name.replace('\\', "/");
    let exact = std::fs::canonicalize(&slashed).ok();
    let is_exact = |source: &Source| exact.is_some() && std::fs::canonicalize(root.join(&source.path)).ok() == exact;
    if let Some(file) = sources.0.iter().position(is_exact) {
        return Ok(file);
    }
    let matching = sources.0.iter().enumerate().filter(|(_, source)| Path::new(&source.path).ends_with(&slashed));
    match &Vec::from_iter(matching)[..] {
        [(file, _)] => Ok(*file),
        [] => Err(format!(
            "`{name}` does not exist, is provided code, or is not used by this test; name a file such as {}",
            sources.0.first().map_or("raft/src/peer.rs", |source| &source.path)
        )),
        several => {
            let paths = Vec::from_iter(several.iter().map(|(_, source)| &*source.path));
            Err(format!("`{name}` is ambiguous; choose one of {}", paths.join(", ")))
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn a_place_keeps_its_file_and_line(file in r"(C:\\)?[a-zé/ ]{0,9}\.rs", line: usize, column in "(:[0-9]{1,3})?") {
            let place = format!("{file}:{line}{column}");
            prop_assert_eq!(split(&place), Some((file.trim_start(), line)));
        }

        #[test]
        fn any_other_text_is_rejected_or_has_a_file(text in "[:0-9a é-]{0,9}") {
            prop_assert!(split(&text).is_none_or(|(file, _)| !file.is_empty() && text.contains(file)));
        }
    }

    #[test]
    fn a_file_is_named_by_an_unambiguous_end_of_its_path() {
        let source = |path| Source::new(0, path, "fn f() {\n    g(\n        1);\n}").unwrap();
        let sources = Sources(vec![source("raft/src/lib.rs"), source("kvraft/src/lib.rs"), source("raft/src/log.rs")]);
        let find = |place| Line::find(&sources, Path::new("none"), place).map(|line| (line.file, line.listed));
        assert_eq!(find("log.rs:2"), Ok((2, 2)));
        assert_eq!(find(r"kvraft\src\lib.rs:3:9"), Ok((1, 2)));
        assert!(find("lib.rs:2").unwrap_err().contains("ambiguous"));
        assert!(find("og.rs:2").unwrap_err().contains("does not exist"));
    }
}
