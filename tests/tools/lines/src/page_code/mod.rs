//! Implements `--html` and `--open`, which put the code that ran on the run page.
//!
//! This file decides which turns the page holds. Their rows, notes and claims are those of a listing.
//!
//! | File | Purpose |
//! |---|---|
//! | `packing.rs` | Assembles the page's data |
//! | `rows.rs` | Numbers the rows of all turns, and finds the row of a hit or an event |
//! | `files.rs`, `colors.rs` | Describe the source files, with their counts and their syntax colors |
//! | `stacks.rs` | Finds the calls around each row |
//! | `values.rs` | Describes the values of each row |
//! | `writes.rs` | Collects the writes of each field |

mod colors;
mod files;
mod packing;
mod pool;
mod rows;
mod stacks;
mod values;
mod writes;

use std::collections::BTreeSet;
use std::time::Duration;

use plumbing::listing_request::{Page, Request, Turn};
use plumbing::output_file::{FileKind, OutputFile};
use probed::protocol::Search;
use serde_json::Value;

use crate::listing::{Lister, settle_with};
use crate::replay::Replay;
use crate::source::Sources;

/// A page holds the turns of this many probe hits, which lead up to the last turn that it cites.
pub(crate) const HITS_MAX: usize = 200_000;

/// Returns the file for `page`, which `lab` has already checked.
pub(crate) fn file_of(page: &Page) -> Result<OutputFile, String> {
    OutputFile::new(page.path.clone(), FileKind::new("a run page", |_| true), &[])
}

/// Writes `page` with its code, and opens it if that is wanted.
pub(crate) fn write(request: &Request, page: &Page, sources: &Sources, replays: &mut dyn Replay) -> Result<(), String> {
    let code = code(request, sources, page, HITS_MAX, replays)?;
    let file = file_of(page)?;
    file.write(|to| to.write_all(page::with_code(&page.html, &code.to_string()).as_bytes()))?;
    let path = page.path.display();
    if page.is_opened && open::that_detached(&page.path).is_err() {
        crate::note(&format!("note: could not start a browser; open {path} manually"));
    } else if !file.is_standard_output() {
        crate::note(&format!("note: the run page with this code is {path}"));
    }
    crate::note("note: that page contains your whole source files, so share it only where you may share your solution");
    Ok(())
}

/// Returns the data of the cited turns, of their writers, and of the turns that have any of `hits_max` hits before them.
pub(crate) fn code(
    request: &Request,
    sources: &Sources,
    page: &Page,
    hits_max: usize,
    replays: &mut dyn Replay,
) -> Result<Value, String> {
    let (mut turns, end) = settle_with(request, sources, replays, page.cited.clone(), cited_turns_and_writers)?;
    let whole = replays.record(&BTreeSet::new(), Search::Latest(hits_max, end))?;
    turns.extend(whole.latest.iter());
    settle_with(request, sources, replays, turns, |lister| {
        let recorded = lister.recorded;
        let code = packing::pack(recorded, lister.outline().as_ref(), page, &whole);
        // The last turns of a long run have writers too, but following those would never end.
        recorded.forget_missing();
        code
    })
}

/// Returns the turns that the replay has kept, and those that have written the values of the cited turns. Also
/// returns the time at which the last of them ends.
fn cited_turns_and_writers(lister: &Lister<'_, '_>) -> (BTreeSet<Turn>, Duration) {
    let recorded = lister.recorded;
    let mut turns = BTreeSet::from_iter(recorded.recording.traces.iter().map(|trace| trace.turn));
    let cited = lister.outline().map(|outline| outline.turns).unwrap_or_default();
    for trace in cited.into_iter().filter_map(|turn| recorded.trace(turn)) {
        let reads = recorded.reads(&recorded.steps(trace));
        let targets = reads.iter().flat_map(|(_, read)| [read.provenance.target, read.rewrite]).flatten();
        turns.extend(targets.map(|target| target.turn));
    }
    let own = recorded.recording.traces.iter().filter(|trace| trace.turn.copy == 0);
    (turns, own.filter_map(|trace| Some(trace.hits.iter().next_back()?.at)).max().unwrap_or(Duration::MAX))
}
