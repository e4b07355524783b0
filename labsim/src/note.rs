//! The `note!` macro, a print statement for students that adds the time, the node and the thread.
//!
//! A run's outcome includes its most recent notes, so a failed test can show what the servers did just before the
//! failure. Outside a run, notes are written to standard error immediately, with a Unix timestamp so that logs from
//! several processes can be merged. If [a listener](crate::watch::subscribe_outside) has subscribed to [`Note`]s, it
//! receives them instead.
//!
//! Boundary: this module stores log lines. The caller decides whether and how to display them.

use std::fmt;
use std::panic::Location;
use std::sync::OnceLock;
use std::sync::atomic::Ordering;
use std::time::UNIX_EPOCH;

use crate::base::execution_mode::{Mode, mode};
use crate::sim::Core;
use crate::{dispatch, record};

pub use crate::base::note::Note;
pub use crate::sim::PRINTED;

/// How many notes a run keeps; older ones are dropped.
#[doc(hidden)]
pub const NOTES_KEPT: usize = 1000;

/// The maximum length of a note's text or topic, in bytes. Longer strings are truncated.
const TEXT_BYTES_MAX: usize = 500;

/// The function from [`hide_from`].
static IS_HIDDEN: OnceLock<fn(&str) -> bool> = OnceLock::new();

/// Logs a line under a topic, with the time, node and thread: `note!("vote", "granted to {candidate}")`.
///
/// Writing a note takes no virtual time and is not a simulator operation, so it never changes a run's behavior.
///
/// ```
/// use labsim::{Config, node::Node, note, simulate};
/// let outcome = simulate(Config::seed(1), || {
///     let voter = Node::new("S1").spawn("voter", || note!("vote", "granted to S{}", 2));
///     voter.join().unwrap();
/// });
/// let note = &outcome.notes[0];
/// assert_eq!((note.node.as_deref(), note.thread.as_str()), (Some("S1"), "voter"));
/// assert!(note.to_string().ends_with("vote: granted to S2"));
/// ```
#[macro_export]
macro_rules! note {
    ($topic:expr, $($text:tt)+) => {
        $crate::note::write($topic, ::std::format_args!($($text)+))
    };
}

/// Logs a line under a topic. The [`note!`](crate::note!) macro is a shorthand for this function.
#[track_caller]
pub fn write(topic: &str, text: fmt::Arguments<'_>) {
    write_as(record::Class::Normal, topic, text);
}

/// Like [`write()`], but records the note with the given `class`, which determines how soon it is dropped from a full
/// event log.
#[track_caller]
pub fn write_as(class: record::Class, topic: &str, text: fmt::Arguments<'_>) {
    let text = truncated(text.to_string());
    if dispatch::in_simulation(Core::is_dying) == Some(true) {
        return; // Notes from a killed thread's destructors would be misleading.
    }
    // A note written during a direct call into a node's code is attributed to that node rather than to the caller's
    // node.
    let host = dispatch::direct_node_calls::host().map(|host| host.node);
    let note = Note {
        at: dispatch::elapsed(),
        node: host.map_or_else(dispatch::node_name, |host| dispatch::with_world(|world| world.name_if_free(host))),
        thread: dispatch::thread_name(),
        topic: truncated(topic.to_owned()),
        text,
    };
    let file = Location::caller().file();
    let is_hidden = IS_HIDDEN.get().is_some_and(|is_hidden| is_hidden(file));
    record::emit_as(class, "note", || {
        let mut fields = vec![("topic", note.topic.clone().into()), ("text", note.text.clone().into())];
        fields.extend(host.map(|host| ("server", host.into())));
        fields.extend(is_hidden.then(|| ("hidden", true.into())));
        fields
    });

    // Outside a run, there is no outcome to store the note in, so pass it to a listener or print it.
    match mode() {
        Mode::Outside => {
            let note = Note { at: UNIX_EPOCH.elapsed().unwrap_or_default(), ..note };
            let mut undelivered = Some(note);
            crate::watch::publish(|| undelivered.take().expect("a value is made once"));
            if let Some(note) = undelivered {
                eprintln!("{note}");
            }
        }
        _ if is_hidden => {}
        Mode::Simulated | Mode::Real => dispatch::on_world(|world| {
            if world.prints_notes.load(Ordering::Relaxed) {
                println!("{note}");
            }
            let mut notes = world.notes.lock();
            if notes.len() == NOTES_KEPT {
                notes.pop_front();
            }
            notes.push_back(note);
        }),
    }
}

/// Makes the current run print each subsequent note with `println!` as soon as it is written.
#[doc(hidden)]
pub fn print_as_written() {
    dispatch::on_world(|world| world.prints_notes.store(true, Ordering::Relaxed));
}

/// Registers a function that recognizes source files whose notes appear only in a run's record. Only the first call in a
/// process has an effect.
#[doc(hidden)]
pub fn hide_from(is_hidden: fn(&str) -> bool) {
    IS_HIDDEN.get_or_init(|| is_hidden);
}

fn truncated(mut text: String) -> String {
    if text.len() > TEXT_BYTES_MAX {
        let end = text.floor_char_boundary(TEXT_BYTES_MAX);
        text.truncate(end);
        text.push_str(" ..");
    }
    text
}

/// Adds the lines that the program prints to the [record] of this run, as notes with the topic
/// [`PRINTED`]. Does nothing if the run is not recorded.
///
/// `new_lines` must return the lines printed since it was last called, and must not call into labsim. It is called
/// before each event and at the end of each thread's turn. These calls do not count as simulator operations.
///
/// ```
/// use labsim::{Config, node::Node, note, simulate};
/// let (print, printed) = std::sync::mpsc::channel();
/// let outcome = simulate(Config::seed(1).record(true), move || {
///     note::record_printed(move || printed.try_iter().collect());
///     Node::new("S1").spawn("voter", move || print.send("granted".to_owned())).join().unwrap().unwrap();
/// });
/// let line = outcome.record.events.iter().find(|event| event.kind == "note").unwrap();
/// assert_eq!(line.text_of("text"), Some("granted"));
/// assert_eq!(outcome.record.threads[line.thread as usize].name, "voter");
/// ```
pub fn record_printed(new_lines: impl FnMut() -> Vec<String> + 'static) {
    dispatch::in_simulation(|core| core.set_line_source(Box::new(new_lines)));
}
