//! Finds the command of each log entry, which the events about logs identify only by a digest.

use std::collections::HashMap;

use labsim::record::{Record, Value};

/// Returns a description of the command with each digest. It uses the whole record, because the page of a long run
/// omits the events that name most commands.
pub(crate) fn commands(record: &Record) -> HashMap<u64, String> {
    let named = record.events.iter().filter_map(|event| Some((event.number_of("digest")?, event.text_of("command")?)));
    let mut commands: HashMap<u64, String> = named.map(|(digest, command)| (digest, command.to_owned())).collect();
    // A service's command is opaque bytes, so the client's operation describes it better.
    commands
        .extend(operations(record).into_iter().filter_map(|(digest, what)| Some((digest, format!("for {}", what?)))));
    commands
}

/// Returns the client operation for which a server appended the command with each digest, or `None` if different
/// operations have led to that command.
fn operations(record: &Record) -> HashMap<u64, Option<&str>> {
    let mut by_client = HashMap::new();
    let mut by_rpc = HashMap::new();
    let mut by_entry = HashMap::new();
    let mut by_digest = HashMap::new();
    for event in &record.events {
        let number = |name| event.number_of(name);
        match (event.kind, event.field("terms"), event.field("digests")) {
            ("invoke", ..) => by_client.extend(event.node.map(|node| u64::from(node.0)).zip(event.text_of("what"))),
            ("send", ..) if event.text_of("leg") == Some("request") => {
                by_rpc.extend(number("call").zip(number("from").and_then(|from| by_client.get(&from).copied())));
            }
            ("deliver", ..) => {
                let entry = number("entry").map(|index| (number("to"), index, number("entry_term")));
                by_entry.extend(entry.zip(number("call").and_then(|call| by_rpc.get(&call).copied())));
            }
            ("append", Some(Value::Numbers(terms)), Some(Value::Numbers(digests))) => {
                for ((term, digest), index) in terms.iter().zip(digests).zip(number("from").unwrap_or_default()..) {
                    let Some(what) = by_entry.remove(&(number("server"), index, Some(*term))) else { continue };
                    let known = by_digest.entry(*digest).or_insert(Some(what));
                    *known = known.filter(|known| *known == what);
                }
            }
            _ => {}
        }
    }
    by_digest
}
