//! Adapts this workspace's Raft implementation and key-value service to the traits that the tests use.
//!
//! Because the tests depend only on those traits, editing the student's code recompiles this adapter but not the tests.
//! Students may add fields to their types, so the conversions use only the fields that the tests know about.

use std::any::Any;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use labrpc::{ClientEnd, Message, Service};
use labsim::channel;
use labsim::watch;

use grading::raft_interface as known;
use grading::student::{
    Applied, Clerk, Contents, Listener, STUDENTS, Server, Start, Student, Unstarted, VoteRequester,
};

use crate::raft_calls::{raft_settings, started};

#[linkme::distributed_slice(STUDENTS)]
static OWN: &'static dyn Student = &Own;

struct Own;

static ARE_VIEWS_HIDDEN: AtomicBool = AtomicBool::new(false);

/// Sets whether subsequent runs in this process ignore the views that the student's Raft publishes.
pub fn hide_views(are_hidden: bool) {
    ARE_VIEWS_HIDDEN.store(are_hidden, Ordering::Relaxed);
}

impl Student for Own {
    fn election_timeout(&self) -> Range<Duration> {
        raft::ELECTION_TIMEOUT
    }

    fn heartbeat_interval(&self) -> Duration {
        raft::HEARTBEAT_INTERVAL
    }

    fn raft(&self, start: Start, is_buffered: bool) -> (Unstarted, Applied) {
        let (apply_tx, apply_rx) = if is_buffered { channel::unbounded() } else { channel::bounded(0) };
        let Start { ends, me, disk, settings } = start;
        let start = move || -> Arc<dyn Server> {
            Arc::new(Alone(raft::Raft::new(ends, raft::ServerId(me.0), disk, apply_tx, raft_settings(settings))))
        };
        (Box::new(start), Box::new(std::iter::from_fn(move || apply_rx.recv().ok().map(applied))))
    }

    fn key_value(
        &self,
        start: Start,
        max_raft_state: Option<usize>,
        reads_by_index: bool,
        sessions_max: Option<usize>,
    ) -> Unstarted {
        let Start { ends, me, disk, settings } = start;
        let reads = if reads_by_index { kvraft::Reads::Index } else { kvraft::Reads::Log };
        let raft = raft_settings(settings);
        let mut settings = kvraft::Settings { max_raft_state, reads, raft, ..kvraft::Settings::default() };
        settings.sessions_max = sessions_max.unwrap_or(settings.sessions_max);
        Box::new(move || grading::server_on_raft!(kvraft::KvServer::new(ends, raft::ServerId(me.0), disk, settings)))
    }

    fn clerk(&self, servers: Vec<ClientEnd>) -> Box<dyn Clerk> {
        Box::new(Client(kvraft::Clerk::new(servers)))
    }

    fn subscribe(&self, mut listener: Listener) {
        if ARE_VIEWS_HIDDEN.load(Ordering::Relaxed) {
            return;
        }
        let mut converted = blank_view();
        watch::subscribe_with_owner(move |seen, owner, view: &raft::View| {
            convert_view(view, &mut converted);
            listener(seen, owner, &converted);
        });
    }

    fn view(&self, value: &dyn Any) -> Option<known::View> {
        let mut converted = blank_view();
        convert_view(value.downcast_ref()?, &mut converted);
        Some(converted)
    }

    fn vote_requester(&self, template: &dyn Message) -> Option<Arc<dyn VoteRequester>> {
        Some(Arc::new(EncodedVoteRequest(labrpc::encode(template.downcast_ref::<raft::RequestVoteArgs>()?))))
    }

    fn has_extra_vote_fields(&self, request: &dyn Message) -> bool {
        let (Some(own), Some(Contents::RequestVoteArgs(known))) =
            (request.downcast_ref::<raft::RequestVoteArgs>(), self.read(request))
        else {
            return false;
        };
        // Unlike `encode`, this function adds no event to a record.
        let [mut own_bytes, mut known_bytes] = [Vec::new(), Vec::new()];
        labrpc::encode_into(own, &mut own_bytes);
        labrpc::encode_into(&known, &mut known_bytes);
        own_bytes.len() > known_bytes.len()
    }

    fn read(&self, message: &dyn Message) -> Option<Contents> {
        let message: &dyn Any = message;
        Some(if let Some(args) = message.downcast_ref::<raft::AppendEntriesArgs>() {
            Contents::AppendEntriesArgs(known::AppendEntriesArgs {
                term: args.term,
                leader: server(args.leader),
                prev: id(args.prev),
                entries: if args.entries.is_empty() { Vec::new() } else { entries(&args.entries) },
                leader_commit: args.leader_commit,
            })
        } else if let Some(reply) = message.downcast_ref::<raft::AppendEntriesReply>() {
            let raft::AppendEntriesReply { term, success, retry_at, .. } = *reply;
            Contents::AppendEntriesReply(known::AppendEntriesReply { term, success, retry_at })
        } else if let Some(args) = message.downcast_ref::<raft::RequestVoteArgs>() {
            let (candidate, last) = (server(args.candidate), id(args.last));
            Contents::RequestVoteArgs(known::RequestVoteArgs { term: args.term, candidate, last })
        } else if let Some(reply) = message.downcast_ref::<raft::RequestVoteReply>() {
            Contents::RequestVoteReply(known::RequestVoteReply { term: reply.term, granted: reply.granted })
        } else if let Some(args) = message.downcast_ref::<raft::InstallSnapshotArgs>() {
            Contents::InstallSnapshotArgs(known::InstallSnapshotArgs {
                term: args.term,
                leader: server(args.leader),
                last_included: id(args.last_included),
                data: args.data.clone(),
            })
        } else {
            let reply = message.downcast_ref::<raft::InstallSnapshotReply>()?;
            Contents::InstallSnapshotReply(known::InstallSnapshotReply { term: reply.term })
        })
    }

