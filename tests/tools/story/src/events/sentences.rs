//! Turns recorded events into the sentences of a story.
//!
//! A sentence uses only information from its event and from linked events. It names its subject instead of using a
//! pronoun, so that it stays correct when other lines are inserted or omitted.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_interface::{EntryId, Index, RoleName, ServerId};

use super::What::{
    Append, Applied, Apply, Boot, Call, Commit, Compact, Crash, Deliver, Installed, Invoke, Kill, Members, Pause,
    Restart, Resume, Role, Send, Snapshot, Stall, StallEnd, Sync, Term, Timer, Truncate, Values, Vote, Write,
};
use super::descriptions::{joined, of_terms, role_name, seconds, span};
use super::{Body, Event, Message, ServerState, Trace};

/// A reply within this time counts as immediate, because a story shows times in milliseconds.
const AT_ONCE: Duration = Duration::from_millis(1);
/// The maximum number of characters that a sentence quotes from a message or a value.
const QUOTE_CHARS_MAX: usize = 64;
/// How many characters a quote keeps before the first difference from another text.
const CONTEXT_CHARS: usize = 12;

impl<'a> Trace<'a> {
    /// Describes an event as a sentence, or returns `None` for the kinds of events that stories leave out.
    pub(crate) fn sentence(&'a self, event: Event<'a>) -> Option<String> {
        if let Some(narration) = event.narration() {
            return Some(narration.to_owned());
        }
        let words = match &event.what {
            Invoke { client, what } => return Some(format!("C{client} calls {}", quote(what, None))),
            Call { server, command } => return Some(format!("A client submits `{command}` to {}", self.name(*server))),
            Kill => return Some(format!("The test calls `kill` on {}", self.actor(event))),
            Stall => return Some(format!("The test stalls {} after this critical section", self.own_thread(event))),
            StallEnd => return Some(format!("The test resumes {}{}", self.own_thread(event), self.meanwhile(event)?)),
            Send(message) => return Some(self.sending(event, *message)),
            Deliver(message) => return Some(self.arrival(event, *message)),
            Crash if self.unsynced_files(event).is_empty() => " crashes".to_owned(),
            Crash => format!(" crashes before syncing its writes to `{}`", self.unsynced_files(event).join("`, `")),
            Restart => " restarts".to_owned(),
            Pause => " is paused".to_owned(),
            super::What::ServiceStall(time) => format!("'s service is stalled by the test for {} ms", time.as_millis()),
            Resume => " resumes after its pause".to_owned(),
            Boot(whole) => format!("{} {}", self.start_words(event), saved(&whole.state)),
            Role { role: RoleName::Leader, term, .. } => format!(" becomes the leader of term {term}"),
            Role { role: RoleName::Candidate, term, .. } => format!(" becomes a candidate in term {term}"),
            Role { term, .. } => format!(" becomes a follower in term {term}"),
            Term { term, .. } => format!(" enters term {term}"),
            Vote { term, .. } if event.candidacy().is_some() => {
                format!(" becomes a candidate in term {term} and votes for itself")
            }
            Vote { candidate: Some(candidate), term } if self.keeps_vote(event, *candidate) => {
                format!(" still has its vote for {candidate} in term {term}")
            }
            Vote { candidate, term } if *candidate == event.node => format!(" votes for itself in term {term}"),
            Vote { candidate: Some(candidate), term } => format!(" votes for {candidate} in term {term}"),
            Vote { term, .. } => format!(" withdraws its vote in term {term}"),
            Append { from, entries } => {
                let terms = Vec::from_iter(entries.iter().map(|entry| entry.term));
                let entries = format!("{} of {}", span(&(*from..from + terms.len() as Index)), of_terms(&terms));
                // If the log's base has moved too, these may be old entries at new indexes.
                match self.new_base(event) {
                    Some(_) => format!("'s log now has {entries}"),
                    None => format!(" adds {entries} to its log"),
                }
            }
            Truncate(indexes) => format!(" removes {} from its log", span(indexes)),
            Snapshot(base) => format!("'s snapshot now ends with {}", entry(*base)),
            Members { text, .. } => format!("'s log requires it to use the configuration {text}"),
            Commit { index, .. } if self.new_base(event) == Some(*index) => {
                format!(" installs a snapshot, which raises its commit index to {index}")
            }
            Commit { index, before } if index < before => format!(" lowers its commit index from {before} to {index}"),
            Commit { index, .. } => format!(" commits up to entry {index}"),
            Applied { index, .. } => format!(" sets its last applied index to {index}"),
            Apply { index, command } => format!("'s service executes entry {index}: {command}"),
            Installed { index } => format!("'s service installs a snapshot up to entry {index}"),
            Compact { index } => format!("'s service passes it a snapshot up to entry {index}"),
            Values { changes, .. } => format!(" sets {changes}"),
            Write { file, before, after } => format!(" writes the file `{file}`: {before} -> {after} bytes"),
            Sync { files } if files.is_empty() => " syncs its disk with no pending writes".to_owned(),
            Sync { files } => format!(" syncs `{}`", files.join("`, `")),
            Timer { waited } => format!("'s thread `{}` {}", self.thread_name(event), wakes_after(*waited)),
            _ => return None,
        };
        Some(self.name(event.node?) + &words)
    }

