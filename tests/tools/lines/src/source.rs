//! Holds the student's source files with their probes, and writes the text that contains those probes.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use plumbing::build_output::normalized;
use plumbing::place::Place;
use probed::protocol::{Point, TypeDefinition, probe_number, probe_position};

use crate::forms::Forms;
use crate::insertion::{self, Edit};
use crate::probe::{Index, Named, Probe};

/// The student's files. A probe's number consists of its file's position here, and of its [`Index`].
#[derive(Clone)]
pub(crate) struct Sources(pub(crate) Vec<Source>);

#[derive(Clone)]
pub(crate) struct Source {
    /// The path from the root of the workspace.
    pub(crate) path: String,
    pub(crate) text: String,
    pub(crate) probes: Vec<Probe>,
    /// The types that the file defines, without the name of their crate.
    pub(crate) types: Vec<TypeDefinition>,
    pub(crate) forms: Forms,
    /// The bytes of each token outside attributes, in order.
    pub(crate) tokens: Vec<Range<usize>>,
    edits: Vec<Edit>,
    /// Each line without its indentation and its trailing comment.
    lines: Vec<String>,
    /// The probes that are left out of the copy.
    pub(crate) dropped: BTreeSet<Index>,
}

/// A file's text with probes.
pub(crate) struct Probed {
    pub(crate) text: String,
    /// The bytes that each edit has inserted, with its probe, in order.
    insertions: Vec<(Range<usize>, Index)>,
}

/// Returns the position of the file that contains `probe`.
pub(crate) fn file_number(probe: u64) -> usize {
    probe_position(probe).0
}

/// Returns the number of the probe with this `index` in the file that contains `probe`.
pub(crate) fn in_same_file(probe: u64, index: Index) -> u64 {
    probe_number(file_number(probe), index)
}

impl Sources {
    /// Reads the `files` below `root`. It skips those that are not Rust modules, such as the fragments for `include!`,
    /// and says so.
    pub(crate) fn read(root: &Path, files: &[String]) -> Result<Self, String> {
        let mut sources = Vec::new();
        for path in files {
            let bytes = std::fs::read(root.join(path)).map_err(|error| format!("cannot read {path}: {error}"))?;
            match String::from_utf8(bytes).ok().and_then(|text| Source::new(sources.len(), path, &text)) {
                Some(source) => sources.push(source),
                None => crate::note(&format!("note: cannot parse {path} as a module, so its lines are not traced")),
            }
        }
        Ok(Self(sources))
    }

    pub(crate) fn file_of(&self, probe: u64) -> &Source {
        &self.0[file_number(probe)]
    }

    pub(crate) fn probe(&self, probe: u64) -> &Probe {
        &self.file_of(probe).probes[probe_position(probe).1]
    }

    /// Returns the file and the line of the write at `point`, as a listing shows them.
    pub(crate) fn place_of_write(&self, point: Point) -> String {
        format!("{}:{}", self.short_name(self.file_of(point.probe)), self.line_of_write(point))
    }

    pub(crate) fn line_of_write(&self, point: Point) -> usize {
        self.written(point).and_then(|named| named.line).unwrap_or(self.probe(point.probe).line)
    }

    /// Returns the expression that the write at `point` has changed.
    pub(crate) fn written(&self, point: Point) -> Option<&Named> {
        self.probe(point.probe).values()?.1.get(point.position)
    }

    /// Returns the position of the file and the line at a `place` such as `raft/src/lib.rs:12:5`.
    pub(crate) fn locate(&self, place: &str) -> Option<(usize, usize)> {
        let (file, line) = Place::parse(place).file_and_line()?;
        let path = normalized(Path::new(file));
        Some((self.0.iter().position(|source| path == Path::new(&source.path))?, line))
    }