    fn sources(&self) -> &'static str {
        option_env!("LAB_SOURCES").unwrap_or_default()
    }
}

/// The student's key-value clerk, adapted for the tests.
struct Client(kvraft::Clerk);

/// The student's Raft peer without a key-value service on top, adapted for the tests.
struct Alone(Arc<raft::Raft>);

impl Server for Alone {
    fn service(&self) -> Service {
        self.0.service()
    }
    fn status(&self) -> (known::Term, bool) {
        self.0.status()
    }
    fn start(&self, command: known::Bytes) -> Result<known::EntryId, known::StartError> {
        started(self.0.start(command))
    }
    fn snapshot(&self, index: known::Index, data: known::Bytes) {
        self.0.snapshot(index, data);
    }
    fn kill(&self) {
        self.0.kill();
    }
}

impl Clerk for Client {
    fn get(&mut self, key: &str) -> Result<String, String> {
        self.0.get(key).map_err(|error| error.to_string())
    }
    fn put(&mut self, key: &str, value: &str) -> Result<(), String> {
        self.0.put(key, value).map_err(|error| error.to_string())
    }
    fn append(&mut self, key: &str, value: &str) -> Result<(), String> {
        self.0.append(key, value).map_err(|error| error.to_string())
    }
}

fn applied(message: raft::ApplyMsg) -> known::ApplyMsg {
    match message {
        raft::ApplyMsg::Command { index, term, command, .. } => known::ApplyMsg::Command { index, term, command },
        raft::ApplyMsg::Snapshot { index, term, data, .. } => known::ApplyMsg::Snapshot { index, term, data },
    }
}

/// Returns a view for `convert_view` to overwrite.
fn blank_view() -> known::View {
    known::View {
        server: known::ServerId(0),
        term: 0,
        role: known::RoleName::Follower,
        voted_for: None,
        last: known::EntryId::default(),
        base: known::EntryId::default(),
        commit_index: 0,
        last_applied: 0,
        changed_from: 0,
        changed: Vec::new(),
        progress: Vec::new(),
        election_deadline: None,
    }
}

/// Copies the view that the student's Raft publishes into the tests' own `View` type. This happens at every unlock, so
/// it reuses the vectors of the previous view.
#[inline]
fn convert_view(view: &raft::View, converted: &mut known::View) {
    converted.server = server(view.server);
    converted.term = view.term;
    converted.role = match view.role {
        raft::RoleName::Follower => known::RoleName::Follower,
        raft::RoleName::Candidate => known::RoleName::Candidate,
        raft::RoleName::Leader => known::RoleName::Leader,
    };
    converted.voted_for = view.voted_for.map(server);
    converted.last = id(view.last);
    converted.base = id(view.base);
    converted.commit_index = view.commit_index;
    converted.last_applied = view.last_applied;
    converted.changed_from = view.changed_from;
    converted.election_deadline = view.election_deadline;
    converted.changed.clear();
    for entry in &view.changed {
        converted.changed.push(known::Shown { term: entry.term, digest: entry.digest });
    }
    converted.progress.clear();
    for peer in &view.progress {
        converted.progress.push(known::PeerProgress {
            server: server(peer.server),
            next: peer.next,
            matched: peer.matched,
        });
    }
}

#[derive(Debug)]
struct EncodedVoteRequest(Vec<u8>);

impl VoteRequester for EncodedVoteRequest {
    fn is_granted(&self, end: &ClientEnd, request: &known::RequestVoteArgs) -> bool {
        let Ok(mut args) = labrpc::decode::<raft::RequestVoteArgs>(&self.0) else { return false };
        args.term = request.term;
        args.candidate = raft::ServerId(request.candidate.0);
        args.last.term = request.last.term;
        args.last.index = request.last.index;
        end.call("RequestVote", &args).is_ok_and(|reply: raft::RequestVoteReply| reply.granted)
    }
}

fn entries(entries: &[raft::Entry]) -> Vec<known::Entry> {
    entries.iter().map(|entry| known::Entry { term: entry.term, command: entry.command.clone() }).collect()
}

#[inline]
fn server(server: raft::ServerId) -> known::ServerId {
    known::ServerId(server.0)
}

#[inline]
fn id(id: raft::EntryId) -> known::EntryId {
    known::EntryId { term: id.term, index: id.index }
}