    /// Introduces a server's first view. It shows the restored state only if the server has handled no input yet.
    fn start_words(&'a self, boot: Event<'a>) -> &'static str {
        let has_input = self.since_restart(boot).any(is!(Deliver(_) | Timer { .. }));
        match self.on_node_before(boot).any(is!(Restart)) {
            false => "'s first view shows",
            true if has_input => " restarts, and its first view shows",
            true => " restarts with",
        }
    }

    fn own_thread(&self, event: Event<'_>) -> String {
        format!("{}'s thread `{}`", self.actor(event), self.thread_name(event))
    }

    fn sending(&'a self, send: Event<'a>, message: Message<'_>) -> String {
        let [from, to] = [message.from, message.to].map(|node| self.name(node));
        let term = message.term;
        let mut text = match message.body {
            Body::VoteRequest { last } => {
                format!("{from} asks {to} for its vote in term {term}, reporting {}", log(last))
            }
            Body::VoteReply { granted } => {
                let asked = self.term_asked(message);
                let verb = if granted { "grants" } else { "denies" };
                let other_term = if asked == term { String::new() } else { format!("; the reply has term {term}") };
                format!("{from} {verb} {to} its vote in term {asked}{other_term}")
            }
            Body::AppendReply { success: true } => format!("{from} accepts a request from {to} in term {term}"),
            Body::AppendReply { .. } => format!("{from} rejects a request from {to} in term {term}"),
            Body::SnapshotReply => format!("{from} replies to {to}'s snapshot in term {term}"),
            Body::Other(_) if !message.is_request => format!("{from} answers {} to {to}", says(message, None)),
            Body::Other(_) => format!("{from} sends {} to {to}", contents(message)),
            _ => format!("{from} sends {to} a request of term {term}: {}", contents(message)),
        };
        let won = send.won_term().filter(|_| self.is_complete());
        text.extend(won.map(|term| format!("; this is its first request as the leader of term {term}")));
        text.extend(send.diversion().map(|fate| format!("; {fate}")));
        text
    }

    /// Describes a delivered request together with its reply, or a delivered reply together with its request.
    fn arrival(&'a self, arrival: Event<'a>, message: Message<'_>) -> String {
        let [from, to] = [message.from, message.to].map(|node| self.name(node));
        if message.is_request {
            let reply = self.reply_to(arrival);
            let verb = match reply.and_then(|reply| reply.sent()).map(|reply| reply.body) {
                Some(Body::VoteReply { granted: true }) => Some("grants"),
                Some(Body::VoteReply { .. }) => Some("denies"),
                Some(Body::AppendReply { success: true }) => Some("accepts"),
                Some(Body::AppendReply { .. }) => Some("rejects"),
                _ => None,
            };
            let request = match message.body {
                Body::VoteRequest { last } => {
                    format!("vote request for term {}, which reports {}", message.term, log(last))
                }
                Body::Other(_) => format!("request: {}", says(message, None)),
                _ => format!("request of term {}: {}", message.term, contents(message)),
            };
            let receipt = format!("{to} receives {from}'s {request}");
            let Some((verb, reply)) = verb.zip(reply) else { return receipt };
            if reply.at > arrival.at + AT_ONCE {
                return format!("{receipt}; it {verb} the request at {}", seconds(reply.at));
            }
            // The lines for the handler's changes and saves follow this one, although they precede the reply.
            let mut between = self.on_node_after(arrival).take_while(|event| event.number < reply.number);
            if between.any(|event| event.is_change() || matches!(event.what, Write { .. } | Sync { .. })) {
                return format!("{receipt}; it later {verb} the request");
            }
            return format!("{to} receives and {verb} {from}'s {request}");
        }
        let request = self.sending_of(message).and_then(|send| Some((send, send.sent()?)));
        let asked = request.map_or(String::new(), |(send, request)| match request.body {
            Body::VoteRequest { .. } => format!(" for term {}", request.term),
            Body::Other(_) => String::new(),
            body => {
                let part = match body {
                    Body::AppendRequest { prev, .. } if message.is_rejection() => format!("with prev {}", prev.index),
                    _ => format!("up to entry {}", request.end().index),
                };
                format!(" to its request of term {} (sent at {}, {part})", request.term, seconds(send.at))
            }
        });
        let is_of_other_term = message.is_of_raft() && request.is_none_or(|(_, request)| request.term != message.term);
        let term = if is_of_other_term { format!("; the reply has term {}", message.term) } else { String::new() };
        let what = match message.body {
            Body::VoteReply { granted: true } => "vote",
            Body::VoteReply { .. } => "refusal to vote",
            Body::AppendReply { success: true } => "\"yes\"",
            Body::AppendReply { .. } => "\"no\"",
            Body::Other(_) => &format!("reply {}", says(message, None)),
            _ => "reply",
        };
        format!("{to} receives {from}'s {what}{asked}{term}")
    }

    /// Describes how a server's state changed while one of its threads was stalled. `end` is the end of the stall.
    fn meanwhile(&'a self, end: Event<'a>) -> Option<String> {
        let start = self.in_thread_before(end).find(is!(Stall))?;
        let [mut role, mut term, mut log, mut applied] = [const { None }; 4];
        for event in self.on_node_after(start).take_while(|event| event.number < end.number) {
            match &event.what {
                Role { role: now, .. } => role = Some(format!("become {}", role_name(*now))),
                Term { term: now, .. } => term = Some(format!("entered term {now}")),
                Snapshot(base) => log = Some(format!("compacted its log up to entry {}", base.index)),
                Append { .. } | Truncate(_) if log.is_none() => log = Some("changed its log".to_owned()),
                Applied { index, .. } => applied = Some(format!("applied up to entry {index}")),
                _ => {}
            }
        }
        let changes = joined([term, role, log, applied].into_iter().flatten());
        Some(if changes.is_empty() { changes } else { format!("; meanwhile {} has {changes}", self.actor(end)) })
    }

    /// Returns the files that the server of `event` had written since its last sync.
    pub(crate) fn unsynced_files(&'a self, event: Event<'a>) -> Vec<&'a str> {
        let unsynced = self.on_node_before(event).take_while(|event| !matches!(event.what, Sync { .. } | Crash));
        let files = unsynced.filter_map(|event| if let Write { file, .. } = event.what { Some(file) } else { None });
        Vec::from_iter(BTreeSet::from_iter(files))
    }

    /// Returns true if `vote` repeats the server's previous vote, in a term in which `candidate` has not asked for it.
    /// A server that begins the term itself, or requests votes in it, has voted for itself again.
    fn keeps_vote(&'a self, vote: Event<'a>, candidate: ServerId) -> bool {
        let Some(previous) = self.since_restart(vote).find(is!(Vote { .. })) else { return false };
        let Vote { term, .. } = vote.what else { return false };
        let is_request = |it: Message<'_>| it.asks_for_vote() && it.from == candidate && it.term == term;
        let mut received = self.on_node_before(vote).filter_map(|event| event.arrived());
        let is_cast = if vote.node == Some(candidate) {
            let mut sent = self.on_node_after(vote).filter_map(|event| event.sent());
            !received.any(|message| message.term == term) || sent.any(is_request)
        } else {
            received.any(is_request)
        };
        matches!(previous.what, Vote { candidate: Some(earlier), .. } if earlier == candidate)
            && self.is_complete()
            && !is_cast
    }

    /// Returns the last index of the new snapshot in the view update that contains `change`, if there is one.
    fn new_base(&'a self, change: Event<'a>) -> Option<Index> {
        let mut view = self.in_thread_before(change).take_while(|event| event.is_change());
        view.find_map(|event| if let Snapshot(base) = event.what { Some(base.index) } else { None })
    }
}

