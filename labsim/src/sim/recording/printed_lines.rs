//! Records each line that a run prints as a note from the thread that printed it.
//!
//! labsim cannot intercept `println!`. Instead, it polls a callback for new lines before each event, and before
//! switching to another thread or to another node's code. Each line is therefore attributed to the right thread and
//! ordered correctly among the events, but carries the timestamp of the thread's next event or wait. Polling does not
//! count as an operation.

use super::event_causes::Causes;
use crate::base::event::Class;
use crate::sim::core::Core;

/// The topic of notes that contain printed lines.
pub const PRINTED: &str = "printed";

/// A function that returns the lines that were printed since its last call.
pub(crate) type LineSource = Box<dyn FnMut() -> Vec<String>>;

impl Core {
    /// Sets the source of printed lines and returns the previous one.
    pub(crate) fn set_line_source(&self, source: LineSource) -> Option<LineSource> {
        self.recording.line_source.replace(Some(source))
    }

    /// Records the lines that the running thread has printed since the last call.
    #[inline]
    pub(in crate::sim) fn record_printed(&self) {
        if self.config.record {
            self.add_printed_events();
        }
    }

    #[cold]
    fn add_printed_events(&self) {
        for line in self.take_printed() {
            let mut fields = vec![("topic", PRINTED.into()), ("text", line.into())];
            fields.extend(self.host().map(|host| ("server", host.node.into())));
            self.add_event(Class::Detail, "note", Causes::Aside, fields);
        }
    }

    /// Returns the lines that were printed since the last call, without recording them.
    pub(in crate::sim) fn take_printed(&self) -> Vec<String> {
        let source = self.recording.line_source.try_borrow_mut().ok();
        source.and_then(|mut source| source.as_mut().map(|source| source())).unwrap_or_default()
    }
}
