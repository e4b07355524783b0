//! Recognises pre-votes (§9.6 of the thesis) that are sent as a RequestVote, with a flag that the tests cannot read.
//!
//! Such a request asks for a term that its sender has not begun, and a yes to it is no vote. A watcher that took it for
//! a real request would report votes that nobody has given. So the sender is warned, and the call counts as one that is
//! not in the paper.
//!
//! A request that leaves during a critical section may be real: that section may begin the candidacy. The watchers hear
//! of such a request when the section is over, or else before its sender syncs or crashes.
//!
//! A thread may also send its pre-vote late, when its server has gone on. Then only the reply tells the two kinds apart.
//! That benefit of the doubt is for programs that have sent a certain pre-vote in this run.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_interface::{RequestVoteArgs, RoleName, ServerId, Term};

use super::state_change_locations::Section;
use super::{ClusterModel, LastView, MessageEvent, RaftMessage};
use testbed::check::{Code, Finding};

/// Tracks which RequestVote calls are pre-votes, and which cannot be classified yet.
#[derive(Debug, Default)]
pub(super) struct PreVotes {
    calls: BTreeSet<u64>,
    postponed: Vec<Request>,
}

/// A RequestVote that was sent and may be a pre-vote.
#[derive(Debug)]
pub(super) struct Request {
    at: Duration,
    call: u64,
    from: ServerId,
    to: ServerId,
    args: RequestVoteArgs,
    /// The source location at which the sending thread last took a lock. A warning about this request points there.
    section: Section,
}

/// Whether a message belongs to a real election or to a pre-vote.
#[derive(Debug)]
pub(super) enum MessageKind {
    /// The message is an ordinary Raft message, not part of a pre-vote.
    Real,
    /// It is not known yet whether this RequestVote is real or a pre-vote, because its sender holds its lock and may be
    /// starting an election. The sender's next published state, or the reply, will tell.
    Doubtful,
    /// The message is a pre-vote request or its reply. The field holds a warning for a request whose sender is
    /// certainly not a candidate.
    PreVote(Option<Box<Finding>>),
}

impl PreVotes {
    pub(super) fn classify(&mut self, model: &mut ClusterModel, event: &MessageEvent<'_>) -> MessageKind {
        if self.calls.contains(&event.call) {
            // A vote that its voter shows is real: the candidate has only been late in publishing its view.
            let is_shown = |view: LastView| (view.term, view.voted_for) == (event.term(), Some(event.to));
            let is_vote = matches!(event.payload, RaftMessage::Vote(reply) if reply.granted);
            let is_real = is_vote && model.server(event.from).last_view.is_some_and(is_shown);
            return if is_real { MessageKind::Real } else { MessageKind::PreVote(None) };
        }
        let (sender, has_sent_some) = (model.server(event.from), model.has_pre_votes);
        let Some(LastView { term: own, voted_for, .. }) = sender.last_view.filter(|_| event.leaves) else {
            return MessageKind::Real;
        };
        let is_pre_vote = match event.payload {
            RaftMessage::RequestVote(args) if own < args.term => {
                let MessageEvent { at, call, from, to, .. } = *event;
                let request = Request { at, call, from, to, args: args.clone(), section: labsim::sync::last_section() };
                match labsim::watch::is_lock_held_on(model.group.node(from)) {
                    // A server that publishes a copy of its state may have saved its candidacy, and not shown it yet.
                    Some(false) if !sender.is_synced => {
                        return MessageKind::PreVote(self.unmask(model, &request, own).map(Box::new));
                    }
                    Some(true) if has_sent_some => return MessageKind::Doubtful,
                    Some(true) if !sender.is_synced && !sender.is_down => {
                        self.postponed.push(request);
                        return MessageKind::Doubtful;
                    }
                    _ => false,
                }
            }
            RaftMessage::RequestVote(args) => has_sent_some && !sender.was(RoleName::Candidate, args.term),
            RaftMessage::Vote(reply)
                if has_sent_some || self.postponed.iter().any(|request| request.call == event.call) =>
            {
                let asked = model.asked(event.call).map_or(reply.term, |asked| asked.term());
                let has_not_voted = own < asked || own == asked && voted_for != Some(event.to);
                // A refusal promises nothing, and may be that of a pre-vote as well.
                if reply.granted { has_not_voted } else { has_sent_some }
            }
            _ => false,
        };
        if !is_pre_vote {
            return MessageKind::Real;
        }
        self.calls.insert(event.call);
        MessageKind::PreVote(None)
    }

    /// Returns true if some RequestVote has not been passed to the watchers yet, because it is still unclear whether it
    /// is a pre-vote.
    pub(super) fn has_postponed(&self) -> bool {
        !self.postponed.is_empty()
    }

    /// Removes and returns the RequestVotes of a server that were held back from the watchers.
    pub(super) fn take_postponed(&mut self, server: ServerId) -> Vec<Request> {
        self.postponed.extract_if(.., |request| request.from == server).collect()
    }

    /// Classifies `request` as a pre-vote, and returns a warning about it, if its term is above `own`, the sender's
    /// published term. The sender must not be holding its lock, since it could then be starting a real election.
    pub(super) fn unmask(&mut self, model: &mut ClusterModel, request: &Request, own: Term) -> Option<Finding> {
        let Request { at, call, from, to, ref args, section } = *request;
        (own < args.term).then(|| {
            self.calls.insert(call);
            model.has_pre_votes = true;
            let finding = Finding::of(Code::VoteRequestWithoutCandidacy, from, at).peer(to).term(own);
            finding.actual(args.term).expected(own).place(section).evidence([at])
        })
    }
}

impl Request {
    pub(super) fn message_event(&self) -> MessageEvent<'_> {
        let Self { at, call, from, to, ref args, .. } = *self;
        MessageEvent { at, call, from, to, leaves: true, payload: RaftMessage::RequestVote(args), own: args }
    }
}
