//! Implements `--field`, which lists the writes of one field of the student's code.

use std::collections::BTreeSet;

use plumbing::listing_request::Request;
use probed::protocol::{FieldPlan, FieldWrite, FieldWrites, Search, Value};

use crate::layout::{Table, counted, next_step, wrapped};
use crate::notes::{Length, change_of};
use crate::recorded::{Recorded, settle};
use crate::replay::Replay;
use crate::source::Sources;

/// How many of the first writes are listed, and as many of the last.
const SHOWN: usize = 5;
const VERBOSE_SHOWN: usize = 500;

/// Lists the writes of `field`, which is `NAME` or `TYPE.NAME`, on one node or on all.
pub(crate) fn text(
    request: &Request,
    sources: &Sources,
    (field, node): (&str, Option<u32>),
    replays: &mut dyn Replay,
) -> Result<String, String> {
    let (owner, name) = field.rsplit_once('.').map_or((None, field), |(owner, name)| (Some(owner), name));
    let kept = if request.is_verbose { VERBOSE_SHOWN } else { SHOWN };
    let search = Search::Field(FieldPlan { name: name.to_owned(), node, kept });
    let scope = node.and_then(|node| request.nodes.get(node as usize)).map(|name| format!(" on {name}"));
    let scope = scope.unwrap_or_default();

    settle((request, sources), replays, (BTreeSet::new(), search), |recorded| {
        let all = &recorded.recording.fields;
        // A message often has a field of the same name as the state.
        let is_meant = |writes: &&FieldWrites| match owner {
            Some(owner) => writes.owner == owner,
            None => writes.is_modified || all.iter().all(|other| !other.is_modified),
        };
        let mut text = String::new();
        let mut last = None;
        for writes in all.iter().filter(is_meant) {
            let table = table_of(recorded, writes);
            last = last.max(table.last_number());
            let owner = if writes.owner.is_empty() { String::new() } else { format!("{}.", writes.owner) };
            text += &format!("The writes of `{owner}{name}`{scope}:\n{}{}", table.text(), summary(request, writes));
        }
        if text.is_empty() {
            return format!(
                "No traced line has written `{field}`{scope}. Derived code, such as `Default`, is not traced.\n"
            );
        }
        let others = all.iter().filter(|writes| owner.is_none() && !is_meant(writes));
        let others = Vec::from_iter(others.map(|writes| format!("{}.{name}", writes.owner))).join(", ");
        if !others.is_empty() {
            text +=
                &wrapped("", "  ", &format!("Only struct literals set these, which --field also accepts: {others}."));
        }
        text + &last.map(|order| next_step(request, order)).unwrap_or_default()
    })
}

fn table_of(recorded: &Recorded<'_>, writes: &FieldWrites) -> Table {
    let length = if recorded.request.is_verbose { Length::Whole } else { Length::Brief };
    let mut table = Table::default();
    for (position, FieldWrite { point, actor, value, is_doubtful }) in writes.changes.iter().enumerate() {
        if position == writes.changes.first.len() && writes.changes.omitted > 0 {
            let kinds = if writes.has_doubts { " writes or calls that may change it" } else { "" };
            table.add_gap(format!("{} more{kinds}", writes.changes.omitted));
        }
        // Only a turn that is kept shows which element it writes, and the whole of a long value.
        let steps = recorded.trace(point.turn).map(|trace| recorded.steps(trace));
        let element = steps.and_then(|steps| recorded.element_of(&steps, steps.spot_of(*point)?));
        let change = description(value, *is_doubtful, element, length);
        table.add(point.at, actor, point.order, vec![recorded.sources.place_of_write(*point), change]);
    }
    table
}

/// Describes a write that leaves `value` in `element`. It `is_doubtful` if it may be a call that changes nothing.
pub(crate) fn description(value: &Value, is_doubtful: bool, element: Option<String>, length: Length) -> String {
    let change = match change_of(value, length) {
        Some(change) if is_doubtful => format!("{change} (perhaps unchanged)"),
        Some(change) => change,
        None if is_doubtful => "may change it".to_owned(),
        None => "its value cannot be shown".to_owned(),
    };
    element.map_or(change.clone(), |element| format!("{change}  {element}"))
}

fn summary(request: &Request, writes: &FieldWrites) -> String {
    let mut sentences = Vec::new();
    if writes.repetitions > 0 {
        sentences.push(format!("{} left the same value.", counted(writes.repetitions as usize, "other assignment")));
    }
    if writes.changes.omitted > 0 && !request.is_verbose {
        sentences.push("Add --verbose to see more, or --server to narrow it.".to_owned());
    }
    if sentences.is_empty() { String::new() } else { sentences.join(" ") + "\n" }
}
