//! Writes the model's answers into a record, for the HTML page and for the readers of event files.

use std::collections::BTreeMap;

use labsim::record::{Field, Record};

use crate::events::{Trace, What, add_faults, add_fields, topology};
use crate::facts::{ClientCall, Model};

/// Adds derived fields to the events of a finished run. The [`events`](crate::events) module lists them. Existing fields
/// are kept. A `pause` that is part of a crash gets the kind `freeze`.
pub fn complete(record: &mut Record, servers: usize) {
    add_faults(record, servers);
    let fields = of(&Model::new(&Trace::new(record), topology(record, servers)));
    add_fields(record, fields);
}

/// Returns the derived fields, each with the number of its event.
pub(crate) fn of(model: &Model<'_>) -> Vec<(u64, Field)> {
    let mut fields = timers(model.trace);
    fields.extend(model.calls.iter().filter_map(|call| answer(model.trace, call)).flatten());
    for event in &model.trace.events {
        let links = event.links.get().into_iter().flatten();
        fields.extend(links.map(|&(key, value)| (event.number, (key.0, value.into()))));
    }
    fields
}

/// Finds what each timer caused when it fired. Returns the timer event's number with a `led_to` field, which has the
/// number of the first message or change of state that followed from it.
fn timers(trace: &Trace<'_>) -> Vec<(u64, Field)> {
    use What::{Append, Applied, Commit, Role, Send, Term, Timer};
    let mut led_to: BTreeMap<u64, Option<u64>> = BTreeMap::new();
    for event in &trace.events {
        match event.what {
            Timer { .. } => drop(led_to.insert(event.number, None)),
            Send(_) | Term { .. } | Role { .. } | Append { .. } | Commit { .. } | Applied { .. } => {
                if let Some(first) = trace.trigger(event).and_then(|cause| led_to.get_mut(&cause.number)) {
                    first.get_or_insert(event.number);
                }
            }
            _ => {}
        }
    }
    led_to.into_iter().map(|(timer, effect)| (timer, ("led_to", effect.into()))).collect()
}

/// Returns the `answered_by` and `entry` fields for a call that returns because of a reply: the server that replied,
/// and the entry that it appended.
fn answer<'a>(trace: &'a Trace<'a>, call: &ClientCall<'a>) -> Option<[(u64, Field); 2]> {
    let ((result, _), reply) = call.result.zip(call.reply)?;
    trace.trigger(result).filter(|arrival| arrival.is_caused_by(reply))?;
    let entry = call.answered(trace).and_then(|arrival| arrival.entry()).map(|entry| entry.index);
    Some([("answered_by", reply.node?.0.into()), ("entry", entry.into())].map(|field| (result.number, field)))
}
