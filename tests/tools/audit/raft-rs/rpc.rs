//! Carries the library's one-way messages in the lab's RPCs. A request's response travels in the RPC's reply.

use std::sync::Arc;

use labrpc::Service;
use labsim::time::Duration;
use raft_rs::SnapshotStatus;
use raft_rs::eraftpb::{self, Message, MessageType};

use crate::message::*;
use crate::peer::Raft;
use crate::store::{library_entries, library_snapshot};

/// How long a leader waits for the reply to a snapshot. Until then, the library sends no entries to that follower.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_millis(250);

/// A server's term, and the library's response if there is one. The library ignores some requests from earlier terms.
type Response = (Term, Option<Header>);

impl Raft {
    /// Sends one of the library's requests, and passes the response to the library.
    pub(crate) fn send(&self, mut request: Message) {
        let header = Header::of(&request);
        let Header { term, to, .. } = header;
        let me = server_id(header.from);
        let end = &self.ends[server_id(to).0 as usize];
        let named = EntryId { term: header.log_term, index: header.index };
        let kind = request.get_msg_type();
        let response = match kind {
            // Only a candidate may send RequestVote.
            MessageType::MsgRequestPreVote => end.call::<_, Response>("PreVote", &header),
            MessageType::MsgRequestVote => {
                let args = RequestVoteArgs { term, candidate: me, last: named, header };
                end.call("RequestVote", &args).map(|reply: RequestVoteReply| (reply.term, reply.header))
            }
            MessageType::MsgSnapshot => {
                let snapshot = request.take_snapshot();
                let last_included =
                    EntryId { term: snapshot.get_metadata().term, index: snapshot.get_metadata().index };
                let args = InstallSnapshotArgs { term, leader: me, last_included, data: snapshot.data.into(), header };
                let reply = end.call_timeout("InstallSnapshot", &args, SNAPSHOT_TIMEOUT);
                reply.map(|reply: InstallSnapshotReply| (reply.term, reply.header))
            }
            // A heartbeat names no entry, so its `prev` is the start of the log.
            _ => {
                let entry = |entry: eraftpb::Entry| Entry { term: entry.term, command: entry.data.into() };
                let entries = request.entries.into_iter().map(entry).collect();
                let args =
                    AppendEntriesArgs { term, leader: me, prev: named, entries, leader_commit: header.commit, header };
                end.call("AppendEntries", &args).map(|reply: AppendEntriesReply| (reply.term, reply.header))
            }
        };

        self.state.lock().drive(|node| {
            if kind == MessageType::MsgSnapshot {
                node.report_snapshot(
                    to,
                    if response.is_ok() { SnapshotStatus::Finish } else { SnapshotStatus::Failure },
                );
            }
            match response {
                Ok((_, Some(response))) => _ = node.step(response.message()),
                // AllServers.2 also applies to a reply that has nothing but a term.
                Ok((term, None)) if term > node.raft.term => node.raft.become_follower(term, raft_rs::INVALID_ID),
                Ok(_) => {}
                Err(_) => node.report_unreachable(to),
            }
        });
    }

    /// Returns the handlers of the RPCs that other servers send.
    pub fn service(self: &Arc<Self>) -> Service {
        let [pre_votes, votes, entries, snapshots] = [(); 4].map(|()| Arc::clone(self));
        Service::new()
            .method("PreVote", move |header: Header| pre_votes.respond(header.message()))
            .method("RequestVote", move |args: RequestVoteArgs| {
                let (term, header) = votes.respond(args.header.message());
                RequestVoteReply { term, granted: header.is_some_and(|header| !header.reject), header }
            })
            .method("AppendEntries", move |args: AppendEntriesArgs| entries.append_entries(&args))
            .method("InstallSnapshot", move |args: InstallSnapshotArgs| {
                let mut request = args.header.message();
                request.set_snapshot(library_snapshot(args.last_included, &args.data, snapshots.ends.len()));
                let (term, header) = snapshots.respond(request);
                InstallSnapshotReply { term, header: header.map(|header| header.up_to(args.last_included.index)) }
            })
    }

    fn append_entries(&self, args: &AppendEntriesArgs) -> AppendEntriesReply {
        let mut request = args.header.message();
        request.set_entries(library_entries(args.prev.index + 1, &args.entries));
        let last = args.prev.index + args.entries.len() as Index;
        let (term, header) = self.respond(request);
        let header = header.map(|header| header.up_to(last));
        let success = term == args.term && header.is_some_and(|header| !header.reject && header.index >= last);
        AppendEntriesReply { term, success, retry_at: header.map_or(0, |header| header.reject_hint + 1), header }
    }

    fn respond(&self, mut request: Message) -> Response {
        let mut state = self.state.lock();
        skip_committed(&mut request, state.node.raft.raft_log.committed);
        let response = if state.is_killed() { None } else { state.drive(|node| node.step(request)).1 };
        (state.node.raft.term, response.as_ref().map(Header::of))
    }
}

/// Removes the entries up to `committed` from an AppendEntries. The library would confirm only those and ignore the rest, but
/// Figure 2's `success` covers the whole request.
fn skip_committed(request: &mut Message, committed: Index) {
    let count = request.entries.iter().take_while(|entry| entry.index <= committed).count();
    if let Some(last) = request.entries.drain(..count).next_back() {
        request.index = last.index;
        request.log_term = last.term;
    }
}

impl Header {
    /// Limits a confirmation to the request's `last` index. The library may confirm more, which Figure 2 cannot express.
    fn up_to(self, last: Index) -> Self {
        if self.reject { self } else { Self { index: self.index.min(last), ..self } }
    }

    fn of(message: &Message) -> Self {
        let Message { msg_type, from, to, term, log_term, index, commit, commit_term, reject, reject_hint, .. } =
            *message;
        Self { msg_type, from, to, term, log_term, index, commit, commit_term, reject, reject_hint }
    }

    fn message(self) -> Message {
        let Self { msg_type, from, to, term, log_term, index, commit, commit_term, reject, reject_hint } = self;
        Message {
            msg_type,
            from,
            to,
            term,
            log_term,
            index,
            commit,
            commit_term,
            reject,
            reject_hint,
            ..Message::default()
        }
    }
}

/// Converts one of the library's ids, which start at 1.
pub(crate) fn server_id(id: u64) -> ServerId {
    ServerId(id as u32 - 1)
}
