//! Stores the events of a server whose view is stale, until that server publishes its next view.
//!
//! A view shows the server's state at the end of its last critical section. During the next section, a server may put a
//! message or a committed entry on a queue, and another thread may forward it immediately. The last view cannot explain
//! such an event. So the watchers that [read views](super::watcher::Watcher::reads_view) receive the event when the
//! section has ended, as if the forwarding thread had been slower. All other watchers, including those that check the
//! disk, receive it immediately.
//!
//! If a server publishes without a lock, its view is stale whenever the publishing thread is not waiting for input.
//!
//! The exception is a message that may belong to a pre-vote, such as a vote request for a term that its sender has
//! neither published nor saved. All watchers receive it when the section has ended, and none does if the sender crashes
//! first.

use std::time::Duration;

use raft_interface::{EntryId, ServerId};

use super::state_change_locations::Section;
use super::{MessageEvent, RaftMessage};
use crate::student::Contents;
use testbed::check::Finding;

/// An event whose checks are deferred until its server publishes the next view.
#[derive(Debug)]
pub(super) enum DeferredEvent {
    Sent(SentMessage),
    /// The server has delivered this entry to its service at this time.
    Applied(EntryId, Duration),
}

/// A copy of a message that has left its sender.
#[derive(Debug)]
pub(super) struct SentMessage {
    /// True if only the next view can tell whether the message belongs to a pre-vote. No watcher has checked it yet.
    pub(super) may_be_pre_vote: bool,
    at: Duration,
    call: u64,
    from: ServerId,
    to: ServerId,
    contents: Contents,
    thread: String,
    section: Section,
}

impl SentMessage {
    /// Copies a message that the calling thread sends.
    pub(super) fn new(event: &MessageEvent<'_>, may_be_pre_vote: bool) -> Self {
        let MessageEvent { at, call, from, to, .. } = *event;
        let contents = match event.payload {
            RaftMessage::RequestVote(args) => Contents::RequestVoteArgs(args.clone()),
            RaftMessage::Vote(reply) => Contents::RequestVoteReply(reply.clone()),
            RaftMessage::AppendEntries(args) => Contents::AppendEntriesArgs(args.clone()),
            RaftMessage::Appended(reply) => Contents::AppendEntriesReply(reply.clone()),
            RaftMessage::InstallSnapshot(args) => Contents::InstallSnapshotArgs(args.clone()),
            RaftMessage::Installed(reply) => Contents::InstallSnapshotReply(reply.clone()),
        };
        let thread = labsim::thread::current().name().to_owned();
        Self { may_be_pre_vote, at, call, from, to, contents, thread, section: labsim::sync::last_section() }
    }

    pub(super) fn event(&self) -> MessageEvent<'_> {
        let Self { at, call, from, to, .. } = *self;
        let payload = match &self.contents {
            Contents::RequestVoteArgs(args) => RaftMessage::RequestVote(args),
            Contents::RequestVoteReply(reply) => RaftMessage::Vote(reply),
            Contents::AppendEntriesArgs(args) => RaftMessage::AppendEntries(args),
            Contents::AppendEntriesReply(reply) => RaftMessage::Appended(reply),
            Contents::InstallSnapshotArgs(args) => RaftMessage::InstallSnapshot(args),
            Contents::InstallSnapshotReply(reply) => RaftMessage::Installed(reply),
        };
        MessageEvent { at, call, from, to, leaves: true, payload, own: &() }
    }

    /// Blames the thread that sent the message, instead of the thread that publishes the view.
    pub(super) fn locate(&self, mut finding: Finding) -> Finding {
        if finding.is_omission || finding.place.is_some() {
            return finding;
        }
        finding.thread = Some(self.thread.clone());
        finding.place(self.section)
    }
}
