//! Decodes the fields that depend on the kind of an event.

use std::time::Duration;

use grading::events::value_formatting::role_name;
use grading::model::{Log, quorum};
use labsim::record::Event;
use raft_config::Configuration;
use raft_interface::{EntryId, PeerProgress, RoleName, ServerId, Shown, Term};

use super::fields::{SCENARIO, ending, is, moment, numbers, structure, texts};
use super::{Action, Body, LossCause, Message, Promise, Wait, What, WholeState};
use crate::events::state_replay::ServerState;

pub(super) fn decode(event: &Event) -> What<'_> {
    let number = |name| event.number_of(name).unwrap_or_default();
    let text = |name| event.text_of(name).unwrap_or_default();
    let server = |name| server_id(number(name));
    // The arms are tried in order, and most events are of the first three kinds.
    match event.kind {
        "flow" => match text("action") {
            "wait" => What::Waits(structure(event, "waits_for").unwrap_or(Wait::Time)),
            name => What::Flow(action(name)),
        },
        "send" => What::Send(message(event)),
        "deliver" => What::Deliver(message(event)),

        "boot" => What::Boot(whole_state(event)),
        "state" => What::State(whole_state(event)),
        "term" => What::Term { term: number("term"), before: number("before") },
        "role" => What::Role { role: role_of(text("role")), before: role_of(text("before")), term: number("term") },
        "vote" => What::Vote { candidate: event.number_of("candidate").map(server_id), term: number("term") },
        "truncate" => What::Truncate(number("from")..number("to") + 1),
        "append" => What::Append { from: number("from"), entries: entries(event) },
        "snapshot" => What::Snapshot(entry_id(event, "index", "term")),
        "members" => {
            What::Members { index: number("index"), text: text("configuration"), configuration: members(event) }
        }
        "commit" => What::Commit { index: number("index"), before: number("before") },
        "applied" => What::Applied { index: number("index"), before: number("before") },
        "progress" => What::Progress(progress(event)),
        "saved" => What::Saved { index: number("index"), disk: term_and_vote(event, "term", "vote") },
        "deadline" => What::Deadline(moment(event, "due_us")),
        "log_mismatch" => What::LogMismatch { last: number("last"), expected: number("expected") },
        "values" => {
            What::Values { names: texts(event, "names"), values: texts(event, "values"), changes: text("changes") }
        }

        "apply" => What::Apply { index: number("index"), command: text("command") },
        "installed" => What::Installed { index: number("index") },
        "compact" => What::Compact { index: number("index") },
        "call" => What::Call { server: server("server"), command: text("command") },
        "return" => {
            let entry = event.number_of("index").map(|_| entry_id(event, "index", "term"));
            What::Return { call: number("call"), entry }
        }
        "invoke" => What::Invoke { client: number("client"), what: text("what") },
        "result" => What::Result { invoke: number("invoke"), ending: ending(event) },
        "probe" => {
            let promise = |name| if name == "vote" { Promise::Vote } else { Promise::Entry(number("index")) };
            What::Probe { lacks: event.text_of("lacks").map(promise) }
        }
        "check" => What::Check,
        "group" => {
            let is_raft = is(event, "is_raft");
            What::Group { name: event.text_of("name"), first: number("first"), servers: number("servers"), is_raft }
        }
        "membership" => What::Membership { first_members: first_members(event) },
        "recovery" => What::Recovery,
        "recovered" => What::Recovered,
        "kill" => What::Kill,
        "warning" => What::Warning,
        "violation" | "fail" => What::End,

        "loss" => {
            let why = loss_cause(text("why"));
            What::Loss { call: number("call"), is_request: text("leg") == "request", to: server("to"), why }
        }
        "duplicate" => What::Duplicate { call: number("call") },
        "no_reply" => What::NoReply { call: number("call"), why: loss_cause(text("cause")) },
        "diversion" => {
            let by = event.text_of("by").unwrap_or(SCENARIO);
            What::Diversion { call: number("call"), is_request: text("leg") == "request", fate: text("fate"), by }
        }
        "cut" | "heal" | "link" => {
            let is_cut = event.kind == "cut" || event.field("up") == Some(&false.into());
            let is_held = (event.kind == "link").then(|| is(event, "held"));
            What::Link { from: server("from"), to: server("to"), is_cut, is_held }
        }
        "write" => What::Write { file: text("file"), before: number("before"), after: number("after") },
        "sync" => What::Sync { files: texts(event, "files") },
        "crash" => What::Crash,
        "restart" => What::Restart,
        "pause" => What::Pause,
        "resume" => What::Resume,
        "service_stall" => What::ServiceStall(moment(event, "duration_us").unwrap_or_default()),
        "clock" => What::Clock,
        "decision" => What::Decision,

        "timer" => What::Timer { waited: Duration::from_micros(number("waited_us")) },
        "thread" => What::ThreadBegin,
        "thread_end" => What::ThreadEnd,
        "lock_wait" => What::Waits(Wait::Lock),
        "preempt" => What::Preempt,
        "stall" => What::Stall,
        "stall_end" => What::StallEnd,
        "note" => What::Note,
        _ => What::Other,
    }
}