    /// Returns the shortest end of the path of `source` that identifies it.
    pub(crate) fn short_name<'s>(&self, source: &'s Source) -> &'s str {
        let ends = source.path.rmatch_indices('/').map(|(slash, _)| &source.path[slash + 1..]);
        let is_unique = |end: &&str| self.0.iter().filter(|other| Path::new(&other.path).ends_with(end)).count() == 1;
        ends.into_iter().find(is_unique).unwrap_or(&source.path)
    }
}

impl Source {
    /// Parses the `text` of the file with this position, and places its probes. Returns `None` if it cannot be parsed.
    pub(crate) fn new(position: usize, path: &str, text: &str) -> Option<Self> {
        let text = text.trim_start_matches('\u{feff}');
        let insertion::Placed { probes, types, forms, tokens, edits, lines } = insertion::place(position, text)?;
        Some(Self {
            path: path.to_owned(),
            text: text.to_owned(),
            probes,
            types,
            forms,
            tokens,
            edits,
            lines,
            dropped: BTreeSet::new(),
        })
    }

    /// Returns the folder of the file's crate.
    pub(crate) fn crate_folder(&self) -> Option<&str> {
        Some(self.path.split_once("/src/")?.0)
    }

    pub(crate) fn line(&self, number: usize) -> Option<&str> {
        self.lines.get(number.checked_sub(1)?).map(String::as_str)
    }

    /// Returns the text with all probes that are not dropped. Every line keeps its number.
    pub(crate) fn probed(&self) -> Probed {
        let mut probed = Probed { text: String::new(), insertions: Vec::new() };
        let mut copied = 0;
        for edit in self.edits.iter().filter(|edit| !self.dropped.contains(&edit.probe)) {
            probed.text += &self.text[copied..edit.replaced.start];
            probed.insertions.push((probed.text.len()..probed.text.len() + edit.text.len(), edit.probe));
            probed.text += &edit.text;
            copied = edit.replaced.end;
        }
        probed.text += &self.text[copied..];
        probed
    }

    /// Returns the probes to drop for an error about these `spans` of `probed`. The first span is the primary one.
    ///
    /// Most errors point into a probe. Otherwise, the suspects widen until some are left: the probe around a span, the
    /// probes with values in that function, the function's other probes, and the whole file.
    pub(crate) fn suspects(&self, probed: &Probed, spans: &[usize]) -> Vec<Index> {
        let has_values = |index: &Index| self.probes[*index].kind.has_values();
        let inside = |span: &usize| probed.insertions.iter().find(|(bytes, _)| bytes.contains(span)).map(|it| it.1);
        let originals = Vec::from_iter(spans.iter().map(|span| self.original_position(probed, *span)));
        let left = || (0..self.probes.len()).filter(|index| !self.dropped.contains(index));
        let around = |position: &usize| left().filter(|index| self.probes[*index].code.contains(position)).collect();
        let around: Vec<Vec<Index>> = originals.iter().map(around).collect();
        let function = around.first().and_then(|around| around.last()).map(|index| self.probes[*index].function);
        let in_function = || left().filter(|index| Some(self.probes[*index].function) == function);

        let levels: [Vec<Index>; 5] = [
            spans.iter().filter_map(inside).filter(has_values).take(1).collect(),
            around.iter().filter_map(|around| around.iter().copied().rfind(has_values)).collect(),
            in_function().filter(has_values).collect(),
            in_function().collect(),
            left().collect(),
        ];
        levels.into_iter().find(|level| !level.is_empty()).unwrap_or_default()
    }

    /// Converts a position in `probed` to the nearest one in the original text.
    fn original_position(&self, probed: &Probed, position: usize) -> usize {
        let edits = self.edits.iter().filter(|edit| !self.dropped.contains(&edit.probe));
        let earlier = edits.zip(&probed.insertions).take_while(|(_, (bytes, _))| bytes.start <= position);
        earlier.last().map_or(position, |(edit, (bytes, _))| edit.replaced.end + position.saturating_sub(bytes.end))
    }
}
