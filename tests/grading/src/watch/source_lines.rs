//! Records which source lines have changed a server's state, so that a later error report can point to them.

use std::panic::Location;
use std::time::Duration;

use labsim::sync::last_section;
use labsim::thread::{self, ThreadId};
use raft_interface::View;

use super::LastView;

/// The place where a critical section began.
pub(super) type Section = Option<&'static Location<'static>>;

/// For each part of a server's state, the source line of the critical section that last changed it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sections {
    /// The critical section that last changed the role or the term.
    pub(super) role: Section,
    /// The critical section that last changed the log's entries.
    pub(super) log: Section,
    /// The critical section that last changed the commit index.
    pub(super) commit: Section,
    /// The critical section that last changed the applied index.
    pub(super) applied: Section,
    /// The critical section that last set the election deadline.
    pub(super) timer: Section,
    pub(super) timer_set_at: Duration,
    /// The critical section that handled the last reply with a higher term.
    pub(super) higher_reply: Section,
    /// The thread that has received a reply with a higher term, and has not published the server's state since.
    receiver: Option<ThreadId>,
}

impl Sections {
    /// Notes that the calling thread has received a reply with a higher term, and is about to handle it.
    pub(super) fn await_handler(&mut self) {
        (self.higher_reply, self.receiver) = (last_section(), Some(thread::current().id()));
    }

    /// Records the current critical section as the handler of a higher-term reply, if this thread has received one.
    pub(super) fn note_view(&mut self) {
        if self.receiver.take_if(|receiver| *receiver == thread::current().id()).is_some() {
            self.higher_reply = last_section();
        }
    }

    /// Records the current critical section, and the time, as the last to set the election deadline.
    pub(super) fn note_timer(&mut self) {
        (self.timer, self.timer_set_at) = (last_section(), labsim::elapsed());
    }

    /// Records the current critical section for each part of the state that differs between `before` and `view`.
    pub(super) fn note_change(&mut self, before: Option<LastView>, view: &View) {
        let here = last_section();
        if before.is_none_or(|before| (before.role, before.term) != (view.role, view.term)) {
            (self.role, self.receiver) = (here, None);
        }
        if !view.changed.is_empty() {
            self.log = here;
        }
        if before.is_none_or(|before| before.commit_index != view.commit_index) {
            self.commit = here;
        }
        // Any thread may publish the first view, so that view shows the applier only if it has applied something new.
        if before.map_or(view.last_applied > view.base.index, |before| before.last_applied != view.last_applied) {
            self.applied = here;
        }
    }
}