fn action(name: &str) -> Action {
    match name {
        "lock" => Action::Lock,
        "put" => Action::Put,
        "take" => Action::Take,
        "encode" => Action::Encode,
        "decode" => Action::Decode,
        "load" => Action::Load,
        "call" => Action::Request,
        "spawn" => Action::Spawn,
        "publish" => Action::Publish,
        _ => Action::Other,
    }
}

fn loss_cause(name: &str) -> LossCause {
    match name {
        "cut" => LossCause::Cut,
        "crashed" => LossCause::Crashed,
        "late" => LossCause::Unawaited,
        _ => LossCause::Dropped,
    }
}

fn first_members(event: &Event) -> Option<usize> {
    event.number_of("first_members").and_then(|count| u8::try_from(count).ok()).map(usize::from)
}

fn message(event: &Event) -> Message<'_> {
    let number = |name| event.number_of(name).unwrap_or_default();
    let method = event.text_of("method").unwrap_or_default();
    let is_request = event.text_of("leg") == Some("request");
    let term = event.number_of("term");
    let body = match (term.and(Some(method)), is_request) {
        (Some("RequestVote"), true) => Body::VoteRequest { last: entry_id(event, "last", "last_term") },
        (Some("RequestVote"), false) => Body::VoteReply { granted: is(event, "granted") },
        (Some("AppendEntries"), true) => Body::AppendRequest {
            prev: entry_id(event, "prev", "prev_term"),
            terms: numbers(event, "terms"),
            commit: number("leader_commit"),
        },
        (Some("AppendEntries"), false) => Body::AppendReply { success: is(event, "success") },
        (Some("InstallSnapshot"), true) => Body::SnapshotRequest { last: entry_id(event, "last", "last_term") },
        (Some("InstallSnapshot"), false) => Body::SnapshotReply,
        _ => Body::Other(event.text_of("says")),
    };
    let [from, to] = ["from", "to"].map(number).map(server_id);
    let [call, bytes] = ["call", "bytes"].map(number);
    let delivery = event.number_of("delivery");
    Message { call, from, to, method, is_request, bytes, delivery, term: term.unwrap_or_default(), body }
}

fn whole_state(event: &Event) -> Box<WholeState> {
    let number = |name| event.number_of(name).unwrap_or_default();
    let mut log = Log { base: entry_id(event, "base", "base_term"), entries: Vec::new() };
    log.extend(&entries(event));
    let state = ServerState {
        term: number("term"),
        role: role_of(event.text_of("role").unwrap_or_default()),
        vote: event.number_of("vote").map(server_id),
        commit: number("commit"),
        applied: number("applied"),
        saved: log.last().index,
        disk: term_and_vote(event, "saved_term", "saved_vote"),
        progress: progress(event),
        log,
    };
    let first_members = first_members(event);
    Box::new(WholeState { state, saved: event.number_of("saved"), deadline: moment(event, "due_us"), first_members })
}

fn members(event: &Event) -> Option<Configuration> {
    let [old, new] = ["old", "new"].map(|name| quorum::servers_of(numbers(event, name).iter().map(|id| *id as usize)));
    match event.text_of("stage")? {
        "stable" => Some(Configuration::Stable(new)),
        "catching_up" => Some(Configuration::CatchingUp { old, new }),
        "joint" => Some(Configuration::Joint { old, new }),
        _ => None,
    }
}

fn entries(event: &Event) -> Vec<Shown> {
    let both = numbers(event, "terms").iter().zip(numbers(event, "digests"));
    both.map(|(&term, &digest)| Shown { term, digest }).collect()
}

fn progress(event: &Event) -> Vec<PeerProgress> {
    let [peers, next, matched] = ["peers", "next", "matched"].map(|name| numbers(event, name));
    let all = peers.iter().zip(next).zip(matched);
    all.map(|((&peer, &next), &matched)| PeerProgress { server: server_id(peer), next, matched }).collect()
}

fn entry_id(event: &Event, index: &str, term: &str) -> EntryId {
    EntryId { index: event.number_of(index).unwrap_or_default(), term: event.number_of(term).unwrap_or_default() }
}

fn term_and_vote(event: &Event, term: &str, vote: &str) -> Option<(Term, Option<ServerId>)> {
    Some((event.number_of(term)?, event.number_of(vote).map(server_id)))
}

pub(crate) fn server_id(number: u64) -> ServerId {
    ServerId(u32::try_from(number).unwrap_or(u32::MAX))
}

fn role_of(name: &str) -> RoleName {
    let roles = [RoleName::Candidate, RoleName::Leader];
    roles.into_iter().find(|role| role_name(*role) == name).unwrap_or(RoleName::Follower)
}
