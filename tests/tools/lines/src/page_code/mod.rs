//! Implements `--html` and `--open`, which put the code that ran on the run page.
//!
//! This file decides which turns the page holds, and `packing.rs` converts them to the page's data. Their rows, notes
//! and claims are those of a listing.

mod packing;

use std::collections::{BTreeSet, VecDeque};

use plumbing::listing_request::{Moment, Page, Request, Turn};
use plumbing::output_file::{FileKind, OutputFile};
use probed::protocol::Search;
use serde_json::Value;

use crate::listing::{Lister, settle_with};
use crate::origins::reads::Explainer;
use crate::origins::steps::Steps;
use crate::replay::Replay;
use crate::source::Sources;

/// A page holds the turns of this many of the run's last probe hits. A line has about four.
pub(crate) const HITS_MAX: usize = 200_000;

/// What a page lacks of a long run.
struct Omission {
    /// The limit that the run exceeds.
    hits_max: usize,
    /// The turns that have the last hits, with one item for each hit.
    latest: VecDeque<Turn>,
}

/// Returns the file for `page`, which `lab` has already checked.
pub(crate) fn file_of(page: &Page) -> Result<OutputFile, String> {
    OutputFile::new(page.path.clone(), FileKind::new("a run page", |_| true), &[])
}

/// Writes `page` with its code, and opens it if that is wanted.
pub(crate) fn write(request: &Request, page: &Page, sources: &Sources, replays: &mut dyn Replay) -> Result<(), String> {
    let code = code(request, sources, (&page.moments, &page.handovers), HITS_MAX, replays)?;
    let file = file_of(page)?;
    file.write(|to| to.write_all(page::with_code(&page.html, &code.to_string()).as_bytes()))?;
    let path = page.path.display();
    if page.is_opened && open::that_detached(&page.path).is_err() {
        crate::note(&format!("note: could not start a browser; open {path} manually"));
    } else if !file.is_standard_output() {
        crate::note(&format!("note: the run page with this code is {path}"));
    }
    Ok(())
}

/// Returns the data of the turns that have any of the last `hits_max` hits, of the cited turns, and of their writers.
/// `events` are the moments and the handovers of a [`Page`].
pub(crate) fn code(
    request: &Request,
    sources: &Sources,
    events: (&[Moment], &[(u64, Moment)]),
    hits_max: usize,
    replays: &mut dyn Replay,
) -> Result<Value, String> {
    let latest = replays.record(&BTreeSet::new(), Search::Latest(hits_max))?.latest;
    let mut turns = settle_with(request, sources, replays, BTreeSet::new(), cited_turns_and_writers)?;
    turns.extend(latest.iter());
    let omission = (latest.omitted > 0).then_some(Omission { hits_max, latest: latest.last });
    settle_with(request, sources, replays, turns, |lister| {
        let recorded = lister.recorded();
        let code = packing::pack(recorded, lister.outline().as_ref(), events, omission.as_ref());
        // The last turns of a long run have writers too, but following those would never end.
        recorded.forget_missing();
        code
    })
}

/// Returns the turns that the replay has kept, and those that have written the values of the cited turns.
fn cited_turns_and_writers(lister: &Lister<'_, '_>) -> BTreeSet<Turn> {
    let recorded = lister.recorded();
    let mut explainer = Explainer::new(recorded);
    let mut turns = BTreeSet::from_iter(recorded.recording.traces.iter().map(|trace| trace.turn));
    let cited = lister.outline().map(|outline| outline.turns).unwrap_or_default();
    for trace in cited.into_iter().filter_map(|turn| recorded.trace(turn)) {
        let reads = explainer.reads(&Steps::new(recorded.sources, trace));
        let targets = reads.iter().flat_map(|(_, read)| [read.provenance.target, read.rewrite]).flatten();
        turns.extend(targets.map(|target| target.turn));
    }
    turns
}
