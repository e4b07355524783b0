//! Records which source lines have changed a server's state, so that a later error report can point to them.

use std::panic::Location;
use std::time::Duration;

use labsim::sync::last_section;
use labsim::thread::{self, ThreadId};
use raft_interface::View;

use super::LastView;

/// The source line at which a critical section took a server's lock, if it is known. A failure report points to it.
pub(super) type Section = Option<&'static Location<'static>>;

/// For each part of a server's state, the critical section that last changed it. Failure reports point to these.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sections {
    /// The critical section that last changed the role or the term.
    pub(super) role: Section,
    pub(super) log: Section,
    pub(super) commit: Section,
    pub(super) applied: Section,
    /// The critical section that last set the election deadline.
    pub(super) timer: Section,
    pub(super) timer_set_at: Duration,
    /// The source line of the critical section in which the server last handled a reply with a term above its own. A
    /// report points to it if the server fails to step down.
    pub(super) higher_reply: Section,
    /// The thread that has received a reply with a higher term, and has not published the server's state since.
    receiver: Option<ThreadId>,
}

impl Sections {
    /// Remembers that the calling thread has received a reply with a higher term. Its next critical section is taken to
    /// be the code that should make the server step down.
    pub(super) fn await_handler(&mut self) {
        (self.higher_reply, self.receiver) = (last_section(), Some(thread::current().id()));
    }

    /// Records the source line of the current critical section as the code that handles a reply with a higher term.
    /// Does nothing unless the calling thread has just received such a reply.
    pub(super) fn note_view(&mut self) {
        if self.receiver.take_if(|receiver| *receiver == thread::current().id()).is_some() {
            self.higher_reply = last_section();
        }
    }

    /// Records the current time and critical section as those that last set the election deadline.
    pub(super) fn note_timer(&mut self) {
        (self.timer, self.timer_set_at) = (last_section(), labsim::elapsed());
    }

    /// Records the source line of the current critical section for each part of the server's state (role, log, commit
    /// index, applied index) that it has changed. `before` is the old state, and `view` the new one.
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
        // Any thread may publish the first view, so attribute it to the applier only if it applied past the snapshot.
        if before.map_or(view.last_applied > view.base.index, |before| before.last_applied != view.last_applied) {
            self.applied = here;
        }
    }
}