fn contents(request: Message<'_>) -> String {
    match request.body {
        Body::AppendRequest { prev, terms, commit } => {
            let mut text = match terms {
                [] => "a heartbeat".to_owned(),
                _ => format!("{} of {}", span(&request.indexes()), of_terms(terms)),
            };
            text.extend((prev.index > 0).then(|| format!(" after {}", entry(prev))));
            text.extend((commit > 0).then(|| format!(", commit index {commit}")));
            text
        }
        Body::SnapshotRequest { last } => format!("a snapshot up to {}", entry(last)),
        _ => says(request, None),
    }
}

/// Describes the expiry of a timer that was set for `waited`.
pub(crate) fn wakes_after(waited: std::time::Duration) -> String {
    format!("wakes after {} ms", waited.as_millis())
}

/// Quotes the message in `event`, without its sender and receiver.
pub(crate) fn gist(event: Event<'_>) -> String {
    let Some(message) = event.message() else { return String::new() };
    match (message.body, event.retry_hint()) {
        (Body::Other(_), _) => says(message, None),
        (Body::VoteRequest { last }, _) => format!("RequestVote(term {}, {})", message.term, log(last)),
        _ if message.is_request => format!("{}({})", message.method, contents(message)),
        // A rejection because of the term leaves the hint at 0.
        (_, Some(hint @ 1..)) if message.is_rejection() => format!("\"no, retry at {hint}\""),
        _ if message.is_rejection() => "\"no\"".to_owned(),
        (Body::SnapshotReply, _) => "a reply".to_owned(),
        _ => "\"yes\"".to_owned(),
    }
}

/// Quotes a message that is not one of Raft's. If it must be shortened, the part that differs from `other` is kept.
pub(crate) fn says(message: Message<'_>, other: Option<Message<'_>>) -> String {
    fn text<'a>(message: Message<'a>) -> Option<&'a str> {
        if let Body::Other(says) = message.body { says } else { None }
    }
    match text(message) {
        Some("()") if message.is_request => message.method.to_owned(),
        Some(own) if !message.is_request || own.starts_with(message.method) => quote(own, other.and_then(text)),
        Some(own) => format!("{}({})", message.method, quote(own, other.and_then(text))),
        None if message.is_request => format!("a request for `{}`", message.method),
        None => format!("a reply to `{}`", message.method),
    }
}

/// Shortens a long text. It keeps the start, and either the part that differs from `other` or the end.
pub(crate) fn quote(text: &str, other: Option<&str>) -> String {
    let chars = Vec::from_iter(text.chars());
    if chars.len() <= QUOTE_CHARS_MAX {
        return text.to_owned();
    }
    let half = QUOTE_CHARS_MAX / 2;
    let shared =
        other.map_or(usize::MAX, |other| chars.iter().zip(other.chars()).take_while(|(a, b)| **a == *b).count());
    // A difference near the start is visible anyway, so show the end of the text in that case.
    let start = if shared < half { usize::MAX } else { shared - CONTEXT_CHARS };
    let start = start.clamp(half, chars.len() - half);

    // Cut between fields where possible, so that the end of one value does not seem to continue another.
    let begins_field = |at: &usize| chars[..*at].ends_with(&[',', ' ']);
    let head_end = (half / 3..=half).rfind(begins_field).filter(|_| start > half).unwrap_or(half);
    let rest_start = (start.saturating_sub(half).max(head_end)..=start).rfind(begins_field).unwrap_or(start);
    let [head, rest] = [&chars[..head_end], &chars[rest_start..start + half]].map(String::from_iter);
    let gap = match rest_start {
        _ if rest_start <= head_end => "",
        _ if begins_field(&rest_start) => ".., ",
        _ => "..",
    };
    format!("{head}{gap}{rest}{}", if start + half < chars.len() { ".." } else { "" })
}

/// Describes a server's persistent state: its term, vote, snapshot and log.
fn saved(state: &ServerState) -> String {
    let vote = state.vote.map_or("no vote".to_owned(), |vote| format!("a vote for {vote}"));
    let mut parts = vec![format!("term {}", state.term), vote];
    let base = state.log.base.index;
    parts.extend((base > 0).then(|| format!("a snapshot up to entry {base}")));
    parts.extend((base == 0 || state.log.last().index > base).then(|| log(state.log.last())));
    joined(parts)
}

/// Describes a log entry by its index and term, or as `no entry` for index 0.
pub(crate) fn entry(EntryId { index, term }: EntryId) -> String {
    if index == 0 { "no entry".to_owned() } else { format!("entry {index} of term {term}") }
}

/// Describes a log by its last entry, or as `an empty log`.
pub(crate) fn log(last: EntryId) -> String {
    if last.index == 0 { "an empty log".to_owned() } else { format!("a log that ends with {}", entry(last)) }
}
